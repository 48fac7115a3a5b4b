//! Circuit breakers as inputs of a decision.
//!
//! A breaker only delays attempts that the other rules allow, and keeps failures from using up a retry policy. Those
//! rules are applied again after the wait, so a breaker never makes an unsafe attempt possible.

use super::key_expiry::next_expiry;
use super::outcome::{Outcome, policy};
use super::takeover::after_lost_request;
use super::undo::undo_expiry;
use super::{Next, Situation};
use crate::contract::{Breaker, Class, OnUnknown, Retry, StepContract};
use crate::exchange::{BLOB_STORE_FAILED, FailureReport, KEY_MISMATCH, KEY_REUSED, UNRECORDABLE};
use crate::journal::{BreakerHold, BreakerPass, BreakerWait, Entry, Phase, Reason, Run, StepState};
use crate::outage::{Demand, Lane, Outage};
use crate::run::{CallNumber, Timestamp};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The code of the review of a call that has waited for its breaker's `max_wait`.
pub const BREAKER_OPEN: &str = "breaker_open";

/// The code of a call that waits only because an operator has opened its breaker.
pub const MAINTENANCE: &str = "maintenance";

/// A step whose breaker is not closed.
#[derive(Debug, Clone)]
pub struct OpenBreaker {
    /// The name of the step.
    pub step: &'static str,
    /// Its breaker.
    pub breaker: Breaker,
    /// The breaker's state, as the worker knows it.
    pub outage: Arc<Outage>,
}

/// Returns whether the service has answered an attempt or has failed, or `None` if the outcome shows neither.
pub fn verdict(outcome: &Outcome) -> Option<Result<(), &FailureReport>> {
    match outcome {
        Outcome::Failed(report, _) | Outcome::Deferred(report, ..) => match report.code.as_deref() {
            Some(BLOB_STORE_FAILED | KEY_MISMATCH | KEY_REUSED | UNRECORDABLE | "panicked") => None,
            // A service that throttles its clients is up, and sets the pace itself.
            Some("http_429") if matches!(outcome, Outcome::Deferred(..)) => None,
            _ if report.class == Class::Refused => Some(Ok(())),
            _ => Some(Err(report)),
        },
        Outcome::Done(_) | Outcome::Found(_) | Outcome::Undone => Some(Ok(())),
        Outcome::Interrupted => None,
    }
}

/// An attempt for which [`verdict`] has found a failure of the service.
#[derive(Debug, Clone, Copy)]
pub struct ServiceFailure {
    /// The breaker of its step.
    pub breaker: Breaker,
    /// Whether the breaker is still closed after this failure.
    pub is_closed: bool,
    /// The time of the failure.
    pub at: Timestamp,
}

impl ServiceFailure {
    /// Keeps the failure that `entry` records from counting against its retry policy if it is part of an outage.
    ///
    /// An outage may affect too few calls to open the breaker, so an undo also keeps its last attempt until `max_wait`.
    pub fn excuse(self, run: &Run, contract: &StepContract, entry: Entry, jitter: f64) -> Entry {
        let Entry::AttemptFailed { call, phase, report, error, again_in } = entry else { return entry };
        let (policy, Breaker { probe_interval, max_wait, .. }) = (policy(contract, phase), self.breaker);
        let backoff = policy.delay(run.step(call).map_or(0, |step| step.attempts(phase).failed) + 1, jitter);
        let waited = self.at.since(run.delayed_since(call).unwrap_or(self.at));
        let delay = match phase {
            _ if report.class == Class::Unknown && !is_repeatable(contract, policy, phase) => None,
            _ if !self.is_closed => Some(backoff),
            Phase::Undo if again_in.is_none() && waited < max_wait => Some(backoff.max(probe_interval).max(waited / 8)),
            _ => None,
        };
        match delay {
            Some(again_in) => Entry::AttemptDeferred { call, phase, report, error, again_in },
            None => Entry::AttemptFailed { call, phase, report, error, again_in },
        }
    }
}

/// Returns the decision for an attempt that is due, unless its breaker is closed or has given it a pass.
pub(super) fn hold_back(at: &Situation<'_>, call: CallNumber, phase: Phase, step: &StepState) -> Option<Next> {
    let OpenBreaker { breaker, outage, .. } = at.permits.open_breaker(&step.step)?;
    let (name, contract) = (breaker.name, at.definition.step(&step.step)?);
    let wait = at.run.breaker_wait(call).filter(|wait| wait.hold.phase == phase && wait.hold.breaker == name);
    let join_queue = || {
        let lane = lane(at, phase, step, contract);
        let hold = BreakerHold { call, phase, lane, breaker: name.to_owned(), report: reason(name, outage) };
        Some(Next::Write(vec![Entry::BreakerAwaited(hold)]))
    };
    let joined = match wait.map(|wait| (wait.pass, wait.at)) {
        Some((Some(issued), _)) if outage.is_current(issued) => return None,
        Some((None, joined)) => joined,
        _ => return join_queue(),
    };
    let since = at.run.delayed_since(call).unwrap_or(at.now).max(outage.since);
    // An operator knows about a maintenance window.
    let mut overdue = outage.window(since).unwrap_or(since).plus(at.retries.max_wait(*breaker));
    // A run that was paused or had no worker at that time could not probe, so the service may have recovered long ago.
    if [&step.forward, &step.check, &step.undo].iter().all(|attempts| attempts.again <= Some(overdue)) {
        if joined > overdue {
            overdue = joined.plus(breaker.probe_interval + breaker.max_probe_interval());
        } else if at.now.since(overdue) > breaker.probe_interval {
            return join_queue();
        }
    }
    // The wait also holds up the undos that follow. A person needs time to act before one of them expires.
    if (phase == Phase::Undo || !at.run.goes_forward(call))
        && let Some((expiry, _)) = at.next_undo_expiry()
    {
        overdue = overdue.min(expiry.minus(expiry.since(since) / 4));
    }
    // At each of these times, the attempt may stop being allowed, or a window may turn out to have ended early.
    let expiries = [
        Some(at.now.plus(breaker.max_wait)),
        next_expiry(at, call, step, contract),
        undo_expiry(step, contract).filter(|_| phase == Phase::Undo),
        contract
            .within
            .filter(|_| phase == Phase::Forward && !step.is_queued())
            .map(|within| step.intended.plus(within)),
    ];
    let until = expiries.into_iter().flatten().filter(|expiry| *expiry > at.now).fold(overdue, Timestamp::min);
    let review = || {
        let (reason, class) = match phase {
            Phase::Undo => (Reason::UndoFailed, Class::Transient),
            _ if step.doubt.is_some() => (Reason::UnknownOutcome, Class::Unknown),
            _ => (Reason::ForwardExhausted, Class::Transient),
        };
        let message = format!("the call has waited at the circuit breaker `{name}` since {since}");
        at.review(Some(call), reason, FailureReport::internal(class, BREAKER_OPEN, message))
    };
    Some(at.not_before(Some(until), || after_lost_request(at, call, review)))
}

fn reason(name: &str, outage: &Outage) -> FailureReport {
    let (code, cause) = match &outage.trigger {
        Some(trigger) => (trigger.code.as_deref().unwrap_or(BREAKER_OPEN), "because its service keeps failing"),
        None => (MAINTENANCE, "for maintenance"),
    };
    FailureReport::internal(Class::Transient, code, format!("the circuit breaker `{name}` is open {cause}"))
}

fn lane(at: &Situation<'_>, phase: Phase, step: &StepState, contract: &StepContract) -> Lane {
    if !is_repeatable(contract, at.retries.policy(contract, phase), phase) {
        Lane::Fragile
    } else if step.attempts(phase).last.is_some() {
        Lane::Failed
    } else {
        Lane::Fresh
    }
}

/// Returns whether an attempt with an unknown outcome can be repeated any number of times.
fn is_repeatable(step: &StepContract, policy: Retry, phase: Phase) -> bool {
    let is_harmless = phase == Phase::Check || step.is_read_only() || step.is_transactional();
    // The author may have allowed only one attempt because a second one could do harm.
    is_harmless
        || policy.times > 1 && (phase == Phase::Undo || step.unknown == OnUnknown::Resolve && step.may_be_sent_again())
}

/// Returns the calls that could use a pass now.
fn waiting(run: &Run) -> impl Iterator<Item = &BreakerWait> {
    run.breaker_waits().filter(|wait| wait.pass.is_none() && run.open_review().is_none() && run.paused().is_none())
}

/// Returns the places that the run needs in the queues of breakers: the breaker's name, the calls, and the time at
/// which the first of them started to wait.
pub fn demands(run: &Run) -> Vec<(&str, Demand, Timestamp)> {
    let mut places = BTreeMap::new();
    for BreakerWait { hold, at, .. } in waiting(run) {
        let first = (hold.breaker.as_str(), Demand { calls: 0, lane: hold.lane }, *at);
        let (_, demand, since) = places.entry((&hold.breaker, hold.lane)).or_insert(first);
        (demand.calls, *since) = (demand.calls + 1, *at.min(since));
    }
    places.into_values().collect()
}

/// Returns the entry that gives the passes in an inbox item to the calls that have waited longest.
pub(super) fn take_passes(at: &Situation<'_>, item: u64, breaker: &str, passes: Demand, issued: Timestamp) -> Entry {
    let matching = waiting(at.run).filter(|wait| wait.hold.breaker == breaker && wait.hold.lane == passes.lane);
    let mut waits = Vec::from_iter(matching.map(|wait| (wait.at, wait.hold.call)));
    waits.sort_unstable();
    match Vec::from_iter(waits.into_iter().take(passes.calls as usize).map(|(_, call)| call)) {
        calls if calls.is_empty() => {
            Entry::Dismissed { item, why: format!("no call waits at the breaker `{breaker}`") }
        }
        calls => Entry::BreakerPassed(BreakerPass { item, calls, issued }),
    }
}
