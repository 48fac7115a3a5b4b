//! The book's SQL for removing old runs keeps the same runs as the library's purge.

use crate::common::{append, commit_one, head_in, leased_run, query_number, run_sql};
use saga_cluster::Cluster;
use saga_core::decide::State;
use saga_core::operator::{OperatorClient, Role};
use saga_core::store::{Append, Write};
use saga_core::time::days;
use saga_faults::{person, wait_until};
use saga_postgres::PgStore;
use sqlx::{AssertSqlSafe, Connection, Executor, PgConnection};
use std::sync::Arc;

fn discrepancy(key: &str) -> String {
    format!(
        "INSERT INTO saga.saga_reviews (run, review, saga, reason, owner, last, actions, opened, notify_tries)
         SELECT run, 1, saga, 'discrepancy', owner, '{{}}', '[]', now(), 0 FROM saga.saga_runs WHERE key = '{key}' FOR UPDATE"
    )
}

/// Creates one run of each kind, purges with the book's SQL or with the library, and returns the remaining keys.
async fn remaining_keys(by_sql: bool) -> Vec<String> {
    let cluster = Cluster::start().unwrap();
    let url = cluster.url();
    let store = PgStore::open(&url).await.unwrap();
    let open = leased_run(&store, "open").await;
    let child = format!("{open}:0:child");
    for key in ["old", "recent", "differs", "settled", "differs meanwhile", "lends a blob", &child] {
        let run = leased_run(&store, key).await;
        commit_one(&store, Write::Append(Append { head: head_in(State::Completed), ..append(run, 1) })).await;
    }
    let prepare = format!(
        r#"UPDATE saga.saga_runs SET created = created - interval '91 days', updated = updated - interval '91 days' WHERE key <> 'recent';
           {}; UPDATE saga.saga_reviews SET settled_at = now(); {};
           UPDATE saga.saga_journal SET body = '{{"started":{{"parent":{{"run":"{open}"}}}}}}'
           WHERE sequence = 1 AND run = (SELECT run FROM saga.saga_runs WHERE key = '{child}');
           INSERT INTO saga.saga_journal (run, sequence, at, kind, body)
           SELECT '{open}', 2, now(), 'uses_blobs', convert_to(to_json(run)::text, 'UTF8') FROM saga.saga_runs WHERE key = 'lends a blob'"#,
        discrepancy("settled"),
        discrepancy("differs")
    );
    run_sql(&url, &prepare).await;

    let mut connection = PgConnection::connect(&url).await.unwrap();
    let mut reconciliation = connection.begin().await.unwrap();
    reconciliation.execute(AssertSqlSafe(discrepancy("differs meanwhile"))).await.unwrap();
    let purge = tokio::spawn(async move {
        if by_sql {
            run_sql(&url, include_str!("queries/forget.sql")).await;
        } else {
            let anna = OperatorClient::new(Arc::new(store)).operator(person("anna", Role::Admin));
            anna.purge(days(90), "old").await.unwrap().unwrap();
        }
    });
    wait_until!(
        purge.is_finished()
            || query_number(&cluster.url(), "SELECT count(*) FROM pg_locks WHERE NOT granted").await > 0
    );
    reconciliation.commit().await.unwrap();
    purge.await.unwrap();
    let keys = "SELECT regexp_replace(key, '.*:', '') FROM saga.saga_runs ORDER BY 1";
    sqlx::query_scalar(keys).fetch_all(&mut connection).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn book_sql_keeps_the_same_runs_as_purge() {
    let by_library = remaining_keys(false).await;
    assert_eq!(by_library, ["child", "differs", "differs meanwhile", "lends a blob", "open", "recent"]);
    assert_eq!(remaining_keys(true).await, by_library);
}
