//! Compensation after a cancellation, and work that completes after the unwind has started.

use crate::harness::{TestStore, inspect, on_all_stores, row, until, until_sent, until_state, with_one_worker};
use crate::registry::{Fault, here};
use crate::steps::*;
use saga_core::decide::Command;
use saga_core::store::{InboxKind, InboxPost, Store, Write};
use saga_core::time::seconds;
use saga_core::{
    CancelResult, EngineBuilder, RunOutcome, Saga, Signal, StepCx, StepError, UndoCx, all, join, saga, signal, step,
};
use saga_faults::intercept::{CommitFuture, Interceptor};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

pub(crate) const FAULTS: &[Fault] = &[
    Fault {
        number: 1,
        source: "temporalio/sdk-java#305",
        symptom: "A run is cancelled halfway. Its undos are called, but none of them executes.",
        behaviour: "Cancellation stops only forward work. Undos cannot be cancelled, and the run does not end until \
                    they finish.",
        tests: &[here![cancel_stops_forward_work_but_not_undos]],
        needs: None,
    },
    Fault {
        number: 2,
        source: "cgreeno/temporalex#77 and #72",
        symptom: "A run that collects payments is cancelled while it waits. Payments that arrived during the wait are \
                  never refunded.",
        behaviour: "The engine reads the effects to undo from the journal at the time of the cancellation. Each refund \
                    gets the reference of its own payment.",
        tests: &[here![
            cancel_refunds_each_payment_with_its_own_reference,
            cancel_refunds_payments_collected_in_parallel,
        ]],
        needs: None,
    },
    Fault {
        number: 3,
        source: "arrow-kt/arrow#3323; simplesourcing/simplesagas#20; apache/servicecomb-pack#281",
        symptom: "Of two parallel steps, the fast one fails. The slow one still completes, and is never undone.",
        behaviour: "The engine first determines the outcome of every parallel step that is in flight. It then undoes \
                    all applied effects.",
        tests: &[here![sibling_in_flight_is_settled_before_any_undo, sibling_completed_by_another_worker_is_undone,]],
        needs: None,
    },
    Fault {
        number: 4,
        source: "discovery-ukraine/saga-lara-flow#53",
        symptom: "A queued step executes while the run unwinds. It is never undone, yet the run reports a complete \
                  unwind.",
        behaviour: "No forward work starts after the unwind has started, not even a retry that was already scheduled.",
        tests: &[here![retry_due_during_unwind_is_not_sent]],
        needs: None,
    },
    Fault {
        number: 69,
        source: "Found while testing this engine",
        symptom: "A cancellation is accepted just as a step is refused, and the run ends as refused.",
        behaviour: "After an accepted cancellation the run ends as cancelled, and records who requested the \
                    cancellation and why.",
        tests: &[here![accepted_cancel_wins_over_a_concurrent_refusal]],
        needs: None,
    },
];

/// A slow step that stops when the run is cancelled.
#[step(compensable(undo = unlinger), idempotent(key), timeout = "60s")]
pub async fn linger(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    tokio::select! {
        () = cx.cancelled() => Err(RemoteError::Refused),
        () = tokio::time::sleep(Duration::from_secs(50)) => cx.env().act("linger", cx.key(), 1).await,
    }
}
pub async fn unlinger(cx: &UndoCx<FakeRemote>, _output: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("unlinger", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "support")]
pub async fn lingering(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    book(cx, &item).await?;
    pay(cx, &item).await?;
    Ok(linger(cx).await?.into_inner())
}

/// temporalio/sdk-java#305. `unbook` itself asserts that its context is not cancelled.
#[test]
pub(crate) fn cancel_stops_forward_work_but_not_undos() {
    on_all_stores(|store, remote| async move {
        let _workers = store.workers(&remote, sagas).await;
        let client = store.client();
        let run = client.start(lingering(item())).await.unwrap();
        until("the slow step in flight", async || {
            (row(&client, run.id()).await.step.as_deref() == Some("linger")).then_some(())
        })
        .await;
        assert_eq!(run.cancel("anna", "").await.unwrap(), CancelResult::Accepted);
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Cancelled(_)));
        assert_eq!(remote.sent(), ["book", "pay", "unpay", "unbook"]);
        assert!(remote.effects().is_empty());
    });
}

#[derive(Debug, Clone, Serialize, Deserialize, Signal)]
pub struct Payment(u64);

/// Returns the remote service's reference for the payment, which is its number plus 1000.
#[step(compensable(undo = refund), idempotent(key), timeout = "20s")]
pub async fn collect(cx: &StepCx<FakeRemote>, number: u64) -> Result<u64, RemoteError> {
    cx.env().act("collect", cx.key(), 1).await?;
    Ok(1_000 + number)
}
pub async fn refund(cx: &StepCx<FakeRemote>, _number: u64, reference: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().note(format!("refund {}", reference.unwrap()));
    cx.env().act("uncollect", cx.key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "support")]
pub async fn collecting(cx: &mut Saga, wanted: u32) -> Result<u32, Failed> {
    for _ in 0..wanted {
        if let Some(Payment(number)) = signal::<Payment>(cx).within(seconds(600)).await {
            collect(cx, number).await?;
        }
    }
    Ok(wanted)
}

/// cgreeno/temporalex#77. The run collects five payments one at a time, and is cancelled after the third.
#[test]
pub(crate) fn cancel_refunds_each_payment_with_its_own_reference() {
    on_all_stores(|store, remote| async move {
        let _workers = store.workers(&remote, sagas).await;
        let client = store.client();
        let run = client.start(collecting(5)).await.unwrap();
        for number in 1..=3 {
            run.send(Payment(number)).await.unwrap();
        }
        until_sent(&remote, "collect", 3).await;
        until("the fourth wait", async || {
            inspect(&client, run.id()).await.open_waits().next().map(drop).filter(|()| remote.count("collect") == 3)
        })
        .await;
        assert_eq!(run.cancel("anna", "").await.unwrap(), CancelResult::Accepted);
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Cancelled(_)));
        assert_eq!(remote.notes(), ["refund 1003", "refund 1002", "refund 1001"]);
        assert_eq!((remote.made("collect"), remote.standing("collect")), (3, 0));
    });
}

#[saga(version = 1, owner = "support")]
pub async fn collecting_in_parallel(cx: &mut Saga, numbers: Vec<u64>) -> Result<Vec<u64>, Failed> {
    all!(cx, _number in numbers => {
        match signal::<Payment>(cx).any().within(seconds(600)).await {
            Some(Payment(number)) => Ok(collect(cx, number).await?.into_inner()),
            None => Ok(0),
        }
    })
    .await
}

/// cgreeno/temporalex#77. Three of five branches have collected their payment, and two are still waiting.
#[test]
pub(crate) fn cancel_refunds_payments_collected_in_parallel() {
    on_all_stores(|store, remote| async move {
        let _workers = store.workers(&remote, sagas).await;
        let client = store.client();
        let run = client.start(collecting_in_parallel(vec![1, 2, 3, 4, 5])).await.unwrap();
        for number in 1..=3 {
            run.send(Payment(number)).await.unwrap();
        }
        until("three collected payments and two waits", async || {
            let run = inspect(&client, run.id()).await;
            let collected = run.steps().filter(|(_, step)| step.output().is_some()).count();
            (collected == 3 && run.open_waits().count() == 2).then_some(())
        })
        .await;
        assert_eq!(run.cancel("anna", "").await.unwrap(), CancelResult::Accepted);
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Cancelled(_)));
        let mut notes = remote.notes();
        notes.sort_unstable();
        assert_eq!(notes, ["refund 1001", "refund 1002", "refund 1003"]);
        assert_eq!((remote.made("collect"), remote.standing("collect")), (3, 0));
    });
}

#[saga(version = 1, owner = "support")]
pub async fn pair(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    let (booked, _) =
        join!(cx, { Ok(book(cx, &item).await?.into_inner()) }, { Ok(pay(cx, &item).await?.into_inner()) }).await?;
    Ok(booked)
}

/// arrow-kt/arrow#3323. The test runs twice, so that each of the two steps is the slow one once.
#[test]
pub(crate) fn sibling_in_flight_is_settled_before_any_undo() {
    on_all_stores(|store, _| async move {
        for [fast, slow, undo] in [["book", "pay", "unpay"], ["pay", "book", "unbook"]] {
            let remote = FakeRemote::default();
            remote.always(fast, Act::Refuse);
            remote.always(slow, Act::Slow(Duration::from_millis(300)));
            let workers = store.workers(&remote, sagas).await;
            let run = store.client().start(pair(item())).await.unwrap();
            let refused = StepError::Failed(RemoteError::Refused);
            assert_eq!(run.outcome().await.unwrap(), RunOutcome::Refused(refused));
            let sent = remote.requests();
            let request = |step| sent.iter().find(|sent| sent.step == step).unwrap();
            assert_eq!(remote.count(undo), 1);
            assert!(request(undo).began >= request(slow).ended.unwrap(), "undone before it was settled: {remote:?}");
            assert!(remote.effects().is_empty());
            crate::harness::stop_all(workers).await;
        }
    });
}

/// simplesourcing/simplesagas#20. The fast step's refusal is recorded, then the worker is killed with the slow step in
/// flight.
#[test]
pub(crate) fn sibling_completed_by_another_worker_is_undone() {
    crate::harness::with_three_workers(|store, remote| async move {
        let store = store.short_leases();
        remote.always("book", Act::Refuse);
        remote.script("pay", &[Act::Hang]);
        let mut workers = store.workers(&remote, sagas).await;
        let client = store.client();
        let run = client.start(pair(item())).await.unwrap();
        until("the refusal to be recorded", async || {
            let run = inspect(&client, run.id()).await;
            run.steps().any(|(_, step)| step.forward.last.is_some()).then_some(())
        })
        .await;
        let holder = row(&client, run.id()).await.worker.unwrap();
        let index = workers.iter().position(|worker| *worker.engine().worker() == holder).unwrap();
        workers.remove(index).kill();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
        assert_eq!(remote.sent(), ["book", "pay", "pay", "unpay"]);
        assert_eq!((remote.made("pay"), remote.effects().len()), (1, 0));
    });
}

step_with_undo! {
    persist(), compensable(undo = unpersist),
    idempotent(key), retry(max_attempts = 5, initial_interval = "700ms"), timeout = "20s"
}

#[saga(version = 1, owner = "support")]
pub async fn persistent(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    book(cx, &item).await?;
    Ok(persist(cx).await?.into_inner())
}

async fn cancelled_before_a_retry(store: TestStore, remote: FakeRemote) {
    remote.script("persist", &[Act::Busy]);
    remote.script("unbook", &[Act::Slow(Duration::from_millis(1_500))]);
    let _workers = store.workers(&remote, sagas).await;
    let client = store.client();
    let run = client.start(persistent(item())).await.unwrap();
    until_sent(&remote, "persist", 1).await;
    assert_eq!(run.cancel("anna", "").await.unwrap(), CancelResult::Accepted);
    until_state(&client, run.id(), "unwinding").await;
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Cancelled(_)));
    assert_eq!(remote.sent(), ["book", "persist", "unbook"]);
    assert!(remote.effects().is_empty());
}

/// discovery-ukraine/saga-lara-flow#53. The undo takes longer than the retry's backoff.
#[test]
pub(crate) fn retry_due_during_unwind_is_not_sent() {
    on_all_stores(cancelled_before_a_retry);
}

fn sagas(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    let builder = builder.saga::<lingering>().saga::<collecting>().saga::<persistent>();
    builder.saga::<collecting_in_parallel>().saga::<pair>()
}

/// Commits a cancellation just before the start of an unwind is written.
#[derive(Default)]
struct CancelFirst(AtomicBool);

impl Interceptor for CancelFirst {
    fn commit<'a>(&'a self, store: &'a dyn Store, writes: Vec<Write>) -> CommitFuture<'a> {
        let unwinds = writes.iter().find_map(|write| match write {
            Write::Append(append) => {
                append.entries.iter().any(|entry| entry.kind == "unwind_started").then_some(append.run)
            }
            _ => None,
        });
        Box::pin(async move {
            if let Some(run) = unwinds.filter(|_| !self.0.swap(true, Ordering::SeqCst)) {
                let cancel = Command::Cancel { by: "anna".to_owned(), reason: "too expensive".to_owned() };
                let post = InboxPost {
                    run,
                    kind: InboxKind::Cancel,
                    body: serde_json::to_vec(&cancel).unwrap(),
                    by: "anna".to_owned(),
                    note: "too expensive".to_owned(),
                    once: None,
                };
                store.commit(vec![Write::Post(post)]).await?.remove(0).unwrap();
            }
            store.commit(writes).await
        })
    }
}

/// Found while testing this engine.
#[test]
pub(crate) fn accepted_cancel_wins_over_a_concurrent_refusal() {
    with_one_worker(|store, _| async move {
        let (remote, first) = (FakeRemote::default(), Arc::new(CancelFirst::default()));
        remote.always("pay", Act::Refuse);
        let _worker =
            store.clone().intercepted_by(&first).worker(&remote, |builder| builder.saga::<four_steps>()).await;
        let run = store.client().start(four_steps(item())).await.unwrap();
        let reason = "cancelled by anna: too expensive".to_owned();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Cancelled(reason));
        assert_eq!((remote.standing("book"), remote.count("unbook")), (0, 1));
    });
}
