//! A parsed statement line, before it is matched to an effect.

use crate::finding::{Money, PassedOverAs};
use saga_core::Timestamp;
use serde::{Deserialize, Serialize};

/// Shorter words in free text are too likely to equal a reference by accident.
pub(crate) const MIN_WORD_LENGTH: usize = 5;

/// An effect key that was found in a line.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Key {
    /// `run:call:step`. `undo` is true if the line has the effect's undo key.
    Long { effect: String, undo: bool },
    /// A key in the short or the UUID form, in lower case. The text does not show whether it is an undo key.
    Compact(String),
}

impl Key {
    pub(crate) fn text(&self) -> &str {
        match self {
            Key::Long { effect: text, .. } | Key::Compact(text) => text,
        }
    }

    pub(crate) fn is_undo(&self) -> bool {
        matches!(self, Key::Long { undo: true, .. })
    }
}

/// The kind of a line, according to its status and type columns.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Entry {
    /// A payment, or a refund if it has the opposite sign.
    #[default]
    Plain,
    Captured,
    Settled,
    Refund,
    /// A refund or a returned refund.
    Reversal,
    RefundReturned,
    /// The cancellation of a payment or an authorization.
    Void,
    /// The cancellation of an authorization only.
    Release,
    Failed,
    Pending,
}

impl Entry {
    /// Whether the line has moved money.
    pub(crate) fn is_booked(self) -> bool {
        !matches!(self, Entry::Release | Entry::Failed | Entry::Pending)
    }
}

/// A change after the line was booked, as its status column reports it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum LaterStatus {
    Refunded,
    PartlyRefunded,
    Reversed,
}

/// Whether the signs of a table's amounts can be relied on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Signs {
    /// A booked line that refers to an effect states its sign. Refunds should then have the opposite sign of effects.
    Present,
    /// No amount has a sign.
    Absent,
    /// The table has debits, but no booked line that refers to an effect states its sign.
    Unclear,
}

/// How to treat a line that matches no effect. The strings are excerpts of the line, for the report.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Fallback {
    /// Report it as a finding, unless the options exclude it.
    #[default]
    Report,
    /// Exclude it from the comparison, for this reason.
    PassOver(PassedOverAs, String),
    /// Exclude it as a fee. Such a line matches an effect only if both the reference and the amount match.
    ProbableFee(String),
}

/// A statement line that may belong to an effect.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Booking {
    /// The index of its file or sheet.
    pub(crate) table: usize,
    pub(crate) line: u64,
    /// The date, such as `2026-03-01`, and the instant at which that day starts.
    pub(crate) day: Option<(String, Timestamp)>,
    pub(crate) key: Option<Key>,
    /// The cells of the key columns, which may hold another reference, such as a run key. Empty if `key` is set.
    pub(crate) references: Vec<String>,
    /// The other cells that may identify the line's order, for a person to read.
    pub(crate) order_reference: Option<String>,
    /// The amount, normalized so that effects are positive and refunds are negative.
    pub(crate) amount: Option<Money>,
    /// The amount before a currency conversion, with the same sign.
    pub(crate) original: Option<Money>,
    /// The amount excluding the line's fee, in case the amount includes that fee.
    pub(crate) without_fee: Option<Money>,
    /// The part of the amount that the line lists as refunded.
    pub(crate) refunded: Option<Money>,
    /// Whether the sign is explicit, even if it is positive.
    pub(crate) is_signed: bool,
    pub(crate) entry: Entry,
    /// Whether the type column marks the line as a refund, a reversal or a void.
    pub(crate) has_refund_type: bool,
    pub(crate) later_status: Option<LaterStatus>,
    /// Whether the line is pending because its amount is on hold, and not because the payment is still incomplete.
    pub(crate) is_authorization: bool,
    /// Whether the line is a batch whose transactions the statement does not list.
    pub(crate) is_batch_total: bool,
    /// The number of transactions that the batch declares.
    pub(crate) batch_size: Option<u64>,
    pub(crate) fallback: Fallback,
    /// An index into `Contents::ambiguities`. The user has to resolve the ambiguity if the line matches an effect.
    pub(crate) ambiguity: Option<usize>,
}

impl Booking {
    pub(crate) fn is_negative(&self) -> bool {
        self.amount.as_ref().is_some_and(|amount| amount.units < 0)
    }

    pub(crate) fn has_undo_key(&self) -> bool {
        self.key.as_ref().is_some_and(Key::is_undo)
    }

    /// Whether the key or the type marks the line as a refund, whatever its sign.
    pub(crate) fn names_refund(&self) -> bool {
        self.has_undo_key() || self.has_refund_type
    }

    /// Returns the amounts that the line's effect could have, starting with the booked amount.
    pub(crate) fn amounts(&self) -> impl Iterator<Item = &Money> {
        [&self.amount, &self.original, &self.without_fee].into_iter().flatten()
    }

    pub(crate) fn is_booked(&self) -> bool {
        self.entry.is_booked()
    }

    /// Returns the key, or the references if there is none.
    pub(crate) fn text(&self) -> String {
        self.key.as_ref().map_or_else(|| self.references.join(" "), |key| key.text().to_owned())
    }
}
