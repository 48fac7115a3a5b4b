//! Races, detached runs and `after_undo` sagas on every store, with killed or delayed workers.

use crate::harness::{on_all_stores, until_review, until_sent, until_state, with_manual_clock, with_one_worker};
use crate::steps::{Act, Failed, book, pay, reserve, send};
use saga_core::journal::{Action, Decision};
use saga_core::time::days;
use saga_core::{RunOutcome, Saga, Signal, child, first, join, now, saga, signal, sleep, start_detached};
use saga_faults::wait_until;
use serde::{Deserialize, Serialize};

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Left;

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Right;

#[saga(version = 1, owner = "me")]
pub async fn booking(cx: &mut Saga) -> Result<u64, Failed> {
    Ok(book(cx, "child").await?.into_inner())
}

#[saga(version = 1, owner = "me", after_undo = booking())]
pub async fn race(cx: &mut Saga) -> Result<u64, Failed> {
    first!(
        cx,
        {
            child(cx, booking()).await.ok();
            pay(cx, "loser").await?;
            Ok(*reserve(cx, "loser").await?)
        },
        {
            signal::<Left>(cx).forever().await;
            Ok(0)
        }
    )
    .await
}

#[test]
fn losing_branch_is_undone_in_reverse_order_after_a_kill() {
    with_one_worker(async |store, remote| {
        let store = store.short_leases();
        remote.script("reserve", &[Act::Hang]);
        let worker = store.worker(&remote, |engine| engine.saga::<race>().saga::<booking>()).await;
        let client = store.client();
        let run = client.start(race()).await.unwrap();
        until_sent(&remote, "reserve", 1).await;
        run.send(Left).await.unwrap();
        wait_until!(crate::harness::count_entries(&client, run.id(), "branches_lost").await == 1);
        worker.kill();
        let _next = store.worker(&remote, |engine| engine.saga::<race>().saga::<booking>()).await;
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(0));
        assert_eq!(remote.sent(), ["book", "pay", "reserve", "unreserve", "unpay", "unbook"]);
    });
}

#[test]
fn step_is_not_sent_if_its_branch_already_lost() {
    #[saga(version = 1, owner = "me")]
    pub async fn decided(cx: &mut Saga) -> Result<u64, Failed> {
        first!(cx, { Ok(*pay(cx, "late").await?) }, {
            signal::<Left>(cx).forever().await;
            Ok(0)
        })
        .await
    }
    on_all_stores(async |store, remote| {
        let run = store.client().start(decided()).await.unwrap();
        run.send(Left).await.unwrap();
        let _workers = store.workers(&remote, |engine| engine.saga::<decided>()).await;
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(0));
        assert_eq!(remote.sent(), [""; 0]);
    });
}

#[test]
fn call_that_loses_before_starting_keeps_call_numbers_stable() {
    #[saga(version = 1, owner = "me")]
    pub async fn nested(cx: &mut Saga) -> Result<u64, Failed> {
        let (_, booked) =
            join!(cx, { first!(cx, { Ok(now(cx).await.0 > 0) }, { Ok(*pay(cx, "never").await? > 0) }).await }, {
                Ok(*book(cx, "beside").await?)
            })
            .await?;
        signal::<Left>(cx).forever().await;
        Ok(booked)
    }
    with_one_worker(async |store, remote| {
        let worker = store.worker(&remote, |engine| engine.saga::<nested>()).await;
        let client = store.client();
        let run = client.start(nested()).await.unwrap();
        until_state(&client, run.id(), "waiting").await;
        worker.kill();
        let _next = store.worker(&remote, |engine| engine.saga::<nested>()).await;
        run.send(Left).await.unwrap();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Completed(_)));
        assert_eq!(remote.sent(), ["book"]);
    });
}

#[test]
fn timestamps_pick_the_winner_and_losing_signals_stay_unconsumed() {
    #[saga(version = 1, owner = "me")]
    pub async fn waits(cx: &mut Saga) -> Result<(String, bool), Failed> {
        let won = first!(
            cx,
            {
                sleep(cx, days(3)).await;
                Ok("time".to_owned())
            },
            {
                signal::<Left>(cx).forever().await;
                Ok("left".to_owned())
            },
            {
                signal::<Right>(cx).forever().await;
                Ok("right".to_owned())
            }
        )
        .await?;
        let later = now(cx).await.plus(days(1));
        Ok((won, signal::<Left>(cx).until(later).await.is_some()))
    }
    with_manual_clock(async |store, remote| {
        let client = store.client();
        let worker = store.worker(&remote, |engine| engine.saga::<waits>()).await;
        let (early, late) = (client.start(waits()).await.unwrap(), client.start(waits()).await.unwrap());
        for run in [&early, &late] {
            until_state(&client, run.id(), "waiting").await;
        }
        worker.stop(days(1)).await;
        early.send(Right).await.unwrap();
        early.send(Left).await.unwrap();
        store.manual_clock().advance(days(4));
        late.send(Left).await.unwrap();
        let _next = store.worker(&remote, |engine| engine.saga::<waits>()).await;
        assert_eq!(early.outcome().await.unwrap(), RunOutcome::Completed(("right".to_owned(), true)));
        assert_eq!(late.outcome().await.unwrap(), RunOutcome::Completed(("time".to_owned(), true)));
    });
}

#[test]
fn unknown_outcome_in_losing_branch_opens_review_without_retry() {
    #[saga(version = 1, owner = "me")]
    pub async fn email(cx: &mut Saga) -> Result<u64, Failed> {
        first!(cx, { Ok(*send(cx, "loser").await?) }, {
            signal::<Left>(cx).forever().await;
            Ok(4)
        })
        .await
    }
    with_one_worker(async |store, remote| {
        let store = store.short_leases();
        remote.script("send", &[Act::Hang]);
        let worker = store.worker(&remote, |engine| engine.saga::<email>()).await;
        let client = store.client();
        let run = client.start(email()).await.unwrap();
        until_sent(&remote, "send", 1).await;
        run.send(Left).await.unwrap();
        wait_until!(crate::harness::count_entries(&client, run.id(), "branches_lost").await == 1);
        worker.kill();
        let _next = store.worker(&remote, |engine| engine.saga::<email>()).await;
        let review = until_review(&client, run.id()).await;
        assert!(!review.actions.contains(&Action::Retry), "{:?}", review.actions);
        let output = saga_core::Payload::from_bytes(*b"1");
        client
            .decide(run.id(), review.review, Decision::MarkApplied { output }, "anna", "it is in the outbox")
            .await
            .unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(4));
        assert_eq!(remote.sent(), ["send", "unsend"]);
    });
}

#[test]
fn unwind_keeps_detached_run_and_starts_after_undo_saga() {
    #[saga(version = 1, owner = "me", after_undo = booking(), allow(detached_pivot))]
    pub async fn starter(cx: &mut Saga) -> Result<u64, Failed> {
        start_detached(cx, booking()).await;
        Ok(*pay(cx, "refused").await?)
    }
    on_all_stores(async |store, remote| {
        remote.always("pay", Act::Refuse);
        let _workers = store.workers(&remote, |engine| engine.saga::<starter>().saga::<booking>()).await;
        let client = store.client();
        let run = client.start(starter()).await.unwrap();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
        for position in ["0", "after_undo"] {
            let started = client.find::<booking>(&format!("{}:{position}:booking", run.id())).await.unwrap().unwrap();
            assert!(matches!(started.outcome().await.unwrap(), RunOutcome::Completed(_)));
        }
        assert_eq!((remote.count("book"), remote.standing("book")), (2, 2));
    });
}
