//! The effects that must not remain when a body succeeds. The compiler and `decide` share these rules.
//!
//! A *provisional* effect, such as a hold on a card, must be consumed or undone before the body returns `Ok`, unless
//! the saga lists its step in `keeps(..)`.

use super::const_str::{is_among, same_text};
use super::{Definition, NodeKind};
use crate::contract::{Keep, StepContract};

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
    /// Returns the journal's name for `module::function` in `keeps(..)`, or `""` if no single call fits. The compiler
    /// cannot resolve that path, because it may be private to a part. `module` may be empty.
    #[doc(hidden)]
    pub const fn kept_name(&self, module: &str, function: &str) -> &'static str {
        match self.only_name(Some(module), function) {
            Some(name) => name,
            // Earlier releases ignored the module, and only endless sagas could have `keeps`.
            None if (is_among(module, &["", "crate", "self", "super"]) || self.is_endless())
                && let Some(name) = self.only_name(None, function) =>
            {
                name
            }
            // A child without `name` does not record its module.
            None if let Some(name) = self.only_name(Some(StepContract::child("", false).module), function) => name,
            None => "",
        }
    }

    /// Returns the journal's name of the calls of `function`, unless there are none or their names differ. If `module`
    /// is given, only a function whose path contains it counts.
    const fn only_name(&self, module: Option<&str>, function: &str) -> Option<&'static str> {
        let mut found = None;
        let mut nodes = self.nodes;
        while let [node, others @ ..] = nodes {
            if let Some(contract) = node.kind.contract()
                && let (path, declared) = contract.function()
                && same_text(declared, function)
                && !matches!(module, Some(module) if !has_segment(path, module))
            {
                if matches!(found, Some(name) if !same_text(name, contract.name)) {
                    return None;
                }
                found = Some(contract.name);
            }
            nodes = others;
        }
        found
    }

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

/// Returns whether a Rust path has this segment, as `shop::bank` has `bank`.
const fn has_segment(mut path: &str, segment: &str) -> bool {
    let mut end = 0;
    while end < path.len() {
        if path.as_bytes()[end] != b':' {
            end += 1;
        } else if same_text(path.split_at(end).0, segment) {
            return true;
        } else {
            // Skip this segment and the `::` after it.
            path = path.split_at(end + 2).1;
            end = 0;
        }
    }
    same_text(path, segment)
}
