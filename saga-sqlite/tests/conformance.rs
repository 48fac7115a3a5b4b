//! SQLite in a file and in memory give the answers of the memory store, case by case.

use saga_core::store::ManualClock;
use saga_core::store::conformance::{Fresh, run};
use saga_sqlite::SqliteOptions;
use std::path::Path;

fn opened(options: SqliteOptions) -> Fresh {
    let clock = ManualClock::at(Fresh::START);
    Fresh::with_operators(options.clock(clock.clone()).open().unwrap()).with_clock(clock)
}

fn file(folder: &Path) -> Fresh {
    opened(SqliteOptions::file(folder.join(format!("{}.db", uuid::Uuid::new_v4()))))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_keeps_the_contract() {
    let folder = tempfile::tempdir().unwrap();
    run(async || file(folder.path())).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_database_in_memory_keeps_the_contract() {
    run(async || opened(SqliteOptions::in_memory())).await;
}
