//! Warnings that depend on the flow analysis in `saga-model`. The generated constant `__ORDER` holds that analysis of
//! the definition, with parts inlined. A warning's condition calls `const fn`s on `__ORDER`, and rustc evaluates it.
//!
//! Each condition adds to the user's compile time, so this module emits one only where it may be true.
//!
//! A *compound* is a call of a part, `join!`, `all!` or `first!`, which can fail and leave effects behind. A *site* is
//! an awaited call.

use super::related::{self, only_place};
use crate::errors::Errors;
use crate::lint::Warning;
use crate::messages;
use crate::model::{Fork, Graph, GraphNode, Kind, NextInput, Returned, SagaModel, Site};
use crate::syntax::place_of;
use proc_macro2::{Span, TokenStream};
use quote::quote;
use syn::Ident;
use syn::spanned::Spanned;

/// Receives the user's tokens at which to warn, a condition on `__ORDER`, and the warning.
type Emit<'a> = &'a mut dyn FnMut(&TokenStream, TokenStream, &Warning);

/// Emits the warnings. `checks_replies` is false if a dropped reply has already been reported.
pub(super) fn check(saga: &SagaModel, handle: &Ident, checks_replies: bool, errors: &mut Errors) {
    // One call may have several nodes. Combine their conditions, so that the call gets only one warning.
    let mut places: Vec<(String, Span, Warning, Vec<TokenStream>)> = Vec::new();
    conditions(saga, handle, checks_replies, &mut |at, condition, warning| {
        let place = place_of(at) + warning.text.lines().next().unwrap_or_default();
        match places.iter_mut().find(|(known, ..)| *known == place) {
            Some((.., conditions)) => conditions.push(condition),
            None => places.push((place, at.span(), warning.clone(), vec![condition])),
        }
    });
    for (_, at, warning, conditions) in places {
        errors.warn_of_flow(at, &quote!(#(__ORDER.#conditions)||*), &warning);
    }
}

fn conditions(saga: &SagaModel, handle: &Ident, checks_replies: bool, emit: Emit<'_>) {
    let graph = saga.checked();
    // A compound whose error the body handles may have left some of its effects behind.
    for compound in graph.compounds.iter().filter(|compound| !compound.is_propagated) {
        let (node, repeats) = (compound.node, compound.repeats);
        let is_half_done = quote!(__ORDER.is_half_done(#node, #repeats));
        let next = related::call_after_failure(graph, node);
        let with_next = |warning: Warning| warning.with_place("the failure can lead to the call", next);
        emit(
            &compound.at,
            quote!(can_be_undone(#node) && #is_half_done),
            &with_next(messages::half_done(&compound.name, handle)),
        );
        emit(
            &compound.at,
            quote!(stays(#node) && #is_half_done),
            &with_next(messages::half_done_irreversibly(&compound.name)),
        );
    }
    for join in graph.compounds.iter().filter(|compound| may_never_join(graph, compound.node)) {
        let node = join.node;
        emit(&join.at, quote!(never_joins(#node)), &messages::NEVER_JOINS);
    }
    // Skip parts, because a part cannot know whether its caller's deadline or race ends the wait.
    let has_no_end = !saga.is_part && !saga.settings.has("deadline");
    for compound in
        graph.compounds.iter().filter(|compound| has_no_end && !endless_waits(graph, compound.node).is_empty())
    {
        let node = compound.node;
        let wait = only_place(graph, endless_waits(graph, node).into_iter().filter(|wait| *wait != node));
        let with_wait = |warning: Warning| warning.with_place("the wait without a limit is", wait);
        emit(&compound.at, quote!(waits_after_a_failure(#node)), &with_wait(messages::WAITS_AFTER_A_FAILURE));
        emit(&compound.at, quote!(waits_after_a_rejection(#node)), &with_wait(messages::WAITS_AFTER_A_REJECTION));
    }
    // Skip parts, because a part cannot know whether its caller may fail later.
    let returns_an_error = graph.nodes.iter().any(|node| matches!(node.kind, Kind::Return(Returned::Err)));
    let can_fail = !saga.is_part && (returns_an_error || saga.settings.has("deadline"));
    let answers = graph.sites().any(|(_, site)| graph.is_call_of(site, "answer_request"));
    let may_undo = |site: &Site| site.is_part || graph.is_call_of(site, "undo");
    let is_endless = graph.is_endless();
    // The remaining warnings are about single nodes.
    for (index, node) in graph.nodes.iter().enumerate() {
        let site = match &node.kind {
            Kind::Site(site) => site,
            Kind::Again { inputs } => {
                let has_same_input = inputs.iter().all(|input| *input == NextInput::Same);
                emit(&node.at, quote!(spins(#index, #has_same_input)), &messages::SPINS);
                continue;
            }
            Kind::Block => {
                let refused = related::ignored_refusal(graph, index);
                let warning = messages::NEVER_UNDOES.with_place("the refusal comes from the call", refused);
                emit(&node.at, quote!(never_undoes(#index)), &warning);
                if let Some((first, site)) = graph.sites().find(|(later, site)| *later > index && may_undo(site)) {
                    let (condition, warning) =
                        (quote!(undoes_an_outer_effect(#index)), messages::UNDOES_AN_OUTER_EFFECT);
                    match site.is_part {
                        true => emit(&node.at, condition, &warning),
                        false => emit(
                            &graph.nodes[first].at,
                            condition,
                            &warning.with_place("the block starts", node.at.span()),
                        ),
                    }
                }
                continue;
            }
            _ => continue,
        };
        if can_fail && (site.is_part || site.child.is_some() && !node.next.is_empty()) {
            let (what, place) = match related::later_error(graph, index) {
                None if saga.settings.has("deadline") => {
                    ("the deadline can pass during the wait", related::later_wait(graph, index))
                }
                error => ("the first `?` or `Err` that can follow is", error),
            };
            emit(&node.at, quote!(detaches_too_early(#index)), &messages::DETACHED_PIVOT.with_place(what, place));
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
        // The rest applies only to calls that may wait for a signal.
        if !may_wait(site) {
            continue;
        }
        let competitors = competitors(graph, index, site);
        if !competitors.is_empty() {
            let warning = match &site.generics {
                Some(signal) => messages::shared_signal(&signal.args),
                None => messages::shared_signal_in_a_part(&node.at.to_string().replace(' ', "")),
            };
            let other = only_place(graph, competitors.iter().copied()).filter(|_| !competitors.contains(&index));
            emit(&node.at, quote!(shares_a_signal(#index)), &warning.with_place("the other branch waits", other));
        }
        let is_in_a_race = graph.forks.iter().any(|fork| fork.is_first && fork.nodes.contains(&index));
        if site.is_part || is_in_a_race && has_successor(graph, node) {
            let next = related::call_after_signal(graph, index);
            let warning = messages::LOST_SIGNAL.with_place("the branch continues with the call", next);
            emit(&node.at, quote!(may_lose_a_signal(#index)), &warning);
        }
    }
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

/// Returns the calls of parts and the `.forever()` waits at this node, or in the `join!` or `all!` that it starts.
fn endless_waits(graph: &Graph, node: usize) -> Vec<usize> {
    let joins = graph.forks.iter().filter(|fork| fork.nodes.start == node + 1 && !fork.is_first);
    let nodes = joins.flat_map(|fork| fork.nodes.clone()).chain([node]);
    nodes.filter(|node| graph.site(*node).is_some_and(|site| site.is_part || site.is_forever)).collect()
}

fn may_wait(site: &Site) -> bool {
    site.is_part || site.generics.is_some()
}

/// Returns the waits up to `index` that may take its signal. A wait in a per-item branch competes with itself.
fn competitors(graph: &Graph, index: usize, site: &Site) -> Vec<usize> {
    let competes = |other: &Site| may_wait(other) && (site.is_part || other.is_part || other.generics == site.generics);
    let enclosing = graph.forks.iter().filter(|fork| fork.nodes.contains(&index));
    let nodes = enclosing.flat_map(|fork| fork.nodes.start..index + usize::from(fork.is_per_item && !site.chooses));
    nodes.filter(|node| graph.site(*node).is_some_and(competes)).collect()
}

/// Returns whether the branch continues after this node.
fn has_successor(graph: &Graph, node: &GraphNode) -> bool {
    node.next
        .iter()
        .any(|edge| matches!(graph.nodes[edge.to].kind, Kind::Site(_) | Kind::Branch(_) | Kind::Fork | Kind::Block))
}
