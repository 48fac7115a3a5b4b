//! The cost of claims in a large store, and claims that compete for runs and locks.

use crate::common::{LONG, claim, column, connect, create, execute, leased, start, until_blocked, worker};
use saga_cluster::MySqlServer;
use saga_core::decide::State;
use saga_core::store::conformance::requests::{definition, new_run};
use saga_core::store::{Claim, NewRun, OperatorStore, Page, RunFilter, Store, TenantLimits, WorkerId, Write};
use saga_mysql::MySqlStore;
use sqlx::{AssertSqlSafe, Executor, Row};
use std::collections::BTreeSet;
use std::time::Duration;

/// Returns the number of rows and index entries that the server has looked at.
async fn rows_read(url: &str) -> u64 {
    let status =
        "SHOW GLOBAL STATUS WHERE variable_name LIKE 'Handler_read%' OR variable_name = 'Handler_icp_attempts'";
    let rows = connect(url).await.fetch_all(status).await.unwrap();
    rows.iter().map(|row| row.get_unchecked::<String, _>(1).parse::<u64>().unwrap()).sum()
}

const DIGITS: &str = "CREATE TABLE digits (n INT); INSERT INTO digits VALUES (0),(1),(2),(3),(4),(5),(6),(7),(8),(9)";

/// Copies the run `template` ten to the power of `digits` times, with these values for `tenant, state, ended, due`.
async fn multiply(url: &str, name: &str, digits: u32, [tenant, state, ended, due]: [&str; 4]) {
    let tables = String::from_iter((0..digits).map(|digit| format!(", digits d{digit}")));
    let number = Vec::from_iter((0..digits).map(|digit| format!("d{digit}.n"))).join(", ");
    let insert = format!(
        "INSERT INTO saga_runs (run, run_key, tenant, state, ended, due, saga, version, fingerprint, input_digest,
             owner, created, past_pivot, length, inbox_last, fence, claims, updated)
         SELECT CONCAT('{name}', {number}), CONCAT('{name}', {number}), {tenant}, {state}, {ended}, {due}, saga,
             version, fingerprint, '', owner, 1, 0, 1, 0, 0, 0, 1
         FROM saga_runs {tables} WHERE tenant = '' AND run_key = 'template' ORDER BY 1; ANALYZE TABLE saga_runs"
    );
    execute(url, &insert).await;
}

#[tokio::test]
async fn workers_read_no_ended_or_sleeping_runs() {
    let server = MySqlServer::with(&["innodb_buffer_pool_size=512M"]).unwrap();
    let (url, store) = (server.url(), MySqlStore::open(&server.url()).await.unwrap());
    create(&store, new_run("template")).await;
    execute(&url, DIGITS).await;
    let digits = if std::env::var_os("SAGA_SHORT_TESTS").is_some() { 5 } else { 6 };
    multiply(&url, "ended", digits, ["CONCAT('a', d0.n, d1.n, d2.n, d3.n)", "'completed'", "1", "NULL"]).await;
    multiply(&url, "asleep", 4, ["'b'", "'waiting'", "0", "IF(d0.n = 0, NULL, 4e15)"]).await;
    multiply(&url, "backlog", 4, ["CONCAT('c', d0.n)", "'running'", "0", "1"]).await;
    store.enroll(&worker(), vec![definition()], LONG).await.unwrap();

    // The first claim reads the due runs. The server counts each of them twice, and the lookup of its priority.
    let before = rows_read(&url).await;
    assert_eq!(store.claim(claim(5)).await.unwrap().len(), 5);
    let read = rows_read(&url).await - before;
    assert!(read < 36_000, "{read} rows were read");

    let before = rows_read(&url).await;
    for limits in [TenantLimits::none(), TenantLimits::each(9)] {
        assert_eq!(store.claim(Claim { limits, ..claim(5) }).await.unwrap().len(), 5);
    }
    let other = saga_core::store::DefinitionRow { version: 9, ..definition() };
    assert_eq!(store.claim(Claim { definitions: vec![other], ..claim(5) }).await.unwrap(), []);
    assert_eq!(store.renew(&worker(), LONG).await.unwrap().len(), 15);
    assert_eq!(store.sweep(Duration::ZERO, 9).await.unwrap(), []);
    let read = rows_read(&url).await - before;
    // The status query itself reads about a thousand rows.
    assert!(read < 6_000, "{read} rows were read");
}

#[tokio::test]
async fn searches_for_open_and_abandoned_runs_read_no_others() {
    let (server, store) = start().await;
    let url = server.url();
    create(&store, new_run("template")).await;
    execute(&url, DIGITS).await;
    multiply(&url, "abandoned", 1, ["''", "'abandoned'", "1", "NULL"]).await;
    for name in ["completed", "refused"] {
        multiply(&url, name, 4, ["''", &format!("'{name}'"), "1", "NULL"]).await;
    }
    let open = Vec::from_iter(State::ALL.into_iter().filter(|state| !state.is_terminal()));
    let both = [&open[..], &[State::Abandoned]].concat();
    let search = async |states: &[State], expected: usize| {
        let before = rows_read(&url).await;
        for (saga, tenant) in [(None, None), (Some(definition().saga), None), (None, Some(String::new()))] {
            let filter = RunFilter { states: states.to_vec(), saga, tenant, ..RunFilter::default() };
            assert_eq!(store.list(filter.clone(), Page::first(20)).await.unwrap().len(), expected);
            store.count(filter).await.unwrap();
        }
        rows_read(&url).await - before
    };
    for (states, expected) in [(&open[..], 1), (&both, 11), (&[State::Abandoned], 10)] {
        let read = search(states, expected).await;
        assert!(read < 6_000, "{states:?}: {read} rows were read");
    }

    // A store of release 0.1.2 lacks the index.
    execute(&url, "DROP INDEX by_state ON saga_runs").await;
    assert!(search(&open, 1).await < 6_000 && search(&both, 11).await > 6_000);
    execute(&url, store.warnings().await.unwrap()[0].split('`').nth(1).unwrap()).await;
    assert!(search(&both, 11).await < 6_000);
    assert_eq!(store.warnings().await.unwrap(), [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_workers_share_the_runs_within_the_limit_of_a_tenant() {
    let (server, store) = start().await;
    let new =
        |key: u32| NewRun { tenant: ["free", "limited"][key as usize % 2].to_owned(), ..new_run(&key.to_string()) };
    store.commit((0..200).map(|key| Write::Create(new(key))).collect()).await.unwrap();
    // Make the workers wait, so that their first claims start together.
    let mut barrier = connect(&server.url()).await;
    barrier.execute("BEGIN; SELECT 1 FROM saga_claim_lock FOR UPDATE").await.unwrap();
    let workers = Vec::from_iter((0..4).map(|number| {
        let url = server.url();
        tokio::spawn(async move {
            let (store, mut runs) = (MySqlStore::open(&url).await.unwrap(), Vec::new());
            let limits = TenantLimits::none().and("limited", 7);
            let claim = Claim { worker: WorkerId(number.to_string()), limits, ..claim(3) };
            while let claimed = store.claim(claim.clone()).await.unwrap()
                && !claimed.is_empty()
            {
                runs.extend(claimed.iter().map(|claimed| claimed.row.run));
            }
            runs
        })
    }));
    until_blocked(&server.url()).await;
    barrier.execute("COMMIT").await.unwrap();
    let mut runs = Vec::new();
    for worker in workers {
        runs.extend(worker.await.unwrap());
    }
    assert_eq!((runs.len(), BTreeSet::from_iter(&runs).len()), (107, 107));
}

#[tokio::test]
async fn a_locked_run_blocks_neither_claims_nor_other_leases() {
    let (server, store) = start().await;
    let (locked_lease, free_lease) = (leased(&store).await, leased(&store).await);
    let (locked_due, free_due) = (create(&store, new_run("a")).await, create(&store, new_run("b")).await);
    let mut application = connect(&server.url()).await;
    let lock = |run: saga_core::RunId| format!("SELECT 1 FROM saga_runs WHERE run = x'{}' FOR UPDATE", run.0.simple());
    let begin = "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; BEGIN; SELECT id FROM saga_store";
    let locks = format!("{begin}; {}; {}", lock(locked_lease), lock(locked_due));
    application.execute(AssertSqlSafe(locks)).await.unwrap();

    let before = store.run(free_lease).await.unwrap().unwrap().due;
    // A lease that was not extended is never reported as renewed. It is lost once less than half of a lease remains.
    let failed = store.renew(&worker(), LONG).await.unwrap_err();
    assert!(failed.to_string().contains(&format!("locks the run {locked_lease}")), "{failed}");
    assert!(store.run(free_lease).await.unwrap().unwrap().due > before);
    let renewed = store.renew(&worker(), 2 * LONG).await.unwrap();
    assert_eq!(Vec::from_iter(renewed.iter().map(|lease| lease.run)), [free_lease]);
    assert_eq!(store.claim(claim(1)).await.unwrap()[0].row.run, free_due);
    assert_eq!(column(&server.url(), "SELECT fence FROM saga_runs WHERE run_key = 'a'").await, ["0"]);
}
