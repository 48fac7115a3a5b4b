//! A worker whose run or key stays locked by an application's transaction.

use crate::common::{LONG, connect, count, create, leased, start, until_blocked, worker};
use saga_cluster::MySqlServer;
use saga_core::decide::State;
use saga_core::store::conformance::requests::{append, new_run};
use saga_core::store::{Store, Write};
use saga_core::{Client, Engine, PlainFailure, RunOutcome, Saga, Settings, StepCx, saga, step};
use saga_faults::wait_until;
use saga_mysql::{MySqlOptions, MySqlStore};
use sqlx::{AssertSqlSafe, Executor};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;

#[step(idempotent, irreversible)]
pub async fn pass(cx: &StepCx<Arc<Semaphore>>) -> Result<(), PlainFailure> {
    drop(cx.env().acquire().await);
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn gate(cx: &mut Saga) -> Result<(), PlainFailure> {
    pass(cx).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_worker_gives_up_a_locked_run_and_continues_the_others() {
    let server = MySqlServer::start().unwrap();
    let store = MySqlOptions::url(&server.url()).request_timeout(Duration::from_secs(2)).open().await.unwrap();
    let permits = Arc::new(Semaphore::new(0));
    let mut settings = Settings::default();
    (settings.lease, settings.renew) = (Duration::from_secs(6), Duration::from_secs(1));
    let engine =
        Engine::builder(Arc::new(store), permits.clone()).settings(settings).saga::<gate>().start().await.unwrap();
    let locked = engine.start(gate()).key("locked").await.unwrap();
    wait_until!(count(&server.url(), "saga_runs WHERE worker IS NOT NULL").await == 1);
    let mut application = connect(&server.url()).await;
    let lock = format!("BEGIN; SELECT 1 FROM saga_runs WHERE run = x'{}' FOR UPDATE", locked.id().0.simple());
    application.execute(AssertSqlSafe(lock)).await.unwrap();
    permits.add_permits(9);
    until_blocked(&server.url()).await;

    let client = Client::new(Arc::new(MySqlStore::open(&server.url()).await.unwrap()));
    let other = client.start(gate()).key("other").await.unwrap();
    wait_until!(other.status().await.unwrap().state == State::Completed);
    application.execute("COMMIT").await.unwrap();
    assert_eq!(locked.outcome().await.unwrap(), RunOutcome::Completed(()));
}

#[tokio::test]
async fn a_blocked_commit_costs_its_other_runs_no_lease() {
    let (server, store) = start().await;
    let runs = [leased(&store).await, leased(&store).await, leased(&store).await];
    let other = create(&store, new_run("other")).await;
    let lock_run = format!("SELECT 1 FROM saga_runs WHERE run = x'{}' FOR UPDATE", runs[1].0.simple());
    let lock_key = format!("UPDATE saga_runs SET run_key = '2' WHERE run = x'{}'", other.0.simple());
    for (round, lock, expected) in [(1, lock_run, vec![runs[0], runs[2]]), (2, lock_key, runs.to_vec())] {
        let mut application = connect(&server.url()).await;
        application.execute(AssertSqlSafe(format!("BEGIN; {lock}"))).await.unwrap();
        let mut writes = runs.map(|run| Write::Append(append(run, round.into()))).to_vec();
        writes.push(Write::Create(new_run(&round.to_string())));
        let (results, ()) = tokio::join!(store.commit(writes), async {
            until_blocked(&server.url()).await;
            // Less than half of this lease remains, so a lease that is not extended is lost.
            let renewed = store.renew(&worker(), LONG * 3_u32.pow(round)).await.unwrap();
            assert_eq!(BTreeSet::from_iter(renewed.iter().map(|lease| lease.run)), BTreeSet::from_iter(expected));
            application.execute("ROLLBACK").await.unwrap();
        });
        assert!(results.unwrap().iter().all(Result::is_ok), "{lock}");
    }
}
