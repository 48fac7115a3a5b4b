//! Opening a PostgreSQL store, by URL or with an existing pool.

use book_snippets::{Decision, Gateway, Publication, Submission, approval};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{Engine, PgOptions, PgStore, RunOutcome};

// ANCHOR: postgres
async fn engine(url: &str, gateway: &Gateway) -> Result<Engine<Gateway>, Box<dyn Error>> {
    let store = Arc::new(PgStore::open(url).await?); // postgres://app@db.example/shop
    Ok(Engine::builder(store, gateway.clone()).saga::<approval>().start().await?)
}

/// Opens a store with the application's pool, in a custom schema.
async fn shared(pool: sqlx::PgPool) -> Result<PgStore, Box<dyn Error>> {
    Ok(PgOptions::pool(pool).schema("approvals").open().await?)
}
// ANCHOR_END: postgres

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let cluster = saga_cluster::Cluster::start()?;
    let engine = engine(&cluster.url(), &Gateway::default()).await?;
    let run = engine.start(approval(Submission { title: "On tides".to_owned() })).key("tides#1").await?;
    run.send(Decision::Approve).await?;
    assert!(matches!(run.outcome().await?, RunOutcome::Completed(Publication(_))));
    shared(sqlx::PgPool::connect(&cluster.url()).await?).await?;
    Ok(())
}

#[test]
fn a_saga_runs_on_postgres() -> Result<(), Box<dyn Error>> {
    main()
}
