//! Executes one leased run: asks `saga_model::decide` what comes next, does it, and keeps the store and memory in sync.
//!
//! The driver contains no saga rules. It is responsible for durability:
//!
//! - An intent is stored before its effect is sent.
//! - An outcome and the next intent share one commit.
//! - An outcome is never lost because a later decision in the same commit was refused.
//!
//! A run takes this path:
//!
//! 1. [`load`] creates its driver, and [`RunDriver::drive`] repeats the next steps.
//! 2. [`situation`] asks for the next decision.
//! 3. [`write`](mod@write) applies the decision's entries in memory, and adds them to the [`JournalBuffer`].
//! 4. When the run has to send an attempt or to wait, [`persist`] commits the buffer.
//! 5. [`perform`] sends the attempts and records their outcomes, or [`parking`] releases the lease during the wait.
//!
//! Every run in memory pays for the size of the future of `drive`. That is why rare paths are behind a `Box::pin`.

mod after_undo;
mod attempts;
mod body_driver;
mod breakers;
mod entered_values;
mod exclusive;
pub(crate) mod execution;
mod handover;
mod inbox;
mod incidents;
mod journal_buffer;
mod limits;
mod load;
mod long_waits;
mod non_blocking_reviews;
mod once;
mod parking;
mod perform;
mod persist;
mod progress;
mod savepoint;
mod situation;
mod turns;
mod unreadable_signals;
mod validation;
mod write;

pub(super) use self::exclusive::sweep_exclusive_keys;
pub(super) use self::once::sweep_claims;

use self::attempts::Attempts;
use self::body_driver::BodyDriver;
use self::exclusive::ExclusiveKeyState;
use self::inbox::Inbox;
use self::journal_buffer::{JournalBuffer, notifies_owner, starts_run};
use self::limits::Tickets;
use crate::runtime::crash_throttle;
use crate::runtime::leases::HeldLease;
use crate::runtime::registry::RegisteredSaga;
use crate::runtime::shared::Shared;
use crate::storage::codec::LoadError;
use crate::storage::metadata;
use crate::telemetry::metrics::count_reviews;
use crate::telemetry::{spans, terminal, trace};
use saga_model::decide::handover::{Source, Unreadable};
use saga_model::decide::{Blocker, ConversionCache, JOURNAL_LIMIT, JOURNAL_NOTICE, Next, journal_limit, to_perform};
use saga_model::journal::{Entry, Reason, Run};
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::metrics;
use saga_store::{Due, NewRun, Refused, RunRow, StoreError};
use std::sync::Arc;
use tokio::sync::oneshot;

/// Drives one run for as long as this worker has its lease.
pub(crate) struct RunDriver {
    run: Run,
    registered: Arc<RegisteredSaga>,
    lease: Arc<HeldLease>,
    body: BodyDriver,
    inbox: Inbox,
    journal: JournalBuffer,
    /// The time of the last stored entry.
    stored_at: Timestamp,
    attempts: Attempts,
    /// The waits for signals that were open when the run was loaded.
    inherited_waits: Vec<CallNumber>,
    /// The number of calls that the run had when it was loaded.
    inherited_calls: usize,
    conversions: ConversionCache,
    /// Whether this driver has started the run, so that its own types wrote the input.
    has_own_input: bool,
    /// Whether the store has the run in quarantine.
    is_quarantined: bool,
    /// Whether a search for a worker that can read a value has just ended, so that the next entry is written anyway.
    has_searched: bool,
    /// The end of the lease of the worker whose attempts were unfinished when this worker took the run, if it may not
    /// have passed yet.
    previous_lease_end: Option<Timestamp>,
    /// What the attempts that were unfinished when this worker took the run have reported.
    lost_reports: Vec<progress::LostReport>,
    /// `Some` until the commit that creates the run.
    create: Option<Box<PendingCreate>>,
    /// The run's tickets at limits. Boxed, because most runs have none.
    tickets: Option<Box<Tickets>>,
    exclusive_key: ExclusiveKeyState,
    /// Boxed, because most runs have no `once` claims.
    claims: Option<Box<once::ClaimState>>,
}

/// A run that is to be created together with its first intent.
pub(crate) struct PendingCreate {
    pub(crate) run: NewRun,
    pub(crate) answer: oneshot::Sender<Result<CreateResult, StoreError>>,
}

/// The result of creating a run.
#[derive(Debug)]
pub enum CreateResult {
    /// The run is stored.
    Created,
    /// Another run already has the start key.
    Existing(Box<RunRow>),
    /// The store or the driver rejected the run.
    Refused(Refused),
}

/// The event that a run has to wait for.
enum WaitFor {
    /// The commit of the buffered entries, which creates the run if it is new.
    Commit,
    /// The end of an attempt or, if the run has none in flight, an inbox item. The wait also ends at the given time.
    Until(Option<Timestamp>),
    /// Like `Until`, but a permit from a limit also ends the wait.
    Permit(Option<Timestamp>),
    /// The run's exclusive key. The wait also ends at the given time.
    ExclusiveKey(Option<Timestamp>),
    /// The registers of these calls' `once` claims. A wait for an attempt also ends at the given time.
    Claims(Vec<CallNumber>, Option<Timestamp>),
    /// A change of the holder that has denied this call its claim. Without one, the run sleeps until the given time.
    Holder(CallNumber, Option<Timestamp>),
    /// The run's own `retry` of its review. If a person has taken the review, the run sleeps until the given time.
    OwnRetry(Option<Timestamp>),
    /// Another worker, which can read this value.
    Reader(Box<Unreadable>),
    /// The commit that ends the run.
    End,
}

/// The reason that the drive loop is interrupted.
enum Stop {
    /// The run has released its lease to wait. Its driver may be cached.
    Parked,
    /// The run has ended, or this worker no longer holds it.
    Gone,
    /// The run cannot be read or written, or does not match its code.
    Broken(Reason, String),
    /// New inbox items prevented a commit, but the buffered entries are still valid. Decide again.
    Redecide,
    /// The run could not be created together with a register, and the driver is back at its savepoint.
    Restarted,
    /// Memory and store disagree. Reload the journal, and then write these facts.
    Reload(Vec<Entry>),
    Store(StoreError),
}

impl From<StoreError> for Stop {
    fn from(error: StoreError) -> Self {
        Stop::Store(error)
    }
}

impl From<LoadError> for Stop {
    fn from(error: LoadError) -> Self {
        match error {
            LoadError::Store(error) => Stop::Store(error),
            broken => Stop::Broken(Reason::JournalBroken, broken.to_string()),
        }
    }
}

impl RunDriver {
    /// Drives the run until it is suspended, ends, or passes to another worker.
    ///
    /// Returns the driver of a suspended run, which may be cached until this worker takes the run again.
    pub(crate) async fn drive(mut self: Box<Self>, shared: &Shared) -> Option<Box<Self>> {
        let mut result = self.record_metadata(shared).and_then(|()| self.record_unsent(shared));
        loop {
            match result {
                Ok(()) | Err(Stop::Redecide | Stop::Restarted) => {}
                Err(Stop::Parked) => {
                    self.tickets = None;
                    return Some(self);
                }
                Err(Stop::Gone) => return None,
                Err(stop) => {
                    let continues = Box::pin(self.handle_stop(shared, stop)).await;
                    if !continues {
                        return None;
                    }
                }
            }
            result = self.advance(shared).await;
        }
    }

    /// Makes one decision and acts on it.
    async fn advance(&mut self, shared: &Shared) -> Result<(), Stop> {
        if self.may_hold_write_lock(shared) {
            return self.wait_for_attempts(shared, None).await;
        }

        // The worker is shutting down. It decides nothing new, lets the attempts end, and then releases the run.
        if shared.is_stopping() && self.is_stored() && self.run.ended().is_none() {
            if self.attempts.has_any() {
                self.send_due_attempts(shared).await?;
                return self.commit_and_wait(shared, None).await;
            }
            self.commit_and_release(shared, Due::Now).await?;
            return Err(Stop::Gone);
        }

        if self.should_read_inbox() {
            Box::pin(self.read_inbox(shared)).await?;
        }
        if self.journal.is_full() && self.run.ended().is_none() {
            self.commit(shared).await?;
        }
        if self.must_read_ancestors() {
            Box::pin(self.read_ancestors(shared)).await;
        }

        let Some(wait_for) = self.decide_and_apply(shared)? else { return Ok(()) };

        let is_idle = matches!(wait_for, WaitFor::Until(_) | WaitFor::Permit(_)) && !self.attempts.has_any();
        if is_idle && self.waits_at_breaker() {
            Box::pin(self.queue_at_breakers(shared)).await?;
        }
        match wait_for {
            WaitFor::Commit => self.commit(shared).await,

            // The run has attempts. They are sent before any wait, and the run keeps its lease until they end.
            WaitFor::Until(_) | WaitFor::Permit(_) | WaitFor::Claims(..) if self.attempts.has_due() => {
                self.send_due_attempts(shared).await
            }
            WaitFor::Until(until) | WaitFor::Permit(until) if self.attempts.has_any() => {
                self.commit_and_wait(shared, self.with_breaker_recheck(shared, until)).await
            }

            // The run needs something that it shares with other runs.
            WaitFor::Permit(until) => Box::pin(self.wait_at_limit(shared, until)).await,
            WaitFor::Claims(calls, until) => Box::pin(self.settle_claims(shared, calls, until)).await,
            WaitFor::ExclusiveKey(until) => Box::pin(self.wait_for_exclusive_key(shared, until)).await,
            WaitFor::Holder(call, until) => Box::pin(self.look_at_holder(shared, call, until)).await,
            WaitFor::OwnRetry(until) => Box::pin(self.retry_own_review(shared, until)).await,

            // This worker has nothing to do for the run.
            WaitFor::Until(_) if self.must_retain_exclusive_key() => Box::pin(self.retain_exclusive_key(shared)).await,
            WaitFor::Until(until) => self.suspend(shared, until).await,
            WaitFor::Reader(unreadable) => Box::pin(self.hand_over(shared, &unreadable)).await,
            WaitFor::End => {
                match self.registered.exclusive {
                    Some(_) => Box::pin(self.end_with_exclusive_key(shared)).await?,
                    None => self.commit_and_release(shared, Due::Never).await?,
                }
                shared.ended(&self.run, self.registered.definition, &self.lease);
                Err(Stop::Gone)
            }
        }
    }

    /// Makes one decision and applies it in memory. Returns the event to wait for, or `None` to decide again at once.
    fn decide_and_apply(&mut self, shared: &Shared) -> Result<Option<WaitFor>, Stop> {
        let wait_for = match self.decide(shared) {
            Next::Write(entries) if !self.crash_throttle_allows(shared, &entries) => {
                self.leave_limit_queues(shared);
                Some(WaitFor::Until(Some(shared.clock.now().plus(crash_throttle::RECHECK))))
            }
            Next::Write(entries) => self.apply_entries(shared, entries)?,
            Next::Poll => {
                self.poll_body(shared);
                None
            }
            Next::Answer(call, answer) => {
                self.body.answer(call, answer);
                self.poll_body(shared);
                None
            }
            Next::Suspend { until } => {
                self.leave_limit_queues(shared);
                Some(WaitFor::Until(self.spread_look(shared, until)))
            }
            Next::Blocked { on: Blocker::Limits(attempts), until } => {
                self.request_permits(shared, &attempts);
                // A spare permit is granted at once. The attempt then shares its commit with the previous outcome.
                let has_permit = self.granted(shared).iter().any(|granted| attempts.contains(granted));
                if has_permit { None } else { Some(WaitFor::Permit(until)) }
            }
            Next::Blocked { on: Blocker::Key, until } => Some(WaitFor::ExclusiveKey(until)),
            Next::Blocked { on: Blocker::Claims(calls), until } => Some(WaitFor::Claims(calls, until)),
            Next::Blocked { on: Blocker::Holder(call), until } => Some(WaitFor::Holder(call, until)),
            Next::Blocked { on: Blocker::OwnRetry, until } => Some(WaitFor::OwnRetry(until)),
            Next::Unreadable(unreadable) => Some(self.wait_for_reader(unreadable)),
            Next::Diverged(problem) => Some(self.wait_for_reader(Unreadable { problem, source: Source::Worker })),
            Next::Ended => Some(WaitFor::End),
        };
        Ok(wait_for)
    }

    /// Buffers the entries of a decision, and makes the attempts that they start due.
    fn apply_entries(&mut self, shared: &Shared, mut entries: Vec<Entry>) -> Result<Option<WaitFor>, Stop> {
        self.add_run_after_undo(shared, &mut entries)?;
        // A new run begins by starting a child or opening a review, which the commit that creates it cannot do. The run
        // is created first, and then makes this decision again.
        if !self.is_stored() && entries.iter().any(|entry| self.needs_append(entry)) {
            return Ok(Some(WaitFor::Commit));
        }
        // A queued call has its intent, but a later decision starts its first attempt.
        let is_queued = matches!(entries.last(), Some(Entry::StepQueued { .. }));
        if let Err(problem) = self.add_claim_request(&mut entries) {
            self.set_body_stuck(problem);
            return Ok(None);
        }

        for entry in self.validate_decision(shared, entries) {
            let start = to_perform(&entry);
            let is_intent = matches!(entry, Entry::StepIntended { .. });
            // A race is decided while the attempt of a losing branch is still due. That attempt is never sent.
            let withdrawn = match &entry {
                Entry::BranchesLost { lost, .. } => self.attempts.withdraw(lost),
                _ => Vec::new(),
            };
            let is_written = self.write(shared, entry)?;
            if !is_written {
                break;
            }
            if let Some(start) = start {
                if !is_queued {
                    self.attempts.add_due(start);
                }
                if is_intent && let Some(amount) = self.amount_entry(start.call) {
                    self.write(shared, amount)?;
                }
            }
            self.record_not_sent(shared, withdrawn, "another branch was first")?;
        }
        Ok(None)
    }

    /// Returns whether the run exists in the store. A run that is started on this worker does not until its first
    /// commit.
    fn is_stored(&self) -> bool {
        self.create.is_none()
    }

    /// Returns whether the inbox has new items that may be read now.
    ///
    /// A cancel arrives while the intent of the next step is buffered. If the driver read it now, the commit would
    /// assert that the intent took it into account. New items therefore stay unread while decisions are buffered: the
    /// store then refuses the commit with `InboxMoved`, and `take_in_late_items` checks whether the decisions still
    /// hold.
    fn should_read_inbox(&self) -> bool {
        self.has_unread_items() && self.is_stored() && self.journal.decisions().is_empty()
    }

    fn has_unread_items(&self) -> bool {
        self.lease.inbox_last() > self.inbox.seen
    }

    /// Returns whether the entry opens a review or starts another run, which only an append to a stored run can do.
    fn needs_append(&self, entry: &Entry) -> bool {
        notifies_owner(entry) || starts_run(entry) || self.opens_signal_review(entry)
    }

    /// Returns whether the crash throttle allows the attempts in `entries` to start.
    fn crash_throttle_allows(&self, shared: &Shared, entries: &[Entry]) -> bool {
        entries.iter().all(|entry| match entry {
            Entry::AttemptStarted { call, phase, .. } => {
                let lost = self.run.step(*call).map_or(0, |step| step.attempts(*phase).lost);
                shared.crash_throttle.may_begin(self.id(), lost)
            }
            _ => true,
        })
    }

    /// Leaving the run to another worker would lose the attempts in flight, so they end first.
    fn wait_for_reader(&self, unreadable: Unreadable) -> WaitFor {
        if self.attempts.has_any() { WaitFor::Until(None) } else { WaitFor::Reader(Box::new(unreadable)) }
    }

    fn poll_body(&mut self, shared: &Shared) {
        self.body.poll(|| self.registered.body(&self.run), &shared.encoding);
    }

    fn set_body_stuck(&mut self, problem: String) {
        self.body.set_stuck(|| self.registered.body(&self.run), problem);
    }

    /// Writes the labels and other metadata that were not written when the run was started.
    fn record_metadata(&mut self, shared: &Shared) -> Result<(), Stop> {
        if self.run.open_review().is_none() && self.run.ended().is_none() {
            for entry in metadata::missing(&self.run, self.registered.labels) {
                self.write(shared, entry)?;
            }
        }
        self.request_missing_claims(shared)
    }

    /// Handles an interruption, and returns whether this worker continues the run.
    async fn handle_stop(&mut self, shared: &Shared, mut stop: Stop) -> bool {
        loop {
            stop = match stop {
                Stop::Reload(facts) if self.is_stored() => match self.reload(shared, facts).await {
                    Ok(()) => return true,
                    Err(stop) => stop,
                },
                Stop::Redecide | Stop::Restarted => return true,
                Stop::Parked | Stop::Gone | Stop::Reload(_) => return false,
                Stop::Broken(reason, cause) => {
                    match self.create.take() {
                        // The caller that started the run may no longer be waiting.
                        Some(create) => drop(create.answer.send(Ok(CreateResult::Refused(Refused::Rejected(cause))))),
                        None => shared.quarantine(self.id(), Some(self.lease.fence), reason, cause).await,
                    }
                    return false;
                }
                Stop::Store(error) => {
                    warn_of_outage!(shared.warnings, run = %self.id(), %error, "the store does not answer: the worker stops the run, and releases its lease or lets it expire");
                    return false;
                }
            };
        }
    }

    fn report_opened_review(&self, entry: &Entry) {
        if let Entry::ReviewOpened { reason, owner, last, .. } = entry {
            count_reviews(*reason, 1);
            warn!(run = %self.id(), saga = self.run.saga, reason = reason.name(), owner, "a review was opened: a person must decide");
            terminal::print_review(owner, self.id(), &format!("{}, {:?}", reason.name(), last.message));
        }
    }

    /// Warns when the entry that was just applied has filled a quarter, or most, of the journal.
    fn warn_of_full_journal(&self) {
        let entries = self.run.counted_length();
        if entries < JOURNAL_NOTICE {
            return;
        }
        let limit = journal_limit(&self.run, self.body.state());
        if entries == limit / 4 && limit == JOURNAL_LIMIT {
            warn!(run = %self.id(), saga = self.run.saga, limit, "a quarter of the journal is used: an endless saga must call `continue_as_new`");
        }
        if entries == limit / 5 * 4 {
            metrics::counter!("saga_journals_nearly_full_total", "saga" => self.run.saga.clone()).increment(1);
            warn!(run = %self.id(), saga = self.run.saga, entries, limit, "the journal is nearly full");
        }
    }

    /// Returns the span that covers the run while this driver holds it.
    pub(crate) fn span(&self, shared: &Shared, start_key: &str) -> tracing::Span {
        let span = spans::of_run(&self.run, start_key, spans::Fields::of(shared.registry.retries.version()));
        trace::join(&span, self.run.trace.as_deref());
        span
    }

    /// Estimates the driver's memory use in bytes, including a fixed overhead for the body and small entries.
    pub(crate) fn size(&self) -> usize {
        const OVERHEAD: usize = 4_096;
        OVERHEAD + self.run.size()
    }

    pub(super) fn id(&self) -> RunId {
        self.run.id
    }
}
