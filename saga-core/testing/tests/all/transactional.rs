//! Transactional steps in unit tests and simulations.

use crate::gateway::{Gateway, charge};
use saga_core::simulate::explore;
use saga_core::testing::{BodyOutcome, TestCx, body, without_store};
use saga_core::{Client, Environment, PlainFailure, Saga, StepCx, StepOutput, UndoCx, saga, step};
use saga_sqlite::{SqliteOptions, SqliteStore, SqliteTransaction};
use std::sync::Arc;

#[step(transactional, compensable(undo = restock, needs = output))]
async fn deduct(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction, count: u32) -> Result<u32, PlainFailure> {
    tx.execute("UPDATE stock SET units = units - ?1", [count]).unwrap();
    if count > 5 { Err(PlainFailure::refused("sold out")) } else { Ok(count) }
}

async fn restock(_: &UndoCx<SqliteStore>, tx: &mut SqliteTransaction, _: u32, made: &u32) -> Result<(), PlainFailure> {
    tx.execute("UPDATE stock SET units = units + ?1", [made]).unwrap();
    Ok(())
}

#[saga(version = 1, owner = "warehouse")]
async fn restocking(cx: &mut Saga) -> Result<u32, PlainFailure> {
    Ok(deduct(cx, 2).await?.into_inner())
}

#[saga(version = 1, owner = "warehouse")]
async fn order(cx: &mut Saga) -> Result<(), PlainFailure> {
    deduct(cx, 2).await?;
    charge(cx, 500).await?;
    Ok(())
}

#[tokio::test]
async fn a_transaction_commits_only_if_the_step_succeeds() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("shop.db");
    let db = rusqlite::Connection::open(&path).unwrap();
    db.execute_batch("CREATE TABLE stock (units); INSERT INTO stock VALUES (5)").unwrap();
    let units = || db.query_row("SELECT units FROM stock", [], |row| row.get::<_, i32>(0)).unwrap();
    let store = SqliteOptions::file(&path).beside_other_tables().open().unwrap();
    let test = TestCx::new(store.clone());

    assert_eq!(test.call(|cx| deduct(cx, 9)).run().await.unwrap_err(), PlainFailure::refused("sold out"));
    assert_eq!(units(), 5);
    let call = test.call(|cx| deduct(cx, 2));
    let made = call.run().await.unwrap();
    assert_eq!(units(), 3);
    call.undo(StepOutput::Known(&made)).await.unwrap();
    assert_eq!(units(), 5);

    let runs = Client::new(Arc::new(store)).runs(Default::default(), saga_core::store::Page::first(10)).await.unwrap();
    assert_eq!(runs.iter().map(|run| run.state.name()).collect::<Vec<_>>(), ["completed"; 3]);
}

#[test]
fn a_body_test_needs_no_store() {
    assert_eq!(body(restocking()).stub(deduct, |count| Ok(count + 1)).run().outcome, BodyOutcome::Completed(3));
}

#[test]
fn a_simulation_needs_no_store() {
    #[derive(Environment)]
    struct Remotes {
        gateway: Gateway,
    }
    without_store!(Remotes, SqliteStore);

    let simulation = explore(order).environment(|_| Remotes { gateway: Gateway::default() }).output::<deduct>(|| 2);
    simulation.output::<charge>(|| 7).faults(1).prove();

    struct Nothing;
    without_store!(Nothing, SqliteStore);
    explore(restocking).environment(|_| Nothing).output::<deduct>(|| 2).faults(1).prove();
}
