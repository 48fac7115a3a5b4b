//! A person's answer takes its place among the signals and timers of a race, and its review follows from the journal.

use super::{Failed, Go, Office, a_while, charge, done, outcome};
use crate::fixtures::{Act, reserve};
use saga_core::journal::Reason;
use saga_core::operator::{Report, Role};
use saga_core::time::{hours, seconds};
use saga_core::{RunOutcome, Saga, Signal, first, saga, signal, sleep};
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
async fn the_first_of_an_answer_a_signal_and_a_timer_wins_while_no_worker_runs() {
    for (events, winner) in [("ats", "approved"), ("ta", "expired"), ("sa", "withdrawn")] {
        let office = Office::new();
        let engine = office.worker().saga::<article>().start().await.unwrap();
        let run = engine.start(article()).await.unwrap();
        let review = office.review(run.run()).await.review;
        engine.stop(seconds(1)).await;
        let run = saga_core::Client::new(office.store.clone()).run::<article>(run.run()).await.unwrap();
        for event in events.chars() {
            match event {
                'a' => done(office.anna().answer(run.run(), review, "null", "fine").await.unwrap()),
                's' => run.send(Go).await.unwrap(),
                _ => tokio::time::sleep(hours(2)).await,
            }
        }
        let _engine = office.worker().saga::<article>().start().await.unwrap();
        assert_eq!(outcome!(run), RunOutcome::Completed(winner.to_owned()), "{events}");
        assert_eq!(office.reviews(run.run()).await, []);
    }
}

#[tokio::test(start_paused = true)]
async fn a_late_answer_does_not_win_in_a_paused_run() {
    let office = Office::new();
    let (engine, anna) = (office.worker().saga::<article>().start().await.unwrap(), office.anna());
    let run = engine.start(article()).await.unwrap();
    let review = office.review(run.run()).await.review;
    done(anna.pause_run(run.run(), "x").await.unwrap());
    tokio::time::sleep(hours(2)).await;
    anna.answer(run.run(), review, "null", "late").await.unwrap();
    a_while().await;
    done(anna.resume_run(run.run(), "").await.unwrap());
    assert_eq!(outcome!(run), RunOutcome::Completed("expired".to_owned()));
}

#[tokio::test(start_paused = true)]
async fn an_answer_or_a_timer_beats_a_slower_step_whatever_else_is_in_the_inbox() {
    for winner in ["approved", "expired"] {
        let office = Office::new();
        office.remote.always("charge", Act::Hold);
        let engine = office.worker().saga::<offer>().start().await.unwrap();
        let run = engine.start(offer()).await.unwrap();
        let review = office.review(run.run()).await.review;
        if winner == "approved" {
            done(office.anna().answer(run.run(), review, "null", "fine").await.unwrap());
        } else {
            let applied = Report::applied::<charge>(office.remote.keys("charge").remove(0), &7);
            office.program(Role::Operator).report(applied).await.unwrap();
        }
        tokio::time::sleep(seconds(900)).await;
        office.remote.release("charge");
        assert_eq!(outcome!(run), RunOutcome::Completed(winner.to_owned()));
        assert_eq!(office.remote.standing("charge"), 0);
    }
}

#[tokio::test]
async fn an_adopted_run_that_waits_for_a_person_asks_one() {
    let office = Office { store: Default::default(), ..Office::new() };
    let engine = office.worker().saga::<article>().start().await.unwrap();
    let adoption = engine.adopt(article()).applied::<reserve>(&7, "old-1", "the old system");
    let run = adoption.by(&office.person("ada", Role::Admin), "moving").await.unwrap().unwrap();
    assert_eq!(office.review(run).await.reason, Reason::AnswerWanted);
}
