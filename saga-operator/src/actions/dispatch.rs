//! `plan` and `apply`: the one path that every action takes.

use super::action::OperatorAction;
use super::attempt::{Attempt, Mode, Step, Stop};
use super::plan::{ActionOutcome, ActionPlan, PlanDetails, check_reason};
use crate::refusal::Checked;
use crate::{Operator, Refusal};
use saga_engine::ClientError;
use saga_model::exchange::cut;
use saga_store::{MessageAction, limits};
use std::pin::Pin;
use std::sync::Arc;
use uuid::Uuid;

impl Operator {
    /// Checks only the principal's role. Use it to offer a form for an action whose values are not known yet.
    ///
    /// # Errors
    /// Returns [`Refusal::Forbidden`] if the role lacks the action's permission.
    pub fn authorize(&self, action: &OperatorAction) -> Result<(), Refusal> {
        #[cfg(feature = "schedules")]
        if let OperatorAction::ChangeSchedule { change, .. } = action {
            return self.principal.role.require(action.right(), &format!("{} schedules", change.verb()));
        }
        self.require(action.right())
    }

    /// Like [`Operator::authorize`], but audits a refusal. Use it for a submitted request that is too incomplete to be
    /// performed.
    #[doc(hidden)]
    pub async fn admit(&self, action: &OperatorAction, reason: &str) -> Result<Result<(), Refusal>, ClientError> {
        let Err(refusal) = self.authorize(action) else { return Ok(Ok(())) };
        self.record_refusal(self.attempt(Mode::Perform, action, reason).record, refusal).await.map(Err)
    }

    /// Checks an action against the principal's role and the current state. Writes nothing, not even an audit record.
    ///
    /// The store makes the final check, so it may still refuse an action whose plan has no refusal. For example, the
    /// store refuses to retry an outbox message while a relay is sending it.
    ///
    /// # Errors
    /// Fails if the store is unavailable, or a journal that the checks need cannot be read.
    pub async fn plan(&self, action: OperatorAction) -> Result<ActionPlan, ClientError> {
        let mut attempt = self.attempt(Mode::Plan, &action, "");
        let refusal = match self.dispatch(&action, &mut attempt).await {
            Ok(_) | Err(Stop::Planned) => None,
            Err(Stop::Refused(refusal) | Stop::Final(refusal)) => Some(refusal),
            Err(Stop::Failed(error)) => return Err(error),
        };
        Ok(ActionPlan { action, refusal, details: attempt.details, used: Arc::default() })
    }

    /// Carries out a plan, and audits the action or its refusal. If the action marks an effect as applied, not applied
    /// or undone, `reason` serves as the evidence.
    ///
    /// All checks run again. If they pass but the plan's details have changed, the result is [`Refusal::Stale`]. A plan
    /// that has a refusal is never carried out, so applying it only audits the attempt.
    ///
    /// The first call that passes the checks uses up the plan, even if its write then fails: the write may have reached
    /// the store. Later calls that pass the checks get [`Refusal::AlreadyApplied`].
    ///
    /// # Errors
    /// Fails like [`Operator::plan`]. An action with several writes, such as pausing a family, may then be partly done.
    pub async fn apply(&self, plan: &ActionPlan, reason: &str) -> Result<Result<ActionOutcome, Refusal>, ClientError> {
        self.execute(&plan.action, self.attempt(Mode::Apply(plan), &plan.action, reason)).await
    }

    /// Plans and applies an action in one pass, for callers that show no plan.
    ///
    /// # Errors
    /// Fails like [`Operator::apply`].
    pub async fn perform(
        &self,
        action: &OperatorAction,
        reason: &str,
    ) -> Result<Result<ActionOutcome, Refusal>, ClientError> {
        self.execute(action, self.attempt(Mode::Perform, action, reason)).await
    }

    pub(super) async fn perform_in_batch(
        &self,
        action: &OperatorAction,
        reason: &str,
        batch: Uuid,
    ) -> Checked<ActionOutcome> {
        let mut attempt = self.attempt(Mode::Perform, action, reason);
        attempt.record.batch = Some(batch);
        self.execute(action, attempt).await
    }

    fn attempt<'a>(&self, mode: Mode<'a>, action: &OperatorAction, reason: &str) -> Attempt<'a> {
        let record = action.describe(self.principal.audit_record("", None, reason));
        Attempt { mode, record, details: PlanDetails::default() }
    }

    async fn execute(&self, action: &OperatorAction, mut attempt: Attempt<'_>) -> Checked<ActionOutcome> {
        match self.dispatch(action, &mut attempt).await {
            Ok(outcome) => Ok(Ok(outcome)),
            Err(Stop::Refused(refusal)) => {
                // The store would reject the record of this refusal too, which would leave the attempt unaudited.
                if matches!(attempt.mode, Mode::Apply(_)) && attempt.reason().len() > limits::LONGEST_NOTE {
                    attempt.record.why = cut(attempt.reason());
                }
                self.record_refusal(attempt.record, refusal).await.map(Err)
            }
            Err(Stop::Final(refusal)) => Ok(Err(refusal)),
            Err(Stop::Failed(error)) => Err(error),
            Err(Stop::Planned) => Ok(Err(Refusal::InvalidState("the action was only planned".to_owned()))),
        }
    }

    /// Boxed, so that callers do not embed and recompile the futures of all actions.
    fn dispatch<'a>(
        &'a self,
        action: &'a OperatorAction,
        attempt: &'a mut Attempt<'_>,
    ) -> Pin<Box<dyn Future<Output = Step> + Send + 'a>> {
        use OperatorAction as A;
        Box::pin(async move {
            self.check_seen(action).await?;
            self.authorize(action)?;
            if !matches!(attempt.mode, Mode::Plan) {
                check_reason(action, attempt.reason())?;
            }
            match action {
                A::Cancel { run } => self.cancel_run(attempt, *run).await,
                A::PauseRun { run } => self.pause_family(attempt, *run).await,
                A::ResumeRun { run } => self.resume_family(attempt, *run).await,
                A::Rewind { run, to, seen_calls, seen_proposal } => {
                    self.rewind_run(attempt, *run, *to, *seen_calls, *seen_proposal).await
                }
                A::WithdrawRewind { run, to, .. } => self.withdraw_rewind_proposal(attempt, *run, *to).await,
                A::Signal { run, signal, value } => self.send_signal(attempt, *run, signal, value).await,
                A::Note { run, .. } => self.add_note(attempt, *run).await,
                A::Start(start) => self.start_run(attempt, start).await,
                A::Restart { run, input, key, seen_restarts } => {
                    self.restart_run(attempt, *run, input, key.as_deref(), *seen_restarts).await
                }
                A::Decide { run, review, decision, .. } => {
                    self.decide_review(attempt, *run, *review, decision.clone()).await
                }
                A::Answer { run, review, value } => self.answer_review(attempt, *run, *review, value).await,
                A::Approve { run, review, proposed_at, .. } => {
                    self.approve_proposal(attempt, *run, *review, *proposed_at).await
                }
                A::Withdraw { run, review, .. } => self.withdraw_proposal(attempt, *run, *review).await,
                A::Assign { run, review, to, .. } => self.assign_review(attempt, *run, *review, to.clone()).await,
                A::Dispute { effect, kind, message } => self.open_dispute(attempt, effect, *kind, message).await,
                A::PauseSaga { saga, version } => self.pause_saga(attempt, saga, *version).await,
                A::ResumeSaga { saga, version } => self.resume_saga(attempt, saga, *version).await,
                #[cfg(feature = "schedules")]
                A::ChangeSchedule { name, change } => self.update_schedule(attempt, name, *change).await,
                A::RetryMessage { message } => self.settle_message(attempt, *message, MessageAction::Retry).await,
                A::SkipMessage { message } => self.settle_message(attempt, *message, MessageAction::Skip).await,
                A::CreateBatch { action, items } => self.store_batch(attempt, action, items).await,
                A::StopBatch { batch } => self.mark_batch_stopped(attempt, *batch).await,
                A::Purge { ended_for } => self.purge_runs(attempt, *ended_for).await,
                A::Archive { runs, .. } => self.remove_runs(attempt, runs).await,
                A::Export { .. } => self.audit_export(attempt).await,
            }
        })
    }
}
