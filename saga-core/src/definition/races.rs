//! The rule of a race: whatever a branch does can be undone, because the branch may lose.

use super::{Definition, LONGEST_BODY, NodeKind};

/// The mark right before the fork of a race.
pub(super) const RACE: &str = "losers are undone";
/// The marks at which a body tells others something.
pub(crate) const SHOWS: &str = "show the state";
pub(crate) const ANSWERS: &str = "answer the request";

impl Definition {
    /// Whether one of its branches can lose a race.
    pub(crate) const fn has_races(&self) -> bool {
        self.has_mark(RACE)
    }

    /// Whether the node stands in a branch that can lose, and does something that would stay then. An effect that may stay and that nobody looks up, such
    /// as a reminder, is harmless.
    pub(super) const fn would_outlive_its_branch(&self, index: usize) -> bool {
        let kind = &self.nodes[index].kind;
        match kind {
            // The summary of a child is the more expensive condition.
            NodeKind::Child { .. } => self.outermost_race(index).is_some() && kind.family().lasting.is_some(),
            _ => kind.family().lasting.is_some() && self.outermost_race(index).is_some(),
        }
    }

    /// If the node shows a state or answers a request: a step before it that is undone when their branch loses.
    pub(super) const fn told_before_an_undo(&self, index: usize) -> Option<&'static str> {
        if !self.nodes[index].kind.is_mark(SHOWS) && !self.nodes[index].kind.is_mark(ANSWERS) {
            return None;
        }
        let Some(fork) = self.outermost_race(index) else { return None };
        let (mut leads_here, mut node) = ([false; LONGEST_BODY], fork + 1);
        leads_here[index] = true;
        while node < self.nodes.len() {
            let (next, mut edge) = (self.next(node), 0);
            while edge < next.len() && !leads_here[next[edge].to as usize] {
                edge += 1;
            }
            if leads_here[node] || edge == next.len() {
                node += 1;
                continue;
            }
            if let Some(contract) = self.nodes[node].kind.contract()
                && contract.is_compensable()
            {
                return Some(contract.name);
            }
            (leads_here[node], node) = (true, fork + 1);
        }
        None
    }

    /// The fork of the outermost race that the node stands in.
    pub(super) const fn outermost_race(&self, index: usize) -> Option<usize> {
        let (mut depth, mut earlier, mut race) = (0, index, None);
        while earlier > 1 {
            earlier -= 1;
            let before = &self.nodes[earlier - 1].kind;
            match self.nodes[earlier].kind {
                NodeKind::Joined if !matches!(before, NodeKind::Joined) => depth += 1,
                NodeKind::Fork if depth > 0 => depth -= 1,
                NodeKind::Fork if before.is_mark(RACE) => race = Some(earlier),
                _ => {}
            }
        }
        race
    }
}
