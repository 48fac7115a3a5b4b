//! A request that outlasts its step's timeout logs a warning, and `settle` prevents its duplicate.

use crate::replaying::Fault::{Late, Lost, Rejected};
use crate::replaying::{log_of, play};
use saga_core::http::{HttpFailure, Remote, StatusCode};
use saga_core::{CheckResult, PlainFailure, Saga, StepCx, StepOutput, UndoCx, saga, step};

const WARNING: &str = "a request that outlasts the step's timeout";

/// Sends a new key each time, as if the service ignored keys.
async fn send(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    cx.env().post("/pay").header("x-dedup", cx.attempt().to_string()).send(cx).await.map(drop)
}

async fn find(cx: &StepCx<Remote>) -> Result<CheckResult<()>, HttpFailure> {
    let payments: u32 = cx.env().get("/pay").send(cx).await?.json()?;
    Ok(if payments == 0 { CheckResult::NotApplied } else { CheckResult::Applied(()) })
}

#[step(irreversible, verifiable(check = find), not_idempotent, timeout = "2s", allow(missing_settle))]
async fn pay(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    send(cx).await
}

#[step(irreversible, verifiable(check = find, settle = "1m"), not_idempotent, timeout = "2s")]
async fn pay_with_settle(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    send(cx).await
}

#[saga(version = 1, owner = "support")]
async fn payment(cx: &mut Saga, declares_settle: bool) -> Result<(), PlainFailure> {
    if declares_settle {
        pay_with_settle(cx).await?;
    } else {
        pay(cx).await?;
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_check_that_is_trusted_without_settle_logs_a_warning() {
    for (declares_settle, fault, effects, warnings) in [
        (false, Late("/pay"), "/pay /pay", 1),
        (false, Lost("/pay"), "/pay", 0),
        (true, Late("/pay"), "/pay", 0),
        (true, Rejected("/pay", StatusCode::BAD_GATEWAY), "/pay", 0),
    ] {
        let log = log_of(async { assert_eq!(play(payment(declares_settle), fault).await, effects) }).await;
        assert_eq!(log.matches(WARNING).count(), warnings, "{log}");
    }
}

#[step(compensable(undo = release), idempotent(key), timeout = "2s", retry(max_attempts = 1))]
async fn hold(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    cx.env().post("/hold").send(cx).await.map(drop)
}

async fn release(cx: &UndoCx<Remote>, _made: StepOutput<'_, ()>) -> Result<(), HttpFailure> {
    cx.env().post("/release").send_optional(cx).await.map(drop)
}

#[saga(version = 1, owner = "support")]
async fn visit(cx: &mut Saga) -> Result<(), PlainFailure> {
    hold(cx).await?;
    Err(PlainFailure::refused("cancelled"))
}

#[tokio::test(start_paused = true)]
async fn an_undo_that_finds_nothing_logs_a_warning_if_its_step_is_in_doubt() {
    for (fault, effects, warnings) in [
        (Late("/hold"), "/hold", 1),
        (Lost("/hold"), "/hold /release", 0),
        (Rejected("/release", StatusCode::NOT_FOUND), "/hold", 0),
    ] {
        let log = log_of(async { assert_eq!(play(visit(), fault).await, effects) }).await;
        assert_eq!(log.matches(WARNING).count(), warnings, "{log}");
    }
}
