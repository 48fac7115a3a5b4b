//! A run's due and in-flight attempts. Branches can have several at once.

use crate::authoring::step::AttemptEnd;
use crate::authoring::step_table::AttemptFuture;
use crate::authoring::{CancelFlag, StoreFailure};
use crate::runtime::leases::HeldLease;
use crate::telemetry::blocked_threads::StepPolls;
use crate::telemetry::spans::AttemptSpans;
use saga_model::contract::StepContract;
use saga_model::decide::{AttemptStart, CRASH_LIMIT};
use saga_model::journal::Phase;
use saga_model::run::{CallNumber, RunId, Timestamp};
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

/// The most outcomes recorded at once. They must fit into one append, including the first append after a reload.
const MAX_OUTCOMES: usize = 128;

#[derive(Default)]
pub(super) struct Attempts {
    /// Attempts whose start entry is in the journal buffer. They are all sent after the next commit.
    pub(super) due: Vec<AttemptStart>,
    in_flight: Vec<InFlight>,
    /// A reusable buffer for [`Attempts::busy`].
    busy: Vec<CallNumber>,
}

pub(super) struct AttemptInfo {
    pub(super) call: CallNumber,
    pub(super) phase: Phase,
    pub(super) contract: &'static StepContract,
    /// The start time on the store's clock.
    pub(super) started_at: Timestamp,
    pub(super) failures: StoreFailures,
    pub(super) spans: AttemptSpans,
}

pub(super) struct InFlight {
    pub(super) info: AttemptInfo,
    pub(super) cancelled: Arc<CancelFlag>,
    pub(super) future: AttemptFuture,
}

impl Attempts {
    pub(super) fn has_any(&self) -> bool {
        !self.due.is_empty() || !self.in_flight.is_empty()
    }

    pub(super) fn is_due(&self, call: CallNumber) -> bool {
        self.due.iter().any(|start| start.call == call)
    }

    pub(super) fn is_in_flight(&self, call: CallNumber) -> bool {
        self.in_flight.iter().any(|attempt| attempt.info.call == call)
    }

    pub(super) fn has_transaction(&self) -> bool {
        self.in_flight.iter().any(|attempt| attempt.info.contract.is_transactional())
    }

    /// Returns the sorted calls that have an attempt due or in flight.
    pub(super) fn busy(&mut self) -> &[CallNumber] {
        self.busy.clear();
        let in_flight = self.in_flight.iter().map(|attempt| attempt.info.call);
        self.busy.extend(self.due.iter().map(|start| start.call).chain(in_flight));
        self.busy.sort_unstable();
        &self.busy
    }

    pub(super) fn add_in_flight(&mut self, attempt: InFlight) {
        // Most runs have only one attempt at a time.
        if self.in_flight.is_empty() {
            self.in_flight.reserve_exact(1);
        }
        self.in_flight.push(attempt);
    }

    /// Signals cancellation to steps and checks, but not to undos.
    pub(super) fn signal_cancel(&self) {
        let forward = self.in_flight.iter().filter(|attempt| attempt.info.phase != Phase::Undo);
        forward.for_each(|attempt| attempt.cancelled.set());
    }

    /// Signals cancellation to the step attempts of the `lost` calls. Removes and returns those not sent yet.
    pub(super) fn withdraw(&mut self, lost: &[CallNumber]) -> Vec<AttemptStart> {
        let is_lost = |call: CallNumber, phase: Phase| phase == Phase::Forward && lost.contains(&call);
        let in_flight = self.in_flight.iter().filter(|attempt| is_lost(attempt.info.call, attempt.info.phase));
        in_flight.for_each(|attempt| attempt.cancelled.set());
        self.due.extract_if(.., |start| is_lost(start.call, start.phase)).collect()
    }

    /// Drops all in-flight attempts.
    pub(super) fn interrupt(&mut self) -> Vec<AttemptInfo> {
        self.in_flight.drain(..).map(|attempt| attempt.info).collect()
    }

    /// Waits until an attempt ends. Returns up to [`MAX_OUTCOMES`] ended attempts, in the order of their starts.
    ///
    /// With `only_transactions`, it polls only transactional attempts. Use that when the next append is full.
    ///
    /// Returns `None` if the lease has expired, without polling any attempt: the process may have been stalled.
    pub(super) async fn any_ended(
        &mut self,
        lease: &HeldLease,
        polls: &StepPolls,
        run: RunId,
        only_transactions: bool,
    ) -> Option<Vec<(AttemptInfo, AttemptEnd)>> {
        std::future::poll_fn(|context| {
            if !lease.may_act() {
                return Poll::Ready(None);
            }
            let mut ended = Vec::new();
            let mut index = 0;
            while index < self.in_flight.len() && ended.len() < MAX_OUTCOMES {
                let InFlight { info, future, .. } = &mut self.in_flight[index];
                if only_transactions && !info.contract.is_transactional() {
                    index += 1;
                    continue;
                }
                match polls.track(run, info.contract.name, || future.as_mut().poll(context)) {
                    Poll::Ready(result) => ended.push((self.in_flight.remove(index).info, result)),
                    Poll::Pending => index += 1,
                }
            }
            if ended.is_empty() { Poll::Pending } else { Poll::Ready(Some(ended)) }
        })
        .await
    }
}

#[derive(Clone, Copy, Default)]
pub(super) struct StoreFailures {
    before: u16,
    within: u16,
}

impl StoreFailures {
    const MAX_BACKOFF: Duration = Duration::from_secs(2);

    /// Counts a failure. Returns `false` after so many mid-transaction failures that the step is the likely cause.
    pub(super) fn add(&mut self, when: StoreFailure) -> bool {
        let count = match when {
            StoreFailure::Before => &mut self.before,
            StoreFailure::Within => &mut self.within,
        };
        *count = count.saturating_add(1);
        u32::from(self.within) < CRASH_LIMIT
    }

    pub(super) fn backoff(self) -> Duration {
        match u32::from(self.before) + u32::from(self.within) {
            0 => Duration::ZERO,
            count => (Duration::from_millis(50) * 2_u32.pow(count.min(8))).min(Self::MAX_BACKOFF),
        }
    }
}
