//! Shared fixtures for the crash tests: stores, worker processes and journals.
#![allow(dead_code, reason = "each test uses a part of it")]

mod reused_store;
mod server;

pub(crate) use reused_store::ReusedStore;
pub(crate) use server::Server;

use saga_cluster::Proxy;
use saga_core::store::{ReviewRow, StoredEntry};
use saga_core::{Client, RunId};
use saga_crash::guarantees;
use saga_crash::ledger::Ledger;
use saga_crash::store::Address;
use saga_faults::kills::WorkerProcess;
use std::fmt;
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// A store and a ledger for one test, in a temporary folder.
pub(crate) struct Fixture {
    folder: TempDir,
    /// The server, if the fixture owns one.
    pub(crate) server: Option<Server>,
    address: Address,
}

impl Fixture {
    /// Creates a fixture on SQLite.
    pub(crate) fn new() -> Fixture {
        let folder = tempfile::tempdir().unwrap();
        Fixture { address: Address::new(folder.path().join("sagas.db").to_str().unwrap()), folder, server: None }
    }

    /// Creates a fixture that owns its server.
    pub(crate) fn on(server: Server) -> Fixture {
        Fixture { address: Address::new(server.url()), server: Some(server), ..Fixture::new() }
    }

    /// Clears `store`, and returns a fixture and a client for it.
    pub(crate) async fn reusing(store: &ReusedStore) -> (Fixture, Client) {
        store.clear().await;
        (Fixture { address: store.address.clone(), ..Fixture::new() }, Client::new(store.store.clone()))
    }

    /// Returns a client for the fixture's store.
    pub(crate) async fn client(&self) -> Client {
        Client::new(self.address.open().await.unwrap())
    }

    pub(crate) fn ledger(&self) -> Ledger {
        Ledger::open(&self.folder.path().join("ledger.db")).unwrap()
    }

    /// Starts a worker process on this store and ledger.
    pub(crate) fn worker(&self, arguments: &[&str]) -> Worker {
        self.start(Command::new(env!("CARGO_BIN_EXE_crash-worker")), &self.address.store, arguments)
    }

    /// Starts a worker process that connects through `proxy`, with its clock skewed by `minutes`.
    pub(crate) fn remote_worker(&self, proxy: &Proxy, minutes: i64, arguments: &[&str]) -> Worker {
        let mut command = Command::new(env!("CARGO_BIN_EXE_crash-worker"));
        set_clock(&mut command, minutes);
        self.start(command, &self.server.as_ref().unwrap().url_through(proxy), arguments)
    }

    fn start(&self, mut command: Command, store: &str, arguments: &[&str]) -> Worker {
        command.args(["--store", store]).args(self.address.schema.iter().flat_map(|schema| ["--schema", schema]));
        command.arg("--ledger").arg(self.folder.path().join("ledger.db")).args(arguments);
        Worker::spawn(command)
    }
}

/// Skews the wall clock of a process by `minutes`. Its monotonic clock is not affected.
pub(crate) fn set_clock(command: &mut Command, minutes: i64) {
    command
        .env("LD_PRELOAD", saga_cluster::libfaketime().unwrap())
        .env("FAKETIME", format!("{minutes:+}m"))
        .env("FAKETIME_DONT_FAKE_MONOTONIC", "1");
}

/// Checks, by the store's timestamps, that each wait of a run started once and did not elapse before `requested`.
pub(crate) async fn check_waits(client: &Client, run: RunId, requested: Duration) -> Result<(), String> {
    let entries = client.store().journal(run, 0, 1_000).await.unwrap();
    let started: Vec<_> = entries.iter().filter(|entry| entry.kind == "wait_started").collect();
    for wait in &started {
        let times = started.iter().filter(|other| other.call == wait.call).count();
        if times != 1 {
            return Err(format!("a wait started {times} times"));
        }
        let elapsed = entries.iter().find(|entry| entry.kind == "wait_elapsed" && entry.call == wait.call);
        let lasted = elapsed.map(|elapsed| elapsed.at.since(wait.at));
        if lasted.is_some_and(|lasted| lasted < requested) {
            return Err(format!("a wait of {requested:?} lasted {lasted:?}"));
        }
    }
    Ok(())
}

/// A worker process, which is killed on drop.
pub(crate) struct Worker {
    process: WorkerProcess,
}

impl Worker {
    pub(crate) fn spawn(mut command: Command) -> Worker {
        Worker { process: WorkerProcess(command.stdin(Stdio::null()).stdout(Stdio::null()).spawn().unwrap()) }
    }

    /// Waits for the process to exit. Returns `None` on timeout.
    pub(crate) async fn ended_within(&mut self, limit: Duration) -> Option<ExitStatus> {
        let deadline = Instant::now() + limit;
        loop {
            if let Some(status) = self.process.0.try_wait().unwrap() {
                return Some(status);
            }
            if Instant::now() > deadline {
                return None;
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }

    /// Sends SIGKILL and waits for the process to exit.
    pub(crate) fn kill(&mut self) {
        self.process.0.kill().unwrap();
        self.process.0.wait().unwrap();
    }

    /// Sends SIGTERM.
    pub(crate) fn terminate(&self) {
        self.signal("-TERM");
    }

    /// Pauses the process with SIGSTOP, with all its locks held, and resumes it after `duration`. A separate thread
    /// sends SIGCONT, so the process resumes even if the test blocks on one of those locks.
    pub(crate) fn pause_for(&self, duration: Duration) {
        self.signal("-STOP");
        let process = self.process.0.id().to_string();
        std::thread::spawn(move || {
            std::thread::sleep(duration);
            // It may have been killed meanwhile.
            let _ = Command::new("sh").args(["-c", "kill -CONT $0", &process]).stderr(Stdio::null()).status();
        });
    }

    fn signal(&self, signal: &str) {
        assert!(
            Command::new("sh")
                .args(["-c", "kill $0 $1", signal, &self.process.0.id().to_string()])
                .status()
                .unwrap()
                .success()
        );
    }
}

/// Returns whether a process was killed by SIGKILL.
pub(crate) fn was_killed(status: ExitStatus) -> bool {
    status.signal() == Some(9)
}

/// A run's journal, displayed with one entry per line.
pub(crate) struct Journal(Vec<StoredEntry>);

pub(crate) async fn journal(client: &Client, run: RunId) -> Journal {
    Journal(client.store().journal(run, 0, 1_000).await.unwrap())
}

impl Journal {
    /// Counts the entries of one kind.
    pub(crate) fn count(&self, kind: &str) -> usize {
        self.0.iter().filter(|entry| entry.kind == kind).count()
    }
}

impl fmt::Display for Journal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|entry| {
            let (step, body) = (entry.step.as_deref().unwrap_or_default(), String::from_utf8_lossy(&entry.body));
            writeln!(f, "    {:>3} {:<20} {step:<10} {body:.120}", entry.sequence, entry.kind)
        })
    }
}

/// Like [`guarantees::outcome`], but fails the test if the run is missing.
pub(crate) async fn outcome(client: &Client, run: RunId) -> Option<String> {
    let outcome = guarantees::outcome(client, run).await.unwrap();
    assert_ne!(outcome.as_deref(), Some("missing"), "the store has no run {run}");
    outcome
}

/// Returns the open review of a run.
pub(crate) async fn review(client: &Client, run: RunId) -> Option<ReviewRow> {
    guarantees::review(client, run).await.unwrap()
}

/// Waits until a run ends or opens a review. Returns `None` on timeout.
pub(crate) async fn settled(client: &Client, run: RunId, limit: Duration) -> Option<String> {
    let started = Instant::now();
    while started.elapsed() < limit {
        if let Some(outcome) = outcome(client, run).await {
            return Some(outcome);
        }
        tokio::time::sleep(saga_faults::poll_interval(started.elapsed())).await;
    }
    None
}
