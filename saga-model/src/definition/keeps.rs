//! The effects that may not remain when a body succeeds. The compiler and `decide` share these rules.

use super::const_str::same_text;
use super::{Definition, NodeKind};
use crate::contract::Keep;

impl NodeKind {
    /// Returns whether the call's effect may remain only if `keeps` allows it. A condition in `keeps` makes any
    /// compensable step provisional in that saga.
    pub(crate) const fn is_provisional(&self, mut keeps: &[Keep]) -> bool {
        let Some(contract) = self.contract() else { return false };
        let mut is_provisional = contract.is_provisional();
        while let [keep, others @ ..] = keeps {
            is_provisional |= keep.condition.is_some() && same_text(keep.step, contract.name);
            keeps = others;
        }
        is_provisional && contract.is_compensable()
    }
}

impl Definition {
    /// Returns whether a run can complete with a provisional effect. As a child, it is then provisional itself.
    #[doc(hidden)]
    pub const fn keeps_a_provisional_effect(&self, mut keeps: &[Keep]) -> bool {
        while let [keep, others @ ..] = keeps {
            let mut node = 0;
            while node < self.nodes.len() {
                if self.nodes[node].kind.is_provisional(&[]) && same_text(self.name_at(node), keep.step) {
                    return true;
                }
                node += 1;
            }
            keeps = others;
        }
        false
    }
}
