//! The Diesel code that the documentation of `Database` shows, and the same step with diesel-async, both with Diesel's
//! query builder.

use diesel::r2d2::{ConnectionManager, Pool};
use diesel::{Connection, ExpressionMethods, PgConnection, QueryDsl};
use saga_cluster::Cluster;
use saga_core::{Client, Engine, Handle, PlainFailure, RunOutcome, Saga, saga};
use saga_postgres::PgStore;
use std::sync::Arc;

type AppResult<T> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

diesel::table! {
    stock (article) {
        article -> Text,
        units -> Integer,
    }
}

mod with_diesel {
    use super::{AppResult, stock};
    use diesel::prelude::*;
    use saga_core::{StepCx, step};
    use saga_diesel::{Database, Transaction};

    // ANCHOR: step
    #[step(transactional(own_connection), no_undo)]
    pub async fn deduct(_cx: &StepCx<Database>, tx: &mut Transaction, article: String) -> AppResult<i32> {
        let update = diesel::update(stock::table.find(article)).set(stock::units.eq(stock::units - 1));
        Ok(tx.run(move |conn| update.returning(stock::units).get_result(conn)).await?)
    }
    // ANCHOR_END: step
}

#[saga(version = 1, owner = "shop")]
async fn order(cx: &mut Saga, article: String) -> Result<i32, PlainFailure> {
    Ok(*with_diesel::deduct(cx, article).await?)
}

// ANCHOR: start
fn sell(client: &Client, database: &saga_diesel::Database, conn: &mut PgConnection) -> AppResult<Handle<order>> {
    let run = conn.transaction(|conn| -> AppResult<_> {
        // Write your own rows here.
        Ok(client.start(order("pen".to_owned())).key("order 7").in_transaction(database, conn)?)
    })?;
    Ok(database.committed(run))
}
// ANCHOR_END: start

fn stocked(cluster: &Cluster) -> PgConnection {
    use diesel::connection::SimpleConnection;
    let mut connection = PgConnection::establish(&cluster.url()).unwrap();
    let tables = "CREATE TABLE stock (article text PRIMARY KEY, units int); INSERT INTO stock VALUES ('pen', 3);";
    connection.batch_execute(&format!("{tables} {}", saga_diesel::MIGRATION)).unwrap();
    connection
}

#[tokio::test(flavor = "multi_thread")]
async fn diesel_starts_a_run_and_runs_its_step() {
    let cluster = Cluster::start().unwrap();
    let (mut connection, store) = (stocked(&cluster), PgStore::open(&cluster.url()).await.unwrap());
    let pool = Pool::builder().max_size(1).build(ConnectionManager::new(cluster.url())).unwrap();
    let database = saga_diesel::Database::new(pool).with_store(store.clone());
    let engine = Engine::builder(Arc::new(store), database.clone()).saga::<order>().start().await.unwrap();
    let client = Client::clone(&engine);
    let run = tokio::task::spawn_blocking(move || sell(&client, &database, &mut connection)).await.unwrap().unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(2));
}

mod with_diesel_async {
    use super::*;
    use diesel_async::pooled_connection::{AsyncDieselConnectionManager, deadpool};
    use diesel_async::{AsyncConnection, AsyncPgConnection, RunQueryDsl};
    use saga_core::testing::TestCx;
    use saga_core::{StepCx, step};
    use saga_diesel_async::{Database, Transaction};

    #[step(transactional(own_connection), no_undo)]
    async fn deduct(_cx: &StepCx<Database>, tx: &mut Transaction, article: &str) -> AppResult<i32> {
        let update = || diesel::update(stock::table.find(article)).set(stock::units.eq(stock::units - 1));
        let connection = &mut **tx;
        update().execute(connection).await?;
        // A transaction of the application's helper becomes a savepoint.
        Ok(tx.transaction(async |conn| update().returning(stock::units).get_result::<i32>(conn).await).await?)
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_unit_test_runs_a_step_of_diesel_async_once() {
        let cluster = Cluster::start().unwrap();
        stocked(&cluster);
        let manager = AsyncDieselConnectionManager::<AsyncPgConnection>::new(cluster.url());
        let test = TestCx::new(Database::new(deadpool::Pool::builder(manager).build().unwrap()));
        let call = test.call(|cx| deduct(cx, "pen"));
        assert_eq!((*call.run().await.unwrap(), *call.run().await.unwrap()), (1, 1));
    }
}
