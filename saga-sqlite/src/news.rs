//! Tells other processes that runs have news, and hears it from them, through an empty file beside the database: `<file>-news`.
//!
//! The database's own files cannot serve: a commit becomes visible in shared memory, after its last write that a watcher could see. Whoever first waits for
//! a run creates the file. Nothing depends on it.

use crate::options::Place;
use notify::{RecommendedWatcher, RecursiveMode, Watcher};
use saga_core::RunId;
use saga_core::store::RunUpdates;
use std::fs::OpenOptions;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::mpsc::{SyncSender, sync_channel};
use std::time::Duration;

/// After each hint: what comes meanwhile is one hint.
const PAUSE: Duration = Duration::from_millis(25);

/// The news of one store, within its process and beyond.
pub(crate) struct SharedNews {
    news: RunUpdates,
    /// None for a store in memory.
    file: Option<PathBuf>,
    /// Wakes the thread that touches the file. The thread begins with the first news, and ends when this is dropped.
    touch: OnceLock<SyncSender<()>>,
    watcher: OnceLock<Option<RecommendedWatcher>>,
}

impl SharedNews {
    pub(crate) fn at(place: &Place) -> SharedNews {
        let file = match place {
            Place::File(path) => {
                // Processes may reach the database through different links.
                let mut name = path.canonicalize().unwrap_or_else(|_| path.clone()).into_os_string();
                name.push("-news");
                Some(name.into())
            }
            Place::Memory => None,
        };
        SharedNews { news: RunUpdates::default(), file, touch: OnceLock::new(), watcher: OnceLock::new() }
    }

    /// Tells of runs whose commit is over.
    pub(crate) fn tell(&self, runs: &[RunId]) {
        self.news.tell(runs);
        if let Some(file) = self.file.as_ref().filter(|_| !runs.is_empty()) {
            // Full is as good as sent.
            let _ = self.touch.get_or_init(|| toucher(file.clone())).try_send(());
        }
    }

    /// The channel, unless the file cannot be watched.
    pub(crate) fn channel(&self) -> Option<RunUpdates> {
        if let Some(file) = &self.file {
            let cannot = |error: &notify::Error| tracing::debug!(%error, "cannot watch the file: those who wait for a run poll instead");
            self.watcher.get_or_init(|| watch(file, self.news.clone()).inspect_err(cannot).ok()).as_ref()?;
        }
        Some(self.news.clone())
    }
}

fn toucher(file: PathBuf) -> SyncSender<()> {
    let (touch, asked) = sync_channel(1);
    let work = move || {
        for () in asked {
            // It is missing where nobody has ever waited.
            let _ = OpenOptions::new().write(true).truncate(true).open(&file);
            std::thread::sleep(PAUSE);
        }
    };
    // Without the thread, others poll.
    let _ = std::thread::Builder::new().name("saga-sqlite-news".to_owned()).spawn(work);
    touch
}

fn watch(file: &Path, news: RunUpdates) -> notify::Result<RecommendedWatcher> {
    if !file.exists() {
        OpenOptions::new().append(true).create(true).open(file)?;
    }
    let mut watcher = notify::recommended_watcher(move |event: notify::Result<notify::Event>| {
        if event.is_ok_and(|event| event.kind.is_modify()) {
            news.tell_of_all();
        }
    })?;
    watcher.watch(file, RecursiveMode::NonRecursive)?;
    Ok(watcher)
}
