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
use quote::{ToTokens, quote};
use syn::Ident;
use syn::spanned::Spanned;

/// Receives the user's tokens at which to warn, a condition on `__ORDER`, and the warning.
type Emit<'a> = &'a mut dyn FnMut(&TokenStream, TokenStream, &Warning);

/// Emits the warnings. `checks_replies` is false if a dropped reply has already been reported.
pub(super) fn check(saga: &SagaModel, handle: &Ident, checks_replies: bool, errors: &mut Errors) {
    // One call may have several nodes. Combine their conditions, so that the call gets only one warning.
    let mut candidates: Vec<Candidate> = Vec::new();
    conditions(saga, handle, checks_replies, &mut |at, condition, warning| {
        let key = place_of(at) + warning.text.lines().next().unwrap_or_default();
        match candidates.iter_mut().find(|candidate| candidate.key == key) {
            Some(candidate) => candidate.conditions.push(condition),
            None => {
                candidates.push(Candidate { key, at: at.span(), warning: warning.clone(), conditions: vec![condition] })
            }
        }
    });
    for Candidate { at, warning, conditions, .. } in candidates {
        errors.warn_of_flow(at, &quote!(#(__ORDER.#conditions)||*), &warning);
    }
}

/// A warning that applies if any of its conditions holds.
struct Candidate {
    /// The place in the source, followed by the first line of the warning.
    key: String,
    at: Span,
    warning: Warning,
    conditions: Vec<TokenStream>,
}

/// Facts about the whole body, which decide whether a warning about one call is possible.
struct BodyFacts {
    /// Whether an error or the deadline may end the run. False for a part, which cannot know whether its caller may
    /// fail later.
    can_fail: bool,
    is_endless: bool,
    /// Whether to warn about a request that is never answered.
    checks_requests: bool,
    calls_answer_request: bool,
}

impl BodyFacts {
    fn of(saga: &SagaModel, checks_replies: bool) -> BodyFacts {
        let graph = saga.checked();
        let returns_an_error = graph.nodes.iter().any(|node| matches!(node.kind, Kind::Return(Returned::Err)));
        let may_end_early = returns_an_error || saga.settings.has("deadline");
        BodyFacts {
            can_fail: !saga.is_part && may_end_early,
            is_endless: graph.is_endless(),
            checks_requests: !saga.is_part && checks_replies,
            calls_answer_request: graph.sites().any(|(_, site)| graph.is_call_of(site, "answer_request")),
        }
    }
}

/// Emits the condition of each possible warning: first those about compounds, then those about single nodes.
fn conditions(saga: &SagaModel, handle: &Ident, checks_replies: bool, emit: Emit<'_>) {
    let graph = saga.checked();
    half_done_compounds(graph, handle, emit);
    for join in graph.compounds.iter().filter(|compound| may_never_join(graph, compound.node)) {
        let node = join.node;
        emit(&join.at, quote!(never_joins(#node)), &messages::NEVER_JOINS);
    }
    // Skip parts, because a part cannot know whether its caller's deadline or race ends the wait.
    if !saga.is_part && !saga.settings.has("deadline") {
        compounds_that_keep_waiting(graph, emit);
    }
    keeps_conditions(saga, emit);
    let body = BodyFacts::of(saga, checks_replies);
    for (index, node) in graph.nodes.iter().enumerate() {
        match &node.kind {
            Kind::Again { inputs } => {
                let has_same_input = inputs.iter().all(|input| *input == NextInput::Same);
                emit(&node.at, quote!(spins(#index, #has_same_input)), &messages::SPINS);
            }
            Kind::Block => block_conditions(graph, index, emit),
            Kind::Site(site) => {
                call_conditions(saga, &body, index, site, emit);
                if may_wait(site) {
                    signal_conditions(graph, index, site, emit);
                }
            }
            _ => {}
        }
    }
}

/// Emits a condition for each `a if b` in `keeps(..)`.
fn keeps_conditions(saga: &SagaModel, emit: Emit<'_>) {
    // The generated list has an entry for each alternative of a condition, and one for a step without a condition.
    let mut entry = 0;
    for keep in saga.settings.keeps("keeps").into_iter().flatten() {
        for (alternative, condition) in keep.conditions.iter().enumerate() {
            let index = entry + alternative;
            let warning = messages::kept_for_another_item(&keep.step, condition);
            emit(&condition.to_token_stream(), quote!(ignores_refusal_for_an_item(#index)), &warning);
        }
        entry += keep.conditions.len().max(1);
    }
}

/// Emits the conditions for each compound whose error the body handles. It may have left some of its effects behind.
fn half_done_compounds(graph: &Graph, handle: &Ident, emit: Emit<'_>) {
    for compound in graph.compounds.iter().filter(|compound| !compound.is_propagated) {
        let node = compound.node;
        let repeats = compound.repeats;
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
}

/// Emits the conditions for each compound that may still wait without a limit after a failure or a rejection.
fn compounds_that_keep_waiting(graph: &Graph, emit: Emit<'_>) {
    for compound in &graph.compounds {
        let node = compound.node;
        let waits = endless_waits(graph, node);
        if waits.is_empty() {
            continue;
        }
        let wait = only_place(graph, waits.into_iter().filter(|wait| *wait != node));
        let with_wait = |warning: Warning| warning.with_place("the wait without a limit is", wait);
        emit(&compound.at, quote!(waits_after_a_failure(#node)), &with_wait(messages::WAITS_AFTER_A_FAILURE));
        emit(&compound.at, quote!(waits_after_a_rejection(#node)), &with_wait(messages::WAITS_AFTER_A_REJECTION));
    }
}

/// Emits the conditions for the `undo_on_error!` block that starts at the node `index`.
fn block_conditions(graph: &Graph, index: usize, emit: Emit<'_>) {
    let block = &graph.nodes[index];
    let refused = related::ignored_refusal(graph, index);
    let warning = messages::NEVER_UNDOES.with_place("the refusal comes from the call", refused);
    emit(&block.at, quote!(never_undoes(#index)), &warning);

    let may_undo = |site: &Site| site.is_part || graph.is_call_of(site, "undo");
    let Some((undo, site)) = graph.sites().find(|(later, site)| *later > index && may_undo(site)) else { return };
    let condition = quote!(undoes_an_outer_effect(#index));
    let warning = messages::UNDOES_AN_OUTER_EFFECT;
    if site.is_part {
        emit(&block.at, condition, &warning);
    } else {
        emit(&graph.nodes[undo].at, condition, &warning.with_place("the block starts", block.at.span()));
    }
}

/// Emits the conditions for the awaited call at the node `index`. The macro cannot see the body of a part, so a call of
/// a part may do any of these things.
fn call_conditions(saga: &SagaModel, body: &BodyFacts, index: usize, site: &Site, emit: Emit<'_>) {
    let graph = saga.checked();
    let node = &graph.nodes[index];

    let starts_a_run_and_continues = site.child.is_some() && !node.next.is_empty();
    let may_detach_too_early = site.is_part || starts_a_run_and_continues;
    if body.can_fail && may_detach_too_early {
        let (what, place) = match related::later_error(graph, index) {
            None if saga.settings.has("deadline") => {
                ("the deadline can pass during the wait", related::later_wait(graph, index))
            }
            error => ("the first `?` or `Err` that can follow is", error),
        };
        emit(&node.at, quote!(detaches_too_early(#index)), &messages::DETACHED_PIVOT.with_place(what, place));
    }

    let may_match_a_value = site.is_part || site.matches;
    if site.is_alike_for_all_items && may_match_a_value {
        emit(&node.at, quote!(matches_a_value(#index)), &messages::SAME_MATCH_FOR_EACH_ITEM);
    }

    let may_detach = site.is_part || graph.is_call_of(site, "start_detached");
    if body.is_endless && may_detach {
        emit(&node.at, quote!(detaches_in_each_turn(#index)), &messages::DETACHED_IN_EACH_TURN);
    }

    let is_unanswered_request = graph.is_request(site) && !body.calls_answer_request;
    let may_never_answer = site.is_part || is_unanswered_request;
    if body.checks_requests && may_never_answer {
        emit(&node.at, quote!(never_answers(#index)), &messages::NEVER_ANSWERED);
    }
}

/// Emits the conditions for the call at the node `index`, which may wait for a signal.
fn signal_conditions(graph: &Graph, index: usize, site: &Site, emit: Emit<'_>) {
    let node = &graph.nodes[index];
    let competitors = competitors(graph, index, site);
    if !competitors.is_empty() {
        let warning = match &site.generics {
            Some(signal) => messages::shared_signal(&signal.args),
            None => messages::shared_signal_in_a_part(&node.at.to_string().replace(' ', "")),
        };
        let competes_with_itself = competitors.contains(&index);
        let other = if competes_with_itself { None } else { only_place(graph, competitors.iter().copied()) };
        emit(&node.at, quote!(shares_a_signal(#index)), &warning.with_place("the other branch waits", other));
    }
    let is_in_a_race = graph.forks.iter().any(|fork| fork.is_first && fork.nodes.contains(&index));
    let continues_in_a_race = is_in_a_race && has_successor(graph, node);
    if site.is_part || continues_in_a_race {
        let next = related::call_after_signal(graph, index);
        let warning = messages::LOST_SIGNAL.with_place("the branch continues with the call", next);
        emit(&node.at, quote!(may_lose_a_signal(#index)), &warning);
    }
}

/// Returns whether the node is a `join!` with a branch that calls a part or has an unreachable end.
fn may_never_join(graph: &Graph, node: usize) -> bool {
    let is_join = |fork: &&Fork| fork.nodes.start == node + 1 && !fork.is_first && !fork.is_per_item;
    let is_reached = |end: usize| graph.nodes[node..end].iter().flat_map(|from| &from.next).any(|edge| edge.to == end);
    let mut inner_nodes = graph.forks.iter().filter(is_join).flat_map(|fork| fork.nodes.clone());
    inner_nodes.any(|inner| match &graph.nodes[inner].kind {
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
    let competes = |other: &Site| {
        let may_be_same_signal = site.is_part || other.is_part || other.generics == site.generics;
        may_wait(other) && may_be_same_signal
    };
    let enclosing = graph.forks.iter().filter(|fork| fork.nodes.contains(&index));
    let nodes = enclosing.flat_map(|fork| {
        let competes_with_itself = fork.is_per_item && !site.chooses;
        let end = if competes_with_itself { index + 1 } else { index };
        fork.nodes.start..end
    });
    nodes.filter(|node| graph.site(*node).is_some_and(competes)).collect()
}

/// Returns whether the branch continues after this node.
fn has_successor(graph: &Graph, node: &GraphNode) -> bool {
    node.next
        .iter()
        .any(|edge| matches!(graph.nodes[edge.to].kind, Kind::Site(_) | Kind::Branch(_) | Kind::Fork | Kind::Block))
}
