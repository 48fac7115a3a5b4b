//! Finds the nodes at which an irreversible step may have completed, earlier on the path or in a concurrent branch.
//!
//! Such a step is the *pivot*: after it, the run can no longer be undone, so the body must not fail.
//!
//! The order `compensable* pivot? retriable*` is from Mehrotra, Rastogi, Korth, Silberschatz, "A transaction model for
//! multidatabase systems", ICDCS 1992. Among branches, whichever irreversible call comes first is the pivot.

use super::layout::Layout;
use crate::definition::node_set::{Follow, NodeSet, nodes_where};
use crate::definition::{Definition, LONGEST_BODY, NodeKind, On, Returned};

/// No path reaches the node.
const UNREACHED: u16 = u16::MAX;
/// The node is reached, and no pivot may have completed.
const NO_PIVOT: u16 = u16::MAX - 1;

#[derive(Debug, Clone, Copy)]
pub(super) struct Pivots {
    /// For each node, an irreversible call on a path to it, or [`UNREACHED`] or [`NO_PIVOT`].
    before: [u16; LONGEST_BODY],
    /// For each node, an irreversible call that may run concurrently, or [`NO_PIVOT`].
    concurrent: [u16; LONGEST_BODY],
    /// The calls whose refusal may end the body with an error, although a pivot may have completed.
    pub(super) refused_too_late: NodeSet,
}

impl Pivots {
    /// Iterates to a fixed point. One pass is enough unless the definition has a back edge.
    pub(super) const fn of(definition: &Definition, layout: &Layout) -> Pivots {
        let nodes = definition.nodes;
        let edges = definition.edges;
        let count = definition.nodes.len();
        let mut pivots = Pivots {
            before: [UNREACHED; LONGEST_BODY],
            concurrent: [NO_PIVOT; LONGEST_BODY],
            refused_too_late: NodeSet::NONE,
        };
        let mut refusals = Refusals { error_paths: None, evaluated: NodeSet::NONE, too_late: NodeSet::NONE };
        let shared_forks = pivots.mark_branches(definition, layout, &mut refusals);
        pivots.before[0] = NO_PIVOT;
        let mut changed = true;
        while changed {
            changed = false;
            let mut index = 0;
            while index < count {
                let node = &nodes[index];
                let before = pivots.before[index];

                // Determine the pivot that the node passes on along its `Refused` edges, and along its other edges.
                let mut if_refused = before;
                let mut otherwise = before;
                match node.kind {
                    _ if before == UNREACHED => {}
                    NodeKind::Step(contract) | NodeKind::Child { contract, .. } => {
                        if contract.retriable {
                            // A `retriable` call is never refused.
                            if_refused = UNREACHED;
                        } else if before != NO_PIVOT && refusals.is_too_late(definition, index) {
                            // The call itself is reported, so suppress follow-up errors.
                            if_refused = NO_PIVOT;
                        }
                        if before == NO_PIVOT && contract.is_irreversible() {
                            otherwise = index as u16;
                        }
                    }
                    // An undo after a pivot is an error itself, so suppress follow-up errors on its `Err` path.
                    NodeKind::Value(_) if node.kind.undoes().is_some() => if_refused = NO_PIVOT,
                    _ => {}
                }

                let shared_fork = shared_forks[index];
                let is_beside_a_pivot = shared_fork != NO_PIVOT;
                let mut edge = node.first as usize;
                while edge < (node.first + node.edges) as usize {
                    let to = edges[edge].to as usize;
                    let mut after = if matches!(edges[edge].on, On::Refused) { if_refused } else { otherwise };
                    // If this branch fails, the pivot in the other branch may have completed. An error exit of the fork
                    // therefore counts as after that pivot.
                    if after == NO_PIVOT
                        && is_beside_a_pivot
                        && layout.is_error_exit(definition, shared_fork as usize, index, to)
                    {
                        after = pivots.concurrent[index];
                    }
                    // Lower values win: a pivot's index replaces `NO_PIVOT`, and `NO_PIVOT` replaces `UNREACHED`.
                    let has_a_pivot = pivots.before[to] < NO_PIVOT;
                    if !has_a_pivot && after < pivots.before[to] {
                        pivots.before[to] = after;
                        // This pass has already visited the target of a back edge, so its successors need another.
                        changed |= to <= index && nodes[to].edges > 0;
                    }
                    edge += 1;
                }
                index += 1;
            }
        }
        pivots.refused_too_late = refusals.too_late;
        pivots
    }

    /// Fills `concurrent`. Returns, for each node, the fork that contains both the node and its concurrent pivot. Omits
    /// a fork in which a call is already reported as a compile error, to avoid follow-up errors.
    const fn mark_branches(
        &mut self,
        definition: &Definition,
        layout: &Layout,
        refusals: &mut Refusals,
    ) -> [u16; LONGEST_BODY] {
        let mut shared_forks = [NO_PIVOT; LONGEST_BODY];
        let mut marked = NodeSet::NONE;
        // Another rule rejects a pivot in a race.
        let mut forks = layout.forks.without(layout.races);
        while let Some(fork) = forks.pop() {
            let marked_before = marked;
            let mut pivots = layout.pivots.and(layout.inside(fork));
            while let Some(pivot) = pivots.pop() {
                // A branch may also fail before its first node.
                let mut others = layout.other_branches(fork, pivot).with(fork).without(marked);
                marked = marked.or(others);
                while let Some(other) = others.pop() {
                    self.concurrent[other] = pivot as u16;
                    if definition.nodes[other].kind.can_be_refused() {
                        // Records the answer in `refusals.too_late`.
                        refusals.is_too_late(definition, other);
                    }
                }
            }
            let mut newly_marked = marked.without(marked_before);
            if !refusals.too_late.meets(layout.inside(fork)) {
                while let Some(node) = newly_marked.pop() {
                    shared_forks[node] = fork as u16;
                }
            }
        }
        shared_forks
    }

    pub(super) const fn is_reached(&self, node: usize) -> bool {
        self.before[node] != UNREACHED
    }

    /// Returns an irreversible call that may have completed when the node is reached.
    pub(super) const fn at(&self, node: usize) -> Option<usize> {
        match (self.before[node], self.concurrent[node]) {
            (pivot @ ..NO_PIVOT, _) | (_, pivot @ ..NO_PIVOT) => Some(pivot as usize),
            _ => None,
        }
    }
}

/// Returns the nodes at which an irreversible call may have completed.
pub(in crate::definition) const fn after_a_pivot(definition: &Definition) -> NodeSet {
    let mut after = NodeSet::NONE;
    if !definition.has_pivot() {
        return after;
    }
    let pivots = Pivots::of(definition, &Layout::of(definition));
    let mut node = 0;
    while node < definition.nodes.len() {
        if pivots.at(node).is_some() {
            after = after.with(node);
        }
        node += 1;
    }
    after
}

impl Definition {
    /// Returns whether an irreversible call can run concurrently with a call of this step.
    pub(crate) fn has_pivot_beside(&self, step: &str) -> bool {
        let pivots = Pivots::of(self, &Layout::of(self));
        (0..self.nodes.len()).any(|node| self.name_at(node) == step && pivots.concurrent[node] != NO_PIVOT)
    }
}

/// A memoized test of whether the refusal of a call makes the body return an error.
struct Refusals {
    /// Computed only if needed.
    error_paths: Option<ErrorPaths>,
    evaluated: NodeSet,
    too_late: NodeSet,
}

#[derive(Clone, Copy)]
struct ErrorPaths {
    /// The nodes that return an error.
    errors: NodeSet,
    /// Those nodes, and the nodes that reach one of them without a refusal.
    failing: NodeSet,
}

impl Refusals {
    /// Returns whether a refusal of the call makes the body fail. Call this only where a pivot may have completed.
    const fn is_too_late(&mut self, definition: &Definition, call: usize) -> bool {
        if !self.evaluated.has(call) {
            self.evaluated = self.evaluated.with(call);
            if self.causes_an_error(definition, call) {
                self.too_late = self.too_late.with(call);
            }
        }
        self.too_late.has(call)
    }

    const fn causes_an_error(&mut self, definition: &Definition, call: usize) -> bool {
        let refused = definition.successors(call, Follow::Refused);
        let done = definition.successors(call, Follow::Done);
        if done.covers(refused) {
            return false;
        }
        let ErrorPaths { errors, failing } = match self.error_paths {
            Some(known) => known,
            None => {
                let errors = nodes_where!(definition, NodeKind::Return(Returned::Err));
                ErrorPaths { errors, failing: definition.leading_to(errors, NodeSet::ALL, Follow::Done) }
            }
        };
        self.error_paths = Some(ErrorPaths { errors, failing });
        if !refused.meets(failing) {
            return false;
        }
        // If the body returns the same error when the call completes, the `return` is reported instead of the call.
        let stop = NodeSet::ALL.without(failing).with(call);
        let reached_if_done = definition.reach(done, stop, Follow::Done);
        let errors_if_refused = definition.reach(refused, stop, Follow::Done).and(errors);
        !reached_if_done.covers(errors_if_refused)
    }
}
