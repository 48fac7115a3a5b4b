//! A step's checkpoint and the run's context reach another process after a SIGKILL.

use saga_cluster::Cluster;
use saga_core::operator::{OperatorClient, Role};
use saga_core::time::{millis, seconds};
use saga_core::{Client, Engine, PlainFailure, RunOutcome, Saga, Settings, StepCx, saga, step};
use saga_faults::kills::ended;
use saga_faults::{person, wait_until};
use saga_postgres::PgStore;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;

/// If it is set, the test's process is the worker that is killed.
const STORE_OF_THE_WORKER: &str = "SAGA_KILLED_IMPORT_STORE";

#[step(no_undo, idempotent, timeout = "1h", checkpoint = u64)]
pub async fn import(cx: &StepCx) -> Result<String, PlainFailure> {
    if let Some(rows) = cx.checkpoint::<u64>()? {
        return Ok(format!("resumed at {rows} for {}", cx.context().get("user").unwrap_or_default()));
    }
    cx.save_checkpoint(&100_u64).await?;
    cx.report_progress("200 rows");
    cx.save_checkpoint(&200_u64).await?;
    std::future::pending().await
}

#[saga(version = 1, owner = "data")]
pub async fn load(cx: &mut Saga) -> Result<String, PlainFailure> {
    Ok(import(cx).await?.into_inner())
}

async fn worker(url: &str) -> Engine {
    let mut settings = Settings::default();
    (settings.lease, settings.renew) = (seconds(3), millis(300));
    let store = Arc::new(PgStore::open(url).await.unwrap());
    Engine::builder(store, ()).saga::<load>().settings(settings).start().await.unwrap()
}

struct KillOnDrop(Child);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        drop(self.0.kill().and_then(|()| self.0.wait()));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn another_process_resumes_from_the_checkpoint() {
    if let Ok(url) = std::env::var(STORE_OF_THE_WORKER) {
        let _engine = worker(&url).await;
        return tokio::time::sleep(seconds(120)).await;
    }
    let server = Cluster::start().unwrap();
    let store = Arc::new(PgStore::open(&server.url()).await.unwrap());
    let run = Client::new(store.clone()).start(load()).context("user", "anna").await.unwrap();
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["--exact", "killed_import::another_process_resumes_from_the_checkpoint"]);
    let process = KillOnDrop(command.env(STORE_OF_THE_WORKER, server.url()).stdout(Stdio::null()).spawn().unwrap());

    // The progress is stored together with the checkpoint that follows it.
    let operator = OperatorClient::new(store.clone()).operator(person("vera", Role::Viewer));
    wait_until!(!operator.run_details(run.id(), false).await.unwrap().progress.is_empty());
    drop(process);
    let _second = worker(&server.url()).await;
    assert_eq!(ended(&run).await, RunOutcome::Completed("resumed at 200 for anna".to_owned()));
}
