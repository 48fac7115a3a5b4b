//! Searches for runs, with keyset pagination.

use crate::limits::LONGEST_BATCH;
use crate::{Access, LabelFilter, ListedState, Page, RunFilter, RunRow, Store, StoreError};
use saga_model::decide::State;
use saga_model::run::{RunId, Timestamp};

/// A search for runs. Results are in descending order of creation time and ID.
///
/// Create one with `RunQuery::default()` or from a [`RunFilter`], and add conditions with [`RunQuery::label`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct RunQuery {
    /// The conditions other than labels. To keep those of the deprecated `RunFilter::label`, use `RunQuery::from`.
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
        (self.listed.is_empty() || self.listed.contains(&ListedState::of(row)))
            && self.access.allows_tenant(&row.tenant)
            && (self.access.allows_owner(&row.owner) || has_review())
    }

    /// Returns whether a [`RunFilter`] with label conditions can express the query.
    pub(crate) fn is_plain(&self) -> bool {
        self.listed.is_empty() && !self.access.is_limited()
    }
}

/// Iterates over all matching runs, newest first, in constant memory. Inserting or deleting runs in the meantime never
/// causes the remaining runs to be skipped.
#[derive(Debug, Clone)]
pub struct RunPages(RunQuery);

impl RunPages {
    /// Starts at the newest matching run.
    pub fn new(query: impl Into<RunQuery>) -> RunPages {
        RunPages(query.into())
    }

    /// Returns the next page, which is empty at the end.
    pub async fn next(&mut self, store: &(impl Store + ?Sized)) -> Result<Vec<RunRow>, StoreError> {
        let rows = store.query_runs(self.0.clone(), Page::first(LONGEST_BATCH)).await?;
        self.0.after = rows.last().map(|row| (row.created, row.run)).or(self.0.after);
        Ok(rows)
    }
}

/// Pages through the open runs of a saga that were created at `from` or later, and returns them all.
pub async fn open_runs_of(
    store: &(impl Store + ?Sized),
    saga: String,
    from: Option<Timestamp>,
) -> Result<Vec<RunRow>, StoreError> {
    let states = State::ALL.into_iter().filter(|state| !state.is_terminal()).collect();
    let mut pages = RunPages::new(RunFilter { saga: Some(saga), states, created_from: from, ..RunFilter::default() });
    let mut rows = Vec::new();
    loop {
        let page = pages.next(store).await?;
        // Only a full page, or a page after one, can have a successor.
        let is_last = page.is_empty() || rows.len() + page.len() < LONGEST_BATCH as usize;
        rows.extend(page);
        if is_last {
            return Ok(rows);
        }
    }
}
