//! The priority of a new run, which a backend stores with the run so that claims can read it.

use crate::NewRun;
use crate::working::Changes;
use saga_model::run::{Priority, RunMap};

/// The kind of the journal entry that sets a run's priority. Its `step` is the [name](Priority::name) of the priority.
/// It is one of the entries with which the run is created.
pub const PRIORITY_KIND: &str = "prioritized";

/// A SQL expression for the name of the priority of the run with the alias `r`, which has a column `priority`. A damaged
/// value counts as the default.
pub const PRIORITY_SQL: &str = "CASE WHEN r.priority = 'high' OR r.priority = 'low' THEN r.priority ELSE 'normal' END";

/// Returns the priority that an entry with this kind and step sets, if any.
pub fn priority_in(kind: &str, step: Option<&str>) -> Option<Priority> {
    if kind == PRIORITY_KIND { step.and_then(Priority::named) } else { None }
}

impl NewRun {
    /// Returns the priority that the run's entries give it.
    pub fn priority(&self) -> Priority {
        self.entries.iter().find_map(|entry| priority_in(entry.kind, entry.step.as_deref())).unwrap_or_default()
    }
}

impl Changes {
    /// Returns the priorities of the [created](Changes::created) runs. A run that is missing has the default.
    pub fn priorities(&self) -> RunMap<Priority> {
        let entries = self.entries.iter();
        entries.filter_map(|(run, entry)| Some((*run, priority_in(&entry.kind, entry.step.as_deref())?))).collect()
    }
}
