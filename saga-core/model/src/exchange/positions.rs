//! Gives a [`Position`] to each call whose number depends on the order of replies.

use crate::identity::Position;
use std::sync::atomic::{AtomicU32, Ordering};

/// A branch of a body.
#[derive(Debug)]
pub(super) struct Branch {
    position: Position,
    /// The number of its calls and nested branches so far.
    length: AtomicU32,
}

/// What a body's progress means for the numbers of its next calls.
#[derive(Debug, Default)]
pub(super) struct Positions {
    /// The number of calls and branches outside any branch so far.
    length: u32,
    /// The first call number that depends on the order of replies.
    unordered_from: Option<u32>,
    /// Whether that order also decides how many calls the branches make, and so affects the calls after them.
    has_varying_count: bool,
}

impl Positions {
    /// Records an answer to one of several open calls. Another one could have been answered first.
    pub(super) fn note_concurrent_answer(&mut self, next_call: u32) {
        self.unordered_from.get_or_insert(next_call);
    }

    pub(super) fn note_varying_count(&mut self) {
        self.has_varying_count = true;
    }

    pub(super) fn fork(&mut self, parent: Option<&Branch>) -> Branch {
        let (position, index) = self.advance(parent);
        Branch { position: position.nth(index), length: AtomicU32::new(0) }
    }

    /// Returns the position of the next call, or `None` if its number identifies it.
    pub(super) fn next(&mut self, branch: Option<&Branch>) -> Option<Position> {
        let (parent, index) = self.advance(branch);
        let first = self.unordered_from?;
        let mut position = parent.nth(index);
        position.rank = position.rank.saturating_add(first);
        Some(position)
    }

    fn advance(&mut self, branch: Option<&Branch>) -> (Position, u32) {
        if let Some(branch) = branch {
            return (branch.position, branch.length.fetch_add(1, Ordering::Relaxed));
        }
        // The body continues only after all its branches have ended.
        self.unordered_from = self.unordered_from.filter(|_| self.has_varying_count);
        self.length += 1;
        (Position::default(), self.length - 1)
    }
}
