//! What a restore to an earlier point means: the runs are as they were then, and what they did since is still there.

use crate::common;
use saga_cluster::{Cluster, Replicated};
use saga_core::decide::State;
use saga_core::time::days;
use saga_core::{Engine, Failure, Found, Handle, Saga, Signal, StepCx, StepError, saga, signal, step};
use saga_faults::wait_until;
use saga_postgres::PgStore;
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// What the other side was asked for, and under which key, in order.
type Asked = Arc<Mutex<Vec<(&'static str, String)>>>;

fn ask(cx: &StepCx<Asked>, what: &'static str) {
    cx.env().lock().unwrap().push((what, cx.key().to_owned()));
}

#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
#[error("no")]
#[failure(refused)]
pub struct No;

#[step(compensable(undo = refund), verifiable(check = find_charge, settle = "0s"), not_idempotent)]
pub async fn charge(cx: &StepCx<Asked>) -> Result<(), No> {
    ask(cx, "charge");
    Ok(())
}
pub async fn refund(_cx: &StepCx<Asked>, _made: Option<&()>) -> Result<(), No> {
    Ok(())
}
pub async fn find_charge(cx: &StepCx<Asked>) -> Result<Found<()>, No> {
    ask(cx, "look");
    Ok(Found::Applied(()))
}

#[step(irreversible, idempotent(key))]
pub async fn publish(cx: &StepCx<Asked>) -> Result<(), No> {
    ask(cx, "publish");
    Ok(())
}

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Go;

#[saga(version = 1, owner = "me")]
pub async fn issue(cx: &mut Saga) -> Result<(), StepError<No>> {
    let _ = signal::<Go>(cx).within(days(1)).await;
    charge(cx).await?;
    publish(cx).await?;
    Ok(())
}

async fn engine(url: &str, asked: &Asked) -> Engine<Asked> {
    let store = Arc::new(PgStore::open(url).await.unwrap());
    Engine::builder(store, asked.clone()).saga::<issue>().start().await.unwrap()
}

async fn waits(run: &Handle<issue>) {
    wait_until!(run.status().await.unwrap().state == State::Waiting);
}

/// Starts the run with this key, or finds it, and has it publish.
async fn published(engine: &Engine<Asked>, key: &str) {
    let run = engine.start(issue()).key(key).await.unwrap();
    waits(&run).await;
    run.send(Go).await.unwrap();
    let _ = run.outcome().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn after_a_restore_a_known_run_asks_under_its_old_key_and_a_forgotten_one_under_a_new_key() {
    let cluster = Cluster::start().unwrap();
    let folder = tempfile::tempdir().unwrap();
    let script = |text: &str, url: &str| {
        let mut shell = cluster.shell(text);
        let status = shell.current_dir(folder.path()).env("DATABASE", url).status().unwrap();
        assert!(status.success(), "{text}");
    };
    let asked = Asked::default();
    let before = engine(&cluster.url(), &asked).await;
    waits(&before.start(issue()).key("old").await.unwrap()).await;
    script(include_str!("queries/backup.sh"), &cluster.url());
    published(&before, "old").await;
    published(&before, "new").await;
    assert!(before.stop(Duration::ZERO).await);

    common::say(&cluster.url(), "CREATE DATABASE restored").await;
    let restored = format!("{}restored", cluster.url().trim_end_matches("postgres"));
    script(include_str!("queries/restore.sh"), &restored);
    let after = engine(&restored, &asked).await;
    published(&after, "old").await;
    published(&after, "new").await;
    let asked = asked.lock().unwrap().clone();
    let what: Vec<&str> = asked.iter().map(|(what, _)| *what).collect();
    assert_eq!(what, ["charge", "publish"].repeat(4), "nothing is looked up that no journal knows");
    assert_eq!(asked[..2], asked[4..6], "the other side can recognise it");
    assert_ne!(asked[2..4], asked[6..], "the run was forgotten, and this is another one");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_base_backup_of_a_standby_becomes_a_server_on_which_the_runs_go_on() {
    let cluster = Replicated::start().unwrap();
    let (folder, asked) = (tempfile::tempdir().unwrap(), Asked::default());
    let before = engine(&cluster.url(), &asked).await;
    waits(&before.start(issue()).key("old").await.unwrap()).await;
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
    let after = engine(&restored.url(), &asked).await;
    let run = after.find::<issue>("old").await.unwrap().unwrap();
    run.send(Go).await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), saga_core::RunOutcome::Completed(())));
    assert_eq!(asked.lock().unwrap().len(), 2);

    std::fs::write(backup.join("global/pg_filenode.map"), "damaged").unwrap();
    assert!(restore().unwrap_err().contains("pg_filenode.map"));
}
