//! The SQLite store on the oldest supported rusqlite, which the application depends on itself.

use std::sync::Arc;
use typed_sagas::sqlite::{SqliteOptions, SqliteTransaction, backup, restore};
use typed_sagas::store::ManualClock;
use typed_sagas::store::conformance::{self, Fresh};
use typed_sagas::{Defaults, prelude::*};

#[step(transactional, irreversible, allow(outside_transaction))]
async fn insert(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction) -> Result<bool, PlainFailure> {
    tx.execute("INSERT INTO orders VALUES (1)", []).unwrap();
    Ok(tx.execute_batch("COMMIT").is_err())
}

#[saga(version = 1, owner = "shop")]
async fn order(cx: &mut Saga) -> Result<bool, StepError<PlainFailure>> {
    Ok(insert(cx).await?.into_inner())
}

#[tokio::main]
pub async fn check() {
    let folder = tempfile::tempdir().unwrap();
    let [path, copy, restored] = ["shop.db", "copy.db", "restored.db"].map(|name| folder.path().join(name));
    let refused = SqliteStore::open(&path).unwrap_err().to_string();
    assert!(refused.contains("SQLite 3.46.0 has the WAL-reset bug"), "{refused}");
    assert!(!path.exists());
    SqliteStore::open_in_memory().unwrap();

    let own: typed_sagas::sqlite::rusqlite::Connection = rusqlite::Connection::open(&path).unwrap();
    own.execute_batch("CREATE TABLE orders (id)").unwrap();
    let store = SqliteOptions::file(&path).beside_other_tables().accept_wal_reset_bug().open().unwrap();
    let engine =
        Engine::builder(Arc::new(store.clone()), store).defaults(Defaults::V1).saga::<order>().start().await.unwrap();
    let outcome = engine.start(order()).key("order-1").await.unwrap().outcome().await.unwrap();
    assert!(matches!(outcome, RunOutcome::Completed(true)), "the step's own COMMIT must be denied: {outcome:?}");

    backup(&path, &copy).unwrap();
    restore(&copy, &restored).unwrap();
    let restored = rusqlite::Connection::open(&restored).unwrap();
    let count = "SELECT (SELECT count(*) FROM orders), (SELECT count(*) FROM saga_runs)";
    let counts: (i64, i64) = restored.query_row(count, [], |row| row.try_into()).unwrap();
    assert_eq!(counts, (1, 1));
}

/// The store's statements work on the oldest bundled SQLite.
#[tokio::main]
pub async fn conformance() {
    conformance::run(async || {
        let clock = ManualClock::at(Fresh::START);
        Fresh::with_operators(SqliteOptions::in_memory().clock(clock.clone()).open().unwrap()).with_clock(clock)
    })
    .await;
}
