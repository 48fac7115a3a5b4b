//! Whether the step under a review can be skipped. The released `Action` has no such variant, so a review's offers and
//! its proposal cannot say that.

use super::reviews::{ReviewView, is_skip};
use crate::client::if_readable;
use crate::{Operator, OperatorClient};
use saga_engine::ClientError;
use saga_model::contract::Class;
use saga_model::decide::skip;
use saga_model::exchange::FailureReport;
use saga_model::journal::{Action, Reason};
use saga_model::run::RunId;
use serde::Serialize;

/// The name of a skip in the audit log and in the front ends.
pub const SKIP: &str = "skip";

/// The part that [`OperatorAction::Skip`](crate::OperatorAction::Skip) has in a review.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct SkipState {
    /// Whether the step can be skipped. The review's offer of `MarkNotApplied` tells who may do that.
    pub is_offered: bool,
    /// Whether the review's proposal is a skip. [`Proposed::action`](crate::Proposed::action) is then `MarkNotApplied`.
    pub is_proposed: bool,
}

/// Returns `false` for the reviews that offer no skip whatever their journals say, so that those need not be loaded.
pub(crate) fn may_be_skipped(reason: Reason, last: &FailureReport) -> bool {
    reason == Reason::ForwardExhausted && last.class == Class::Refused
}

impl OperatorClient {
    /// Returns the reason why the step under this review cannot be skipped. The worker checks this again.
    pub(crate) async fn skip_refusal(&self, run: RunId, review: u32) -> Result<Option<&'static str>, ClientError> {
        let Some(run) = if_readable(self.client.inspect(run).await)? else {
            return Ok(Some("no step can be skipped, because the run's journal cannot be read"));
        };
        let Some(review) = run.open_review().filter(|open| open.number == review) else {
            return Ok(Some("the review is not about a refused step"));
        };
        let skippable = self.values_of(run.id).await?.skippable;
        Ok(skip::check(&run, review, |step| skippable.contains(step)).err())
    }
}

impl Operator {
    /// Returns whether the step under a review can be skipped, and whether somebody has proposed that.
    ///
    /// # Errors
    /// Fails if the store is unavailable.
    pub async fn skip_state(&self, view: &ReviewView) -> Result<SkipState, ClientError> {
        let is_offered = !view.offers.is_empty()
            && may_be_skipped(view.reason, &view.last)
            && self.client.skip_refusal(view.run, view.review).await?.is_none();
        Ok(SkipState { is_offered, is_proposed: self.proposes_skip(view).await? })
    }

    /// Returns whether a worker has skipped the step under this review. Its settlement is that of `MarkNotApplied`.
    #[doc(hidden)]
    pub async fn was_skipped(&self, view: &ReviewView) -> Result<bool, ClientError> {
        let Some(call) = view.call.filter(|_| may_be_skipped(view.reason, &view.last)) else { return Ok(false) };
        let Some(run) = if_readable(self.engine().inspect(view.run).await)? else { return Ok(false) };
        // An earlier review of the same call may have ended with a retry.
        let last_review = run.reviews.iter().rfind(|review| review.call == Some(call));
        Ok(run.is_skipped(call) && last_review.is_some_and(|review| review.number == view.review))
    }

    /// Returns [`SkipState::is_proposed`] without loading the run.
    #[doc(hidden)]
    pub async fn proposes_skip(&self, view: &ReviewView) -> Result<bool, ClientError> {
        if view.proposed.as_ref().is_none_or(|proposed| proposed.action != Action::MarkNotApplied) {
            return Ok(false);
        }
        let row = self.client.review(view.run, view.review).await?;
        Ok(row.and_then(|row| row.proposal).as_ref().is_some_and(is_skip))
    }
}
