//! An exactly-once step on the application's own pool, with the store in memory.

use saga_connection::sqlx::{Database, Transaction};
use sqlx::PgPool;
use std::sync::Arc;
use typed_sagas::{Defaults, prelude::*};

type AppResult<T> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

// ANCHOR: steps
#[step(transactional(own_connection), compensable(undo = release))]
async fn reserve(_cx: &StepCx<Database>, tx: &mut Transaction, item: &str) -> AppResult<i64> {
    let insert = sqlx::query_scalar("INSERT INTO reservations (item) VALUES ($1) RETURNING id");
    Ok(insert.bind(item).fetch_one(&mut **tx).await?)
}

async fn release(_cx: &UndoCx<Database>, tx: &mut Transaction, id: &i64) -> AppResult<()> {
    sqlx::query("DELETE FROM reservations WHERE id = $1").bind(id).execute(&mut **tx).await?;
    Ok(())
}
// ANCHOR_END: steps

#[saga(version = 1, owner = "shop")]
async fn order(cx: &mut Saga, first: String, second: String) -> Result<(), PlainFailure> {
    reserve(cx, &first).await?;
    reserve(cx, &second).await?;
    Ok(())
}

async fn engine(store: Arc<MemoryStore>, pool: PgPool) -> AppResult<Engine<Database>> {
    // ANCHOR: engine
    let database = Database::new(pool);
    database.install().await?;
    let engine = Engine::builder(store, database).defaults(Defaults::V1).saga::<order>().start().await?;
    // ANCHOR_END: engine
    Ok(engine)
}

#[tokio::test]
async fn a_violated_constraint_undoes_the_order() -> AppResult<()> {
    let cluster = saga_cluster::Cluster::start()?;
    let pool = PgPool::connect(&cluster.url()).await?;
    sqlx::query("CREATE TABLE reservations (id bigserial, item text UNIQUE)").execute(&pool).await?;
    let engine = engine(Arc::new(MemoryStore::new()), pool.clone()).await?;
    let run = engine.start(order("pen".to_owned(), "pen".to_owned())).await?;
    assert!(matches!(run.outcome().await?, RunOutcome::Refused(error) if error.to_string().contains("23505")));
    assert!(sqlx::query("SELECT FROM reservations").fetch_optional(&pool).await?.is_none());
    Ok(())
}

#[test]
fn the_simulator_replaces_the_step_with_a_model() {
    struct Nothing;
    typed_sagas::testing::without_store!(Nothing, Database);
    let start = || order("pen".to_owned(), "ink".to_owned());
    typed_sagas::simulate::explore(start).environment(|_| Nothing).output::<reserve>(|| 7).faults(1).prove();
}
