//! Searches for reviews, with keyset pagination.

use super::{ListedReview, OperatorStore, ReviewFilter};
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
}

impl ReviewQuery {
    /// Adds a condition on the tenant. An empty string matches the runs without a tenant.
    #[must_use]
    pub fn tenant(self, tenant: impl Into<String>) -> ReviewQuery {
        ReviewQuery { access: self.access.within(&Access::all().with_tenants([tenant])), ..self }
    }

    /// Returns whether a review meets the conditions other than those of `filter`.
    pub(crate) fn allows(&self, row: &ListedReview) -> bool {
        self.access.allows_tenant(&row.tenant)
            && self.access.allows_owner(&row.review.owner)
            && self.after.is_none_or(|after| row.review.sort_key() > after)
    }
}

impl From<ReviewFilter> for ReviewQuery {
    fn from(filter: ReviewFilter) -> ReviewQuery {
        ReviewQuery { filter, ..ReviewQuery::default() }
    }
}

/// Answers a query by scanning [`OperatorStore::questions`].
pub(super) async fn scan<S: OperatorStore + ?Sized>(
    store: &S,
    query: ReviewQuery,
    page: Page,
) -> Result<Vec<ListedReview>, StoreError> {
    let read = |page| store.questions(query.filter.clone(), page);
    match query.after {
        _ if query.access.is_limited() || query.after.is_some() && page.skip > 0 => {
            let keep = |rows: Vec<ListedReview>| -> StoreFuture<'_, _> {
                Box::pin(ready(Ok(rows.into_iter().filter(|row| query.allows(row)).collect())))
            };
            filtered(read, keep, page).await
        }
        Some(last) => after(read, |row| row.review.sort_key(), &last, page.limit).await,
        None => read(page).await,
    }
}
