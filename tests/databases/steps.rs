//! A transactional step's writes are committed with its outcome, or not at all.

use crate::database::{Database, StepTransaction, Store, execute};
use saga_core::store::{MemoryStore, Page, Store as _};
use saga_core::{Engine, PlainFailure, RunOutcome, Saga, StepCx, saga, step};
use saga_faults::kills::ended;
use saga_faults::wait_for;
use std::sync::Arc;

#[step(transactional, compensable(undo = refill), retry(max_attempts = 3, initial_interval = "1ms"))]
pub async fn take_stock(cx: &StepCx<Store>, tx: &mut StepTransaction, jams: bool) -> Result<(), PlainFailure> {
    // This must not wait for a lock that the transaction holds.
    cx.report_progress("counting");
    execute(tx, "UPDATE stock SET amount = amount - 1").await;
    if jams { Err(PlainFailure::transient("jammed")) } else { Ok(()) }
}

/// Not idempotent: it relies on the engine to run it exactly once.
async fn refill(
    _cx: &StepCx<Store>,
    tx: &mut StepTransaction,
    _jams: bool,
    _output: Option<&()>,
) -> Result<(), PlainFailure> {
    execute(tx, "UPDATE stock SET amount = amount + 1").await;
    Ok(())
}

#[step(transactional, irreversible)]
pub async fn add_order(_cx: &StepCx<Store>, tx: &mut StepTransaction, declined: bool) -> Result<(), PlainFailure> {
    execute(tx, "INSERT INTO orders VALUES (1)").await;
    if declined { Err(PlainFailure::refused("declined")) } else { Ok(()) }
}

#[saga(version = 1, owner = "shop")]
pub async fn purchase(cx: &mut Saga, jams: bool, declined: bool) -> Result<(), PlainFailure> {
    take_stock(cx, jams).await?;
    add_order(cx, declined).await?;
    Ok(())
}

async fn run(db: &Database, jams: bool, declined: bool) -> RunOutcome<(), PlainFailure> {
    let engine =
        Engine::builder(Arc::new(db.store.clone()), db.store.clone()).saga::<purchase>().start().await.unwrap();
    ended(&engine.start(purchase(jams, declined)).await.unwrap()).await
}

#[tokio::test(flavor = "multi_thread")]
async fn writes_commit_with_the_outcome() {
    let db = Database::open().await;
    assert_eq!(run(&db, false, false).await, RunOutcome::Completed(()));
    assert_eq!((db.count("stock WHERE amount = 9").await, db.count("orders").await), (1, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_step_leaves_no_write_and_earlier_steps_are_undone() {
    let db = Database::open().await;
    assert_eq!(run(&db, false, true).await, RunOutcome::Refused(PlainFailure::refused("declined")));
    assert_eq!((db.count("stock WHERE amount = 10").await, db.count("orders").await), (1, 0));
    assert_eq!(db.count("saga_journal WHERE kind = 'undone'").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn attempts_are_counted_although_their_transactions_are_rolled_back() {
    let db = Database::open().await;
    let outcome = run(&db, true, false).await;
    assert!(matches!(outcome, RunOutcome::Refused(_)), "{outcome:?}");
    assert_eq!(db.count("saga_journal WHERE kind = 'attempt_failed'").await, 3);
    let (undos, is_full) =
        (db.count("saga_journal WHERE kind = 'undone'").await, db.count("stock WHERE amount = 10").await);
    assert_eq!((undos, is_full), (0, 1), "nothing was done, so nothing is undone");
}

#[tokio::test(flavor = "multi_thread")]
async fn mismatched_store_is_detected_before_any_write() {
    let (db, memory) = (Database::open().await, Arc::new(MemoryStore::new()));
    let engine = Engine::builder(memory.clone(), db.store.clone()).saga::<purchase>().start().await.unwrap();
    engine.start(purchase(false, false)).await.unwrap();
    let review = wait_for!(memory.reviews(true, Page::first(1)).await.unwrap().pop(), seconds = 20);
    assert!(review.last.message.contains("another store than the engine"), "{}", review.last.message);
    assert_eq!(db.count("stock WHERE amount = 10").await, 1);
}
