//! `plan` and `apply`: the one path that every action takes.

use super::action::OperatorAction;
use super::execution::{Execution, Mode, Stop};
use super::interventions::AuditPosition;
use super::plan::{ActionOutcome, ActionPlan};
use super::receipts::IdempotencyKey;
use crate::refusal::Checked;
use crate::{Operator, Refusal};
use saga_engine::ClientError;
use saga_model::exchange::cut;
use saga_store::limits;
use std::sync::Arc;
use uuid::Uuid;

/// Conditions for [`Operator::perform_if`]. The default has none.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Conditions {
    /// The [`token`](ActionPlan::token) of the plan that was shown. If the plan has changed since, the result is
    /// [`Refusal::Stale`].
    pub plan: Option<String>,
    /// If an accepted request has used this key in the last 24 hours, its outcome is returned and nothing is done. A
    /// refused request does not use up its key.
    ///
    /// Starts, restarts with the stored input, cancels, retries, signals, requests, notes, actions on reviews and
    /// requests to take over a run can have a key.
    pub key: Option<IdempotencyKey>,
}

impl Operator {
    /// Checks only what does not depend on the state: the principal's role, and its access for an action on the whole
    /// store. Use it to offer a form for an action whose values are not known yet.
    ///
    /// # Errors
    /// Returns [`Refusal::Forbidden`] or [`Refusal::OutsideAccess`].
    pub fn authorize(&self, action: &OperatorAction) -> Result<(), Refusal> {
        self.check_role(action)?;
        self.check_store_wide(action)
    }

    /// Like [`Operator::authorize`], but audits a refusal. Use it for a request that is too incomplete to perform.
    #[doc(hidden)]
    pub async fn admit(&self, action: &OperatorAction, reason: &str) -> Result<Result<(), Refusal>, ClientError> {
        let Err(refusal) = self.authorize(action) else { return Ok(Ok(())) };
        self.record_refusal(self.execution(Mode::Perform, action, reason).record, refusal).await.map(Err)
    }

    /// Checks an action against the principal's role and the current state. Writes nothing, not even an audit record.
    ///
    /// The store makes the final check, so it may still refuse an action whose plan has no refusal. For example, the
    /// store refuses to retry an outbox message while a relay is sending it.
    ///
    /// # Errors
    /// Fails if the store is unavailable, or a journal that the checks need cannot be read.
    pub async fn plan(&self, action: OperatorAction) -> Result<ActionPlan, ClientError> {
        let mut execution = self.execution(Mode::Plan, &action, "");
        let refusal = match self.dispatch(&action, &mut execution).await {
            Ok(_) | Err(Stop::Planned) => None,
            Err(Stop::Refused(refusal) | Stop::Final(refusal)) => Some(refusal),
            Err(Stop::Failed(error)) => return Err(error),
        };
        Ok(ActionPlan { action, refusal, token: execution.token(), details: execution.details, used: Arc::default() })
    }

    /// Carries out a plan, and audits the action or its refusal. If the action marks an effect as applied, not applied
    /// or undone, `reason` serves as the evidence.
    ///
    /// All checks run again. If they pass but the plan has changed, the result is [`Refusal::Stale`]. A plan
    /// that has a refusal is never carried out, so applying it only audits the attempt.
    ///
    /// The first call that passes the checks uses up the plan, even if its write then fails: the write may have reached
    /// the store. Later calls that pass the checks get [`Refusal::AlreadyApplied`].
    ///
    /// # Errors
    /// Fails like [`Operator::plan`]. An action with several writes, such as pausing a family, may then be partly done.
    pub async fn apply(&self, plan: &ActionPlan, reason: &str) -> Result<Result<ActionOutcome, Refusal>, ClientError> {
        let mut execution = self.execution(Mode::Apply(plan), &plan.action, reason);
        // A run may complete another step between the plan of a cancel and this call, which changes the token. The
        // cancel undoes that step too, so its token is not compared.
        if !matches!(plan.action, OperatorAction::Cancel { .. }) {
            execution.shown_token = Some(plan.token.as_str());
        }
        self.execute(&plan.action, execution).await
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
        self.execute(action, self.execution(Mode::Perform, action, reason)).await
    }

    /// Like [`Operator::perform`], for a caller in another process than the one that showed the plan, such as a web
    /// form or an HTTP client.
    ///
    /// # Errors
    /// Fails like [`Operator::apply`].
    pub async fn perform_if(
        &self,
        action: &OperatorAction,
        reason: &str,
        conditions: &Conditions,
    ) -> Result<Result<ActionOutcome, Refusal>, ClientError> {
        Ok(self.perform_or_replay(action, reason, conditions).await?.map(|(outcome, _)| outcome))
    }

    /// Like [`Operator::perform_if`], but also returns whether another request with the key performed the action.
    #[doc(hidden)]
    pub async fn perform_or_replay(
        &self,
        action: &OperatorAction,
        reason: &str,
        conditions: &Conditions,
    ) -> Result<Result<(ActionOutcome, bool), Refusal>, ClientError> {
        let scoped = conditions.key.as_ref().map(|key| self.scoped(key));
        let mut execution = self.execution(Mode::Perform, action, reason);
        execution.shown_token = conditions.plan.as_deref();
        execution.key = scoped.as_ref();
        let Some(key) = &conditions.key else {
            return Ok(self.execute(action, execution).await?.map(|outcome| (outcome, false)));
        };
        if !action.takes_key() {
            return Ok(Err(Refusal::InvalidInput("this action cannot have an idempotency key".to_owned())));
        }
        if let Some(first) = self.replay(key).await? {
            return Ok(first.map(|first| (first.outcome, true)));
        }
        self.expire_receipts(key).await;
        Ok(match self.execute(action, execution).await? {
            // A concurrent request with the same key may have caused the refusal.
            Err(refusal) => self.replay(key).await?.unwrap_or(Err(refusal)).map(|first| (first.outcome, true)),
            Ok(outcome) => Ok((outcome, false)),
        })
    }

    pub(super) async fn perform_in_batch(
        &self,
        mut action: OperatorAction,
        reason: &str,
        batch: Uuid,
        created: AuditPosition,
    ) -> Checked<ActionOutcome> {
        let refusal = match action {
            // The preview has checked which batch decided the run. No batch can decide it after its end.
            OperatorAction::RestartWithStoredInput { run, .. } => self.client.takeover_refusal(run, |_| true).await?,
            _ => {
                let has_note = self.prepare_item(&mut action, None, Some(created)).await?;
                if has_note == Ok(true) {
                    self.warn_of_note(batch, action.describe(self.audit_record("", None, reason))).await?;
                }
                has_note.err()
            }
        };
        self.perform_unless(refusal, &action, reason, Some(batch)).await
    }

    /// Performs an action, or audits the given refusal of it.
    pub(super) async fn perform_unless(
        &self,
        refusal: Option<String>,
        action: &OperatorAction,
        reason: &str,
        batch: Option<Uuid>,
    ) -> Checked<ActionOutcome> {
        let mut execution = self.execution(Mode::Perform, action, reason);
        execution.record.batch = batch;
        match refusal {
            Some(refusal) => self.record_refusal(execution.record, Refusal::InvalidState(refusal)).await.map(Err),
            None => self.execute(action, execution).await,
        }
    }

    fn execution<'a>(&self, mode: Mode<'a>, action: &OperatorAction, reason: &str) -> Execution<'a> {
        let record = action.describe(self.audit_record("", None, reason));
        Execution::new(mode, record)
    }

    async fn execute(&self, action: &OperatorAction, mut execution: Execution<'_>) -> Checked<ActionOutcome> {
        match self.dispatch(action, &mut execution).await {
            Ok(outcome) => Ok(Ok(outcome)),
            Err(Stop::Refused(refusal)) => {
                // Truncate an oversized reason. Otherwise the store would also reject the audit record of the refusal.
                if execution.reason().len() > limits::LONGEST_NOTE {
                    execution.record.why = cut(execution.reason());
                }
                self.record_refusal(execution.record, refusal).await.map(Err)
            }
            Err(Stop::Final(refusal)) => Ok(Err(refusal)),
            Err(Stop::Failed(error)) => Err(error),
            Err(Stop::Planned) => Ok(Err(Refusal::InvalidState("the action was only planned".to_owned()))),
        }
    }
}
