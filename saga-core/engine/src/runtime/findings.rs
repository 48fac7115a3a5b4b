//! A problem that a worker has found in a saga, and reports in the review of one call.

use crate::sync::Mutex;
use saga_model::run::{CallNumber, RunId};

/// A finding of type `T`, if there is one.
pub(crate) struct Finding<T>(Mutex<Option<Found<T>>>);

struct Found<T> {
    value: T,
    reported_by: Option<(RunId, CallNumber)>,
}

impl<T> Default for Finding<T> {
    fn default() -> Self {
        Finding(Mutex::default())
    }
}

impl<T: Clone> Finding<T> {
    /// Records the finding, unless there already is one.
    pub(crate) fn set(&self, value: T) {
        self.0.lock().get_or_insert(Found { value, reported_by: None });
    }

    /// Returns the finding if this is the first call to ask for it, or a repetition of that call.
    pub(crate) fn report(&self, call: (RunId, CallNumber)) -> Option<T> {
        let mut found = self.0.lock();
        let found = found.as_mut()?;
        let first = *found.reported_by.get_or_insert(call);
        if first == call { Some(found.value.clone()) } else { None }
    }
}
