//! Attempts that the journal shows as started, but that the worker did not send.

use crate::harness::with_one_worker;
use crate::registry::{Fault, here};
use crate::steps::*;
use saga_core::store::{Refused, Store, StoreFuture, Write, Written};
use saga_core::{OutcomeOrReview, RunOutcome, Saga, Signal, StepCx, saga, signal, step};
use saga_faults::intercept::{Interceptor, unavailable};
use saga_faults::wait_until;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

pub(crate) const FAULTS: &[Fault] = &[Fault {
    number: 96,
    source: "Found while testing this engine",
    symptom: "A worker records the intent to send a step, and the store delays that write until the lease has expired. \
              A review opens for a request that was never sent.",
    behaviour: "The worker remembers which attempts it did not send. When it claims the run again, it records them as \
                unsent, and sends the step without a review.",
    tests: &[here![
        unsent_step_is_sent_later_without_a_review,
        attempt_of_another_worker_is_not_recorded_as_unsent,
        attempt_with_a_retried_write_is_not_recorded_as_unsent,
    ]],
    needs: None,
}];

/// Is sent at most once. A lost response would open a review.
#[step(irreversible, not_idempotent, unknown = review, timeout = "20s")]
pub async fn announce(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("announce", cx.key(), 1).await
}

#[saga(version = 1, owner = "support")]
pub async fn announcing(cx: &mut Saga) -> Result<u64, Failed> {
    Ok(announce(cx).await?.into_inner())
}

/// Delays the response to the first intent until the lease has expired, and fails renewals in the meantime.
#[derive(Default)]
struct SlowIntent(AtomicU32);

impl Interceptor for SlowIntent {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        let is_held = name == "renew" && self.0.load(Ordering::SeqCst) == 1;
        Box::pin(std::future::ready(if is_held { unavailable() } else { Ok(()) }))
    }

    fn commit<'a>(
        &'a self,
        store: &'a dyn Store,
        writes: Vec<Write>,
    ) -> StoreFuture<'a, Vec<Result<Written, Refused>>> {
        let is_intent = |write: &Write| matches!(write, Write::Append(append) if append.entries.iter().any(|entry| entry.kind == "step_intended"));
        let is_first =
            writes.iter().any(is_intent) && self.0.compare_exchange(0, 1, Ordering::SeqCst, Ordering::SeqCst).is_ok();
        Box::pin(async move {
            let written = store.commit(writes).await;
            if is_first {
                tokio::time::sleep(Duration::from_millis(1_500)).await;
                self.0.store(2, Ordering::SeqCst);
            }
            written
        })
    }
}

/// Found while testing this engine.
#[test]
pub(crate) fn unsent_step_is_sent_later_without_a_review() {
    with_one_worker(|store, _| async move {
        let (remote, slow) = (FakeRemote::default(), Arc::new(SlowIntent::default()));
        let store = store.short_leases();
        let run = store.client().start(announcing()).await.unwrap();
        let _worker = store.clone().intercepted_by(&slow).worker(&remote, |builder| builder.saga::<announcing>()).await;
        assert_eq!(run.outcome_or_review().await.unwrap(), OutcomeOrReview::Outcome(RunOutcome::Completed(7)));
        assert_eq!((slow.0.load(Ordering::SeqCst), remote.count("announce")), (2, 1));
    });
}

/// A network partition that starts at the first commit. The state is 0 before the partition, and 1 while all requests
/// fail. The test ends the partition by setting the state to 2.
#[derive(Default)]
struct Partition(AtomicU32);

impl Interceptor for Partition {
    fn request<'a>(&'a self, _: &'static str) -> StoreFuture<'a, ()> {
        Box::pin(std::future::ready(if self.0.load(Ordering::SeqCst) == 1 { unavailable() } else { Ok(()) }))
    }

    fn commit<'a>(
        &'a self,
        store: &'a dyn Store,
        writes: Vec<Write>,
    ) -> StoreFuture<'a, Vec<Result<Written, Refused>>> {
        let is_first = self.0.compare_exchange(0, 1, Ordering::SeqCst, Ordering::SeqCst).is_ok();
        if is_first || self.0.load(Ordering::SeqCst) == 1 {
            Box::pin(async { unavailable() })
        } else {
            store.commit(writes)
        }
    }
}

/// Found while testing this engine.
#[test]
pub(crate) fn attempt_of_another_worker_is_not_recorded_as_unsent() {
    with_one_worker(|store, remote| async move {
        let (store, partition) = (store.short_leases(), Arc::new(Partition::default()));
        remote.script("announce", &[Act::Hang]);
        let run = store.client().start(announcing()).await.unwrap();
        let first = store.clone().intercepted_by(&partition);
        let _first = first.worker(&remote, |builder| builder.saga::<announcing>()).await;
        wait_until!(partition.0.load(Ordering::SeqCst) == 1);
        let second = store.worker(&remote, |builder| builder.saga::<announcing>()).await;
        wait_until!(remote.count("announce") == 1);
        second.kill();
        // The first worker gives up on its write when its own lease expires.
        tokio::time::sleep(store.settings.lease).await;
        partition.0.store(2, Ordering::SeqCst);
        let outcome = run.outcome_or_review().await.unwrap();
        assert_eq!(remote.count("announce"), 1, "{outcome:?}");
        assert!(!matches!(outcome, OutcomeOrReview::Outcome(_)), "{outcome:?}");
    });
}

#[derive(Debug, Clone, Serialize, Deserialize, Signal)]
pub struct Go(u32);

#[saga(version = 1, owner = "support")]
pub async fn announcing_on_signal(cx: &mut Saga) -> Result<u64, Failed> {
    let Go(_) = signal::<Go>(cx).forever().await;
    Ok(announce(cx).await?.into_inner())
}

/// Blocks commits until `is_open` is set, and fails every request while `is_cut_off` is set.
#[derive(Default)]
struct Gate {
    is_reached: AtomicBool,
    is_open: AtomicBool,
    is_cut_off: AtomicBool,
}

impl Interceptor for Gate {
    fn request<'a>(&'a self, _: &'static str) -> StoreFuture<'a, ()> {
        Box::pin(std::future::ready(if self.is_cut_off.load(Ordering::SeqCst) { unavailable() } else { Ok(()) }))
    }

    fn commit<'a>(
        &'a self,
        store: &'a dyn Store,
        writes: Vec<Write>,
    ) -> StoreFuture<'a, Vec<Result<Written, Refused>>> {
        Box::pin(async move {
            self.is_reached.store(true, Ordering::SeqCst);
            wait_until!(self.is_open.load(Ordering::SeqCst));
            store.commit(writes).await
        })
    }
}

/// Found while testing this engine.
#[test]
pub(crate) fn attempt_with_a_retried_write_is_not_recorded_as_unsent() {
    with_one_worker(|store, remote| async move {
        let (store, gate) = (store.short_leases(), Arc::new(Gate::default()));
        remote.script("announce", &[Act::Hang]);
        let run = store.client().start(announcing_on_signal()).await.unwrap();
        run.send(Go(1)).await.unwrap();
        let gated = store.clone().intercepted_by(&gate);
        let _worker = gated.worker(&remote, |builder| builder.saga::<announcing_on_signal>()).await;
        // The store refuses the write that starts the attempt, because the inbox has changed. The worker writes it
        // again.
        wait_until!(gate.is_reached.load(Ordering::SeqCst));
        run.send(Go(2)).await.unwrap();
        gate.is_open.store(true, Ordering::SeqCst);
        wait_until!(remote.count("announce") == 1);
        // The worker loses its lease during the attempt, and claims the run again.
        gate.is_cut_off.store(true, Ordering::SeqCst);
        tokio::time::sleep(store.settings.lease * 2).await;
        gate.is_cut_off.store(false, Ordering::SeqCst);
        let outcome = run.outcome_or_review().await.unwrap();
        assert_eq!(remote.count("announce"), 1, "{outcome:?}");
        assert!(!matches!(outcome, OutcomeOrReview::Outcome(_)), "{outcome:?}");
    });
}
