//! `once(name = value)`: at most one standing effect for a business key, the *`once` key*.
//!
//! Each `once` key has a register, whose [`ClaimRecord`] names the call that holds the *claim* on it. A call is
//! journaled as queued, takes the register, and only then is sent. It deletes the register once it is *void*: when its
//! journal proves that no effect exists.
//!
//! The holder's journal is the authority, and the register only points to it. A crash or a late write can therefore
//! leave a needless register, which the next call takes over, but never an effect without one.
//!
//! A call that finds the claim held waits while the holder may give it up, and then opens a review. If the body has
//! made it with `or_duplicate`, and the holder's effect is confirmed and final, the body gets that answer instead.

mod holder;
mod register;

pub use holder::HolderRun;
pub use register::{
    ClaimRecord, REGISTER_PREFIX, Update, confirm, contend, is_denial_current, register_name, uncontended,
};

use crate::contract::{Class, StepContract};
use crate::decide::{BodyState, Next, Situation};
use crate::exchange::{Code, FailureReport, RequestKind, StepErrorRecord};
use crate::journal::{Action, ClaimStatus, Entry, Holder, Reason, ReviewKind, Run, StepState, Violation};
use crate::run::{CallNumber, RunId, Timestamp};
use std::time::Duration;

/// The time for which a claim outlives a purge, if the step declares none: a little over a yearly billing cycle.
const DEFAULT_REMEMBERED: Duration = Duration::from_secs(400 * 86_400);

/// Returns a wait, a review or the end of a duplicate if the call may not be sent, because it lacks its claim.
pub(crate) fn hold_back(at: &Situation<'_>, call: CallNumber, step: &StepState) -> Option<Next> {
    let name = &at.run.missing_claim(call)?.name;
    if let Some(holder) = at.run.duplicate_of(call) {
        // The call ends like any that has no effect. Only its answer differs: see `requests`.
        let error = StepErrorRecord::Unanswered(format!("run {} has already made the same `{name}`", holder.run));
        return Some(Next::Write(vec![Entry::StepFailed { call, error }]));
    }
    let Some((Holder { run, call: other }, in_progress)) = at.run.denied_by(call) else {
        // `gates::once_claims` has the driver take the claim in place of this wait, unless it has just tried.
        return Some(at.not_before(next_look_at_holder(at, call), || Next::Suspend { until: None }));
    };
    let state = if in_progress { "has not finished with" } else { "holds the claim on" };
    let message = format!("`{}` was not sent: call {other} of run {run} {state} the same `{name}`", step.step);
    Some(at.review(Some(call), Reason::ForwardExhausted, Violation::Duplicate.report(message)))
}

/// Returns when a call that waits for the holder of its claim reads the register again, if that is in the future.
pub(crate) fn next_look_at_holder(at: &Situation<'_>, call: CallNumber) -> Option<Timestamp> {
    let waits = at.permits.claim_waits;
    let position = waits.binary_search_by_key(&call, |(waiting, _)| *waiting).ok()?;
    let (_, time) = waits[position];
    if time > at.now { Some(time) } else { None }
}

/// Returns the actions for a call whose claim was denied.
pub(crate) fn actions(step: &StepState, contract: &StepContract, status: ClaimStatus) -> Vec<Action> {
    let mut actions = vec![Action::MarkNotApplied, Action::Retry];
    let holder_is_final = matches!(status, ClaimStatus::Denied { in_progress: false, can_unwind: false, .. });
    if holder_is_final {
        // The holder's effect then counts as this call's too. This call must neither undo that effect nor settle others.
        let can_share_effect = !contract.is_compensable() && !step.transactional && step.consumes.is_empty();
        if can_share_effect {
            actions.push(Action::MarkApplied);
        }
        // This is about the holder: a person has reversed its effect, which releases its claim.
        actions.push(Action::MarkUndone);
    }
    actions.extend([Action::Escalate, Action::Abandon]);
    actions
}

/// Returns whether the body is making this call with `or_duplicate`.
pub fn handles_duplicate(body: &BodyState, call: CallNumber) -> bool {
    let BodyState::Pending(requests) = body else { return false };
    let Some(request) = requests.get(call) else { return false };
    matches!(&request.kind, RequestKind::Step { inputs, .. } if inputs.handles_duplicate())
}

/// Returns the entry with which a call requests its claim.
pub fn request(
    call: CallNumber,
    name: &str,
    once_key: String,
    remembered: Option<Duration>,
    handles_duplicate: bool,
) -> Entry {
    let remembered = remembered.unwrap_or(DEFAULT_REMEMBERED);
    Entry::ClaimRequested { call, name: name.to_owned(), key: once_key, remembered, handles_duplicate }
}

/// Returns the entry for an unsent call whose holder has a final effect. A unit test has no register to contend for.
pub fn conflict(run: &Run, call: CallNumber, other: RunId) -> Entry {
    let holder = Holder { run: other, call: CallNumber(0) };
    if run.claim(call).is_some_and(|claim| claim.handles_duplicate) {
        return Entry::DuplicateFound { call, holder };
    }
    Entry::ClaimDenied { call, holder, in_progress: false, can_unwind: false }
}

/// Returns the calls of `steps` that may have an effect but no claim: they were adopted, or precede the declaration.
pub fn unclaimed<'a>(run: &'a Run, steps: &'a [&str]) -> impl Iterator<Item = (CallNumber, &'a StepState)> {
    let declaring = run.steps().filter(|(_, step)| steps.contains(&step.step.as_str()));
    declaring.filter(|(call, _)| run.claim(*call).is_none() && !run.is_void(*call))
}

/// Returns the report for a call that was sent before its step declared `once`, and whose claim `holder` has.
pub fn late_conflict(run: &Run, call: CallNumber, holder: Holder) -> Option<FailureReport> {
    let waits_to_be_sent = run.missing_claim(call).is_some();
    if waits_to_be_sent {
        return None;
    }
    let step = &run.step(call)?.step;
    let name = &run.claim(call)?.name;
    let message = format!(
        "`{step}` was sent before it declared `once`, and call {} of run {} has the same `{name}`: the effect may exist twice",
        holder.call, holder.run
    );
    Some(Code::AmountDiffers.report(Class::Unknown, message))
}

/// Returns the number and the report of the non-blocking review that `entry` opens if its step has changed its `once`
/// key. For example, a deploy formats invoice numbers differently, so that no earlier claim matches any more.
///
/// `steps` are those that declare `once`. `earlier` returns a run whose `once` key the step no longer computes, if any.
pub fn changed_key(
    run: &Run,
    entry: &Entry,
    steps: &[&str],
    earlier: impl FnOnce() -> Option<RunId>,
) -> Option<(u32, FailureReport)> {
    // At the step's intent, a new run may still turn out to be a repeated start, and never be stored.
    let Entry::StepDone { call, .. } = *entry else { return None };
    run.claim(call)?;
    let step = &run.step(call)?.step;
    // Each step has its own review number. Those of the call stay free for the reviews of its effect.
    let (index, _) = (0..).zip(steps.iter().rev()).find(|(_, name)| *name == step)?;
    let earlier = earlier()?;
    let message = format!(
        "`{step}` does not reproduce the `once` key that run {earlier} has claimed. Unless only an input was renamed, \
         calls can repeat earlier effects: restore the key's name and value, and look for duplicates since the deploy"
    );
    Some((ReviewKind::number_for_changed_key(index), Code::OnceKeyChanged.report(Class::Unknown, message)))
}
