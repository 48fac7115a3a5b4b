//! The attempts of a run: those that may begin, and those that go on, more than one where branches do.
//!
//! Decides in which order what they brought is recorded. Knows no journal.

use crate::authoring::step_table::AttemptResult;
use crate::authoring::{CancelFlag, StoreFailure};
use crate::runtime::leases::HeldLease;
use crate::telemetry::blocked_threads::StepPolls;
use crate::telemetry::spans::AttemptSpans;
use saga_model::contract::StepContract;
use saga_model::decide::{AttemptStart, CRASH_LIMIT};
use saga_model::exchange::DecodeError;
use saga_model::journal::Phase;
use saga_model::run::{CallNumber, RunId, Timestamp};
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

/// So many attempts are recorded at once: what they brought must fit into one append, and into the first after a reload.
const MOST_AT_ONCE: usize = 128;

/// What an attempt brought, or why its inputs could not be read.
pub(super) type AttemptEnd = Result<AttemptResult, DecodeError>;

/// The attempts of one run.
#[derive(Default)]
pub(super) struct Attempts {
    /// Their start is written: they begin when nothing more is to be written, all behind one commit.
    due: Vec<AttemptStart>,
    in_flight: Vec<InFlight>,
    /// The calls of both, in order, as the core is told.
    busy: Vec<CallNumber>,
}

/// Which attempt it is.
pub(super) struct AttemptInfo {
    pub(super) call: CallNumber,
    pub(super) phase: Phase,
    pub(super) contract: &'static StepContract,
    /// When it began, by the store's clock.
    pub(super) asked: Timestamp,
    pub(super) failures: StoreFailures,
    pub(super) spans: AttemptSpans,
}

/// An attempt that goes on.
pub(super) struct InFlight {
    pub(super) began: AttemptInfo,
    pub(super) cancelled: Arc<CancelFlag>,
    pub(super) performing: Pin<Box<dyn Future<Output = AttemptEnd> + Send>>,
}

impl Attempts {
    /// The start of this one is written.
    pub(super) fn schedule(&mut self, start: AttemptStart) {
        self.due.push(start);
    }

    /// Whether any is to begin.
    pub(super) fn has_due(&self) -> bool {
        !self.due.is_empty()
    }

    /// Whether there are any, under way or to begin.
    pub(super) fn has_any(&self) -> bool {
        self.has_due() || !self.in_flight.is_empty()
    }

    pub(super) fn is_due(&self, call: CallNumber) -> bool {
        self.due.iter().any(|start| start.call == call)
    }

    pub(super) fn is_in_flight(&self, call: CallNumber) -> bool {
        self.in_flight.iter().any(|attempt| attempt.began.call == call)
    }

    pub(super) fn has_a_transaction(&self) -> bool {
        self.in_flight.iter().any(|attempt| attempt.began.contract.is_transactional())
    }

    pub(super) fn take_due(&mut self) -> Vec<AttemptStart> {
        std::mem::take(&mut self.due)
    }

    /// What was to begin will not: memory and store differ.
    pub(super) fn forget_due(&mut self) {
        self.due.clear();
    }

    /// The calls that have an attempt, in order.
    pub(super) fn busy(&mut self) -> &[CallNumber] {
        self.busy.clear();
        let begun = self.in_flight.iter().map(|attempt| attempt.began.call);
        self.busy.extend(self.due.iter().map(|start| start.call).chain(begun));
        self.busy.sort_unstable();
        &self.busy
    }

    pub(super) fn began(&mut self, attempt: InFlight) {
        // Most runs have one at a time.
        if self.in_flight.is_empty() {
            self.in_flight.reserve_exact(1);
        }
        self.in_flight.push(attempt);
    }

    /// Tells steps and checks that the run is being cancelled. An undo goes on.
    pub(super) fn signal_cancel(&self) {
        let forward = self.in_flight.iter().filter(|attempt| attempt.began.phase != Phase::Undo);
        forward.for_each(|attempt| attempt.cancelled.set());
    }

    /// Tells the steps of these calls that nobody wants their outcome any more. Returns those that were not sent yet, and never will be.
    pub(super) fn withdraw(&mut self, lost: &[CallNumber]) -> Vec<AttemptStart> {
        let is_lost = |call: CallNumber, phase: Phase| phase == Phase::Forward && lost.contains(&call);
        let in_flight = self.in_flight.iter().filter(|attempt| is_lost(attempt.began.call, attempt.began.phase));
        in_flight.for_each(|attempt| attempt.cancelled.set());
        self.due.extract_if(.., |start| is_lost(start.call, start.phase)).collect()
    }

    /// Gives up all that goes on.
    pub(super) fn interrupt(&mut self) -> Vec<AttemptInfo> {
        self.in_flight.drain(..).map(|attempt| attempt.began).collect()
    }

    /// Waits until one of them ends: that one and others that have ended by then, in the order in which they began, and what
    /// each brought. Those beyond [`MOST_AT_ONCE`] are found when the first are recorded. With `only_transactions`, the other
    /// attempts are not polled: no more outcomes fit into the next append.
    ///
    /// `None` if the lease is over: a process that stood still must not go on with its attempts, not even for one poll.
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
            while index < self.in_flight.len() && ended.len() < MOST_AT_ONCE {
                let InFlight { began, performing, .. } = &mut self.in_flight[index];
                if only_transactions && !began.contract.is_transactional() {
                    index += 1;
                    continue;
                }
                match polls.track(run, began.contract.name, || performing.as_mut().poll(context)) {
                    Poll::Ready(brought) => ended.push((self.in_flight.remove(index).began, brought)),
                    Poll::Pending => index += 1,
                }
            }
            if ended.is_empty() { Poll::Pending } else { Poll::Ready(Some(ended)) }
        })
        .await
    }
}

/// How often the store failed under one attempt.
#[derive(Clone, Copy, Default)]
pub(super) struct StoreFailures {
    before: u16,
    within: u16,
}

impl StoreFailures {
    /// The longest time between two tries.
    const LONGEST: Duration = Duration::from_secs(2);

    /// One more. `false` if that is the step's own doing after all: whenever it is made, the store fails in the middle of it.
    pub(super) fn add(&mut self, when: StoreFailure) -> bool {
        let count = match when {
            StoreFailure::Before => &mut self.before,
            StoreFailure::Within => &mut self.within,
        };
        *count = count.saturating_add(1);
        u32::from(self.within) < CRASH_LIMIT
    }

    /// Before the attempt is made again.
    pub(super) fn pause(self) -> Duration {
        match u32::from(self.before) + u32::from(self.within) {
            0 => Duration::ZERO,
            times => (Duration::from_millis(50) * 2_u32.pow(times.min(8))).min(Self::LONGEST),
        }
    }
}
