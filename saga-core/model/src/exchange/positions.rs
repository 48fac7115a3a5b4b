//! Gives a [`Position`] to each call whose number can depend on the order of replies.
//!
//! If two branches each wait for a reply, the branch that is answered first gets the next call number. A position
//! counts within one branch, so it is the same in either order.

use crate::identity::Position;
use std::collections::BTreeMap;

/// Counts the branches and calls within each branch. The body itself is the branch at the default position.
#[derive(Debug, Default)]
pub(super) struct Positions {
    /// The first call number that can depend on the order of replies.
    unordered_from: Option<u32>,
    /// The number of branches and detached runs. Each ranks after the earlier ones, which may start in the same commit.
    branches: BTreeMap<Position, u32>,
    /// Each name has its own count, so that a loop that polls does not shift the other calls.
    calls: BTreeMap<(Position, &'static str), u32>,
}

impl Positions {
    /// Records an answer to one of several open calls. Another one could have been answered first.
    pub(super) fn note_concurrent_answer(&mut self, next_call: u32) {
        self.unordered_from.get_or_insert(next_call);
    }

    /// Returns the position of a new branch.
    pub(super) fn fork(&mut self, parent: Position) -> Position {
        parent.nth(increment(self.branches.entry(parent).or_default()))
    }

    /// Returns the position of a branch's next call of `name`, or `None` if its number identifies it.
    pub(super) fn next(&mut self, branch: Position, name: &'static str) -> Option<Position> {
        let first = self.unordered_from?;
        let mut position = branch.nth(increment(self.calls.entry((branch, name)).or_default()));
        let earlier_branches = self.branches.get(&branch).copied().unwrap_or(0);
        position.rank = position.rank.saturating_add(first).saturating_add(earlier_branches);
        Some(position)
    }

    /// Like [`Positions::next`], for the start of a detached run.
    pub(super) fn detach(&mut self, branch: Position, saga: &'static str) -> Option<Position> {
        let detached_branch = self.fork(branch);
        self.next(detached_branch, saga)
    }
}

/// Increments the count, and returns its previous value.
fn increment(count: &mut u32) -> u32 {
    std::mem::replace(count, count.wrapping_add(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_that_a_branch_starts_in_one_commit_rank_in_order() {
        let (mut positions, body) = (Positions::default(), Position::default());
        positions.note_concurrent_answer(7);
        let detached = ["a", "a", "b"].map(|saga| positions.detach(body, saga).unwrap().rank);
        assert_eq!((detached, positions.next(body, "c").unwrap().rank), ([7, 8, 9], 10));
    }
}
