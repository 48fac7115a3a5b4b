//! A snapshot test that finds the changes which open runs would not survive.

mod file;
mod report;

pub use report::LockReport;

use crate::fail;
use file::{Entries, Item};
use saga_engine::authoring::generated::PartOn;
use saga_engine::authoring::{Part, RunsOn, SiteOn, Step};
use saga_engine::runtime::snapshot::Snapshot;
use saga_engine::{ChildrenRunOn, EngineBuilder, Registrar};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::{fmt, io};

const VARIABLE: &str = "SAGA_LOCK";

/// Compares sagas and parts with a file in your repository: `lock_file::<Services>("sagas.lock").saga::<order>().assert()`.
///
/// `P` is an environment that provides what their steps need. Cargo runs a test in its package's folder, so a relative
/// path starts there.
///
#[doc = include_str!("../docs/lock_file.md")]
pub fn lock_file<P>(path: impl Into<PathBuf>) -> LockFile<P> {
    LockFile { path: path.into(), registrations: Vec::new(), exports: Vec::new() }
}

/// A lock file, and the code to compare it with. Returned by [`lock_file`].
#[must_use = "nothing is compared until you call `assert`"]
pub struct LockFile<P> {
    path: PathBuf,
    registrations: Vec<Registration<P>>,
    /// The listed parts and steps.
    exports: Vec<(Item, Snapshot)>,
}

type Registration<P> = Box<dyn Fn(EngineBuilder<P>) -> EngineBuilder<P> + Send + Sync>;

impl<P> fmt::Debug for LockFile<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LockFile").field("path", &self.path).finish_non_exhaustive()
    }
}

impl<P: Send + Sync + 'static> Registrar<P> for LockFile<P> {
    fn configure(self, configure: impl Fn(EngineBuilder<P>) -> EngineBuilder<P> + Send + Sync + 'static) -> Self {
        LockFile::configure(self, configure)
    }
}

impl<P: Send + Sync + 'static> LockFile<P> {
    /// Adds a saga, with its parts, its descendants and the versions that it continues.
    pub fn saga<S: RunsOn<P> + ChildrenRunOn<P>>(self) -> Self {
        self.configure(EngineBuilder::saga_with_children::<S>)
    }

    /// Adds a part that other crates call, with the sagas that it starts.
    pub fn part<T: Part + PartOn<P> + ChildrenRunOn<P> + 'static>(mut self) -> Self {
        let part = Snapshot::of_part::<T, P>();
        self.exports.push((Item::Part(part.name.to_owned()), part));
        self.configure(EngineBuilder::children_of_part::<T>)
    }

    /// Adds a step that other crates call. The steps of the listed sagas and parts are already covered.
    pub fn step<S: Step + SiteOn<P>>(mut self) -> Self {
        self.exports.push((Item::Step(S::CONTRACT.name.to_owned()), Snapshot::of_step::<S, P>()));
        self
    }

    /// Adds the sagas that this function registers with the application's engine. Its overrides are checked too.
    pub fn configure(
        mut self,
        configure: impl Fn(EngineBuilder<P>) -> EngineBuilder<P> + Send + Sync + 'static,
    ) -> Self {
        self.registrations.push(Box::new(configure));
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
        if may_update && !report.is_breaking() {
            // Write even without a difference, because an earlier release may have written other properties.
            return self.write();
        }
        if report.is_empty() {
            return Ok(());
        }
        let advice = advice_for(&report);
        Err(io::Error::other(format!("the file does not match the code\n\n{report}\n{advice}")))
    }

    /// Returns the differences between the file and the code. A missing file counts as empty.
    ///
    /// # Errors
    /// Fails if the file cannot be read, two items have one name, or an engine would refuse these sagas.
    pub fn compare(&self) -> io::Result<LockReport> {
        Ok(LockReport::of(&Entries::read(&self.path)?, &self.snapshots()?))
    }

    /// Replaces the file, whatever has changed.
    ///
    /// # Errors
    /// Fails if the file cannot be written, two items have one name, or an engine would refuse these sagas.
    pub fn write(&self) -> io::Result<()> {
        Entries::of(&self.snapshots()?).write(&self.path)
    }

    fn snapshots(&self) -> io::Result<BTreeMap<Item, Snapshot>> {
        let builder = self.registrations.iter().fold(EngineBuilder::unbound(), |builder, register| register(builder));
        let sagas = builder.snapshots().map_err(io::Error::other)?.into_iter();
        let mut snapshots = BTreeMap::from_iter(
            sagas.map(|saga| (Item::Saga { name: saga.name.to_owned(), version: saga.version }, saga)),
        );
        for (item, snapshot) in &self.exports {
            if snapshots.insert(item.clone(), snapshot.clone()).is_some_and(|other| other != *snapshot) {
                return Err(io::Error::other(format!("{item} has a namesake: give one of them another `name`")));
            }
        }
        if snapshots.is_empty() {
            return Err(io::Error::other("expected at least one saga, part or step"));
        }
        Ok(snapshots)
    }
}

/// Returns the next step for the developer, according to the most serious change.
fn advice_for(report: &LockReport) -> String {
    if report.ignores_claims() {
        format!(
            "A new run could repeat the effect of an earlier one, even of one that has ended. Restore the name and \
             the value: `once(old_name = old_value)`. Use `{VARIABLE}=force` only if no run is open, and no new run \
             can ask for an effect that the key has covered."
        )
    } else if report.shares_claims() {
        "Name each `once` key after its effect. Give two steps one name only if they have the same effect.".to_owned()
    } else if report.is_breaking() {
        format!("Open runs would not survive. If there can be none, run this test with `{VARIABLE}=force`.")
    } else {
        format!("Open runs survive. Run this test with `{VARIABLE}=update`, and commit the file.")
    }
}
