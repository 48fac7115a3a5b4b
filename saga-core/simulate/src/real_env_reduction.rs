//! Search-space reduction in a real environment, where each schedule costs real I/O.
//!
//! The search keeps the faults that make the user's code run differently, and omits those that test only the engine.
//! Random schedules and replays keep all choices.
//!
//! With `faults(1)`, a second search adds a *free fault* to each schedule: a refusal or a cancel before or after the
//! one fault, so that this fault can hit an undo. That multiplies the schedules, so it keeps one fault of each kind.

use super::choice::Choice;
use super::context::Context;
use saga_model::contract::StepContract;
use saga_model::journal::{Phase, Run, StepStatus};
use saga_model::run::RunId;

/// Keeps `Go` and the options that `is_kept` accepts, during a search in a real environment.
///
/// Once a schedule has changed the order of its branches with `Slow`, its only faults are refusals and cancels.
fn retain(context: &Context, options: &mut Vec<Choice>, is_kept: impl Fn(Choice) -> bool) {
    if context.real_env.is_none() || !context.chooser.is_searching() {
        return;
    }
    let is_reordered = context.chooser.has_taken(|choice| choice == Choice::Slow);
    options.retain(|option| match option {
        Choice::Go => true,
        _ if is_reordered && option.cost().failures > 0 => false,
        _ => is_kept(*option),
    });
}

pub(crate) fn filter_attempt(context: &Context, contract: &StepContract, options: &mut Vec<Choice>) {
    let has_free_fault = context.chooser.has_free_fault;
    retain(context, options, |option| match option {
        Choice::Refused => true,
        Choice::Slow => context.chooser.is_happy_path() && !has_free_fault,
        // The attempt would have no effect, and the engine would only repeat it.
        _ if contract.is_transactional() || contract.is_read_only() => false,
        // Each of these has the effects of a lost request, a lost reply or a request in progress.
        Choice::Transient | Choice::DieBefore | Choice::DieAfter | Choice::Stopped | Choice::LocalError => {
            !has_free_fault
        }
        _ => true,
    });
}

pub(crate) fn filter_request(context: &Context, options: &mut Vec<Choice>) {
    retain(context, options, |_| true);
}

pub(crate) fn filter_once_claim(context: &Context, options: &mut Vec<Choice>) {
    retain(context, options, |_| false);
}

/// Without a transaction, a worker that dies at a commit makes the same attempts as one that dies at an attempt.
pub(crate) async fn filter_commit(context: &Context, run: RunId, has_transaction: bool, options: &mut Vec<Choice>) {
    if context.real_env.is_none() {
        return;
    }
    let chooser = &context.chooser;
    let has_free_fault = chooser.has_free_fault;
    let any_open_step_had_fault = |run: &Run| {
        let mut open = run.steps().filter(|(_, step)| step.status == StepStatus::Open);
        open.any(|(call, _)| chooser.has_disturbed((run.id, call, Phase::Forward)))
    };
    let has_disturbed_step = context.with_run(run, any_open_step_had_fault).await.unwrap_or(false);
    retain(context, options, |option| match option {
        Choice::Post(_) => true,
        Choice::Cancel if !has_free_fault => true,
        // Once the step that had the fault has ended, a refusal of a later step leads to the same undos.
        Choice::Cancel => chooser.is_happy_path() || has_disturbed_step,
        Choice::Deadline => !has_free_fault,
        Choice::DieBefore | Choice::DieAfter if !has_transaction => false,
        // After the free fault, this hits an undo.
        Choice::DieBefore => !has_free_fault || !chooser.is_happy_path(),
        Choice::DieAfter => !has_free_fault,
        _ => false,
    });
}
