//! Follows evidence through loops and labeled blocks, and through the `break` and `continue` that leave them.

use super::state::{CallId, State, Value};
use super::{Pass, Walk};
use crate::messages;
use std::collections::BTreeSet;
use syn::spanned::Spanned;
use syn::{Block, Lifetime};

/// A loop or a labeled block: the target of `break` and `continue`.
#[derive(Default)]
pub(super) struct JumpTarget {
    label: Option<Lifetime>,
    pub(super) before: State,
    /// The merged state and value of all `break`s.
    broken: Option<(State, Value)>,
    /// The merged state of all `continue`s.
    continued: Option<State>,
    /// The effects that a `for` loop iterates over. If it exits early, the unvisited effects are left behind.
    pub(super) items: BTreeSet<CallId>,
    /// The effects in the list that a `while let Some(slot) = slots.pop()` drains.
    pub(super) rest: BTreeSet<CallId>,
    /// The evidence from before the loop that an iteration consumes.
    pub(super) consumed: BTreeSet<CallId>,
}

impl Walk<'_> {
    pub(super) fn endless_loop(&mut self, loop_expr: &syn::ExprLoop) -> Value {
        self.iterate_twice(loop_expr.label.as_ref().map(|label| &label.name), |walk| {
            walk.iteration(&loop_expr.body);
            None
        });
        self.leave(Value::default())
    }

    pub(super) fn while_loop(&mut self, loop_expr: &syn::ExprWhile) {
        self.iterate_twice(loop_expr.label.as_ref().map(|label| &label.name), |walk| {
            let rest = walk.drained_list(&loop_expr.cond);
            let otherwise = walk.condition(&loop_expr.cond);
            if let Some(jumps) = walk.jumps.last_mut() {
                jumps.rest = rest;
            }
            walk.iteration(&loop_expr.body);
            Some(otherwise)
        });
        self.leave(Value::default());
    }

    pub(super) fn for_loop(&mut self, loop_expr: &syn::ExprForLoop) {
        let list = self.value(&loop_expr.expr);
        let items = Value { is_list: false, ..list.clone() };
        self.iterate_twice(loop_expr.label.as_ref().map(|label| &label.name), |walk| {
            let mut otherwise = walk.state.clone();
            if let Some(jumps) = walk.jumps.last_mut().filter(|_| list.is_list) {
                jumps.items = list.all();
            }
            walk.state.bind(&mut walk.calls, &loop_expr.pat, items.clone());
            walk.iteration(&loop_expr.body);
            crate::model::names(&loop_expr.pat).iter().for_each(|name| _ = walk.state.names.remove(name));
            // If the loop never ran, the list was empty, so the effects that an iteration would handle do not exist.
            let settled = |call: &CallId| !walk.state.unreachable && !walk.state.live.contains_key(call);
            for call in items.all().iter().filter(|call| settled(call)) {
                otherwise.live.remove(call);
                otherwise.dependent.remove(call);
            }
            Some(otherwise)
        });
        self.leave(Value::default());
    }

    pub(super) fn break_loop(&mut self, jump: &syn::ExprBreak) {
        let value = jump.expr.as_ref().map(|value| self.value(value)).unwrap_or_default();
        let rest = self.target(jump.label.as_ref()).map(|target| target.rest.clone()).unwrap_or_default();
        self.state.live.extend(rest.into_iter().map(|call| (call, None)));
        let mut state = std::mem::replace(&mut self.state, State::unreachable());
        if let Some(target) = self.target(jump.label.as_ref()) {
            state.unchosen.extend(&target.items);
            target.broken = Some(match target.broken.take() {
                None => (state, value),
                Some((before, other)) => (before.or(state), other.and(value)),
            });
        }
    }

    pub(super) fn continue_loop(&mut self, jump: &syn::ExprContinue) {
        if let Some(before) = self.target(jump.label.as_ref()).map(|target| target.before.clone()) {
            let dropped = self.dropped_by_iteration(&before);
            self.check_left_behind(jump.span(), |_, call| dropped.contains(&call));
            dropped.iter().for_each(|call| _ = self.state.live.remove(call));
        }
        let state = std::mem::replace(&mut self.state, State::unreachable());
        if let Some(target) = self.target(jump.label.as_ref()) {
            target.continued = Some(target.continued.take().map_or(state.clone(), |before| before.or(state)));
        }
    }

    /// Returns the effects of this iteration whose evidence no variable outside the loop holds.
    fn dropped_by_iteration(&self, before: &State) -> Vec<CallId> {
        let kept = |call: &CallId| {
            let holds = |name: &String| self.state.names.get(name).is_some_and(|value| value.all().contains(call));
            before.live.contains_key(call) || before.names.keys().any(holds)
        };
        self.state.live.keys().copied().filter(|call| !kept(call)).collect()
    }

    /// Walks one iteration, and warns about evidence that is dropped at its end although another path consumes it.
    fn iteration(&mut self, body: &Block) {
        self.block(body, false);
        let Some(jumps) = self.jumps.last() else { return };
        let before = jumps.before.clone();
        if !self.state.unreachable {
            self.consumed_in_each_iteration
                .extend(jumps.consumed.iter().filter(|call| !self.state.live.contains_key(call)));
        }
        if self.pass != Pass::Second || self.state.unreachable {
            return;
        }
        let dropped = self.dropped_by_iteration(&before);
        let lost =
            dropped.iter().find(|call| self.consumed_somewhere.contains(call) && !self.outside.contains(call)).copied();
        if let Some(call) = lost
            && let (Some(name), Some(step)) = (self.calls[call].name.clone(), self.calls[call].step.clone())
            && let Some(last) = body.stmts.last()
        {
            self.warn(last.span(), call, messages::dropped_by_an_iteration(&name, &step, self.handle));
            self.state.live.remove(&call);
        }
    }

    fn target(&mut self, label: Option<&Lifetime>) -> Option<&mut JumpTarget> {
        self.jumps.iter_mut().rev().find(|jumps| label.is_none() || jumps.label.as_ref() == label)
    }

    pub(super) fn enter(&mut self, label: Option<&Lifetime>) {
        self.jumps.push(JumpTarget { label: label.cloned(), before: self.state.clone(), ..JumpTarget::default() });
    }

    /// Continues after a loop or a labeled block.
    pub(super) fn leave(&mut self, value: Value) -> Value {
        let Some((broken, other)) = self.jumps.pop().and_then(|jumps| jumps.broken) else { return value };
        self.state = std::mem::take(&mut self.state).or(broken);
        value.and(other)
    }

    /// Walks two iterations of a loop. `iterate` returns the state in which the loop condition is false, or `None` if
    /// the loop has no condition.
    fn iterate_twice(&mut self, label: Option<&Lifetime>, iterate: impl Fn(&mut Self) -> Option<State>) {
        let pass = std::mem::replace(&mut self.pass, Pass::Silent);
        self.enter(label);
        for last in [false, true] {
            if last {
                self.pass = pass;
            }
            let otherwise = iterate(self).unwrap_or_else(State::unreachable);
            let continued = self.jumps.last_mut().and_then(|jumps| jumps.continued.take());
            let next = std::mem::take(&mut self.state).or(continued.unwrap_or_else(State::unreachable));
            self.state = if last && otherwise.unreachable { otherwise } else { next.or(otherwise) };
        }
    }
}
