//! The rule of an endless saga: a turn leaves no undo open, because the next turn cannot carry it out.

use super::flow::same_text;
use super::{Definition, LONGEST_BODY, NodeKind, On};

/// The mark at which a turn ends.
pub(super) const AGAIN: &str = "begin again";

impl Definition {
    /// Whether its body can call [`again`](crate::again()).
    pub const fn is_endless(&self) -> bool {
        self.has_mark(AGAIN)
    }

    /// A step or a child that may still be waiting for its undo at the node `end`, and that is not among `keeps`.
    pub(super) const fn open_undo(&self, end: usize, keeps: &[&str]) -> Option<&'static str> {
        let mut node = 0;
        while node < self.nodes.len() {
            if let Some(contract) = self.nodes[node].kind.contract()
                && contract.is_compensable()
                && !is_among(contract.name, keeps)
                && self.stays_open(node, contract.name, end)
            {
                return Some(contract.name);
            }
            node += 1;
        }
        None
    }

    /// Whether a path leads from the completed call to `end`, past no pivot and no undo of it. Behind a second call of the step, an undo may be meant
    /// for that one.
    const fn stays_open(&self, call: usize, name: &str, end: usize) -> bool {
        // How many calls of the step may be open when each node is reached: none, one, or more.
        let mut open = [0_u8; LONGEST_BODY];
        let mut changed = true;
        while changed {
            changed = false;
            let mut node = 0;
            while node < self.nodes.len() {
                let done = when_done(&self.nodes[node].kind, name, open[node], node == call);
                let (next, mut edge) = (self.next(node), 0);
                while edge < next.len() {
                    let can_fail = matches!(self.nodes[node].kind.contract(), Some(contract) if !contract.retriable);
                    let after = match next[edge].on {
                        On::Refused if can_fail => open[node],
                        On::Any if can_fail && open[node] > done => open[node],
                        On::Refused => 0,
                        On::Done | On::Any => done,
                    };
                    if after > open[next[edge].to as usize] {
                        (open[next[edge].to as usize], changed) = (after, true);
                    }
                    edge += 1;
                }
                node += 1;
            }
        }
        open[end] > 0
    }
}

const fn when_done(kind: &NodeKind, name: &str, open: u8, is_the_call: bool) -> u8 {
    match (kind.contract(), kind.undoes()) {
        (Some(contract), _) if contract.is_irreversible() => 0,
        (Some(contract), _) if open > 0 && same_text(contract.name, name) => 2,
        (_, Some(undone)) if open == 1 && same_text(undone, name) => 0,
        _ if is_the_call => 1,
        _ => open,
    }
}

pub(super) const fn is_among(name: &str, names: &[&str]) -> bool {
    match names {
        [] => false,
        [first, others @ ..] => same_text(name, first) || is_among(name, others),
    }
}
