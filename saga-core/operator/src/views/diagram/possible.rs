//! The edges that a run can take. A stored graph has an edge for each `?`, even after a call that cannot fail.
//!
//! The *pivot* is a run's first irreversible step. Once it has taken effect, the run can no longer end as refused.

use saga_model::contract::Reversibility;
use saga_model::definition::{Promise, Shape, StoredDefinition};
use saga_model::paths::{Fork, Graph, Role};
use std::collections::BTreeSet;

/// Returns the edges that no run takes.
pub(super) fn impossible_edges(definition: &StoredDefinition, graph: &Graph<'_>) -> BTreeSet<usize> {
    let flow = Flow { definition, graph };
    let before_pivot = flow.edges_before_pivot();
    let is_impossible = |edge: &usize| {
        let from = graph.source(*edge);
        let is_after_pivot = !before_pivot.contains(edge);
        let cannot_fail = || match flow.contract(from) {
            // Elsewhere, an operator can still fail a retriable step.
            Some(step) => step.retriable && (is_after_pivot || flow.has_pivot_beside(graph.roles[from])),
            // A failed undo opens a review instead of returning an error.
            None => matches!(graph.roles[from], Role::Undo(_)),
        };
        if graph.edges[*edge].refused && cannot_fail() {
            return true;
        }
        is_after_pivot && graph.roles[graph.target(*edge)] == Role::End(Shape::Refused)
    };
    graph.next.iter().flatten().copied().filter(is_impossible).collect()
}

struct Flow<'a> {
    definition: &'a StoredDefinition,
    graph: &'a Graph<'a>,
}

impl Flow<'_> {
    fn contract(&self, node: usize) -> Option<&Promise> {
        match self.graph.roles[node] {
            Role::Step(name) | Role::Child(name) => self.definition.step(name),
            _ => None,
        }
    }

    fn is_pivot(&self, node: usize) -> bool {
        self.contract(node).is_some_and(|step| step.reversibility == Reversibility::Irreversible)
    }

    /// Returns whether only a successful call takes this edge.
    fn needs_success(&self, edge: usize) -> bool {
        let Graph { edges, next, success_edges, .. } = self.graph;
        if success_edges.is_empty() {
            // The definitions of earlier releases do not list these edges. Infer them from the call's refusal edge.
            !edges[edge].refused && next[self.graph.source(edge)].iter().any(|other| edges[*other].refused)
        } else {
            success_edges.contains(&edge)
        }
    }

    fn incoming(&self, node: usize) -> impl Iterator<Item = usize> {
        self.graph.next.iter().flatten().copied().filter(move |edge| self.graph.target(*edge) == node)
    }

    /// Returns the edges that a run can take without an irreversible effect.
    fn edges_before_pivot(&self) -> BTreeSet<usize> {
        let mut edges = BTreeSet::new();
        let mut pending = vec![0];
        while let Some(node) = pending.pop() {
            for &edge in self.graph.next.get(node).into_iter().flatten() {
                let to = self.graph.target(edge);
                let passes_pivot = self.is_pivot(node) && self.needs_success(edge);
                if passes_pivot {
                    continue;
                }
                let is_new = edges.insert(edge);
                if !is_new {
                    continue;
                }
                // A join is after the pivot if any of its branches is, so continue only once all of them have arrived.
                let is_join = self.graph.roles[to] == Role::Joined;
                if !is_join || self.incoming(to).all(|end| edges.contains(&end)) {
                    pending.push(to);
                }
            }
        }
        edges
    }

    /// Returns whether an irreversible call can run concurrently with any call of this step.
    fn has_pivot_beside(&self, step: Role<'_>) -> bool {
        self.graph.forks.iter().any(|(start, fork)| !fork.is_race && self.has_pivot_beside_in_fork(step, *start, fork))
    }

    /// Like `has_pivot_beside`, within the fork that starts at the node `start`.
    fn has_pivot_beside_in_fork(&self, step: Role<'_>, start: usize, fork: &Fork) -> bool {
        let branch_ends = Vec::from_iter(self.incoming(fork.joined).map(|edge| self.graph.source(edge)));
        let branch_of = |node: usize| branch_ends.iter().filter(|end| **end < node).count();
        let inner_nodes = || start + 1..fork.joined;
        for call in inner_nodes().filter(|node| self.graph.roles[*node] == step) {
            // A per-item fork runs its only branch several times at once.
            let is_concurrent = |other: usize| fork.is_per_item || branch_of(other) != branch_of(call);
            if inner_nodes().any(|other| self.is_pivot(other) && is_concurrent(other)) {
                return true;
            }
        }
        false
    }
}
