//! The variants of a saga's state type that stand for calls, and what is legal in each.
//!
//! `#[saga(state = ..)]` gives each distinct step, wait, child and part of a body one variant. The macro knows only
//! their names, so everything that depends on a contract is computed here, at compile time.

use super::check::after_a_pivot;
use super::const_str::same_text;
use super::node_set::{NodeSet, nodes_where};
use super::parts::Offsets;
use super::{Definition, NodeKind};
use std::collections::BTreeMap;

/// The mapping from a saga's graph to its state type.
#[derive(Debug)]
pub struct States {
    /// The definition, with its parts inlined.
    pub definition: &'static Definition,
    /// The definition before its parts were inlined.
    pub written: &'static Definition,
    /// The variants that stand for calls, in source order. The methods take an index into this list.
    pub calls: &'static [CallVariant],
}

/// A variant that stands for all calls of one step, wait, child or part.
#[derive(Debug)]
pub struct CallVariant {
    /// The name of the variant, such as `ReserveSeat`.
    pub name: &'static str,
    /// The nodes of those calls in [`States::written`].
    pub nodes: &'static [usize],
    /// The variants whose calls can be open while a run is in this one: itself, and those of concurrent branches.
    pub open: &'static [usize],
}

impl States {
    /// Returns the inlined nodes of a variant. Those of a part include all nodes of its body.
    const fn nodes(&self, variant: usize, offsets: &Offsets) -> NodeSet {
        let mut inlined = NodeSet::NONE;
        let mut written = self.calls[variant].nodes;
        while let [node, others @ ..] = written {
            inlined = inlined.or(NodeSet::range(offsets.first(*node), offsets.first(*node + 1) - 1));
            written = others;
        }
        inlined
    }

    const fn has_any(&self, variant: usize, nodes: NodeSet) -> bool {
        self.nodes(variant, &Offsets::of(self.written)).meets(nodes)
    }

    /// Returns, for each of the `N` variants, whether it is before the pivot on every path.
    pub const fn before_pivot<const N: usize>(&self) -> [bool; N] {
        let offsets = Offsets::of(self.written);
        let too_late = self.too_late_to_cancel();
        let mut before = [false; N];
        let mut variant = 0;
        while variant < N {
            before[variant] = !self.nodes(variant, &offsets).meets(too_late);
            variant += 1;
        }
        before
    }

    /// Like [`States::before_pivot`], for one variant.
    pub const fn is_before_pivot(&self, variant: usize) -> bool {
        !self.has_any(variant, self.too_late_to_cancel())
    }

    const fn too_late_to_cancel(&self) -> NodeSet {
        after_a_pivot(self.definition).or(self.pivots())
    }

    const fn pivots(&self) -> NodeSet {
        nodes_where!(self.definition, kind if matches!(kind.contract(), Some(call) if call.is_irreversible()))
    }

    /// Returns whether the variant has an irreversible call.
    pub const fn is_irreversible(&self, variant: usize) -> bool {
        self.has_any(variant, self.pivots())
    }

    /// Returns whether the variant has a call that is undone with the run.
    pub const fn has_undo(&self, variant: usize) -> bool {
        self.has_any(variant, nodes_where!(self.definition, kind if kind.has_an_undo()))
    }

    /// Returns whether one of the variants waits for this signal.
    pub const fn waits_for(&self, mut variants: &[usize], signal: &str) -> bool {
        let waits = nodes_where!(self.definition, NodeKind::Signal { name, .. } if same_text(name, signal));
        while let [variant, others @ ..] = variants {
            if self.has_any(*variant, waits) {
                return true;
            }
            variants = others;
        }
        false
    }

    /// Returns the variant of each inlined node that has one.
    pub fn variants(&self) -> BTreeMap<usize, usize> {
        let offsets = Offsets::of(self.written);
        let mut variants = BTreeMap::new();
        for variant in 0..self.calls.len() {
            variants.extend(self.nodes(variant, &offsets).iter().map(|node| (node, variant)));
        }
        variants
    }

    /// Returns the names that a diagram shows, by inlined node. The name of a part is at its first node.
    pub fn names_by_node(&self) -> BTreeMap<usize, String> {
        let offsets = Offsets::of(self.written);
        let mut names = BTreeMap::new();
        for variant in self.calls {
            names.extend(variant.nodes.iter().map(|node| (offsets.first(*node), variant.name.to_owned())));
        }
        names
    }
}
