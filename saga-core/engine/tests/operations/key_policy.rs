//! An engine with `Defaults::V1` makes its store remember the keys of purged runs.

use saga_core::operator::{Operator, OperatorAction, OperatorClient, Principal, Role};
use saga_core::store::audit::{Actor, ActorKind};
use saga_core::store::{KeyPolicy, MemoryStore, OperatorStore, Refused};
use saga_core::time::{days, millis, seconds};
use saga_core::{ClientError, Defaults, Engine, PlainFailure, RunOutcome, Saga, StepCx, saga, step};
use saga_sqlite::SqliteStore;
use std::sync::Arc;
use std::time::Duration;

#[step(irreversible, idempotent)]
async fn ship(_cx: &StepCx) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "shop")]
async fn order(cx: &mut Saga) -> Result<(), PlainFailure> {
    ship(cx).await?;
    Ok(())
}

fn admin(store: &Arc<dyn OperatorStore>) -> Operator {
    let actor = Actor { id: "anna".to_owned(), name: "Anna".to_owned(), kind: ActorKind::Person };
    let admin = Principal { actor, role: Role::Admin, payloads: false, origin: "a test".to_owned() };
    OperatorClient::new(store.clone()).operator(admin)
}

/// Starts an engine, completes a run, purges it, and returns whether the store then refuses its key.
async fn remembers(store: &Arc<dyn OperatorStore>, defaults: Defaults, key: &str) -> bool {
    let engine = Engine::builder(store.clone(), ()).saga::<order>().defaults(defaults).start().await.unwrap();
    let run = engine.start(order()).key(key).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(()));
    tokio::time::sleep(millis(5)).await;
    assert!(!admin(store).purge(Duration::ZERO, "old").await.unwrap().unwrap().is_empty());
    let is_refused = match engine.start(order()).key(key).await {
        Ok(_) => false,
        Err(ClientError::Refused(Refused::KeyPurged { .. })) => true,
        Err(error) => panic!("{error}"),
    };
    engine.stop(seconds(5)).await;
    is_refused
}

async fn only_a_store_without_a_policy_gets_one(store: Arc<dyn OperatorStore>) {
    assert!(!remembers(&store, Defaults::V0, "a").await);
    assert!(remembers(&store, Defaults::V1, "b").await);
    let policy = KeyPolicy::default().remember_for(days(400)).derive_run_ids(true);
    assert_eq!(admin(&store).key_policy().await.unwrap(), Some(policy));

    // An operator may also choose to remember nothing.
    let forget = OperatorAction::SetKeyPolicy(KeyPolicy::default());
    admin(&store).perform(&forget, "we reuse our keys").await.unwrap().unwrap();
    assert!(!remembers(&store, Defaults::V1, "c").await);
}

#[tokio::test(start_paused = true)]
async fn a_memory_store_remembers_keys_unless_an_operator_has_decided() {
    only_a_store_without_a_policy_gets_one(Arc::new(MemoryStore::new())).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_remembers_keys_unless_an_operator_has_decided() {
    let folder = tempfile::tempdir().unwrap();
    only_a_store_without_a_policy_gets_one(Arc::new(SqliteStore::open(folder.path().join("sagas.db")).unwrap())).await;
}

#[tokio::test(start_paused = true)]
async fn the_empty_policy_that_a_purge_leaves_after_a_restore_is_replaced() {
    let store: Arc<dyn OperatorStore> = Arc::new(MemoryStore::new());
    let name = saga_core::store::backend::KEY_POLICY_REGISTER;
    store.registers().unwrap().swap_register(name, None, Some("{}".to_owned())).await.unwrap();
    assert!(remembers(&store, Defaults::V1, "a").await);
}
