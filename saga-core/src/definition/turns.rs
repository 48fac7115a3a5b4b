//! The rule of an endless saga: a turn leaves no undo open, because the next turn cannot carry it out.

use super::flow::same_text;
use super::{Definition, LONGEST_BODY, NodeKind, On};

/// The mark at which a turn ends.
pub(super) const AGAIN: &str = "begin again";

/// How many calls of a step may be open when a node is reached. Where paths meet, the higher one counts. The lowest also stands for a node that no path reaches.
const PAST_PIVOT: u8 = 0;
const NONE: u8 = 1;
const ONE: u8 = 2;
const SEVERAL: u8 = 3;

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
        let mut open = [PAST_PIVOT; LONGEST_BODY];
        open[0] = NONE;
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
                        On::Refused => PAST_PIVOT,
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
        open[end] > NONE
    }
}

const fn when_done(kind: &NodeKind, name: &str, open: u8, is_the_call: bool) -> u8 {
    match (kind.contract(), kind.undoes()) {
        (Some(contract), _) if contract.is_irreversible() => PAST_PIVOT,
        (Some(contract), _) if open > NONE && same_text(contract.name, name) => SEVERAL,
        (_, Some(undone)) if open == ONE && same_text(undone, name) => NONE,
        _ if is_the_call && open == NONE => ONE,
        _ => open,
    }
}

pub(super) const fn is_among(name: &str, names: &[&str]) -> bool {
    match names {
        [] => false,
        [first, others @ ..] => same_text(name, first) || is_among(name, others),
    }
}
