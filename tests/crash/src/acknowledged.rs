//! A log of the journal entries that a store has acknowledged, kept in a separate file to detect lost commits.

use saga_core::RunId;
use saga_core::store::{NewEntry, RelatedWrite, Store, StoreError, Write, Written};
use saga_faults::intercept::{CommitFuture, InterceptedStore, Interceptor};
use std::collections::HashMap;
use std::fs::File;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::io::{self, Write as _};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

/// Returns the wall-clock time since the Unix epoch, which is comparable between local processes.
pub fn now() -> Duration {
    SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default()
}

/// A journal entry that the store acknowledged.
#[derive(Debug, Clone, Copy)]
pub struct Acknowledged {
    /// The time of the acknowledgement, from [`now`].
    pub at: Duration,
    run: RunId,
    sequence: u64,
    digest: u64,
}

fn digest(body: &[u8]) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one(body)
}

/// An interceptor that logs acknowledged entries to a file.
#[derive(Debug)]
pub struct Recorder(File);

impl Recorder {
    /// Wraps `store` so that its acknowledgements are appended to `file`.
    ///
    /// # Errors
    /// Returns an error if the file cannot be opened.
    pub fn wrap(store: Arc<dyn Store>, file: &Path) -> io::Result<Arc<dyn Store>> {
        let file = File::options().create(true).append(true).open(file)?;
        Ok(Arc::new(InterceptedStore::new(store, Arc::new(Recorder(file)))))
    }
}

/// Formats each entry of a write as `RUN SEQUENCE DIGEST`.
fn entries(write: &Write) -> Vec<String> {
    let lines = |run: RunId, length: u64, entries: &[NewEntry]| -> Vec<String> {
        (length + 1..)
            .zip(entries)
            .map(|(sequence, entry)| format!("{run} {sequence} {}", digest(&entry.body)))
            .collect()
    };
    match write {
        Write::Create(new) => lines(new.run, 0, &new.entries),
        Write::Append(append) => {
            let children = append.relatives.iter().flat_map(|related| match related {
                RelatedWrite::Begin(child) => lines(child.run, 0, &child.entries),
                RelatedWrite::Tell(_) => Vec::new(),
            });
            children.chain(lines(append.run, append.length, &append.entries)).collect()
        }
        Write::Post(_) => Vec::new(),
    }
}

impl Interceptor for Recorder {
    fn commit<'a>(&'a self, store: &'a dyn Store, writes: Vec<Write>) -> CommitFuture<'a> {
        Box::pin(async move {
            let entries: Vec<Vec<String>> = writes.iter().map(entries).collect();
            let results = store.commit(writes).await?;
            let accepted = entries.iter().zip(&results);
            let accepted =
                accepted.filter(|(_, result)| matches!(result, Ok(Written::Created { .. } | Written::Appended { .. })));
            let at = now().as_millis();
            let text: String = accepted.flat_map(|(lines, _)| lines).map(|line| format!("{at} {line}\n")).collect();
            (&self.0).write_all(text.as_bytes()).map_err(|error| StoreError::Unavailable(error.to_string()))?;
            Ok(results)
        })
    }
}

/// Reads a [`Recorder`]'s file, ignoring a last line that is still being written.
///
/// # Errors
/// Returns an error if the file cannot be read or parsed.
pub fn read(file: &Path) -> io::Result<Vec<Acknowledged>> {
    let line = |line: &str| {
        let mut fields = line.split_whitespace();
        let (at, run) = (Duration::from_millis(fields.next()?.parse().ok()?), fields.next()?.parse().ok()?);
        Some(Acknowledged { at, run, sequence: fields.next()?.parse().ok()?, digest: fields.next()?.parse().ok()? })
    };
    let text = std::fs::read_to_string(file)?;
    let complete = text.split_inclusive('\n').filter(|line| line.ends_with('\n'));
    complete.map(|text| line(text).ok_or_else(|| io::Error::other(format!("cannot read {text:?}")))).collect()
}

/// Counts the entries that are missing from the store or differ from the stored entry at their position.
///
/// # Errors
/// Returns an error if the store fails.
pub async fn lost(store: &dyn Store, entries: &[Acknowledged]) -> Result<usize, StoreError> {
    let mut journals: HashMap<RunId, Vec<(u64, u64)>> = entries.iter().map(|entry| (entry.run, Vec::new())).collect();
    for (run, journal) in &mut journals {
        journal.extend(store.journal(*run, 0, 1_000).await?.iter().map(|entry| (entry.sequence, digest(&entry.body))));
    }
    Ok(entries.iter().filter(|entry| !journals[&entry.run].contains(&(entry.sequence, entry.digest))).count())
}
