//! What the expressions of a body do with evidence: which take it over, undo, keep, pass on or drop it.

use super::held::{Call, CallId, Value};
use super::syntax::{ends_in, gives_a_result};
use super::{Inside, Reading, Walk};
use crate::messages;
use crate::model::{Branches, arguments, called, cover, is_first, mentions, step_called};
use quote::ToTokens;
use std::collections::BTreeSet;
use std::rc::Rc;
use syn::spanned::Spanned;
use syn::visit;
use syn::{Expr, ExprAssign, ExprAwait, ExprCall, ExprMethodCall, Ident, Macro, Pat};

/// Methods of a list that take one out of it.
pub(super) const ONE_OF_A_LIST: &[&str] = &["pop", "pop_back", "pop_front", "remove", "swap_remove"];

/// Methods of a list or an iterator that give some of it, and drop the others.
const SOME_OF_A_LIST: &[&str] = &[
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
    /// The effects in the list that a loop takes one after the other out of: `while let Some(slot) = slots.pop()`.
    pub(super) fn list_that_shrinks(&mut self, condition: &Expr) -> BTreeSet<CallId> {
        if let Expr::Let(form) = condition
            && let Expr::MethodCall(call) = &*form.expr
            && ONE_OF_A_LIST.iter().chain(&["next"]).any(|name| call.method == name)
            && let Expr::Path(list) = &*call.receiver
            && let Some(name) = list.path.get_ident()
            && let Some(list) = self.state.names.get(&name.to_string()).filter(|list| list.is_list)
        {
            return list.all();
        }
        BTreeSet::new()
    }

    /// The list that is empty if `value` does not match `pat`, as in `let Some(last) = slots.pop() else { .. }`.
    pub(super) fn empty_unless(&self, pat: &Pat, value: &Expr) -> Option<Value> {
        let Expr::MethodCall(call) = value else { return None };
        let list = match &*call.receiver {
            Expr::MethodCall(inner) if inner.method == "into_iter" => &*inner.receiver,
            list => list,
        };
        let Expr::Path(list) = list else { return None };
        let takes_any = ["pop", "pop_back", "pop_front", "next"].iter().any(|name| call.method == name);
        let list = self.state.names.get(&list.path.get_ident()?.to_string())?;
        (takes_any && list.is_list && cover(pat).all_ok && self.jumps.is_empty()).then(|| list.clone())
    }

    pub(super) fn awaited(&mut self, wait: &ExprAwait) -> Value {
        if let Expr::Macro(side_by_side) = &*wait.base {
            return self.branches(&side_by_side.mac);
        }
        if let Expr::MethodCall(limit) = &*wait.base
            && let Expr::Call(signal) = &*limit.receiver
            && ends_in(&signal.func, &["signal"])
        {
            let hears = Some((limit.method.span(), self.callees.wait_gives_an_answer(limit)));
            let answer = self.call(wait, Call { hears, ..Call::default() });
            return Value { evidence: BTreeSet::from([answer]), ..Value::default() };
        }
        let Some((step, call)) = called(wait).filter(|(_, call)| is(call.args.first(), self.handle)) else {
            visit::visit_expr(&mut Inside(self), &wait.base);
            return Value::default();
        };
        let Some(name) = step.segments.last().map(|last| &last.ident) else { return Value::default() };
        let (mut taken, mut shown) = (Value::default(), BTreeSet::new());
        for argument in call.args.iter().skip(1) {
            match argument {
                Expr::Reference(inner) => {
                    let value = self.value(&inner.expr);
                    self.out_of_date(step, argument, &value);
                    shown.extend(value.all());
                }
                _ => {
                    let value = self.value(argument);
                    self.out_of_date(step, argument, &value);
                    self.state.settle(&value);
                    self.given_in_a_turn(argument, &value);
                    taken = taken.and(value);
                }
            }
        }
        let left = taken.all();
        if name == "undo" {
            self.undone(call, &left);
            self.state.undo(&left);
            return Value::default();
        }
        if step_called(wait, self.handle).is_none() {
            return Value::default();
        }
        self.handed_on.extend(&left);
        let made = Call { step: Some(step.clone()), left, on: shown, ..Call::default() };
        Value { answers: BTreeSet::from([self.call(call, made)]), ..Value::default() }
    }

    /// Warns of data whose effect the body has undone: `let number = *room; undo(cx, room).await?; confirm(cx, number).await?;`.
    fn out_of_date(&mut self, step: &syn::Path, argument: &Expr, value: &Value) {
        if self.reading == Reading::First
            && value.out_of_date
            && let Some(name) = step.segments.last().map(|last| &last.ident)
        {
            let matters = self.callees.has_an_effect(step);
            self.errors.warn_if(argument.span(), &matters, messages::data_of_what_is_undone(name));
        }
    }

    /// Remembers what a loop gives away that was made before it.
    fn given_in_a_turn(&mut self, argument: &Expr, value: &Value) {
        let Some(jumps) = self.jumps.last_mut() else { return };
        if let Expr::Path(name) = argument
            && let Some(name) = name.path.get_ident()
            && jumps.before.names.get(&name.to_string()).is_some_and(|before| before.evidence == value.evidence)
        {
            jumps.given.extend(&value.evidence);
        }
    }

    /// Warns of what was made with an effect that is undone, and stays.
    fn undone(&mut self, undo: &ExprCall, undone: &BTreeSet<CallId>) {
        let stands = |call: &&CallId| !self.calls[**call].on.is_disjoint(undone);
        if let Some(call) = self.state.standing.iter().find(stands).copied()
            && self.reading == Reading::First
            && let Some(step) = self.calls[call].step.as_ref().and_then(|step| step.segments.last())
            && let Some(of) = undo.args.last()
        {
            let words = messages::stands_on(&step.ident, of, self.handle);
            self.warn(of.span(), call, &words);
        }
    }

    pub(super) fn branches(&mut self, mac: &Macro) -> Value {
        let at = std::ptr::from_ref(mac).addr();
        let read = self
            .read
            .entry(at)
            .or_insert_with(|| Rc::new(Branches::of(mac, &self.handle.to_string()).and_then(Result::ok)));
        let read = read.clone();
        let (branches, items) = match &*read {
            Some(Branches::Join(blocks)) => (blocks.as_slice(), None),
            Some(Branches::All { branch, item, items, .. }) => {
                (std::slice::from_ref(branch), Some((item, self.value(items))))
            }
            None => return Value::default(),
        };
        let before = self.state.clone();
        let outside = std::mem::replace(&mut self.outside, before.there.keys().copied().collect());
        let (mut parts, mut settled, mut standing) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
        for branch in branches {
            self.state = before.clone();
            if let Some((item, value)) = &items {
                self.state.bind(&mut self.calls, item, value.clone());
            }
            let outer = (std::mem::take(&mut self.jumps), std::mem::take(&mut self.returns_evidence));
            let value = self.block(branch, true);
            (self.jumps, self.returns_evidence) = outer;
            settled.extend(before.there.keys().copied().filter(|call| !self.state.there.contains_key(call)));
            standing.append(&mut self.state.standing);
            parts.push(value);
        }
        (self.state, self.outside) = (before, outside);
        self.state.standing.extend(standing);
        settled.iter().for_each(|call| _ = self.state.there.remove(call));
        let holds = match items {
            _ if is_first(mac) => {
                let decided = branches.iter().any(gives_a_result).then(|| mac.path.span());
                Value { decided, ..parts.into_iter().fold(Value::default(), Value::and) }
            }
            None if parts.len() == 1 => parts.pop().unwrap_or_default(),
            Some(_) => Value { is_list: true, ..parts.pop().unwrap_or_default() },
            None => Value { parts, ..Value::default() },
        };
        let call = Call { holds: Some(holds), left: settled, ..Call::default() };
        Value { answers: BTreeSet::from([self.call(mac, call)]), ..Value::default() }
    }

    pub(super) fn called(&mut self, call: &ExprCall) -> Value {
        if ends_in(&call.func, &["replace", "take"])
            && let Some(Expr::Reference(place)) = call.args.first()
            && let Expr::Path(place) = &*place.expr
            && let Some(name) = place.path.get_ident()
        {
            let new = call.args.iter().nth(1).map(|new| self.value(new)).unwrap_or_default();
            return self.state.names.insert(name.to_string(), new).unwrap_or_default();
        }
        let inside = call.args.iter().map(|argument| self.value(argument)).fold(Value::default(), Value::and);
        if ends_in(&call.func, &["Ok", "Some", "new"]) {
            return inside;
        }
        if ends_in(&call.func, &["drop"])
            && let Some(Expr::Path(name)) = call.args.first()
            && let Some(effect) = self.state.still_there(&inside)
            && let Some(name) = name.path.get_ident()
            && self.reading == Reading::First
        {
            self.warn(name.span(), effect, messages::evidence_dropped(name, self.handle));
        }
        self.state.settle(&inside);
        Value::default()
    }

    pub(super) fn method(&mut self, call: &ExprMethodCall) -> Value {
        let mut on = self.value(&call.receiver);
        // Whatever is made of an answer looks at it.
        on.evidence.retain(|call| self.calls[*call].hears.is_none());
        let of = |names: &[&str]| names.iter().any(|name| call.method == name);
        let given = call.args.iter().map(|argument| self.value(argument)).fold(Value::default(), Value::and);
        let holder = match &*call.receiver {
            Expr::Path(path) => path.path.get_ident().map(ToString::to_string),
            _ => None,
        };
        if on.is_mixed() && holder.is_none() && of(&["filter_map", "flatten"]) {
            return Value { answers: BTreeSet::new(), ..on };
        }
        // In a loop, one is taken after the other until nothing is left.
        if on.is_list && !self.jumps.is_empty() && holder.is_some() && (of(ONE_OF_A_LIST) || of(&["next"])) {
            return Value { is_list: false, ..on };
        }
        if on.is_list && of(SOME_OF_A_LIST) {
            on.evidence.iter().for_each(|known| self.calls[*known].chosen_by = Some(call.method.clone()));
            return Value { partly: true, ..on };
        }
        if on.is_list && of(ONE_OF_A_LIST) {
            if let Some(list) = holder.and_then(|name| self.state.names.get_mut(&name)) {
                list.picked = true;
            }
            return Value { partly: !on.picked, is_list: false, ..on };
        }
        if let Some(effect) = on.evidence.iter().chain(&on.answers).next().copied()
            && of(&["filter"])
            && self.reading == Reading::First
        {
            self.warn(call.method.span(), effect, messages::FILTERED);
        }
        if of(&["is_ok", "is_err"])
            && let Some(answer) = on.answers.first()
            && let Some((is_answer, name)) = self.asks(*answer)
            && self.reading == Reading::First
        {
            self.errors.warn_if(name.span(), &is_answer, messages::answer_unread(&name, &call.method));
        }
        // Without a type, `collect` may also give a `Vec` of the results.
        if on.is_mixed() && of(&["collect"]) && is_a_result(&call.turbofish) {
            return Value { collected: Some(call.method.span()), ..on };
        }
        if of(&[
            "map_err",
            "ok",
            "ok_or",
            "ok_or_else",
            "inspect_err",
            "into_iter",
            "drain",
            "rev",
            "collect",
            "filter",
        ]) || of(ONE_OF_A_LIST)
        {
            return on;
        }
        if of(&["zip", "enumerate"]) {
            let (first, second) = if of(&["zip"]) { (on, given) } else { (Value::default(), on) };
            let is_list = first.is_list || second.is_list;
            return Value { parts: vec![first, second], is_list, ..Value::default() };
        }
        if of(&["unwrap", "expect"]) {
            return self.state.took_place(&self.calls, on);
        }
        // Both may have taken place, and one is given.
        if of(&["or"]) && !on.answers.is_empty() && !given.answers.is_empty() {
            return Value { partly: true, ..self.state.took_place(&self.calls, on.and(given)) };
        }
        if of(&["unwrap_or", "unwrap_or_else", "or", "or_else"])
            && !on.answers.is_empty()
            && let Some(effect) = self.state.still_there(&given)
        {
            if self.reading == Reading::First {
                self.warn(call.method.span(), effect, messages::dropped_for_another(&call.method, self.handle));
            }
            self.state.settle(&given);
            return self.state.took_place(&self.calls, on);
        }
        if of(&["partition"]) && on.is_list {
            let done_first = !mentions(call.args.to_token_stream(), "is_err");
            let refused = if on.is_mixed() { Value::default() } else { on.clone() };
            let parts = if done_first { vec![on, refused] } else { vec![refused, on] };
            return Value { parts, ..Value::default() };
        }
        if of(&["unwrap_or", "unwrap_or_else", "unwrap_or_default", "map_or", "map_or_else"]) {
            self.state.refused(&self.calls, &on.answers);
            return Value::default();
        }
        if of(&["is_ok", "is_err", "is_some", "is_none"]) {
            return Value { hides: on.answers, collected: on.collected, ..Value::default() };
        }
        match holder {
            Some(name) if of(&["take", "replace"]) => {
                self.state.names.insert(name, given);
                on
            }
            Some(name) if of(&["clear"]) => {
                if let Some(effect) = self.state.still_there(&on)
                    && self.reading == Reading::First
                {
                    self.warn(call.method.span(), effect, messages::evidence_cleared(&name, self.handle));
                }
                self.state.settle(&on);
                self.state.names.remove(&name);
                Value::default()
            }
            Some(name) if of(&["retain", "retain_mut", "truncate"]) => {
                if let Some(effect) = self.state.still_there(&on)
                    && self.reading == Reading::First
                {
                    self.warn(
                        call.method.span(),
                        effect,
                        messages::evidence_sorted_out(&name, &call.method, self.handle),
                    );
                }
                Value::default()
            }
            Some(name) if of(&["push", "push_back", "insert", "extend"]) => {
                self.state.names.insert(name, Value { is_list: true, ..on.and(given) });
                Value::default()
            }
            _ => {
                if of(&["into_inner"]) {
                    self.state.left_as_data(&on);
                } else if on.is_mixed() && holder.is_none() {
                    self.state.settle(&on);
                }
                self.state.settle(&given);
                Value::default()
            }
        }
    }

    pub(super) fn assign(&mut self, assign: &ExprAssign) {
        // In a loop, the right side may be the very call whose earlier effect has been undone.
        let earlier = self.state.there.clone();
        let value = self.value(&assign.right);
        let right = assign.right.to_token_stream();
        let Expr::Path(path) = &*assign.left else { return self.state.settle(&value) };
        let Some(name) = path.path.get_ident() else { return };
        if let Expr::Path(moved) = &*assign.right
            && let Some(moved) = moved.path.get_ident().filter(|_| !value.evidence.is_empty())
        {
            self.state.names.remove(&moved.to_string());
        }
        let before = self.state.names.insert(name.to_string(), value.clone()).unwrap_or_default();
        let lost = self.state.still_there(&before).filter(|call| earlier.contains_key(call));
        let is_none = right.to_string() == "None";
        if let Some(lost) = lost.filter(|_| {
            (!value.evidence.is_empty() || is_none)
                && !mentions(right, &name.to_string())
                && self.reading == Reading::First
        }) {
            self.warn(name.span(), lost, messages::bound_over(name, self.handle));
        }
    }
}

fn is_a_result(turbofish: &Option<syn::AngleBracketedGenericArguments>) -> bool {
    let ty = turbofish.as_ref().and_then(|turbofish| turbofish.args.first());
    matches!(ty, Some(syn::GenericArgument::Type(ty)) if arguments(ty, "Result").is_some())
}

fn is(argument: Option<&Expr>, name: &Ident) -> bool {
    matches!(argument, Some(Expr::Path(path)) if path.path.is_ident(name))
}
