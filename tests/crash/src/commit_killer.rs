//! A store interceptor that kills the process around commits.

use crate::kill_points::{Boundary, KillPoints};
use saga_core::store::{NewEntry, Store, Write};
use saga_faults::intercept::{CommitFuture, Interceptor};

/// Kills the process before or after a commit that contains an entry of a given kind.
#[derive(Debug)]
pub struct CommitKiller(
    /// The points at which to kill the process.
    pub KillPoints,
);

/// Returns the kill point targets in a commit: `kind` and `kind:step` for each entry.
fn targets(writes: &[Write]) -> Vec<String> {
    let entries = writes.iter().flat_map(|write| match write {
        Write::Create(new) => new.entries.iter(),
        Write::Append(append) => append.entries.iter(),
        Write::Post(_) => [].iter(),
    });
    entries.flat_map(names).collect()
}

fn names(entry: &NewEntry) -> Vec<String> {
    let kind = entry.kind.to_owned();
    match &entry.step {
        Some(step) => vec![format!("{kind}:{step}"), kind],
        None => vec![kind],
    }
}

impl Interceptor for CommitKiller {
    fn commit<'a>(&'a self, store: &'a dyn Store, writes: Vec<Write>) -> CommitFuture<'a> {
        Box::pin(async move {
            let targets = targets(&writes);
            for target in &targets {
                self.0.reach(Boundary::BeforeCommit, target);
            }
            let results = store.commit(writes).await;
            for target in &targets {
                self.0.reach(Boundary::AfterCommit, target);
            }
            results
        })
    }
}
