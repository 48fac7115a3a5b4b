//! What a statement drops or a name hides: evidence, refusals, and the answers of people and of questions.

use super::handed::ONE_OF_A_LIST;
use super::held::{CallId, Value};
use super::sides::Sides;
use super::syntax::{ends_in, gives_a_result};
use super::{Reading, Walk};
use crate::messages;
use crate::model::{Branches, child_called, is_first, mentions};
use proc_macro2::TokenStream;
use quote::{ToTokens, quote};
use std::collections::BTreeMap;
use syn::spanned::Spanned;
use syn::{Block, Expr, Ident, Pat, Stmt};

impl Walk<'_> {
    /// Warns of evidence that a variable held, and gives to nobody: `best.replace(slot);`, `slots.remove(0);`.
    pub(super) fn replaced(&mut self, expr: &Expr, dropped: &Value) {
        let Expr::MethodCall(call) = expr else { return };
        if let Some(effect) = dropped.all().into_iter().find(|call| self.state.there.contains_key(call))
            && ONE_OF_A_LIST.iter().chain(&["replace", "take"]).any(|name| call.method == name)
            && self.reading == Reading::First
        {
            let warning = if call.method == "remove" || call.method == "swap_remove" {
                messages::evidence_removed(&call.method, self.handle)
            } else {
                messages::evidence_replaced(&call.receiver, &call.method, self.handle)
            };
            self.warn(call.method.span(), effect, warning);
        }
    }

    /// Warns of what is dropped with a value: refusals in branches, `Ok(step(cx, ..).await)`, and a yes or a no.
    pub(super) fn unread(&mut self, expr: &Expr, dropped: &Value) {
        if self.reading != Reading::First || !matches!(expr, Expr::Try(_)) {
            return;
        }
        let step =
            |call: &CallId| self.calls[*call].step.as_ref().and_then(|step| Some((step, &step.segments.last()?.ident)));
        let given = dropped.all();
        let awaited = match expr {
            Expr::Try(attempt) if let Expr::Await(wait) = &*attempt.expr => Some(wait),
            _ => None,
        };
        if let Some((step, name)) = dropped.all_answers().iter().find_map(step) {
            self.errors.warn_if(name.span(), &self.callees.can_fail(step), messages::refusal_dropped(name));
        } else if let Some(wait) = awaited
            && let Some((saga, name)) = child_called(wait)
            && let Some(is_answer) = self.callees.child_gives_an_answer(saga)
        {
            self.errors.warn_of_flow(name.span(), &is_answer, &messages::answer_dropped(name));
        } else if let Some(Expr::Macro(fork)) = awaited.map(|wait| &*wait.base)
            && let Some(Ok(branches)) = Branches::of(&fork.mac, &self.handle.to_string())
            && !is_first(&fork.mac)
            && branches
                .blocks()
                .iter()
                .any(|branch| gives_a_result(branch) && mentions(branch.to_token_stream(), "signal"))
            && given.iter().all(|call| self.calls[*call].hears.is_none())
        {
            self.errors.warn(fork.mac.path.span(), messages::ANSWERS_DROPPED);
        } else if let Some(at) = dropped.decided {
            self.errors.warn(at, messages::RACE_RESULT_DROPPED);
        } else if let waits @ [_, ..] =
            &given.iter().filter_map(|call| self.calls[*call].hears.clone()).collect::<Vec<_>>()[..]
        {
            // One warning, at the first wait that gives an answer.
            for (number, (at, is_answer)) in waits.iter().enumerate() {
                let earlier = waits[..number].iter().map(|(_, is_answer)| is_answer);
                self.errors.warn_if(*at, &quote!((#is_answer) #(&& !(#earlier))*), messages::ANSWER_DROPPED);
            }
        } else {
            for (is_answer, name) in given.iter().filter_map(|call| self.asks(*call)).collect::<Vec<_>>() {
                self.errors.warn_if(name.span(), &is_answer, messages::answer_dropped(&name));
            }
        }
    }

    /// Notes the results of branches that this arm has `_` for, and that may be `Ok` while another one is `Err`. Asked where
    /// the `match` undoes something, and so wants all or none.
    pub(super) fn left_by_a_wildcard(&mut self, pat: &Pat, results: &Value, sides: &Sides) {
        for (number, result) in results.parts.iter().enumerate().filter(|(number, _)| sides.may_be_ok_alone(*number)) {
            let part = if let Pat::Tuple(parts) = pat { parts.elems.get(number) } else { Some(pat) };
            if let (Some(Pat::Wild(wild)), Some(call)) = (part, result.answers.first())
                && let Some(step) = self.calls[*call].step.as_ref().and_then(|step| step.segments.last())
            {
                let warning = messages::left_without_a_name(&step.ident, self.handle);
                self.state.abandoned.insert(*call, (wild.span(), warning));
            }
        }
    }

    /// The condition under which a call gives an answer, and the name of what it calls.
    pub(super) fn asks(&self, call: CallId) -> Option<(TokenStream, Ident)> {
        let callee = self.calls[call].step.as_ref()?;
        Some((self.callees.gives_an_answer(callee)?, callee.segments.last()?.ident.clone()))
    }

    /// Warns of a variable that hides one for the same step, and ends with its effect still there: `let car = ..` for `car = ..`.
    pub(super) fn hidden(&mut self, block: &Block, outer: &BTreeMap<String, Value>) {
        for local in block.stmts.iter().filter_map(|statement| match statement {
            Stmt::Local(local) => Some(local),
            _ => None,
        }) {
            let Pat::Ident(name) = &local.pat else { continue };
            let of = |names: &BTreeMap<String, Value>| names.get(&name.ident.to_string())?.evidence.first().copied();
            let (Some(hidden), Some(inner)) = (of(outer), of(&self.state.names)) else { continue };
            let step = |call: CallId| self.calls[call].step.as_ref().map(|step| step.to_token_stream().to_string());
            let stays = self.state.there.contains_key(&inner) && !self.handed_on.contains(&inner);
            if hidden != inner && self.handed_on.contains(&hidden) && stays && step(hidden) == step(inner) {
                self.warn(name.ident.span(), inner, messages::hides_another(&name.ident, self.handle));
            }
        }
    }

    /// Warns of evidence that was swapped for other, and ends with its block: `let old = mem::replace(&mut desk, ..);`.
    pub(super) fn swapped_out(&mut self, block: &Block) {
        for statement in &block.stmts {
            if let Stmt::Local(local) = statement
                && let (Pat::Ident(name), Some(init)) = (&local.pat, &local.init)
                && let Expr::Call(call) = &*init.expr
                && ends_in(&call.func, &["replace"])
                && let Some(old) = self.state.names.get(&name.ident.to_string()).cloned()
                && let Some(effect) = self.state.still_there(&old)
            {
                self.warn(name.ident.span(), effect, messages::evidence_dropped(&name.ident, self.handle));
            }
        }
    }

    /// Warns of a second call of a step that takes the name of the first one, where only the second effect is handed on.
    pub(super) fn bound_again(&mut self, name: &Ident, value: &Value) {
        let Some(before) = self.state.names.get(&name.to_string()) else { return };
        let step = |call: &CallId| self.calls[*call].step.as_ref().map(|step| step.to_token_stream().to_string());
        if let (Some(old), Some(new)) = (before.evidence.first().copied(), value.evidence.first())
            && self.reading == Reading::Second
            && old != *new
            && step(&old) == step(new)
            && self.state.there.contains_key(&old)
            && self.handed_on.contains(new)
            && !self.handed_on.contains(&old)
        {
            self.warn(name.span(), old, messages::bound_over(name, self.handle));
        }
    }
}
