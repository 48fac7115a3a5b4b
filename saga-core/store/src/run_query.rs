//! Searches for runs, with keyset pagination.

use crate::{Access, LabelFilter, ListedState, RunFilter, RunRow};
use saga_model::decide::State;
use saga_model::run::{RunId, Timestamp};

/// A search for runs. Results are in descending order of creation time and ID.
///
/// Create one with `RunQuery::default()` or from a [`RunFilter`], and add conditions with [`RunQuery::label`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct RunQuery {
    /// The conditions other than labels. To keep those of the former `RunFilter::label`, use `RunQuery::from`.
    pub filter: RunFilter,
    /// The conditions on labels. A run must match all of them.
    pub labels: Vec<LabelFilter>,
    /// Only runs in one of these listed states. An empty list matches all. Set it with [`RunQuery::in_states`].
    pub listed: Vec<ListedState>,
    /// Only runs that have one of these tenants, and whose own owner, or the owner of one of whose open or settled
    /// reviews, is among these owners.
    pub access: Access,
    /// The creation time and ID of the last run of the previous page. That run need not exist any more.
    pub after: Option<(Timestamp, RunId)>,
    /// Lets a count stop at this number of runs in each terminal state. A store may ignore it, and count all of them.
    pub count_ended_up_to: Option<u64>,
    /// Only runs with a [failing call](saga_model::journal::Run::failing_calls) that has exactly this error code. An
    /// empty string matches the failures without a code. With this condition or [`ListedState::Retrying`],
    /// [`RunFilter::step`] names the step of that call.
    ///
    /// The library checks this against the journals, so a backend never receives it.
    pub code: Option<String>,
    /// Lets a store leave out the runs without an [`error`](RunRow::error). A store may ignore it.
    pub needs_error: bool,
}

impl RunQuery {
    /// Adds a condition on a label, such as `order::customer().is("C-17")`.
    #[must_use]
    pub fn label(mut self, label: LabelFilter) -> RunQuery {
        self.labels.push(label);
        self
    }

    /// Returns whether only open or abandoned runs can match. They are few, so a backend should find them by their state
    /// and sort them, instead of reading all runs in order of age.
    pub fn is_open_or_abandoned(&self) -> bool {
        let states = &self.filter.states;
        !states.is_empty() && states.iter().all(|state| !state.is_terminal() || *state == State::Abandoned)
    }

    /// Replaces the conditions on the state. An empty list matches all runs.
    #[must_use]
    pub fn in_states(mut self, states: impl IntoIterator<Item = ListedState>) -> RunQuery {
        self.listed = states.into_iter().collect();
        // The stored states let a store use its indexes. For ended runs, they are the whole condition.
        let is_possible = |stored: &State| self.listed.iter().any(|listed| listed.can_be(*stored));
        self.filter.states = State::ALL.into_iter().filter(is_possible).collect();
        if self.listed.iter().all(|state| state.is_terminal()) {
            self.listed.clear();
        }
        self
    }

    /// Returns whether a run meets the conditions of `listed` and `access`. `has_review` tells whether it has a review
    /// of an allowed owner.
    pub(crate) fn allows(&self, row: &RunRow, has_review: impl FnOnce() -> bool) -> bool {
        let has_listed_state = self.listed.is_empty() || self.listed.contains(&ListedState::of(row));
        let lacks_needed_error = self.needs_error && row.error.is_none();
        if !has_listed_state || lacks_needed_error || !self.access.allows_tenant(&row.tenant) {
            return false;
        }
        self.access.allows_owner(&row.owner) || has_review()
    }

    /// Returns whether the query has a condition that only a run's journal can answer.
    #[doc(hidden)]
    pub fn is_about_failures(&self) -> bool {
        self.code.is_some() || self.listed.contains(&ListedState::Retrying)
    }

    /// Returns whether a [`RunFilter`] with label conditions can express the query.
    pub(crate) fn is_plain(&self) -> bool {
        self.listed.is_empty() && self.code.is_none() && !self.access.is_limited()
    }
}
