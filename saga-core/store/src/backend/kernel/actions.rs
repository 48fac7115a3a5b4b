//! Operator actions. Each one is committed together with its audit record, whether it is accepted or refused.

use super::operations::{load_set, store_set};
use super::{Reader, key_registers, load, retention};
use crate::audit::{AuditEntry, AuditFilter, AuditRecord};
use crate::backend::{Assignment, Load, Mutation, Query, Transaction};
use crate::operator_state::Swap;
use crate::working::Touched;
use crate::{
    BatchRow, Change, Changed, ListedReview, MessageAction, Page, PausedRow, Proposal, Refused, ReviewChange,
    ReviewFilter, StateChange, StoreError, UndeliveredRow, Write, rules,
};
use saga_model::run::{RunId, Timestamp};
use uuid::Uuid;

#[derive(Debug)]
pub(super) enum Action {
    Change(Change),
    Review(RunId, ReviewChange),
    Remove(Vec<RunId>),
    Message(Uuid, MessageAction),
}

/// Whether a decision that is pending on a review prevents a change to the review's assignment.
#[derive(Clone, Copy)]
enum IfDecisionPending {
    Refuse,
    Proceed,
}

/// The outer error is a failure of the transaction; the inner one is a refusal, which is recorded.
type Attempt<T, V> = Result<Result<V, Refused>, <T as Transaction>::Error>;

/// Like `?` for the inner error of an [`Attempt`].
macro_rules! accept {
    ($result:expr) => {
        match $result {
            Ok(value) => value,
            Err(refused) => return Ok(Err(refused)),
        }
    };
}

/// Performs an action and appends its audit record. `state`, if given, is applied only if the action is accepted.
pub(super) async fn perform<T: Transaction>(
    tx: &mut T,
    action: &Action,
    state: Option<&StateChange>,
    record: &AuditRecord,
) -> Attempt<T, Changed> {
    // A batch item may be attempted twice, as when its batch is resumed. It then gets the recorded result.
    if let Some(filter) = rules::done_once(record) {
        // Taking this lock waits for any concurrent attempt at the same batch item.
        tx.load(&Load::AuditEnd).await?;
        if let Some(first) = tx.rows::<AuditEntry>(Query::Audit { filter, after: 0, limit: 1 }).await?.pop() {
            return Ok(first.answered());
        }
    }
    let now = tx.now().await?;
    let unless_recorded = state.and_then(|state| state.unless_recorded);
    let mut context = Context { tx, record: record.clone(), now, unless_recorded };
    let result = context.perform_with_state(action, state).await?;
    let Context { tx, mut record, .. } = context;
    if let Ok(Changed::Purged(runs)) = &result {
        rules::purged(&mut record, runs);
    }
    let refusal = match action {
        Action::Change(Change::Refuse(reason)) => Some(reason.clone()),
        _ => result.as_ref().err().map(Refused::to_string),
    };
    // Append the record, whose hash covers the hash of the newest one.
    let last: Option<(u64, String)> = load(tx, Load::AuditEnd).await?.pop();
    let entry = AuditEntry::after(last.as_ref().map(|(number, hash)| (*number, hash.as_str())), now, record, refusal)
        .map_err(|error| StoreError::Unavailable(format!("the audit record cannot be stored: {error}")))?;
    tx.apply(&Mutation::AppendAudit(Box::new(entry))).await?;
    Ok(result)
}

struct Context<'t, T> {
    tx: &'t mut T,
    record: AuditRecord,
    now: Timestamp,
    /// The name of an action and an audit number. A write is refused if that action was recorded after that number.
    unless_recorded: Option<(&'static str, u64)>,
}

impl<T: Transaction> Context<'_, T> {
    async fn perform_with_state(&mut self, action: &Action, state: Option<&StateChange>) -> Attempt<T, Changed> {
        let Some(Swap { name, expected, value, .. }) = state.and_then(|state| state.swap.as_ref()) else {
            return self.perform(action).await;
        };
        let swap = |expected: &Option<String>, value: &Option<String>| Mutation::SwapRegister {
            name: name.clone(),
            expected: expected.clone(),
            value: value.clone(),
        };
        // A register that does not exist cannot be locked, so swap first, and swap back if the action is refused.
        if !self.tx.apply(&swap(expected, value)).await? {
            return Ok(Err(Refused::StateChanged));
        }
        let result = self.perform(action).await?;
        if result.is_err() || matches!(action, Action::Change(Change::Refuse(_))) {
            self.tx.apply(&swap(value, expected)).await?;
        }
        Ok(result)
    }

    async fn perform(&mut self, action: &Action) -> Attempt<T, Changed> {
        let result = match action {
            Action::Change(change) => return self.change(change).await,
            Action::Remove(runs) => return Ok(Ok(Changed::Purged(retention::remove(self.tx, runs).await?))),
            Action::Review(run, change) => self.change_review(*run, change).await?,
            Action::Message(message, action) => self.settle_message(*message, *action).await?,
        };
        Ok(result.map(|()| Changed::Done { at: self.now }))
    }

    async fn change(&mut self, change: &Change) -> Attempt<T, Changed> {
        let by = self.record.actor.id.clone();
        let why = self.record.why.clone();
        let at = self.now;
        match change.clone() {
            Change::Record | Change::Refuse(_) => {}
            Change::Post(post) => accept!(self.write(rules::decides(&post), Write::Post(post)).await?),
            Change::Begin(new) => accept!(self.write(None, Write::Create(*new)).await?),
            Change::Assign { run, review, to } => {
                let assignment = accept!(self.assignment(run, review, IfDecisionPending::Proceed).await?);
                self.tx.apply(&Mutation::PutAssignment(Assignment { assignee: to, ..assignment })).await?;
            }
            Change::Propose { run, review, proposal } => {
                let assignment = accept!(self.assignment(run, review, IfDecisionPending::Refuse).await?);
                accept!(rules::propose(run, review, assignment.proposal.as_ref()));
                let proposal = Some(Proposal { at, ..proposal });
                self.tx.apply(&Mutation::PutAssignment(Assignment { proposal, ..assignment })).await?;
            }
            Change::Withdraw { run, review } => {
                let assignment = accept!(self.assignment(run, review, IfDecisionPending::Proceed).await?);
                accept!(assignment.proposal.as_ref().ok_or(Refused::NothingProposed { run, review }));
                self.tx.apply(&Mutation::PutAssignment(Assignment { proposal: None, ..assignment })).await?;
            }
            Change::Pause { saga, version } => {
                self.tx.apply(&Mutation::AddPause(PausedRow { saga, version, by, at, why })).await?;
            }
            Change::Resume { saga, version } => {
                self.tx.apply(&Mutation::DeletePause { saga, version }).await?;
            }
            Change::Freeze(frozen) => {
                let existing = Query::Batches { id: Some(frozen.batch), page: Page::first(1) };
                if !self.tx.rows::<BatchRow>(existing).await?.is_empty() {
                    return Ok(Err(Refused::Rejected(format!("batch {} already exists", frozen.batch))));
                }
                let batch = BatchRow { frozen, by, at, why, done: 0, refused: 0, stopped: None };
                self.tx.apply(&Mutation::AddBatch(batch)).await?;
            }
            Change::Stop(batch) => {
                if !self.tx.apply(&Mutation::StopBatch { batch, by, at }).await? {
                    return Ok(Err(rules::no_such_batch(batch)));
                }
            }
            Change::Purge { ended_for, limit } => {
                return Ok(Ok(Changed::Purged(retention::purge(self.tx, at.minus(ended_for), limit).await?)));
            }
        }
        Ok(Ok(Changed::Done { at }))
    }

    /// Applies a write. `decided` is the review that the write decides, if any.
    async fn write(&mut self, decided: Option<(RunId, u32)>, write: Write) -> Attempt<T, ()> {
        let mut touched = Touched::default();
        touched.add(&write);
        touched.runs.extend(decided.map(|(run, _)| run));
        let (mut set, now) = load_set(self.tx, touched).await?;
        if let Some((run, _)) = decided {
            accept!(set.get(run).and_then(|run| run.standing().is_as_seen(self.record.seen)));
        }
        if let Some((action, after)) = self.unless_recorded {
            // Every action takes this lock after those of its runs, and holds it until it commits.
            self.tx.load(&Load::AuditEnd).await?;
            let filter = AuditFilter { action: Some(action.to_owned()), ..AuditFilter::default() };
            if !self.tx.rows::<AuditEntry>(Query::Audit { filter, after, limit: 1 }).await?.is_empty() {
                return Ok(Err(Refused::StateChanged));
            }
        }
        // The ID is not checked, because restarts and adoptions have their own.
        if let Some(new) = set.with_free_key(&write) {
            let registers = key_registers(self.tx, vec![(&new.tenant, &new.key)]).await?;
            accept!(registers.check_key(&new.tenant, &new.key, now));
        }
        accept!(set.write(write, now).and_then(rules::begun));
        if let Some((run, review)) = decided {
            self.clear_proposal(run, review).await?;
        }
        store_set(self.tx, set).await.map(Ok)
    }

    async fn change_review(&mut self, run: RunId, change: &ReviewChange) -> Attempt<T, ()> {
        let mut touched = Touched::default();
        touched.add_aside(run);
        let (mut set, _) = load_set(self.tx, touched).await?;
        accept!(set.change_review(run, change.clone(), self.now));
        self.clear_proposal(run, change.review()).await?;
        store_set(self.tx, set).await.map(Ok)
    }

    /// Deletes the review's proposal. Call this before the review is stored as settled.
    async fn clear_proposal(&mut self, run: RunId, review: u32) -> Result<(), T::Error> {
        if let Some(listed) = self.open_review(run, review).await?.filter(|listed| listed.proposal.is_some()) {
            self.tx.apply(&Mutation::PutAssignment(Assignment { proposal: None, ..assignment_of(listed) })).await?;
        }
        Ok(())
    }

    /// Locks the run, and returns the assignment of its review. Refuses if the review is not open.
    async fn assignment(&mut self, run: RunId, review: u32, if_pending: IfDecisionPending) -> Attempt<T, Assignment> {
        let (set, _) = load_set(self.tx, Touched { runs: [run].into(), ..Touched::default() }).await?;
        let standing = accept!(set.get(run)).standing();
        let listed = self.open_review(run, review).await?;
        let pending = listed.as_ref().map(|listed| match if_pending {
            IfDecisionPending::Refuse => listed.review.requested.clone(),
            IfDecisionPending::Proceed => None,
        });
        accept!(standing.arrange(review, pending));
        Ok(listed.map(assignment_of).ok_or(Refused::ReviewNotOpen { run, review }))
    }

    async fn open_review(&mut self, run: RunId, review: u32) -> Result<Option<ListedReview>, T::Error> {
        let filter = ReviewFilter { run: Some(run), ..ReviewFilter::default() };
        let rows: Vec<ListedReview> =
            self.tx.rows(Query::ListedReviews(Box::new(filter.into()), Page::first(u32::MAX))).await?;
        Ok(rows.into_iter().find(|listed| listed.review.review == review))
    }

    async fn settle_message(&mut self, message: Uuid, action: MessageAction) -> Attempt<T, ()> {
        let found: Option<(UndeliveredRow, bool)> = load(self.tx, Load::UndeliveredMessage(message)).await?.pop();
        let (row, is_in_flight) = accept!(found.ok_or_else(|| rules::no_such_message(message)));
        if is_in_flight {
            return Ok(Err(rules::on_its_way(message)));
        }
        rules::settled(&mut self.record, &row.topic, &row.key, &row.error);
        let mutation = match (action, row.dead_since.is_some()) {
            (MessageAction::Retry, true) => Mutation::RequeueDeadLetter { message, keep_number: row.holds_key },
            (MessageAction::Retry, false) => Mutation::RetryMessage(message),
            (MessageAction::Skip, true) => Mutation::DeleteDeadLetter(message),
            (MessageAction::Skip, false) => Mutation::DeleteMessage { message, attempt: row.attempts },
        };
        self.tx.apply(&mutation).await?;
        Ok(Ok(()))
    }
}

fn assignment_of(ListedReview { review, assignee, proposal, .. }: ListedReview) -> Assignment {
    Assignment { run: review.run, review: review.review, opened: review.opened, assignee, proposal }
}
