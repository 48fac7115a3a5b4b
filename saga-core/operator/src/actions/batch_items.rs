//! The action that a batch performs for one run, and the decisions that only a person who sees the run may make.
//!
//! An *item* is one run of a batch. A *mark* is a decision that states a step's outcome, such as `mark_applied`.

use super::action::OperatorAction;
use super::batch_operation::BatchOperation;
use super::interventions::AuditPosition;
use crate::Operator;
use crate::client::if_readable;
use crate::views::is_skip;
use saga_engine::ClientError;
use saga_model::journal::{Action, ReviewKind, Run, Violation};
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
    /// Completes an approval with the time of its proposal. Returns whether the run has a note to warn of, or the
    /// reason why a batch must not perform the action.
    ///
    /// `loaded` saves reading the run again. `seen` is the position in the audit log up to which the operator can have
    /// read the notes, so a later note refuses the action.
    pub(super) async fn prepare_item(
        &self,
        action: &mut OperatorAction,
        loaded: Option<&Run>,
        seen: Option<AuditPosition>,
    ) -> Result<Result<bool, String>, ClientError> {
        let refuse = |reason: &str| Ok(Err(reason.to_owned()));
        // Find the run, the review and the decision. Other actions need none of the checks below.
        let (id, row, decision) = match action {
            OperatorAction::Approve { run, review, proposed_at, .. } => {
                let row = self.client.review(*run, *review).await?;
                let Some(ListedReview { proposal: Some(proposal), .. }) = &row else { return Ok(Ok(false)) };
                if proposal.at > *proposed_at {
                    return refuse("its proposal was made after the preview");
                }
                if is_skip(proposal) {
                    return refuse("its proposal is to skip a step: approve it individually");
                }
                *proposed_at = proposal.at;
                let decision = proposal.action;
                (*run, row, decision)
            }
            OperatorAction::Decide { run, review, decision, .. }
                if is_mark(decision.action()) || warns_of_notes(decision.action()) =>
            {
                let Some(row) = self.client.review(*run, *review).await? else { return Ok(Ok(false)) };
                (*run, Some(row), decision.action())
            }
            OperatorAction::RetryNow { run } => (*run, None, Action::Retry),
            _ => return Ok(Ok(false)),
        };
        let read =
            if loaded.is_none() { if_readable(self.client.unrestricted().client.inspect(id).await)? } else { None };
        let run = loaded.or(read.as_ref());
        let decides_review = row.is_some();
        // An undo and the end of a backoff also reach the children.
        let reaches_children = decision == Action::Compensate || !decides_review;
        let handling = self.client.handling(id, run, |_| reaches_children).await?;
        // Refuse if a person may already be handling the run.
        let continues_run = decides_review && may_send(decision);
        if handling.is_replaced && continues_run {
            return refuse("it was restarted, so continuing it could do its work twice: decide it individually");
        }
        if handling.is_taken_over && decides_review {
            return refuse("an operator has taken it over, and may be doing its work by hand: decide it individually");
        }
        if let Some(note) = handling.note {
            if is_mark(decision) || matches!(action, OperatorAction::Approve { .. }) {
                return refuse("it or a related run has a note: read it, and decide the run individually");
            }
            if seen.is_some_and(|seen| note > seen) {
                return refuse("it or a related run has a new note: read it, and handle the run individually");
            }
        }
        // Refuse if the state of the step does not support the decision.
        let call = row.as_ref().and_then(|row| row.review.call);
        let is_pending = run.zip(call).is_some_and(|(run, call)| run.is_still_pending(call));
        if is_pending && matches!(decision, Action::MarkNotApplied | Action::Compensate) {
            return refuse("the service has reported its request as in progress: decide it individually");
        }
        if let Some(row) = &row
            && let Some(reason) = self.mark_refusal(row, decision).await?
        {
            return Ok(Err(reason));
        }
        Ok(Ok(handling.note.is_some()))
    }

    /// Returns the reason why a mark has to be made individually. The page of a single review can warn that a request
    /// may still take effect, or ask for the step's result. A batch can do neither, so it leaves such a review open.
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
        if action == Action::MarkNotApplied && review.call.is_some_and(|call| member.run.is_partly_done(call)) {
            return refuse("its step has saved a checkpoint, so a part of its work exists");
        }
        let now = self.client.now().await?;
        Ok(review.call.and_then(|call| member.pending_request(call, now)))
    }
}

/// Returns whether an earlier note on a run only causes a warning when a batch makes this decision. Released versions
/// make these decisions despite a note, so they are not refused.
pub(super) fn warns_of_notes(action: Action) -> bool {
    matches!(action, Action::Retry | Action::Verify | Action::Compensate)
}

fn is_mark(action: Action) -> bool {
    matches!(action, Action::MarkApplied | Action::MarkNotApplied | Action::MarkUndone)
}

/// Returns whether the run can send further steps after this decision.
fn may_send(action: Action) -> bool {
    is_mark(action) || matches!(action, Action::Retry | Action::Verify)
}
