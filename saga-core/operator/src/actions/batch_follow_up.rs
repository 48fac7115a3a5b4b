//! Selects the runs for a batch that follows an earlier one: those on which the earlier action has taken effect.

use super::batch_operation::BatchOperation;
use super::batch_outcomes::{ItemOutcome, ItemResult};
use crate::client::if_readable;
use crate::{Operator, is_sensitive};
use saga_engine::ClientError;
use saga_model::run::RunId;
use saga_store::BatchRow;
use std::collections::BTreeSet;
use uuid::Uuid;

#[derive(Default)]
pub(super) struct FollowUp {
    pub(super) runs: BTreeSet<RunId>,
    pub(super) skipped: Vec<(RunId, &'static str)>,
    /// The batch that has made or proposed the earlier action. Approvals from several batches have none, because each
    /// of those batches had its own reason.
    pub(super) origin: Option<Uuid>,
}

impl Operator {
    pub(super) async fn follow_up(&self, earlier: &BatchRow, next: &BatchOperation) -> Result<FollowUp, ClientError> {
        let (mut found, mut origins) = (FollowUp::default(), BTreeSet::new());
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
            found.runs.insert(if restarts_family { self.topmost_visible(item.run).await? } else { item.run });
        }
        found.origin = origins.pop_first().filter(|_| origins.is_empty());
        Ok(found)
    }

    /// Returns the batch in which an item's action was made or proposed, or the reason why `next` skips the item.
    async fn origin_of_item(
        &self,
        earlier: &BatchRow,
        item: &ItemOutcome,
        review: Option<u32>,
        next: &BatchOperation,
    ) -> Result<Result<Option<Uuid>, &'static str>, ClientError> {
        let (batch, approves) = (Some(earlier.frozen.batch), matches!(next, BatchOperation::Approve { .. }));
        // An escalation leaves its review open, and a retried quarantine can open the same review again.
        let settles = BatchOperation::of(earlier).and_then(|operation| operation.offered()).is_none_or(is_sensitive);
        let review = match (&item.result, review) {
            _ if item.status.is_none() => return Ok(Err("there is no such run")),
            (ItemResult::Pending, _) => return Ok(Err("the earlier batch has not handled it")),
            (ItemResult::Refused(_), _) => return Ok(Err("the earlier batch was refused for it")),
            (ItemResult::Accepted, _) if approves => return Ok(Err("the earlier batch has proposed nothing for it")),
            (_, Some(review)) if settles => review,
            _ => return Ok(Ok(batch)),
        };
        let interventions = self.client.interventions(item.run).await?;
        if approves {
            let is_latest = interventions.proposal(review).is_some_and(|proposal| proposal.batch == batch);
            return Ok(if is_latest { Ok(batch) } else { Err("the earlier batch's proposal was replaced") });
        }
        Ok(match interventions.decision(review) {
            Some(made) if [made.proposed.batch, made.approved.batch].contains(&batch) => Ok(made.proposed.batch),
            _ if item.result == ItemResult::Proposed => Err("the earlier batch's proposal has not taken effect"),
            _ => Err("the earlier batch's decision has not taken effect"),
        })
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
