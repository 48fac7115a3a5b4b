//! A transactional step and its undo can return a boxed error.

use saga_core::testing::TestCx;
use saga_core::{PlainFailure, StepCx, StepOutput, UndoCx, step};
use saga_sqlite::{SqliteStore, SqliteTransaction};

type BoxError = Box<dyn std::error::Error + Send + Sync>;

#[step(transactional, compensable(undo = drop_table))]
pub async fn execute(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction, sql: &str) -> Result<(), BoxError> {
    tx.execute_batch(sql)?;
    Err(PlainFailure::refused("sold out").into())
}

async fn drop_table(_cx: &UndoCx<SqliteStore>, tx: &mut SqliteTransaction) -> Result<(), BoxError> {
    Ok(tx.execute_batch("DROP TABLE notes")?)
}

#[tokio::test]
async fn a_boxed_error_rolls_the_transaction_back() {
    let folder = tempfile::tempdir().unwrap();
    let test = TestCx::new(SqliteStore::open(folder.path().join("runs.db")).unwrap());
    let call = test.call(|cx| execute(cx, "CREATE TABLE notes (text)"));
    assert_eq!(call.run().await.unwrap_err(), PlainFailure::refused("sold out"));
    let error = call.undo(StepOutput::Unknown).await.unwrap_err();
    assert!(error.to_string().contains("no such table: notes"), "{error}");
}
