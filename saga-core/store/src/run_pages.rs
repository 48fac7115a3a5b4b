//! Reads all runs of a search, page by page.

use crate::limits::LONGEST_BATCH;
use crate::{FailureReader, Page, RunFilter, RunQuery, RunRow, Store, StoreError};
use saga_model::decide::State;
use saga_model::run::Timestamp;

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
        let rows = FailureReader::default().query_runs(store, self.0.clone(), Page::first(LONGEST_BATCH)).await?;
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
        // Only an empty page marks the end for certain. But most sagas have less than a page of open runs, so a short
        // first page is taken for the last, which saves a query.
        let is_last = page.is_empty() || rows.len() + page.len() < LONGEST_BATCH as usize;
        rows.extend(page);
        if is_last {
            return Ok(rows);
        }
    }
}
