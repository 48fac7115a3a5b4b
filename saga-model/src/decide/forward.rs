//! Forward work: what a body asks for, and what happens to a step until its outcome is known.
//!
//! A body asks for one thing after the other, or, where branches go on side by side, for several. Each of these is decided for
//! itself; what concerns the whole run, a stop or a review, waits until nothing is under way.

use super::failures::{crash_loop, forgotten, last_failure, step_error};
use super::requests::{self, journal_limit};
use super::undo::undo;
use super::unknown_outcome::{exhausted, is_forgotten, resolve_doubt};
use super::{
    Blocker, BodyState, CRASH_LIMIT, LimitedCall, Next, Situation, blob_store, permits, races, start, unwind, waits,
};
use crate::contract::{Class, OnUnknown, StepContract};
use crate::exchange::FailureReport;
use crate::journal::{Cause, Entry, Phase, Reason, RetryCause, StepState};
use crate::run::{CallNumber, Timestamp};

pub(super) fn next(at: &Situation<'_>) -> Next {
    let attempting = at.run.is_attempting();
    if let Some(cause) = at.stop_cause() {
        // What is under way is settled first.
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
        return back(at);
    }
    let has_races = at.definition.has_races();
    let unless_too_early = |next: Next| if attempting && opens_review(&next) { SUSPEND } else { next };
    // Branches that this definition lacks may be those of a later version. A replay finds out before anything is decided.
    let replays_first = has_races || at.run.has_branched() && !at.definition.has_branches();
    if replays_first && let Some(next) = races::before_steps(at) {
        return unless_too_early(next);
    }
    // Otherwise older code could complete or park a run that newer code has taken further.
    if let BodyState::Returned(_, next) = at.body
        && (next.0 as usize) < at.run.calls.len()
        && !attempting
    {
        return Next::Diverged(format!("the journal has call {next}, and the body returns before it"));
    }
    let mut branches = Branches::default();
    for (call, step) in at.run.open_steps().filter(|(call, step)| step.running().is_none() && !at.run.has_lost(*call)) {
        match at.contract(step) {
            Ok(contract) => branches.add(open_step(at, call, step, contract)),
            Err(diverged) => return diverged,
        }
    }
    // What the body wants undone is undone as in an unwind.
    for (call, step) in at.run.open_undos().filter(|(_, step)| step.running().is_none()) {
        match at.contract(step) {
            // What was only looked at, and then consumed, is settled with the step that consumed it.
            Ok(contract) => {
                branches.add(unwind::one(at, call, step, contract).unwrap_or(Next::Write(vec![Entry::Kept { call }])));
            }
            Err(diverged) => return diverged,
        }
    }
    // A review stops the whole run: nothing begins any more, and it is asked when nothing is under way.
    if let Some(review) = branches.review {
        return if attempting { races::while_attempts_end(at) } else { review };
    }
    if has_races && let Some(next) = races::before_retries(at) {
        return unless_too_early(next);
    }
    at.run.open_waits().for_each(|(call, wait)| branches.add(waits::open(at, call, wait)));
    if let Some(next) = branches.next {
        return next;
    }
    let rest = permits::wait(at, branches.blocked, branches.soonest);
    let idle = !attempting && branches.suspended == 0;
    match at.body {
        // A body that can only wait for what rests need not be there.
        BodyState::Unknown if idle || at.definition.has_branches() => Next::Poll,
        BodyState::Unknown => rest,
        BodyState::Pending(requests) => {
            match requests::recorded_answer(at.run, requests).or_else(|| requests::new(at, requests)) {
                Some(next) if !(attempting && opens_review(&next)) => next,
                _ => rest,
            }
        }
        _ if !idle => rest,
        BodyState::Incompatible(why) => Next::Diverged(why.clone()),
        BodyState::Returned(Ok(output), _) => Next::Write(vec![super::children::returned(at.run, output)]),
        BodyState::Returned(Err((error, message)), _) if !at.run.past_pivot() => {
            Next::Write(vec![Entry::UnwindStarted {
                cause: Cause::Refused { error: error.clone(), message: message.clone() },
            }])
        }
        BodyState::Returned(Err((_, message)), _) => at.review(
            None,
            Reason::ForwardExhausted,
            FailureReport::internal(
                Class::Refused,
                "err_after_pivot",
                format!("the body returned an error after its pivot: {message}"),
            ),
        ),
        BodyState::Stuck(why) => {
            at.review(None, Reason::ForwardExhausted, FailureReport::internal(Class::Unknown, "body_stuck", why))
        }
    }
}
/// The next undo on the way back to a step. The body is not asked before all of them are done.
fn back(at: &Situation<'_>) -> Next {
    match at.run.open_undos().next().filter(|_| !at.run.is_attempting()) {
        Some((call, step)) => match at.contract(step) {
            Ok(contract) => unwind::one(at, call, step, contract).unwrap_or(Next::Write(vec![Entry::Kept { call }])),
            Err(diverged) => diverged,
        },
        None => SUSPEND,
    }
}

/// Nothing to do until an attempt that is under way has ended.
const SUSPEND: Next = Next::Suspend { until: None };

/// What follows from all that is open, one beside the other.
#[derive(Default)]
struct Branches {
    /// The first that can go on.
    next: Option<Next>,
    /// The first that a person must decide about.
    review: Option<Next>,
    suspended: usize,
    soonest: Option<Timestamp>,
    /// The attempts that wait at their limits.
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
            next if opens_review(&next) => drop(self.review.get_or_insert(next)),
            next => drop(self.next.get_or_insert(next)),
        }
    }
}

fn opens_review(next: &Next) -> bool {
    matches!(next, Next::Write(entries) if entries.iter().any(|entry| matches!(entry, Entry::ReviewOpened { .. })))
}

/// A step whose effect is not known, and no attempt of it is running.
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
    // What has no effect can be asked again however it went, and leaves nothing to find out.
    let harmless = contract.is_read_only();
    let is_gone = is_forgotten(at, step, contract);
    let may_be_sent_again =
        harmless || contract.may_be_sent_again() && contract.unknown == OnUnknown::Resolve && !is_gone;
    let again = || start(at, call, Phase::Forward, step);
    match forward.urge {
        // A person had asked for it while the key was remembered.
        RetryCause::Asked if is_gone => {
            return at.review(Some(call), Reason::UnknownOutcome, forgotten(&last_failure(step)));
        }
        RetryCause::Asked => return again(),
        RetryCause::Repeat if forward.lost >= CRASH_LIMIT => {
            return at.review(Some(call), Reason::CrashLoop, crash_loop(at, step, Phase::Forward));
        }
        RetryCause::Repeat if may_be_sent_again => return again(),
        RetryCause::Repeat => return resolve_doubt(at, call, step, contract),
        RetryCause::Resend if budget_left(at, step, contract) => return again(),
        RetryCause::Resend => return exhausted(at, call, step, contract),
        RetryCause::None => {}
    }
    let tries_again = match last_failure(step).class {
        // Nothing is known of an earlier attempt because a later one was turned away.
        Class::Transient => (may_be_sent_again || step.doubt.is_none()) && budget_left(at, step, contract),
        Class::Unknown => may_be_sent_again && budget_left(at, step, contract),
        Class::Refused => false,
    };
    if tries_again {
        if let Some(report) = journal_limit(at) {
            let reason = if step.doubt.is_some() { Reason::UnknownOutcome } else { Reason::ForwardExhausted };
            return at.review(Some(call), reason, report);
        }
        at.not_before(forward.again, again)
    } else if step.doubt.is_some() && !harmless {
        resolve_doubt(at, call, step, contract)
    } else if blob_store::is_cause_of(&last_failure(step)) {
        at.review(Some(call), Reason::ForwardExhausted, last_failure(step))
    } else {
        exhausted(at, call, step, contract)
    }
}

fn budget_left(at: &Situation<'_>, step: &StepState, contract: &StepContract) -> bool {
    let in_time = contract.within.is_none_or(|within| {
        let next = step.forward.again.map_or(at.now, |again| again.max(at.now));
        next < step.intended.plus(within)
    });
    contract.retry.allows_another(step.forward.failed) && in_time
}
