//! The execution of one action, and helpers for its writes.
//!
//! Each action is one function: it runs its checks, calls [`Execution::proceed`], and then writes. Planning runs the
//! same function and stops at `proceed`, so a plan cannot drift from the action.
//!
//! A plan's *token* is a digest of the state that the plan depends on. If the caller passes back the token of the plan
//! that it has shown, and the state has changed since, the action is refused as stale.

use super::plan::{ActionOutcome, ActionPlan, PlanDetails};
use super::receipts::{Accepted, IdempotencyKey};
use crate::{Operator, Refusal};
use saga_engine::{ClientError, storage::codec};
use saga_model::decide::Command;
use saga_model::payload::hex;
use saga_model::run::{RunId, Timestamp};
use saga_store::audit::AuditRecord;
use saga_store::{Change, Changed, InboxKind, InboxPost, Refused, ReviewChange, StateChange, StoreError, limits};
use serde::Serialize;
use sha2::{Digest, Sha256};

#[derive(Clone, Copy)]
pub(super) enum Mode<'a> {
    /// Stop before the first write.
    Plan,
    /// Write only if the checks reach the same result as this plan.
    Apply(&'a ActionPlan),
    /// Write without an earlier plan.
    Perform,
}

/// One pass through an action's function, to plan the action or to carry it out.
pub(super) struct Execution<'a> {
    pub(super) mode: Mode<'a>,
    /// The audit record so far, which is also used for a refusal.
    pub(super) record: AuditRecord,
    pub(super) details: PlanDetails,
    /// Further state that the plan's token covers.
    token_state: Sha256,
    /// The token of the plan that the caller has shown.
    pub(super) shown_token: Option<&'a str>,
    pub(super) key: Option<&'a IdempotencyKey>,
}

/// The reason why an action's function returns early.
pub(super) enum Stop {
    /// Planning has passed all checks.
    Planned,
    /// A refusal that still needs its audit record.
    Refused(Refusal),
    /// A refusal that gets no further audit record, usually because the store has written one.
    Final(Refusal),
    Failed(ClientError),
}

/// The result of an action's function, or of a part of it.
pub(super) type ActionResult<T = ActionOutcome> = Result<T, Stop>;

/// The result of a write. The store has already audited the write, even if it was refused.
pub(super) type Written = Result<Result<Timestamp, Refused>, ClientError>;

impl<'a> Execution<'a> {
    pub(super) fn new(mode: Mode<'a>, record: AuditRecord) -> Execution<'a> {
        let subject = (record.action.clone(), record.run, record.review, record.saga.clone());
        let mut execution = Execution {
            mode,
            record,
            details: PlanDetails::default(),
            token_state: Sha256::new(),
            shown_token: None,
            key: None,
        };
        execution.add_to_token(&subject);
        execution
    }

    /// Returns whether anybody will look at the plan's token. If not, state that only the token covers need not be
    /// read.
    pub(super) fn needs_token(&self) -> bool {
        matches!(self.mode, Mode::Plan) || self.shown_token.is_some()
    }

    /// Adds state to the plan's token. Call it before checking the values that the operator entered, because a form
    /// gets its token from a plan without values.
    pub(super) fn add_to_token(&mut self, state: &impl Serialize) {
        self.token_state.update(serde_json::to_vec(state).unwrap_or_default());
    }

    pub(super) fn token(&self) -> String {
        // The cutoff of a purge is part of the plan, and is not a state that could change.
        let details = serde_json::to_vec(&PlanDetails { cutoff: None, ..self.details.clone() }).unwrap_or_default();
        hex(&self.token_state.clone().chain_update(details).finalize()[..16])
    }

    /// Marks the end of the checks. Returns the audit record for the write, or stops if nothing may be written.
    /// An action calls this only once, because the call uses up the plan.
    pub(super) fn proceed(&self) -> ActionResult<AuditRecord> {
        let stale =
            || Refusal::Stale("the state has changed since this was planned: check it and try again".to_owned());
        // The store compares `seen` with the journal's length, within the transaction of the write.
        let as_planned =
            || AuditRecord { seen: self.record.seen.or(self.details.journal_length), ..self.record.clone() };
        match self.mode {
            Mode::Plan => match limits::deed(&self.record) {
                Ok(()) => Err(Stop::Planned),
                Err(refused) => refuse(refused),
            },
            _ if self.shown_token.is_some_and(|shown| shown != self.token()) => refuse(stale()),
            Mode::Apply(plan) if plan.refusal.is_some() || plan.details != self.details => refuse(stale()),
            Mode::Apply(plan) if !plan.use_up() => refuse(Refusal::AlreadyApplied),
            Mode::Perform if self.shown_token.is_none() => Ok(self.record.clone()),
            Mode::Apply(_) | Mode::Perform => Ok(as_planned()),
        }
    }

    /// Returns the operator's reason, which is empty while planning.
    pub(super) fn reason(&self) -> &str {
        &self.record.why
    }
}

pub(super) fn refuse<T>(refusal: impl Into<Refusal>) -> ActionResult<T> {
    Err(Stop::Refused(refusal.into()))
}

impl Stop {
    pub(super) fn by_store(refused: Refused) -> Stop {
        Stop::Final(refused.into())
    }

    /// Refuses a withdrawal or an assignment that is based on an outdated view. The refusal is not audited, because the
    /// request was about an earlier proposal or assignee, not about the current one.
    pub(super) fn outdated(message: impl Into<String>) -> Stop {
        Stop::Final(Refusal::Stale(message.into()))
    }
}

impl From<Refusal> for Stop {
    fn from(refusal: Refusal) -> Stop {
        Stop::Refused(refusal)
    }
}

impl From<ClientError> for Stop {
    fn from(error: ClientError) -> Stop {
        Stop::Failed(error)
    }
}

impl From<StoreError> for Stop {
    fn from(error: StoreError) -> Stop {
        Stop::Failed(error.into())
    }
}

/// Extracts the time from the store's reply. Not for a purge, whose reply has no time.
pub(super) fn completed_at(changed: Result<Changed, Refused>) -> Result<Timestamp, Refused> {
    match changed? {
        Changed::Done { at } => Ok(at),
        Changed::Purged(runs) => Err(Refused::Rejected(format!("{} runs were removed unexpectedly", runs.len()))),
    }
}

impl Operator {
    pub(super) async fn write(&self, change: Change, record: AuditRecord) -> Written {
        Ok(completed_at(self.client.unrestricted().store.act(change, record).await?))
    }

    /// Makes the decisive write of an action, together with the receipt of its idempotency key, if it has one.
    pub(super) async fn write_decisive(
        &self,
        execution: &Execution<'_>,
        change: Change,
        record: AuditRecord,
        outcome: Accepted,
    ) -> Written {
        let Some(key) = execution.key else { return self.write(change, record).await };
        let receipts = self.receipts()?;
        let receipt = self.receipt(key, outcome).await?;
        Ok(completed_at(receipts.act_with_state(change, receipt, record).await?))
    }

    /// Like [`Operator::write_decisive`], for a change that the store makes to a review directly.
    pub(super) async fn write_review(
        &self,
        execution: &Execution<'_>,
        run: RunId,
        change: ReviewChange,
        record: AuditRecord,
    ) -> Written {
        Ok(completed_at(match execution.key {
            Some(key) => {
                let receipt = self.receipt(key, Accepted::Done).await?;
                self.receipts()?.change_review_with_state(run, change, receipt, record).await?
            }
            None => self.client.store.change_review(run, change, record).await?,
        }))
    }

    pub(super) async fn commit(&self, change: Change, record: AuditRecord) -> ActionResult<Timestamp> {
        self.write(change, record).await?.map_err(Stop::by_store)
    }

    /// Commits `change` and an update of the run's operator state (see `run_state`) in one transaction. First removes
    /// the operator state of ended runs, so that it cannot accumulate.
    pub(super) async fn commit_with_state(
        &self,
        change: Change,
        state: Option<StateChange>,
        record: AuditRecord,
    ) -> ActionResult<Timestamp> {
        let Some((store, state)) = self.client.store.operator_state().zip(state) else {
            return self.commit(change, record).await;
        };
        self.expire_run_states().await;
        completed_at(store.act_with_state(change, state, record).await?).map_err(Stop::by_store)
    }

    /// Calls [`Execution::proceed`], and then commits `change`.
    pub(super) async fn finish(&self, execution: &Execution<'_>, change: Change) -> ActionResult {
        let record = execution.proceed()?;
        let written = self.write_decisive(execution, change, record, Accepted::Done).await?;
        Ok(ActionOutcome::Done { at: written.map_err(Stop::by_store)? })
    }

    /// Audits a refusal and returns it. If the store rejects the audit record, returns the store's refusal instead.
    pub(super) async fn record_refusal(&self, record: AuditRecord, refusal: Refusal) -> Result<Refusal, ClientError> {
        let record = self.detach_record(record).await?;
        let recorded = self.client.unrestricted().store.act(Change::Refuse(refusal.to_string()), record).await?;
        Ok(recorded.err().map_or(refusal, Refusal::Store))
    }

    pub(super) fn inbox_post(
        &self,
        execution: &Execution<'_>,
        run: RunId,
        kind: InboxKind,
        command: Command,
        note: &str,
    ) -> Result<InboxPost, ClientError> {
        let post = codec::inbox_post(run, kind, command, &self.id(), self.encoding())?;
        // The deduplication ID ensures that a batch item is posted only once, even if the batch runs twice.
        let once = execution.record.batch.map(|batch| format!("batch {batch}"));
        Ok(InboxPost { note: note.to_owned(), once, ..post })
    }
}
