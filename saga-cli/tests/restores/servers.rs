//! A change of the database server tells a person, and stops nothing.

use super::*;
use saga_cluster::{Cluster, Replicated};
use saga_core::{
    CheckResult, Defaults, Incident, IncidentCause, IncidentNotifier, Notice, Notifier, NotifyError, PlainFailure,
};
use saga_postgres::PgStore;
use std::sync::Mutex;

#[derive(Clone, Default)]
struct Pager(Arc<Mutex<Vec<IncidentCause>>>);

impl Notifier for Pager {
    async fn notify(&self, _notice: &Notice) -> Result<(), NotifyError> {
        Ok(())
    }
}

impl IncidentNotifier for Pager {
    async fn notify_incident(&self, incident: &Incident) -> Result<(), NotifyError> {
        self.0.lock().unwrap().push(incident.cause.clone());
        Ok(())
    }
}

/// Runs a worker until it has recorded the server.
async fn record_server(store: Arc<dyn Store>) {
    let engine = worker(store.clone(), &FakeRemote::default()).await;
    let read = || store.registers().unwrap().registers_from("operator-state server", 1);
    wait_until!(read().await.unwrap().iter().any(|(_, value)| value.contains("timeline 1")));
    assert!(engine.stop(seconds(5)).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_synchronous_failover_sends_a_notice_and_holds_no_run() {
    skip_without!(Postgres);
    let (company, mut cluster, pager) = (Company::open().await, Replicated::start().unwrap(), Pager::default());
    record_server(Arc::new(PgStore::open(&cluster.url()).await.unwrap())).await;
    cluster.fail_over().unwrap();
    let url = cluster.servers[1].url();
    let saga = |line: &str, part: &str| expect(&company, ADMIN, &format!("--store {url} {line}"), 0, part);
    saga("store check", "timeline 2");
    let engine = Engine::builder(Arc::new(PgStore::open(&url).await.unwrap()), company.bank.clone()).saga::<invoice>();
    let engine = engine.notify_by_cause(pager.clone(), None).start().await.unwrap();
    wait_until!(*pager.0.lock().unwrap() == [IncidentCause::ServerChange], seconds = 60);
    engine.start(invoice()).await.unwrap().send(Release::Now).await.unwrap();
    wait_until!(company.bank.made("pay") == 1);
    saga("recovery dismiss --reason synchronous --yes", "");
    saga("recovery show", "has had no recovery");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restored_dump_is_noticed_without_privileges_and_a_restart_is_not() {
    skip_without!(Postgres);
    let (company, mut cluster) = (Company::open().await, Cluster::with(&[]).unwrap());
    cluster.sql("CREATE ROLE shop LOGIN; GRANT CREATE ON DATABASE postgres TO shop").unwrap();
    let url = format!("postgres://shop@127.0.0.1:{}/postgres", cluster.port());
    let saga = |line: &str, part: &str| expect(&company, ADMIN, &format!("--store {url} {line}"), 0, part);
    record_server(Arc::new(PgStore::open(&url).await.unwrap())).await;
    cluster.restart().unwrap();
    saga("recovery show", "has had no recovery");
    let mut restore = cluster.shell(r#"pg_dump -Fc -f dump "$URL" && pg_restore --clean -d "$URL" dump"#);
    assert!(restore.env("URL", cluster.url()).current_dir(company.folder.path()).status().unwrap().success());
    saga("recovery show", "The server of the store changed");
    saga("recovery start --since 2020-01-01 --reason dump --yes", "");
    assert!(!saga("recovery show", "lost period").contains("changed"));

    cluster.sql("REVOKE EXECUTE ON FUNCTION pg_control_system FROM PUBLIC").unwrap();
    assert!(!saga("recovery show", "lost period").contains("changed"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recovery_that_a_worker_starts_covers_the_change_of_server() {
    skip_without!(Postgres);
    let (company, mut primary) = (Company::open().await, Cluster::with(&[]).unwrap());
    let proxy = saga_cluster::Proxy::to(primary.port()).unwrap();
    let store = Arc::new(PgStore::open(&saga_cluster::url_of([proxy.port()])).await.unwrap());
    record_server(store.clone()).await;
    let engine = worker(store, &company.bank).await;
    let standby = primary.standby().unwrap();
    standby.promote().unwrap();
    let lost = engine.start(invoice()).await.unwrap();
    wait_until!(lost.status().await.unwrap().state == State::Waiting);
    primary.kill();
    proxy.lead_to(standby.port());
    let shown = || company.command(ADMIN, &format!("--store {} recovery show", standby.url())).text;
    wait_until!(shown().contains(&lost.id().to_string()), seconds = 40);
    wait_until!(!shown().contains("changed"));
}

/// The key of each transfer. The bank does not deduplicate them.
type Transfers = Arc<Mutex<Vec<String>>>;

#[step(irreversible, not_idempotent, verifiable(check = find_transfer))]
async fn transfer(cx: &StepCx<Transfers>) -> Result<(), PlainFailure> {
    cx.env().lock().unwrap().push(cx.key().to_owned());
    Ok(())
}

async fn find_transfer(cx: &StepCx<Transfers>) -> Result<CheckResult<()>, PlainFailure> {
    let exists = cx.env().lock().unwrap().iter().any(|key| key == cx.key());
    Ok(if exists { CheckResult::Applied(()) } else { CheckResult::NotApplied })
}

#[saga(version = 1, owner = "finance")]
async fn salary(cx: &mut Saga) -> Result<(), PlainFailure> {
    transfer(cx).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_worker_on_a_standby_that_lagged_does_not_repeat_a_transfer() {
    skip_without!(Postgres);
    let (primary, transfers) = (Cluster::with(&[]).unwrap(), Transfers::default());
    let store = Arc::new(PgStore::open(&primary.url()).await.unwrap());
    record_server(store.clone()).await;
    let run = saga_core::Client::new(store).start(salary()).await.unwrap().id();
    let standby = primary.standby().unwrap();
    standby.promote().unwrap();
    for url in [primary.url(), standby.url()] {
        let store = Arc::new(PgStore::open(&url).await.unwrap());
        let builder = Engine::builder(store.clone(), transfers.clone()).defaults(Defaults::V1);
        let engine = builder.saga::<salary>().start().await.unwrap();
        wait_until!(store.run(run).await.unwrap().unwrap().state == State::Completed);
        assert!(engine.stop(seconds(5)).await);
    }
    assert_eq!(transfers.lock().unwrap().len(), 1);
}
