//! Whether the step under a review can be skipped. The released `Action` has no such variant, so a review's offers
//! cannot say that.

use super::reviews::ReviewView;
use crate::client::if_readable;
use crate::{Operator, OperatorClient};
use saga_engine::ClientError;
use saga_model::contract::Class;
use saga_model::decide::{Command, Item, skip};
use saga_model::exchange::FailureReport;
use saga_model::journal::Reason;
use saga_model::run::RunId;
use saga_store::Proposal;

/// The name of a skip in the audit log and in the front ends.
pub const SKIP: &str = skip::NAME;

/// Returns whether a proposal is a skip, which is the only directive that is proposed for a review.
pub(crate) fn is_skip(proposal: &Proposal) -> bool {
    serde_json::from_slice::<Command>(&proposal.body).is_ok_and(|command| Item { number: 0, command }.is_directive())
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
    /// Returns whether the step under a review can be skipped. The offer of `MarkNotApplied` tells who may do that.
    ///
    /// This can load the run's journal, so do not call it for each review of a list.
    ///
    /// # Errors
    /// Fails if the store is unavailable.
    pub async fn offers_skip(&self, view: &ReviewView) -> Result<bool, ClientError> {
        if view.offers.is_empty() || !may_be_skipped(view.reason, &view.last) {
            return Ok(false);
        }
        Ok(self.client.skip_refusal(view.run, view.review).await?.is_none())
    }
}
