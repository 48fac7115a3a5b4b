//! Sagas of one name in different workers and clients of a store are refused, or their owner is told.

use crate::harness::{Go, Harness, assert_done, let_workers_run, outcome};
use saga_core::journal::Decision;
use saga_core::operator::ReviewView;
use saga_core::schedule::{Cron, Repeated, Skipped};
use saga_core::simulate::explore;
use saga_core::store::{Page, ReviewFilter, StoreFuture};
use saga_core::testing::lock_file;
use saga_core::time::{days, minutes, seconds};
use saga_core::{
    Client, ClientError, Engine, EngineBuilder, Environment, PlainFailure, RunOutcome, Saga, StepCx, saga, step,
};
use saga_faults::intercept::{InterceptedStore, Interceptor};
use saga_sqlite::{SqliteOptions, SqliteStore, rusqlite};
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
use std::sync::Arc;
use tokio::time::sleep;

macro_rules! region {
    ($region:ident, $version:literal, $account:item) => {
        pub mod $region {
            use crate::harness::Go;
            use saga_core::{PlainFailure, Saga, StepCx, UndoCx, continue_as_new, saga, signal, step};

            $account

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
region!(eu, 1, pub struct Account;);
region!(us, 1, pub struct Account;);
region!(moved, 1, use super::us::Account;);
region!(later_eu, 2, use super::eu::Account;);
region!(later_us, 2, use super::us::Account;);

/// Two sagas whose second step shares an environment, and two parents without steps of their own.
macro_rules! with_a_receipt {
    ($module:ident, $region:ident, $version:literal) => {
        pub mod $module {
            use super::$region::{self, charge};
            use saga_core::{PlainFailure, Saga, child, saga};

            #[saga(version = $version, owner = "payments")]
            pub async fn sale(cx: &mut Saga) -> Result<(), PlainFailure> {
                charge(cx).await?;
                super::receipt(cx).await?;
                Ok(())
            }

            #[saga(version = 1, owner = "payments")]
            pub async fn checkout(cx: &mut Saga) -> Result<(), PlainFailure> {
                Ok(child(cx, $region::payment()).await?)
            }
        }
    };
}
with_a_receipt!(eu_shop, eu, 2);
with_a_receipt!(us_shop, us, 2);
with_a_receipt!(later_us_shop, us, 3);

#[step(no_undo, idempotent)]
async fn receipt(_cx: &StepCx<eu::Account>) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(name = "sale", version = 1, owner = "payments")]
async fn free_sale(cx: &mut Saga) -> Result<(), PlainFailure> {
    receipt(cx).await?;
    Ok(())
}

const US_PAYMENT: &str = concat!(module_path!(), "::us::payment");
const EU_PAYMENT: &str = concat!(module_path!(), "::eu::payment");

#[derive(Environment)]
struct Accounts {
    eu: eu::Account,
    us: us::Account,
}

const ACCOUNTS: Accounts = Accounts { eu: eu::Account, us: us::Account };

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

/// Asserts that exactly one review is open, and that it names these sagas.
async fn assert_told(harness: &Harness, paths: [&str; 2]) -> ReviewView {
    let [review] = open_reviews(harness).await.try_into().unwrap();
    assert_eq!((review.last.code.as_deref(), review.owner.as_str()), (Some("name_reused"), "payments"));
    assert!(paths.iter().all(|path| review.last.message.contains(&format!("workers::{path}`"))), "{review:?}");
    review
}

/// Leaves two open runs of `us::payment` without a worker.
async fn stopped_us_worker(harness: &Harness) -> [saga_core::Handle<us::payment>; 2] {
    let engine = worker(harness).saga::<us::payment>().start().await.unwrap();
    let runs = [engine.start(us::payment()).await.unwrap(), engine.start(us::payment()).await.unwrap()];
    let_workers_run().await;
    assert!(engine.stop(seconds(1)).await);
    runs
}

#[tokio::test(start_paused = true)]
async fn undoing_the_runs_of_a_stopped_namesake_opens_one_review() {
    let harness = Harness::new();
    let runs = stopped_us_worker(&harness).await;
    // The first worker replaces the stored path, but stops before any run is due.
    assert!(worker(&harness).saga::<eu::payment>().start().await.unwrap().stop(seconds(1)).await);
    let engine = worker(&harness).saga::<eu::payment>().start().await.unwrap();
    for run in runs {
        let _ = run.cancel("customer", "changed my mind").await.unwrap();
    }
    let ReviewView { run, review, .. } = assert_told(&harness, ["eu::payment", "us::payment"]).await;

    assert_done(harness.anna().decide(run, review, Decision::MarkUndone, "it has only moved", None).await.unwrap());
    assert!(engine.stop(seconds(1)).await);
    let restarted = worker(&harness).saga::<eu::payment>().start().await.unwrap();
    restarted.start(eu::payment()).await.unwrap();
    assert_eq!(open_reviews(&harness).await, []);
}

#[tokio::test(start_paused = true)]
async fn a_move_that_is_declared_or_keeps_the_environment_opens_no_review() {
    type Deploy = fn(EngineBuilder<Accounts>) -> EngineBuilder<Accounts>;
    let (undeclared, declared): (Deploy, Deploy) =
        (EngineBuilder::saga::<eu::payment>, |builder| builder.saga::<eu::payment>().moved_from(US_PAYMENT));
    for deploys in [vec![EngineBuilder::saga::<moved::payment> as Deploy], vec![declared], vec![undeclared, declared]] {
        let harness = Harness::new();
        let [run, _] = stopped_us_worker(&harness).await;
        let mut running: Option<Engine<Accounts>> = None;
        for deploy in deploys {
            if let Some(previous) = running.take() {
                assert!(previous.stop(seconds(1)).await);
            }
            running = Some(deploy(worker(&harness)).start().await.unwrap());
        }
        let _ = run.cancel("customer", "changed my mind").await.unwrap();
        assert!(matches!(outcome!(run), RunOutcome::Cancelled { .. }));
        assert_eq!(open_reviews(&harness).await, []);
    }
}

#[tokio::test(start_paused = true)]
async fn taking_over_the_schedule_of_a_namesake_opens_a_review_that_a_later_version_does_not_repeat() {
    let harness = Harness::new();
    let old = worker(&harness).saga::<us::payment>().start().await.unwrap();
    old.schedule("daily", daily(), us::payment()).await.unwrap();
    assert!(old.stop(seconds(1)).await);
    let new = worker(&harness).saga::<eu::payment>().start().await.unwrap();
    sleep(days(1)).await;
    assert_told(&harness, ["eu::payment", "us::payment"]).await;

    assert!(new.stop(seconds(1)).await);
    let later = worker(&harness).saga::<later_eu::payment>().start().await.unwrap();
    later.start(later_eu::payment()).await.unwrap();
    assert_told(&harness, ["eu::payment", "us::payment"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_higher_version_with_other_environments_opens_a_review_at_the_next_turn() {
    let harness = Harness::new();
    let engine = worker(&harness).saga::<us::plan>().saga::<later_eu::plan>().start().await.unwrap();
    let run = engine.start(us::plan()).await.unwrap();
    assert_eq!(open_reviews(&harness).await, []);
    run.send(Go).await.unwrap();
    assert_told(&harness, ["later_eu::plan", "us::plan"]).await;

    let harness = Harness::new();
    let engine = worker(&harness).saga::<us::plan>().saga::<later_us::plan>().start().await.unwrap();
    engine.start(us::plan()).await.unwrap().send(Go).await.unwrap();
    assert_eq!(open_reviews(&harness).await, []);
}

#[tokio::test(start_paused = true)]
async fn a_higher_version_in_another_worker_opens_a_review() {
    let harness = Harness::new();
    let _us = worker(&harness).saga::<us::payment>().start().await.unwrap();
    let eu = worker(&harness).saga::<later_eu::payment>().start().await.unwrap();
    eu.start(later_eu::payment()).await.unwrap();
    assert_told(&harness, ["later_eu::payment", "us::payment"]).await;
}

#[tokio::test(start_paused = true)]
async fn neither_a_shared_environment_nor_a_child_hides_a_namesake() {
    let harness = Harness::new();
    let _eu = worker(&harness).saga::<eu_shop::sale>().saga_with_children::<eu_shop::checkout>().start().await.unwrap();
    let refused = worker(&harness).saga::<us_shop::sale>().start().await.unwrap_err().to_string();
    assert!(refused.contains("eu_shop::sale") && refused.contains("us_shop::sale"), "{refused}");
    let refused = Client::new(harness.store.clone()).start(us_shop::checkout()).await.unwrap_err();
    assert!(matches!(refused, ClientError::NameInUse { saga: "checkout", .. }), "{refused}");
}

#[tokio::test(start_paused = true)]
async fn a_common_predecessor_does_not_hide_a_namesake() {
    let harness = Harness::new();
    let _eu = worker(&harness).saga::<free_sale>().saga::<eu_shop::sale>().start().await.unwrap();
    let us = worker(&harness).saga::<later_us_shop::sale>().start().await.unwrap();
    us.start(later_us_shop::sale()).await.unwrap();
    assert_told(&harness, ["later_us_shop::sale", "eu_shop::sale"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_declared_move_survives_restarts_of_the_old_workers() {
    let harness = Harness::new();
    let _new = worker(&harness).saga::<eu::payment>().moved_from(US_PAYMENT).start().await.unwrap();
    for _restart in 0..2 {
        let _old = worker(&harness).saga::<us::payment>().start().await.unwrap();
        Client::new(harness.store.clone()).start(eu::payment()).await.unwrap();
    }
    assert_eq!(open_reviews(&harness).await, []);
}

#[test]
fn a_simulation_can_deploy_a_saga_that_has_moved_with_its_environment() {
    let deploy = explore(eu::payment).environment(|_| ACCOUNTS).deploy_from(us::payment).signal(Go);
    deploy.output::<eu::charge>(|| ()).output::<us::charge>(|| ()).faults(0).events(1).prove();
}

/// Delays the registration of a worker, which has already read the descriptions.
struct SlowStart;

impl Interceptor for SlowStart {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        Box::pin(async move {
            if name == "describe" {
                sleep(seconds(5)).await;
            }
            Ok(())
        })
    }
}

#[tokio::test(start_paused = true)]
async fn namesakes_that_start_at_the_same_time_open_a_review() {
    let harness = Harness::new();
    let slow = Arc::new(InterceptedStore::new(harness.store.clone(), Arc::new(SlowStart)));
    let (eu, us) = tokio::join!(
        Engine::builder(slow, ACCOUNTS).saga::<eu::payment>().start(),
        worker(&harness).saga::<us::payment>().start()
    );
    let (_eu, us) = (eu.unwrap(), us.unwrap());
    sleep(minutes(1)).await;
    us.start(us::payment()).await.unwrap();
    assert_told(&harness, ["eu::payment", "us::payment"]).await;
}

#[track_caller]
fn assert_refused<T>(result: Result<T, ClientError>) {
    let message = result.err().unwrap().to_string();
    assert!(message.contains(EU_PAYMENT) && message.contains(&format!(".moved_from({US_PAYMENT:?})")), "{message}");
}

#[tokio::test(start_paused = true)]
async fn a_client_starts_no_namesake_of_the_workers_saga_unless_it_has_moved() {
    let harness = Harness::new();
    let (client, other_engine) = (Client::new(harness.store.clone()), worker(&harness).start().await.unwrap());
    let engine = worker(&harness).saga::<eu::payment>().start().await.unwrap();
    client.start(eu::payment()).await.unwrap();
    assert_refused(client.start(us::payment()).await);
    assert_refused(client.schedule("daily", daily(), us::payment()).await);
    assert_refused(other_engine.start(us::payment()).await);

    assert!(engine.stop(seconds(1)).await);
    let _engine = worker(&harness).saga::<eu::payment>().moved_from(US_PAYMENT).start().await.unwrap();
    client.start(us::payment()).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_client_starts_a_saga_that_has_moved_without_its_environment() {
    let harness = Harness::new();
    let _engine = worker(&harness).saga::<moved::payment>().start().await.unwrap();
    let run = Client::new(harness.store.clone()).start(us::payment()).await.unwrap();
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_start_in_a_transaction_is_compared_too_and_gets_the_configured_owner() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("shop.db");
    let store = SqliteOptions::file(&path).beside_other_tables().open().unwrap();
    let builder = Engine::builder(Arc::new(store.clone()), ACCOUNTS).saga::<eu::payment>();
    assert!(builder.owner::<eu::payment>("finance").start().await.unwrap().stop(seconds(5)).await);

    let (client, mut connection) = (Client::new(Arc::new(store.clone())), rusqlite::Connection::open(path).unwrap());
    let tx = connection.transaction().unwrap();
    assert_refused(client.start(us::payment()).in_transaction(&store, &tx));
    let run = client.start(eu::payment()).in_transaction(&store, &tx).unwrap().id();
    tx.commit().unwrap();
    for run in [run, client.start(eu::payment()).await.unwrap().id()] {
        assert_eq!(client.store().run(run).await.unwrap().unwrap().owner, "finance");
    }
}

#[test]
fn a_lock_file_finds_a_saga_that_has_moved_with_its_environment() {
    let folder = tempfile::tempdir().unwrap();
    let file = || lock_file::<Accounts>(folder.path().join("sagas.lock"));
    file().saga::<us::payment>().write().unwrap();
    assert!(file().saga::<moved::payment>().compare().unwrap().is_empty());

    let report = file().saga::<eu::payment>().compare().unwrap();
    assert!(report.is_breaking() && report.to_string().contains(&format!(".moved_from({US_PAYMENT:?})")), "{report}");
    let declared = file().saga::<eu::payment>().configure(|builder| builder.moved_from(US_PAYMENT));
    let report = declared.compare().unwrap();
    assert!(!report.is_breaking() && !report.is_empty(), "{report}");
    declared.write().unwrap();
    assert!(file().saga::<eu::payment>().compare().unwrap().is_empty());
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
    Engine::builder(store, crate::billing::Ledger).saga::<crate::billing::invoice>().start().await.unwrap();
    // This closes its input.
    assert!(other.wait().unwrap().success());
}
