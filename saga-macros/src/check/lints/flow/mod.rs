//! Warnings that depend on the flow analysis in `saga-model`. The generated constant `__ORDER` holds that analysis of
//! the definition, with parts inlined. A warning's condition calls `const fn`s on `__ORDER`, and rustc evaluates it.
//!
//! Each condition adds to the user's compile time, so this module emits one only where it may be true.

mod overwritten;
mod repeated;

use crate::errors::Errors;
use crate::lint::{Lint, Warning};
use crate::messages;
use crate::model::{Fork, GivingUp, Graph, GraphNode, Kind, NextInput, On, Report, Returned, SagaModel, Site};
use crate::syntax::place_of;
use proc_macro2::{Span, TokenStream};
use quote::quote;
use std::ops::RangeInclusive;
use syn::Ident;
use syn::spanned::Spanned;

/// The nodes of a loop, starting at its head.
type Loop = RangeInclusive<usize>;

/// Receives the user's tokens at which to warn, a condition on `__ORDER`, and the warning.
type Emit<'a> = &'a mut dyn FnMut(&TokenStream, TokenStream, &Warning);

/// Emits the warnings. `checks_replies` is false if a dropped reply has already been reported.
pub(super) fn check(saga: &SagaModel, handle: &Ident, checks_replies: bool, errors: &mut Errors) {
    // One call may have several nodes. Combine their conditions, so that the call gets only one warning.
    let mut places: Vec<(String, Span, Warning, Vec<TokenStream>)> = Vec::new();
    conditions(saga, handle, checks_replies, &mut |at, condition, warning| {
        let place = place_of(at) + &warning.text;
        match places.iter_mut().find(|(known, ..)| *known == place) {
            Some((.., conditions)) => conditions.push(condition),
            None => places.push((place, at.span(), warning.clone(), vec![condition])),
        }
    });
    for (_, at, warning, conditions) in places {
        // The evidence lint can name the variable, so its warning about the same mistake takes precedence.
        let others =
            if warning.lint == Lint::EffectLeftBehind { errors.conditions_of(warning.lint) } else { Vec::new() };
        errors.warn_of_flow(at, &quote!((#(__ORDER.#conditions)||*) #(&& !(#others))*), &warning);
    }
}

fn conditions(saga: &SagaModel, handle: &Ident, checks_replies: bool, emit: Emit<'_>) {
    let graph = saga.checked();
    for compound in graph.compounds.iter().filter(|compound| !compound.is_propagated) {
        let (node, repeats) = (compound.node, compound.repeats);
        let is_half_done = quote!(__ORDER.is_half_done(#node, #repeats));
        emit(&compound.at, quote!(can_be_undone(#node) && #is_half_done), &messages::half_done(&compound.name, handle));
        emit(&compound.at, quote!(stays(#node) && #is_half_done), &messages::half_done_irreversibly(&compound.name));
    }
    for join in graph.compounds.iter().filter(|compound| may_never_join(graph, compound.node)) {
        let node = join.node;
        emit(&join.at, quote!(never_joins(#node)), &messages::NEVER_JOINS);
    }
    for GivingUp { node, at, report } in &graph.giving_up {
        let names_a_failure = *report == Report::Returned;
        match report {
            Report::Answered => emit(at, quote!(declines_a_request(#node)), &messages::declines_a_request(handle)),
            _ => emit(at, quote!(gives_up(#node, #names_a_failure)), &messages::gives_up(handle)),
        }
    }
    repeated::conditions(saga, handle, emit);
    // Skip parts, because a part cannot know whether its caller's deadline or race ends the wait.
    let has_no_end = !saga.is_part && !saga.settings.has("deadline");
    for compound in graph.compounds.iter().filter(|compound| has_no_end && may_wait_forever(graph, compound.node)) {
        let node = compound.node;
        emit(&compound.at, quote!(waits_after_a_failure(#node)), &messages::WAITS_AFTER_A_FAILURE);
        emit(&compound.at, quote!(waits_after_a_rejection(#node)), &messages::WAITS_AFTER_A_REJECTION);
    }
    // Skip parts, because a part cannot know whether its caller may fail later.
    let returns_an_error = graph.nodes.iter().any(|node| matches!(node.kind, Kind::Return(Returned::Err)));
    let can_fail = !saga.is_part && (returns_an_error || saga.settings.has("deadline"));
    let answers = graph.sites().any(|(_, site)| graph.is_call_of(site, "answer_request"));
    let may_undo = graph.sites().any(|(_, site)| site.is_part || graph.is_call_of(site, "undo"));
    let (retries, is_endless) = (loops_with_an_early_exit(graph), graph.is_endless());
    for (index, node) in graph.nodes.iter().enumerate() {
        let site = match &node.kind {
            Kind::Site(site) => site,
            Kind::Again { inputs } => {
                let has_same_input = inputs.iter().all(|input| *input == NextInput::Same);
                for other in ends_that_advance(graph, inputs) {
                    emit(&node.at, quote!(repeats_the_turn(#index, #other)), &messages::TURN_REPEATED);
                }
                emit(&node.at, quote!(spins(#index, #has_same_input)), &messages::SPINS);
                emit(&node.at, quote!(retries_a_pivot(#index, #has_same_input)), &messages::PIVOT_RETRIED);
                if has_same_input && (graph.forks.iter().any(|fork| fork.is_per_item) || !saga.parts().is_empty()) {
                    emit(&node.at, quote!(repeats_all_items(#index)), &messages::ITEMS_REPEATED);
                }
                if has_same_input && !inputs.is_empty() {
                    emit(&node.at, quote!(never_advances(#index)), &messages::NEVER_ADVANCES);
                }
                continue;
            }
            Kind::Block => {
                emit(&node.at, quote!(never_undoes(#index)), &messages::NEVER_UNDOES);
                if may_undo {
                    emit(&node.at, quote!(undoes_an_outer_effect(#index)), &messages::UNDOES_AN_OUTER_EFFECT);
                }
                continue;
            }
            _ => continue,
        };
        if site.generics.is_none() && site.undone.is_none() {
            retried(graph, &retries, index, site, handle, emit);
        }
        if can_fail && (site.is_part || site.child.is_some() && !node.next.is_empty()) {
            emit(&node.at, quote!(detaches_too_early(#index)), &messages::DETACHED_PIVOT);
        }
        if site.generics.is_none() && site.undone.is_none() && may_fall_back(graph, index) {
            emit(&node.at, quote!(falls_back_after_completion(#index)), &messages::falls_back(&node.at, handle));
        }
        if site.is_alike_for_all_items && (site.is_part || site.matches) {
            emit(&node.at, quote!(matches_a_value(#index)), &messages::SAME_MATCH_FOR_EACH_ITEM);
        }
        if is_endless && (site.is_part || graph.is_call_of(site, "start_detached")) {
            emit(&node.at, quote!(detaches_in_each_turn(#index)), &messages::DETACHED_IN_EACH_TURN);
        }
        if !saga.is_part && checks_replies && (site.is_part || graph.is_request(site) && !answers) {
            emit(&node.at, quote!(never_answers(#index)), &messages::NEVER_ANSWERED);
        }
        if !may_wait(site) {
            continue;
        }
        if may_share_a_signal(graph, index, site) {
            let warning = match &site.generics {
                Some(signal) => messages::shared_signal(&signal.args),
                None => messages::shared_signal_in_a_part(&node.at.to_string().replace(' ', "")),
            };
            emit(&node.at, quote!(shares_a_signal(#index)), &warning);
        }
        let is_in_a_race = graph.forks.iter().any(|fork| fork.is_first && fork.nodes.contains(&index));
        if site.is_part || is_in_a_race && has_successor(graph, node) {
            emit(&node.at, quote!(may_lose_a_signal(#index)), &messages::LOST_SIGNAL);
        }
    }
}

/// Emits the conditions for a call that is inside one of the possible retry loops.
fn retried(graph: &Graph, retries: &[Loop], index: usize, site: &Site, handle: &Ident, emit: Emit<'_>) {
    let heads: Vec<usize> = retries.iter().filter(|nodes| nodes.contains(&index)).map(|nodes| *nodes.start()).collect();
    if heads.is_empty() {
        return;
    }
    let at = &graph.nodes[index].at;
    let mut failing = heads.iter().filter(|head| fails_when_exhausted(graph, **head));
    let is_a_retry = site.repeats && failing.clone().next().is_some();
    let is_retried = quote!(is_retried_after_completion(#index, #is_a_retry));
    let is_in_the_loop = |fork: &Fork| heads.iter().any(|head| *head < fork.nodes.start);
    let is_per_item =
        graph.forks.iter().any(|fork| fork.is_per_item && fork.nodes.contains(&index) && is_in_the_loop(fork));
    if site.repeats && (is_per_item || site.is_part) {
        emit(at, quote!(retries_all_items(#index) && !__ORDER.#is_retried), &messages::items_retried(at));
    }
    if is_per_item {
        return emit(at, is_retried, &messages::items_retried(at));
    }
    emit(at, quote!(can_be_undone(#index) && __ORDER.#is_retried), &messages::completed_and_retried(at, handle));
    emit(at, quote!(stays(#index) && __ORDER.#is_retried), &messages::irreversible_retried(at));
    // A loop that tries items until one succeeds should leave only that item's effect.
    if !site.repeats && failing.any(|head| graph.stateless_loops.contains(head)) {
        emit(at, quote!(is_kept_by_a_search(#index)), &messages::kept_by_a_search(at, handle));
    }
}

/// Returns the other `again` nodes that advance a counter which `inputs` leaves unchanged. Yields nothing if `inputs`
/// advances any counter.
fn ends_that_advance<'a>(graph: &'a Graph, inputs: &'a [NextInput]) -> impl Iterator<Item = usize> + 'a {
    let is_left_out = |pair: (&NextInput, &NextInput)| pair == (&NextInput::Same, &NextInput::Advanced);
    let advances = move |node: &usize| matches!(&graph.nodes[*node].kind, Kind::Again { inputs: other } if inputs.iter().zip(other).any(is_left_out));
    (0..graph.nodes.len()).filter(|_| !inputs.contains(&NextInput::Advanced)).filter(advances)
}

/// Returns whether the body may continue with another call when the one at `index` is refused.
fn may_fall_back(graph: &Graph, index: usize) -> bool {
    graph.nodes[index].next.len() > 1
        && graph.handles_a_refusal(index)
        && (index + 1..graph.nodes.len()).any(|later| graph.is_site(later))
}

/// Returns the nodes of each loop that can exit early without an error. Only such a loop can be a retry loop.
fn loops_with_an_early_exit(graph: &Graph) -> Vec<Loop> {
    let edges =
        graph.nodes.iter().enumerate().flat_map(|(from, node)| node.next.iter().map(move |edge| (from, edge.to)));
    let is_error = |node: usize| matches!(graph.nodes[node].kind, Kind::Return(Returned::Err));
    let back = edges.clone().filter(|(from, to)| to < from && !graph.nodes[*to].next.is_empty());
    let has_an_exit = |nodes: &Loop| {
        let inside = |node: usize| nodes.contains(&node) && !graph.nodes[node].next.is_empty();
        edges.clone().any(|(from, to)| from != *nodes.start() && inside(from) && !inside(to) && !is_error(to))
    };
    back.map(|(last, head)| head..=last).filter(has_an_exit).collect()
}

/// Returns whether the body reports a failure as soon as the `for` loop at `head` runs out of items.
fn fails_when_exhausted(graph: &Graph, head: usize) -> bool {
    let fails = |node: usize| match graph.nodes[node].kind {
        Kind::Branch(_) => graph.giving_up.iter().any(|place| place.node == node && place.report == Report::Returned),
        ref kind => matches!(kind, Kind::Return(Returned::Err)),
    };
    graph.loop_ends.iter().filter(|(of, _)| *of == head).any(|(_, end)| {
        let mut next = graph.nodes[end.from].next.iter().filter(|edge| edge.to != head && edge.label == end.label);
        next.any(|edge| [end.on, On::Any].contains(&edge.on) && fails(edge.to))
    })
}

/// Returns whether the node is a `join!` with a branch that calls a part or has an unreachable end.
fn may_never_join(graph: &Graph, node: usize) -> bool {
    let is_join = |fork: &&Fork| fork.nodes.start == node + 1 && !fork.is_first && !fork.is_per_item;
    let is_reached = |end: usize| graph.nodes[node..end].iter().flat_map(|from| &from.next).any(|edge| edge.to == end);
    graph.forks.iter().filter(is_join).flat_map(|fork| fork.nodes.clone()).any(|inner| match &graph.nodes[inner].kind {
        Kind::Site(site) => site.is_part,
        Kind::BranchEnd => !is_reached(inner),
        _ => false,
    })
}

/// Returns whether the node calls a part, or is a `join!` or `all!` that contains a part or a `.forever()` wait.
fn may_wait_forever(graph: &Graph, node: usize) -> bool {
    let joins = graph.forks.iter().filter(|fork| fork.nodes.start == node + 1 && !fork.is_first);
    let mut nodes = joins.flat_map(|fork| fork.nodes.clone()).chain([node]);
    nodes.any(|node| graph.site(node).is_some_and(|site| site.is_part || site.is_forever))
}

fn may_wait(site: &Site) -> bool {
    site.is_part || site.generics.is_some()
}

fn may_share_a_signal(graph: &Graph, index: usize, site: &Site) -> bool {
    let is_competitor = |node: &GraphNode| matches!(&node.kind, Kind::Site(other) if may_wait(other) && (site.is_part || other.is_part || other.generics == site.generics));
    let mut enclosing = graph.forks.iter().filter(|fork| fork.nodes.contains(&index));
    enclosing
        .any(|fork| fork.is_per_item && !site.chooses || graph.nodes[fork.nodes.start..index].iter().any(is_competitor))
}

/// Returns whether the branch continues after this node.
fn has_successor(graph: &Graph, node: &GraphNode) -> bool {
    node.next
        .iter()
        .any(|edge| matches!(graph.nodes[edge.to].kind, Kind::Site(_) | Kind::Branch(_) | Kind::Fork | Kind::Block))
}
