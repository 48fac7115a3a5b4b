//! A continuous load on a replicated store: three worker processes, and a stream of runs of every class.

use crate::acknowledged::{self, Acknowledged, Recorder};
use crate::guarantees::{self, StartedRun};
use crate::ledger::Ledger;
use crate::sagas::child_of;
use saga_core::{Client, RunId};
use saga_faults::kills::WorkerProcess;
use saga_postgres::PgStore;
use serde::{Deserialize, Serialize};
use std::error::Error;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use tempfile::TempDir;
use tokio::task::JoinHandle;

/// A result whose error is a failure of the test harness itself.
pub type Outcome<T> = Result<T, Box<dyn Error + Send + Sync>>;

/// The time between the starts of two runs, and between polls.
const INTERVAL: Duration = Duration::from_millis(40);

/// Delays before and after each effect, so that faults interrupt some attempts before their effect and some after it.
const SLOW: &str = "--concurrency 32 --slow *=80 --slow after:*=80 --slow undo:*=80";

/// The timeout for the workers to start, and for the last runs to end.
const TIMEOUT: Duration = Duration::from_secs(150);

/// Returns the file that a worker creates, next to its log of acknowledged entries, once its engine has started.
pub fn ready_file(log: &Path, process: u32) -> PathBuf {
    log.with_extension(format!("ready-{process}"))
}

/// A running load.
#[derive(Debug)]
pub struct Load {
    _workers: Vec<WorkerProcess>,
    client: Client,
    /// The total number of runs to start.
    limit: Arc<AtomicU64>,
    starter: JoinHandle<Vec<StartedRun>>,
    folder: TempDir,
}

/// The results of a load.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Verdict {
    /// The number of runs started.
    pub runs: usize,
    /// The number of journal entries that the store acknowledged.
    pub acknowledged: usize,
    /// The number of acknowledged entries that the store has lost.
    pub lost: usize,
    /// The evidence of lost commits, if a worker has started a recovery.
    pub recovery: Option<String>,
    /// A description of each run that violated the guarantees of its class.
    pub violations: Vec<String>,
    /// The number of runs in which an attempt failed, was retried, or was lost when its worker lost the lease.
    pub attempts_lost: usize,
    /// The number of runs that one worker took over from another.
    pub taken_over: u64,
    /// The number of runs that wait for a review.
    pub reviews: usize,
}

impl Load {
    /// Starts the load on the store at `url`. `worker` is the path of the `crash-worker` executable.
    ///
    /// # Errors
    /// Returns an error if a worker does not start.
    pub async fn start(worker: &Path, store: &PgStore, url: &str, replicated: bool, lease: Duration) -> Outcome<Load> {
        let folder = tempfile::tempdir()?;
        let file = |name: &str| folder.path().join(name);
        Ledger::open(&file("ledger.db"))?;
        std::fs::write(file("workers"), "")?;
        let start = |_| {
            let mut command = Command::new(worker);
            command.args(["--store", url, "--lease", &lease.as_millis().to_string()]).args(SLOW.split(' '));
            command.arg("--ledger").arg(file("ledger.db")).arg("--acknowledged").arg(file("workers"));
            command.args(replicated.then_some("--replicated")).stdin(Stdio::null()).stdout(Stdio::null());
            command.spawn().map(WorkerProcess)
        };
        let workers: Vec<WorkerProcess> = (0..3).map(start).collect::<Result<_, _>>()?;
        let client = Client::new(Recorder::wrap(Arc::new(store.clone()), &file("client"))?);
        let deadline = Instant::now() + TIMEOUT;
        // A worker is enrolled before its start has finished, and a fault at that point would end its process.
        while !workers.iter().all(|worker| ready_file(&file("workers"), worker.0.id()).exists()) {
            if Instant::now() > deadline {
                return Err("the workers did not start".into());
            }
            tokio::time::sleep(INTERVAL).await;
        }
        let limit = Arc::new(AtomicU64::new(u64::MAX));
        let starter = tokio::spawn(keep_starting(client.clone(), Arc::clone(&limit)));
        Ok(Load { _workers: workers, client, limit, starter, folder })
    }

    /// Returns the entries that the store has acknowledged to the workers so far.
    ///
    /// # Errors
    /// Returns an error if their log file cannot be read.
    pub fn acknowledged(&self) -> Outcome<Vec<Acknowledged>> {
        Ok(acknowledged::read(&self.folder.path().join("workers"))?)
    }

    /// Starts runs until there are at least `runs`, waits for them to settle, and checks each against the ledger.
    ///
    /// # Errors
    /// Returns an error if the store or the ledger fails.
    pub async fn finish(mut self, runs: u64) -> Outcome<Verdict> {
        self.limit.store(runs, Ordering::Relaxed);
        let started = tokio::time::timeout(TIMEOUT, &mut self.starter).await??;
        let ledger = Ledger::open(&self.folder.path().join("ledger.db"))?;
        let (store, deadline) = (self.client.store(), Instant::now() + TIMEOUT);
        let mut verdict = Verdict { runs: started.len(), ..Verdict::default() };
        for run in &started {
            let outcome = self.outcome(run.run, deadline).await?;
            let mut violations = run.check(&outcome, &ledger)?;
            let child = child_of(&self.client, run.run).await?;
            if let Some(child) = child {
                violations = violations.or(run.check_child(child, &self.outcome(child, deadline).await?, &ledger)?);
            }
            verdict.reviews += usize::from(outcome.starts_with("review"));
            let mut kinds = Vec::new();
            for run in child.into_iter().chain([run.run]) {
                kinds.extend(store.journal(run, 0, 1_000).await?.into_iter().map(|entry| entry.kind));
            }
            let was_retried = ledger.count(&run.run.to_string(), "read")?.sent > 1
                || ledger.count(&run.run.to_string(), "reserve")?.sent > 1;
            verdict.attempts_lost +=
                usize::from(was_retried || kinds.iter().any(|kind| kind == "attempt_lost" || kind == "attempt_failed"));
            verdict.violations.extend(
                violations.map(|violation| format!("{} {}: {violation}; {}", run.class, run.run, kinds.join(" "))),
            );
        }
        let entries = [self.acknowledged()?, acknowledged::read(&self.folder.path().join("client"))?].concat();
        (verdict.acknowledged, verdict.lost) = (entries.len(), acknowledged::lost(&**store, &entries).await?);
        // An idle worker looks for its last commit only every few seconds.
        while verdict.lost > 0 && self.recovery().await?.is_none() && Instant::now() < deadline {
            tokio::time::sleep(INTERVAL).await;
        }
        verdict.recovery = self.recovery().await?;
        verdict.taken_over = store.workers().await?.iter().map(|worker| worker.claims.taken_over).sum();
        Ok(verdict)
    }

    async fn recovery(&self) -> Outcome<Option<String>> {
        let registers = self.client.store().registers().ok_or("the store has no registers")?;
        Ok(saga_store::recovery::read(registers).await?.map(|recovery| recovery.reason))
    }

    async fn outcome(&self, run: RunId, deadline: Instant) -> Outcome<String> {
        loop {
            match guarantees::outcome(&self.client, run).await? {
                Some(outcome) => return Ok(outcome),
                // A restored run can wait for a person without a review of its own, for example for that of its child.
                None if self.recovery().await?.is_some() => return Ok("recovering".to_owned()),
                None if Instant::now() > deadline => return Ok("stuck".to_owned()),
                None => tokio::time::sleep(INTERVAL).await,
            }
        }
    }
}

/// Starts runs until `limit` is reached. A failed start is retried with the same key, as an application would do.
async fn keep_starting(client: Client, limit: Arc<AtomicU64>) -> Vec<StartedRun> {
    let mut started = Vec::new();
    while (started.len() as u64) < limit.load(Ordering::Relaxed) {
        let number = started.len() as u64;
        let run = loop {
            tokio::time::sleep(INTERVAL).await;
            if let Ok(run) = StartedRun::start(&client, number, number).await {
                break run;
            }
        };
        started.push(run);
    }
    started
}
