//! Races, detached runs and the saga after an undo, on each store, with workers that are killed or late.

use crate::harness::{asked, by_manual_clock, everywhere, until_sent, until_state, with_one_worker};
use crate::steps::{Act, Failed, book, pay, send, ship};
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
pub async fn errand(cx: &mut Saga) -> Result<u64, Failed> {
    first!(
        cx,
        {
            child(cx, booking()).await.ok();
            pay(cx, "loser").await?;
            Ok(*ship(cx, "loser").await?)
        },
        {
            signal::<Left>(cx).forever().await;
            Ok(0)
        }
    )
    .await
}

#[test]
fn a_loser_is_settled_and_undone_in_reverse_order_also_by_another_worker() {
    with_one_worker(async |store, remote| {
        let store = store.short_leases();
        remote.script("ship", &[Act::Hang]);
        let worker = store.worker(&remote, |engine| engine.saga::<errand>().saga::<booking>()).await;
        let client = store.client();
        let run = client.start(errand()).await.unwrap();
        until_sent(&remote, "ship", 1).await;
        run.send(Left).await.unwrap();
        wait_until!(crate::harness::entries(&client, run.run(), "branches_lost").await == 1);
        worker.kill();
        let _next = store.worker(&remote, |engine| engine.saga::<errand>().saga::<booking>()).await;
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(0));
        assert_eq!(remote.sent(), ["book", "pay", "ship", "unship", "unpay", "unbook"]);
    });
}

#[test]
fn a_step_is_not_sent_if_its_branch_has_lost_before() {
    #[saga(version = 1, owner = "me")]
    pub async fn decided(cx: &mut Saga) -> Result<u64, Failed> {
        first!(cx, { Ok(*pay(cx, "late").await?) }, {
            signal::<Left>(cx).forever().await;
            Ok(0)
        })
        .await
    }
    everywhere(async |store, remote| {
        let run = store.client().start(decided()).await.unwrap();
        run.send(Left).await.unwrap();
        let _workers = store.workers(&remote, |engine| engine.saga::<decided>()).await;
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(0));
        assert_eq!(remote.sent(), [""; 0]);
    });
}

#[test]
fn a_call_that_loses_before_it_begins_keeps_the_numbers_of_the_others() {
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
        until_state(&client, run.run(), "waiting").await;
        worker.kill();
        let _next = store.worker(&remote, |engine| engine.saga::<nested>()).await;
        run.send(Left).await.unwrap();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Completed(_)));
        assert_eq!(remote.sent(), ["book"]);
    });
}

#[test]
fn time_stamps_decide_between_waits_and_the_signal_of_a_loser_stays_unread() {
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
    by_manual_clock(async |store, remote| {
        let client = store.client();
        let worker = store.worker(&remote, |engine| engine.saga::<waits>()).await;
        let (early, late) = (client.start(waits()).await.unwrap(), client.start(waits()).await.unwrap());
        for run in [&early, &late] {
            until_state(&client, run.run(), "waiting").await;
        }
        worker.stop(days(1)).await;
        early.send(Right).await.unwrap();
        early.send(Left).await.unwrap();
        store.manual().advance(days(4));
        late.send(Left).await.unwrap();
        let _next = store.worker(&remote, |engine| engine.saga::<waits>()).await;
        assert_eq!(early.outcome().await.unwrap(), RunOutcome::Completed(("right".to_owned(), true)));
        assert_eq!(late.outcome().await.unwrap(), RunOutcome::Completed(("time".to_owned(), true)));
    });
}

#[test]
fn a_person_settles_the_unknown_outcome_of_a_loser_and_cannot_send_it_again() {
    #[saga(version = 1, owner = "me")]
    pub async fn letter(cx: &mut Saga) -> Result<u64, Failed> {
        first!(cx, { Ok(*send(cx, "loser").await?) }, {
            signal::<Left>(cx).forever().await;
            Ok(4)
        })
        .await
    }
    with_one_worker(async |store, remote| {
        let store = store.short_leases();
        remote.script("send", &[Act::Hang]);
        let worker = store.worker(&remote, |engine| engine.saga::<letter>()).await;
        let client = store.client();
        let run = client.start(letter()).await.unwrap();
        until_sent(&remote, "send", 1).await;
        run.send(Left).await.unwrap();
        wait_until!(crate::harness::entries(&client, run.run(), "branches_lost").await == 1);
        worker.kill();
        let _next = store.worker(&remote, |engine| engine.saga::<letter>()).await;
        let review = asked(&client, run.run()).await;
        assert!(!review.actions.contains(&Action::Retry), "{:?}", review.actions);
        let output = saga_core::Payload::from_bytes(*b"1");
        client
            .decide(run.run(), review.review, Decision::MarkApplied { output }, "anna", "it is in the outbox")
            .await
            .unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(4));
        assert_eq!(remote.sent(), ["send", "unsend"]);
    });
}

#[test]
fn a_detached_run_outlives_the_undo_of_its_starter_and_another_follows_that() {
    #[saga(version = 1, owner = "me", after_undo = booking(), allow(detached_pivot))]
    pub async fn starter(cx: &mut Saga) -> Result<u64, Failed> {
        start_detached(cx, booking()).await;
        Ok(*pay(cx, "refused").await?)
    }
    everywhere(async |store, remote| {
        remote.always("pay", Act::Refuse);
        let _workers = store.workers(&remote, |engine| engine.saga::<starter>().saga::<booking>()).await;
        let client = store.client();
        let run = client.start(starter()).await.unwrap();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
        for place in ["0", "after_undo"] {
            let started = client.find::<booking>(&format!("{}:{place}:booking", run.run())).await.unwrap().unwrap();
            assert!(matches!(started.outcome().await.unwrap(), RunOutcome::Completed(_)));
        }
        assert_eq!((remote.count("book"), remote.standing("book")), (2, 2));
    });
}
