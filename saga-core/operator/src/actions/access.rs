//! Checks that an action stays within the principal's role and [`Access`](crate::Access).
//!
//! A run that the principal cannot see gets the same refusal as one that does not exist. After this check, the action
//! uses the whole store, because it must see the run's whole family to be safe.

use super::action::OperatorAction;
use super::batch_items::item_action;
use super::batch_operation::BatchOperation;
use super::execution::{ActionResult, Stop, refuse};
use crate::{AnyRole, Operator, Refusal, Right, require_whole_store};
use saga_engine::ClientError;
use saga_model::journal::Reason;
use saga_model::run::RunId;
use saga_store::audit::AuditRecord;
use saga_store::{BatchRow, Refused, ReviewFilter, RunRow, rules};
use std::pin::Pin;

impl Operator {
    /// Checks the permission for an action. A client gets only the actions that are listed here.
    pub(super) fn check_role(&self, action: &OperatorAction) -> Result<(), Refusal> {
        use OperatorAction as A;
        match (self.role(), action) {
            (AnyRole::Client, A::Start(_) | A::Cancel { .. } | A::Signal { .. } | A::Ask { .. }) => Ok(()),
            (role, _) => role.require(action.right(), &action.operation()),
        }
    }

    /// Checks a signal that would answer a review, now or when the run reaches its wait.
    async fn check_answer_by_signal(&self, run: RunId, signal: &str) -> ActionResult<()> {
        let asking = ReviewFilter { run: Some(run), reason: Some(Reason::AnswerWanted), ..Default::default() };
        let mut asking = self.client.review_rows(asking).await?;
        asking.retain(|review| review.step.as_deref() == Some(signal));
        if let Err(forbidden) = self.role().require(Right::Decide, "send a signal that a review asks for") {
            let notes = self.client.values_of(run).await?.signal_notes;
            if !asking.is_empty() || notes.get(signal).is_some_and(|notes| notes.is_asked) {
                return refuse(forbidden);
            }
        }
        Ok(asking.iter().try_for_each(|review| self.require_owner("answer a review", &review.owner))?)
    }

    /// Returns the refusal for an operation that the principal's access does not cover.
    pub(crate) fn outside_access(&self, operation: impl Into<String>) -> Refusal {
        Refusal::OutsideAccess { access: self.access().clone(), operation: operation.into() }
    }

    /// Refuses the actions that affect all tenants, unless the principal has access to the whole store.
    pub(super) fn check_store_wide(&self, action: &OperatorAction) -> Result<(), Refusal> {
        match action {
            OperatorAction::PauseSaga { .. } | OperatorAction::ResumeSaga { .. } => {
                require_whole_store(self.access(), "pause or resume a saga")
            }
            OperatorAction::SetLimit { .. } => require_whole_store(self.access(), "change a limit"),
            OperatorAction::SetMaintenance { .. } => {
                require_whole_store(self.access(), "open or close a circuit breaker")
            }
            OperatorAction::SetKeyPolicy(_) => require_whole_store(self.access(), "change the key policy"),
            OperatorAction::StartRecovery { .. }
            | OperatorAction::TrustClaims { .. }
            | OperatorAction::FinishRecovery { .. }
            | OperatorAction::DismissServerChange => require_whole_store(self.access(), "manage recoveries"),
            OperatorAction::Purge { .. } => require_whole_store(self.access(), "purge runs"),
            _ => Ok(()),
        }
    }

    /// Checks that a new run would have an allowed tenant and owner.
    pub(super) fn check_new_run(&self, tenant: &str, owner: &str) -> Result<(), Refusal> {
        if self.access().allows_tenant(tenant) {
            return self.require_owner("start a run", owner);
        }
        match tenant {
            "" => Err(self.outside_access("start a run without a tenant")),
            _ => Err(self.outside_access("start a run for that tenant")),
        }
    }

    pub(crate) fn require_owner(&self, operation: &str, owner: &str) -> Result<(), Refusal> {
        match self.access().allows_owner(owner) {
            true => Ok(()),
            false => Err(self.outside_access(format!("{operation} that belongs to {owner}"))),
        }
    }

    /// Checks that the subject of an action is within the principal's access.
    ///
    /// The match has no wildcard, so that a new action does not compile until its access is defined.
    pub(super) async fn check_access(&self, action: &OperatorAction) -> ActionResult<()> {
        use OperatorAction as A;
        if !self.access().is_limited() && self.role() != AnyRole::Client {
            return Ok(());
        }
        match action {
            A::Cancel { run }
            | A::PauseRun { run }
            | A::ResumeRun { run }
            | A::RetryNow { run }
            | A::TakeOver { run }
            | A::Rewind { run, .. }
            | A::WithdrawRewind { run, .. } => self.require_own_run(*run).await,
            A::Restart { run, .. } | A::RestartWithStoredInput { run, .. } => {
                self.require_own_run(*run).await?;
                let definition = self.definition_to_restart(*run).await?;
                if definition != self.client.definition_row(*run).await? {
                    // The new run gets another definition, which may name another owner.
                    let (new_owner, _) = self.owner_and_deadline(&definition).await?;
                    self.require_owner("start a run", &new_owner)?;
                }
                Ok(())
            }
            A::Dispute { effect, .. } => self.require_own_run(effect.run).await,
            A::Signal { run, signal, .. } | A::Ask { run, request: signal, .. } => {
                self.require_own_run(*run).await?;
                self.check_answer_by_signal(*run, signal).await
            }
            A::Note { run, .. } => self.require_visible(*run).await.map(drop),
            A::Decide { run, review, .. }
            | A::Skip { run, review, .. }
            | A::Answer { run, review, .. }
            | A::Approve { run, review, .. }
            | A::Withdraw { run, review, .. }
            | A::Assign { run, review, .. } => {
                self.require_visible(*run).await?;
                let Some(row) = self.client.review(*run, *review).await? else {
                    return refuse(Refused::ReviewNotOpen { run: *run, review: *review });
                };
                Ok(self.require_owner("act on a review", &row.review.owner)?)
            }
            A::Start(start) => {
                let definition = self.client.start_definition(&start.saga, start.version).await??;
                let known = self.client.definition(&definition).await?;
                Ok(self.check_new_run(&start.tenant, known.as_ref().map_or("", |known| &known.owner))?)
            }
            #[cfg(feature = "schedules")]
            A::ChangeSchedule { name, .. } => self.find_schedule(name).await.map(drop),
            A::RetryMessage { message } | A::SkipMessage { message } => {
                match self.client.store.message_contents(vec![*message], 0).await?.pop().and_then(|found| found.run) {
                    Some(run) => self.require_own_run(run).await,
                    None => refuse(rules::no_such_message(*message)),
                }
            }
            // Each item is checked again when the batch reaches it.
            A::CreateBatch { items, .. } | A::StartBatch { items, .. } => {
                for (run, _) in items {
                    self.require_visible(*run).await?;
                }
                Ok(())
            }
            A::StopBatch { batch } => match self.batch(*batch).await? {
                Some(row) => self.check_batch_access(&row).await,
                None => refuse(rules::no_such_batch(*batch)),
            },
            A::Archive { runs, .. } => {
                for run in runs {
                    self.require_own_run(*run).await?;
                }
                Ok(())
            }
            // The export's cursor reads through the limited store.
            A::Export { .. } => Ok(()),
            A::PauseSaga { .. }
            | A::ResumeSaga { .. }
            | A::SetLimit { .. }
            | A::SetMaintenance { .. }
            | A::SetKeyPolicy(_)
            | A::StartRecovery { .. }
            | A::TrustClaims { .. }
            | A::FinishRecovery { .. }
            | A::DismissServerChange
            | A::Purge { .. } => Ok(self.check_store_wide(action)?),
        }
    }

    /// Checks that the principal has created a batch, or may act on all of its remaining items. Otherwise it could stop
    /// another team's batch, or use it up: an item that is refused counts as handled.
    pub(super) async fn check_batch_access(&self, batch: &BatchRow) -> ActionResult<()> {
        let Some(action) = BatchOperation::of(batch) else { return Ok(()) };
        let may_act_for_all_owners = self.access().owners().is_none();
        if may_act_for_all_owners || batch.by == self.id() {
            return Ok(());
        }
        let handled = self.unrestricted().handled_runs(batch.frozen.batch).await?;
        let remaining = batch.frozen.items.iter().filter(|(run, _)| !handled.contains_key(run));
        for item in Vec::from_iter(remaining.filter_map(|(run, review)| item_action(&action, *run, *review))) {
            self.check_boxed(&item).await?;
        }
        Ok(())
    }

    /// Boxes `check_access`, which recurses: the check for stopping a batch checks each of its items.
    fn check_boxed<'a>(
        &'a self,
        action: &'a OperatorAction,
    ) -> Pin<Box<dyn Future<Output = ActionResult<()>> + Send + 'a>> {
        Box::pin(self.check_access(action))
    }

    /// Removes the details of a run that the principal cannot see from the refusal of a start.
    pub(super) async fn hide_key_holder(&self, mut started: ActionResult) -> ActionResult {
        if let Err(Stop::Refused(refusal) | Stop::Final(refusal)) = &mut started
            && let Refusal::KeyTaken { run: Some(run), .. } = *refusal
            && self.access().is_limited()
            && self.client.store.run(run).await?.is_none()
        {
            let message = "the key belongs to a run of another owner: choose another key".to_owned();
            *refusal = Refusal::KeyTaken { run: None, message };
        }
        started
    }

    /// Detaches the record of a refusal from a run or a batch that the principal cannot see. Otherwise its name and its
    /// reason would appear on another tenant's page.
    pub(super) async fn detach_record(&self, mut record: AuditRecord) -> Result<AuditRecord, ClientError> {
        if !self.access().is_limited() {
            return Ok(record);
        }
        // The items of a batch stay attached, because their records mark them as handled.
        match (record.run, record.batch) {
            (Some(run), None) if self.client.store.run(run).await?.is_none() => {
                record.run = None;
                record.review = None;
                record.detail = format!("run {run}");
            }
            (None, Some(batch)) if self.batch(batch).await?.is_none() => {
                record.batch = None;
                record.detail = format!("batch {batch}");
            }
            _ => {}
        }
        Ok(record)
    }

    async fn require_visible(&self, run: RunId) -> ActionResult<RunRow> {
        self.client.store.run(run).await?.map_or_else(|| refuse(Refused::NoSuchRun(run)), Ok)
    }

    async fn require_own_run(&self, run: RunId) -> ActionResult<()> {
        Ok(self.require_owner("act on a run", &self.require_visible(run).await?.owner)?)
    }
}
