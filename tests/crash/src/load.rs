//! Three worker processes on a replicated store, and runs of every class that keep coming. Decides what is counted at the end; knows no fault.

use crate::acknowledged::{self, Acknowledged, Recorder};
use crate::ledger::Ledger;
use crate::promises::{self, Started};
use crate::sagas::child_of;
use saga_core::{Client, RunId};
use saga_postgres::PgStore;
use serde::{Deserialize, Serialize};
use std::error::Error;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use tempfile::TempDir;
use tokio::task::JoinHandle;

/// Whatever went wrong with the test itself.
pub type Outcome<T> = Result<T, Box<dyn Error + Send + Sync>>;

/// The time between two starts.
const PAUSE: Duration = Duration::from_millis(40);

/// Slow on both sides of an effect, so that a fault finds attempts with it and without.
const SLOW: &str = "--concurrency 32 --slow *=80 --slow after:*=80 --slow undo:*=80";

/// How long the last runs may take to end.
const PATIENCE: Duration = Duration::from_secs(150);

/// The load, while it goes on.
#[derive(Debug)]
pub struct Load {
    _workers: Vec<Worker>,
    client: Client,
    /// How many runs are started in all.
    limit: Arc<AtomicU64>,
    starter: JoinHandle<Vec<Started>>,
    folder: TempDir,
}

#[derive(Debug)]
struct Worker(Child);

impl Drop for Worker {
    fn drop(&mut self) {
        drop((self.0.kill(), self.0.wait()));
    }
}

/// What became of the load.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Verdict {
    /// How many runs were started.
    pub runs: usize,
    /// How many entries the store acknowledged.
    pub acknowledged: usize,
    /// How many of those it does not have.
    pub lost: usize,
    /// The runs that did not end as their class promises.
    pub broken: Vec<String>,
    /// Attempts that were lost with a lease, or sent again.
    pub attempts_lost: usize,
    /// Runs that a worker took over from another one.
    pub taken_over: u64,
    /// Runs that ask a person.
    pub reviews: usize,
}

impl Load {
    /// Starts it on the store with this address. `worker` is the program `crash-worker`.
    ///
    /// # Errors
    /// If a worker does not start.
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
            command.spawn().map(Worker)
        };
        let workers: Vec<Worker> = (0..3).map(start).collect::<Result<_, _>>()?;
        let client = Client::new(Recorder::before(Arc::new(store.clone()), &file("client"))?);
        let until = Instant::now() + PATIENCE;
        while client.store().workers().await?.len() < workers.len() {
            if Instant::now() > until {
                return Err("the workers do not start".into());
            }
            tokio::time::sleep(PAUSE).await;
        }
        let limit = Arc::new(AtomicU64::new(u64::MAX));
        let starter = tokio::spawn(keep_starting(client.clone(), Arc::clone(&limit)));
        Ok(Load { _workers: workers, client, limit, starter, folder })
    }

    /// What the store has acknowledged to the workers so far.
    ///
    /// # Errors
    /// If their file cannot be read.
    pub fn acknowledged(&self) -> Outcome<Vec<Acknowledged>> {
        Ok(acknowledged::read(&self.folder.path().join("workers"))?)
    }

    /// Starts runs until there are so many, waits for their ends, and judges them.
    ///
    /// # Errors
    /// If the store or the ledger does not answer.
    pub async fn finish(mut self, runs: u64) -> Outcome<Verdict> {
        self.limit.store(runs, Ordering::Relaxed);
        let started = tokio::time::timeout(PATIENCE, &mut self.starter).await??;
        let ledger = Ledger::open(&self.folder.path().join("ledger.db"))?;
        let (store, until) = (self.client.store(), Instant::now() + PATIENCE);
        let mut verdict = Verdict { runs: started.len(), ..Verdict::default() };
        for run in &started {
            let end = self.end(run.run, until).await?;
            let mut broken = run.judge(&end, &ledger)?;
            let child = child_of(&self.client, run.run).await?;
            if let Some(child) = child {
                broken = broken.or(run.judge_child(child, &self.end(child, until).await?, &ledger)?);
            }
            verdict.reviews += usize::from(end.starts_with("review"));
            let mut kinds = Vec::new();
            for run in child.into_iter().chain([run.run]) {
                kinds.extend(store.journal(run, 0, 1_000).await?.into_iter().map(|entry| entry.kind));
            }
            let sent_again = ledger.count(&run.run.to_string(), "glance")?.sent > 1
                || ledger.count(&run.run.to_string(), "reserve")?.sent > 1;
            verdict.attempts_lost +=
                usize::from(sent_again || kinds.iter().any(|kind| kind == "attempt_lost" || kind == "attempt_failed"));
            verdict.broken.extend(broken.map(|why| format!("{} {}: {why}; {}", run.class, run.run, kinds.join(" "))));
        }
        let entries = [self.acknowledged()?, acknowledged::read(&self.folder.path().join("client"))?].concat();
        (verdict.acknowledged, verdict.lost) = (entries.len(), acknowledged::lost(&**store, &entries).await?);
        verdict.taken_over = store.workers().await?.iter().map(|worker| worker.claims.taken_over).sum();
        Ok(verdict)
    }

    async fn end(&self, run: RunId, until: Instant) -> Outcome<String> {
        loop {
            match promises::end(&self.client, run).await? {
                Some(end) => return Ok(end),
                None if Instant::now() > until => return Ok("stuck".to_owned()),
                None => tokio::time::sleep(PAUSE).await,
            }
        }
    }
}

/// A start that fails is repeated under its key, as a user's program would.
async fn keep_starting(client: Client, limit: Arc<AtomicU64>) -> Vec<Started> {
    let mut started = Vec::new();
    while (started.len() as u64) < limit.load(Ordering::Relaxed) {
        let number = started.len() as u64;
        let run = loop {
            tokio::time::sleep(PAUSE).await;
            if let Ok(run) = Started::by_lot(&client, number, number).await {
                break run;
            }
        };
        started.push(run);
    }
    started
}
