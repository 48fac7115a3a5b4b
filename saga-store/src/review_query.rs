//! Searches for reviews, with keyset pagination.

use crate::{Access, ListedReview, ReviewFilter};
use saga_model::run::{RunId, Timestamp};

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
