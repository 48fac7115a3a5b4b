//! Notifies other processes of updated runs, through an empty file next to the database: `<file>-news`.
//!
//! Watching the database's own files would signal too early: a commit becomes visible only after its last file write,
//! through shared memory. The first process that waits for a run creates `<file>-news`. Notifications are only hints.

use crate::options::{Location, with_suffix};
use notify::{RecommendedWatcher, RecursiveMode, Watcher};
use saga_model::run::RunId;
use saga_store::RunUpdates;
use std::fs::OpenOptions;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::mpsc::{SyncSender, sync_channel};
use std::time::Duration;

/// The pause after each notification. Updates during it are coalesced.
const PAUSE: Duration = Duration::from_millis(25);

pub(crate) struct SharedUpdates {
    updates: RunUpdates,
    /// `None` for an in-memory store.
    file: Option<PathBuf>,
    /// Wakes the thread that touches the file. The thread starts with the first update, and ends when this is dropped.
    touch: OnceLock<SyncSender<()>>,
    watcher: OnceLock<Option<RecommendedWatcher>>,
}

impl SharedUpdates {
    pub(crate) fn new(location: &Location) -> SharedUpdates {
        // Canonicalize the path, because processes may reach the database through different symbolic links.
        let database = location.path().map(|path| path.canonicalize().unwrap_or_else(|_| path.to_owned()));
        let file = database.map(|database| with_suffix(&database, "-news"));
        SharedUpdates { updates: RunUpdates::default(), file, touch: OnceLock::new(), watcher: OnceLock::new() }
    }

    /// Announces committed updates of these runs.
    pub(crate) fn publish(&self, runs: &[RunId]) {
        self.updates.tell(runs);
        if let Some(file) = self.file.as_ref().filter(|_| !runs.is_empty()) {
            // A full channel already has a pending notification.
            let _ = self.touch.get_or_init(|| spawn_toucher(file.clone())).try_send(());
        }
    }

    /// Returns the channel, unless the file cannot be watched.
    pub(crate) fn channel(&self) -> Option<RunUpdates> {
        if let Some(file) = &self.file {
            let log_failure = |error: &notify::Error| tracing::debug!(%error, "cannot watch the notification file; falling back to polling");
            self.watcher
                .get_or_init(|| watch_file(file, self.updates.clone()).inspect_err(log_failure).ok())
                .as_ref()?;
        }
        Some(self.updates.clone())
    }
}

fn spawn_toucher(file: PathBuf) -> SyncSender<()> {
    let (touch, requests) = sync_channel(1);
    let work = move || {
        for () in requests {
            // The file is missing if no process has ever waited.
            let _ = OpenOptions::new().write(true).truncate(true).open(&file);
            std::thread::sleep(PAUSE);
        }
    };
    // If the thread cannot start, other processes fall back to polling.
    let _ = std::thread::Builder::new().name("saga-sqlite-news".to_owned()).spawn(work);
    touch
}

fn watch_file(file: &Path, updates: RunUpdates) -> notify::Result<RecommendedWatcher> {
    if !file.exists() {
        OpenOptions::new().append(true).create(true).open(file)?;
    }
    let mut watcher = notify::recommended_watcher(move |event: notify::Result<notify::Event>| {
        if event.is_ok_and(|event| event.kind.is_modify()) {
            updates.tell_of_all();
        }
    })?;
    watcher.watch(file, RecursiveMode::NonRecursive)?;
    Ok(watcher)
}
