//! The conditions for calls that may repeat an existing effect.

use super::{Emit, overwritten};
use crate::messages;
use crate::model::{CallInputs, Graph, SagaModel};
use crate::syntax::{mentions, place_of};
use quote::{ToTokens, quote};
use syn::Ident;

/// Words that mark an input as an amount of money.
const AMOUNTS: &[&str] = &["amount", "cents", "price", "sum", "total"];

pub(super) fn conditions(saga: &SagaModel, handle: &Ident, emit: Emit<'_>) {
    same_inputs(saga, handle, emit);
    shared_with_a_child(saga.checked(), emit);
    overwritten_values(saga, handle, emit);
    refund_after_undo(saga, emit);
}

fn same_inputs(saga: &SagaModel, handle: &Ident, emit: Emit<'_>) {
    let graph = saga.checked();
    // Limit the number of conditions, because each adds compile time. Those for calls with identical inputs cost most.
    let (mut twin_budget, mut other_budget) = (8, 64);
    for (position, (index, call)) in graph.inputs.iter().enumerate() {
        let node = &graph.nodes[*index];
        let part_at = |node: usize| graph.site(node).filter(|site| site.is_part).map(|site| site.path);
        let terms = |call: &CallInputs| call.inputs.iter().map(|inputs| inputs.terms).collect::<Vec<_>>();
        let (earlier, is_part) = (&graph.inputs[..position], part_at(*index).is_some());
        // One call may have several nodes.
        let is_another_call = |other: usize| place_of(&graph.nodes[other].at) != place_of(&node.at);
        let mut of_this_part = earlier
            .iter()
            .filter(|(other, _)| is_part && part_at(*other) == part_at(*index) && is_another_call(*other))
            .peekable();
        let is_the_first = of_this_part.peek().is_none();
        // A second call of a part counts as a copy only if the arguments are the same. Otherwise it is intended.
        let is_a_copy = call.is_unused && of_this_part.any(|(_, earlier)| terms(earlier) == terms(call));
        let has_a_twin = earlier
            .iter()
            .any(|(other, earlier)| graph.calls_the_same(*other, *index) && terms(earlier) == terms(call));
        // If `!since(..)` removes code, a separate warning covers the repeated calls.
        let is_candidate = (has_a_twin || position > 0 && !saga.parts().is_empty())
            && graph.removing.is_empty()
            && if is_part { is_the_first || is_a_copy } else { call.is_unused };
        let budget = if has_a_twin { &mut twin_budget } else { &mut other_budget };
        if is_candidate && *budget > 0 {
            *budget -= 1;
            let warning = match (graph.since.is_empty(), is_part && !is_a_copy) {
                (false, _) => messages::called_in_two_versions(&node.at, handle),
                (true, true) => messages::called_again_by_a_part(&node.at),
                (true, false) => messages::called_again(&node.at),
            };
            emit(&node.at, quote!(repeats_a_call(#index, #is_a_copy)), &warning);
        }
        if call.is_per_item && (is_part || call.is_unused) && call.inputs.iter().any(|inputs| inputs.is_invariant) {
            emit(&node.at, quote!(repeats_for_each_item(#index)), &messages::same_for_each_item(&node.at, is_part));
        }
    }
}

fn shared_with_a_child(graph: &Graph, emit: Emit<'_>) {
    let is_a_saga = |node: usize| graph.site(node).filter(|site| !site.is_part).map(|site| site.child.is_some());
    for (position, (index, call)) in graph.inputs.iter().enumerate() {
        let pairs = graph.inputs[..position].iter().rev().filter_map(|(other, first)| {
            match (is_a_saga(*other)?, is_a_saga(*index)?) {
                (false, true) if first.is_passed_to(call) => Some((other, other, index)),
                (true, false) if call.is_passed_to(first) => Some((other, index, other)),
                _ => None,
            }
        });
        // Limit the pairs, because each adds compile time.
        for (other, step, child) in pairs.take(4) {
            let warning = messages::also_in_a_child(&graph.nodes[*step].at, &graph.nodes[*child].at);
            emit(&graph.nodes[*index].at, quote!(repeats_in_a_child(#index, #other)), &warning);
        }
    }
}

fn overwritten_values(saga: &SagaModel, handle: &Ident, emit: Emit<'_>) {
    let graph = saga.checked();
    let has_a_loop = graph.nodes.iter().enumerate().any(|(from, node)| node.next.iter().any(|edge| edge.to < from));
    for found in saga.body.iter().filter(|_| has_a_loop).flat_map(|body| overwritten::find(handle, body)) {
        for (index, node) in graph.nodes.iter().enumerate().filter(|(_, node)| place_of(&node.at) == found.place) {
            // If a loop neither waits nor handles a refusal, the effect of every iteration is intended.
            if !found.waits && !graph.handles_a_refusal(index) {
                continue;
            }
            let can_be_undone = found.replaces.then(|| quote!(&& __ORDER.can_be_undone(#index)));
            let warning = match found.replaces {
                true => messages::replaced_in_a_loop(&node.at, &found.variable, handle),
                false => messages::search_continues(&node.at, &found.variable),
            };
            // A retry has its own warning.
            let condition = quote!(is_retried_after_completion(#index, true) && !__ORDER.is_retried_after_completion(#index, false) #can_be_undone);
            emit(&node.at, condition, &warning);
        }
    }
}

fn refund_after_undo(saga: &SagaModel, emit: Emit<'_>) {
    let Some(next) = saga.settings.start("after_undo") else { return };
    let is_an_amount = |name: &String| name.split('_').any(|word| AMOUNTS.contains(&word));
    let mut names = next.call.args.iter().map(|argument| argument.to_token_stream().to_string()).filter(is_an_amount);
    if let Some(amount) = names.find(|name| mentions(saga.item.body.clone(), name)) {
        // The last node is the one that starts the `after_undo` saga.
        let index = saga.checked().nodes.len() - 1;
        let warning = messages::refunded_again(&next.saga, &amount);
        emit(&next.saga.to_token_stream(), quote!(may_refund_again(#index)), &warning);
    }
}
