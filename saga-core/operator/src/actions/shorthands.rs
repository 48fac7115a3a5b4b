//! One convenience method for each action. These methods add no rules, and fail like [`Operator::apply`].

use super::action::{NewStart, OperatorAction, OperatorAction as A, SeenRewind};
use super::batch_operation::BatchAction;
use super::plan::ActionOutcome;
use crate::{Answer, Effect, Export, Operator, RewindPreview};
use saga_engine::ClientError;
use saga_model::journal::{Decision, Discrepancy};
use saga_model::run::{CallNumber, RunId, Timestamp};
#[cfg(feature = "schedules")]
use saga_model::schedule::ScheduleAction;
use saga_store::RunFilter;
use std::time::Duration;
use uuid::Uuid;

/// The value that an accepted action yields, or the answer if it is refused.
type Yields<T> = Result<Result<T, Answer>, ClientError>;

/// Shorthands for [`Operator::perform`]. `why` is the reason for the audit log.
impl Operator {
    async fn answer_to(&self, action: OperatorAction, reason: &str) -> Result<Answer, ClientError> {
        Ok(self.perform(&action, reason).await?.map_or_else(Answer::from, Answer::from))
    }

    async fn started_by(&self, action: OperatorAction, reason: &str) -> Yields<RunId> {
        Ok(match self.perform(&action, reason).await? {
            Ok(ActionOutcome::Started { run, .. }) => Ok(run),
            other => Err(other.map_or_else(Answer::from, Answer::from)),
        })
    }

    async fn removed_by(&self, action: OperatorAction, reason: &str) -> Yields<Vec<RunId>> {
        Ok(match self.perform(&action, reason).await? {
            Ok(ActionOutcome::Removed { runs, .. }) => Ok(runs),
            other => Err(other.map_or_else(Answer::from, Answer::from)),
        })
    }

    /// Performs [`OperatorAction::Cancel`].
    pub async fn cancel(&self, run: RunId, why: &str) -> Result<Answer, ClientError> {
        self.answer_to(A::Cancel { run }, why).await
    }

    /// Performs [`OperatorAction::PauseRun`].
    pub async fn pause_run(&self, run: RunId, why: &str) -> Result<Answer, ClientError> {
        self.answer_to(A::PauseRun { run }, why).await
    }

    /// Performs [`OperatorAction::ResumeRun`].
    pub async fn resume_run(&self, run: RunId, why: &str) -> Result<Answer, ClientError> {
        self.answer_to(A::ResumeRun { run }, why).await
    }

    /// Performs [`OperatorAction::Rewind`] as previewed. It does not check whether the preview's proposal has changed.
    pub async fn rewind(&self, seen: &RewindPreview, why: &str) -> Result<Answer, ClientError> {
        let shown = SeenRewind { calls: Some(seen.calls), proposal: None, two_people: seen.two_people };
        self.answer_to(A::Rewind { run: seen.run, to: seen.to, seen: shown }, why).await
    }

    /// Performs [`OperatorAction::WithdrawRewind`].
    pub async fn withdraw_rewind(&self, run: RunId, to: CallNumber, why: &str) -> Result<Answer, ClientError> {
        self.answer_to(A::WithdrawRewind { run, to, seen_proposal: None }, why).await
    }

    /// Performs [`OperatorAction::Signal`].
    pub async fn send(&self, run: RunId, signal: &str, value: &str, why: &str) -> Result<Answer, ClientError> {
        self.answer_to(A::Signal { run, signal: signal.to_owned(), value: value.to_owned() }, why).await
    }

    /// Performs [`OperatorAction::Note`].
    pub async fn note(&self, run: RunId, review: Option<u32>, text: &str) -> Result<Answer, ClientError> {
        self.answer_to(A::Note { run, review }, text).await
    }

    /// Performs [`OperatorAction::Decide`].
    pub async fn decide(
        &self,
        run: RunId,
        review: u32,
        decision: Decision,
        why: &str,
        seen: Option<u64>,
    ) -> Result<Answer, ClientError> {
        self.answer_to(A::Decide { run, review, decision, seen }, why).await
    }

    /// Performs [`OperatorAction::Skip`].
    pub async fn skip(&self, run: RunId, review: u32, why: &str, seen: Option<u64>) -> Result<Answer, ClientError> {
        self.answer_to(A::Skip { run, review, seen }, why).await
    }

    /// Performs [`OperatorAction::Answer`].
    pub async fn answer(&self, run: RunId, review: u32, value: &str, why: &str) -> Result<Answer, ClientError> {
        self.answer_to(A::Answer { run, review, value: value.to_owned() }, why).await
    }

    /// Performs [`OperatorAction::Approve`].
    pub async fn approve(
        &self,
        run: RunId,
        review: u32,
        proposed: Timestamp,
        why: &str,
        seen: Option<u64>,
    ) -> Result<Answer, ClientError> {
        self.answer_to(A::Approve { run, review, proposed_at: proposed, seen, output: None }, why).await
    }

    /// Performs [`OperatorAction::Withdraw`].
    pub async fn withdraw(&self, run: RunId, review: u32, why: &str) -> Result<Answer, ClientError> {
        self.answer_to(A::Withdraw { run, review, seen_proposal: None }, why).await
    }

    /// Performs [`OperatorAction::Assign`].
    pub async fn assign(&self, run: RunId, review: u32, to: Option<&str>) -> Result<Answer, ClientError> {
        self.answer_to(A::Assign { run, review, to: to.map(str::to_owned), seen_assignee: None }, "").await
    }

    /// Performs [`OperatorAction::Dispute`].
    pub async fn dispute(
        &self,
        effect: &Effect,
        kind: Discrepancy,
        message: &str,
        why: &str,
    ) -> Result<Answer, ClientError> {
        self.answer_to(A::Dispute { effect: Box::new(effect.clone()), kind, message: message.to_owned() }, why).await
    }

    /// Performs [`OperatorAction::PauseSaga`].
    pub async fn pause(&self, saga: &str, version: u32, why: &str) -> Result<Answer, ClientError> {
        self.answer_to(A::PauseSaga { saga: saga.to_owned(), version }, why).await
    }

    /// Performs [`OperatorAction::ResumeSaga`].
    pub async fn resume(&self, saga: &str, version: u32, why: &str) -> Result<Answer, ClientError> {
        self.answer_to(A::ResumeSaga { saga: saga.to_owned(), version }, why).await
    }

    /// Performs [`OperatorAction::ChangeSchedule`].
    #[cfg(feature = "schedules")]
    pub async fn change_schedule(&self, name: &str, change: ScheduleAction, why: &str) -> Result<Answer, ClientError> {
        self.answer_to(A::ChangeSchedule { name: name.to_owned(), change }, why).await
    }

    /// Performs [`OperatorAction::RetryMessage`].
    pub async fn retry_message(&self, message: Uuid, why: &str) -> Result<Answer, ClientError> {
        self.answer_to(A::RetryMessage { message }, why).await
    }

    /// Performs [`OperatorAction::SkipMessage`].
    pub async fn skip_message(&self, message: Uuid, why: &str) -> Result<Answer, ClientError> {
        self.answer_to(A::SkipMessage { message }, why).await
    }

    /// Performs [`OperatorAction::StopBatch`].
    pub async fn stop_batch(&self, batch: Uuid, why: &str) -> Result<Answer, ClientError> {
        self.answer_to(A::StopBatch { batch }, why).await
    }

    /// Performs [`OperatorAction::StartRecovery`].
    ///
    #[doc = include_str!("../docs/recovery.md")]
    pub async fn start_recovery(&self, since: Timestamp, why: &str) -> Result<Answer, ClientError> {
        self.answer_to(A::StartRecovery { since }, why).await
    }

    /// Performs [`OperatorAction::FinishRecovery`] without `force`, for a recovery without unguarded runs.
    pub async fn finish_recovery(&self, why: &str) -> Result<Answer, ClientError> {
        self.answer_to(A::FinishRecovery { force: false, compared: 0 }, why).await
    }

    /// Performs [`OperatorAction::DismissServerChange`].
    pub async fn dismiss_server_change(&self, why: &str) -> Result<Answer, ClientError> {
        self.answer_to(A::DismissServerChange, why).await
    }

    /// Performs [`OperatorAction::Start`], and returns the new run. Give the run a key to make a retry safe.
    pub async fn start(&self, start: &NewStart, why: &str) -> Yields<RunId> {
        self.started_by(A::Start(start.clone()), why).await
    }

    /// Performs [`OperatorAction::Restart`], and returns the new run. Every call starts another run. For an idempotent
    /// restart, use [`Operator::start_again_once`].
    pub async fn start_again(&self, run: RunId, inputs: &str, key: Option<&str>, why: &str) -> Yields<RunId> {
        let input = inputs.to_owned();
        let key = key.map(str::to_owned);
        self.started_by(A::Restart { run, input, key, seen_restarts: None }, why).await
    }

    /// Like [`Operator::start_again`], but answers [`Answer::Already`] if the run has more than `seen` restarts.
    pub async fn start_again_once(
        &self,
        run: RunId,
        inputs: &str,
        key: Option<&str>,
        why: &str,
        seen: usize,
    ) -> Yields<RunId> {
        let input = inputs.to_owned();
        let key = key.map(str::to_owned);
        self.started_by(A::Restart { run, input, key, seen_restarts: Some(seen) }, why).await
    }

    /// Performs [`OperatorAction::Purge`], and returns the removed runs.
    pub async fn purge(&self, ended_for: Duration, why: &str) -> Yields<Vec<RunId>> {
        self.removed_by(A::Purge { ended_for }, why).await
    }

    /// Performs [`OperatorAction::Archive`], and returns the removed runs.
    pub async fn remove(&self, runs: Vec<RunId>, archive: &str, why: &str) -> Yields<Vec<RunId>> {
        self.removed_by(A::Archive { runs, file: archive.to_owned() }, why).await
    }

    /// Performs [`OperatorAction::CreateBatch`], and returns the ID of the batch.
    pub async fn create_batch(
        &self,
        items: Vec<(RunId, Option<u32>)>,
        action: &BatchAction,
        why: &str,
    ) -> Yields<Uuid> {
        Ok(match self.perform(&A::CreateBatch { action: action.clone(), items }, why).await? {
            Ok(ActionOutcome::BatchCreated { batch, .. }) => Ok(batch),
            other => Err(other.map_or_else(Answer::from, Answer::from)),
        })
    }

    /// Performs [`OperatorAction::Export`], and returns a cursor over the matching runs with their whole journals.
    pub async fn export(&self, filter: RunFilter, why: &str) -> Yields<Export<'_>> {
        let audited = self.perform(&A::Export { filter: Box::new(filter.clone()) }, why).await?;
        Ok(audited.map(|_| Export::new(self, filter)).map_err(Answer::from))
    }

    /// Returns the reason why [`Operator::withdraw_rewind`] would be refused, if any.
    pub fn withdrawal_refused(&self, preview: &RewindPreview) -> Option<String> {
        self.check_rewind_withdrawal(preview).err().map(|refusal| refusal.to_string())
    }
}
