//! What the writer and the test share: the saga, its worker, and a request with an idempotency key.
#![allow(missing_docs, reason = "the README describes these items")]

#[path = "../../../3d57176/stored/src/told.rs"]
pub mod told;

use saga_core::operator::{
    Access, Conditions, IdempotencyKey, Identity, Operator, OperatorAction, OperatorClient, Principal, Role,
};
use saga_core::store::OperatorStore;
use saga_core::store::audit::{Actor, ActorKind};
use saga_core::{Engine, PlainFailure, RunId, Saga, Signal, Timestamp, saga, signal};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

pub type Fault = Box<dyn std::error::Error + Send + Sync>;

/// When the data was written: 2026-12-29 at 10:00 UTC.
pub const WRITTEN: Timestamp = Timestamp(1_798_538_400_000_000);

/// A PIN. Only a worker can tell that 13 is invalid.
#[derive(Debug, Serialize, Deserialize, Signal)]
#[serde(try_from = "u32")]
pub struct Pin(pub u32);

impl TryFrom<u32> for Pin {
    type Error = &'static str;
    fn try_from(number: u32) -> Result<Pin, &'static str> {
        if number == 13 { Err("not a PIN") } else { Ok(Pin(number)) }
    }
}

#[saga(version = 1, owner = "cards")]
pub async fn activation(cx: &mut Saga) -> Result<u32, PlainFailure> {
    Ok(signal::<Pin>(cx).forever().await.0)
}

pub async fn worker(store: impl OperatorStore) -> Result<Engine, Fault> {
    Ok(Engine::builder(Arc::new(store), ()).saga::<activation>().start().await?)
}

/// Returns an operator who is limited to one tenant.
pub fn operator(store: impl OperatorStore, tenant: &str) -> Operator {
    let actor = Actor { id: "anna".to_owned(), name: "Anna".to_owned(), kind: ActorKind::Person };
    let principal = Principal { actor, role: Role::Admin, payloads: true, origin: "a test".to_owned() };
    OperatorClient::new(Arc::new(store)).operator_for(Identity::new(principal, Access::all().with_tenants([tenant])))
}

/// Sends the invalid PIN, always with the same idempotency key.
pub async fn send_invalid_pin(anna: &Operator, run: RunId) -> Result<(), Fault> {
    let action = OperatorAction::Signal { run, signal: "Pin".to_owned(), value: "13".to_owned() };
    let mut conditions = Conditions::default();
    conditions.key = Some(IdempotencyKey::new("call 1", b"13"));
    anna.perform_if(&action, "by phone", &conditions).await??;
    Ok(())
}
