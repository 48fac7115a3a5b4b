//! The wait of one attempt at a breaker that is not closed.
//!
//! The call joins the breaker's queue, and waits for a *pass*: the permission to send one attempt, either as a probe or
//! because the service has recovered. If none comes within the breaker's `max_wait`, it opens a review. That time
//! counts from the call's first delay, the start of the outage or the end of a maintenance window, whichever is last.
//!
//! The review opens later for a run that had no chance to probe, and earlier if the wait holds up an undo that expires.
//! A step whose `total_timeout` ends first fails instead. `long_waits` says when the run closes the review again.

use super::failures::is_repeatable;
use super::total_timeout::total_timeout_start;
use crate::contract::{Breaker, Class, Defaults, StepContract};
use crate::decide::attempts::key_expiry::next_expiry;
use crate::decide::attempts::takeover::after_lost_request;
use crate::decide::inputs::permits::OpenBreaker;
use crate::decide::{Next, Situation};
use crate::exchange::{Code, FailureReport, StepErrorRecord};
use crate::journal::{BreakerHold, Entry, Phase, Reason, RetryCause, StepState};
use crate::outage::{Lane, Outage, Trigger};
use crate::run::{CallNumber, Timestamp};

/// Returns the decision for an attempt that is due, unless its breaker lets it through.
pub(crate) fn hold_back(at: &Situation<'_>, call: CallNumber, phase: Phase, step: &StepState) -> Option<Next> {
    // This applies even if the breaker has closed, because the timeout may have ended during a review or a pause.
    if phase == Phase::Forward && has_timed_out_unsent(at, call, step) {
        let message = "the step was not sent: a circuit breaker has held it up beyond its `total_timeout`".to_owned();
        return Some(Next::Write(vec![Entry::StepFailed { call, error: StepErrorRecord::Unanswered(message) }]));
    }
    let OpenBreaker { breaker, outage, .. } = at.permits.open_breaker(&step.step)?;
    let is_new = at.run.held_up_since(call).is_none();
    if is_new && !outage.held.include(&at.run.tenant) {
        return None;
    }
    let contract = at.definition.step(&step.step)?;
    let attempt = HeldAttempt { at, call, phase, step, contract, breaker: *breaker, outage };

    let wait = match at.run.breaker_wait(call) {
        Some(wait) if wait.hold.phase == phase && wait.hold.breaker == breaker.name => wait,
        _ => return Some(attempt.join_queue()),
    };
    match wait.pass {
        Some(issued) if outage.is_current(issued) => None,
        // The breaker has opened again since it issued this pass.
        Some(_) => Some(attempt.join_queue()),
        None => Some(attempt.wait_in_queue(wait.at)),
    }
}

/// Returns whether the `total_timeout` has ended before the step's first attempt. For a later attempt, the rules for
/// retries check that. An attempt that an operator has asked for is exempt.
fn has_timed_out_unsent(at: &Situation<'_>, call: CallNumber, step: &StepState) -> bool {
    if !step.is_queued() || step.forward.urge == RetryCause::Asked {
        return false;
    }
    let Some(contract) = at.definition.step(&step.step) else { return false };
    total_timeout_end(at, call, step, contract).is_some_and(|end| end <= at.now)
}

fn total_timeout_end(
    at: &Situation<'_>,
    call: CallNumber,
    step: &StepState,
    contract: &StepContract,
) -> Option<Timestamp> {
    let total_timeout = contract.within?;
    Some(total_timeout_start(at, call, step, contract)?.plus(total_timeout))
}

/// An attempt that is due, and the breaker that holds it back.
struct HeldAttempt<'a> {
    at: &'a Situation<'a>,
    call: CallNumber,
    phase: Phase,
    step: &'a StepState,
    contract: &'a StepContract,
    breaker: Breaker,
    outage: &'a Outage,
}

impl HeldAttempt<'_> {
    /// Decides for a call that has been in the queue since `joined`.
    fn wait_in_queue(&self, joined: Timestamp) -> Next {
        let HeldAttempt { at, call, breaker, outage, .. } = *self;
        let delayed_since = at.run.delayed_since(call).unwrap_or(at.now).max(outage.since);
        // An operator has planned a maintenance window, so `max_wait` counts from its end.
        let counts_from = outage.window(delayed_since).unwrap_or(delayed_since);
        let max_wait_ends = counts_from.plus(at.retries.max_wait(breaker));

        // A run was paused over the weekend, for example, and `max_wait` ran out meanwhile. It could not probe, so the
        // service may have recovered long ago. It gets a second chance, unless its own backoff has kept it waiting.
        let gets_second_chance = !self.has_backoff_beyond(max_wait_ends);
        let has_joined_late = joined > max_wait_ends;
        let has_missed_the_end = at.now.since(max_wait_ends) > breaker.probe_interval;
        if gets_second_chance && has_missed_the_end && !has_joined_late {
            return self.join_queue();
        }
        let wait_ends = if gets_second_chance && has_joined_late {
            // This is the second chance. It lasts long enough for one more probe.
            joined.plus(breaker.probe_interval + breaker.max_probe_interval())
        } else {
            max_wait_ends
        };
        let review_at = self.before_undo_expiry(wait_ends, delayed_since);

        // The next change is in the future, so it only wakes the run earlier. It never ends the wait.
        if let Some(wait) = at.wait_until(Some(review_at.min(self.next_change()))) {
            return wait;
        }
        after_lost_request(at, call, || self.review(delayed_since))
    }

    /// Returns `wait_ends`, or an earlier time if the wait holds up an undo that expires.
    ///
    /// A refund waits here, for example, and the next undo of the unwind is possible for only another day. The review
    /// opens when a quarter of the time is left, so that a person can still act.
    fn before_undo_expiry(&self, wait_ends: Timestamp, delayed_since: Timestamp) -> Timestamp {
        let holds_up_undos = self.phase == Phase::Undo || !self.at.run.goes_forward(self.call);
        if holds_up_undos && let Some((expiry, _)) = self.at.next_undo_expiry() {
            return wait_ends.min(expiry.minus(expiry.since(delayed_since) / 4));
        }
        wait_ends
    }

    fn has_backoff_beyond(&self, time: Timestamp) -> bool {
        let StepState { forward, check, undo, .. } = self.step;
        [forward, check, undo].iter().any(|attempts| attempts.again > Some(time))
    }

    /// Returns the next time at which the decision may change even without a pass.
    fn next_change(&self) -> Timestamp {
        let HeldAttempt { at, call, phase, step, contract, .. } = *self;
        // An operator may end a maintenance window early, which does not wake the run.
        let window_may_have_ended = at.now.plus(self.breaker.max_wait);
        let key_expires = next_expiry(at, call, step, contract);
        let phase_expires = match phase {
            Phase::Undo => step.undo_expiry(contract),
            Phase::Forward => total_timeout_end(at, call, step, contract),
            Phase::Check => None,
        };
        let mut next = Timestamp::LATEST;
        for time in [Some(window_may_have_ended), key_expires, phase_expires].into_iter().flatten() {
            if time > at.now {
                next = next.min(time);
            }
        }
        next
    }

    fn join_queue(&self) -> Next {
        let name = self.breaker.name;
        let (code, cause) = match &self.outage.trigger {
            Some(trigger) => (code_to_show(trigger), "because its service keeps failing"),
            None => (Code::Maintenance.name(), "for maintenance"),
        };
        let message = format!("the circuit breaker `{name}` is open {cause}");
        Next::Write(vec![Entry::BreakerAwaited(BreakerHold {
            call: self.call,
            phase: self.phase,
            lane: self.lane(),
            breaker: name.to_owned(),
            report: FailureReport::internal(Class::Transient, code, message),
        })])
    }

    /// The breaker chooses its probes by their lanes. An attempt that cannot be repeated is its last choice.
    fn lane(&self) -> Lane {
        let HeldAttempt { at, phase, step, contract, .. } = *self;
        if !is_repeatable(contract, at.retries.policy(contract, phase), phase) {
            Lane::Fragile
        } else if step.attempts(phase).last.is_some() {
            Lane::Failed
        } else {
            Lane::Fresh
        }
    }

    fn review(&self, delayed_since: Timestamp) -> Next {
        let (reason, class) = if self.phase == Phase::Undo {
            (Reason::UndoFailed, Class::Transient)
        } else if self.step.doubt.is_some() {
            (Reason::UnknownOutcome, Class::Unknown)
        } else {
            (Reason::ForwardExhausted, Class::Transient)
        };
        let name = self.breaker.name;
        let message = format!("the call has waited at the circuit breaker `{name}` since {delayed_since}");
        let mut review = self.at.review(Some(self.call), reason, Code::BreakerOpen.report(class, message));
        // Earlier releases have promised that this review waits for a decision, so their operators do the run's work by
        // hand without taking it.
        if self.at.retries.version() >= Defaults::V1
            && let Next::Write(entries) = &mut review
        {
            entries.insert(0, Entry::BreakerOverdue(self.call));
        }
        review
    }
}

/// A waiting call shows the code of the failure that has opened the breaker, so that operators see one cause. A reserved
/// code would make the call seem to have that problem itself.
fn code_to_show(trigger: &Trigger) -> &str {
    match trigger.code.as_deref() {
        Some(code) if !Code::named(code).is_some_and(Code::is_reserved) => code,
        _ => Code::BreakerOpen.name(),
    }
}
