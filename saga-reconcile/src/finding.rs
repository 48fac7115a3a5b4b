//! The findings of a reconciliation, the lines that it matched, and the lines that it excluded ("passed over").

use saga_core::journal::{Amount, Discrepancy};
use saga_core::operator::Effect;
use serde::{Deserialize, Serialize};
use std::fmt;

/// A sum of money that may be negative.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Money {
    /// The amount in the currency's smallest unit, such as cents.
    pub units: i128,
    /// The currency code, in upper case.
    pub currency: String,
}

impl Money {
    /// Creates an amount from a count of the currency's smallest unit.
    pub fn new(units: i128, currency: &str) -> Money {
        Money { units, currency: currency.to_uppercase() }
    }

    /// Returns the amount of an effect, if its journal has one.
    pub(crate) fn of(effect: &Effect) -> Option<Money> {
        effect.amount.as_ref().map(|amount| Money::new(amount.units.into(), &amount.currency))
    }

    pub(crate) fn times(&self, factor: i128) -> Money {
        Money { units: self.units * factor, currency: self.currency.clone() }
    }

    pub(crate) fn abs(&self) -> Money {
        self.times(self.units.signum())
    }

    /// Subtracts the refunded part.
    pub(crate) fn less(self, refunded: Option<&Money>) -> Money {
        Money { units: self.units - refunded.map_or(0, |refunded| refunded.units), ..self }
    }

    /// Formats the amount without its currency, such as `-12.50`.
    pub fn number(&self) -> String {
        let sign = if self.units < 0 { "-" } else { "" };
        let units = self.units.unsigned_abs();
        match Amount::decimals(&self.currency) {
            0 => format!("{sign}{units}"),
            digits => {
                let units_per_whole = 10_u128.pow(digits);
                let width = digits as usize;
                format!("{sign}{}.{:0width$}", units / units_per_whole, units % units_per_whole)
            }
        }
    }
}

/// Formats the amount with its currency, such as `-12.50 EUR`.
impl fmt::Display for Money {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.number(), self.currency)
    }
}

/// The kind of a difference. In these names, "there" is the statement and "here" is the journal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Kind {
    /// The statement has the effect, but the journal records it as undone or never applied.
    OnlyThere,
    /// The journal has the effect, but the statement lacks it or shows it as refunded.
    OnlyHere,
    /// The amounts or the currencies differ.
    AmountDiffers,
    /// The statement has the key more than once, and no refund offsets the duplicate.
    Twice,
    /// The journal records the outcome of the effect, or of its undo, as unknown.
    InDoubt,
    /// The statement has the effect, and it was undone after the statement's last day.
    UndoneLater,
    /// The journal of the key's run cannot be read.
    Unreadable,
    /// The line's key belongs to no run in the store, or the line has no key.
    OfNoRun,
    /// The effect was undone within the period, but the statement has no refund for it, or the refund was returned.
    RefundMissing,
    /// The line was booked so long after its effect or undo that it may duplicate a line of an earlier statement.
    BookedLate,
    /// The effect or its refund has no line, but may be part of a batch whose transactions the statement does not list.
    MaybeInBatch,
}

impl Kind {
    /// Returns the label that text and CSV reports use.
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
            Kind::MaybeInBatch => "maybe in a batch",
        }
    }

    /// Returns the discrepancy to open a review for, or `None` if this kind gets no review.
    ///
    /// For example, `InDoubt` gets none because the engine resolves it, and `UndoneLater` because it may be correct.
    pub fn discrepancy(self) -> Option<Discrepancy> {
        match self {
            Kind::OnlyThere | Kind::RefundMissing => Some(Discrepancy::OnlyThere),
            Kind::OnlyHere => Some(Discrepancy::OnlyHere),
            Kind::AmountDiffers | Kind::Twice => Some(Discrepancy::AmountDiffers),
            Kind::InDoubt
            | Kind::UndoneLater
            | Kind::BookedLate
            | Kind::Unreadable
            | Kind::OfNoRun
            | Kind::MaybeInBatch => None,
        }
    }
}

/// The location of a line in the statement.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Place {
    /// The file or sheet, if the statement has several.
    pub source: Option<String>,
    /// The line number, starting at 1.
    pub line: u64,
    /// The date of the line, such as `2026-03-01`.
    pub date: Option<String>,
}

/// Formats the location as `line 3` or `line 3 of march.csv`.
impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}", self.line)?;
        if let Some(source) = &self.source {
            write!(f, " of {source}")?;
        }
        Ok(())
    }
}

/// A line whose effect agrees with the statement.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Matched {
    /// The location of the line.
    pub place: Place,
    /// The amount, minus any part that the line lists as refunded. Negative for a refund.
    pub amount: Option<Money>,
    /// The effect that the line belongs to.
    pub effect: Effect,
}

/// A difference between the statement and the journals.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Finding {
    /// The kind of difference.
    pub kind: Kind,
    /// The effect key, or the text of the key column if the line has no key.
    pub key: String,
    /// For a line without an effect, the cells that may identify its order, such as `order_id: A-17`. This is text for
    /// a person, of at most 120 characters.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
    /// The first ten lines of the statement that have the key.
    pub lines: Vec<u64>,
    /// The same lines, with their files and dates.
    #[serde(default)]
    pub places: Vec<Place>,
    /// The sum of all lines with the key, net of refunds, for each currency.
    pub statement: Vec<Money>,
    /// The effect as the journal records it. `None` if the line matches no effect.
    pub effect: Option<Effect>,
    /// A one-sentence description of the difference.
    pub words: String,
}

impl Finding {
    /// Creates a finding without an effect.
    pub(crate) fn new(kind: Kind, key: String, places: Vec<Place>, statement: Vec<Money>, text: String) -> Finding {
        let lines = places.iter().map(|place| place.line).collect();
        Finding { kind, key, reference: None, lines, places, statement, effect: None, words: text }
    }
}

/// The reason that a line is excluded from the comparison.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum PassedOverAs {
    /// A line above the header.
    Title,
    /// A repetition of the header.
    Header,
    /// A total or a balance.
    Total,
    /// A line that has no key and is not a booking.
    Note,
    /// An effect of another step.
    OtherStep,
    /// An effect of another tenant.
    OtherTenant,
    /// A failed transaction, which moved no money.
    Failed,
    /// A pending transaction, which has not moved money yet.
    Pending,
    /// A line whose amount is zero.
    Zero,
    /// A fee of the bank or the provider.
    Fee,
    /// A transfer between the account and its holder's bank.
    Payout,
    /// A conversion, a hold or a reserve within the account.
    Internal,
    /// A line that matches no effect and is not in the statement's currency.
    OtherCurrency,
    /// A line that matches no effect, when [`Setting::OtherLines`](crate::Setting::OtherLines) is `ignore`.
    OtherLine,
    /// The first line of a sheet without effect keys. The whole sheet is skipped.
    OtherSheet,
    /// A line of a camt entry that another file reports too, in at least as much detail.
    InOtherFile,
}

impl PassedOverAs {
    /// Returns the label that text reports use.
    pub fn words(self) -> &'static str {
        match self {
            PassedOverAs::Title => "above the header",
            PassedOverAs::Header => "a repeated header",
            PassedOverAs::Total => "a total",
            PassedOverAs::Note => "not a booking",
            PassedOverAs::OtherStep => "of another step",
            PassedOverAs::OtherTenant => "of another tenant",
            PassedOverAs::Failed => "failed",
            PassedOverAs::Pending => "pending",
            PassedOverAs::Zero => "zero",
            PassedOverAs::Fee => "a fee",
            PassedOverAs::Payout => "a payout",
            PassedOverAs::Internal => "an internal transfer",
            PassedOverAs::OtherCurrency => "in another currency",
            PassedOverAs::OtherLine => "unrelated to any effect",
            PassedOverAs::OtherSheet => "a sheet without keys",
            PassedOverAs::InOtherFile => "also in another file",
        }
    }
}

/// A non-empty line that is excluded from the comparison.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PassedOver {
    /// The line number, starting at 1.
    pub line: u64,
    /// The file or sheet, if the statement has several.
    #[serde(default)]
    pub source: Option<String>,
    /// The amount, if the line has one. Credits to the account are positive.
    #[serde(default)]
    pub amount: Option<Money>,
    /// The reason that the line is excluded.
    pub why: PassedOverAs,
    /// An excerpt of the line.
    pub text: String,
}
