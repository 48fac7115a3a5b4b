//! The names of decisions in the audit log and in the front ends.
//!
//! The released `Action` has no variant for a skip, so a [`ReviewView`] shows one as `MarkNotApplied`. Only the
//! review's row tells the two apart.

use super::reviews::ReviewView;
use super::skip::{SKIP, is_skip, may_be_skipped};
use crate::Operator;
use saga_engine::ClientError;
use saga_model::journal::{Action, ReviewKind};
use saga_store::{ListedReview, Proposal};

/// Returns the name of a decision. In a non-blocking review, `MarkApplied` answers a request for a signal and
/// `MarkUndone` closes a discrepancy, so they get other names.
pub(crate) fn decision_name(review: u32, action: Action) -> &'static str {
    match action {
        Action::MarkApplied if ReviewKind::of(review).is_non_blocking() => "answer",
        Action::MarkUndone if ReviewKind::of(review).is_non_blocking() => "mark_corrected",
        action => action.name(),
    }
}

/// Returns the name of a proposed decision.
pub(crate) fn proposal_name(review: u32, proposal: &Proposal) -> &'static str {
    if is_skip(proposal) { SKIP } else { decision_name(review, proposal.action) }
}

impl Operator {
    /// Returns the name of a review's proposal, such as `abandon` or `skip`.
    /// [`Proposed::action`](crate::Proposed::action) is `MarkNotApplied` for a skip too.
    ///
    /// # Errors
    /// Fails if the store is unavailable.
    pub async fn proposal_name(&self, view: &ReviewView) -> Result<Option<&'static str>, ClientError> {
        let Some(proposed) = &view.proposed else { return Ok(None) };
        let row = self.row_if_ambiguous(view, proposed.action).await?;
        Ok(Some(match row.and_then(|row| row.proposal) {
            Some(proposal) if proposal.at == proposed.at => proposal_name(view.review, &proposal),
            _ => decision_name(view.review, proposed.action),
        }))
    }

    /// Returns the name of the decision that a worker has carried out as `action`.
    #[doc(hidden)]
    pub async fn carried_out_name(&self, view: &ReviewView, action: Action) -> Result<&'static str, ClientError> {
        let row = self.row_if_ambiguous(view, action).await?;
        Ok(match row.and_then(|row| row.review.settled) {
            Some((decision, ..)) if decision == SKIP => SKIP,
            _ => decision_name(view.review, action),
        })
    }

    /// Reads the review's row, but only if `action` can stand for a skip.
    async fn row_if_ambiguous(&self, view: &ReviewView, action: Action) -> Result<Option<ListedReview>, ClientError> {
        if action != Action::MarkNotApplied || !may_be_skipped(view.reason, &view.last) {
            return Ok(None);
        }
        self.client.review(view.run, view.review).await
    }
}
