//! Follows evidence through loops and labeled blocks, and through the `break` and `continue` that leave them.

use super::held::{CallId, State, Value};
use super::{Reading, Walk};
use crate::messages;
use std::collections::BTreeSet;
use syn::spanned::Spanned;
use syn::{Block, Lifetime};

/// A loop, or a block with a name: where `break` and `continue` lead.
pub(super) struct Jumps {
    label: Option<Lifetime>,
    pub(super) before: State,
    /// The state after it, and its value.
    broken: Option<(State, Value)>,
    /// At the next turn.
    again: Option<State>,
    /// What the loop goes through: the rest of it stays where the loop is left early.
    pub(super) items: BTreeSet<CallId>,
    /// The list that each turn takes one out of, `while let Some(slot) = slots.pop()`: the others are still in it.
    pub(super) rest: BTreeSet<CallId>,
    /// What a turn gives away that was made before the loop.
    pub(super) given: BTreeSet<CallId>,
}

impl Walk<'_> {
    pub(super) fn endless_loop(&mut self, turns: &syn::ExprLoop) -> Value {
        self.turns(turns.label.as_ref().map(|label| &label.name), |walk| {
            walk.turn(&turns.body);
            None
        });
        self.leave(Value::default())
    }

    pub(super) fn while_loop(&mut self, turns: &syn::ExprWhile) {
        self.turns(turns.label.as_ref().map(|label| &label.name), |walk| {
            let rest = walk.list_that_shrinks(&turns.cond);
            let otherwise = walk.condition(&turns.cond);
            if let Some(jumps) = walk.jumps.last_mut() {
                jumps.rest = rest;
            }
            walk.turn(&turns.body);
            Some(otherwise)
        });
        self.leave(Value::default());
    }

    pub(super) fn for_loop(&mut self, turns: &syn::ExprForLoop) {
        let list = self.value(&turns.expr);
        let items = Value { is_list: false, ..list.clone() };
        self.turns(turns.label.as_ref().map(|label| &label.name), |walk| {
            let mut otherwise = walk.state.clone();
            if let Some(jumps) = walk.jumps.last_mut().filter(|_| list.is_list) {
                jumps.items = list.all();
            }
            walk.state.bind(&mut walk.calls, &turns.pat, items.clone());
            walk.turn(&turns.body);
            crate::model::names(&turns.pat).iter().for_each(|name| _ = walk.state.names.remove(name));
            // Where there is no turn, there is no such effect.
            let settled = |call: &CallId| !walk.state.over && !walk.state.there.contains_key(call);
            for call in items.all().iter().filter(|call| settled(call)) {
                otherwise.there.remove(call);
                otherwise.standing.remove(call);
            }
            Some(otherwise)
        });
        self.leave(Value::default());
    }

    pub(super) fn leave_early(&mut self, jump: &syn::ExprBreak) {
        let value = jump.expr.as_ref().map(|value| self.value(value)).unwrap_or_default();
        let rest = self.target(jump.label.as_ref()).map(|target| target.rest.clone()).unwrap_or_default();
        self.state.there.extend(rest.into_iter().map(|call| (call, None)));
        let mut state = std::mem::replace(&mut self.state, State { over: true, ..State::default() });
        if let Some(target) = self.target(jump.label.as_ref()) {
            state.passed_over.extend(&target.items);
            target.broken = Some(match target.broken.take() {
                None => (state, value),
                Some((before, other)) => (before.or(state), other.and(value)),
            });
        }
    }

    pub(super) fn next_turn(&mut self, jump: &syn::ExprContinue) {
        if let Some(before) = self.target(jump.label.as_ref()).map(|target| target.before.clone()) {
            let gone = self.gone_with_the_turn(&before);
            self.stays(jump.span(), |_, call| gone.contains(&call));
            gone.iter().for_each(|call| _ = self.state.there.remove(call));
        }
        let state = std::mem::replace(&mut self.state, State { over: true, ..State::default() });
        if let Some(target) = self.target(jump.label.as_ref()) {
            target.again = Some(target.again.take().map_or(state.clone(), |before| before.or(state)));
        }
    }

    /// The effects of a turn whose evidence no variable outside of the loop holds.
    fn gone_with_the_turn(&self, before: &State) -> Vec<CallId> {
        let kept = |call: &CallId| {
            let holds = |name: &String| self.state.names.get(name).is_some_and(|value| value.all().contains(call));
            before.there.contains_key(call) || before.names.keys().any(holds)
        };
        self.state.there.keys().copied().filter(|call| !kept(call)).collect()
    }

    /// Reads a turn of a loop to its end, and warns of evidence that ends with it, although a step takes it over on another path.
    fn turn(&mut self, body: &Block) {
        self.block(body, false);
        let Some(jumps) = self.jumps.last() else { return };
        let before = jumps.before.clone();
        if !self.state.over {
            self.in_each_turn.extend(jumps.given.iter().filter(|call| !self.state.there.contains_key(call)));
        }
        if self.reading != Reading::Second || self.state.over {
            return;
        }
        let gone = self.gone_with_the_turn(&before);
        let lost = gone.iter().find(|call| self.handed_on.contains(call) && !self.outside.contains(call)).copied();
        if let Some(call) = lost
            && let (Some(name), Some(step)) = (self.calls[call].name.clone(), self.calls[call].step.clone())
            && let Some(last) = body.stmts.last()
        {
            self.warn(last.span(), call, messages::ends_with_the_turn(&name, &step, self.handle));
            self.state.there.remove(&call);
        }
    }

    fn target(&mut self, label: Option<&Lifetime>) -> Option<&mut Jumps> {
        self.jumps.iter_mut().rev().find(|jumps| label.is_none() || jumps.label.as_ref() == label)
    }

    pub(super) fn enter(&mut self, label: Option<&Lifetime>) {
        let before = self.state.clone();
        self.jumps.push(Jumps {
            label: label.cloned(),
            before,
            broken: None,
            again: None,
            items: BTreeSet::new(),
            rest: BTreeSet::new(),
            given: BTreeSet::new(),
        });
    }

    /// Continues after a loop or a labeled block.
    pub(super) fn leave(&mut self, value: Value) -> Value {
        let state = std::mem::take(&mut self.state);
        match self.jumps.pop().and_then(|jumps| jumps.broken) {
            None => {
                self.state = state;
                value
            }
            Some((broken, other)) => {
                self.state = state.or(broken);
                value.and(other)
            }
        }
    }

    /// Reads two turns of a loop. `turn` answers with the state in which there is no further one, if there is such a state.
    fn turns(&mut self, label: Option<&Lifetime>, turn: impl Fn(&mut Self) -> Option<State>) {
        let reading = std::mem::replace(&mut self.reading, Reading::Quiet);
        self.enter(label);
        for last in [false, true] {
            if last {
                self.reading = reading;
            }
            let otherwise = turn(self).unwrap_or(State { over: true, ..State::default() });
            let again = self.jumps.last_mut().and_then(|jumps| jumps.again.take());
            let next = std::mem::take(&mut self.state).or(again.unwrap_or(State { over: true, ..State::default() }));
            self.state = if last && otherwise.over { otherwise } else { next.or(otherwise) };
        }
    }
}
