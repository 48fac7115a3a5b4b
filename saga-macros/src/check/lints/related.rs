//! Finds the second place that a flow warning names.
//!
//! The text of a warning is fixed before rustc resolves the contracts of steps, so these functions use only the graph.

use crate::model::{Graph, Kind, On, Returned, Site};
use crate::syntax::place_of;
use proc_macro2::Span;
use std::collections::BTreeSet;
use syn::spanned::Spanned;

/// Returns the place of these nodes if they share one. Otherwise only rustc knows which of them a warning is about.
pub(super) fn only_place(graph: &Graph, nodes: impl Iterator<Item = usize>) -> Option<Span> {
    let mut places = nodes.map(|node| &graph.nodes[node].at);
    let first = places.next()?;
    let is_shared = places.all(|other| place_of(other) == place_of(first));
    if is_shared { Some(first.span()) } else { None }
}

/// Returns a call that directly follows the failure of the part or fork at `node`.
pub(super) fn call_after_failure(graph: &Graph, node: usize) -> Option<Span> {
    let handlers = match graph.forks.iter().find(|fork| fork.nodes.start == node + 1) {
        Some(fork) => {
            let inside = (node..fork.nodes.end).map(|inner| &graph.nodes[inner]);
            let edges = inside.filter(|inner| !matches!(inner.kind, Kind::Joined)).flat_map(|inner| &inner.next);
            edges.map(|edge| edge.to).filter(|to| !fork.nodes.contains(to)).collect()
        }
        None => successors(graph, node, On::Refused),
    };
    next_call(graph, handlers, |_| true)
}

/// Returns a call that directly follows the wait at `node` in its branch of a race.
pub(super) fn call_after_signal(graph: &Graph, node: usize) -> Option<Span> {
    let race = graph.forks.iter().rfind(|fork| fork.is_first && fork.nodes.contains(&node))?;
    next_call(graph, successors(graph, node, On::Done), |next| next != node && race.nodes.contains(&next))
}

/// Returns the only call whose refusal the `undo_on_error!` block at `block` may ignore.
pub(super) fn ignored_refusal(graph: &Graph, block: usize) -> Option<Span> {
    // Blocks can nest, so count them to find the `BlockFailed` node that belongs to this one.
    let mut depth = 0;
    let failed = (block..graph.nodes.len()).find(|node| {
        match graph.nodes[*node].kind {
            Kind::Block => depth += 1,
            Kind::BlockFailed => depth -= 1,
            _ => {}
        }
        depth == 0
    })?;
    let may_ignore = |call: &usize| graph.is_part(*call) || successors(graph, *call, On::Refused) != [failed];
    only_place(graph, (block..failed).filter(|node| graph.is_site(*node)).filter(may_ignore))
}

/// Returns the first place that returns an error and can follow the call at `node`.
pub(super) fn later_error(graph: &Graph, node: usize) -> Option<Span> {
    let is_error = |node: usize| matches!(graph.nodes[node].kind, Kind::Return(Returned::Err));
    // Propagated refusals share a return node without a place, so their calls stand in for it.
    let propagates =
        |call: usize| graph.nodes[call].next.iter().any(|edge| is_error(edge.to) && graph.nodes[edge.to].at.is_empty());
    first_place(graph, later_nodes(graph, node), |later| is_error(later) || propagates(later))
}

/// Returns the first wait for a signal or request that can follow the call at `node`.
pub(super) fn later_wait(graph: &Graph, node: usize) -> Option<Span> {
    let is_signal = |site: &Site| site.generics.is_some() && graph.is_call_of(site, "signal");
    let is_wait = |site: &Site| graph.is_request(site) || is_signal(site);
    first_place(graph, later_nodes(graph, node), |later| graph.site(later).is_some_and(is_wait))
}

/// Returns the nodes that can run after `node` has completed, including those of concurrent branches.
fn later_nodes(graph: &Graph, node: usize) -> BTreeSet<usize> {
    let mut starts = successors(graph, node, On::Done);
    for fork in graph.forks.iter().filter(|fork| fork.nodes.contains(&node)) {
        let leads_to_node =
            |start: usize| reach(graph, vec![start], |inner| fork.nodes.contains(&inner)).contains(&node);
        let branches = successors(graph, fork.nodes.start - 1, On::Any);
        starts.extend(branches.into_iter().filter(|start| fork.is_per_item || !leads_to_node(*start)));
    }
    reach(graph, starts, |_| true)
}

fn next_call(graph: &Graph, starts: Vec<usize>, is_in_scope: impl Fn(usize) -> bool) -> Option<Span> {
    let is_call = |node: usize| matches!(graph.nodes[node].kind, Kind::Site(_) | Kind::Again { .. });
    let reached = reach(graph, starts, |node| is_in_scope(node) && !is_call(node));
    first_place(graph, reached, |node| is_in_scope(node) && is_call(node))
}

fn first_place(graph: &Graph, nodes: BTreeSet<usize>, matches: impl Fn(usize) -> bool) -> Option<Span> {
    let mut places = nodes.into_iter().filter(|node| matches(*node)).map(|node| &graph.nodes[node].at);
    places.find(|at| !at.is_empty()).map(Spanned::span)
}

fn successors(graph: &Graph, node: usize, on: On) -> Vec<usize> {
    graph.nodes[node].next.iter().filter(|edge| edge.on == on || edge.on == On::Any).map(|edge| edge.to).collect()
}

/// Returns the nodes in `pending`, and those that they reach through nodes for which `continues` is true.
fn reach(graph: &Graph, mut pending: Vec<usize>, continues: impl Fn(usize) -> bool) -> BTreeSet<usize> {
    let mut reached = BTreeSet::new();
    while let Some(node) = pending.pop() {
        if reached.insert(node) && continues(node) {
            pending.extend(graph.nodes[node].next.iter().map(|edge| edge.to));
        }
    }
    reached
}
