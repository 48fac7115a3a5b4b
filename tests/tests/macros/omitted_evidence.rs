//! An undo or a check leaves out the inputs of a step that takes evidence.

use crate::fixtures::{Act, FakeRemote, RemoteError};
use crate::harness::{Failed, Harness, charge, outcome, ship};
use saga_core::{CheckResult, Done, RunOutcome, Saga, StepCx, UndoCx, saga, step};

#[step(compensable(undo = cancel), idempotent(key))]
pub async fn book(cx: &StepCx<FakeRemote>, _paid: &Done<charge>) -> Result<u64, RemoteError> {
    cx.env().act("book", cx.key(), 1).await
}

#[step(compensable(undo = cancel), verifiable(check = find), not_idempotent)]
pub async fn confirm(cx: &StepCx<FakeRemote>, _name: &str, _booked: Done<book>) -> Result<u64, RemoteError> {
    cx.env().act("confirm", cx.key(), 1).await
}

async fn cancel(cx: &UndoCx<FakeRemote>) -> Result<(), RemoteError> {
    cx.env().act("cancel", cx.undo_key(), -1).await.map(drop)
}

async fn find(_cx: &StepCx<FakeRemote>) -> Result<CheckResult<u64>, RemoteError> {
    Ok(CheckResult::Applied(1))
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga) -> Result<u64, Failed> {
    let paid = charge(cx, 5).await?;
    let booked = book(cx, &paid).await?;
    confirm(cx, "Ada", booked).await?;
    Ok(*ship(cx).await?)
}

#[tokio::test(start_paused = true)]
async fn a_step_with_evidence_is_checked_and_undone_without_its_inputs() {
    let harness = Harness::new();
    harness.remote.script("confirm", &[Act::LoseReply]);
    harness.remote.script("ship", &[Act::Refuse]);
    let engine = harness.worker().saga::<order>().start().await.unwrap();
    assert!(matches!(outcome!(engine.start(order()).await.unwrap()), RunOutcome::Refused(_)));
    assert_eq!(harness.remote.sent(), ["charge", "book", "confirm", "ship", "cancel", "cancel", "refund"]);
}
