//! Requests in flight: requests that got no answer, and so may still take effect.
//!
//! A charge times out, or its worker is killed. The request may still be in a proxy's queue, or in progress at the
//! service. A check would then miss its effect, and an undo could overtake it. Two times say how long to wait:
//!
//! - The **end of the lease**, if the run was taken over early from a dead worker. Until then, that worker's request
//!   may still reach the service. See [`Run::request_may_arrive_until`].
//! - The **quiet time**, for every unanswered request. It adds the step's timeout and its `settle` window. After it,
//!   the request has either had its effect or never will. See [`RequestsInFlight::quiet_time`].
//!
//! The quiet time is never the earlier one. Both are kept, because some work has to wait only for the end of the lease.

use super::Run;
use super::by_phase::ByPhase;
use crate::contract::{Class, Idempotency, QuietPeriod, StepContract};
use crate::definition::Definition;
use crate::journal::entries::Phase;
use crate::key::Conflict;
use crate::run::{CallNumber, Timestamp};

/// The requests of one call that may still arrive. Time passing removes nothing: the queries return times instead.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct RequestsInFlight {
    /// The latest unanswered attempt of the step, and of its undo. A check has none, because it has no effect.
    pub(crate) unanswered: ByPhase<Option<UnansweredAttempt>>,
    /// The latest end of a lease that a takeover cut short during an attempt of each phase.
    pub(crate) lost_lease_end: ByPhase<Option<Timestamp>>,
    /// Whether a check has found the step's request pending. Unlike `check.look`, this outlasts a retry of the step.
    pub(crate) is_found_pending: bool,
}

/// An attempt whose outcome is unknown, so that its request may still be in progress.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct UnansweredAttempt {
    /// The last time at which the attempt is known to have run: its end or, if its worker was lost, its start.
    pub(crate) last_seen: Timestamp,
    /// The time at which the journal recorded the unknown outcome.
    pub(crate) recorded: Timestamp,
}

impl UnansweredAttempt {
    /// Returns an attempt that was still in progress when its unknown outcome was recorded, such as one that timed out.
    pub(crate) fn seen_at(time: Timestamp) -> UnansweredAttempt {
        UnansweredAttempt { last_seen: time, recorded: time }
    }
}

impl RequestsInFlight {
    /// Returns the time until which the unanswered requests of this phase can take effect, if there are any.
    ///
    /// The timeout counts from the last sign of the request, which is never before its start. For example, an attempt
    /// that timed out after 30 seconds was still running then, so its request gets another 30 seconds.
    fn quiet_time(&self, phase: Phase, period: QuietPeriod) -> Option<Timestamp> {
        let attempt = self.unanswered[phase]?;
        // A worker that stalls can send its request at any time until its lease ends.
        let given_up = match self.lost_lease_end[phase] {
            Some(lease_end) => lease_end.max(attempt.recorded),
            None => attempt.recorded,
        };
        let finished = given_up.max(attempt.last_seen.plus(period.timeout));
        Some(finished.plus(period.settle))
    }

    fn unanswered_phases(&self) -> impl Iterator<Item = Phase> {
        [Phase::Forward, Phase::Undo].into_iter().filter(|phase| self.unanswered[*phase].is_some())
    }
}

/// Unanswered requests, and their quiet times.
impl Run {
    fn in_flight(&self, call: CallNumber) -> Option<&RequestsInFlight> {
        self.record(call).in_flight.as_deref()
    }

    /// Returns whether the step's effect may or may not exist.
    #[doc(hidden)]
    pub fn is_in_doubt(&self, call: CallNumber) -> bool {
        self.step(call).is_some_and(|step| step.doubt.is_some())
    }

    /// Returns whether a `no_undo` step has returned an error although its effect may exist.
    #[doc(hidden)]
    pub fn has_failed_in_doubt(&self, call: CallNumber) -> bool {
        self.record(call).has_failed_in_doubt
    }

    /// Returns the steps and undos that have had an unanswered attempt.
    #[doc(hidden)]
    pub fn unanswered(&self) -> impl Iterator<Item = (CallNumber, Phase)> {
        let calls = self.optional().calls.in_flight().filter_map(|call| Some((call, self.in_flight(call)?)));
        calls.flat_map(|(call, requests)| requests.unanswered_phases().map(move |phase| (call, phase)))
    }

    /// Returns the quiet time of a step or of its undo, or `None` if every attempt was answered.
    pub(crate) fn quiet_time(&self, call: CallNumber, phase: Phase, period: QuietPeriod) -> Option<Timestamp> {
        self.in_flight(call)?.quiet_time(phase, period)
    }

    /// Returns the later of the quiet times of a step and of its undo, whatever has been concluded about the step
    /// since.
    #[doc(hidden)]
    pub fn unanswered_until(&self, call: CallNumber, period: QuietPeriod) -> Option<Timestamp> {
        self.quiet_time(call, Phase::Forward, period).max(self.quiet_time(call, Phase::Undo, period))
    }

    /// Returns the time until which a request can change the unknown outcome of a step or of its undo.
    #[doc(hidden)]
    pub fn in_progress_until(&self, call: CallNumber, period: QuietPeriod) -> Option<Timestamp> {
        let step = self.step(call)?;
        if step.undone.is_some() {
            None
        } else if step.doubt.is_some() {
            self.unanswered_until(call, period)
        } else {
            self.quiet_time(call, Phase::Undo, period)
        }
    }
}

/// Requests of a dead worker, whose run was taken over before its lease had ended.
impl Run {
    /// Returns the time until which a lost worker's request for this step may still reach the remote service.
    #[doc(hidden)]
    pub fn request_may_arrive_until(&self, call: CallNumber) -> Option<Timestamp> {
        // The effect of a transactional step commits only together with its entry, so it cannot arrive late.
        if self.step(call)?.transactional {
            return None;
        }
        self.lost_lease_end(call, Phase::Forward)
    }

    /// Returns the end of the latest lease that was cut short during an attempt in this phase of the call.
    pub(crate) fn lost_lease_end(&self, call: CallNumber, phase: Phase) -> Option<Timestamp> {
        self.in_flight(call)?.lost_lease_end[phase]
    }

    /// Returns whether any call has such a lease.
    pub(crate) fn has_takeovers(&self) -> bool {
        self.index.has_takeovers
    }
}

/// Requests that the service says it is still working on. Such a request is slower than its timeout says, so no quiet
/// time can be trusted.
impl Run {
    /// Returns whether the service has answered "in progress", for example with a 409, and given no result since.
    #[doc(hidden)]
    pub fn is_reported_in_progress(&self, call: CallNumber) -> bool {
        let Some((last_failure, _)) = self.step(call).and_then(|step| step.forward.last.as_deref()) else {
            return false;
        };
        self.is_in_doubt(call) && self.is_in_progress_after(call, last_failure.class)
    }

    /// Returns whether the request is reported as in progress once the step has failed with this class. That failure
    /// need not be recorded yet.
    pub(crate) fn is_in_progress_after(&self, call: CallNumber, class: Class) -> bool {
        let is_in_doubt = match class {
            Class::Unknown => true,
            Class::Transient => self.is_in_doubt(call),
            Class::Refused => return false,
        };
        is_in_doubt && self.key_forms(call, Phase::Forward).conflict == Some(Conflict::InProgress)
    }

    /// Like [`Run::is_reported_in_progress`], but also if the step's check has answered `Pending`. That answer holds
    /// until the doubt ends, a retry is refused, or a later check answers `CannotTell`.
    #[doc(hidden)]
    pub fn is_still_pending(&self, call: CallNumber) -> bool {
        let is_found_pending = self.in_flight(call).is_some_and(|requests| requests.is_found_pending);
        self.is_reported_in_progress(call) || (self.is_in_doubt(call) && is_found_pending)
    }
}

/// Requests that can overwrite later work. For example, "set the plan to gold" times out and is retried, the next run
/// sets the plan to silver, and only then does the first request arrive.
impl Run {
    /// Returns the quiet time of a step or of its undo, unless its unanswered requests can no longer change anything.
    pub(crate) fn late_arrival(&self, call: CallNumber, phase: Phase, contract: &StepContract) -> Option<Timestamp> {
        let step = self.step(call)?;
        let is_harmless = if phase == Phase::Undo {
            // The service drops a late undo as a duplicate of the one that it has answered.
            contract.idempotency == Idempotency::ByKey
        } else {
            // A retry without a key can succeed while the first request is still on its way. For any other completed
            // step, the service drops that request as a duplicate, or it is the one whose effect was confirmed.
            let is_retried_without_key = contract.idempotency == Idempotency::Idempotent && step.forward.started > 1;
            contract.is_read_only() || (step.output().is_some() && !is_retried_without_key)
        };
        if is_harmless { None } else { self.quiet_time(call, phase, QuietPeriod::of(contract)) }
    }

    /// Returns the calls with an unanswered request that can overwrite later work, each with its quiet time.
    #[doc(hidden)]
    pub fn late_arrivals(&self, definition: &Definition) -> impl Iterator<Item = (CallNumber, Timestamp)> {
        self.unanswered().filter_map(move |(call, phase)| {
            let contract = definition.step(&self.step(call)?.step)?;
            Some((call, self.late_arrival(call, phase, contract)?))
        })
    }

    /// Returns the latest of those times among the steps that have a result. An open step holds up only its own branch.
    #[doc(hidden)]
    pub fn last_late_arrival(&self, definition: &Definition) -> Option<Timestamp> {
        let is_settled = |call| self.step(call).is_some_and(|step| step.settled.is_some());
        self.late_arrivals(definition).filter(|(call, _)| is_settled(*call)).map(|(_, time)| time).max()
    }
}
