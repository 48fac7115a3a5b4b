//! A run's due and in-flight attempts. Branches can have several at once.
//!
//! The run's task polls its attempts itself. While they overlap, each has its own waker, so that the end of one among a
//! thousand branches polls only that one.

use crate::authoring::reporter::ReporterGuard;
use crate::authoring::step::AttemptEnd;
use crate::authoring::step_table::AttemptFuture;
use crate::authoring::{CancelFlag, StoreFailure};
use crate::key_forms::AttemptForms;
use crate::runtime::leases::HeldLease;
use crate::telemetry::blocked_threads::StepPolls;
use crate::telemetry::spans::AttemptSpans;
use crate::wakeups::Wakeups;
use saga_model::contract::StepContract;
use saga_model::decide::{AttemptStart, CRASH_LIMIT};
use saga_model::journal::Phase;
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_model::sorted::Sorted;
use saga_model::sparse::SparseMap;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

/// The most outcomes recorded at once. They must fit into one append, including the first append after a reload.
const MAX_OUTCOMES: usize = 128;

#[derive(Default)]
pub(super) struct Attempts {
    /// Attempts whose start entry is in the journal buffer. They are all sent after the next commit.
    due: Vec<AttemptStart>,
    /// The attempts in flight, numbered in the order of their starts. Each has a waker if `wakeups` is set.
    in_flight: SparseMap<usize, (InFlight, Option<Waker>)>,
    /// The number of the latest attempt.
    latest: usize,
    /// Set while attempts overlap. A lone attempt uses the waker of the run's task.
    wakeups: Option<Wakeups>,
    /// The number of transactional attempts in flight.
    transactions: usize,
    /// See [`Attempts::busy`].
    busy: Sorted<CallNumber>,
}

/// What the driver needs to record the outcome of an attempt.
pub(super) struct AttemptInfo {
    pub(super) call: CallNumber,
    pub(super) phase: Phase,
    pub(super) contract: &'static StepContract,
    /// The start time on the store's clock.
    pub(super) started_at: Timestamp,
    pub(super) failures: StoreFailures,
    pub(super) spans: AttemptSpans,
    pub(super) forms: Arc<AttemptForms>,
    pub(super) reporter: ReporterGuard,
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

    pub(super) fn has_due(&self) -> bool {
        !self.due.is_empty()
    }

    pub(super) fn is_due(&self, call: CallNumber) -> bool {
        self.due.iter().any(|start| start.call == call)
    }

    pub(super) fn is_in_flight(&self, call: CallNumber) -> bool {
        self.busy.contains(call) && !self.is_due(call)
    }

    pub(super) fn has_transaction(&self) -> bool {
        self.transactions > 0
    }

    /// Returns the sorted calls that have an attempt due or in flight.
    pub(super) fn busy(&self) -> &[CallNumber] {
        self.busy.as_slice()
    }

    pub(super) fn add_due(&mut self, start: AttemptStart) {
        self.busy.set(start.call, true);
        self.due.push(start);
    }

    /// Removes and returns the due attempts.
    pub(super) fn take_due(&mut self) -> Vec<AttemptStart> {
        let due = std::mem::take(&mut self.due);
        for start in due.iter().rev() {
            self.busy.set(start.call, false);
        }
        due
    }

    pub(super) fn add_in_flight(&mut self, attempt: InFlight) {
        if !self.in_flight.is_empty() {
            let wakeups = self.wakeups.get_or_insert_with(|| {
                // The lone attempt must be polled again, to give it a waker of its own.
                let wakeups = Wakeups::default();
                wakeups.mark(self.latest);
                wakeups
            });
            wakeups.mark(self.latest + 1);
        }
        self.latest += 1;
        self.busy.set(attempt.info.call, true);
        self.transactions += usize::from(attempt.info.contract.is_transactional());
        self.in_flight.insert(self.latest, (attempt, None));
    }

    fn in_flight(&self) -> impl Iterator<Item = &InFlight> {
        self.in_flight.values().map(|(attempt, _)| attempt)
    }

    /// Signals cancellation to steps and checks, but not to undos.
    pub(super) fn signal_cancel(&self) {
        for attempt in self.in_flight() {
            if attempt.info.phase != Phase::Undo {
                attempt.cancelled.set();
            }
        }
    }

    /// Signals cancellation to the step attempts of the sorted `lost` calls. Removes and returns those not sent yet.
    pub(super) fn withdraw(&mut self, lost: &[CallNumber]) -> Vec<AttemptStart> {
        let is_lost = |call: CallNumber, phase: Phase| phase == Phase::Forward && lost.binary_search(&call).is_ok();
        for attempt in self.in_flight() {
            if is_lost(attempt.info.call, attempt.info.phase) {
                attempt.cancelled.set();
            }
        }
        let unsent: Vec<_> = self.due.extract_if(.., |start| is_lost(start.call, start.phase)).collect();
        for start in &unsent {
            self.busy.set(start.call, false);
        }
        unsent
    }

    /// Drops all in-flight attempts. The due ones stay.
    pub(super) fn interrupt(&mut self) -> Vec<AttemptInfo> {
        let Attempts { due, in_flight, .. } = std::mem::take(self);
        for start in due {
            self.add_due(start);
        }
        in_flight.into_values().map(|(attempt, _)| attempt.info).collect()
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
            let ended = self.poll_woken(context.waker(), polls, run, only_transactions);
            if ended.is_empty() { Poll::Pending } else { Poll::Ready(Some(ended)) }
        })
        .await
    }

    fn poll_woken(
        &mut self,
        task: &Waker,
        polls: &StepPolls,
        run: RunId,
        only_transactions: bool,
    ) -> Vec<(AttemptInfo, AttemptEnd)> {
        if let Some(wakeups) = &self.wakeups {
            wakeups.register(task);
        }
        let mut ended = Vec::new();
        let mut first = 0;
        while ended.len() < MAX_OUTCOMES
            && let Some(number) = self.take_woken(first)
        {
            first = number + 1;
            let Some((InFlight { info, future, .. }, own_waker)) = self.in_flight.get_mut(number) else { continue };
            if only_transactions && !info.contract.is_transactional() {
                // Keep the wakeup, so that the attempt is polled after the commit.
                if let Some(wakeups) = &self.wakeups {
                    wakeups.mark(number);
                }
                continue;
            }
            let waker = match &self.wakeups {
                Some(wakeups) => &*own_waker.get_or_insert_with(|| wakeups.waker(number)),
                None => task,
            };
            let poll = || future.as_mut().poll(&mut Context::from_waker(waker));
            if let Poll::Ready(result) = polls.track(run, info.contract.name, poll) {
                // Most runs have one attempt at a time, and room for several results would be a large allocation.
                if ended.is_empty() {
                    ended.reserve_exact(1);
                }
                ended.extend(self.remove(number).map(|info| (info, result)));
            }
        }
        ended
    }

    /// Returns the lowest number of an attempt that is due for a poll, starting at `first`.
    fn take_woken(&self, first: usize) -> Option<usize> {
        match &self.wakeups {
            Some(wakeups) => wakeups.take_from(first),
            // A lone attempt is polled whenever the task is.
            None if first <= self.latest => Some(self.latest),
            None => None,
        }
    }

    fn remove(&mut self, number: usize) -> Option<AttemptInfo> {
        let (InFlight { info, .. }, _) = self.in_flight.remove(number)?;
        self.busy.set(info.call, false);
        self.transactions -= usize::from(info.contract.is_transactional());
        if self.in_flight.is_empty() {
            self.wakeups = None;
        }
        Some(info)
    }
}

/// How often the store has failed during one transactional attempt, which is then repeated.
#[derive(Clone, Copy, Default)]
pub(super) struct StoreFailures {
    /// The failures before the transaction began.
    before: u16,
    /// The failures within the transaction.
    within: u16,
}

impl StoreFailures {
    const MAX_BACKOFF: Duration = Duration::from_secs(2);

    pub(super) fn add(&mut self, when: StoreFailure) {
        let count = match when {
            StoreFailure::Before => &mut self.before,
            StoreFailure::Within => &mut self.within,
        };
        *count = count.saturating_add(1);
    }

    /// Returns whether so many transactions have broken off that the step is the likely cause.
    pub(super) fn are_caused_by_step(self) -> bool {
        u32::from(self.within) >= CRASH_LIMIT
    }

    pub(super) fn backoff(self) -> Duration {
        match u32::from(self.before) + u32::from(self.within) {
            0 => Duration::ZERO,
            count => (Duration::from_millis(50) * 2_u32.pow(count.min(8))).min(Self::MAX_BACKOFF),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::telemetry::spans::Fields;
    use saga_model::decide::Outcome;
    use std::sync::atomic::{AtomicUsize, Ordering};
    use tokio::sync::oneshot;

    static CONTRACT: StepContract = StepContract::read("ci-ab 003 0000 pay  shop");

    /// Adds an attempt that counts its polls, and ends when the returned sender is dropped.
    fn begin(attempts: &mut Attempts, call: u32, polls: &Arc<AtomicUsize>) -> oneshot::Sender<()> {
        let (call, phase, polls, (end, mut ended)) =
            (CallNumber(call), Phase::Forward, polls.clone(), oneshot::channel());
        let future = Box::pin(std::future::poll_fn(move |context| {
            polls.fetch_add(1, Ordering::Relaxed);
            std::pin::Pin::new(&mut ended).poll(context).map(|_| Ok(Outcome::Interrupted.into()))
        }));
        let spans = AttemptSpans::new("pay", AttemptStart { call, phase, attempt: 1 }, "key", true, Fields::All);
        let (started_at, failures) = (Timestamp(0), StoreFailures::default());
        let (forms, reporter) = Default::default();
        let info = AttemptInfo { call, phase, contract: &CONTRACT, started_at, failures, spans, forms, reporter };
        attempts.add_in_flight(InFlight { info, cancelled: Arc::default(), future });
        end
    }

    fn ended(attempts: &mut Attempts, only_transactions: bool) -> Vec<u32> {
        let ended = attempts.poll_woken(Waker::noop(), &StepPolls::default(), RunId::fresh(), only_transactions);
        ended.iter().map(|(info, _)| info.call.0).collect()
    }

    #[test]
    fn only_woken_attempts_are_polled() {
        let (mut attempts, polls) = (Attempts::default(), Arc::default());
        let mut ends = vec![begin(&mut attempts, 0, &polls)];
        assert!(ended(&mut attempts, false).is_empty(), "the first attempt is polled while it is alone");
        ends.extend((1..100).map(|call| begin(&mut attempts, call, &polls)));
        assert!(ended(&mut attempts, false).is_empty());
        while ends.pop().is_some() {
            polls.store(0, Ordering::Relaxed);
            assert_eq!(ended(&mut attempts, false), [ends.len() as u32]);
            assert_eq!((polls.load(Ordering::Relaxed), attempts.busy().len()), (1, ends.len()));
        }
    }

    #[test]
    fn woken_attempts_that_have_to_wait_end_later_in_the_order_of_their_starts() {
        let (mut attempts, polls) = (Attempts::default(), Arc::default());
        let ends: Vec<_> = (0..200).map(|call| begin(&mut attempts, call, &polls)).collect();
        assert!(ended(&mut attempts, false).is_empty());
        ends.into_iter().rev().for_each(drop);
        assert!(ended(&mut attempts, true).is_empty(), "none is transactional");
        assert_eq!(ended(&mut attempts, false), Vec::from_iter(0..MAX_OUTCOMES as u32));
        assert_eq!(ended(&mut attempts, false), Vec::from_iter(MAX_OUTCOMES as u32..200));
        assert!(!attempts.has_any());
    }
}
