//! Opening a PostgreSQL store, by URL or with an existing pool.

use book_snippets::{Decision, Gateway, Publication, Submission, approval};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{Client, Engine, PgOptions, PgStore, RunOutcome};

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

// ANCHOR: pool_only
async fn client(pool: sqlx::PgPool) -> Result<Client, Box<dyn Error>> {
    Ok(Client::new(Arc::new(PgOptions::pool(pool).pool_only().open().await?)))
}
// ANCHOR_END: pool_only

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let cluster = saga_cluster::Cluster::start()?;
    let _engine = engine(&cluster.url(), &Gateway::default()).await?;
    let client = client(sqlx::PgPool::connect(&cluster.url()).await?).await?;
    let run = client.start(approval(Submission { title: "On tides".to_owned() })).key("tides#1").await?;
    run.send(Decision::Approve).await?;
    assert!(matches!(run.outcome().await?, RunOutcome::Completed(Publication(_))));
    shared(sqlx::PgPool::connect(&cluster.url()).await?).await?;
    Ok(())
}

#[test]
fn a_saga_runs_on_postgres() -> Result<(), Box<dyn Error>> {
    saga_programs::skip_without!(Postgres);
    main()
}
