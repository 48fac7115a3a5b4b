//! The forms in which a key was used. A call keeps them, because a service treats another form as another key.
//!
//! A *form* is one spelling of an idempotency key: long, short or UUID. If a deploy changes a step from the long form
//! to the UUID, the retry of an earlier attempt must still send the long form.

use super::{FirstWrite, KeyForm, Operation};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The number of services whose first writes are kept. It bounds the size of a journal entry.
const MAX_SERVICES: usize = 4;

/// A set of forms.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct FormSet {
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    long: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    short: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    uuid: bool,
}

impl FormSet {
    /// Returns the set with this form added.
    #[must_use]
    pub fn with(self, form: KeyForm) -> FormSet {
        self.union(FormSet { long: form == KeyForm::Long, short: form == KeyForm::Short, uuid: form == KeyForm::Uuid })
    }

    /// Returns the form to use in place of `requested`, if this set holds the forms of earlier attempts.
    ///
    /// `taken` holds the forms that the current attempt has used. An attempt that has used all earlier forms and asks
    /// for another has only got further than its predecessors.
    pub fn choose(self, requested: KeyForm, taken: FormSet) -> KeyForm {
        if self.contains(requested) {
            return requested;
        }
        // The long form comes last, because a step may have read it only for its logs.
        let is_free = |form: &KeyForm| self.contains(*form) && !taken.contains(*form);
        let free = [KeyForm::Short, KeyForm::Uuid, KeyForm::Long].into_iter().find(is_free);
        free.unwrap_or(requested)
    }

    /// Returns whether both sets have forms, but none in common.
    pub fn contradicts(self, other: FormSet) -> bool {
        if self.is_empty() || other.is_empty() {
            return false;
        }
        let overlaps = (self.long && other.long) || (self.short && other.short) || (self.uuid && other.uuid);
        !overlaps
    }

    fn contains(self, form: KeyForm) -> bool {
        self.with(form) == self
    }

    fn union(self, other: FormSet) -> FormSet {
        FormSet { long: self.long || other.long, short: self.short || other.short, uuid: self.uuid || other.uuid }
    }

    fn is_empty(&self) -> bool {
        *self == FormSet::default()
    }
}

/// The meaning of a step's latest conflict, such as a 409 response.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Conflict {
    /// No request was unanswered, so the conflict has another cause, such as a taken seat.
    Unrelated,
    /// A later attempt has had an unknown outcome, so the next conflict may be about that attempt.
    Outdated,
    /// The service was still working on an unanswered request.
    InProgress,
}

/// How a step or an undo has used its key. Its JSON is a stored format.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct UsedForms {
    /// The forms that the function read from its context.
    #[serde(skip_serializing_if = "FormSet::is_empty")]
    pub read: FormSet,
    /// The forms that the HTTP client put into a header.
    #[serde(skip_serializing_if = "FormSet::is_empty")]
    pub header: FormSet,
    /// The forms that occurred anywhere in a step's HTTP writes.
    #[serde(skip_serializing_if = "FormSet::is_empty")]
    pub sent: FormSet,
    /// Whether keys for single items were derived from it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub items: bool,
    /// The latest conflict with which the service has answered its writes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub conflict: Option<Conflict>,
    /// For each service, the first write of the latest attempt that may have taken effect there.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub first_writes: Vec<FirstWrite>,
    /// Whether writes may be missing from that list: after a lost attempt or a conflict, or if it is full.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_gaps: bool,
    /// The kinds of its writes through a preset.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub operations: BTreeSet<Operation>,
}

impl UsedForms {
    /// Returns the uses of both. `other` is the later one.
    #[must_use]
    pub fn union(&self, other: &UsedForms) -> UsedForms {
        let known = self.first_writes.iter().map(|write| other.first_write(write.service).unwrap_or(*write));
        let new = other.first_writes.iter().copied().filter(|write| self.first_write(write.service).is_none());
        let mut all_writes = known.chain(new);
        let first_writes = all_writes.by_ref().take(MAX_SERVICES).collect();
        let has_dropped_writes = all_writes.next().is_some();
        UsedForms {
            read: self.read.union(other.read),
            header: self.header.union(other.header),
            sent: self.sent.union(other.sent),
            items: self.items || other.items,
            conflict: other.conflict.or(self.conflict),
            first_writes,
            has_gaps: self.has_gaps || other.has_gaps || has_dropped_writes,
            operations: &self.operations | &other.operations,
        }
    }

    /// Returns the first write to the service with this digest.
    pub fn first_write(&self, service: u32) -> Option<FirstWrite> {
        self.first_writes.iter().copied().find(|write| write.service == service)
    }

    /// Drops the parts that matter only while a request under the key is unanswered.
    #[must_use]
    pub fn answered(&self) -> UsedForms {
        UsedForms { conflict: None, first_writes: Vec::new(), has_gaps: false, ..self.clone() }
    }

    /// Returns the parts that all calls of a step have in common.
    #[must_use]
    pub fn of_any_call(&self) -> UsedForms {
        UsedForms {
            first_writes: self.first_writes.iter().map(|write| FirstWrite { content: None, ..*write }).collect(),
            ..self.answered()
        }
    }

    /// Returns whether the key was not used at all.
    pub fn is_empty(&self) -> bool {
        *self == UsedForms::default()
    }

    /// Returns the forms that have left the context in any way.
    pub fn all(&self) -> FormSet {
        self.read.union(self.header)
    }
}
