//! The undo of a `transactional` step takes the output by reference without `needs = output`.

use saga_core::testing::TestCx;
use saga_core::{Engine, PlainFailure, RunOutcome, Saga, Step, StepCx, StepOutput, UndoCx, saga, step};
use saga_sqlite::{SqliteStore, SqliteTransaction, rusqlite};
use std::sync::Arc;

type Cx = UndoCx<SqliteStore>;

fn log(tx: &mut SqliteTransaction, line: &str) -> Result<(), PlainFailure> {
    tx.execute_batch("CREATE TABLE IF NOT EXISTS log (line)").unwrap();
    tx.execute("INSERT INTO log VALUES (?1)", [line]).unwrap();
    Ok(())
}

#[step(transactional, compensable(undo = restock))]
pub async fn deduct(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction, count: u32) -> Result<u32, PlainFailure> {
    log(tx, "deduct").map(|()| count + 1)
}

async fn restock(_cx: &Cx, tx: &mut SqliteTransaction, count: u32, output: &u32) -> Result<(), PlainFailure> {
    log(tx, &format!("restock {count} {output}"))
}

#[step(transactional, compensable(undo = delete))]
pub async fn insert(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction, item: &str) -> Result<String, PlainFailure> {
    log(tx, "insert").map(|()| format!("{item}-1"))
}

async fn delete(_cx: &Cx, tx: &mut SqliteTransaction, id: &str) -> Result<(), PlainFailure> {
    log(tx, &format!("delete {id}"))
}

#[step(transactional, compensable(undo = lower))]
pub async fn raise(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction) -> Result<u32, PlainFailure> {
    log(tx, "raise").map(|()| 9)
}

async fn lower(_cx: &Cx, tx: &mut SqliteTransaction, output: Option<&u32>) -> Result<(), PlainFailure> {
    log(tx, &format!("lower {output:?}"))
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga) -> Result<(), PlainFailure> {
    deduct(cx, 2).await?;
    insert(cx, "pen").await?;
    raise(cx).await?;
    Err(PlainFailure::refused("sold out"))
}

#[tokio::test]
async fn each_undo_gets_the_committed_output() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("shop.db");
    let store = SqliteStore::open(&path).unwrap();
    let engine = Engine::builder(Arc::new(store.clone()), store).saga::<order>().start().await.unwrap();
    assert!(matches!(engine.start(order()).await.unwrap().outcome().await.unwrap(), RunOutcome::Refused(_)));

    let database = rusqlite::Connection::open(&path).unwrap();
    let mut query = database.prepare("SELECT line FROM log ORDER BY rowid").unwrap();
    let lines: Vec<String> = query.query_map([], |row| row.get(0)).unwrap().map(Result::unwrap).collect();
    assert_eq!(lines, ["deduct", "insert", "raise", "lower Some(9)", "delete pen-1", "restock 2 3"]);
}

/// The fingerprint includes the reversibility.
#[test]
fn the_signature_of_the_undo_does_not_change_the_contract() {
    assert_eq!(deduct::CONTRACT.reversibility, raise::CONTRACT.reversibility);
    assert!(deduct::CONTRACT.undo_is_safe_when_absent());
}

#[tokio::test]
#[should_panic(expected = "the undo needs an output that is not known")]
async fn a_unit_test_cannot_withhold_the_output_from_a_reference() {
    let folder = tempfile::tempdir().unwrap();
    let test = TestCx::new(SqliteStore::open(folder.path().join("shop.db")).unwrap());
    test.call(raise).undo(StepOutput::Unknown).await.unwrap();
    test.call(|cx| deduct(cx, 2)).undo(StepOutput::Unknown).await.unwrap();
}
