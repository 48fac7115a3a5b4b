//! Warnings about discarded and shadowed values: evidence, refusals and answers.

use super::expressions::TAKES_ONE;
use super::outcomes::Outcomes;
use super::state::{CallId, Value};
use super::syntax::gives_a_result;
use super::{Pass, Walk};
use crate::messages;
use crate::model::{Branches, child_called, is_first};
use crate::syntax::{as_tried_await, is_call_of, mentions};
use proc_macro2::TokenStream;
use quote::{ToTokens, quote};
use std::collections::BTreeMap;
use syn::spanned::Spanned;
use syn::{Block, Expr, Ident, Pat, Stmt};

impl Walk<'_> {
    /// Warns about evidence that is removed from a variable and dropped: `best.replace(slot);`, `slots.remove(0);`.
    pub(super) fn check_replaced(&mut self, expr: &Expr, dropped: &Value) {
        let Expr::MethodCall(call) = expr else { return };
        if let Some(effect) = dropped.all().into_iter().find(|call| self.state.live.contains_key(call))
            && TAKES_ONE.iter().chain(&["replace", "take"]).any(|name| call.method == name)
            && self.pass == Pass::First
        {
            let warning = if call.method == "remove" || call.method == "swap_remove" {
                messages::evidence_removed(&call.method, self.handle)
            } else {
                messages::evidence_replaced(&call.receiver, &call.method, self.handle)
            };
            self.warn(call.method.span(), effect, warning);
        }
    }

    /// Warns about a refusal or an answer inside the dropped value of a statement that ends in `?`.
    pub(super) fn check_unread(&mut self, expr: &Expr, dropped: &Value) {
        if self.pass != Pass::First || !matches!(expr, Expr::Try(_)) {
            return;
        }
        let step = |call: &CallId| self.calls[*call].step.as_ref().zip(self.calls[*call].step_name());
        let (evidence, awaited) = (dropped.all(), as_tried_await(expr));
        if let Some((step, name)) = dropped.all_results().iter().find_map(step) {
            self.errors.warn_if(name.span(), &self.callees.can_fail(step), messages::refusal_dropped(name));
        } else if let Some(wait) = awaited
            && let Some((saga, name)) = child_called(wait)
            && let Some(is_answer) = self.callees.child_gives_an_answer(saga)
        {
            self.errors.warn_of_flow(name.span(), &is_answer, &messages::answer_dropped(name));
        } else if let Some(Expr::Macro(fork)) = awaited.map(|wait| &*wait.base)
            && let Some(Ok(branches)) = Branches::of(&fork.mac, &self.handle.to_string())
            && !is_first(&fork.mac)
            && branches.blocks().iter().any(|branch| gives_a_result(branch) && mentions(branch, "signal"))
            && evidence.iter().all(|call| self.calls[*call].signal.is_none())
        {
            self.errors.warn(fork.mac.path.span(), messages::ANSWERS_DROPPED);
        } else if let Some(at) = dropped.race {
            self.errors.warn(at, messages::RACE_RESULT_DROPPED);
        } else if let waits @ [_, ..] =
            &evidence.iter().filter_map(|call| self.calls[*call].signal.clone()).collect::<Vec<_>>()[..]
        {
            // One warning, at the first wait that gives an answer.
            for (index, (at, is_answer)) in waits.iter().enumerate() {
                let earlier = waits[..index].iter().map(|(_, is_answer)| is_answer);
                self.errors.warn_if(*at, &quote!((#is_answer) #(&& !(#earlier))*), messages::ANSWER_DROPPED);
            }
        } else {
            for (is_answer, name) in evidence.iter().filter_map(|call| self.answer_condition(*call)).collect::<Vec<_>>()
            {
                self.errors.warn_if(name.span(), &is_answer, messages::answer_dropped(&name));
            }
        }
    }

    /// Records each branch result that this arm discards with `_`, if it may be `Ok` while another result is `Err`.
    /// Called only for a `match` that contains an `undo`, which suggests that the author wants all effects or none.
    pub(super) fn record_wildcards(&mut self, pat: &Pat, results: &Value, outcomes: &Outcomes) {
        for (index, result) in results.parts.iter().enumerate().filter(|(index, _)| outcomes.may_be_ok_alone(*index)) {
            let part = if let Pat::Tuple(parts) = pat { parts.elems.get(index) } else { Some(pat) };
            if let (Some(Pat::Wild(wild)), Some(call)) = (part, result.results.first())
                && let Some(step) = self.calls[*call].step_name()
            {
                let warning = messages::left_without_a_name(step, self.handle);
                self.state.abandoned.insert(*call, (wild.span(), warning));
            }
        }
    }

    /// Returns the condition under which a call gives an answer, and the name of the callee.
    pub(super) fn answer_condition(&self, call: CallId) -> Option<(TokenStream, Ident)> {
        let callee = self.calls[call].step.as_ref()?;
        Some((self.callees.gives_an_answer(callee)?, callee.segments.last()?.ident.clone()))
    }

    fn call_the_same_step(&self, one: CallId, other: CallId) -> bool {
        let step = |call: CallId| self.calls[call].step.as_ref().map(|step| step.to_token_stream().to_string());
        step(one) == step(other)
    }

    /// Warns about `let car = ..` where `car = ..` was meant: the inner variable shadows evidence from the same step,
    /// and is dropped unconsumed.
    pub(super) fn check_shadowed(&mut self, block: &Block, outer: &BTreeMap<String, Value>) {
        for statement in &block.stmts {
            let Stmt::Local(syn::Local { pat: Pat::Ident(name), .. }) = statement else { continue };
            let of = |names: &BTreeMap<String, Value>| names.get(&name.ident.to_string())?.evidence.first().copied();
            let (Some(shadowed), Some(inner)) = (of(outer), of(&self.state.names)) else { continue };
            let stays = self.state.live.contains_key(&inner) && !self.consumed_somewhere.contains(&inner);
            if shadowed != inner
                && self.consumed_somewhere.contains(&shadowed)
                && stays
                && self.call_the_same_step(shadowed, inner)
            {
                self.warn(name.ident.span(), inner, messages::evidence_shadowed(&name.ident, self.handle));
            }
        }
    }

    /// Warns about replaced evidence that is dropped at the end of its block: `let old = mem::replace(&mut seat, ..);`.
    pub(super) fn check_swapped_out(&mut self, block: &Block) {
        for statement in &block.stmts {
            if let Stmt::Local(local) = statement
                && let (Pat::Ident(name), Some(init)) = (&local.pat, &local.init)
                && is_call_of(&init.expr, "replace")
                && let Some(old) = self.state.names.get(&name.ident.to_string()).cloned()
                && let Some(effect) = self.state.first_live(&old)
            {
                self.warn(name.ident.span(), effect, messages::evidence_dropped(&name.ident, self.handle));
            }
        }
    }

    /// Warns if a second call of a step shadows the evidence of the first, and only the second is consumed.
    pub(super) fn check_rebound(&mut self, name: &Ident, value: &Value) {
        let Some(before) = self.state.names.get(&name.to_string()) else { return };
        if let (Some(old), Some(new)) = (before.evidence.first().copied(), value.evidence.first())
            && self.pass == Pass::Second
            && old != *new
            && self.call_the_same_step(old, *new)
            && self.state.live.contains_key(&old)
            && self.consumed_somewhere.contains(new)
            && !self.consumed_somewhere.contains(&old)
        {
            self.warn(name.span(), old, messages::evidence_overwritten(name, self.handle));
        }
    }
}
