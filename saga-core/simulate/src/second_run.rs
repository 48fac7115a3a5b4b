//! A second run with the same inputs, after the first one has undone its effects.
//!
//! An order is paid and refunded, and is then tried again. A check that looks a payment up by its order finds the
//! refunded one. After a lost request, the second run would take that for its own payment, and complete unpaid.
//!
//! The second run therefore calls the check of each such step before it sends the step. Nothing else about that run
//! counts, because a test's mocks and assertions are written for one run.

use super::choice::Choice;
use super::choice::event::Kind;
use super::context::{Context, with_place};
use super::invariants::base::End;
use saga_engine::authoring::CheckResult;
use saga_engine::authoring::step_table::AnyStep;
use saga_model::decide::Outcome;
use saga_model::journal::By;
use std::collections::BTreeSet;

/// Starts the second run. The search never picks this event: it is added to the end of a schedule that has passed.
pub(crate) fn event() -> Choice {
    Choice::Event(Kind::SecondRun.event())
}

/// Returns the names of the steps whose own undo has removed an effect, and that have no effect left. Returns none
/// while a run is open, because it may still hold a key that a second run needs.
pub(crate) fn undone_steps(end: &End) -> BTreeSet<String> {
    if end.all().any(|end| !end.state.is_terminal()) {
        return BTreeSet::new();
    }
    let mut undone = BTreeSet::new();
    let mut standing = BTreeSet::new();
    for end in end.all() {
        for (call, step) in end.run.steps() {
            if end.has_effect(call) {
                standing.insert(step.step.to_string());
            } else if step.output().is_some() && step.undone == Some(By::Reply) {
                undone.insert(step.step.to_string());
            }
        }
    }
    &undone - &standing
}

/// Starts the second run, after the first one has come to this end.
pub(crate) async fn start(context: &Context, first: &End) -> Result<(), String> {
    context.choose(None, "the runs have ended".to_owned(), vec![Choice::Go, event()]).await;
    context.record().second_run.undone = undone_steps(first);
    let started = context.sagas.start(&context.operators.client, "second run", None).await;
    started.map(drop).map_err(|error| format!("a second run cannot be started: {error}"))
}

/// Returns whether the step's check must be called before the step is sent. That is so once for each undone step.
pub(crate) fn take_check(context: &Context, step: &dyn AnyStep) -> bool {
    let contract = step.contract();
    let second_run = &mut context.record().second_run;
    let applies = contract.verification.is_some() && second_run.undone.contains(contract.name);
    applies && second_run.checked.insert(contract.name.to_owned())
}

/// Ends the execution with a mistake if that check has found an effect, and then never completes.
pub(crate) async fn judge_check(context: &Context, step: &dyn AnyStep, outcome: &Outcome) {
    if !matches!(outcome, Outcome::Found(CheckResult::Applied(_))) {
        return;
    }
    let name = step.contract().name;
    // This point has no alternative. It only shows the check in the trace.
    context
        .choose(None, format!("  the check of {name} returns `Applied` before the step is sent"), vec![Choice::Go])
        .await;
    let message = format!(
        "the check of {name} finds the undone effect of an earlier run with the same inputs. If the request of {name} \
         were lost, this run would continue without its effect: send `cx.key()` with the request, for example as its \
         reference, and look for `cx.effect_key()` in the check. If the service cannot store a key, have the check \
         skip effects that were undone"
    );
    let mistake = with_place(step, message);
    context.record().second_run.mistake = Some(mistake.clone());
    context.chooser.report_violation(mistake);
    std::future::pending().await
}
