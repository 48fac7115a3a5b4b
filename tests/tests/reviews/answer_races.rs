//! Races between an operator's answer, signals and timers. The first to arrive wins, and the state of the review is
//! derived from the journal.

use crate::fixtures::{Act, reserve};
use crate::harness::{Failed, Go, Harness, assert_done, charge, let_workers_run, outcome};
use saga_core::journal::Reason;
use saga_core::operator::{CarriedOut, Report, Role};
use saga_core::time::{hours, seconds};
use saga_core::{CancelResult, Client, Handle, RunOutcome, Saga, Signal, first, saga, signal, sleep};
use serde::{Deserialize, Serialize};

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(ask = "editors")]
pub struct Approved;

#[saga(version = 1, owner = "shop")]
pub async fn article(cx: &mut Saga) -> Result<String, Failed> {
    reserve(cx, "a slot").await?;
    first!(
        cx,
        {
            signal::<Approved>(cx).forever().await;
            Ok("approved".to_owned())
        },
        {
            signal::<Go>(cx).forever().await;
            Ok("withdrawn".to_owned())
        },
        {
            sleep(cx, hours(1)).await;
            Ok("expired".to_owned())
        },
    )
    .await
}

#[saga(version = 1, owner = "shop")]
pub async fn offer(cx: &mut Saga) -> Result<String, Failed> {
    reserve(cx, "a slot").await?;
    first!(
        cx,
        {
            charge(cx, 5).await?;
            Ok("charged".to_owned())
        },
        {
            signal::<Approved>(cx).forever().await;
            Ok("approved".to_owned())
        },
        {
            sleep(cx, seconds(600)).await;
            Ok("expired".to_owned())
        },
    )
    .await
}

#[tokio::test(start_paused = true)]
async fn the_earliest_event_wins_a_race_while_no_worker_runs() {
    // Each character is an event: an (a)nswer, a (s)ignal, or the (t)imer expiring.
    for (events, winner) in [("ats", "approved"), ("ta", "expired"), ("sa", "withdrawn")] {
        let harness = Harness::new();
        let engine = harness.worker().saga::<article>().start().await.unwrap();
        let run = engine.start(article()).await.unwrap();
        let review = harness.review(run.id()).await.review;
        engine.stop(seconds(1)).await;
        let run = Client::new(harness.store.clone()).run::<article>(run.id()).await.unwrap();
        for event in events.chars() {
            match event {
                'a' => assert_done(harness.anna().answer(run.id(), review, "null", "fine").await.unwrap()),
                's' => run.send(Go).await.unwrap(),
                _ => tokio::time::sleep(hours(2)).await,
            }
        }
        let _engine = harness.worker().saga::<article>().start().await.unwrap();
        assert_eq!(outcome!(run), RunOutcome::Completed(winner.to_owned()), "{events}");
        assert_eq!(harness.reviews(run.id()).await, []);
    }
}

#[tokio::test(start_paused = true)]
async fn a_late_answer_does_not_win_in_a_paused_run() {
    let harness = Harness::new();
    let (engine, anna) = (harness.worker().saga::<article>().start().await.unwrap(), harness.anna());
    let run = engine.start(article()).await.unwrap();
    let review = harness.review(run.id()).await.review;
    assert_done(anna.pause_run(run.id(), "x").await.unwrap());
    tokio::time::sleep(hours(2)).await;
    anna.answer(run.id(), review, "null", "late").await.unwrap();
    let_workers_run().await;
    assert_done(anna.resume_run(run.id(), "").await.unwrap());
    assert_eq!(outcome!(run), RunOutcome::Completed("expired".to_owned()));
}

/// A grade, from a program or from a person.
#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(ask = "editors")]
pub struct Grade(u8);

#[saga(version = 1, owner = "shop")]
pub async fn graded(cx: &mut Saga) -> Result<u8, Failed> {
    Ok(signal::<Grade>(cx).forever().await.0)
}

/// Starts a run that waits for its grade, and stops its worker. Returns the run and its review.
async fn graded_without_worker(harness: &Harness, is_paused: bool) -> (Handle<graded>, u32) {
    let engine = harness.worker().saga::<graded>().start().await.unwrap();
    let run = Client::new(harness.store.clone()).start(graded()).await.unwrap();
    let review = harness.review(run.id()).await.review;
    if is_paused {
        assert_done(harness.anna().pause_run(run.id(), "x").await.unwrap());
        let_workers_run().await;
    }
    engine.stop(seconds(1)).await;
    (run, review)
}

#[tokio::test(start_paused = true)]
async fn an_answer_does_not_overtake_an_earlier_signal_for_its_wait() {
    for is_paused in [false, true] {
        let harness = Harness::new();
        let anna = harness.anna();
        let (run, review) = graded_without_worker(&harness, is_paused).await;
        run.send(Grade(1)).await.unwrap();
        assert_done(anna.answer(run.id(), review, "2", "later").await.unwrap());

        let _engine = harness.worker().saga::<graded>().start().await.unwrap();
        let_workers_run().await;
        if is_paused {
            assert_done(anna.resume_run(run.id(), "").await.unwrap());
        }
        assert_eq!(outcome!(run), RunOutcome::Completed(1), "paused: {is_paused}");
        let answer = anna.carried_out(run.id(), review, 0).await.unwrap();
        assert!(matches!(answer, CarriedOut::No { .. }), "paused: {is_paused}: {answer:?}");
        assert_eq!(harness.reviews(run.id()).await, []);
    }
}

#[tokio::test(start_paused = true)]
async fn an_answer_after_a_cancel_is_not_carried_out() {
    let harness = Harness::new();
    let anna = harness.anna();
    let (run, review) = graded_without_worker(&harness, false).await;
    assert_eq!(run.cancel("bob", "withdrawn").await.unwrap(), CancelResult::Accepted);
    assert_done(anna.answer(run.id(), review, "2", "later").await.unwrap());

    let _engine = harness.worker().saga::<graded>().start().await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Cancelled("cancelled by bob: withdrawn".to_owned()));
    let answer = anna.carried_out(run.id(), review, 0).await.unwrap();
    assert!(matches!(&answer, CarriedOut::No { why } if why.contains("cancelled")), "{answer:?}");
}

#[tokio::test(start_paused = true)]
async fn an_answer_or_timer_beats_a_slower_step_despite_other_inbox_items() {
    for winner in ["approved", "expired"] {
        let harness = Harness::new();
        harness.remote.always("charge", Act::Hold);
        let engine = harness.worker().saga::<offer>().start().await.unwrap();
        let run = engine.start(offer()).await.unwrap();
        let review = harness.review(run.id()).await.review;
        if winner == "approved" {
            assert_done(harness.anna().answer(run.id(), review, "null", "fine").await.unwrap());
        } else {
            let applied = Report::applied::<charge>(harness.remote.keys("charge").remove(0), &7);
            harness.program(Role::Operator).report(applied).await.unwrap();
        }
        tokio::time::sleep(seconds(900)).await;
        harness.remote.release("charge");
        assert_eq!(outcome!(run), RunOutcome::Completed(winner.to_owned()));
        assert_eq!(harness.remote.standing("charge"), 0);
    }
}

#[tokio::test]
async fn an_adopted_run_that_awaits_an_answer_opens_a_review() {
    let harness = Harness { store: Default::default(), ..Harness::new() };
    let engine = harness.worker().saga::<article>().start().await.unwrap();
    let adoption = engine.adopt(article()).applied::<reserve>(&7, "old-1", "the old system");
    let run = adoption.by(&harness.person("ada", Role::Admin), "moving").await.unwrap().unwrap();
    assert_eq!(harness.review(run).await.reason, Reason::AnswerWanted);
}
