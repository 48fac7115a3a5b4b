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

    pub(crate) fn times(&self, factor: i128) -> Money {
        Money { units: self.units * factor, currency: self.currency.clone() }
    }

    pub(crate) fn abs(&self) -> Money {
        self.times(self.units.signum())
    }

    /// The amount after the part of it that is refunded.
    pub(crate) fn less(self, refunded: Option<&Money>) -> Money {
        Money { units: self.units - refunded.map_or(0, |refunded| refunded.units), ..self }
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
    /// The effect was undone within the period, and the statement has no refund for it, or one that came back.
    RefundMissing,
    /// The line was booked so long after its effect or undo that an earlier statement may have it too.
    BookedLate,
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
            Kind::RefundMissing => "refund missing",
            Kind::BookedLate => "booked late",
        }
    }

    /// The review that such a finding gets. A doubt has its own way to a review, and a later undo may well be right.
    pub fn discrepancy(self) -> Option<Discrepancy> {
        match self {
            Kind::OnlyThere | Kind::RefundMissing => Some(Discrepancy::OnlyThere),
            Kind::OnlyHere => Some(Discrepancy::OnlyHere),
            Kind::AmountDiffers | Kind::Twice => Some(Discrepancy::AmountDiffers),
            Kind::InDoubt | Kind::UndoneLater | Kind::BookedLate | Kind::Unreadable | Kind::OfNoRun => None,
        }
    }
}

/// Where a line is in the statement.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Place {
    /// The file or sheet, if the statement has several.
    pub source: Option<String>,
    /// The number of the line: 1 for the first.
    pub line: u64,
    /// The date of the line, as `2026-03-01`.
    pub date: Option<String>,
}

/// `line 3`, or `line 3 of march.csv`.
impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}", self.line)?;
        self.source.iter().try_for_each(|source| write!(f, " of {source}"))
    }
}

/// A line whose effect agrees with the statement.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Matched {
    /// The line.
    pub place: Place,
    /// Its amount, less the part that a column lists as refunded. It is negative for a refund.
    pub amount: Option<Money>,
    /// Its effect.
    pub effect: Effect,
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
    /// The same lines, with their files and dates.
    #[serde(default)]
    pub places: Vec<Place>,
    /// What these lines add up to, refunds taken off: one sum for each currency.
    pub statement: Vec<Money>,
    /// What the journal has.
    pub effect: Option<Effect>,
    /// The difference, in a sentence.
    pub words: String,
}

/// Why a line takes no part in the comparison.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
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
    /// Its status says that no money has moved.
    Failed,
    /// Its status says that no money has moved yet.
    Pending,
    /// Its amount is zero.
    Zero,
    /// It is a fee of the bank or the provider.
    Fee,
    /// It moves money between the account and its owner's bank.
    Payout,
    /// It is a conversion, a hold or a reserve within the account.
    Internal,
    /// It refers to no effect, and is not in the currency of the statement.
    OtherCurrency,
    /// It refers to no effect, and such lines are ignored.
    OtherLine,
    /// It is the first line of a sheet without effect keys. The whole sheet is left out.
    OtherSheet,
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
            PassedOverAs::Failed => "failed",
            PassedOverAs::Pending => "pending",
            PassedOverAs::Zero => "zero",
            PassedOverAs::Fee => "a fee",
            PassedOverAs::Payout => "a payout",
            PassedOverAs::Internal => "an internal transfer",
            PassedOverAs::OtherCurrency => "in another currency",
            PassedOverAs::OtherLine => "of no effect",
            PassedOverAs::OtherSheet => "a sheet without keys",
        }
    }
}

/// A line that is not empty, and takes no part in the comparison.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PassedOver {
    /// Its number: 1 for the first of the file.
    pub line: u64,
    /// Its file or sheet, if the statement has several.
    #[serde(default)]
    pub source: Option<String>,
    /// Its amount, if it has one. Credits to the account are positive.
    #[serde(default)]
    pub amount: Option<Money>,
    /// The reason.
    pub why: PassedOverAs,
    /// The beginning of its text.
    pub text: String,
}
