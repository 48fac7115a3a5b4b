//! A snapshot test that finds the changes which open runs would not survive.

mod file;
mod report;

pub use report::LockReport;

use crate::fail;
use file::{Entries, Item};
use saga_engine::authoring::{Part, RunsOn, SiteOn};
use saga_engine::runtime::snapshot::Snapshot;
use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::path::PathBuf;
use std::{fmt, io};

const VARIABLE: &str = "SAGA_LOCK";

/// Compares sagas and parts with a file in your repository: `lock_file::<Services>("sagas.lock").saga::<order>().assert()`.
///
/// `P` is an environment that provides what their steps need. Cargo runs a test in its package's folder, so a relative
/// path starts there.
pub fn lock_file<P>(path: impl Into<PathBuf>) -> LockFile<P> {
    LockFile { path: path.into(), listed: Vec::new(), environment: PhantomData }
}

/// A lock file, and the code to compare it with. Returned by [`lock_file`].
#[must_use = "nothing is compared until you call `assert`"]
pub struct LockFile<P> {
    path: PathBuf,
    listed: Vec<(Item, Snapshot)>,
    environment: PhantomData<fn(P)>,
}

impl<P> fmt::Debug for LockFile<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LockFile").field("path", &self.path).finish_non_exhaustive()
    }
}

impl<P> LockFile<P> {
    /// Adds a saga, with its parts and the versions that it continues.
    pub fn saga<S: RunsOn<P>>(mut self) -> Self {
        self.listed.extend(Snapshot::of_saga::<S, P>().into_iter().map(|saga| (Item::saga(saga.definition), saga)));
        self
    }

    /// Adds a part that other crates call.
    pub fn part<T: Part + SiteOn<P>>(mut self) -> Self {
        let part = Snapshot::of_part::<T, P>();
        self.listed.push((Item::Part(part.definition.name.to_owned()), part));
        self
    }

    /// Asserts that the file matches the code.
    ///
    /// With `SAGA_LOCK=update` in the environment, it writes the file instead, unless a change breaks open runs.
    /// `SAGA_LOCK=force` writes it in any case.
    ///
    /// # Panics
    /// Panics with the changes and their remedies, or if [`LockFile::compare`] fails.
    #[track_caller]
    pub fn assert(self) {
        if let Err(error) = self.check() {
            fail(format_args!("{}: {error}", self.path.display()));
        }
    }

    fn check(&self) -> io::Result<()> {
        let may_update = match std::env::var_os(VARIABLE).unwrap_or_default().to_str() {
            Some("") => false,
            Some("update") => true,
            Some("force") => return self.write(),
            _ => return Err(io::Error::other(format!("`{VARIABLE}` must be `update` or `force`"))),
        };
        let report = self.compare()?;
        let advice = if report.is_empty() {
            return Ok(());
        } else if report.is_breaking() {
            format!("Open runs would not survive. If there can be none, run this test with `{VARIABLE}=force`.")
        } else if may_update {
            return self.write();
        } else {
            format!("Open runs survive. Run this test with `{VARIABLE}=update`, and commit the file.")
        };
        Err(io::Error::other(format!("the file does not match the code\n\n{report}\n{advice}")))
    }

    /// Returns the differences between the file and the code. A missing file counts as empty.
    ///
    /// # Errors
    /// Fails if the file cannot be read, a child is not listed, or two listed items have one name.
    pub fn compare(&self) -> io::Result<LockReport> {
        Ok(LockReport::of(&Entries::read(&self.path)?, &self.snapshots()?))
    }

    /// Replaces the file, whatever has changed.
    ///
    /// # Errors
    /// Fails if the file cannot be written, a child is not listed, or two listed items have one name.
    pub fn write(&self) -> io::Result<()> {
        Entries::of(&self.snapshots()?).write(&self.path)
    }

    fn snapshots(&self) -> io::Result<BTreeMap<&Item, &Snapshot>> {
        let mut snapshots = BTreeMap::new();
        // As in an engine, a version that is listed itself keeps its runs.
        let (continued, own): (Vec<_>, Vec<_>) = self.listed.iter().partition(|(_, listed)| listed.is_continued);
        for (item, snapshot) in &own {
            if snapshots.insert(item, snapshot).is_some_and(|other| other.definition != snapshot.definition) {
                return Err(io::Error::other(format!("{item} is listed twice: give one of them another `name`")));
            }
        }
        for (item, snapshot) in continued {
            snapshots.entry(item).or_insert(snapshot);
        }
        for (item, snapshot) in own {
            if let Some(child) =
                snapshot.definition.children().map(Item::saga).find(|child| !snapshots.contains_key(child))
            {
                return Err(io::Error::other(format!("{item} starts {child}: add it with `.saga::<..>()`")));
            }
        }
        if snapshots.is_empty() {
            return Err(io::Error::other("expected at least one `.saga::<..>()` or `.part::<..>()`"));
        }
        Ok(snapshots)
    }
}
