//! Tests of the engine and the operator client together, on the memory store and on hand-written stores.

#![allow(clippy::unwrap_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

mod capabilities;
mod checks;
mod custom_store;
mod log_targets;
mod notices;
mod plans;
mod restores;
mod rewind_proposals;
mod run_views;

use saga_core::Signal;
use saga_core::operator::{Operator, OperatorClient, Principal, Role};
use saga_core::store::OperatorStore;
use saga_core::store::audit::{Actor, ActorKind};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Go;

fn admin(store: Arc<dyn OperatorStore>, name: &str) -> Operator {
    let actor = Actor { id: name.to_owned(), name: name.to_owned(), kind: ActorKind::Person };
    let principal = Principal { actor, role: Role::Admin, payloads: true, origin: "test".to_owned() };
    OperatorClient::new(store).operator(principal)
}

/// Advances tokio's paused clock until the workers have done what is due.
async fn let_workers_run() {
    tokio::time::sleep(Duration::from_secs(5)).await;
}
