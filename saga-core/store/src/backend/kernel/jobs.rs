//! The transactions that the kernel asks a backend to run.

use super::actions::{self, Action};
use super::load;
use super::operations::{Operation, Outcome, execute, load_set, store_set};
use crate::audit::AuditRecord;
use crate::backend::{Backend, Load, Mutation, NoticeSchedule, OpenReview, Rows, Transaction};
use crate::working::Touched;
use crate::{Change, Notice, Refused, ScheduleWrite, StateChange, StoreError, Write, limits, rules};
use saga_model::run::Timestamp;
use std::sync::Arc;
use std::time::Duration;

/// The work of one transaction: see [`Backend::transact`]. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Job(Arc<Work>);

#[derive(Debug)]
pub(super) enum Work {
    Operations(Vec<Operation>),
    Action(Action, Option<StateChange>, AuditRecord),
    Schedule(ScheduleWrite),
    TakeNotices { backoff: Duration, limit: u32 },
    FinishNotice { notice: Notice, reminder: Option<Timestamp> },
}

/// The result of a [`Job`]. The backend returns it to the kernel after the commit.
#[derive(Debug)]
pub struct JobOutput(pub(super) Rows);

impl Job {
    pub(super) fn new(work: Work) -> Job {
        Job(Arc::new(work))
    }

    /// Returns whether committing the job twice is harmless.
    pub fn is_repeatable(&self) -> bool {
        matches!(*self.0, Work::TakeNotices { .. } | Work::FinishNotice { .. })
    }

    /// Returns whether the job commits operations on runs. The other jobs are operator actions, schedules and notices,
    /// which can be slow: give them a separate connection, so that they do not delay runs.
    pub fn is_commit(&self) -> bool {
        matches!(*self.0, Work::Operations(_))
    }

    /// Performs the job's reads and writes, and leaves the commit to the caller. Returns the transaction's first error,
    /// after which the caller must roll back and may run the job again.
    pub async fn run<T: Transaction>(&self, tx: &mut T) -> Result<JobOutput, T::Error> {
        Ok(JobOutput(match &*self.0 {
            Work::Operations(operations) => execute(tx, operations).await?.into(),
            Work::Action(action, state, record) => {
                vec![actions::perform(tx, action, state.as_ref(), record).await?].into()
            }
            Work::Schedule(write) => vec![write_schedule(tx, write).await?].into(),
            Work::TakeNotices { backoff, limit } => take_notices(tx, *backoff, *limit).await?.into(),
            Work::FinishNotice { notice, reminder } => vec![finish_notice(tx, notice, *reminder).await?].into(),
        }))
    }
}

/// The default of [`Backend::commit`]. If the database rejects a transaction, bisection finds the operation at fault.
pub(in crate::backend) async fn commit_in_transactions<B: Backend + ?Sized>(
    backend: &B,
    operations: Vec<Operation>,
) -> Result<Vec<Result<Outcome, Refused>>, StoreError> {
    let mut results = Vec::new();
    // `remaining` is a stack. A rejected part pushes its second half first, so that the results stay in order.
    let mut remaining = vec![&operations[..]];
    while let Some(part) = remaining.pop() {
        match backend.transact(Job::new(Work::Operations(part.to_vec()))).await {
            Ok(Ok(output)) => results.extend(output.0.into_vec::<Result<Outcome, Refused>>()?),
            Ok(Err(refused)) if part.len() <= 1 => results.push(Err(refused)),
            Ok(Err(_)) => {
                let (first_half, second_half) = part.split_at(part.len() / 2);
                remaining.extend([second_half, first_half]);
            }
            Err(error) if results.is_empty() => return Err(error),
            // Earlier parts are committed, so return their results. The caller retries the rest.
            Err(_) => break,
        }
    }
    Ok(results)
}

/// Changes a schedule and starts its runs. Returns `false` if the stored plan differs from `write.expected`.
async fn write_schedule<T: Transaction>(tx: &mut T, write: &ScheduleWrite) -> Result<bool, T::Error> {
    let stored_plan: Option<String> = load(tx, Load::SchedulePlan(write.name.clone())).await?.pop();
    if stored_plan != write.expected {
        return Ok(false);
    }
    let failed = |refused: Refused| StoreError::Unavailable(refused.to_string());
    if let Some(record) = &write.record {
        limits::deed(record).map_err(failed)?;
    }
    let starts: Vec<Write> = write.starts.iter().cloned().map(Write::Create).collect();
    let mut touched = Touched::default();
    for start in &starts {
        touched.add(start);
    }
    let (mut set, now) = load_set(tx, touched).await?;
    for start in starts {
        ScheduleWrite::started(set.write(start, now)).map_err(failed)?;
    }
    let mutation = match write.row.clone() {
        Some(row) if write.expected.is_some() => Mutation::UpdateSchedule(row),
        Some(row) => Mutation::AddSchedule(row),
        None => Mutation::DeleteSchedule(write.name.clone()),
    };
    tx.apply(&mutation).await?;
    store_set(tx, set).await?;
    if let Some(record) = &write.record {
        actions::perform(tx, &Action::Change(Change::Record), None, record).await?.map_err(failed)?;
    }
    Ok(true)
}

/// Returns due notices, and schedules their next attempts in case the caller crashes before it has sent them.
async fn take_notices<T: Transaction>(tx: &mut T, backoff: Duration, limit: u32) -> Result<Vec<Notice>, T::Error> {
    let reviews: Vec<OpenReview> = load(tx, Load::DueNotices { limit, backoff }).await?;
    let now = tx.now().await?;
    let mut notices = Vec::new();
    let mut schedules = Vec::new();
    for OpenReview { run, review, attempts, row } in reviews {
        let attempts = attempts.saturating_add(1);
        let due = Some(rules::notify_again(now, backoff, attempts));
        schedules.push(NoticeSchedule { run, review, due, attempts });
        match row {
            Some(row) => notices.push(Notice::of(row, attempts)),
            None => {
                tracing::warn!(target: "saga_core::store", %run, review, "cannot read a review: its owner gets no notice")
            }
        }
    }
    if !schedules.is_empty() {
        tx.apply(&Mutation::ScheduleNotices(schedules)).await?;
    }
    Ok(notices)
}

/// Records that a notice was sent, unless the review has since been settled, reopened or escalated. `due` is the time
/// of the next reminder, which is scheduled even if another worker has already reported this notice as sent.
async fn finish_notice<T: Transaction>(tx: &mut T, notice: &Notice, due: Option<Timestamp>) -> Result<(), T::Error> {
    let Notice { run, review, .. } = *notice;
    let open: Option<OpenReview> = load(tx, Load::OpenReview { run, review }).await?.pop();
    if let Some(OpenReview { row: Some(row), attempts, .. }) = open
        && row.owner == notice.owner
        && row.opened == notice.opened
    {
        // A reminder starts a new backoff.
        let attempts = if due.is_some() { 0 } else { attempts };
        tx.apply(&Mutation::ScheduleNotices(vec![NoticeSchedule { run, review, due, attempts }])).await?;
    }
    Ok(())
}
