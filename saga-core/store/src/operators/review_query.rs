//! Searches for reviews, with keyset pagination.

use super::{ListedReview, OperatorStore, ReviewFilter};
use crate::limits::LONGEST_BATCH;
use crate::pagination::{after, filtered};
use crate::{Access, Page, StoreError, StoreFuture};
use saga_model::run::{RunId, Timestamp};
use std::future::ready;

/// A search for reviews. Results are in ascending order of opening time, run and number.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReviewQuery {
    /// The conditions on the review itself.
    pub filter: ReviewFilter,
    /// Only reviews whose run has one of these tenants, and which themselves have one of these owners.
    pub access: Access,
    /// The opening time, run and number of the last review of the previous page. It need not exist any more.
    pub after: Option<(Timestamp, RunId, u32)>,
    /// Only reviews of this step. The library checks this and `code` itself, so a backend never receives them.
    pub step: Option<String>,
    /// Only reviews whose last error has exactly this code. An empty string matches the errors without a code.
    pub code: Option<String>,
}

impl ReviewQuery {
    /// Adds a condition on the tenant. An empty string matches the runs without a tenant.
    #[must_use]
    pub fn tenant(self, tenant: impl Into<String>) -> ReviewQuery {
        ReviewQuery { access: self.access.within(&Access::all().with_tenants([tenant])), ..self }
    }

    pub(crate) fn is_about_failures(&self) -> bool {
        self.step.is_some() || self.code.is_some()
    }

    /// Returns whether a review meets the conditions other than those of `filter`.
    pub(crate) fn allows(&self, row: &ListedReview) -> bool {
        let review = &row.review;
        let is_visible = self.access.allows_tenant(&row.tenant) && self.access.allows_owner(&review.owner);
        let has_step = self.step.is_none() || self.step == review.step;
        let has_code = self.code.as_deref().is_none_or(|code| code == review.last.code.as_deref().unwrap_or(""));
        let is_after_cursor = self.after.is_none_or(|after| review.sort_key() > after);
        is_visible && has_step && has_code && is_after_cursor
    }
}

impl From<ReviewFilter> for ReviewQuery {
    fn from(filter: ReviewFilter) -> ReviewQuery {
        ReviewQuery { filter, ..ReviewQuery::default() }
    }
}

/// Like [`OperatorStore::query_reviews`], but does not rely on the store for the conditions on the step and the code.
pub async fn find_reviews<S: OperatorStore + ?Sized>(
    store: &S,
    query: ReviewQuery,
    page: Page,
) -> Result<Vec<ListedReview>, StoreError> {
    if !query.is_about_failures() {
        return store.query_reviews(query, page).await;
    }
    // The store cannot filter by step or code. Read the reviews that meet the other conditions, and apply those two
    // here. The offset must count only matching reviews, so it is applied here too.
    let mut candidates = ReviewQuery { step: None, code: None, ..query.clone() };
    let mut skip = page.skip;
    let limit = page.limit.min(LONGEST_BATCH) as usize;
    let mut found = Vec::new();
    while found.len() < limit
        && let rows = store.query_reviews(candidates.clone(), Page::first(LONGEST_BATCH)).await?
        && let Some(last) = rows.last()
    {
        candidates.after = Some(last.review.sort_key());
        for row in rows.into_iter().filter(|row| query.allows(row)) {
            if skip == 0 { found.push(row) } else { skip -= 1 }
        }
    }
    found.truncate(limit);
    Ok(found)
}

/// Answers a query with [`OperatorStore::questions`], which supports only a filter and an offset.
pub(super) async fn scan<S: OperatorStore + ?Sized>(
    store: &S,
    query: ReviewQuery,
    page: Page,
) -> Result<Vec<ListedReview>, StoreError> {
    let read = |page| store.questions(query.filter.clone(), page);
    let has_offset_from_cursor = query.after.is_some() && page.skip > 0;
    if query.access.is_limited() || query.is_about_failures() || has_offset_from_cursor {
        // The query has a condition that `questions` lacks, such as a tenant, or an offset that counts from a cursor.
        // Read from the first review on, and test each one here. `allows` also tests the cursor.
        let keep = |rows: Vec<ListedReview>| -> StoreFuture<'_, _> {
            Box::pin(ready(Ok(rows.into_iter().filter(|row| query.allows(row)).collect())))
        };
        return filtered(read, keep, page).await;
    }
    match query.after {
        // The cursor is the only addition, so it is enough to find its position among the pages.
        Some(last) => after(read, |row| row.review.sort_key(), &last, page.limit).await,
        None => read(page).await,
    }
}
