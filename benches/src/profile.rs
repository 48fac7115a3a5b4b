//! Runs a fixed number of sagas for a profiler. For example:
//! `valgrind --tool=callgrind target/release/saga-benches profile --only memory --runs 1000`.

use crate::{Options, Result, sagas};
use saga_cluster::Cluster;
use saga_core::store::{MemoryStore, Store};
use saga_postgres::PgStore;
use saga_sqlite::SqliteStore;
use std::sync::Arc;

pub(crate) async fn run(options: &Options) -> Result<bool> {
    let folder = tempfile::tempdir()?;
    let cluster = if options.wants("postgres") { Some(Cluster::start()?) } else { None };
    let store: Arc<dyn Store> = match &cluster {
        Some(cluster) => Arc::new(PgStore::open(&cluster.url()).await?),
        None if options.wants("sqlite") => Arc::new(SqliteStore::open(folder.path().join("sagas.db"))?),
        None => Arc::new(MemoryStore::new()),
    };
    let engine = sagas::engine(store, options.at_once as usize).await?;
    let tasks: Vec<_> = (0..options.at_once)
        .map(|_| {
            let (engine, runs) = (engine.clone(), options.runs / options.at_once);
            tokio::spawn(async move {
                for _ in 0..runs {
                    sagas::saga(engine.clone()).await?;
                }
                Result::<_>::Ok(())
            })
        })
        .collect();
    for task in tasks {
        task.await??;
    }
    Ok(true)
}
