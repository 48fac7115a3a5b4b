//! Operations that are not about one run: sagas, schedules, outbox messages, retention, and reading the audit log.

use super::execution::{ActionResult, Execution, Mode, Stop, completed_at, refuse};
use super::plan::ActionOutcome;
use crate::{Answer, Operator, Refusal, Right};
use saga_engine::ClientError;
use saga_model::run::{RunId, Timestamp};
use saga_store::audit::{AuditEntry, AuditFilter};
use saga_store::{Change, Changed, MessageAction, Refused, limits};
use std::time::Duration;
use uuid::Uuid;

impl Operator {
    /// Lists up to `limit` audit records that follow the record number `after`. Anyone may read the records of one run.
    /// Any other filter needs [`Right::Audit`], and a refusal is itself audited.
    pub async fn audit(
        &self,
        filter: AuditFilter,
        after: u64,
        limit: u32,
    ) -> Result<Result<Vec<AuditEntry>, Answer>, ClientError> {
        if filter.run.is_none()
            && let Err(refusal) = self.require(Right::Audit)
        {
            return Ok(Err(self.record_refusal(self.audit_record("audit", None, ""), refusal).await?.into()));
        }
        Ok(Ok(self.client.store.audit(filter, after, limit).await?))
    }

    pub(super) async fn pause_saga(&self, execution: &Execution<'_>, saga: &str, version: u32) -> ActionResult {
        let paused = self.client.store.paused().await?;
        if let Some(pause) = paused.into_iter().find(|pause| pause.saga == saga && pause.version == version) {
            return refuse(Refusal::AlreadyDone { by: pause.by, at: pause.at, what: "pause".to_owned() });
        }
        let known = self.client.store.machines().await?;
        if !known.iter().any(|known| known.definition.saga == saga && known.definition.version == version) {
            return refuse(Refusal::NotFound(format!("no worker ever had {saga} v{version} registered")));
        }
        self.finish(execution, Change::Pause { saga: saga.to_owned(), version }).await
    }

    pub(super) async fn resume_saga(&self, execution: &mut Execution<'_>, saga: &str, version: u32) -> ActionResult {
        let paused = self.client.store.paused().await?;
        let Some(pause) = paused.iter().find(|pause| pause.saga == saga && pause.version == version) else {
            return refuse(Refusal::InvalidState(format!("{saga} v{version} is not paused")));
        };
        execution.add_to_token(&pause.at.0);
        self.finish(execution, Change::Resume { saga: saga.to_owned(), version }).await
    }

    #[cfg(feature = "schedules")]
    pub(super) async fn update_schedule(
        &self,
        execution: &mut Execution<'_>,
        name: &str,
        change: saga_model::schedule::ScheduleAction,
    ) -> ActionResult {
        limits::deed(&execution.record).or_else(refuse)?;
        let row = self.find_schedule(name).await?;
        let by = self.id();
        let reason = execution.reason().to_owned();
        let now = self.client.now().await?;
        let after =
            self.engine().preview_schedule_action(&row, change, (&by, &reason), now).await.map_err(schedule_refusal)?;
        // The declaration and the pause. The rest of the stored plan changes whenever a run starts.
        let plan = serde_json::from_str::<saga_model::schedule::plan::Plan>(&row.plan).ok();
        execution.add_to_token(&plan.map(|plan| (plan.declared, plan.paused)));
        execution.details.schedule_times = after.map_or(0, |after| after.plan.added);
        let changed = self.engine().change_schedule(name, change, (&by, &reason), Some(execution.proceed()?)).await;
        Ok(ActionOutcome::Done { at: changed.map_err(schedule_refusal)? })
    }

    #[cfg(feature = "schedules")]
    pub(super) async fn find_schedule(&self, name: &str) -> ActionResult<saga_store::ScheduleRow> {
        saga_engine::client::schedules::stored::existing(&*self.client.store, name).await.map_err(schedule_refusal)
    }

    pub(super) async fn settle_message(
        &self,
        execution: &mut Execution<'_>,
        message: Uuid,
        action: MessageAction,
    ) -> ActionResult {
        execution.record.run =
            self.client.store.message_contents(vec![message], 0).await?.pop().and_then(|found| found.run);
        // Only a plan needs this lookup, to predict the refusal. The store makes the same check when it writes.
        if execution.needs_token() {
            let Some(row) = self.client.store.undelivered_message(message).await? else {
                return refuse(saga_store::rules::no_such_message(message));
            };
            execution.add_to_token(&row.dead_since.map(|at| at.0));
        }
        let changed = self.client.store.settle_message(message, action, execution.proceed()?).await?;
        Ok(ActionOutcome::Done { at: completed_at(changed).map_err(Stop::by_store)? })
    }

    pub(super) async fn purge_runs(&self, execution: &mut Execution<'_>, ended_for: Duration) -> ActionResult {
        execution.details.cutoff = match execution.mode {
            Mode::Plan => Some(self.client.now().await?.minus(ended_for)),
            Mode::Apply(plan) => plan.details.cutoff,
            Mode::Perform => None,
        };
        let record = execution.proceed()?;
        self.expire_run_states().await;
        // The store takes an age, not a time. Convert the cutoff just before the write, to minimize its drift.
        let now = self.client.now().await?;
        let ended_for = execution.details.cutoff.map_or(ended_for, |cutoff| now.since(cutoff).max(ended_for));
        removed(self.client.store.act(Change::Purge { ended_for, limit: limits::LONGEST_BATCH }, record).await?, now)
    }

    pub(super) async fn remove_runs(&self, execution: &Execution<'_>, runs: &[RunId]) -> ActionResult {
        let record = execution.proceed()?;
        let now = self.client.now().await?;
        self.expire_run_states().await;
        removed(self.client.store.remove(runs.to_vec(), record).await?, now)
    }

    pub(super) async fn audit_export(&self, execution: &Execution<'_>) -> ActionResult {
        if !self.principal.payloads {
            return refuse(Refusal::PayloadAccessRequired);
        }
        self.finish(execution, Change::Record).await
    }
}

#[cfg(feature = "schedules")]
fn schedule_refusal(error: ClientError) -> Stop {
    match error {
        ClientError::Schedule { .. } => Refusal::InvalidState(saga_model::exchange::cut(&error.to_string())).into(),
        error => Stop::Failed(error),
    }
}

fn removed(changed: Result<Changed, Refused>, now: Timestamp) -> ActionResult {
    Ok(match changed.map_err(Stop::by_store)? {
        Changed::Purged(runs) => ActionOutcome::Removed { runs, at: now },
        Changed::Done { at } => ActionOutcome::Done { at },
    })
}
