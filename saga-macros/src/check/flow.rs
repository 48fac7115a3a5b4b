//! The warnings whose conditions the flow analysis of `saga-core` decides, on the definition with its parts in place.
//! This file chooses the places at which to ask, because each question costs the user's compiler time.

use crate::errors::Errors;
use crate::lint::Warning;
use crate::messages;
use crate::model::{Fork, Graph, GraphNode, Kind, On, Returned, SagaModel, Site, place_of};
use proc_macro2::{Span, TokenStream};
use quote::quote;
use std::ops::RangeInclusive;
use syn::Ident;
use syn::spanned::Spanned;

/// `asks_for_answers` is false if a dropped reply has been reported already.
pub(super) fn check(saga: &SagaModel, handle: &Ident, asks_for_answers: bool, errors: &mut Errors) {
    // One call may have several nodes, and gets one warning.
    let mut places: Vec<(String, Span, Warning, Vec<TokenStream>)> = Vec::new();
    questions(saga, handle, asks_for_answers, |at, question, warning| {
        let place = place_of(at) + &warning.text;
        match places.iter_mut().find(|(known, ..)| *known == place) {
            Some((.., questions)) => questions.push(question),
            None => places.push((place, at.span(), warning.clone(), vec![question])),
        }
    });
    for (_, at, warning, questions) in places {
        errors.warn_of_flow(at, &quote!(#(__ORDER.#questions)||*), &warning);
    }
}

fn questions(
    saga: &SagaModel,
    handle: &Ident,
    asks_for_answers: bool,
    mut ask: impl FnMut(&TokenStream, TokenStream, &Warning),
) {
    let graph = saga.checked();
    for compound in graph.compounds.iter().filter(|compound| !compound.is_propagated) {
        let (node, repeats) = (compound.node, compound.repeats);
        ask(&compound.at, quote!(is_half_done(#node, #repeats)), &messages::half_done(&compound.name, handle));
    }
    for join in graph.compounds.iter().filter(|compound| may_never_join(graph, compound.node)) {
        let node = join.node;
        ask(&join.at, quote!(never_joins(#node)), &messages::NEVER_JOINS);
    }
    // A part does not know what follows it.
    let returns_an_error = graph.nodes.iter().any(|node| matches!(node.kind, Kind::Return(Returned::Err)));
    let can_fail = !saga.is_part && (returns_an_error || saga.settings.get("deadline").is_some());
    let answers =
        graph.paths.iter().any(|path| path.segments.last().is_some_and(|last| last.ident == "answer_request"));
    let retries = loops_with_an_early_exit(graph);
    for (index, node) in graph.nodes.iter().enumerate() {
        let site = match &node.kind {
            Kind::Site(site) => site,
            Kind::Again { has_same_input } => {
                ask(&node.at, quote!(spins(#index, #has_same_input)), &messages::SPINS);
                ask(&node.at, quote!(retries_a_pivot(#index, #has_same_input)), &messages::PIVOT_RETRIED);
                continue;
            }
            Kind::Block => {
                ask(&node.at, quote!(never_undoes(#index)), &messages::NEVER_UNDOES);
                continue;
            }
            _ => continue,
        };
        if retries.iter().any(|nodes| nodes.contains(&index)) && site.generics.is_none() && site.undone.is_none() {
            let mut around = retries.iter().filter(|nodes| nodes.contains(&index));
            let is_a_retry = site.repeats && around.any(|nodes| fails_when_exhausted(graph, *nodes.start()));
            let warning = messages::completed_and_retried(&node.at, handle, graph.is_call_of(site, "start_detached"));
            ask(&node.at, quote!(is_retried_after_completion(#index, #is_a_retry)), &warning);
        }
        if can_fail && (site.is_part || site.child.is_some() && !node.next.is_empty()) {
            ask(&node.at, quote!(detaches_too_early(#index)), &messages::DETACHED_PIVOT);
        }
        if !saga.is_part && asks_for_answers && (site.is_part || graph.is_request(site) && !answers) {
            ask(&node.at, quote!(never_answers(#index)), &messages::NEVER_ANSWERED);
        }
        if !may_wait(site) {
            continue;
        }
        if may_share_a_signal(graph, index, site) {
            let warning = match &site.generics {
                Some(signal) => messages::shared_signal(&signal.args),
                None => messages::shared_signal_in_a_part(&node.at.to_string().replace(' ', "")),
            };
            ask(&node.at, quote!(shares_a_signal(#index)), &warning);
        }
        let is_in_a_race = graph.forks.iter().any(|fork| fork.is_first && fork.nodes.contains(&index));
        if site.is_part || is_in_a_race && goes_on(graph, node) {
            ask(&node.at, quote!(may_lose_a_signal(#index)), &messages::LOST_SIGNAL);
        }
    }
}

/// The nodes of each loop that can be left, other than by its head or with an error. Only such a loop can be a retry.
fn loops_with_an_early_exit(graph: &Graph) -> Vec<RangeInclusive<usize>> {
    let edges =
        graph.nodes.iter().enumerate().flat_map(|(from, node)| node.next.iter().map(move |edge| (from, edge.to)));
    let is_error = |node: usize| matches!(graph.nodes[node].kind, Kind::Return(Returned::Err));
    let back = edges.clone().filter(|(from, to)| to < from && !graph.nodes[*to].next.is_empty());
    let has_an_exit = |nodes: &RangeInclusive<usize>| {
        let inside = |node: usize| nodes.contains(&node) && !graph.nodes[node].next.is_empty();
        edges.clone().any(|(from, to)| from != *nodes.start() && inside(from) && !inside(to) && !is_error(to))
    };
    back.map(|(last, head)| head..=last).filter(has_an_exit).collect()
}

/// Whether the body returns an error as soon as the `for` loop at `head` has run out of items.
fn fails_when_exhausted(graph: &Graph, head: usize) -> bool {
    graph.loop_ends.iter().filter(|(of, _)| *of == head).any(|(_, end)| {
        let mut next = graph.nodes[end.from].next.iter().filter(|edge| edge.to != head && edge.label == end.label);
        next.any(|edge| {
            [end.on, On::Any].contains(&edge.on) && matches!(graph.nodes[edge.to].kind, Kind::Return(Returned::Err))
        })
    })
}

/// Whether the node is the fork of a `join!` with a branch that calls a part, or has an end to which nothing leads.
fn may_never_join(graph: &Graph, node: usize) -> bool {
    let is_join = |fork: &&Fork| fork.nodes.start == node + 1 && !fork.is_first && !fork.is_per_item;
    let is_reached = |end: usize| graph.nodes[node..end].iter().flat_map(|from| &from.next).any(|edge| edge.to == end);
    graph.forks.iter().filter(is_join).flat_map(|fork| fork.nodes.clone()).any(|inner| match &graph.nodes[inner].kind {
        Kind::Site(site) => site.is_part,
        Kind::BranchEnd => !is_reached(inner),
        _ => false,
    })
}

fn may_wait(site: &Site) -> bool {
    site.is_part || site.generics.is_some()
}

fn may_share_a_signal(graph: &Graph, index: usize, site: &Site) -> bool {
    let is_rival = |node: &GraphNode| matches!(&node.kind, Kind::Site(other) if may_wait(other) && (site.is_part || other.is_part || other.generics == site.generics));
    let mut around = graph.forks.iter().filter(|fork| fork.nodes.contains(&index));
    around.any(|fork| fork.is_per_item && !site.chooses || graph.nodes[fork.nodes.start..index].iter().any(is_rival))
}

/// Whether its branch has another node after this one.
fn goes_on(graph: &Graph, node: &GraphNode) -> bool {
    node.next
        .iter()
        .any(|edge| matches!(graph.nodes[edge.to].kind, Kind::Site(_) | Kind::Branch(_) | Kind::Fork | Kind::Block))
}
