//! The changed `once` keys that a worker found at its start, and has to report.

use crate::sync::Mutex;
use saga_model::run::{CallNumber, RunId};
use std::collections::BTreeMap;

/// The steps of one saga whose keys have changed.
#[derive(Default)]
pub(crate) struct ChangedKeys(Mutex<BTreeMap<String, Change>>);

struct Change {
    /// A run that has claimed a key of the old form.
    earlier: RunId,
    reported_by: Option<(RunId, CallNumber)>,
}

impl ChangedKeys {
    pub(crate) fn add(&self, step: &str, earlier: RunId) {
        self.0.lock().insert(step.to_owned(), Change { earlier, reported_by: None });
    }

    /// Returns a run with the old key if this is the step's first call since the change, or a repetition of that call.
    pub(crate) fn report(&self, step: &str, call: (RunId, CallNumber)) -> Option<RunId> {
        let mut changes = self.0.lock();
        let change = changes.get_mut(step)?;
        (*change.reported_by.get_or_insert(call) == call).then_some(change.earlier)
    }
}
