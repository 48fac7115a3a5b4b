//! Restoring a backup: runs return to their earlier state, but the effects that they had since then remain.

use crate::common;
use saga_cluster::{Cluster, Replicated};
use saga_core::decide::State;
use saga_core::time::days;
use saga_core::{CheckResult, Engine, Failure, Handle, Saga, Signal, StepCx, StepError, saga, signal, step};
use saga_faults::wait_until;
use saga_postgres::PgStore;
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// The requests that the remote service received, with their idempotency keys, in order.
type Requests = Arc<Mutex<Vec<(&'static str, String)>>>;

fn record(cx: &StepCx<Requests>, name: &'static str) {
    cx.env().lock().unwrap().push((name, cx.key().to_owned()));
}

#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
#[error("no")]
#[failure(refused)]
pub struct No;

#[step(compensable(undo = refund), verifiable(check = find_charge, settle = "0s"), not_idempotent)]
pub async fn charge(cx: &StepCx<Requests>) -> Result<(), No> {
    record(cx, "charge");
    Ok(())
}
pub async fn refund(_cx: &StepCx<Requests>, _output: Option<&()>) -> Result<(), No> {
    Ok(())
}
pub async fn find_charge(cx: &StepCx<Requests>) -> Result<CheckResult<()>, No> {
    record(cx, "look");
    Ok(CheckResult::Applied(()))
}

#[step(irreversible, idempotent(key))]
pub async fn publish(cx: &StepCx<Requests>) -> Result<(), No> {
    record(cx, "publish");
    Ok(())
}

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Go;

#[saga(version = 1, owner = "shop")]
pub async fn issue(cx: &mut Saga) -> Result<(), StepError<No>> {
    let _ = signal::<Go>(cx).within(days(1)).await;
    charge(cx).await?;
    publish(cx).await?;
    Ok(())
}

async fn engine(url: &str, requests: &Requests) -> Engine<Requests> {
    let store = Arc::new(PgStore::open(url).await.unwrap());
    Engine::builder(store, requests.clone()).saga::<issue>().start().await.unwrap()
}

async fn wait_until_waiting(run: &Handle<issue>) {
    wait_until!(run.status().await.unwrap().state == State::Waiting);
}

/// Starts or finds the run with this key, and drives it to its end.
async fn run_to_end(engine: &Engine<Requests>, key: &str) {
    let run = engine.start(issue()).key(key).await.unwrap();
    wait_until_waiting(&run).await;
    run.send(Go).await.unwrap();
    let _ = run.outcome().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn only_restored_runs_keep_their_idempotency_keys() {
    let cluster = Cluster::start().unwrap();
    let folder = tempfile::tempdir().unwrap();
    let script = |text: &str, url: &str| {
        let mut shell = cluster.shell(text);
        let status = shell.current_dir(folder.path()).env("DATABASE", url).status().unwrap();
        assert!(status.success(), "{text}");
    };
    let requests = Requests::default();
    let before = engine(&cluster.url(), &requests).await;
    wait_until_waiting(&before.start(issue()).key("old").await.unwrap()).await;
    script(include_str!("queries/backup.sh"), &cluster.url());
    run_to_end(&before, "old").await;
    run_to_end(&before, "new").await;
    assert!(before.stop(Duration::ZERO).await);

    common::run_sql(&cluster.url(), "CREATE DATABASE restored").await;
    let restored = format!("{}restored", cluster.url().trim_end_matches("postgres"));
    script(include_str!("queries/restore.sh"), &restored);
    let after = engine(&restored, &requests).await;
    run_to_end(&after, "old").await;
    run_to_end(&after, "new").await;
    let requests = requests.lock().unwrap().clone();
    let name: Vec<&str> = requests.iter().map(|(name, _)| *name).collect();
    assert_eq!(name, ["charge", "publish"].repeat(4), "a step that the journal does not have is not checked");
    assert_eq!(requests[..2], requests[4..6], "the remote service can deduplicate these");
    assert_ne!(requests[2..4], requests[6..], "the backup lacks the run, so this is a new one");
}

#[tokio::test(flavor = "multi_thread")]
async fn runs_continue_from_a_base_backup_of_a_standby() {
    let cluster = Replicated::start().unwrap();
    let (folder, requests) = (tempfile::tempdir().unwrap(), Requests::default());
    let before = engine(&cluster.url(), &requests).await;
    wait_until_waiting(&before.start(issue()).key("old").await.unwrap()).await;
    let (standby, backup) = (&cluster.servers[1], folder.path().join("backup"));
    wait_until!(
        standby.sql("SELECT count(*) FROM saga.saga_runs WHERE worker IS NULL").is_ok_and(|count| count == "1")
    );
    let mut script = standby.shell(concat!("set -e\n", include_str!("queries/base_backup.sh")));
    assert!(script.env("DATABASE", standby.url()).env("BACKUP", &backup).status().unwrap().success());
    assert!(before.stop(Duration::ZERO).await);
    drop(cluster);

    let restore = || Cluster::restored(include_str!("queries/base_restore.sh"), &[("BACKUP", &backup)]);
    let restored = restore().unwrap();
    let after = engine(&restored.url(), &requests).await;
    let run = after.find::<issue>("old").await.unwrap().unwrap();
    run.send(Go).await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), saga_core::RunOutcome::Completed(())));
    assert_eq!(requests.lock().unwrap().len(), 2);

    std::fs::write(backup.join("global/pg_filenode.map"), "damaged").unwrap();
    assert!(restore().unwrap_err().contains("pg_filenode.map"));
}
