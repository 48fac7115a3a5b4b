//! The workers and clients of a store know a saga by its name, whatever its Rust path is in each of them.

use crate::harness::{Go, Harness, assert_done, let_workers_run, outcome};
use saga_core::contract::Class;
use saga_core::journal::{Action, Decision, Reason};
use saga_core::operator::ReviewView;
use saga_core::schedule::{Cron, Repeated, Skipped};
use saga_core::simulate::explore;
use saga_core::store::audit::AuditRecord;
use saga_core::store::{OperatorStore, Page, ReviewChange, ReviewFilter, ReviewRow};
use saga_core::testing::lock_file;
use saga_core::time::{days, seconds};
use saga_core::{CallNumber, Client, Engine, EngineBuilder, Environment, FailureReport, RunOutcome, Timestamp};
use saga_sqlite::{SqliteOptions, SqliteStore, rusqlite};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
use std::sync::Arc;
use tokio::time::sleep;

macro_rules! region {
    ($region:ident, $version:literal) => {
        pub mod $region {
            use crate::harness::Go;
            use saga_core::{PlainFailure, Saga, StepCx, UndoCx, continue_as_new, saga, signal, step};

            pub struct Account;

            #[step(compensable(undo = refund), idempotent)]
            pub async fn charge(_cx: &StepCx<Account>) -> Result<(), PlainFailure> {
                Ok(())
            }

            async fn refund(_cx: &UndoCx<Account>) -> Result<(), PlainFailure> {
                Ok(())
            }

            #[saga(version = $version, owner = "payments")]
            pub async fn payment(cx: &mut Saga) -> Result<(), PlainFailure> {
                charge(cx).await?;
                signal::<Go>(cx).forever().await;
                Ok(())
            }

            #[saga(version = $version, owner = "payments", keeps(charge))]
            pub async fn plan(cx: &mut Saga) -> Result<(), PlainFailure> {
                charge(cx).await?;
                signal::<Go>(cx).forever().await;
                continue_as_new(cx, plan()).await
            }
        }
    };
}
region!(eu, 1);
region!(us, 1);
region!(later, 2);

#[derive(Environment)]
struct Accounts {
    eu: eu::Account,
    us: us::Account,
    later: later::Account,
}

const ACCOUNTS: Accounts = Accounts { eu: eu::Account, us: us::Account, later: later::Account };

fn worker(harness: &Harness) -> EngineBuilder<Accounts> {
    Engine::builder(harness.store.clone(), ACCOUNTS)
}

fn daily() -> Cron {
    Cron::new("0 9 * * *", "UTC", Skipped::Skip, Repeated::First).unwrap()
}

async fn open_reviews(harness: &Harness) -> Vec<ReviewView> {
    let_workers_run().await;
    harness.anna().reviews(ReviewFilter::default(), Page::first(99)).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_rolling_deploy_moves_a_saga_with_its_environment() {
    let harness = Harness::new();
    let old = worker(&harness).saga::<us::payment>().start().await.unwrap();
    let run = old.start(us::payment()).await.unwrap();
    let_workers_run().await;
    let new = worker(&harness).saga::<eu::payment>().start().await.unwrap();
    assert!(old.stop(seconds(1)).await);

    let _ = run.cancel("customer", "changed my mind").await.unwrap();
    assert!(matches!(outcome!(run), RunOutcome::Cancelled { .. }));
    new.start(eu::payment()).await.unwrap();
    assert_eq!(open_reviews(&harness).await, []);
}

#[tokio::test(start_paused = true)]
async fn a_client_starts_and_schedules_a_saga_that_the_workers_have_under_another_path() {
    let harness = Harness::new();
    let _engine = worker(&harness).saga::<eu::payment>().start().await.unwrap();
    let client = Client::new(harness.store.clone());
    client.schedule("daily", daily(), us::payment()).await.unwrap();
    let run = client.start(us::payment()).await.unwrap();
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    sleep(days(1)).await;
    assert_eq!(open_reviews(&harness).await, []);
}

#[tokio::test(start_paused = true)]
async fn a_later_version_with_another_environment_opens_no_review() {
    let harness = Harness::new();
    let _old = worker(&harness).saga::<us::payment>().start().await.unwrap();
    let new = worker(&harness).saga::<later::payment>().saga::<us::plan>().saga::<later::plan>().start().await.unwrap();
    new.start(later::payment()).await.unwrap();
    new.start(us::plan()).await.unwrap().send(Go).await.unwrap();
    assert_eq!(open_reviews(&harness).await, []);
}

/// A worker of 0.1.3 needs both keys, and takes a saga without environments for its own.
#[tokio::test(start_paused = true)]
async fn a_description_gives_release_0_1_3_no_reason_to_suspect_a_namesake() {
    let harness = Harness::new();
    let engine = worker(&harness).saga::<eu::payment>().start().await.unwrap();
    let run = engine.start(eu::payment()).await.unwrap().id();
    let row = engine.store().run(run).await.unwrap().unwrap();
    let described = engine.store().described(&row.definition).await.unwrap().unwrap();
    let described: Value = serde_json::from_str(&described).unwrap();
    let path = concat!(module_path!(), "::eu::payment");
    assert_eq!(described["values"]["origin"], json!({"path": path, "environments": []}));
}

#[tokio::test(start_paused = true)]
async fn a_name_reused_review_of_release_0_1_3_can_be_closed() {
    let harness = Harness::new();
    let engine = worker(&harness).saga::<eu::payment>().start().await.unwrap();
    let handle = engine.start(eu::payment()).await.unwrap();
    let_workers_run().await;
    let (run, review) = (handle.id(), 1_000_000_001);
    let (code, message) = (Some("name_reused".to_owned()), "two sagas have one name".to_owned());
    let row = ReviewRow {
        run,
        saga: "payment".to_owned(),
        review,
        call: Some(CallNumber(0)),
        step: Some("charge".to_owned()),
        reason: Reason::Discrepancy,
        owner: "payments".to_owned(),
        level: 0,
        last: FailureReport { class: Class::Unknown, code, reference: None, message },
        first: None,
        actions: vec![Action::MarkUndone, Action::Escalate],
        opened: Timestamp(0),
        requested: None,
        settled: None,
    };
    let actor = json!({"id": "worker", "name": "worker", "kind": "system"});
    let record = json!({"actor": actor, "role": "operator", "origin": "a test", "action": "note", "why": "0.1.3"});
    let record: AuditRecord = serde_json::from_value(record).unwrap();
    harness.store.change_review(run, ReviewChange::Open(Box::new(row)), record).await.unwrap().unwrap();
    assert_eq!(open_reviews(&harness).await.len(), 1);

    assert_done(harness.anna().decide(run, review, Decision::MarkUndone, "it has only moved", None).await.unwrap());
    assert_eq!(open_reviews(&harness).await, []);
    handle.send(Go).await.unwrap();
    assert_eq!(outcome!(handle), RunOutcome::Completed(()));
}

#[test]
fn a_simulation_can_deploy_a_saga_that_has_moved_with_its_environment() {
    let deploy = explore(eu::payment).environment(|_| ACCOUNTS).deploy_from(us::payment).signal(Go);
    deploy.output::<eu::charge>(|| ()).output::<us::charge>(|| ()).faults(0).events(1).prove();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_start_under_another_path_gets_the_configured_owner_also_in_a_transaction() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("shop.db");
    let store = SqliteOptions::file(&path).beside_other_tables().open().unwrap();
    let builder = Engine::builder(Arc::new(store.clone()), ACCOUNTS).saga::<eu::payment>();
    assert!(builder.owner::<eu::payment>("finance").start().await.unwrap().stop(seconds(5)).await);

    let (client, mut connection) = (Client::new(Arc::new(store.clone())), rusqlite::Connection::open(path).unwrap());
    let tx = connection.transaction().unwrap();
    let run = client.start(us::payment()).in_transaction(&store, &tx).unwrap().id();
    tx.commit().unwrap();
    for run in [run, client.start(us::payment()).await.unwrap().id()] {
        assert_eq!(client.store().run(run).await.unwrap().unwrap().owner, "finance");
    }
}

#[test]
fn a_lock_file_has_no_rust_path() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.lock");
    lock_file::<Accounts>(&path).saga::<us::payment>().write().unwrap();
    let before = std::fs::read_to_string(&path).unwrap();
    let moved = lock_file::<Accounts>(&path).saga::<eu::payment>();
    assert!(moved.compare().unwrap().is_empty());
    moved.write().unwrap();
    assert_eq!(std::fs::read_to_string(&path).unwrap(), before);
}

#[tokio::test(flavor = "multi_thread")]
async fn two_programs_that_include_one_module_share_its_runs() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("billing.db");
    let mut command = Command::new(env!("CARGO_BIN_EXE_billing-worker"));
    let mut other = command.arg(&path).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    assert_eq!(BufReader::new(other.stdout.as_mut().unwrap()).lines().next().unwrap().unwrap(), "started");

    let store = Arc::new(SqliteStore::open(path).unwrap());
    let run = Client::new(store.clone()).start(crate::billing::invoice()).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    let builder = Engine::builder(store, crate::billing::Ledger).saga::<crate::billing::invoice>();
    let engine = builder.start().await.unwrap();
    // This closes its input.
    assert!(other.wait().unwrap().success());
    let run = engine.start(crate::billing::invoice()).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert!(engine.reviews(Page::first(9)).await.unwrap().is_empty());
}
