//! Operator actions as data. Each action defines its required permission and its audit record.

use super::batch_operation::{BatchAction, BatchOperation};
use super::legacy::{REWIND, WITHDRAW_REWIND};
use crate::role::decision_operation;
use crate::views::{SKIP, decision_name};
use crate::{Effect, Right, is_sensitive};
use saga_model::contract::LimitSize;
use saga_model::exchange::cut;
use saga_model::journal::{Action, Decision, Discrepancy, RunContext};
use saga_model::run::{CallNumber, Priority, RunId, Timestamp};
#[cfg(feature = "schedules")]
use saga_model::schedule::ScheduleAction;
use saga_store::audit::AuditRecord;
use saga_store::start_keys::KeyPolicy;
use saga_store::{RunFilter, limits};
use std::time::Duration;
use uuid::Uuid;

/// An action that an operator can request. Pass it to [`Operator::plan`](crate::Operator::plan).
///
/// A field named `seen…` holds the state that the person was shown. The action is refused if that state has changed,
/// and `None` skips this check. If a withdrawal or an assignment fails the check, the refusal is not audited.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the documentation of each variant covers its fields")]
pub enum OperatorAction {
    /// Cancels a run: it stops and undoes its effects, including those that it makes after the cancel was planned.
    Cancel { run: RunId },
    /// Pauses a run and its descendants. Attempts in flight finish, and no new attempt starts. A worker that is
    /// unwinding may still start undos until its next lease renewal. Detached runs continue, and a paused turn of an
    /// endless saga does not start the next turn.
    ///
    /// Cancelling the run or reaching the saga's deadline ends the pause, even during an unwind, so that a forgotten
    /// pause leaves no effect behind. If you pause an unwind after its deadline, it stays paused until you resume or
    /// cancel the run. A cancel inside your own transaction does not end the pause of an unwind.
    ///
    /// The engine also pauses a run's whole family if a webhook reports one of its effects as missing. Decide the
    /// review, and then resume any run of the family. If the effect belongs to an earlier turn that is still stored,
    /// the current turn is paused.
    ///
    /// If the run with the missing effect was abandoned, its open children are paused, unless they are below a child
    /// that has completed. A cancel of the family does not reach those children, so the review names them: five in its
    /// message, and the rest in its notes.
    PauseRun { run: RunId },
    /// Resumes a run and its descendants. If a family was paused because a remote service reported an effect as
    /// missing, resuming any of its runs resumes the whole family.
    ResumeRun { run: RunId },
    /// Ends the backoffs of a run and of its descendants, so that their failed steps, checks and undos are due now.
    /// That includes a delay that the service requested with `Retry-After`. The attempts count against their retry
    /// policies, so wait until the service works.
    ///
    /// This is **Retry now** on the run's page, `POST /v1/runs/{run}/retry`, and `saga run retry`. If a review of the
    /// run offers a retry, the command decides that review instead.
    ///
    /// The action ends only the backoffs that exist when it is requested. It is refused for a run that only waits at a
    /// circuit breaker, because that run continues by itself. The attempt still waits for:
    ///
    /// - an open circuit breaker, its limit and its `exclusive` key, and the end of a pause;
    /// - an unanswered request that may still take effect, and the lease of a dead worker;
    /// - the next check, if the last one has answered "pending" or "not found yet".
    RetryNow { run: RunId },
    /// Stops a run that is retrying a call or has one in doubt, so that an operator can act by hand. The run may be in
    /// a backoff, at a circuit breaker, or waiting to check or undo the call. It sends nothing more.
    ///
    /// Once no attempt is in flight and no unanswered request can still take effect, a worker opens a review about that
    /// call, as if its retries had run out. The review has the call's last failure, and the reason `undo_failed`,
    /// `unknown_outcome` or `forward_exhausted`. Batches do not decide it, but a webhook that reports the call's
    /// outcome closes it like any other.
    ///
    /// The run is stopped only when that review is open: the request is dismissed if the call has ended meanwhile, and
    /// by workers of releases up to 0.1.3. `saga run take-over` exits with 0, and `POST /v1/runs/{run}/take-over`
    /// answers `carried_out`, only if the review has opened. If the call has timed out, the command usually returns
    /// before that, with the status 4.
    ///
    /// If several branches are failing, all stop, but the review is about the first call, and the others continue after
    /// the decision. To handle them too, pause the run before you decide, and then take it over again. A paused run
    /// stays paused. Children are not stopped.
    TakeOver { run: RunId },
    /// Undoes the effects of the call `to` and all later calls, and repeats those calls under new keys. If two people
    /// are needed, the first request is a proposal, and the same request from an approver carries it out.
    ///
    #[doc = include_str!("../docs/rewind.md")]
    Rewind { run: RunId, to: CallNumber, seen: SeenRewind },
    /// Withdraws a proposed rewind. Only an approver may withdraw another person's proposal. `seen_proposal` is
    /// [`RewindProposal::at`](crate::RewindProposal::at).
    WithdrawRewind { run: RunId, to: CallNumber, seen_proposal: Option<Timestamp> },
    /// Sends a signal, even if the run is not waiting for it yet. `value` is JSON.
    Signal { run: RunId, signal: String, value: String },
    /// Sends a request, which is a signal that the run answers. `value` is JSON. See
    /// [`Operator::wait_for_answer`](crate::Operator::wait_for_answer).
    Ask { run: RunId, request: String, value: String },
    /// Adds a permanent note to a run or to one of its reviews. The reason is the text of the note.
    Note { run: RunId, review: Option<u32> },
    /// Starts a run of a registered saga.
    Start(NewStart),
    /// Starts a new run of the same saga with another input, a JSON object of parameters. It has the old run's version
    /// if the workers still have that, and otherwise [the default](NewStart::version). The old run and its effects are
    /// not changed. A child cannot be restarted while its parent is open. To make the action idempotent, set
    /// `seen_restarts` to the number of the run's [`restarts`](crate::Operator::restarts).
    Restart { run: RunId, input: String, key: Option<String>, seen_restarts: Option<usize> },
    /// Starts a new run with the input of a refused or cancelled one, without showing that input. It is refused if the
    /// run was restarted before, or if any of its effects may exist. The default `key` is the old one plus `.restart`.
    ///
    #[doc = include_str!("../docs/restart.md")]
    RestartWithStoredInput { run: RunId, key: Option<String> },
    /// Decides a review, or proposes the decision if it needs two people. `seen` is
    /// [`ReviewView::length`](crate::ReviewView::length).
    Decide { run: RunId, review: u32, decision: Decision, seen: Option<u64> },
    /// Decides the review of a refused `retriable` step by skipping that step: it counts as not applied, and the body
    /// continues after it. [`Operator::offers_skip`](crate::Operator::offers_skip) tells whether that is possible. It
    /// needs the same role and approval as `MarkNotApplied`. Workers of releases up to 0.1.3 dismiss it, and cannot
    /// read a run that has a skipped step.
    ///
    /// The step frees its `once` claim, and the body continues as after `Ok`. A skipped pivot still keeps the run from
    /// unwinding. The journal records who skipped the step, and why. A review offers a skip if all of these hold:
    ///
    /// - The step's last attempt was refused, and the step is neither in doubt nor partly done.
    /// - The run is not recovering from a restore.
    /// - Every call of the step, in the saga and its parts, drops the evidence at once, as `pay(cx, ..).await?;`,
    ///   `.is_ok()` and `if let Err(..)` do, with or without `.or_duplicate()`.
    /// - The step consumes no evidence, and no `requires(..)` or `keeps(.. if ..)` names it.
    Skip { run: RunId, review: u32, seen: Option<u64> },
    /// Answers a review that asks for a signal. `value` is JSON, as [`Form::fill`](crate::Form::fill) returns it.
    Answer { run: RunId, review: u32, value: String },
    /// Approves the decision that another person proposed at [`proposed_at`](crate::Proposed::at). If the proposal
    /// has a step's output that is redacted, the approver must enter the same value in `output`, as JSON.
    Approve { run: RunId, review: u32, proposed_at: Timestamp, seen: Option<u64>, output: Option<String> },
    /// Withdraws a proposed decision. Only an approver may withdraw another person's proposal. `seen_proposal` is
    /// [`Proposed::at`](crate::Proposed::at).
    Withdraw { run: RunId, review: u32, seen_proposal: Option<Timestamp> },
    /// Assigns an open review to a person, or to nobody. Its owner does not change. `seen_assignee` is
    /// [`ReviewView::assignee`](crate::ReviewView::assignee).
    Assign { run: RunId, review: u32, to: Option<String>, seen_assignee: Option<Option<String>> },
    /// Opens a review about an effect that a remote service's records contradict, even if its run has ended. `message`
    /// states what the records show. Each discrepancy gets one review. No run is paused, because the records may simply
    /// be older than the effect.
    Dispute { effect: Box<Effect>, kind: Discrepancy, message: String },
    /// Stops workers from claiming runs of this saga version, but not their children that belong to other sagas.
    /// Workers notice the pause at their next lease renewal. Claimed runs continue until they wait.
    PauseSaga { saga: String, version: u32 },
    /// Lets workers claim runs of this saga version again.
    ResumeSaga { saga: String, version: u32 },
    /// Replaces the size of a limit, or restores the declared one if `size` is `None`. With a `key`, it applies only to
    /// that value of the steps' `limit_key`. Workers apply it within a few seconds, and attempts in flight continue.
    SetLimit { limit: String, key: Option<String>, size: Option<LimitSize> },
    /// Opens a circuit breaker for a maintenance window of this `duration`, at most 7 days. `None` ends the window, and
    /// makes an open breaker probe at once. Workers apply it within a few seconds, and attempts in flight continue.
    SetMaintenance { breaker: String, duration: Option<Duration> },
    /// Records that the store may have lost the commits after `since`. Runs that are older than this action then look
    /// up or review what they may have done. If in doubt, choose an earlier time. With shards, use the restored shard's
    /// own store. [`Operator::start_recovery`](crate::Operator::start_recovery) has the rules that those runs follow.
    StartRecovery { since: Timestamp },
    /// Confirms that the lost signals of this saga are repeated unchanged, that none of its calls repeats a `once` key that
    /// another call used in the lost period, and that this period was not restored before. Its runs then open no further
    /// reviews about those things.
    TrustClaims { saga: String },
    /// Confirms that every lost signal, answer and cancel was sent again, and each lost start repeated or settled by hand.
    /// Timeouts and `once` steps then need no review. Waiting runs still recover when they are due.
    ///
    /// Without `force`, it is refused while other restored runs are behind: they may still repeat signals or claims.
    /// `compared` must be the number of [unguarded runs](crate::Operator::unguarded_runs), and confirms that you have
    /// compared them with the services' records. In a recovery's first ten seconds, the action waits for their end.
    FinishRecovery { force: bool, compared: u64 },
    /// Confirms that the store lost no commits when its server changed.
    DismissServerChange,
    /// Pauses, resumes, runs, backfills or deletes a schedule.
    #[cfg(feature = "schedules")]
    ChangeSchedule { name: String, change: ScheduleAction },
    /// Makes a relay retry an outbox message immediately.
    RetryMessage { message: Uuid },
    /// Deletes an undelivered outbox message, which unblocks the next message with the same key.
    SkipMessage { message: Uuid },
    /// Stores a batch: a fixed list of runs, each with the number of the review to decide, if any. Call
    /// [`Operator::run_batch`](crate::Operator::run_batch) to execute the batch.
    CreateBatch { action: BatchAction, items: Vec<(RunId, Option<u32>)> },
    /// Like `CreateBatch`, for any operation. See [`Operator::preview_batch`](crate::Operator::preview_batch).
    /// `seen_note` is the time and the audit number of the latest note before the preview. A later note refuses only
    /// the runs that it concerns.
    StartBatch { operation: BatchOperation, items: Vec<(RunId, Option<u32>)>, seen_note: Option<(Timestamp, u64)> },
    /// Stops a batch. Its remaining runs are not changed.
    StopBatch { batch: Uuid },
    /// Removes up to 1000 [removable](saga_store::OperatorStore::removable) runs that ended more than `ended_for` ago,
    /// oldest first, with their journals and keys. Audit records remain. Applying a plan uses the
    /// [cutoff](crate::PlanDetails::cutoff) that planning computed, plus the latency of the write.
    ///
    #[doc = include_str!("../docs/purge.md")]
    Purge { ended_for: Duration },
    /// Removes the given runs, except those that are not removable. `file` is the archive that holds copies of them.
    ///
    #[doc = include_str!("../docs/archive.md")]
    Archive { runs: Vec<RunId>, file: String },
    /// Replaces the key policy, which all later starts, purges and archives follow. Keys that are already remembered
    /// keep their periods.
    SetKeyPolicy(KeyPolicy),
    /// Authorizes and audits an export of unmasked runs. [`Operator::export`](crate::Operator::export) reads the runs.
    Export { filter: Box<RunFilter> },
}

impl OperatorAction {
    /// Returns the required permission. Acting on another person's proposal also needs [`Right::Approve`].
    pub fn right(&self) -> Right {
        match self {
            Self::Note { .. } | Self::Assign { .. } | Self::Withdraw { .. } | Self::WithdrawRewind { .. } => {
                Right::Arrange
            }
            Self::Cancel { .. } | Self::PauseRun { .. } | Self::ResumeRun { .. } => Right::Act,
            Self::Start(_) | Self::Restart { .. } | Self::Dispute { .. } => Right::Act,
            Self::RetryMessage { .. } | Self::StopBatch { .. } => Right::Act,
            Self::Rewind { .. } | Self::Signal { .. } | Self::Answer { .. } | Self::SkipMessage { .. } => Right::Decide,
            Self::Ask { .. } => Right::Decide,
            Self::Decide { decision, .. } => Right::of(decision.action()),
            Self::Skip { .. } => Right::of(Action::MarkNotApplied),
            Self::Approve { .. } => Right::Approve,
            Self::PauseSaga { .. } | Self::ResumeSaga { .. } | Self::SetLimit { .. } | Self::SetMaintenance { .. } => {
                Right::Pause
            }
            #[cfg(feature = "schedules")]
            Self::ChangeSchedule { change, .. } => {
                if *change == ScheduleAction::RunNow {
                    Right::Act
                } else {
                    Right::Pause
                }
            }
            Self::CreateBatch { action, .. } => action.right(),
            Self::StartBatch { operation, .. } => operation.right(),
            Self::RetryNow { .. } | Self::TakeOver { .. } | Self::RestartWithStoredInput { .. } => Right::Act,
            Self::Purge { .. } | Self::Archive { .. } | Self::SetKeyPolicy(_) | Self::Export { .. } => Right::Purge,
            Self::StartRecovery { .. }
            | Self::FinishRecovery { .. }
            | Self::TrustClaims { .. }
            | Self::DismissServerChange => Right::Purge,
        }
    }

    /// Names the action in the message of a refusal, as a verb phrase.
    pub(super) fn operation(&self) -> String {
        match self {
            Self::Cancel { .. } => "cancel runs",
            Self::PauseRun { .. } | Self::ResumeRun { .. } => "pause or resume runs",
            Self::Rewind { .. } => "rewind runs",
            Self::Withdraw { .. } | Self::WithdrawRewind { .. } => "withdraw proposals",
            Self::Signal { .. } | Self::Ask { .. } => "send signals",
            Self::Note { .. } => "add notes",
            Self::Start(_) | Self::Restart { .. } => "start runs",
            Self::Decide { decision, .. } => decision_operation(decision.action()),
            Self::Skip { .. } => decision_operation(Action::MarkNotApplied),
            Self::Answer { .. } => "answer reviews",
            Self::Approve { .. } => Right::Approve.description(),
            Self::Assign { .. } => "assign reviews",
            Self::Dispute { .. } => "open reviews about discrepancies",
            Self::PauseSaga { .. } | Self::ResumeSaga { .. } => "pause and resume sagas",
            Self::SetLimit { .. } => "change limits",
            Self::SetMaintenance { .. } => "open or close circuit breakers",
            Self::StartRecovery { .. }
            | Self::FinishRecovery { .. }
            | Self::TrustClaims { .. }
            | Self::DismissServerChange => "manage recoveries",
            #[cfg(feature = "schedules")]
            Self::ChangeSchedule { change, .. } => return format!("{} schedules", change.verb()),
            Self::RetryMessage { .. } => "retry messages",
            Self::SkipMessage { .. } => "skip messages",
            Self::CreateBatch { action, .. } => BatchOperation::from(action).verb_phrase(),
            Self::StartBatch { operation, .. } => operation.verb_phrase(),
            Self::RetryNow { .. } => decision_operation(Action::Retry),
            Self::TakeOver { .. } => "take over runs",
            Self::RestartWithStoredInput { .. } => "restart runs",
            Self::StopBatch { .. } => "stop batches",
            Self::Purge { .. } | Self::Archive { .. } => "archive or purge ended runs",
            Self::SetKeyPolicy(_) => "change the key policy",
            Self::Export { .. } => "export runs",
        }
        .to_owned()
    }

    /// Returns whether the action is refused without a reason.
    pub fn requires_reason(&self) -> bool {
        match self {
            Self::Decide { decision, .. } => is_sensitive(decision.action()),
            Self::Approve { .. } | Self::Assign { .. } | Self::Withdraw { .. } | Self::WithdrawRewind { .. } => false,
            Self::ResumeRun { .. } | Self::ResumeSaga { .. } | Self::RetryMessage { .. } => false,
            Self::StopBatch { .. } | Self::Export { .. } | Self::RetryNow { .. } => false,
            _ => true,
        }
    }

    /// Returns whether the action has one decisive write, with which the receipt of an idempotency key can be stored.
    pub(super) fn takes_key(&self) -> bool {
        matches!(
            self,
            Self::Start(_)
                | Self::Cancel { .. }
                | Self::RetryNow { .. }
                | Self::TakeOver { .. }
                | Self::RestartWithStoredInput { .. }
                | Self::Signal { .. }
                | Self::Ask { .. }
                | Self::Note { .. }
                | Self::Decide { .. }
                | Self::Skip { .. }
                | Self::Answer { .. }
                | Self::Approve { .. }
                | Self::Withdraw { .. }
                | Self::Assign { .. }
        )
    }

    /// Fills in the parts of the audit record that do not depend on the state. The action names are stored, so they
    /// must not change.
    pub(super) fn describe(&self, record: AuditRecord) -> AuditRecord {
        let named = |action: &str, detail: String| AuditRecord { action: action.to_owned(), detail, ..record.clone() };
        let of_run =
            |action: &str, run: &RunId, detail: String| AuditRecord { run: Some(*run), ..named(action, detail) };
        let of_review = |action: &str, run: &RunId, review: &u32, detail: String| AuditRecord {
            review: Some(*review),
            ..of_run(action, run, detail)
        };
        let of_saga = |action: &str, saga: &str, version: &u32| AuditRecord {
            saga: Some(saga.to_owned()),
            ..named(action, format!("v{version}"))
        };
        let none = String::new();
        match self {
            Self::Cancel { run } => of_run("cancel", run, none),
            Self::PauseRun { run } => of_run("pause_run", run, none),
            Self::ResumeRun { run } => of_run("resume_run", run, none),
            Self::Rewind { run, to, .. } => of_run(REWIND, run, format!("to call {to}")),
            Self::WithdrawRewind { run, to, .. } => of_run(WITHDRAW_REWIND, run, format!("to call {to}")),
            Self::Signal { run, signal, .. } => of_run("send", run, cut(signal)),
            Self::Ask { run, request, .. } => of_run("ask", run, cut(request)),
            Self::Note { run, review } => AuditRecord { review: *review, ..of_run("note", run, none) },
            Self::Start(start) => {
                let is_valid_name = limits::name("a saga", &start.saga).is_ok();
                let saga = if is_valid_name { Some(start.saga.clone()) } else { None };
                AuditRecord { saga, ..named("start", none) }
            }
            Self::RetryNow { run } => of_run("retry_now", run, none),
            Self::TakeOver { run } => of_run("take_over", run, none),
            Self::Restart { run, .. } | Self::RestartWithStoredInput { run, .. } => of_run("start_again", run, none),
            Self::Decide { run, review, decision, seen } => {
                let name = decision_name(*review, decision.action());
                AuditRecord { seen: *seen, ..of_review(name, run, review, decision_detail(*review, decision)) }
            }
            Self::Skip { run, review, seen } => {
                AuditRecord { seen: *seen, ..of_review(SKIP, run, review, SKIP.to_owned()) }
            }
            Self::Answer { run, review, .. } => of_review("answer", run, review, "answer".to_owned()),
            Self::Approve { run, review, seen, .. } => {
                AuditRecord { seen: *seen, ..of_review("approve", run, review, none) }
            }
            Self::Withdraw { run, review, .. } => of_review("withdraw", run, review, none),
            Self::Assign { run, review, to, .. } => {
                of_review("assign", run, review, format!("to {}", to.as_deref().unwrap_or("nobody")))
            }
            Self::Dispute { effect, kind, .. } => {
                of_run("dispute", &effect.run, format!("{}: {}", effect.key, kind.name().replace('_', " ")))
            }
            Self::PauseSaga { saga, version } => of_saga("pause", saga, version),
            Self::ResumeSaga { saga, version } => of_saga("resume", saga, version),
            Self::SetMaintenance { breaker, duration: None } => named("close_breaker", cut(breaker)),
            Self::SetMaintenance { breaker, duration: Some(duration) } => {
                named("open_breaker", format!("{} for {duration:?}", cut(breaker)))
            }
            Self::StartRecovery { since } => named("start_recovery", format!("since {since}")),
            Self::TrustClaims { saga } => named("trust_claims", saga.clone()),
            Self::FinishRecovery { .. } => named("finish_recovery", none),
            Self::DismissServerChange => named("dismiss_server_change", none),
            Self::SetLimit { limit, key, size } => {
                let target =
                    cut(limit) + &key.as_ref().map(|key| format!(" for the key {}", cut(key))).unwrap_or_default();
                size.map_or_else(
                    || named("reset_limit", target.clone()),
                    |size| named("set_limit", format!("{target} to {size}")),
                )
            }
            #[cfg(feature = "schedules")]
            Self::ChangeSchedule { name, change } => {
                let period = if let ScheduleAction::Backfill { from, to } = change {
                    format!(" from {from} to {to}")
                } else {
                    none
                };
                named(&format!("{}_schedule", change.verb()), cut(name) + &period)
            }
            Self::RetryMessage { message } => named("retry_message", message.to_string()),
            Self::SkipMessage { message } => named("skip_message", message.to_string()),
            Self::CreateBatch { action, items } => named("batch", format!("{} {} runs", action.name(), items.len())),
            Self::StartBatch { operation, items, .. } => {
                named("batch", format!("{} {} runs", operation.name(), items.len()))
            }
            Self::StopBatch { batch } => AuditRecord { batch: Some(*batch), ..named("stop", none) },
            Self::Purge { ended_for } => named("purge", format!("ended for {ended_for:?}")),
            Self::Archive { file, .. } => named("archive", format!("to {file}")),
            Self::SetKeyPolicy(KeyPolicy { remember_for, derive_run_ids, .. }) => {
                named("set_key_policy", format!("remember for {remember_for:?}, derive run IDs: {derive_run_ids}"))
            }
            Self::Export { filter } => {
                let states: Vec<&str> = filter.states.iter().map(|state| state.name()).collect();
                AuditRecord { saga: filter.saga.clone(), ..named("export", states.join(", ")) }
            }
        }
    }
}

/// Describes a decision for the audit log, without its payload.
pub(super) fn decision_detail(review: u32, decision: &Decision) -> String {
    match decision {
        Decision::Escalate { owner } => format!("escalate to {owner}"),
        other => decision_name(review, other.action()).replace('_', " "),
    }
}

/// The parts of a [`RewindPreview`](crate::RewindPreview) that a person was shown. The default skips all checks.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct SeenRewind {
    /// The number of calls that the run had made.
    pub calls: Option<u32>,
    /// The time of the proposal, or `Some(None)` if the preview had none.
    pub proposal: Option<Option<Timestamp>>,
    /// Whether the rewind needed two people. If it did, but one person now suffices, the request is refused as stale:
    /// it was meant only as a proposal, so it must not rewind the run.
    pub two_people: bool,
}

/// The run that [`OperatorAction::Start`] starts.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct NewStart {
    /// The name of the saga.
    pub saga: String,
    /// The saga version. Defaults to the newest version on a running worker, or else on the last worker that had
    /// the saga.
    pub version: Option<u32>,
    /// The tenant of the run; empty for none.
    pub tenant: String,
    /// The key of the run; the default is its ID. A key starts at most one run.
    pub key: Option<String>,
    /// A JSON object of parameters, as [`Form::fill`](crate::Form::fill) returns it.
    pub input: String,
    /// The priority of the run; the default is the one that the saga declares.
    pub priority: Option<Priority>,
    /// The context of the run, such as the user and the request ID.
    pub context: RunContext,
}

impl NewStart {
    /// Describes a run of this saga with this input.
    pub fn new(saga: impl Into<String>, input: impl Into<String>) -> NewStart {
        NewStart { saga: saga.into(), input: input.into(), ..NewStart::default() }
    }
}
