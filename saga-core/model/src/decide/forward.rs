//! Forward execution: serves the body's requests and drives each step until its outcome is known.
//!
//! Concurrent branches can have several open calls, and each is decided independently. An unwind or a review affects
//! the whole run, so neither starts while an attempt is in flight.

use super::changed_types::risk_of_step;
use super::failures::{crash_loop, key_expired, last_failure, step_error};
use super::key_expiry::has_key_expired;
use super::requests;
use super::resend::{may_resend, retry_after_backoff};
use super::takeover::after_lost_request;
use super::undo::undo;
use super::unknown_outcome::{exhausted, resolve_doubt};
use super::{
    Blocker, BodyState, CRASH_LIMIT, LimitedCall, Next, Situation, declarations, permits, races, start, unwind, waits,
};
use crate::contract::{Class, StepContract};
use crate::exchange::{FailureReport, KEY_MISMATCH, KEY_REUSED};
use crate::journal::{Cause, Entry, Phase, Reason, RetryCause, StepState, Violation};
use crate::run::{CallNumber, Timestamp};

pub(super) fn next(at: &Situation<'_>) -> Next {
    let attempting = at.run.is_attempting();
    if let Some(cause) = at.stop_cause() {
        // Let the attempts in flight finish first.
        return if attempting { SUSPEND } else { Next::Write(vec![Entry::UnwindStarted { cause }]) };
    }
    if attempting && at.has_pending_command() {
        return races::while_attempts_end(at);
    }
    if at.run.calls.is_empty() && at.run.delayed_until.is_some_and(|until| until > at.now) {
        return Next::Suspend { until: at.run.delayed_until };
    }
    if let Some(output) = &at.run.held {
        return super::children::held(at.run, output);
    }
    if at.run.is_rewinding() {
        // A rewind undoes one step at a time, and the body is not polled until all of them are done.
        return match at.run.open_undos().next().filter(|_| !attempting) {
            Some((call, step)) => requested_undo(at, call, step).unwrap_or_else(|diverged| diverged),
            None => SUSPEND,
        };
    }
    let has_races = at.definition.has_races();
    let defer_review = |next: Next| if attempting && next.opens_review() { SUSPEND } else { next };
    // If only the journal has branches, a later version wrote it. Replay first, to detect a divergence early.
    let replays_first = has_races || at.run.has_branched() && !at.definition.has_branches();
    if replays_first && let Some(next) = races::before_steps(at) {
        return defer_review(next);
    }
    // Report a divergence, so that older code cannot end a run, or open a review, after newer code has made more calls.
    if let BodyState::Returned(_, next) = at.body
        && (next.0 as usize) < at.run.calls.len()
        && !attempting
    {
        return Next::Diverged(format!("the journal has call {next}, but the body returns before making that call"));
    }
    let mut branches = Branches::default();
    for (call, step) in steps_to_decide(at) {
        match at.contract(step) {
            Ok(contract) => branches.add(open_step(at, call, step, contract)),
            Err(diverged) => return diverged,
        }
    }
    for (call, step) in at.run.open_undos().filter(|(_, step)| step.running().is_none()) {
        match requested_undo(at, call, step) {
            Ok(next) => branches.add(next),
            Err(diverged) => return diverged,
        }
    }
    // A review blocks the whole run: start nothing new, and open it once no attempt is in flight.
    if let Some(review) = branches.review {
        return if attempting { races::while_attempts_end(at) } else { review };
    }
    if has_races && let Some(next) = races::before_retries(at) {
        return defer_review(next);
    }
    at.run.open_waits().for_each(|(call, wait)| branches.add(waits::open(at, call, wait)));
    if let Some(next) = branches.next {
        return next;
    }
    let suspend = permits::wait(at, branches.blocked, branches.soonest);
    let idle = !attempting && branches.suspended == 0;
    match at.body {
        // Without branches, a body can only be waiting for the open call, so it need not be built.
        BodyState::Unknown if idle || at.definition.has_branches() => Next::Poll,
        BodyState::Unknown => suspend,
        BodyState::Pending(requests) => {
            match requests::recorded_answer(at.run, requests).or_else(|| requests::start_new(at, requests)) {
                Some(next) if !(attempting && next.opens_review()) => next,
                _ => suspend,
            }
        }
        _ if !idle => suspend,
        BodyState::Incompatible(reason) => Next::Diverged(reason.clone()),
        BodyState::Returned(Ok(output), _) => declarations::check_success(at)
            .unwrap_or_else(|| Next::Write(vec![super::children::output_entry(at.run, output)])),
        BodyState::Returned(Err((error, message)), _) if !at.run.past_pivot() => {
            let cause = Cause::Refused { error: error.clone(), message: message.clone() };
            Next::Write(vec![Entry::UnwindStarted { cause }])
        }
        BodyState::Returned(Err((_, message)), _) => {
            let message = format!("the body returned an error after its pivot: {message}");
            at.review(None, Reason::ForwardExhausted, Violation::ErrorAfterPivot.report(message))
        }
        BodyState::Stuck(reason) => {
            at.review(None, Reason::ForwardExhausted, FailureReport::internal(Class::Unknown, "body_stuck", reason))
        }
    }
}

/// Returns the open steps that can affect the decision, in call order. That omits the steps that are withdrawn or have
/// an attempt in flight. Of the children that the run waits for, it needs only the first that has reported, and the
/// first of each saga: the others would be decided in the same way, and come later.
pub(super) fn steps_to_decide<'a>(at: &Situation<'a>) -> impl Iterator<Item = (CallNumber, &'a StepState)> {
    let run = at.run;
    let mut calls = run.idle_steps().to_vec();
    if run.first_awaited_children().next().is_some() {
        calls.extend(run.first_awaited_children());
        calls.extend(super::children::open_with_report(at).find(|call| !run.has_lost(*call)));
        calls.sort_unstable();
        calls.dedup();
    }
    calls.into_iter().filter_map(move |call| Some((call, run.step(call)?)))
}

/// Decides the next action for an undo that the body or a rewind requested, with the same logic as an unwind.
fn requested_undo(at: &Situation<'_>, call: CallNumber, step: &StepState) -> Result<Next, Next> {
    // Undoing a step also undoes the steps whose evidence it consumed. A read-only one has no undo, so record `Kept`.
    Ok(unwind::next_for_step(at, call, step, at.contract(step)?).unwrap_or(Next::Write(vec![Entry::Kept { call }])))
}

/// Suspends the run until an attempt in flight ends.
const SUSPEND: Next = Next::Suspend { until: None };

/// The combined decisions for all open calls.
#[derive(Default)]
struct Branches {
    /// The first decision that makes progress.
    next: Option<Next>,
    /// The first decision that opens a review.
    review: Option<Next>,
    suspended: usize,
    soonest: Option<Timestamp>,
    blocked: Vec<LimitedCall>,
}

impl Branches {
    fn add(&mut self, next: Next) {
        match next {
            Next::Suspend { until } => {
                self.suspended += 1;
                self.soonest = self.soonest.into_iter().chain(until).min();
            }
            Next::Blocked { on: Blocker::Limits(attempts), until } => {
                self.blocked.extend(attempts);
                self.add(Next::Suspend { until });
            }
            next if next.opens_review() => drop(self.review.get_or_insert(next)),
            next => drop(self.next.get_or_insert(next)),
        }
    }
}

fn open_step(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    if step.child.is_some() {
        return super::children::forward(at, call, step);
    }
    if step.undone.is_some() {
        return Next::Write(vec![Entry::StepFailed { call, error: step_error(step) }]);
    }
    if step.neutralise {
        return undo(at, call, step, contract);
    }
    if step.is_queued() {
        return start(at, call, Phase::Forward, step);
    }
    if step.check.urge == RetryCause::Asked {
        return resolve_doubt(at, call, step, contract);
    }
    let forward = &step.forward;
    // A read-only step is always safe to retry, and has no effect to verify.
    let is_read_only = contract.is_read_only();
    let may_be_sent_again = may_resend(at, call, step, contract);
    let retry = || start(at, call, Phase::Forward, step);
    match forward.urge {
        // The operator requested the retry while the key was still valid, but the key has expired since.
        RetryCause::Asked if has_key_expired(at, step, contract) => {
            return at.review(Some(call), Reason::UnknownOutcome, key_expired(&last_failure(step)));
        }
        RetryCause::Asked => {
            let type_risk = risk_of_step(at, call, step, contract);
            return type_risk.map_or_else(retry, |risk| at.review(Some(call), Reason::UnknownOutcome, risk));
        }
        RetryCause::Repeat if forward.lost >= CRASH_LIMIT => {
            let review = || at.review(Some(call), Reason::CrashLoop, crash_loop(at, step, Phase::Forward));
            return after_lost_request(at, call, review);
        }
        RetryCause::Repeat if may_be_sent_again => return retry(),
        RetryCause::Repeat => return resolve_doubt(at, call, step, contract),
        RetryCause::Resend if at.run.is_only_doubted(call) => return retry(),
        RetryCause::Resend if has_retry_budget(at, call, step, contract) => {
            return retry_after_backoff(at, call, step, contract);
        }
        RetryCause::Resend => return exhausted(at, call, step, contract),
        // Some of the step's writes were not sent. No retry would send them, and a check could find the others.
        RetryCause::None
            if step.check.failed == 0
                && matches!(last_failure(step).code.as_deref(), Some(KEY_REUSED | KEY_MISMATCH)) =>
        {
            return at.review(Some(call), Reason::UnknownOutcome, last_failure(step));
        }
        RetryCause::None => {}
    }
    let should_retry = match last_failure(step).class {
        // A transient failure of this attempt does not resolve the doubt about an earlier one.
        Class::Transient => (may_be_sent_again || step.doubt.is_none()) && has_retry_budget(at, call, step, contract),
        Class::Unknown => may_be_sent_again && has_retry_budget(at, call, step, contract),
        Class::Refused => false,
    };
    if should_retry {
        retry_after_backoff(at, call, step, contract)
    } else if step.doubt.is_some() && !is_read_only {
        resolve_doubt(at, call, step, contract)
    } else if last_failure(step).is_from_the_blob_store() {
        at.review(Some(call), Reason::ForwardExhausted, last_failure(step))
    } else {
        exhausted(at, call, step, contract)
    }
}

fn has_retry_budget(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> bool {
    let in_time = contract.within.is_none_or(|within| {
        let retry_at = step.forward.again.map_or(at.now, |due| due.max(at.now));
        // The time of a restore does not count.
        let doubted = at.run.catch_up().and_then(|state| state.doubted.get(&call));
        retry_at < doubted.map_or(step.intended, |(since, _)| *since).plus(within)
    });
    let is_in_doubt = step.doubt.is_some() && !contract.is_read_only();
    let policy = if is_in_doubt || contract.retriable {
        at.retries.policy(contract, Phase::Forward)
    } else {
        at.retries.policy_before_failing(contract)
    };
    policy.allows_another(step.forward.failed) && in_time
}
