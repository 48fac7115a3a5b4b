//! A request that takes effect ten seconds after its 504 is neither doubled nor left behind.

use crate::replaying::Fault::{Late, Lost, Rejected};
use crate::replaying::play;
use saga_core::http::{HttpFailure, Remote, StatusCode};
use saga_core::{CheckResult, PlainFailure, Saga, StepCx, StepOutput, UndoCx, saga, step};

/// Sends a new key each time, as if the service ignored keys.
async fn send(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    cx.env().post("/pay").header("x-dedup", cx.attempt().to_string()).send(cx).await.map(drop)
}

async fn find(cx: &StepCx<Remote>) -> Result<CheckResult<()>, HttpFailure> {
    let payments: u32 = cx.env().get("/pay").send(cx).await?.json()?;
    Ok(if payments == 0 { CheckResult::NotApplied } else { CheckResult::Applied(()) })
}

/// Neither duration alone covers the request. The former warning stays valid in `allow(..)`.
#[step(irreversible, verifiable(check = find, settle = "6s"), not_idempotent, timeout = "6s", allow(missing_settle))]
async fn pay(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    send(cx).await
}

#[saga(version = 1, owner = "support")]
async fn payment(cx: &mut Saga) -> Result<(), PlainFailure> {
    pay(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn an_empty_check_counts_only_after_the_timeout_plus_settle() {
    for fault in [Late("/pay"), Lost("/pay"), Rejected("/pay", StatusCode::BAD_GATEWAY)] {
        assert_eq!(play(payment(), fault).await, "/pay", "{fault:?}");
    }
}

#[step(compensable(undo = release), idempotent(key), retry(max_attempts = 1))]
async fn hold(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    cx.env().post("/hold").send(cx).await.map(drop)
}

/// The service would replay an early "not found" for this key, which is out of the client's reach.
async fn release(cx: &UndoCx<Remote>, _made: StepOutput<'_, ()>) -> Result<(), HttpFailure> {
    let body = serde_json::json!({ "key": "order-7" });
    cx.env().post("/release").json(&body).send_optional(cx).await.map(drop)
}

#[saga(version = 1, owner = "support")]
async fn visit(cx: &mut Saga) -> Result<(), PlainFailure> {
    hold(cx).await?;
    Err(PlainFailure::refused("cancelled"))
}

#[tokio::test(start_paused = true)]
async fn an_undo_does_not_overtake_its_step() {
    assert_eq!(play(visit(), Late("/hold")).await, "/hold /release");
    assert_eq!(play(visit(), Rejected("/hold", StatusCode::BAD_GATEWAY)).await, "");
}
