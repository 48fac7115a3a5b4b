//! The key policy in the SQL functions, and with purges in SQL.

use crate::common::{query_number, run_sql};
use crate::databases::restores::{await_all_runs, booking, membership};
use crate::databases::start_keys::{purge, purged, set_policy, worker};
use saga_cluster::Cluster;
use saga_core::time::days;
use saga_faults::wait_until;
use saga_postgres::PgStore;
use sqlx::{Connection, Executor, PgConnection};
use uuid::Uuid;

async fn start(connection: &mut PgConnection, key: &str) -> sqlx::Result<Uuid> {
    let sql = r#"SELECT saga.saga_start('booking', $1, '{"item": "seat"}', tenant => 'café')"#;
    sqlx::query_scalar(sql).bind(key).fetch_one(connection).await
}

#[tokio::test(flavor = "multi_thread")]
async fn sql_follows_the_policy_with_the_documented_grants() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let (engine, _) = worker(&store).await;
    let mut web = PgConnection::connect(&cluster.url()).await.unwrap();
    web.execute(concat!("CREATE ROLE web;", include_str!("queries/start_grants.sql"), "SET ROLE web")).await.unwrap();
    for (key, derives) in [("random", false), ("derived", true)] {
        set_policy(&store, days(1), derives).await;
        let run = start(&mut web, key).await.unwrap();
        assert_eq!((start(&mut web, key).await.unwrap(), run.get_version_num() == 5), (run, derives));
        engine.start(membership(1)).key(key).await.unwrap();
        await_all_runs(&engine).await;
        run_sql(&cluster.url(), &include_str!("queries/forget.sql").replace("'90 days'", "'0 days'")).await;

        let error = start(&mut web, key).await.unwrap_err();
        assert_eq!(error.as_database_error().unwrap().constraint(), Some("saga_key_purged"), "{error}");
        for start in [engine.start(membership(1)), engine.start(membership(1)).tenant("café")] {
            assert_eq!(purged(start.key(key).await).1, !derives);
        }
    }
    assert!(web.fetch_all("SELECT saga.saga_key_registers('{blob-store-id}')").await.unwrap().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_start_sees_a_purge_that_commits_after_it_began() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    set_policy(&store, days(1), false).await;
    let (engine, _) = worker(&store).await;
    let mut sql = PgConnection::connect(&cluster.url()).await.unwrap();
    let in_rust = |key: &str| engine.start(booking("seat".to_owned())).tenant("café").key(key).into_future();

    in_rust("blocked").await.unwrap();
    await_all_runs(&engine).await;
    sql.execute("BEGIN; DELETE FROM saga.saga_runs").await.unwrap();
    let (started, ()) = tokio::join!(in_rust("blocked"), async {
        wait_until!(query_number(&cluster.url(), "SELECT count(*) FROM pg_locks WHERE NOT granted").await > 0);
        sql.execute("COMMIT").await.unwrap();
    });
    purged(started);

    sql.execute("BEGIN").await.unwrap();
    start(&mut sql, "staged").await.unwrap();
    in_rust("staged").await.unwrap();
    purge(&store).await;
    assert!(sql.execute("COMMIT").await.unwrap_err().to_string().contains("repeat the transaction"));
}
