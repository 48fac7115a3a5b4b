//! The key policy: starts that are repeated after a purge or a restore.

use super::messages::LONG;
use super::restores::{Provider, await_all_runs, booking, membership};
use crate::database::{Database, Store, answer, connection, insert_order};
use saga_core::operator::{ActionOutcome, NewStart, Operator, OperatorAction, OperatorClient, Role};
use saga_core::store::{KeyPolicy, Refused, Store as _};
use saga_core::time::{days, millis};
use saga_core::{Client, ClientError, Engine, KeyForm, RunId, Settings};
use saga_faults::{person, wait_until};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;

const DIGESTS: &str = "saga_registers WHERE name LIKE 'PURGED-KEY %'";

fn admin(store: &Store) -> Operator {
    OperatorClient::new(Arc::new(store.clone())).operator(person("anna", Role::Admin))
}

pub(crate) async fn set_policy(store: &Store, period: Duration, derives: bool) {
    let policy = KeyPolicy::default().remember_for(period).derive_run_ids(derives);
    admin(store).perform(&OperatorAction::SetKeyPolicy(policy), "queues redeliver").await.unwrap().unwrap();
}

pub(crate) async fn worker(store: &Store) -> (Engine<Provider>, Provider) {
    let (provider, mut settings) = (Provider::new(KeyForm::Short, None), Settings::default());
    // Workers sweep twice in this time.
    settings.missing_after = millis(1000);
    let engine = Engine::builder(Arc::new(store.clone()), provider.clone()).settings(settings);
    (engine.saga_with_children::<membership>().start().await.unwrap(), provider)
}

pub(crate) async fn purge(store: &Store) -> Vec<RunId> {
    await_all_runs(&Client::new(Arc::new(store.clone()))).await;
    tokio::time::sleep(millis(5)).await;
    admin(store).purge(Duration::ZERO, "old").await.unwrap().unwrap()
}

/// Returns the run that a refusal names, and whether its key ever becomes free.
#[track_caller]
pub(crate) fn purged<T: std::fmt::Debug>(result: Result<T, ClientError>) -> (RunId, bool) {
    let Err(ClientError::Refused(Refused::KeyPurged { run, until, .. })) = result else { panic!("{result:?}") };
    (run, until.is_some())
}

fn start_by_operator(key: &str) -> OperatorAction {
    let mut start = NewStart::new("booking", format!(r#"{{"item":"{key}"}}"#));
    start.key = Some(key.to_owned());
    OperatorAction::Start(start)
}

#[tokio::test(flavor = "multi_thread")]
async fn every_kind_of_start_is_told_that_a_purged_key_has_run() {
    let db = Database::open().await;
    let (engine, _) = worker(&db.store).await;
    let start = || engine.start(booking("seat".to_owned())).key("k");
    start().await.unwrap();
    purge(&db.store).await;
    let run = start().await.expect("a plain purge frees the key").id();
    set_policy(&db.store, days(1), false).await;
    engine.start(booking("without a key".to_owned())).await.unwrap();
    assert_eq!((purge(&db.store).await.len(), db.count(DIGESTS).await), (2, 1));

    // A later policy does not shorten the period.
    set_policy(&db.store, Duration::ZERO, false).await;
    for start in [start(), start().or_existing(), start().after(days(1))] {
        assert_eq!(purged(start.await), (run, true));
    }
    let client = Client::new(Arc::new(db.reopen().await));
    assert_eq!(purged(client.start(membership(1)).key("k").await).0, run);
    let mut tx = db.begin().await;
    assert_eq!(purged(answer!(start().in_transaction(&db.store, connection(&mut tx)))).0, run);
    insert_order(&mut tx).await;
    answer!(tx.commit()).unwrap();
    let anna = admin(&db.store);
    let plan = anna.plan(start_by_operator("k")).await.unwrap();
    assert!(plan.check("again").unwrap_err().to_string().contains("has already run"));
    let adoption = engine.adopt(booking("seat".to_owned())).key("k").by(&anna, "again").await.unwrap();
    assert!(format!("{adoption:?}").contains("has already run"), "{adoption:?}");
    assert_eq!((db.count("orders").await, db.count("saga_runs").await), (1, 0));
    assert!(start().tenant("other").await.unwrap().is_new());
}

#[tokio::test(flavor = "multi_thread")]
async fn expired_keys_are_free_and_workers_remove_their_digests() {
    let db = Database::open().await;
    let (engine, _) = worker(&db.store).await;
    let client = Client::new(Arc::new(db.store.clone()));
    let start = |key: &str| client.start(booking(key.to_owned())).key(key);
    set_policy(&db.store, millis(1), false).await;
    for key in ["reused", "a", "b"] {
        start(key).await.unwrap();
    }
    await_all_runs(&client).await;
    engine.stop(LONG).await;
    purge(&db.store).await;
    set_policy(&db.store, days(1), false).await;
    tokio::time::sleep(millis(5)).await;
    let second = start("reused").await.unwrap().id();
    assert_eq!(db.count(DIGESTS).await, 3);
    // No worker has swept, so an archive must replace the expired digest.
    db.change("UPDATE saga_runs SET state = 'completed', due = NULL").await;
    admin(&db.store).remove(vec![second], "a file", "old").await.unwrap().unwrap();

    let _worker = worker(&db.store).await;
    wait_until!(db.count(DIGESTS).await == 1);
    assert_eq!(purged(start("reused").await), (second, true));
}

#[tokio::test(flavor = "multi_thread")]
async fn starts_that_race_with_a_purge_create_no_run() {
    let db = Database::open().await;
    set_policy(&db.store, days(1), false).await;
    let (engine, _) = worker(&db.store).await;
    let client = Client::new(Arc::new(db.reopen().await));
    for key in (0..10).map(|number| number.to_string()) {
        engine.start(booking(key.clone())).key(&key).await.unwrap();
        let redeliver = async {
            loop {
                match client.start(booking(key.clone())).key(&key).await {
                    Ok(run) => assert!(!run.is_new()),
                    refused => return purged(refused),
                }
            }
        };
        tokio::join!(redeliver, async { wait_until!(!purge(&db.store).await.is_empty()) });
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn starts_that_are_repeated_after_a_restore_send_the_same_keys() {
    let (db, staging) = (Database::open().await, Database::open().await);
    // The backup precedes the policy and every worker.
    let (restored, _guard) = db.copy().await;
    let keys = ["engine", "client", "operator", "transaction: crème"];
    let (engine, lost) = worker(&db.store).await;
    engine.start(booking(keys[0].to_owned())).key("before the policy").await.unwrap();
    await_all_runs(&engine).await;
    set_policy(&db.store, Duration::ZERO, true).await;
    let first = engine.start(booking(keys[0].to_owned())).key(keys[0]).await.unwrap();
    Client::new(Arc::new(db.store.clone())).start(booking(keys[1].to_owned())).key(keys[1]).await.unwrap();
    let started = admin(&db.store).perform(&start_by_operator(keys[2]), "by hand").await.unwrap();
    assert!(matches!(started, Ok(ActionOutcome::Started { .. })), "{started:?}");
    for is_new in [true, false] {
        let (mut tx, start) = (db.begin().await, engine.start(booking(keys[3].to_owned())).key(keys[3]));
        assert_eq!(answer!(start.in_transaction(&db.store, connection(&mut tx))).unwrap().is_new(), is_new);
        answer!(tx.commit()).unwrap();
    }
    await_all_runs(&engine).await;
    let effect = admin(&db.store).effect(&lost.keys()[keys[0]]).await.unwrap();
    assert_eq!(effect.unwrap().run, first.id());

    let repeat = async |store: &Store| {
        set_policy(store, Duration::ZERO, true).await;
        let (engine, provider) = worker(store).await;
        for key in keys {
            engine.start(booking(key.to_owned())).key(key).await.unwrap();
        }
        await_all_runs(&engine).await;
        provider.keys()
    };
    assert_eq!(repeat(&restored).await, lost.keys());
    assert!(repeat(&staging.store).await.iter().all(|(item, key)| lost.keys()[item] != *key));
}

#[tokio::test(flavor = "multi_thread")]
async fn duplicates_with_one_derived_id_start_one_run() {
    let db = Database::open().await;
    set_policy(&db.store, Duration::ZERO, true).await;
    let engines = [worker(&db.store).await.0, worker(&db.reopen().await).await.0].map(Arc::new);
    for key in ["a", "b", "c"] {
        let start = |engine: Arc<Engine<Provider>>| async move {
            let run = engine.start(booking(key.to_owned())).key(key).await.unwrap();
            let _ = run.outcome().await.unwrap();
            (run.id(), run.is_new())
        };
        let runs = JoinSet::from_iter(engines.iter().cycle().take(12).cloned().map(start)).join_all().await;
        assert_eq!(runs.iter().filter(|(_, is_new)| *is_new).count(), 1);
        assert!(runs.iter().all(|(run, _)| *run == runs[0].0 && run.0.get_version_num() == 5));
        assert_eq!(db.store.run(runs[0].0).await.unwrap().unwrap().fence, 1, "no lease was lost");
        let other = engines[0].start(booking("other".to_owned())).key(key).await;
        assert!(matches!(other, Err(ClientError::Refused(Refused::KeyTaken { .. }))), "{other:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_derived_id_never_returns_after_a_purge() {
    let db = Database::open().await;
    set_policy(&db.store, days(1), true).await;
    let (engine, _) = worker(&db.store).await;
    let start = || engine.start(membership(1)).key("k");
    let first = start().await.unwrap().id();
    await_all_runs(&engine).await;
    assert!(!start().await.unwrap().is_new(), "the last turn has the key");
    purge(&db.store).await;
    assert_eq!(purged(start().await), (first, false));

    // A restore loses the policy, but the running client keeps deriving IDs.
    db.change("DELETE FROM saga_registers WHERE name LIKE 'operator-state key-policy%'").await;
    let start = |key: &str| engine.start(booking(key.to_owned())).key(key);
    let derived = start("derived").await.unwrap().id();
    purge(&db.store).await;
    assert_eq!(purged(start("derived").await), (derived, false));
    assert_eq!(start("random").await.unwrap().id().0.get_version_num(), 7);
}
