//! Follows evidence through calls, branching macros and assignments, which may consume, undo, keep, move or drop it.

use super::state::{Call, CallId, Value};
use super::syntax::gives_a_result;
use super::{Pass, Subexpressions, Walk};
use crate::lint::Warning;
use crate::messages;
use crate::model::{Branches, arguments, called, cover, is_first, step_called};
use crate::syntax::{as_ident, is_call_of, is_named, is_one_of, last_ident, mentions};
use proc_macro2::Span;
use quote::ToTokens;
use std::collections::BTreeSet;
use std::rc::Rc;
use syn::spanned::Spanned;
use syn::visit;
use syn::{Expr, ExprAssign, ExprAwait, ExprCall, ExprMethodCall, Macro, Pat};

/// Methods that remove one item from a list.
pub(super) const TAKES_ONE: &[&str] = &["pop", "pop_back", "pop_front", "remove", "swap_remove"];

/// Methods that return the evidence of their receiver.
const PASSING: &[&str] =
    &["collect", "drain", "filter", "inspect_err", "into_iter", "map_err", "ok", "ok_or", "ok_or_else", "rev"];

/// Methods of a list or an iterator that return some items and drop the others.
const TAKES_SOME: &[&str] = &[
    "filter",
    "filter_map",
    "find",
    "last",
    "max_by",
    "max_by_key",
    "min_by",
    "min_by_key",
    "next",
    "nth",
    "skip",
    "skip_while",
    "step_by",
    "take",
    "take_while",
];

impl Walk<'_> {
    /// Returns the effects in the list that a loop drains, as in `while let Some(slot) = slots.pop()`.
    pub(super) fn drained_list(&mut self, condition: &Expr) -> BTreeSet<CallId> {
        if let Expr::Let(binding) = condition
            && let Expr::MethodCall(call) = &*binding.expr
            && TAKES_ONE.iter().chain(&["next"]).any(|name| call.method == name)
            && let Some(name) = as_ident(&call.receiver)
            && let Some(list) = self.state.names.get(&name.to_string()).filter(|list| list.is_list)
        {
            return list.all();
        }
        BTreeSet::new()
    }

    /// Returns the list that is empty if `value` does not match `pat`, as in
    /// `let Some(last) = slots.pop() else { .. }`.
    pub(super) fn empty_unless(&self, pat: &Pat, value: &Expr) -> Option<Value> {
        let Expr::MethodCall(call) = value else { return None };
        let list = match &*call.receiver {
            Expr::MethodCall(inner) if inner.method == "into_iter" => &*inner.receiver,
            list => list,
        };
        let takes_any = is_one_of(&call.method, &["pop", "pop_back", "pop_front", "next"]);
        let list = self.state.names.get(&as_ident(list)?.to_string())?;
        (takes_any && list.is_list && cover(pat).all_ok && self.jumps.is_empty()).then(|| list.clone())
    }

    pub(super) fn awaited(&mut self, wait: &ExprAwait) -> Value {
        if let Expr::Macro(fork) = &*wait.base {
            return self.branches(&fork.mac);
        }
        if let Expr::MethodCall(limit) = &*wait.base
            && is_call_of(&limit.receiver, "signal")
        {
            let signal = Some((limit.method.span(), self.callees.wait_gives_an_answer(limit)));
            let answer = self.call(wait, Call { signal, ..Call::default() });
            return Value { evidence: BTreeSet::from([answer]), ..Value::default() };
        }
        let takes_the_handle = |call: &ExprCall| call.args.first().and_then(as_ident) == Some(self.handle);
        let Some((step, call)) = called(wait).filter(|(_, call)| takes_the_handle(call)) else {
            visit::visit_expr(&mut Subexpressions(self), &wait.base);
            return Value::default();
        };
        let Some(name) = last_ident(step) else { return Value::default() };
        let (mut consumed, mut borrowed) = (Value::default(), BTreeSet::new());
        for argument in call.args.iter().skip(1) {
            match argument {
                Expr::Reference(inner) => {
                    let value = self.value(&inner.expr);
                    self.check_stale(step, argument, &value);
                    borrowed.extend(value.all());
                }
                _ => {
                    let value = self.value(argument);
                    self.check_stale(step, argument, &value);
                    self.state.settle(&value);
                    self.record_consumed_in_loop(argument, &value);
                    consumed = consumed.and(value);
                }
            }
        }
        let left = consumed.all();
        if name == "undo" {
            self.undone(call, &left);
            self.state.undo(&left);
            return Value::default();
        }
        if step_called(wait, self.handle).is_none() {
            return Value::default();
        }
        self.consumed_somewhere.extend(&left);
        let record = Call { step: Some(step.clone()), left, borrows: borrowed, ..Call::default() };
        Value { results: BTreeSet::from([self.call(call, record)]), ..Value::default() }
    }

    /// Warns about an argument that comes from an undone step, as in `let number = *booking; undo(cx, booking).await?;
    /// confirm(cx, number).await?;`.
    fn check_stale(&mut self, step: &syn::Path, argument: &Expr, value: &Value) {
        if self.pass == Pass::First
            && value.is_stale
            && let Some(name) = last_ident(step)
        {
            let matters = self.callees.has_an_effect(step);
            self.errors.warn_if(argument.span(), &matters, messages::output_of_undone_step(name));
        }
    }

    /// Records that a loop consumes evidence that was created before it.
    fn record_consumed_in_loop(&mut self, argument: &Expr, value: &Value) {
        let Some(jumps) = self.jumps.last_mut() else { return };
        if let Some(name) = as_ident(argument)
            && jumps.before.names.get(&name.to_string()).is_some_and(|before| before.evidence == value.evidence)
        {
            jumps.consumed.extend(&value.evidence);
        }
    }

    /// Warns about a remaining effect that depends on one of the `undone` effects.
    fn undone(&mut self, undo: &ExprCall, undone: &BTreeSet<CallId>) {
        let depends_on_it = |call: &&CallId| !self.calls[**call].borrows.is_disjoint(undone);
        if let Some(call) = self.state.dependent.iter().find(depends_on_it).copied()
            && self.pass == Pass::First
            && let Some(step) = self.calls[call].step_name()
            && let Some(argument) = undo.args.last()
        {
            let warning = messages::depends_on_undone(step, argument, self.handle);
            self.warn(argument.span(), call, &warning);
        }
    }

    pub(super) fn branches(&mut self, mac: &Macro) -> Value {
        let at = std::ptr::from_ref(mac).addr();
        let parse = || Rc::new(Branches::of(mac, &self.handle.to_string()).and_then(Result::ok));
        let parsed = self.parsed_branches.entry(at).or_insert_with(parse).clone();
        let (branches, items) = match &*parsed {
            Some(Branches::Join(blocks)) => (blocks.as_slice(), None),
            Some(Branches::All { branch, item, items, .. }) => {
                (std::slice::from_ref(branch), Some((item, self.value(items))))
            }
            None => return Value::default(),
        };
        let before = self.state.clone();
        let outside = std::mem::replace(&mut self.outside, before.live.keys().copied().collect());
        let (mut parts, mut settled, mut dependent) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
        for branch in branches {
            self.state = before.clone();
            if let Some((item, value)) = &items {
                self.state.bind(&mut self.calls, item, value.clone());
            }
            let outer = (std::mem::take(&mut self.jumps), std::mem::take(&mut self.returns_evidence));
            let value = self.block(branch, true);
            (self.jumps, self.returns_evidence) = outer;
            settled.extend(before.live.keys().copied().filter(|call| !self.state.live.contains_key(call)));
            dependent.append(&mut self.state.dependent);
            parts.push(value);
        }
        (self.state, self.outside) = (before, outside);
        self.state.dependent.extend(dependent);
        settled.iter().for_each(|call| _ = self.state.live.remove(call));
        let holds = match items {
            _ if is_first(mac) => {
                let race = branches.iter().any(gives_a_result).then(|| mac.path.span());
                Value { race, ..parts.into_iter().fold(Value::default(), Value::and) }
            }
            None if parts.len() == 1 => parts.pop().unwrap_or_default(),
            Some(_) => Value { is_list: true, ..parts.pop().unwrap_or_default() },
            None => Value { parts, ..Value::default() },
        };
        let call = Call { holds: Some(holds), left: settled, ..Call::default() };
        Value { results: BTreeSet::from([self.call(mac, call)]), ..Value::default() }
    }

    pub(super) fn called(&mut self, call: &ExprCall) -> Value {
        if is_named(&call.func, &["replace", "take"])
            && let Some(Expr::Reference(place)) = call.args.first()
            && let Some(name) = as_ident(&place.expr)
        {
            let new = call.args.iter().nth(1).map(|new| self.value(new)).unwrap_or_default();
            return self.state.names.insert(name.to_string(), new).unwrap_or_default();
        }
        let inside = self.union_of(&call.args);
        if is_named(&call.func, &["Ok", "Some", "new"]) {
            return inside;
        }
        if is_named(&call.func, &["drop"])
            && let Some(name) = call.args.first().and_then(as_ident)
        {
            self.warn_if_live(name.span(), &inside, messages::evidence_dropped(name, self.handle));
        }
        self.state.settle(&inside);
        Value::default()
    }

    /// Warns in the first pass if `dropped` holds an effect that is not consumed yet.
    fn warn_if_live(&mut self, at: Span, dropped: &Value, warning: Warning) {
        if let Some(effect) = self.state.first_live(dropped).filter(|_| self.pass == Pass::First) {
            self.warn(at, effect, warning);
        }
    }

    pub(super) fn method(&mut self, call: &ExprMethodCall) -> Value {
        let mut receiver = self.value(&call.receiver);
        // Any method call on an answer counts as checking it.
        receiver.evidence.retain(|call| self.calls[*call].signal.is_none());
        let is_any_of = |names: &[&str]| is_one_of(&call.method, names);
        let passed = self.union_of(&call.args);
        let holder = as_ident(&call.receiver).map(ToString::to_string);
        if receiver.is_mixed() && holder.is_none() && is_any_of(&["filter_map", "flatten"]) {
            return Value { results: BTreeSet::new(), ..receiver };
        }
        // A loop is assumed to take items until the list is empty.
        if receiver.is_list
            && !self.jumps.is_empty()
            && holder.is_some()
            && (is_any_of(TAKES_ONE) || is_any_of(&["next"]))
        {
            return Value { is_list: false, ..receiver };
        }
        if receiver.is_list && is_any_of(TAKES_SOME) {
            receiver.evidence.iter().for_each(|known| self.calls[*known].chosen_by = Some(call.method.clone()));
            return Value { is_partial: true, ..receiver };
        }
        if receiver.is_list && is_any_of(TAKES_ONE) {
            if let Some(list) = holder.and_then(|name| self.state.names.get_mut(&name)) {
                list.picked = true;
            }
            return Value { is_partial: !receiver.picked, is_list: false, ..receiver };
        }
        if let Some(effect) = receiver.evidence.iter().chain(&receiver.results).next().copied()
            && is_any_of(&["filter"])
            && self.pass == Pass::First
        {
            self.warn(call.method.span(), effect, messages::FILTERED);
        }
        if is_any_of(&["is_ok", "is_err"])
            && let Some(answer) = receiver.results.first()
            && let Some((is_answer, name)) = self.answer_condition(*answer)
            && self.pass == Pass::First
        {
            self.errors.warn_if(name.span(), &is_answer, messages::answer_unread(&name, &call.method));
        }
        // Without a `Result` in the turbofish, `collect` may produce a `Vec` of results instead.
        if receiver.is_mixed() && is_any_of(&["collect"]) && is_a_result(&call.turbofish) {
            return Value { collected: Some(call.method.span()), ..receiver };
        }
        if is_any_of(PASSING) || is_any_of(TAKES_ONE) {
            return receiver;
        }
        if is_any_of(&["zip", "enumerate"]) {
            let (first, second) = if is_any_of(&["zip"]) { (receiver, passed) } else { (Value::default(), receiver) };
            let is_list = first.is_list || second.is_list;
            return Value { parts: vec![first, second], is_list, ..Value::default() };
        }
        if is_any_of(&["unwrap", "expect"]) {
            return self.state.completed(&self.calls, receiver);
        }
        // Both steps may have completed, but only one result is returned.
        if is_any_of(&["or"]) && !receiver.results.is_empty() && !passed.results.is_empty() {
            return Value { is_partial: true, ..self.state.completed(&self.calls, receiver.and(passed)) };
        }
        if is_any_of(&["unwrap_or", "unwrap_or_else", "or", "or_else"])
            && !receiver.results.is_empty()
            && self.state.first_live(&passed).is_some()
        {
            self.warn_if_live(call.method.span(), &passed, messages::dropped_for_another(&call.method, self.handle));
            self.state.settle(&passed);
            return self.state.completed(&self.calls, receiver);
        }
        if is_any_of(&["partition"]) && receiver.is_list {
            let done_first = !mentions(&call.args, "is_err");
            let refused = if receiver.is_mixed() { Value::default() } else { receiver.clone() };
            let parts = if done_first { vec![receiver, refused] } else { vec![refused, receiver] };
            return Value { parts, ..Value::default() };
        }
        if is_any_of(&["unwrap_or", "unwrap_or_else", "unwrap_or_default", "map_or", "map_or_else"]) {
            self.state.refused(&self.calls, &receiver.results);
            return Value::default();
        }
        if is_any_of(&["is_ok", "is_err", "is_some", "is_none"]) {
            return Value { hides: receiver.results, collected: receiver.collected, ..Value::default() };
        }
        match holder {
            Some(name) if is_any_of(&["take", "replace"]) => {
                self.state.names.insert(name, passed);
                receiver
            }
            Some(name) if is_any_of(&["clear"]) => {
                self.warn_if_live(call.method.span(), &receiver, messages::evidence_cleared(&name, self.handle));
                self.state.settle(&receiver);
                self.state.names.remove(&name);
                Value::default()
            }
            Some(name) if is_any_of(&["retain", "retain_mut", "truncate"]) => {
                let warning = messages::evidence_filtered_out(&name, &call.method, self.handle);
                self.warn_if_live(call.method.span(), &receiver, warning);
                Value::default()
            }
            Some(name) if is_any_of(&["push", "push_back", "insert", "extend"]) => {
                self.state.names.insert(name, Value { is_list: true, ..receiver.and(passed) });
                Value::default()
            }
            _ => {
                if is_any_of(&["into_inner"]) {
                    self.state.left_as_data(&receiver);
                } else if receiver.is_mixed() && holder.is_none() {
                    self.state.settle(&receiver);
                }
                self.state.settle(&passed);
                Value::default()
            }
        }
    }

    pub(super) fn assign(&mut self, assign: &ExprAssign) {
        // In a loop, the right side may be the very call that produced the old value. Snapshot the live effects first,
        // so that an old effect that was undone is not confused with the new one.
        let earlier = self.state.live.clone();
        let value = self.value(&assign.right);
        let right = assign.right.to_token_stream();
        let Expr::Path(path) = &*assign.left else { return self.state.settle(&value) };
        let Some(name) = path.path.get_ident() else { return };
        if let Some(moved) = as_ident(&assign.right).filter(|_| !value.evidence.is_empty()) {
            self.state.names.remove(&moved.to_string());
        }
        let before = self.state.names.insert(name.to_string(), value.clone()).unwrap_or_default();
        let lost = self.state.first_live(&before).filter(|call| earlier.contains_key(call));
        let is_none = right.to_string() == "None";
        if let Some(lost) = lost.filter(|_| {
            (!value.evidence.is_empty() || is_none) && !mentions(right, &name.to_string()) && self.pass == Pass::First
        }) {
            self.warn(name.span(), lost, messages::evidence_overwritten(name, self.handle));
        }
    }
}

fn is_a_result(turbofish: &Option<syn::AngleBracketedGenericArguments>) -> bool {
    let ty = turbofish.as_ref().and_then(|turbofish| turbofish.args.first());
    matches!(ty, Some(syn::GenericArgument::Type(ty)) if arguments(ty, "Result").is_some())
}
