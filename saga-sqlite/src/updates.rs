//! Notifies other processes through two empty files next to the database: `<file>-news` for clients that wait for a
//! run, and `<file>-work` for idle workers.
//!
//! Watching the database's own files would signal too early: a commit becomes visible only after its last file write,
//! through shared memory. The first process that listens creates the file. Notifications are only hints.

use crate::options::{Location, with_suffix};
use notify::{RecommendedWatcher, RecursiveMode, Watcher};
use saga_model::run::RunId;
use saga_store::{RunUpdates, Wakeups};
use std::fs::OpenOptions;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// The pause after each notification. Those that arrive during it are coalesced.
const PAUSE: Duration = Duration::from_millis(1);

pub(crate) struct SharedUpdates {
    local: Arc<Wakeups>,
    /// `None` for an in-memory store.
    news: Option<SignalFile>,
    work: Option<SignalFile>,
}

impl SharedUpdates {
    pub(crate) fn new(location: &Location) -> SharedUpdates {
        // Canonicalize the path, because processes may reach the database through different symbolic links.
        let database = location.path().map(|path| path.canonicalize().unwrap_or_else(|_| path.to_owned()));
        let news = database.as_ref().map(|database| SignalFile::at(with_suffix(database, "-news")));
        let work = database.as_ref().map(|database| SignalFile::at(with_suffix(database, "-work")));
        SharedUpdates { local: Arc::default(), news, work }
    }

    /// Announces committed updates of these runs.
    pub(crate) fn publish(&self, runs: &[RunId]) {
        if runs.is_empty() {
            return;
        }
        let awaited = self.local.notify_updated(runs);
        if !awaited.is_empty()
            && let Some(news) = &self.news
        {
            news.signal();
        }
    }

    pub(crate) fn wakeups(&self) -> &Wakeups {
        &self.local
    }

    /// Returns the channel, unless the file cannot be watched.
    pub(crate) fn channel(&self) -> Option<RunUpdates> {
        let updates = self.local.updates.clone();
        if let Some(news) = &self.news {
            let is_watched = news.watch(move || updates.tell_of_all());
            if !is_watched {
                return None;
            }
        }
        Some(self.local.updates.clone())
    }

    /// Announces that a commit has made runs due.
    pub(crate) fn notify_due(&self) {
        self.local.notify_due();
        if let Some(work) = &self.work {
            work.signal();
        }
    }

    /// Resolves at the first notification of due runs after this call.
    pub(crate) fn wait_for_due(&self) -> impl Future<Output = ()> + Send + '_ {
        let signal = self.local.wait_for_due();
        let local = Arc::clone(&self.local);
        if let Some(work) = &self.work {
            work.watch(move || local.notify_due());
        }
        signal
    }
}

/// An empty file whose modification wakes the processes that watch it.
struct SignalFile {
    path: PathBuf,
    /// Wakes the thread that touches the file. The thread starts with the first signal, and ends when this is dropped.
    touch: OnceLock<SyncSender<()>>,
    watcher: OnceLock<Option<RecommendedWatcher>>,
}

impl SignalFile {
    fn at(path: PathBuf) -> SignalFile {
        SignalFile { path, touch: OnceLock::new(), watcher: OnceLock::new() }
    }

    fn signal(&self) {
        // A full channel already has a pending signal.
        let _ = self.touch.get_or_init(|| spawn_toucher(self.path.clone())).try_send(());
    }

    /// Calls `on_signal` for each signal, unless the file is already watched. Returns whether it is watched.
    fn watch(&self, on_signal: impl Fn() + Send + 'static) -> bool {
        let log_failure = |error: &notify::Error| {
            tracing::debug!(%error, "cannot watch the notification file; falling back to polling");
        };
        self.watcher.get_or_init(|| watch_file(&self.path, on_signal).inspect_err(log_failure).ok()).is_some()
    }
}

fn spawn_toucher(file: PathBuf) -> SyncSender<()> {
    let (touch, requests) = sync_channel(1);
    let work = move || {
        for () in requests {
            // The file is missing if no process has ever listened.
            let _ = OpenOptions::new().write(true).truncate(true).open(&file);
            std::thread::sleep(PAUSE);
        }
    };
    // If the thread cannot start, other processes fall back to polling.
    let _ = std::thread::Builder::new().name("saga-sqlite-news".to_owned()).spawn(work);
    touch
}

fn watch_file(file: &Path, on_signal: impl Fn() + Send + 'static) -> notify::Result<RecommendedWatcher> {
    if !file.exists() {
        OpenOptions::new().append(true).create(true).open(file)?;
    }
    let mut watcher = notify::recommended_watcher(move |event: notify::Result<notify::Event>| {
        if event.is_ok_and(|event| event.kind.is_modify()) {
            on_signal();
        }
    })?;
    watcher.watch(file, RecursiveMode::NonRecursive)?;
    Ok(watcher)
}
