//! Programs for the additions whose own tests cannot be copied, because they use hidden items.

use crate::harness::{Go, Harness, assert_done, let_workers_run, outcome};
use crate::{FakeRemote, RemoteError};
use typed_sagas::journal::{Decision, Reason};
use typed_sagas::operator::Role;
use typed_sagas::store::Store;
use typed_sagas::{PlainFailure, RunOutcome, Saga, StepCx, StepError, saga, signal, step};

#[step(irreversible, not_idempotent, unknown = review)]
pub async fn wire_and_save(cx: &StepCx<FakeRemote>) -> Result<(), PlainFailure> {
    cx.env().act("wire", cx.key(), 1).await.unwrap();
    cx.mark_possible_effect();
    Err(PlainFailure::transient("the pool timed out"))
}

#[saga(version = 1, owner = "finance")]
pub async fn transfer(cx: &mut Saga) -> Result<(), PlainFailure> {
    wire_and_save(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_step_that_marked_a_possible_effect_is_not_repeated() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<transfer>().start().await.unwrap();
    let run = engine.start(transfer()).await.unwrap();
    assert_eq!(harness.review(run.id()).await.reason, Reason::UnknownOutcome);
    assert_eq!(harness.remote.sent(), ["wire"]);
}

#[step(irreversible, not_idempotent, unknown = review)]
pub async fn wire(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("wire", cx.key(), 1).await
}

#[saga(version = 1, owner = "finance")]
pub async fn payout(cx: &mut Saga) -> Result<(), StepError<RemoteError>> {
    signal::<Go>(cx).forever().await;
    wire(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_recovery_asks_a_person_before_a_restored_run_sends_a_wire() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<payout>().start().await.unwrap();
    let run = engine.start(payout()).await.unwrap();
    let_workers_run().await;
    let admin = harness.person("anna", Role::Admin);
    let since = harness.store.run(run.id()).await.unwrap().unwrap().created;
    assert_done(admin.start_recovery(since, "restored from a backup").await.unwrap());
    let_workers_run().await;

    run.send(Go).await.unwrap();
    let review = harness.review(run.id()).await;
    assert_eq!(review.last.code.as_deref(), Some("restored_step"));
    assert!(harness.remote.sent().is_empty());

    let decision = Decision::MarkNotApplied;
    assert_done(admin.decide(run.id(), review.review, decision, "the bank has no such wire", None).await.unwrap());
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(harness.remote.sent(), ["wire"]);
    assert_done(admin.finish_recovery("all runs are checked").await.unwrap());
    assert!(admin.recoveries().await.unwrap()[0].finished.is_some());
}
