//! Kinds 1 and 2: compensation lost on cancel, and work that completes after the unwind began.

use crate::harness::{TestStore, everywhere, inspect, row, until, until_sent, until_state, with_one_worker};
use crate::registry::{Fault, here};
use crate::steps::*;
use saga_core::decide::Command;
use saga_core::store::{InboxKind, InboxPost, Store, Write};
use saga_core::time::seconds;
use saga_core::{
    CancelAnswer, EngineBuilder, RunOutcome, Saga, Signal, StepCx, StepError, UndoCx, all, join, saga, signal, step,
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
        seen: "A run is cancelled half way; its undos are called, and none of them executes.",
        right: "A cancel ends forward work only. Undos run where it cannot reach them, and the run is not over before they are.",
        tests: &[here![a_cancel_ends_forward_work_and_cannot_reach_the_undos]],
        waits: None,
    },
    Fault {
        number: 2,
        source: "cgreeno/temporalex#77 and #72",
        seen: "A run that gathers payments is cancelled in its wait; those that came during it are never refunded.",
        right: "What is undone is read from the journal at the moment of the cancel, each effect with its own reference.",
        tests: &[here![
            what_was_gathered_before_a_cancel_is_given_back_each_with_its_own_reference,
            what_was_gathered_side_by_side_is_given_back_likewise,
        ]],
        waits: None,
    },
    Fault {
        number: 3,
        source: "arrow-kt/arrow#3323; simplesourcing/simplesagas#20; apache/servicecomb-pack#281",
        seen: "Of two steps in parallel the quick one fails; the slow one completes all the same and is never undone.",
        right: "Every sibling in flight is settled first; then all that applied is undone.",
        tests: &[here![
            a_sibling_in_flight_is_settled_before_anything_is_undone,
            a_sibling_whose_answer_comes_from_another_worker_is_undone_too,
        ]],
        waits: None,
    },
    Fault {
        number: 4,
        source: "discovery-ukraine/saga-lara-flow#53",
        seen: "While a run unwinds, a queued step is still executed; it is never undone, and the run reports a full unwind.",
        right: "Nothing goes forward once the unwind has begun, also not a retry that was due later.",
        tests: &[here![a_retry_that_comes_due_while_the_run_unwinds_is_not_sent]],
        waits: None,
    },
    Fault {
        number: 69,
        source: "A trial on this engine",
        seen: "A cancel is accepted in the moment in which a step is refused, and the run ends as refused.",
        right: "An accepted cancel ends as cancelled, with who asked and why.",
        tests: &[here![a_cancel_that_was_accepted_is_how_the_run_ends]],
        waits: None,
    },
];

/// Takes long, and gives up when the run is cancelled.
#[step(compensable(undo = unlinger), idempotent(key), timeout = "60s")]
pub async fn linger(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    tokio::select! {
        () = cx.cancelled() => Err(RemoteError::Refused),
        () = tokio::time::sleep(Duration::from_secs(50)) => cx.env().act("linger", cx.key(), 1).await,
    }
}
pub async fn unlinger(cx: &UndoCx<FakeRemote>, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("unlinger", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "desk")]
pub async fn lingering(cx: &mut Saga, what: String) -> Result<u64, Failed> {
    book(cx, &what).await?;
    pay(cx, &what).await?;
    Ok(linger(cx).await?.into_inner())
}

/// temporalio/sdk-java#305. `unbook` and `unpay` themselves assert that their token is not cancelled.
#[test]
pub(crate) fn a_cancel_ends_forward_work_and_cannot_reach_the_undos() {
    everywhere(|at, remote| async move {
        let _workers = at.workers(&remote, sagas).await;
        let client = at.client();
        let run = client.start(lingering(what())).await.unwrap();
        until("the slow step in flight", async || {
            (row(&client, run.run()).await.step.as_deref() == Some("linger")).then_some(())
        })
        .await;
        assert_eq!(run.cancel("anna", "").await.unwrap(), CancelAnswer::Accepted);
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Cancelled(_)));
        assert_eq!(remote.sent(), ["book", "pay", "unpay", "unbook"]);
        assert!(remote.effects().is_empty());
    });
}

#[derive(Debug, Clone, Serialize, Deserialize, Signal)]
pub struct Payment(u64);

/// The reference under which the other side knows a payment is its number and a thousand.
#[step(compensable(undo = refund), idempotent(key), timeout = "20s")]
pub async fn collect(cx: &StepCx<FakeRemote>, number: u64) -> Result<u64, RemoteError> {
    cx.env().act("collect", cx.key(), 1).await?;
    Ok(1_000 + number)
}
pub async fn refund(cx: &StepCx<FakeRemote>, _number: u64, made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().note(format!("refund {}", made.unwrap()));
    cx.env().act("uncollect", cx.key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "desk")]
pub async fn gathering(cx: &mut Saga, wanted: u32) -> Result<u32, Failed> {
    for _ in 0..wanted {
        if let Some(Payment(number)) = signal::<Payment>(cx).within(seconds(600)).await {
            collect(cx, number).await?;
        }
    }
    Ok(wanted)
}

/// cgreeno/temporalex#77. The five are gathered one after the other.
#[test]
pub(crate) fn what_was_gathered_before_a_cancel_is_given_back_each_with_its_own_reference() {
    everywhere(|at, remote| async move {
        let _workers = at.workers(&remote, sagas).await;
        let client = at.client();
        let run = client.start(gathering(5)).await.unwrap();
        for number in 1..=3 {
            run.send(Payment(number)).await.unwrap();
        }
        until_sent(&remote, "collect", 3).await;
        until("the fourth wait", async || {
            inspect(&client, run.run()).await.open_waits().next().map(drop).filter(|()| remote.count("collect") == 3)
        })
        .await;
        assert_eq!(run.cancel("anna", "").await.unwrap(), CancelAnswer::Accepted);
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Cancelled(_)));
        assert_eq!(remote.notes(), ["refund 1003", "refund 1002", "refund 1001"]);
        assert_eq!((remote.made("collect"), remote.standing("collect")), (3, 0));
    });
}

#[saga(version = 1, owner = "desk")]
pub async fn gathering_beside(cx: &mut Saga, numbers: Vec<u64>) -> Result<Vec<u64>, Failed> {
    all!(cx, _number in numbers => {
        match signal::<Payment>(cx).any().within(seconds(600)).await {
            Some(Payment(number)) => Ok(collect(cx, number).await?.into_inner()),
            None => Ok(0),
        }
    })
    .await
}

/// cgreeno/temporalex#77. Of five branches three have gathered theirs, and two still wait.
#[test]
pub(crate) fn what_was_gathered_side_by_side_is_given_back_likewise() {
    everywhere(|at, remote| async move {
        let _workers = at.workers(&remote, sagas).await;
        let client = at.client();
        let run = client.start(gathering_beside(vec![1, 2, 3, 4, 5])).await.unwrap();
        for number in 1..=3 {
            run.send(Payment(number)).await.unwrap();
        }
        until("three that are gathered, and two waits", async || {
            let run = inspect(&client, run.run()).await;
            let gathered = run.steps().filter(|(_, step)| step.output().is_some()).count();
            (gathered == 3 && run.open_waits().count() == 2).then_some(())
        })
        .await;
        assert_eq!(run.cancel("anna", "").await.unwrap(), CancelAnswer::Accepted);
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Cancelled(_)));
        let mut notes = remote.notes();
        notes.sort_unstable();
        assert_eq!(notes, ["refund 1001", "refund 1002", "refund 1003"]);
        assert_eq!((remote.made("collect"), remote.standing("collect")), (3, 0));
    });
}

#[saga(version = 1, owner = "desk")]
pub async fn pair(cx: &mut Saga, what: String) -> Result<u64, Failed> {
    let (booked, _) =
        join!(cx, { Ok(book(cx, &what).await?.into_inner()) }, { Ok(pay(cx, &what).await?.into_inner()) }).await?;
    Ok(booked)
}

/// arrow-kt/arrow#3323. Whichever of the two is the slow one.
#[test]
pub(crate) fn a_sibling_in_flight_is_settled_before_anything_is_undone() {
    everywhere(|at, _| async move {
        for [quick, slow, undo] in [["book", "pay", "unpay"], ["pay", "book", "unbook"]] {
            let remote = FakeRemote::default();
            remote.always(quick, Act::Refuse);
            remote.always(slow, Act::Slow(Duration::from_millis(300)));
            let workers = at.workers(&remote, sagas).await;
            let run = at.client().start(pair(what())).await.unwrap();
            let refused = StepError::Failed(RemoteError::Refused);
            assert_eq!(run.outcome().await.unwrap(), RunOutcome::Refused(refused));
            let sent = remote.requests();
            let of = |step| sent.iter().find(|sent| sent.step == step).unwrap();
            assert_eq!(remote.count(undo), 1);
            assert!(of(undo).began >= of(slow).ended.unwrap(), "undone before it was settled: {remote:?}");
            assert!(remote.effects().is_empty());
            crate::harness::stop_all(workers).await;
        }
    });
}

/// simplesourcing/simplesagas#20. The quick one is refused, and that is recorded; then the worker is killed with the slow one in flight.
#[test]
pub(crate) fn a_sibling_whose_answer_comes_from_another_worker_is_undone_too() {
    crate::harness::with_three_workers(|at, remote| async move {
        let at = at.short_leases();
        remote.always("book", Act::Refuse);
        remote.script("pay", &[Act::Hang]);
        let mut workers = at.workers(&remote, sagas).await;
        let client = at.client();
        let run = client.start(pair(what())).await.unwrap();
        until("the refusal on record", async || {
            let run = inspect(&client, run.run()).await;
            run.steps().any(|(_, step)| step.forward.last.is_some()).then_some(())
        })
        .await;
        let has = row(&client, run.run()).await.worker.unwrap();
        let index = workers.iter().position(|worker| *worker.engine().worker() == has).unwrap();
        workers.remove(index).kill();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
        assert_eq!(remote.sent(), ["book", "pay", "pay", "unpay"]);
        assert_eq!((remote.made("pay"), remote.effects().len()), (1, 0));
    });
}

step_with_undo! {
    persist(), compensable(undo = unpersist),
    idempotent(key), retry(times = 5, base = "700ms"), timeout = "20s"
}

#[saga(version = 1, owner = "desk")]
pub async fn persistent(cx: &mut Saga, what: String) -> Result<u64, Failed> {
    book(cx, &what).await?;
    Ok(persist(cx).await?.into_inner())
}

async fn cancelled_before_a_retry(at: TestStore, remote: FakeRemote) {
    remote.script("persist", &[Act::Busy]);
    remote.script("unbook", &[Act::Slow(Duration::from_millis(1_500))]);
    let _workers = at.workers(&remote, sagas).await;
    let client = at.client();
    let run = client.start(persistent(what())).await.unwrap();
    until_sent(&remote, "persist", 1).await;
    assert_eq!(run.cancel("anna", "").await.unwrap(), CancelAnswer::Accepted);
    until_state(&client, run.run(), "unwinding").await;
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Cancelled(_)));
    assert_eq!(remote.sent(), ["book", "persist", "unbook"]);
    assert!(remote.effects().is_empty());
}

/// discovery-ukraine/saga-lara-flow#53. The undo takes longer than the delay of the retry.
#[test]
pub(crate) fn a_retry_that_comes_due_while_the_run_unwinds_is_not_sent() {
    everywhere(cancelled_before_a_retry);
}

fn sagas(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    let builder = builder.saga::<lingering>().saga::<gathering>().saga::<persistent>();
    builder.saga::<gathering_beside>().saga::<pair>()
}

/// Has a cancel accepted in the moment before an unwind is written.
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
                let cancel = Command::Cancel { by: "anna".to_owned(), reason: "too dear".to_owned() };
                let post = InboxPost {
                    run,
                    kind: InboxKind::Cancel,
                    body: serde_json::to_vec(&cancel).unwrap(),
                    by: "anna".to_owned(),
                    note: "too dear".to_owned(),
                    once: None,
                };
                store.commit(vec![Write::Post(post)]).await?.remove(0).unwrap();
            }
            store.commit(writes).await
        })
    }
}

/// A trial on this engine.
#[test]
pub(crate) fn a_cancel_that_was_accepted_is_how_the_run_ends() {
    with_one_worker(|at, _| async move {
        let (remote, first) = (FakeRemote::default(), Arc::new(CancelFirst::default()));
        remote.always("pay", Act::Refuse);
        let _worker = at.clone().intercepted_by(&first).worker(&remote, |builder| builder.saga::<four>()).await;
        let run = at.client().start(four(what())).await.unwrap();
        let why = "cancelled by anna: too dear".to_owned();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Cancelled(why));
        assert_eq!((remote.standing("book"), remote.count("unbook")), (0, 1));
    });
}
