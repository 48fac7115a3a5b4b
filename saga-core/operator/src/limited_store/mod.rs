//! A read-only view of the part of a store that an [`Access`] allows.
//!
//! An operator with limited access reads only through this view, so every list, count and search is limited in one
//! place. Actions are checked by `actions::access`, and then use the whole store.

mod operators;
mod runs;
#[cfg(feature = "schedules")]
mod schedules;

use saga_model::run::RunId;
use saga_store::limits::LONGEST_BATCH;
use saga_store::{Access, OperatorStore, Page, ReviewFilter, ReviewQuery, RunQuery, RunRow, StoreError};
use std::collections::HashSet;
use std::sync::Arc;

const READ_ONLY: &str = "the store of an operator with limited access is read-only: use the operator's actions";

pub(crate) struct LimitedStore {
    pub(crate) whole: Arc<dyn OperatorStore>,
    pub(crate) access: Access,
    /// The ID of the principal.
    pub(crate) actor: String,
}

impl LimitedStore {
    fn limit(&self, mut query: RunQuery) -> RunQuery {
        query.access = query.access.within(&self.access);
        query
    }

    /// Applies the rule of [`RunQuery::access`] to one run: its tenant must be allowed, and so must its owner or the
    /// owner of one of its reviews.
    async fn allows(&self, row: &RunRow) -> Result<bool, StoreError> {
        if !self.access.allows_tenant(&row.tenant) {
            return Ok(false);
        }
        if self.access.allows_owner(&row.owner) {
            return Ok(true);
        }
        let mut reviews = ReviewQuery::from(ReviewFilter { settled: true, run: Some(row.run), ..Default::default() });
        reviews.access = self.access.clone();
        Ok(!self.whole.query_reviews(reviews, Page::first(1)).await?.is_empty())
    }

    async fn if_allowed(&self, row: Option<RunRow>) -> Result<Option<RunRow>, StoreError> {
        let Some(row) = row else { return Ok(None) };
        if self.allows(&row).await? { Ok(Some(row)) } else { Ok(None) }
    }

    async fn is_visible(&self, run: RunId) -> Result<bool, StoreError> {
        Ok(self.if_allowed(self.whole.run(run).await?).await?.is_some())
    }

    /// Returns those of the runs that exist and are allowed.
    async fn visible(&self, runs: Vec<RunId>) -> Result<HashSet<RunId>, StoreError> {
        let runs = Vec::from_iter(HashSet::<RunId>::from_iter(runs));
        let mut visible = HashSet::new();
        for runs in runs.chunks(LONGEST_BATCH as usize) {
            for row in self.whole.runs_by_id(runs.to_vec()).await? {
                if self.allows(&row).await? {
                    visible.insert(row.run);
                }
            }
        }
        Ok(visible)
    }

    /// Keeps the items that belong to a visible run.
    async fn retain<T>(&self, mut items: Vec<T>, run: impl Fn(&T) -> Option<RunId>) -> Result<Vec<T>, StoreError> {
        let visible = self.visible(items.iter().filter_map(&run).collect()).await?;
        items.retain(|item| run(item).is_some_and(|run| visible.contains(&run)));
        Ok(items)
    }
}
