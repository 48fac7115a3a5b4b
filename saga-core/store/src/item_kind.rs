//! The kinds of inbox items, and their stored names.

use super::writes::InboxKind;
use saga_model::journal::QUARANTINE_REVIEW;

/// The kind of a stored inbox item.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ItemKind {
    /// A signal with this name.
    Signal(String),
    /// A request to cancel.
    Cancel,
    /// A message from a child run.
    Child,
    /// A message from the parent run.
    Parent,
    /// A decision about the review with this number.
    Decision(u32),
}

impl ItemKind {
    /// Returns the kind under which a posted item is stored.
    pub fn of(kind: &InboxKind) -> ItemKind {
        match kind {
            InboxKind::Signal { name } => ItemKind::Signal(name.clone()),
            InboxKind::Cancel => ItemKind::Cancel,
            InboxKind::Child => ItemKind::Child,
            InboxKind::Parent => ItemKind::Parent,
            InboxKind::Decision { review } => ItemKind::Decision(*review),
            InboxKind::Aside(_) => ItemKind::Decision(QUARANTINE_REVIEW),
        }
    }

    /// Parses the stored name of a kind. For the kind `signal`, pass the signal's own name as `signal`. A decision gets
    /// the review number 0, because `name` does not include the number.
    pub fn named(name: &str, signal: Option<String>) -> ItemKind {
        match name {
            "signal" => ItemKind::Signal(signal.unwrap_or_default()),
            "cancel" => ItemKind::Cancel,
            "child" => ItemKind::Child,
            "parent" => ItemKind::Parent,
            _ => ItemKind::Decision(0),
        }
    }

    /// Returns the stored name.
    pub fn name(&self) -> &'static str {
        match self {
            ItemKind::Signal(_) => "signal",
            ItemKind::Cancel => "cancel",
            ItemKind::Child => "child",
            ItemKind::Parent => "parent",
            ItemKind::Decision(_) => "decision",
        }
    }

    /// Returns the signal's name, if the item is a signal.
    pub fn signal(&self) -> Option<&str> {
        match self {
            ItemKind::Signal(name) => Some(name),
            _ => None,
        }
    }

    /// Returns the review's number, if the item is a decision.
    pub fn review(&self) -> Option<u32> {
        match self {
            ItemKind::Decision(review) => Some(*review),
            _ => None,
        }
    }

    /// Returns whether the item is a signal or a child's message, which stays in the inbox until the run waits for it.
    /// See [`wants`](super::rules::wants).
    pub fn is_message(&self) -> bool {
        matches!(self, ItemKind::Signal(_) | ItemKind::Child)
    }
}
