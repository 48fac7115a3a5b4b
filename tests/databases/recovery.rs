//! A live worker notices that its store has lost commits.

use crate::database::Database;
use saga_core::{CheckResult, Client, Engine, PlainFailure, Saga, Signal, StepCx, saga, signal, step};
use saga_faults::wait_until;
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex};

/// The key of each transfer. The bank does not deduplicate them.
type Bank = Arc<Mutex<Vec<String>>>;

#[derive(Serialize, Deserialize, Signal)]
pub(crate) struct Approved;

#[step(irreversible, not_idempotent, verifiable(check = find, settle = "1s"))]
pub(crate) async fn wire(cx: &StepCx<Bank>) -> Result<(), PlainFailure> {
    cx.env().lock().unwrap().push(cx.key().to_owned());
    Ok(())
}

async fn find(cx: &StepCx<Bank>) -> Result<CheckResult<()>, PlainFailure> {
    let exists = cx.env().lock().unwrap().iter().any(|key| key == cx.key());
    Ok(if exists { CheckResult::Applied(()) } else { CheckResult::NotApplied })
}

#[saga(version = 1, owner = "finance")]
pub(crate) async fn payout(cx: &mut Saga) -> Result<(), PlainFailure> {
    signal::<Approved>(cx).forever().await;
    wire(cx).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transfer_that_a_failover_has_lost_is_looked_up_and_not_sent_again() {
    let (mut db, bank) = (Database::open().await, Bank::default());
    Client::new(Arc::new(db.store.clone())).start(payout()).key("42").await.unwrap();
    let (store, fail_over) = db.lagging().await;
    let engine = Engine::builder(Arc::new(store), bank.clone()).saga::<payout>().start().await.unwrap();
    let run = engine.start(payout()).key("42").await.unwrap();
    let approve = async || {
        wait_until!(run.send_once("approval", Approved).await.is_ok(), seconds = 60);
        wait_until!(engine.inspect(run.run()).await.is_ok_and(|run| run.ended().is_some()), seconds = 60);
    };
    approve().await;
    // A real failover takes longer than this.
    tokio::time::sleep(saga_core::time::millis(300)).await;
    fail_over().await;
    approve().await;
    let recovered = engine.inspect(run.run()).await.unwrap();
    assert_eq!((bank.lock().unwrap().len(), recovered.reviews.len()), (1, 0));
    assert_eq!(recovered.steps().next().unwrap().1.check.started, 1);
}
