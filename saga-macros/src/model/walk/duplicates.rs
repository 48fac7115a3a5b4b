//! Walks `step(cx, ..).or_duplicate().await`, whose `Ok` value is a second `Result`: the evidence, or a duplicate.
//!
//! The graph has a branch before the step, and a duplicate takes the path that skips it. The order rules therefore see
//! neither an effect nor a pivot there, even if the step is `retriable` and so is never refused. The journal has a
//! duplicate as a call that was not applied, so the step's `Refused` edge also leads to that path.

use super::Walk;
use super::evidence::Holds;
use crate::model::call_values::CallValue;
use crate::model::graph::{Exit, Frontier, On, Outcome};
use syn::{Expr, ExprAwait};

impl Walk<'_> {
    /// Returns the outcome of the outer `Result`, and the evidence in it.
    pub(super) fn call_or_duplicate(&mut self, wait: &ExprAwait, from: Frontier) -> (Outcome, Holds) {
        let mut node = None;
        let mut outcome = self.awaited_call(wait, from, &mut node);
        let Some(step) = node else { return (outcome, Holds::Nothing) };
        // `awaited_call` places the branch just before the step.
        let branch = step - 1;
        outcome.ok.push(Exit { label: "duplicate".to_owned(), ..Exit::new(branch, On::Any) });
        outcome.ok.push(Exit::new(step, On::Refused));
        // The body may keep the inner `Result` in a variable.
        self.needs_precise = true;
        (outcome, Holds::Attempt(Box::new(Holds::of_call(step))))
    }
}

/// Returns the outcome of `operand?`, where `passed` are the exits on which the operand is `Ok`.
pub(super) fn after_try(operand: &Expr, passed: Frontier) -> Outcome {
    let may_be_duplicate = CallValue::of(operand).is_some_and(|value| value.is_ok_for_duplicate());
    if !may_be_duplicate {
        return Outcome::unknown(passed);
    }
    let (ok, err) = passed.into_iter().partition(|exit| exit.on == On::Done);
    Outcome { ok, err, other: Vec::new() }
}
