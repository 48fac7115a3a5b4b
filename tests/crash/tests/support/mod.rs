//! Files, workers and words for the crash tests. Decides nothing about what must be left.
#![allow(dead_code, reason = "each test uses a part of it")]

use saga_cluster::{Cluster, Proxy};
use saga_core::store::{ReviewRow, StoredEntry};
use saga_core::{Client, RunId};
use saga_crash::ledger::Ledger;
use saga_crash::promises;
use saga_postgres::PgOptions;
use saga_sqlite::SqliteStore;
use sqlx::{AssertSqlSafe, Connection, Executor, PgConnection};
use std::fmt;
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// A store and a ledger of their own, in a folder that goes away.
pub(crate) struct Files {
    folder: TempDir,
    /// The store's server, if it has one of its own.
    pub(crate) server: Option<Cluster>,
    /// The address of the store, if it is not a file.
    address: Option<String>,
    schema: String,
}

impl Files {
    pub(crate) fn new() -> Files {
        Files { folder: tempfile::tempdir().unwrap(), server: None, address: None, schema: "saga".to_owned() }
    }

    /// With the store in a PostgreSQL server of its own.
    pub(crate) fn on_postgres() -> Files {
        let server = Cluster::start().unwrap();
        Files { address: Some(server.url()), server: Some(server), ..Files::new() }
    }

    /// With the store in this schema of the server at this address.
    pub(crate) fn in_schema_at(url: &str, schema: &str) -> Files {
        Files { address: Some(url.to_owned()), schema: schema.to_owned(), ..Files::new() }
    }

    /// Deletes the runs and the workers of a store on a server. That is much faster than creating another store.
    pub(crate) async fn clear_server(&self) {
        let Some(address) = &self.address else { return };
        let clear = format!("DELETE FROM {0}.saga_runs; DELETE FROM {0}.saga_workers", self.schema);
        let mut connection = PgConnection::connect(address).await.unwrap();
        connection.execute(AssertSqlSafe(clear)).await.unwrap();
        connection.close().await.unwrap();
    }

    pub(crate) fn store(&self) -> PathBuf {
        self.folder.path().join("sagas.db")
    }

    /// A client of whatever the store is.
    pub(crate) async fn any_client(&self) -> Client {
        match &self.address {
            Some(address) => Client::new(Arc::new(PgOptions::url(address).schema(&self.schema).open().await.unwrap())),
            None => self.client(),
        }
    }

    pub(crate) fn client(&self) -> Client {
        Client::new(Arc::new(SqliteStore::open(self.store()).unwrap()))
    }

    pub(crate) fn ledger(&self) -> Ledger {
        Ledger::open(&self.folder.path().join("ledger.db")).unwrap()
    }

    /// A worker on these files.
    pub(crate) fn worker(&self, arguments: &[&str]) -> Worker {
        self.start(Command::new(env!("CARGO_BIN_EXE_crash-worker")), None, arguments)
    }

    /// A worker that reaches the store's server over this wire, on a machine whose clock is wrong by so many minutes.
    pub(crate) fn worker_far_away(&self, wire: &Proxy, minutes: i64, arguments: &[&str]) -> Worker {
        let mut command = Command::new(env!("CARGO_BIN_EXE_crash-worker"));
        set_clock(&mut command, minutes);
        self.start(command, Some(wire), arguments)
    }

    fn start(&self, mut command: Command, wire: Option<&Proxy>, arguments: &[&str]) -> Worker {
        match (&self.address, wire) {
            (_, Some(wire)) => command.args(["--store", &wire.url(), "--schema", &self.schema]),
            (Some(address), None) => command.args(["--store", address, "--schema", &self.schema]),
            (None, None) => command.arg("--store").arg(self.store()),
        };
        command.arg("--ledger").arg(self.folder.path().join("ledger.db")).args(arguments);
        Worker(command.stdin(Stdio::null()).stdout(Stdio::null()).spawn().unwrap())
    }
}

/// Lets a process see a clock that is wrong by so many minutes; spans of time stay what they are.
pub(crate) fn set_clock(command: &mut Command, minutes: i64) {
    command
        .env("LD_PRELOAD", saga_cluster::libfaketime().unwrap())
        .env("FAKETIME", format!("{minutes:+}m"))
        .env("FAKETIME_DONT_FAKE_MONOTONIC", "1");
}

/// Whether every wait of a run began once and, if it elapsed, lasted as long as was asked for; by the store's own stamps.
/// The journal's words otherwise.
pub(crate) async fn waits_kept(client: &Client, run: RunId, asked: Duration) -> Result<(), String> {
    let entries = client.store().journal(run, 0, 1_000).await.unwrap();
    let began: Vec<_> = entries.iter().filter(|entry| entry.kind == "wait_started").collect();
    for wait in &began {
        let times = began.iter().filter(|other| other.call == wait.call).count();
        if times != 1 {
            return Err(format!("a wait began {times} times"));
        }
        let elapsed = entries.iter().find(|entry| entry.kind == "wait_elapsed" && entry.call == wait.call);
        let lasted = elapsed.map(|elapsed| elapsed.at.since(wait.at));
        if lasted.is_some_and(|lasted| lasted < asked) {
            return Err(format!("a wait of {asked:?} lasted {lasted:?}"));
        }
    }
    Ok(())
}

/// A worker process; killed when it is dropped.
pub(crate) struct Worker(Child);

impl Worker {
    /// How it ended, if it does within this time.
    pub(crate) async fn ended_within(&mut self, limit: Duration) -> Option<ExitStatus> {
        let until = Instant::now() + limit;
        loop {
            if let Some(status) = self.0.try_wait().unwrap() {
                return Some(status);
            }
            if Instant::now() > until {
                return None;
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }

    /// SIGKILL.
    pub(crate) fn kill(&mut self) {
        self.0.kill().unwrap();
        self.0.wait().unwrap();
    }

    /// SIGTERM.
    pub(crate) fn terminate(&self) {
        self.signal("-TERM");
    }

    /// SIGSTOP, and SIGCONT after a while: it stands still, with all that it holds, and goes on as if nothing had been. Not even who waits for
    /// what it holds can keep it from going on.
    pub(crate) fn pause_for(&self, length: Duration) {
        self.signal("-STOP");
        let process = self.0.id().to_string();
        std::thread::spawn(move || {
            std::thread::sleep(length);
            // It may have been killed meanwhile.
            let _ = Command::new("kill").args(["-CONT", &process]).stderr(Stdio::null()).status();
        });
    }

    fn signal(&self, signal: &str) {
        assert!(Command::new("kill").args([signal, &self.0.id().to_string()]).status().unwrap().success());
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Whether a process was ended by SIGKILL.
pub(crate) fn was_killed(status: ExitStatus) -> bool {
    status.signal() == Some(9)
}

/// The journal of a run, in whatever store. It prints an entry a line.
pub(crate) struct Journal(Vec<StoredEntry>);

pub(crate) async fn journal(client: &Client, run: RunId) -> Journal {
    Journal(client.store().journal(run, 0, 1_000).await.unwrap())
}

impl Journal {
    /// How many entries of a kind it has.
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

/// See [`promises::end`]. Here a run that is missing fails the test.
pub(crate) async fn end(client: &Client, run: RunId) -> Option<String> {
    let end = promises::end(client, run).await.unwrap();
    assert_ne!(end.as_deref(), Some("missing"), "the store has no run {run}");
    end
}

/// The open review of a run.
pub(crate) async fn review(client: &Client, run: RunId) -> Option<ReviewRow> {
    promises::review(client, run).await.unwrap()
}

/// Waits until a run ends or asks a person.
pub(crate) async fn settled(client: &Client, run: RunId, limit: Duration) -> Option<String> {
    let began = Instant::now();
    while began.elapsed() < limit {
        if let Some(end) = end(client, run).await {
            return Some(end);
        }
        tokio::time::sleep(saga_faults::poll_interval(began.elapsed())).await;
    }
    None
}
