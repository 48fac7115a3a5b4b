//! Opening a PostgreSQL store, by URL or with an existing pool.

use book_snippets::{ApiError, Shop, reserve};
use serde::{Deserialize, Serialize};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{Client, Defaults, PgOptions, PgStore, prelude::*};

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Paid;

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, item: String) -> Result<bool, StepError<ApiError>> {
    reserve(cx, &item).await?;
    Ok(signal::<Paid>(cx).within(days(3)).await.is_some())
}

async fn engine(url: &str, shop: Shop) -> Result<Engine<Shop>, Box<dyn Error>> {
    // ANCHOR: postgres
    // url: postgres://app@db.example/shop?sslmode=verify-full
    let store = Arc::new(PgStore::open(url).await?);
    let engine = Engine::builder(store, shop).defaults(Defaults::V1).saga::<order>().start().await?;
    // ANCHOR_END: postgres
    Ok(engine)
}

async fn client(pool: sqlx::PgPool) -> Result<Client, Box<dyn Error>> {
    // ANCHOR: pool_only
    let client = Client::new(Arc::new(PgOptions::pool(pool).pool_only().open().await?));
    // ANCHOR_END: pool_only
    Ok(client)
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let cluster = saga_cluster::Cluster::start()?;
    let _engine = engine(&cluster.url(), Shop::default()).await?;
    let client = client(sqlx::PgPool::connect(&cluster.url()).await?).await?;
    let run = client.start(order("pen".to_owned())).key("order-1").await?;
    run.send(Paid).await?;
    assert_eq!(run.outcome().await?, RunOutcome::Completed(true));
    PgOptions::pool(sqlx::PgPool::connect(&cluster.url()).await?).schema("orders").open().await?;
    Ok(())
}

#[test]
fn a_saga_runs_on_postgres() -> Result<(), Box<dyn Error>> {
    saga_programs::skip_without!(Postgres);
    main()
}
