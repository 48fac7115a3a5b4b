//! Worker processes that a test can kill.
#![allow(clippy::unwrap_used, clippy::panic, reason = "test code")]

use saga_core::journal::{Decision, Reason};
use saga_core::store::Page;
use saga_core::{Client, Handle, RunOutcome, SagaType, Settings};
use std::ffi::OsStr;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// The environment variable that passes the store's URL or path to a worker process.
pub const WORKER_STORE: &str = "SAGA_WORKER_STORE";

/// A worker process, which is killed on drop.
#[derive(Debug)]
pub struct WorkerProcess(pub Child);

impl WorkerProcess {
    /// Runs an ignored test of the current test binary in a subprocess. `test` is the test's full name. The test
    /// receives `store` in [`WORKER_STORE`].
    pub fn start(test: &str, store: impl AsRef<OsStr>) -> WorkerProcess {
        let mut worker = Command::new(std::env::current_exe().unwrap());
        worker.args(["--exact", test, "--ignored", "--nocapture"]).env(WORKER_STORE, store);
        WorkerProcess(worker.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap())
    }
}

impl Drop for WorkerProcess {
    fn drop(&mut self) {
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

/// Returns settings whose leases expire soon after a kill.
pub fn short_leases() -> Settings {
    let mut settings = Settings::default();
    [settings.poll, settings.lease, settings.renew] = [20, 800, 200].map(Duration::from_millis);
    settings
}

/// Waits for the outcome of a run. Panics if the run does not end within a minute.
pub async fn ended<S: SagaType>(run: &Handle<S>) -> RunOutcome<S::Output, S::Error> {
    match tokio::time::timeout(Duration::from_secs(60), run.outcome()).await {
        Ok(outcome) => outcome.unwrap(),
        Err(_) => panic!("the run did not end: {}", run.status().await.unwrap()),
    }
}

/// Retries every crash loop review that the kills cause. Panics on any other review, and never returns.
pub async fn retry_crash_loops(client: Client) {
    loop {
        // The database may be restarting.
        for review in client.store().reviews(true, Page::first(200)).await.unwrap_or_default() {
            assert_eq!(review.reason, Reason::CrashLoop, "{review:?}");
            let decision = client.decide(review.run, review.review, Decision::Retry, "anna", "kills").await;
            drop(decision);
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}
