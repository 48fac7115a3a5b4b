//! The store conformance suite, on a file and in memory.

use saga_core::store::ManualClock;
use saga_core::store::conformance::{Fresh, run};
use saga_sqlite::SqliteOptions;
use std::path::Path;

fn open(options: SqliteOptions) -> Fresh {
    let clock = ManualClock::at(Fresh::START);
    Fresh::with_operators(options.clock(clock.clone()).open().unwrap()).with_clock(clock)
}

fn file(folder: &Path) -> Fresh {
    open(SqliteOptions::file(folder.join(format!("{}.db", uuid::Uuid::new_v4()))))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_store_passes_the_conformance_suite() {
    let folder = tempfile::tempdir().unwrap();
    run(async || file(folder.path())).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_in_memory_database_passes_the_conformance_suite() {
    run(async || open(SqliteOptions::in_memory())).await;
}
