//! The action that a batch performs for one run, and the decisions that only a person who sees the run may make.

use super::action::OperatorAction;
use super::batch_operation::BatchOperation;
use crate::Operator;
use crate::client::if_readable;
use saga_engine::ClientError;
use saga_model::journal::{Action, ReviewKind, Violation};
use saga_model::run::RunId;
use saga_model::shape::JsonShape;
use saga_store::ListedReview;

/// Returns the action for an item, or `None` if the item lacks its review.
pub(super) fn item_action(operation: &BatchOperation, run: RunId, review: Option<u32>) -> Option<OperatorAction> {
    Some(match (operation, review) {
        (BatchOperation::Cancel, _) => OperatorAction::Cancel { run },
        (BatchOperation::Restart, _) => OperatorAction::RestartWithStoredInput { run, key: None },
        (BatchOperation::Retry, None) => OperatorAction::RetryNow { run },
        (&BatchOperation::Approve { proposed_until }, _) => {
            OperatorAction::Approve { run, review: review?, proposed_at: proposed_until, seen: None, output: None }
        }
        _ => OperatorAction::Decide { run, review: review?, decision: operation.decision()?, seen: None },
    })
}

impl Operator {
    /// Completes an approval with the time of its proposal. Returns the reason why a batch must not perform the action.
    pub(super) async fn prepare_item(&self, action: &mut OperatorAction) -> Result<Option<String>, ClientError> {
        match action {
            OperatorAction::Approve { run, review, proposed_at, .. } => {
                let row = self.client.review(*run, *review).await?;
                let Some(row @ ListedReview { proposal: Some(proposal), .. }) = &row else { return Ok(None) };
                if proposal.at > *proposed_at {
                    return Ok(Some("its proposal was made after the preview".to_owned()));
                }
                *proposed_at = proposal.at;
                self.decision_refusal(row, proposal.action, true).await
            }
            OperatorAction::Decide { run, review, decision, .. } if may_send(decision.action()) => {
                let Some(row) = self.client.review(*run, *review).await? else { return Ok(None) };
                self.decision_refusal(&row, decision.action(), is_mark(decision.action())).await
            }
            _ => Ok(None),
        }
    }

    /// Released batches decide runs that have notes, so their previews only warn of those.
    async fn decision_refusal(
        &self,
        row: &ListedReview,
        action: Action,
        refuses_notes: bool,
    ) -> Result<Option<String>, ClientError> {
        let handling = self.client.handling(row.review.run).await?;
        if handling.is_replaced && may_send(action) {
            return Ok(Some(
                "it was restarted, so continuing it could do its work twice: decide it individually".to_owned(),
            ));
        }
        if handling.has_note && refuses_notes {
            return Ok(Some("it or a parent has a note: read it, and decide the run individually".to_owned()));
        }
        self.mark_refusal(row, action).await
    }

    /// A review's page warns of an early mark, or asks for a value. A batch can do neither, so it leaves the review open.
    async fn mark_refusal(&self, row: &ListedReview, action: Action) -> Result<Option<String>, ClientError> {
        let refuse = |reason: &str| Ok(Some(format!("{reason}: decide it individually")));
        let review = &row.review;
        if !is_mark(action) {
            return Ok(None);
        }
        if ReviewKind::of(review.review).is_non_blocking() || Violation::of(&review.last).is_some() {
            return refuse("its review is not about a failed request");
        }
        if action == Action::MarkApplied {
            let has_no_result = matches!(self.client.output_shape(row).await?, Some((_, JsonShape::Null)));
            return if has_no_result {
                Ok(None)
            } else {
                refuse("its step has a result, which differs from run to run")
            };
        }
        let Some(member) = if_readable(self.client.member(review.run).await)? else {
            return refuse("its journal cannot be read");
        };
        let now = self.client.now().await?;
        Ok(review.call.and_then(|call| member.pending_request(call, now)))
    }
}

fn is_mark(action: Action) -> bool {
    matches!(action, Action::MarkApplied | Action::MarkNotApplied | Action::MarkUndone)
}

/// Returns whether the run can send further steps after this decision.
fn may_send(action: Action) -> bool {
    is_mark(action) || matches!(action, Action::Retry | Action::Verify)
}
