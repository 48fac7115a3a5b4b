//! The sagas that the writer and the test share.
#![allow(missing_docs, reason = "the README describes these items")]

#[path = "../../../3d57176/stored/src/told.rs"]
pub mod told;

use saga_core::operator::{Operator, OperatorClient, Principal, Role};
use saga_core::store::OperatorStore;
use saga_core::store::audit::{Actor, ActorKind};
use saga_core::time::hours;
use saga_core::{PlainFailure, Saga, StepCx, Timestamp, child, saga, sleep, step};
use std::sync::Arc;

pub type Fault = Box<dyn std::error::Error + Send + Sync>;

/// When the data was written: 2027-01-01 at 00:00 UTC.
pub const WRITTEN: Timestamp = Timestamp(1_798_761_600_000_000);

pub fn admin(store: impl OperatorStore) -> Operator {
    let actor = Actor { id: "anna".into(), name: "Anna".into(), kind: ActorKind::Person };
    let principal = Principal { actor, role: Role::Admin, payloads: true, origin: "test".into() };
    OperatorClient::new(Arc::new(store)).operator(principal)
}

#[saga(version = 1, owner = "travel")]
pub async fn layover(cx: &mut Saga) -> Result<(), PlainFailure> {
    sleep(cx, hours(1)).await;
    pay(cx).await?;
    Ok(())
}

#[step(irreversible, not_idempotent, unknown = review)]
pub async fn pay(_cx: &StepCx<()>) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "travel")]
pub async fn trip(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, layover()).await?;
    Ok(())
}
