//! The rule of a race: whatever a branch does can be undone, because the branch may lose.

use super::{Definition, NodeKind};

/// The mark right before the fork of a race.
pub(super) const RACE: &str = "losers are undone";

impl Definition {
    /// Whether one of its branches can lose a race.
    pub(crate) const fn has_races(&self) -> bool {
        self.has_mark(RACE)
    }

    /// Whether the node stands in a branch that can lose, and does something that would stay then. An effect that may stay and that nobody looks up, such
    /// as a reminder, is harmless.
    pub(super) const fn would_outlive_its_branch(&self, index: usize) -> bool {
        let Some(contract) = self.nodes[index].kind.contract() else { return false };
        if contract.is_compensable() || contract.is_read_only() || contract.may_be_left_unknown() {
            return false;
        }
        let (mut depth, mut earlier) = (0, index);
        while earlier > 1 {
            earlier -= 1;
            let before = &self.nodes[earlier - 1].kind;
            match self.nodes[earlier].kind {
                NodeKind::Joined if !matches!(before, NodeKind::Joined) => depth += 1,
                NodeKind::Fork if depth > 0 => depth -= 1,
                NodeKind::Fork if before.is_mark(RACE) => return true,
                _ => {}
            }
        }
        false
    }
}
