//! Pauses in a family. Pausing a run also pauses its descendants, and an effect that is reported missing pauses the
//! whole family.

use crate::fixtures::{Act, FakeRemote, RemoteError, reserve};
use crate::harness::{
    Failed, Go, Harness, assert_done, assert_refused, charge, let_workers_run, outcome, ship, to_refusal,
};
use saga_core::journal::{Decision, Discrepancy};
use saga_core::operator::{Report, Role};
use saga_core::time::seconds;
use saga_core::{Engine, Handle, PlainFailure, RunId, RunOutcome, Saga, SagaType, StepCx};
use saga_core::{child, continue_as_new, join, saga, signal, step};
use saga_faults::wait_until;

#[saga(version = 1, owner = "payments")]
pub async fn payment(cx: &mut Saga) -> Result<(), Failed> {
    charge(cx, 500).await?;
    Ok(())
}

#[saga(version = 1, owner = "payments")]
pub async fn billing(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, payment()).await.map_err(to_refusal)?;
    Ok(())
}

#[saga(version = 1, owner = "warehouse")]
pub async fn delivery(cx: &mut Saga) -> Result<(), Failed> {
    signal::<Go>(cx).forever().await;
    ship(cx).await?;
    Ok(())
}

/// Pays in a grandchild, and then ships in a child.
#[saga(version = 1, owner = "shop")]
pub async fn purchase(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, billing()).await.map_err(to_refusal)?;
    child(cx, delivery()).await.map_err(to_refusal)?;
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
    join!(cx, { child(cx, instalment()).await.map_err(to_refusal) }, {
        Ok(charge(cx, 9).await.map_err(to_refusal)?.into_inner())
    })
    .await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[saga(version = 1, owner = "shop", deadline = "10m")]
pub async fn declined(cx: &mut Saga) -> Result<(), PlainFailure> {
    reserve(cx, "a").await.map_err(to_refusal)?;
    child(cx, payment()).await.map_err(to_refusal)?;
    Err(to_refusal("declined"))
}

async fn engine(harness: &Harness) -> Engine<FakeRemote> {
    let worker = harness.worker().saga::<purchase>().saga::<billing>().saga::<payment>().saga::<delivery>();
    worker.saga::<busy_parent>().saga::<instalment>().saga::<declined>().start().await.unwrap()
}

async fn child_of<S: SagaType>(engine: &Engine<FakeRemote>, parent: RunId, call: u32) -> Handle<S> {
    engine.find::<S>(&format!("{parent}:{call}:{}", S::DEFINITION.name)).await.unwrap().unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_missing_payment_pauses_the_family_until_any_member_is_resumed() {
    for resumed in 0..3 {
        let harness = Harness::new();
        let (engine, anna) = (engine(&harness).await, harness.anna());
        let run = engine.start(purchase()).await.unwrap();
        let_workers_run().await;
        let billed = child_of::<billing>(&engine, run.id(), 0).await;
        let paid = child_of::<payment>(&engine, billed.id(), 0).await;
        let shipping = child_of::<delivery>(&engine, run.id(), 1).await;
        let missing = Report::not_applied::<charge>(harness.remote.keys("charge").remove(0));
        harness.program(Role::Operator).report(missing.clone()).await.unwrap();
        shipping.send(Go).await.unwrap();
        let_workers_run().await;
        assert_eq!(harness.remote.count("ship"), 0);

        let (resumed, review) = ([run.id(), paid.id(), shipping.id()][resumed], harness.review(paid.id()).await.review);
        assert_refused(anna.resume_run(resumed, "").await.unwrap(), "settle the review about it");
        assert_done(anna.decide(paid.id(), review, Decision::MarkUndone, "paid by transfer", None).await.unwrap());
        assert_done(anna.resume_run(resumed, "").await.unwrap());
        harness.program(Role::Operator).report(missing).await.unwrap();
        assert_eq!(outcome!(run), RunOutcome::Completed(()));
        assert_eq!(outcome!(paid), RunOutcome::Completed(()));
    }
}

#[tokio::test(start_paused = true)]
async fn a_report_pauses_the_family_even_if_its_review_already_exists() {
    let harness = Harness::new();
    let (engine, anna) = (engine(&harness).await, harness.anna());
    let run = engine.start(purchase()).await.unwrap();
    let_workers_run().await;
    let effect = anna.effect(&harness.remote.keys("charge")[0]).await.unwrap().unwrap();
    assert_done(anna.dispute(&effect, Discrepancy::OnlyHere, "no line", "the statement").await.unwrap());
    assert!(!anna.is_paused(run.id()).await.unwrap());
    harness.program(Role::Operator).report(Report::not_applied::<charge>(&effect.key)).await.unwrap();
    child_of::<delivery>(&engine, run.id(), 1).await.send(Go).await.unwrap();
    let_workers_run().await;
    assert_eq!((harness.remote.count("ship"), anna.is_paused(run.id()).await.unwrap()), (0, true));
}

#[tokio::test(start_paused = true)]
async fn a_failure_reported_before_a_grandchilds_reply_pauses_the_family() {
    let harness = Harness::new();
    harness.remote.always("charge", Act::Hold);
    let engine = engine(&harness).await;
    let run = engine.start(purchase()).await.unwrap();
    let_workers_run().await;
    let missing = Report::not_applied::<charge>(harness.remote.keys("charge").remove(0));
    harness.program(Role::Operator).report(missing).await.unwrap();
    let_workers_run().await;
    harness.remote.release("charge");
    let_workers_run().await;
    assert!(harness.anna().is_paused(run.id()).await.unwrap());
    assert_done(harness.anna().cancel(run.id(), "not paid").await.unwrap());
    assert!(matches!(outcome!(run), RunOutcome::Cancelled(_)));
}

#[tokio::test(start_paused = true)]
async fn a_pause_reaches_a_child_during_an_attempt_of_its_parent() {
    let harness = Harness::new();
    harness.remote.script("charge", &[Act::Hold]);
    let (engine, anna) = (engine(&harness).await, harness.anna());
    let run = engine.start(busy_parent()).await.unwrap();
    let_workers_run().await;
    let child_run = child_of::<instalment>(&engine, run.id(), 0).await;
    assert_done(anna.pause_run(run.id(), "suspected fraud").await.unwrap());
    child_run.send(Go).await.unwrap();
    let_workers_run().await;
    harness.remote.release("charge");
    let_workers_run().await;
    assert_eq!(harness.remote.count("charge"), 1);
    assert!(child_run.status().await.unwrap().to_string().contains("suspected fraud"));
    assert_refused(anna.resume_run(child_run.id(), "").await.unwrap(), &format!("resume run {}", run.id()));

    // The child's own pause remains after its parent is resumed.
    assert_done(anna.pause_run(child_run.id(), "wrong sum").await.unwrap());
    let_workers_run().await;
    assert!(child_run.status().await.unwrap().to_string().contains("suspected fraud; and by anna: wrong sum"));
    assert_done(anna.resume_run(run.id(), "").await.unwrap());
    let_workers_run().await;
    assert_eq!(harness.remote.count("charge"), 1);
    assert_done(anna.resume_run(child_run.id(), "").await.unwrap());
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

/// Returns a run that was paused during its unwind, while its child was being undone.
async fn paused_in_an_unwind(harness: &Harness) -> (Engine<FakeRemote>, Handle<declined>) {
    harness.remote.always("refund", Act::Hold);
    let engine = engine(harness).await;
    let run = engine.start(declined()).await.unwrap();
    let_workers_run().await;
    assert_done(harness.anna().pause_run(run.id(), "wait").await.unwrap());
    let_workers_run().await;
    harness.remote.release("refund");
    let_workers_run().await;
    assert_eq!(harness.remote.count("unreserve"), 0);
    (engine, run)
}

#[tokio::test(start_paused = true)]
async fn a_cancel_ends_a_pause_in_an_unwind() {
    for by_a_program in [true, false] {
        let harness = Harness::new();
        let (_engine, run) = paused_in_an_unwind(&harness).await;
        match by_a_program {
            true => drop(run.cancel("anna", "go on").await.unwrap()),
            false => assert_done(harness.anna().cancel(run.id(), "go on").await.unwrap()),
        }
        let_workers_run().await;
        let_workers_run().await;
        assert!(run.status().await.unwrap().state.is_terminal());
        assert_eq!(harness.remote.left(run.id()), 0);
    }
}

#[tokio::test(start_paused = true)]
async fn the_deadline_ends_a_pause_in_an_unwind() {
    let harness = Harness::new();
    let (_engine, run) = paused_in_an_unwind(&harness).await;
    tokio::time::sleep(seconds(300)).await;
    assert_eq!(harness.remote.count("unreserve"), 0);
    assert!(matches!(outcome!(run), RunOutcome::Refused(_)));
    assert_eq!(harness.remote.left(run.id()), 0);
}

#[tokio::test(start_paused = true)]
async fn the_deadline_ends_a_pause_that_no_worker_has_consumed() {
    let harness = Harness::new();
    harness.remote.script("refund", &[Act::Hang]);
    let stopped = engine(&harness).await;
    let run = stopped.start(declined()).await.unwrap().id();
    let_workers_run().await;
    stopped.stop(seconds(1)).await;
    assert_done(harness.anna().pause_run(run, "wait").await.unwrap());
    tokio::time::sleep(seconds(900)).await;
    let engine = engine(&harness).await;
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
    saga_core::first!(cx, { child(cx, outfitting()).await.map(drop).map_err(to_refusal) }, {
        saga_core::sleep(cx, seconds(60)).await;
        Ok(())
    })
    .await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_cancel_ends_the_pause_of_an_already_recalled_child() {
    let harness = Harness::new();
    harness.remote.script("refund", &[Act::Hold]);
    let engine = harness.worker().saga::<impatient>().saga::<outfitting>().start().await.unwrap();
    let run = engine.start(impatient()).await.unwrap();
    saga_faults::wait_until!(harness.remote.count("refund") == 1, seconds = 120);
    assert_done(harness.anna().pause_run(run.id(), "to look at it").await.unwrap());
    let_workers_run().await;
    harness.remote.release("refund");
    let_workers_run().await;
    assert_eq!(harness.remote.count("unreserve"), 0);

    assert_done(harness.anna().cancel(run.id(), "not wanted").await.unwrap());
    assert!(matches!(outcome!(run), RunOutcome::Cancelled(_)));
    assert_eq!(harness.remote.count("unreserve"), 1);
}

#[step(read_only, idempotent, timeout = "1h")]
pub async fn read_meter(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("read meter", cx.key(), 0).await
}

#[saga(version = 1, owner = "meters")]
pub async fn metering(cx: &mut Saga, left: u32) -> Result<(), Failed> {
    read_meter(cx).await?;
    if left > 1 {
        return continue_as_new(cx, metering(left - 1)).await;
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_pause_during_the_last_step_delays_the_next_turn() {
    let harness = Harness::new();
    harness.remote.always("read meter", Act::Hold);
    let (engine, anna) = (harness.worker().saga::<metering>().start().await.unwrap(), harness.anna());
    let run = engine.start(metering(2)).await.unwrap();
    let first_turn = run.id();
    wait_until!(harness.remote.count("read meter") == 1);
    assert_done(anna.pause_run(first_turn, "the readings look wrong").await.unwrap());
    harness.remote.release("read meter");
    tokio::time::sleep(seconds(600)).await;
    assert_eq!((run.status().await.unwrap().run, harness.remote.count("read meter")), (first_turn, 1));

    assert_done(anna.resume_run(first_turn, "").await.unwrap());
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(harness.remote.count("read meter"), 2);
}
