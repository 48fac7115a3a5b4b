//! Shared test helpers: a store in a temporary folder, and common requests.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "test code")]
#![allow(dead_code, unused_imports, reason = "each test binary uses only some of the helpers")]

pub(crate) use saga_core::store::conformance::requests::{append, definition, head_in, new_run, signal};
use saga_core::store::{Claim, Claimed, NewEntry, NewRun, Store, WorkerId, Write, Written};
use saga_core::{CallNumber, RunId};
use saga_sqlite::{SqliteOptions, SqliteStore};
use std::path::{Path, PathBuf};
use std::time::Duration;

pub(crate) struct TestStore {
    pub(crate) store: SqliteStore,
    pub(crate) path: PathBuf,
    pub(crate) folder: tempfile::TempDir,
}

impl TestStore {
    pub(crate) fn open() -> TestStore {
        TestStore::open_with(|options| options)
    }

    pub(crate) fn open_with(change: impl FnOnce(SqliteOptions) -> SqliteOptions) -> TestStore {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("sagas.db");
        let store = change(SqliteOptions::file(&path)).open().unwrap();
        TestStore { store, path, folder }
    }

    pub(crate) async fn accepted(&self, write: Write) -> Written {
        accepted(&self.store, write).await
    }

    /// Creates a run that is leased to `w0`, with one entry and fence 1.
    pub(crate) async fn leased(&self, key: &str) -> RunId {
        let claim = Some((WorkerId("w0".to_owned()), Duration::from_secs(60)));
        let new = NewRun { claim, ..new_run(key) };
        let run = new.run;
        self.accepted(Write::Create(new)).await;
        run
    }

    pub(crate) fn sql(&self) -> rusqlite::Connection {
        rusqlite::Connection::open(&self.path).unwrap()
    }
}

pub(crate) async fn accepted(store: &SqliteStore, write: Write) -> Written {
    store.commit(vec![write]).await.unwrap().remove(0).unwrap()
}

pub(crate) async fn claim(store: &SqliteStore, worker: &str, limit: u32) -> Vec<Claimed> {
    let (worker, lease) = (WorkerId(worker.to_owned()), Duration::from_secs(60));
    store.claim(Claim::new(worker, lease, limit, vec![definition()])).await.unwrap()
}

pub(crate) fn new_entry(kind: &'static str, call: Option<u32>, step: Option<&str>, body: &[u8]) -> NewEntry {
    NewEntry { kind, call: call.map(CallNumber), step: step.map(str::to_owned), body: body.to_vec() }
}

/// Returns a command that runs one ignored test of this binary in a child process, on the store at `path`.
pub(crate) fn child_process(test: &str, path: &Path) -> std::process::Command {
    let mut command = std::process::Command::new(std::env::current_exe().unwrap());
    command.args(["--exact", test, "--ignored", "--nocapture", "--test-threads", "1"]).env("SAGA_FILE", path);
    command
}

/// Returns the path that [`child_process`] passed to this process.
pub(crate) fn child_store_path() -> PathBuf {
    PathBuf::from(std::env::var_os("SAGA_FILE").unwrap())
}
