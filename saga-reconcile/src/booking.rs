//! A line of a statement as it was read, before it is matched to an effect.

use crate::finding::{Money, PassedOverAs};
use saga_core::Timestamp;
use serde::{Deserialize, Serialize};

/// An effect key that was found in a line.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Key {
    /// `run:call:step`. `undo` says whether the line has the key of the effect's undo.
    Long { effect: String, undo: bool },
    /// A short key or a UUID, in lower case. It may be that of an undo.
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

/// What the status and the type of a line say that it is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Entry {
    /// A payment or, with the other sign, a refund.
    #[default]
    Plain,
    Captured,
    Settled,
    Refund,
    /// A refund, or a refund that came back.
    Reversal,
    RefundReturned,
    /// It cancels a payment or an authorization.
    Void,
    Failed,
    Pending,
}

/// What the status of a line says has happened to it since it was booked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Since {
    Refunded,
    PartlyRefunded,
    Reversed,
}

/// Whether the signs of a table's amounts can be relied on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Signs {
    /// Refunds have the opposite sign of effects.
    Present,
    /// No amount has a sign.
    Absent,
    /// Only lines without a key have one.
    Unclear,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Booking {
    /// The index of its file or sheet.
    pub(crate) table: usize,
    pub(crate) line: u64,
    /// Its day, as `2026-03-01`, and the start of that day.
    pub(crate) day: Option<(String, Timestamp)>,
    pub(crate) key: Option<Key>,
    /// Without a key: the cells that may refer to an effect in another way.
    pub(crate) references: Vec<String>,
    /// Positive if it has the sign of an effect.
    pub(crate) amount: Option<Money>,
    /// The amount in another currency, with the same sign.
    pub(crate) original: Option<Money>,
    /// The amount without a fee that it may include.
    pub(crate) without_fee: Option<Money>,
    /// The part of the amount that the line says is refunded.
    pub(crate) refunded: Option<Money>,
    /// Whether the line states its sign, also if it is positive.
    pub(crate) is_signed: bool,
    pub(crate) entry: Entry,
    /// Whether its type says that it takes money back.
    pub(crate) has_refund_type: bool,
    pub(crate) since: Option<Since>,
    /// Why it is passed over if it matches no effect, and its text.
    pub(crate) if_unmatched: Option<(PassedOverAs, String)>,
    /// Whether it is passed over even if it matches an effect, unless it has the effect's amount.
    pub(crate) is_probably_a_fee: bool,
    /// The index of a question that has to be answered if it matches an effect.
    pub(crate) question: Option<usize>,
}

impl Booking {
    pub(crate) fn is_negative(&self) -> bool {
        self.amount.as_ref().is_some_and(|amount| amount.units < 0)
    }

    pub(crate) fn is_booked(&self) -> bool {
        !matches!(self.entry, Entry::Failed | Entry::Pending)
    }

    /// Its key, or else its references.
    pub(crate) fn text(&self) -> String {
        self.key.as_ref().map_or_else(|| self.references.join(" "), |key| key.text().to_owned())
    }
}
