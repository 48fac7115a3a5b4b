//! A pause holds a run's descendants, and a missing effect holds its whole family.

use super::{Failed, Go, Office, a_while, charge, done, outcome, plain, refused, ship};
use crate::fixtures::{Act, FakeRemote, RemoteError, reserve};
use saga_core::journal::{Decision, Discrepancy};
use saga_core::operator::{Report, Role};
use saga_core::time::seconds;
use saga_core::{Engine, Handle, PlainFailure, RunId, RunOutcome, Saga, SagaType, StepCx};
use saga_core::{again, child, join, saga, signal, step};
use saga_faults::wait_until;

#[saga(version = 1, owner = "payments")]
pub async fn payment(cx: &mut Saga) -> Result<(), Failed> {
    charge(cx, 500).await?;
    Ok(())
}

#[saga(version = 1, owner = "payments")]
pub async fn billing(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, payment()).await.map_err(plain)?;
    Ok(())
}

#[saga(version = 1, owner = "warehouse")]
pub async fn delivery(cx: &mut Saga) -> Result<(), Failed> {
    signal::<Go>(cx).forever().await;
    ship(cx).await?;
    Ok(())
}

/// A grandchild pays, and its uncle ships.
#[saga(version = 1, owner = "shop")]
pub async fn purchase(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, billing()).await.map_err(plain)?;
    child(cx, delivery()).await.map_err(plain)?;
    Ok(())
}

#[saga(version = 1, owner = "payments")]
pub async fn instalment(cx: &mut Saga) -> Result<(), Failed> {
    signal::<Go>(cx).forever().await;
    charge(cx, 5).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop", deadline = "2h")]
pub async fn busy_parent(cx: &mut Saga) -> Result<(), PlainFailure> {
    join!(cx, { child(cx, instalment()).await.map_err(plain) }, {
        Ok(charge(cx, 9).await.map_err(plain)?.into_inner())
    })
    .await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[saga(version = 1, owner = "shop", deadline = "10m")]
pub async fn declined(cx: &mut Saga) -> Result<(), PlainFailure> {
    reserve(cx, "a").await.map_err(plain)?;
    child(cx, payment()).await.map_err(plain)?;
    Err(plain("declined"))
}

async fn engine(office: &Office) -> Engine<FakeRemote> {
    let worker = office.worker().saga::<purchase>().saga::<billing>().saga::<payment>().saga::<delivery>();
    worker.saga::<busy_parent>().saga::<instalment>().saga::<declined>().start().await.unwrap()
}

async fn child_of<S: SagaType>(engine: &Engine<FakeRemote>, parent: RunId, call: u32) -> Handle<S> {
    engine.find::<S>(&format!("{parent}:{call}:{}", S::DEFINITION.name)).await.unwrap().unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_missing_payment_holds_the_whole_family_until_any_of_its_runs_is_resumed() {
    for resumed in 0..3 {
        let office = Office::new();
        let (engine, anna) = (engine(&office).await, office.anna());
        let run = engine.start(purchase()).await.unwrap();
        a_while().await;
        let billed = child_of::<billing>(&engine, run.run(), 0).await;
        let paid = child_of::<payment>(&engine, billed.run(), 0).await;
        let shipping = child_of::<delivery>(&engine, run.run(), 1).await;
        let missing = Report::not_applied::<charge>(office.remote.keys("charge").remove(0));
        office.program(Role::Operator).report(missing.clone()).await.unwrap();
        shipping.send(Go).await.unwrap();
        a_while().await;
        assert_eq!(office.remote.count("ship"), 0);

        let (resumed, review) =
            ([run.run(), paid.run(), shipping.run()][resumed], office.review(paid.run()).await.review);
        refused(anna.resume_run(resumed, "").await.unwrap(), &format!("settle review {review}"));
        done(anna.decide(paid.run(), review, Decision::MarkUndone, "paid by transfer", None).await.unwrap());
        done(anna.resume_run(resumed, "").await.unwrap());
        office.program(Role::Operator).report(missing).await.unwrap();
        assert_eq!(outcome!(run), RunOutcome::Completed(()));
        assert_eq!(outcome!(paid), RunOutcome::Completed(()));
    }
}

#[tokio::test(start_paused = true)]
async fn a_report_holds_the_family_also_if_a_reconciliation_has_opened_its_review() {
    let office = Office::new();
    let (engine, anna) = (engine(&office).await, office.anna());
    let run = engine.start(purchase()).await.unwrap();
    a_while().await;
    let effect = anna.effect(&office.remote.keys("charge")[0]).await.unwrap().unwrap();
    done(anna.dispute(&effect, Discrepancy::OnlyHere, "no line", "the statement").await.unwrap());
    assert!(!anna.is_paused(run.run()).await.unwrap());
    office.program(Role::Operator).report(Report::not_applied::<charge>(&effect.key)).await.unwrap();
    child_of::<delivery>(&engine, run.run(), 1).await.send(Go).await.unwrap();
    a_while().await;
    assert_eq!((office.remote.count("ship"), anna.is_paused(run.run()).await.unwrap()), (0, true));
}

#[tokio::test(start_paused = true)]
async fn a_failure_that_overtakes_the_reply_in_a_grandchild_holds_the_family() {
    let office = Office::new();
    office.remote.always("charge", Act::Hold);
    let engine = engine(&office).await;
    let run = engine.start(purchase()).await.unwrap();
    a_while().await;
    let missing = Report::not_applied::<charge>(office.remote.keys("charge").remove(0));
    office.program(Role::Operator).report(missing).await.unwrap();
    a_while().await;
    office.remote.release("charge");
    a_while().await;
    assert!(office.anna().is_paused(run.run()).await.unwrap());
    done(office.anna().cancel(run.run(), "not paid").await.unwrap());
    assert!(matches!(outcome!(run), RunOutcome::Cancelled(_)));
}

#[tokio::test(start_paused = true)]
async fn a_pause_holds_a_child_at_once_although_its_parent_is_in_an_attempt() {
    let office = Office::new();
    office.remote.script("charge", &[Act::Hold]);
    let (engine, anna) = (engine(&office).await, office.anna());
    let run = engine.start(busy_parent()).await.unwrap();
    a_while().await;
    let kid = child_of::<instalment>(&engine, run.run(), 0).await;
    done(anna.pause_run(run.run(), "suspected fraud").await.unwrap());
    kid.send(Go).await.unwrap();
    a_while().await;
    office.remote.release("charge");
    a_while().await;
    assert_eq!(office.remote.count("charge"), 1);
    assert!(kid.status().await.unwrap().to_string().contains("suspected fraud"));
    refused(anna.resume_run(kid.run(), "").await.unwrap(), &format!("resume run {}", run.run()));

    // A pause of the child itself outlasts that of its parent.
    done(anna.pause_run(kid.run(), "wrong sum").await.unwrap());
    a_while().await;
    assert!(kid.status().await.unwrap().to_string().contains("suspected fraud; and by anna: wrong sum"));
    done(anna.resume_run(run.run(), "").await.unwrap());
    a_while().await;
    assert_eq!(office.remote.count("charge"), 1);
    done(anna.resume_run(kid.run(), "").await.unwrap());
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

/// A run that is paused in its unwind, while its child is undone.
async fn paused_in_an_unwind(office: &Office) -> (Engine<FakeRemote>, Handle<declined>) {
    office.remote.always("refund", Act::Hold);
    let engine = engine(office).await;
    let run = engine.start(declined()).await.unwrap();
    a_while().await;
    done(office.anna().pause_run(run.run(), "wait").await.unwrap());
    a_while().await;
    office.remote.release("refund");
    a_while().await;
    assert_eq!(office.remote.count("unreserve"), 0);
    (engine, run)
}

#[tokio::test(start_paused = true)]
async fn a_cancel_ends_a_pause_in_an_unwind() {
    for by_a_program in [true, false] {
        let office = Office::new();
        let (_engine, run) = paused_in_an_unwind(&office).await;
        match by_a_program {
            true => drop(run.cancel("anna", "go on").await.unwrap()),
            false => done(office.anna().cancel(run.run(), "go on").await.unwrap()),
        }
        a_while().await;
        a_while().await;
        assert!(run.status().await.unwrap().state.is_terminal());
        assert_eq!(office.remote.left(run.run()), 0);
    }
}

#[tokio::test(start_paused = true)]
async fn the_deadline_ends_a_pause_in_an_unwind() {
    let office = Office::new();
    let (_engine, run) = paused_in_an_unwind(&office).await;
    tokio::time::sleep(seconds(300)).await;
    assert_eq!(office.remote.count("unreserve"), 0);
    assert!(matches!(outcome!(run), RunOutcome::Refused(_)));
    assert_eq!(office.remote.left(run.run()), 0);
}

#[tokio::test(start_paused = true)]
async fn the_deadline_ends_a_pause_that_no_worker_had_taken_by_then() {
    let office = Office::new();
    office.remote.script("refund", &[Act::Hang]);
    let stopped = engine(&office).await;
    let run = stopped.start(declined()).await.unwrap().run();
    a_while().await;
    stopped.stop(seconds(1)).await;
    done(office.anna().pause_run(run, "wait").await.unwrap());
    tokio::time::sleep(seconds(900)).await;
    let engine = engine(&office).await;
    assert!(matches!(outcome!(engine.run::<declined>(run).await.unwrap()), RunOutcome::Refused(_)));
}

#[saga(version = 1, owner = "shop")]
pub async fn outfitting(cx: &mut Saga) -> Result<(), Failed> {
    reserve(cx, "a").await?;
    charge(cx, 5).await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn impatient(cx: &mut Saga) -> Result<(), PlainFailure> {
    saga_core::first!(cx, { child(cx, outfitting()).await.map(drop).map_err(plain) }, {
        saga_core::sleep(cx, seconds(60)).await;
        Ok(())
    })
    .await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_cancel_ends_the_pause_of_a_child_that_was_recalled_before() {
    let office = Office::new();
    office.remote.script("refund", &[Act::Hold]);
    let engine = office.worker().saga::<impatient>().saga::<outfitting>().start().await.unwrap();
    let run = engine.start(impatient()).await.unwrap();
    saga_faults::wait_until!(office.remote.count("refund") == 1, seconds = 120);
    done(office.anna().pause_run(run.run(), "to look at it").await.unwrap());
    a_while().await;
    office.remote.release("refund");
    a_while().await;
    assert_eq!(office.remote.count("unreserve"), 0);

    done(office.anna().cancel(run.run(), "not wanted").await.unwrap());
    assert!(matches!(outcome!(run), RunOutcome::Cancelled(_)));
    assert_eq!(office.remote.count("unreserve"), 1);
}

#[step(read_only, idempotent, timeout = "1h")]
pub async fn read_meter(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("read meter", cx.key(), 0).await
}

#[saga(version = 1, owner = "meters")]
pub async fn metering(cx: &mut Saga, left: u32) -> Result<(), Failed> {
    read_meter(cx).await?;
    if left > 1 {
        return again(cx, metering(left - 1)).await;
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_pause_during_the_last_step_of_a_turn_holds_the_next_turn_back() {
    let office = Office::new();
    office.remote.always("read meter", Act::Hold);
    let (engine, anna) = (office.worker().saga::<metering>().start().await.unwrap(), office.anna());
    let run = engine.start(metering(2)).await.unwrap();
    let first_turn = run.run();
    wait_until!(office.remote.count("read meter") == 1);
    done(anna.pause_run(first_turn, "the readings look wrong").await.unwrap());
    office.remote.release("read meter");
    tokio::time::sleep(seconds(600)).await;
    assert_eq!((run.status().await.unwrap().run, office.remote.count("read meter")), (first_turn, 1));

    done(anna.resume_run(first_turn, "").await.unwrap());
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(office.remote.count("read meter"), 2);
}
