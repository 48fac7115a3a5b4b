//! The kinds of inbox items, and the names under which stores keep them.

use super::writes::InboxKind;
use saga_model::journal::QUARANTINE_REVIEW;

/// The kinds of inbox items, by the names under which stores keep them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ItemKind {
    /// A signal with this name.
    Signal(String),
    /// A request to cancel.
    Cancel,
    /// A child's word.
    Child,
    /// The parent's word.
    Parent,
    /// A decision about the review with this number.
    Decision(u32),
}

impl ItemKind {
    /// The kind of what is posted.
    pub fn of(poster: &InboxKind) -> ItemKind {
        match poster {
            InboxKind::Signal { name } => ItemKind::Signal(name.clone()),
            InboxKind::Cancel => ItemKind::Cancel,
            InboxKind::Child => ItemKind::Child,
            InboxKind::Parent => ItemKind::Parent,
            InboxKind::Decision { review } => ItemKind::Decision(*review),
            InboxKind::Aside(_) => ItemKind::Decision(QUARANTINE_REVIEW),
        }
    }

    /// The kind with this name; `signal`: the signal's name. Which review a decision is about is not told here.
    pub fn named(name: &str, signal: Option<String>) -> ItemKind {
        match name {
            "signal" => ItemKind::Signal(signal.unwrap_or_default()),
            "cancel" => ItemKind::Cancel,
            "child" => ItemKind::Child,
            "parent" => ItemKind::Parent,
            _ => ItemKind::Decision(0),
        }
    }

    /// Its name in a store.
    pub fn name(&self) -> &'static str {
        match self {
            ItemKind::Signal(_) => "signal",
            ItemKind::Cancel => "cancel",
            ItemKind::Child => "child",
            ItemKind::Parent => "parent",
            ItemKind::Decision(_) => "decision",
        }
    }

    /// The signal's name, if it is one.
    pub fn signal(&self) -> Option<&str> {
        match self {
            ItemKind::Signal(name) => Some(name),
            _ => None,
        }
    }

    /// The review's number, if it is a decision.
    pub fn review(&self) -> Option<u32> {
        match self {
            ItemKind::Decision(review) => Some(*review),
            _ => None,
        }
    }

    /// A signal, or a child's word: it waits until the run asks for it. See [`wants`](super::rules::wants).
    pub fn is_message(&self) -> bool {
        matches!(self, ItemKind::Signal(_) | ItemKind::Child)
    }
}
