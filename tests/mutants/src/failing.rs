//! Correct sagas whose steps fail by their own code: a service stays busy past the quiet time, or replays an error.
#![allow(missing_docs, unreachable_pub, reason = "the names and attributes of these items describe them")]

use saga_core::http::{HeaderMap, HttpFailure, StatusCode};
use saga_core::simulate::World;
use saga_core::{CheckResult, Failure, PlainFailure, Saga, StepCx, UndoCx, child, continue_as_new, saga, step};
use serde::{Deserialize, Serialize};
use std::sync::atomic::{AtomicBool, Ordering};

/// Whether the service has finished creating its resource.
#[derive(Default)]
struct IsReady(AtomicBool);

/// Like a real service, this one finds nothing to delete while it is still creating the resource.
pub async fn delete(cx: &UndoCx<World>) -> Result<(), PlainFailure> {
    if cx.env().state::<IsReady>().0.load(Ordering::Relaxed) {
        cx.env().revert(cx.effect_key());
    }
    Ok(())
}

#[step(compensable(undo = delete), idempotent(key), retry(max_attempts = 1))]
pub async fn create_database(cx: &StepCx<World>) -> Result<(), PlainFailure> {
    cx.env().apply(cx.key());
    match cx.attempt() {
        1 | 3 => Err(PlainFailure::in_progress("the database is being created")),
        2 => Err(PlainFailure::unknown("the gateway timed out")),
        _ => {
            cx.env().state::<IsReady>().0.store(true, Ordering::Relaxed);
            Ok(())
        }
    }
}

#[saga(version = 1, owner = "cloud")]
pub async fn database(cx: &mut Saga) -> Result<(), PlainFailure> {
    create_database(cx).await?;
    Ok(())
}

/// Creates the database in a child of its second turn.
#[saga(version = 1, owner = "cloud")]
pub async fn tenant(cx: &mut Saga, is_first: bool) -> Result<(), PlainFailure> {
    if is_first {
        return continue_as_new(cx, tenant(false)).await;
    }
    child(cx, database()).await?;
    Ok(())
}

/// Its first request times out. The service answers the next two with 409, because it is still working on the first.
#[step(compensable(undo = delete), idempotent(key), retry(max_attempts = 2))]
pub async fn create_queue(cx: &StepCx<World>) -> Result<(), PlainFailure> {
    cx.env().apply(cx.key());
    let status = match cx.attempt() {
        1 => StatusCode::GATEWAY_TIMEOUT,
        2 | 3 => StatusCode::CONFLICT,
        _ => {
            cx.env().state::<IsReady>().0.store(true, Ordering::Relaxed);
            StatusCode::OK
        }
    };
    match HttpFailure::from_response(status, &HeaderMap::new(), b"") {
        Some(failure) => Err(failure.into()),
        None => Ok(()),
    }
}

#[saga(version = 1, owner = "cloud")]
pub async fn queue(cx: &mut Saga) -> Result<(), PlainFailure> {
    create_queue(cx).await?;
    Ok(())
}

/// Never finishes. Its check runs between the third and the fourth attempt, and fails afterwards.
#[step(
    compensable(undo = delete),
    verifiable(check = find_cluster, retry(max_attempts = 2)),
    idempotent(key),
    retry(max_attempts = 4)
)]
pub async fn create_cluster(cx: &StepCx<World>) -> Result<(), PlainFailure> {
    cx.env().apply(cx.key());
    Err(PlainFailure::unknown("the gateway timed out"))
}

pub async fn find_cluster(cx: &StepCx<World>) -> Result<CheckResult<()>, PlainFailure> {
    if cx.attempt() == 1 { Ok(CheckResult::Pending) } else { Err(PlainFailure::transient("the search is down")) }
}

#[saga(version = 1, owner = "cloud")]
pub async fn cluster(cx: &mut Saga) -> Result<(), PlainFailure> {
    create_cluster(cx).await?;
    Ok(())
}

pub async fn find_payment(cx: &StepCx<World>) -> Result<CheckResult<()>, PlainFailure> {
    Ok(if cx.env().holds(cx.effect_key()) { CheckResult::Applied(()) } else { CheckResult::NotApplied })
}

pub async fn refund(cx: &UndoCx<World>) -> Result<(), PlainFailure> {
    cx.env().revert(cx.effect_key());
    Ok(())
}

/// Its service has taken the payment, and replays a server error for every retry.
#[step(
    compensable(undo = refund),
    verifiable(check = find_payment),
    idempotent(key)
)]
pub async fn charge(cx: &StepCx<World>) -> Result<(), PlainFailure> {
    cx.env().apply(cx.key());
    Err(PlainFailure::unknown("internal server error"))
}

#[saga(version = 1, owner = "shop")]
pub async fn checkout(cx: &mut Saga) -> Result<(), PlainFailure> {
    charge(cx).await?;
    Ok(())
}

#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum WireError {
    #[failure(transient)]
    #[error("{0}")]
    Unavailable(String),
}

impl From<std::io::Error> for WireError {
    fn from(error: std::io::Error) -> WireError {
        WireError::Unavailable(error.to_string())
    }
}

fn save_receipt() -> std::io::Result<()> {
    Err(std::io::Error::other("the pool timed out"))
}

#[step(irreversible, verifiable(check = find_wire, settle = "1s"), not_idempotent, retry(max_attempts = 2))]
pub async fn send_wire(cx: &StepCx<World>) -> Result<(), WireError> {
    cx.env().add(cx.key());
    save_receipt()?;
    Ok(())
}

pub async fn find_wire(cx: &StepCx<World>) -> Result<CheckResult<()>, WireError> {
    Ok(if cx.env().holds(cx.effect_key()) { CheckResult::Applied(()) } else { CheckResult::NotApplied })
}

#[saga(version = 1, owner = "finance")]
pub async fn wire(cx: &mut Saga) -> Result<(), PlainFailure> {
    send_wire(cx).await?;
    Ok(())
}
