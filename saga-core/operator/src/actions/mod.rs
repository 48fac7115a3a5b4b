//! Everything that operators change.
//!
//! To add an action, add a variant to `OperatorAction`, and define its permission (`Right`), its access and its audit
//! record. Then call a new function from `dispatch`. That function runs its checks, calls `Execution::proceed`, and
//! then writes.

mod access;
mod action;
mod adoption;
mod apply;
mod batch_follow_up;
mod batch_items;
mod batch_notes;
mod batch_operation;
mod batch_outcomes;
mod batch_preview;
mod batch_totals;
mod batches;
mod breakers;
mod discrepancies;
mod events;
mod execution;
mod interventions;
mod key_policy;
mod legacy;
mod limits;
mod orphans;
mod pauses;
mod plan;
mod receipts;
mod recovery;
mod reports;
mod requested_review;
mod retry_now;
mod reviews;
mod rewind;
mod rewind_proposals;
mod runs;
mod shorthands;
mod start;
mod start_warnings;
mod store;
#[cfg(test)]
mod tests;

pub use action::{NewStart, OperatorAction, SeenRewind};
pub use apply::Conditions;
#[cfg(feature = "text")]
pub use batch_operation::NOTE_WARNING;
pub use batch_operation::{BatchAction, BatchOperation};
pub use batch_outcomes::{ItemOutcome, ItemResult};
pub use batch_preview::{BatchPreview, BatchSelection, RunGroup};
pub use batches::Progress;
pub use plan::{ActionOutcome, ActionPlan, PlanDetails};
pub use receipts::{IdempotencyKey, Replay};
pub use reports::Report;
pub use requested_review::Stopped;
pub use start::Restart;
pub use start_warnings::StartWarning;

use crate::Operator;
use execution::{ActionResult, Execution, Mode};
use plan::check_reason;
use saga_store::MessageAction;
use std::pin::Pin;

impl Operator {
    /// Checks the role, the reason and the access, and calls the function of the action.
    ///
    /// Boxed, so that callers do not embed and recompile the futures of all actions.
    fn dispatch<'a>(
        &'a self,
        action: &'a OperatorAction,
        execution: &'a mut Execution<'_>,
    ) -> Pin<Box<dyn Future<Output = ActionResult> + Send + 'a>> {
        use OperatorAction as A;
        Box::pin(async move {
            self.authorize(action)?;
            if !matches!(execution.mode, Mode::Plan) {
                check_reason(action, execution.reason())?;
            }
            self.check_access(action).await?;
            let whole = self.unrestricted();
            match action {
                A::Cancel { run } => whole.cancel_run(execution, *run).await,
                A::PauseRun { run } => whole.pause_family(execution, *run).await,
                A::ResumeRun { run } => whole.resume_family(execution, *run).await,
                A::RetryNow { run } => whole.retry_now(execution, *run).await,
                A::TakeOver { run } => whole.request_review(execution, *run).await,
                A::Rewind { run, to, seen } => whole.rewind_run(execution, *run, *to, *seen).await,
                A::WithdrawRewind { run, to, seen_proposal } => {
                    whole.withdraw_rewind_proposal(execution, *run, *to, *seen_proposal).await
                }
                A::Signal { run, signal, value } => whole.send_signal(execution, *run, signal, value).await,
                A::Ask { run, request, value } => whole.send_request(execution, *run, request, value).await,
                A::Note { run, .. } => whole.add_note(execution, *run).await,
                A::Start(start) => self.hide_key_holder(whole.start_run(execution, start).await).await,
                A::Restart { run, input, key, seen_restarts } => {
                    self.hide_key_holder(
                        whole.restart_run(execution, *run, Some(input), key.as_deref(), *seen_restarts).await,
                    )
                    .await
                }
                A::RestartWithStoredInput { run, key } => {
                    self.hide_key_holder(whole.restart_run(execution, *run, None, key.as_deref(), Some(0)).await).await
                }
                A::Decide { run, review, decision, .. } => {
                    whole.decide_review(execution, *run, *review, decision.clone()).await
                }
                A::Skip { run, review, .. } => whole.skip_step(execution, *run, *review).await,
                A::Answer { run, review, value } => whole.answer_review(execution, *run, *review, value).await,
                A::Approve { run, review, proposed_at, output, .. } => {
                    whole.approve_proposal(execution, *run, *review, *proposed_at, output.as_deref()).await
                }
                A::Withdraw { run, review, seen_proposal } => {
                    whole.withdraw_proposal(execution, *run, *review, *seen_proposal).await
                }
                A::Assign { run, review, to, seen_assignee } => {
                    whole.assign_review(execution, *run, *review, to.clone(), seen_assignee.as_ref()).await
                }
                A::Dispute { effect, kind, message } => whole.open_dispute(execution, effect, *kind, message).await,
                A::PauseSaga { saga, version } => whole.pause_saga(execution, saga, *version).await,
                A::ResumeSaga { saga, version } => whole.resume_saga(execution, saga, *version).await,
                A::SetLimit { limit, key, size } => whole.set_limit(execution, limit, key.as_deref(), *size).await,
                A::SetMaintenance { breaker, duration } => whole.set_maintenance(execution, breaker, *duration).await,
                A::StartRecovery { since } => whole.record_loss(execution, *since).await,
                A::TrustClaims { saga } => whole.trust_claims(execution, saga).await,
                A::FinishRecovery { force, compared } => {
                    whole.mark_recovery_finished(execution, *force, *compared).await
                }
                A::DismissServerChange => whole.accept_server(execution).await,
                #[cfg(feature = "schedules")]
                A::ChangeSchedule { name, change } => whole.update_schedule(execution, name, *change).await,
                A::RetryMessage { message } => whole.settle_message(execution, *message, MessageAction::Retry).await,
                A::SkipMessage { message } => whole.settle_message(execution, *message, MessageAction::Skip).await,
                A::CreateBatch { action, items } => {
                    whole.store_batch(execution, &action.into(), items, action.offered().is_some(), None).await
                }
                A::StartBatch { operation, items, seen_note } => {
                    let needs_reviews = operation.decides_reviews() && *operation != BatchOperation::Retry;
                    whole.store_batch(execution, operation, items, needs_reviews, *seen_note).await
                }
                A::StopBatch { batch } => whole.mark_batch_stopped(execution, *batch).await,
                A::Purge { ended_for } => whole.purge_runs(execution, *ended_for).await,
                A::SetKeyPolicy(policy) => whole.set_key_policy(execution, *policy).await,
                A::Archive { runs, .. } => whole.remove_runs(execution, runs).await,
                A::Export { .. } => whole.audit_export(execution).await,
            }
        })
    }
}
