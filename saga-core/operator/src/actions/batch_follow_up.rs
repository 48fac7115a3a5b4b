//! Selects the runs for a batch that follows an earlier one: those on which the earlier action has taken effect.
//!
//! For example, one batch marks 200 failed payouts as not applied, and the next one restarts them. The restart must
//! skip a run whose mark was refused, or still waits for approval. If the next batch approves, it instead selects the
//! runs for which the earlier batch has made the latest proposal.

use super::batch_operation::BatchOperation;
use super::batch_outcomes::{ItemOutcome, ItemResult};
use super::interventions::Interventions;
use crate::client::if_readable;
use crate::{Operator, is_sensitive};
use saga_engine::ClientError;
use saga_model::run::RunId;
use saga_store::BatchRow;
use std::collections::BTreeSet;
use uuid::Uuid;

/// The runs of an earlier batch, divided into those that the next batch considers and those that it skips.
#[derive(Default)]
pub(super) struct FollowUp {
    pub(super) runs: BTreeSet<RunId>,
    pub(super) skipped: Vec<(RunId, &'static str)>,
    /// The batch that has made or proposed the earlier action. Approvals from several batches have none, because each
    /// of those batches had its own reason.
    pub(super) origin: Option<Uuid>,
}

/// The batch in which an item's action was made or proposed, or the reason to skip the item. `Ok(None)` stands for a
/// proposal that was made outside a batch.
type Origin = Result<Option<Uuid>, &'static str>;

impl Operator {
    pub(super) async fn follow_up(&self, earlier: &BatchRow, next: &BatchOperation) -> Result<FollowUp, ClientError> {
        let mut found = FollowUp::default();
        let mut origins = BTreeSet::new();
        for (index, item) in self.batch_outcomes(earlier).await?.into_iter().enumerate() {
            let review = earlier.frozen.items[index].1;
            let origin = match self.origin_of_item(earlier, &item, review, next).await? {
                Ok(origin) => origin,
                Err(reason) => {
                    found.skipped.push((item.run, reason));
                    continue;
                }
            };
            origins.extend(origin);
            // Only a new run of the whole family repeats the work of a child.
            let restarts_family = *next == BatchOperation::Restart && review.is_some();
            let run = if restarts_family { self.topmost_visible(item.run).await? } else { item.run };
            found.runs.insert(run);
        }
        if origins.len() == 1 {
            found.origin = origins.pop_first();
        }
        Ok(found)
    }

    /// Returns the batch in which an item's action was made or proposed, or the reason why `next` skips the item.
    async fn origin_of_item(
        &self,
        earlier: &BatchRow,
        item: &ItemOutcome,
        review: Option<u32>,
        next: &BatchOperation,
    ) -> Result<Origin, ClientError> {
        let batch = earlier.frozen.batch;
        let next_approves = matches!(next, BatchOperation::Approve { .. });
        if item.status.is_none() {
            return Ok(Err("there is no such run"));
        }
        match item.result {
            ItemResult::Pending => return Ok(Err("the earlier batch has not handled it")),
            ItemResult::Refused(_) => return Ok(Err("the earlier batch was refused for it")),
            ItemResult::Accepted if next_approves => return Ok(Err("the earlier batch has proposed nothing for it")),
            ItemResult::Accepted | ItemResult::Proposed => {}
        }
        // Unless the action settles a review for good, its acceptance is all that can be checked.
        let review = match review {
            Some(review) if settles_reviews(earlier) => review,
            _ => return Ok(Ok(Some(batch))),
        };
        let interventions = self.client.interventions(item.run).await?;
        if next_approves {
            Ok(origin_of_proposal(&interventions, review, batch))
        } else {
            Ok(origin_of_decision(&interventions, review, batch, &item.result))
        }
    }

    /// Returns the highest ancestor that the operator can reach through visible runs, or else the run itself.
    async fn topmost_visible(&self, mut run: RunId) -> Result<RunId, ClientError> {
        let Some(loaded) = if_readable(self.engine().inspect(run).await)? else { return Ok(run) };
        for parent in self.client.ancestors(&loaded).await?.ids() {
            if self.client.store.run(parent).await?.is_none() {
                break;
            }
            run = parent;
        }
        Ok(run)
    }
}

/// Returns whether a batch's action leaves the review of an item settled. An escalation does not, because its review
/// stays open. Nor do a retry and a check: for example, a retried quarantine can open the same review again.
fn settles_reviews(batch: &BatchRow) -> bool {
    let decision = BatchOperation::of(batch).and_then(|operation| operation.offered());
    decision.is_none_or(is_sensitive)
}

/// Requires that `batch` has made the latest proposal about the review.
fn origin_of_proposal(interventions: &Interventions, review: u32, batch: Uuid) -> Origin {
    match interventions.proposal(review) {
        Some(proposal) if proposal.batch == Some(batch) => Ok(Some(batch)),
        _ => Err("the earlier batch's proposal was replaced"),
    }
}

/// Requires that `batch` has made, proposed or approved the decision that has settled the review.
fn origin_of_decision(interventions: &Interventions, review: u32, batch: Uuid, result: &ItemResult) -> Origin {
    if let Some(decision) = interventions.decision(review)
        && (decision.proposed.batch == Some(batch) || decision.approved.batch == Some(batch))
    {
        return Ok(decision.proposed.batch);
    }
    if *result == ItemResult::Proposed {
        Err("the earlier batch's proposal has not taken effect")
    } else {
        Err("the earlier batch's decision has not taken effect")
    }
}
