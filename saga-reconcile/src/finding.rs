//! What a reconciliation finds. Decides which findings get a review.

use saga_core::journal::{Amount, Discrepancy};
use saga_core::operator::Effect;
use serde::{Deserialize, Serialize};
use std::fmt;

/// A sum of money that may be negative.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Money {
    /// How many of the currency's smallest unit, such as cents.
    pub units: i128,
    /// The currency, in capitals.
    pub currency: String,
}

impl Money {
    /// So many of the smallest unit of this currency.
    pub fn new(units: i128, currency: &str) -> Money {
        Money { units, currency: currency.to_uppercase() }
    }

    pub(crate) fn of(amount: &Amount) -> Money {
        Money::new(amount.units.into(), &amount.currency)
    }

    /// The number alone: `-12.50`.
    pub fn number(&self) -> String {
        let (sign, units) = (if self.units < 0 { "-" } else { "" }, self.units.unsigned_abs());
        match Amount::decimals(&self.currency) {
            0 => format!("{sign}{units}"),
            digits => {
                let (one, digits) = (10_u128.pow(digits), digits as usize);
                format!("{sign}{}.{:0digits$}", units / one, units % one)
            }
        }
    }
}

/// `-12.50 EUR`.
impl fmt::Display for Money {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.number(), self.currency)
    }
}

/// How a statement and the journals differ. "There" is the statement, "here" are the journals.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Kind {
    /// The statement has the effect, and the journal says that it is undone or never took place.
    OnlyThere,
    /// The journal has the effect, and the statement has not, or has refunded it.
    OnlyHere,
    /// The amounts or the currencies differ.
    AmountDiffers,
    /// The statement has the key more than once, and no refund makes up for it.
    Twice,
    /// The journal does not know whether the effect, or its undo, took place.
    InDoubt,
    /// The statement has the effect, and it was undone after the statement's last day.
    UndoneLater,
    /// The journal of the key's run cannot be read.
    Unreadable,
    /// No run in the store made the key of the line, or the line has no key.
    OfNoRun,
}

impl Kind {
    /// Its name for people.
    pub fn words(self) -> &'static str {
        match self {
            Kind::OnlyThere => "there and undone here",
            Kind::OnlyHere => "here and not there",
            Kind::AmountDiffers => "amounts differ",
            Kind::Twice => "twice",
            Kind::InDoubt => "in doubt",
            Kind::UndoneLater => "undone later",
            Kind::Unreadable => "unreadable",
            Kind::OfNoRun => "of no run",
        }
    }

    /// The review that such a finding gets. A doubt has its own way to a review, and a later undo may well be right.
    pub fn discrepancy(self) -> Option<Discrepancy> {
        match self {
            Kind::OnlyThere => Some(Discrepancy::OnlyThere),
            Kind::OnlyHere => Some(Discrepancy::OnlyHere),
            Kind::AmountDiffers | Kind::Twice => Some(Discrepancy::AmountDiffers),
            Kind::InDoubt | Kind::UndoneLater | Kind::Unreadable | Kind::OfNoRun => None,
        }
    }
}

/// One difference.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Finding {
    /// Its kind.
    pub kind: Kind,
    /// The effect key; for a line without one, the text of its key cell.
    pub key: String,
    /// The first ten lines of the statement that have the key.
    pub lines: Vec<u64>,
    /// What these lines add up to, refunds taken off: one sum for each currency.
    pub statement: Vec<Money>,
    /// What the journal has.
    pub effect: Option<Effect>,
    /// The difference, in a sentence.
    pub words: String,
}

/// Why a line takes no part in the comparison.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum PassedOverAs {
    /// It stands above the header.
    Title,
    /// It repeats the header.
    Header,
    /// It is a total or a balance.
    Total,
    /// It has no key, and is no booking.
    Note,
    /// It is an effect of another step.
    OtherStep,
    /// It is an effect of another tenant.
    OtherTenant,
}

impl PassedOverAs {
    /// Its name for people.
    pub fn words(self) -> &'static str {
        match self {
            PassedOverAs::Title => "above the header",
            PassedOverAs::Header => "the header again",
            PassedOverAs::Total => "a total",
            PassedOverAs::Note => "no booking",
            PassedOverAs::OtherStep => "of another step",
            PassedOverAs::OtherTenant => "of another tenant",
        }
    }
}

/// A line that is not empty, and takes no part in the comparison.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PassedOver {
    /// Its number: 1 for the first of the file.
    pub line: u64,
    /// The reason.
    pub why: PassedOverAs,
    /// The beginning of its text.
    pub text: String,
}
