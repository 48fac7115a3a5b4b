//! Executes one leased run: asks `saga_model::decide` what comes next, does it, and keeps the store and memory in sync.
//!
//! The driver contains no saga rules. It is responsible for durability:
//!
//! - An intent is stored before its effect is sent.
//! - An outcome and the next intent share one commit.
//! - An outcome is never lost because a later decision in the same commit was refused.
//!
//! It coordinates the [`BodyDriver`], the [`JournalBuffer`], the [`Attempts`] and the [`Inbox`], which are independent.

mod after_undo;
mod attempts;
mod body_driver;
mod breakers;
mod checkpoint;
mod entered_values;
mod exclusive;
pub(crate) mod execution;
mod handover;
mod inbox;
mod incidents;
mod journal_buffer;
mod limits;
mod load;
mod non_blocking_reviews;
mod once;
mod parking;
mod perform;
mod persist;
mod progress;
mod turns;
mod unreadable_signals;
mod validation;

pub(super) use self::exclusive::sweep_keys;
pub(super) use self::once::sweep_claims;

use self::attempts::Attempts;
use self::body_driver::BodyDriver;
use self::exclusive::KeyState;
use self::inbox::Inbox;
use self::journal_buffer::{JournalBuffer, notifies_owner, starts_run};
use self::limits::Tickets;
use crate::runtime::crash_throttle;
use crate::runtime::leases::HeldLease;
use crate::runtime::registry::RegisteredSaga;
use crate::runtime::shared::Shared;
use crate::storage::codec::{self, LoadError};
use crate::storage::{family, metadata};
use crate::telemetry::metrics::count_reviews;
use crate::telemetry::{spans, terminal, trace};
use saga_model::decide::handover::{Source, Unreadable};
use saga_model::decide::{
    Blocker, ConversionCache, JOURNAL_LIMIT, JOURNAL_NOTICE, Next, Permits, Situation, StepTypes, arrivals,
    child_effects, journal_limit, next, to_perform,
};
use saga_model::journal::{Entry, Reason, RecoveryEvent, Run};
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::{Due, LeaseAction, NewRun, Refused, ReviewChange, RunRow, StoreError};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;

/// A sleep of up to this duration keeps the lease, because releasing and reclaiming it would cost two commits.
const SHORT_SLEEP: Duration = Duration::from_secs(1);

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
    /// The end of the lease of the worker whose attempts were unfinished at the claim, if it may not have passed yet.
    previous_lease_end: Option<Timestamp>,
    /// What the attempts that were unfinished at the claim have reported.
    lost_reports: Vec<progress::LostReport>,
    /// `Some` until the commit that creates the run.
    create: Option<Box<PendingCreate>>,
    /// The run's tickets at limits. Boxed, because most runs have none.
    tickets: Option<Box<Tickets>>,
    key: KeyState,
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
    /// Another run already has the key.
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
    /// The exclusive key of `exclusive`. The wait also ends at the given time.
    Key(Option<Timestamp>),
    /// The registers of these calls' `once` claims. A wait for an attempt also ends at the given time.
    Claims(Vec<CallNumber>, Option<Timestamp>),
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
    /// The run could not be created together with a register, and the driver is back at its checkpoint.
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
    /// Estimates the driver's memory use in bytes, including a fixed overhead for the body and small entries.
    pub(crate) fn size(&self) -> usize {
        const OVERHEAD: usize = 4_096;
        OVERHEAD + self.run.size()
    }

    pub(super) fn id(&self) -> RunId {
        self.run.id
    }

    /// Drives the run until it is suspended, ends, or passes to another worker.
    ///
    /// Returns the driver of a suspended run, which may be cached for the next claim.
    pub(crate) async fn drive(mut self: Box<Self>, shared: &Shared) -> Option<Box<Self>> {
        let mut startup = self.record_metadata(shared).and_then(|()| self.record_unsent(shared));
        loop {
            let result = match std::mem::replace(&mut startup, Ok(())) {
                Ok(()) => self.advance(shared).await,
                stopped => stopped,
            };
            let stop = match result {
                Ok(()) | Err(Stop::Redecide | Stop::Restarted) => continue,
                Err(Stop::Parked) => {
                    self.tickets = None;
                    return Some(self);
                }
                Err(Stop::Gone) => return None,
                Err(stop) => stop,
            };
            // Boxed, so that this rare path does not enlarge the future of every run.
            if !Box::pin(self.recover(shared, stop)).await {
                return None;
            }
        }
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
    async fn recover(&mut self, shared: &Shared, mut stop: Stop) -> bool {
        loop {
            stop = match stop {
                Stop::Reload(facts) if self.create.is_none() => match self.reload(shared, facts).await {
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
                    warn!(run = %self.id(), %error, "the store does not answer: the worker stops the run, and releases its lease or lets it expire");
                    return false;
                }
            };
        }
    }

    /// Makes one decision and acts on it.
    async fn advance(&mut self, shared: &Shared) -> Result<(), Stop> {
        if self.may_hold_write_lock(shared) {
            return self.wait_for_attempts(shared, None).await;
        }
        if shared.is_stopping() && self.create.is_none() && self.run.ended().is_none() {
            if !self.attempts.has_any() {
                self.persist(shared, LeaseAction::Release(Due::Now), true).await?;
                return Err(Stop::Gone);
            }
            self.begin(shared).await?;
            return self.persist_and_wait(shared, None).await;
        }
        // A guarded commit asserts that its decisions took every item read so far into account. New items must
        // therefore stay unread while decisions are buffered, so that the store refuses the commit with `InboxMoved`.
        // `take_in_late_items` then checks whether the decisions still hold.
        if self.lease.inbox_last() > self.inbox.seen && self.create.is_none() && self.journal.decisions().is_empty() {
            Box::pin(self.read_inbox(shared)).await?;
        }
        if self.journal.is_full() && self.run.ended().is_none() {
            self.persist(shared, LeaseAction::Keep, true).await?;
        }
        if self.must_read_ancestors() {
            Box::pin(self.read_ancestors(shared)).await;
        }
        let Some(wait_for) = self.decide_and_apply(shared)? else { return Ok(()) };
        if matches!(wait_for, WaitFor::Until(_) | WaitFor::Permit(_))
            && !self.attempts.has_any()
            && self.waits_at_breaker()
        {
            Box::pin(self.queue_at_breakers(shared)).await?;
        }
        match wait_for {
            WaitFor::Commit => self.persist(shared, LeaseAction::Keep, true).await,
            WaitFor::Until(_) | WaitFor::Permit(_) | WaitFor::Claims(..) if self.attempts.has_due() => {
                self.begin(shared).await
            }
            WaitFor::Until(until) | WaitFor::Permit(until) if self.attempts.has_any() => {
                self.persist_and_wait(shared, self.with_breaker_recheck(shared, until)).await
            }
            WaitFor::Permit(until) => Box::pin(self.wait_at_limit(shared, until)).await,
            WaitFor::Claims(calls, until) => Box::pin(self.settle_claims(shared, calls, until)).await,
            WaitFor::Key(until) => Box::pin(self.wait_for_key(shared, until)).await,
            WaitFor::Until(_) if self.must_retain_key() => Box::pin(self.retain_key(shared)).await,
            WaitFor::Until(until) => self.suspend(shared, until).await,
            WaitFor::Reader(unreadable) => Box::pin(self.hand_over(shared, &unreadable)).await,
            WaitFor::End => {
                match self.registered.exclusive {
                    Some(_) => Box::pin(self.end_with_key(shared)).await?,
                    None => self.persist(shared, LeaseAction::Release(Due::Never), true).await?,
                }
                shared.ended(&self.run, self.registered.definition, &self.lease);
                Err(Stop::Gone)
            }
        }
    }

    /// Makes one decision and applies it in memory. Returns the event to wait for, if any.
    fn decide_and_apply(&mut self, shared: &Shared) -> Result<Option<WaitFor>, Stop> {
        match self.decide(shared) {
            Next::Write(entries) if !self.may_begin(shared, &entries) => {
                self.request_permits(shared, &[]);
                return Ok(Some(WaitFor::Until(Some(shared.clock.now().plus(crash_throttle::RECHECK)))));
            }
            Next::Write(mut entries) => {
                self.add_run_after_undo(shared, &mut entries)?;
                // Only an append can open a review or start another run. Create this run first, and then decide again.
                let needs_append =
                    |entry: &Entry| notifies_owner(entry) || starts_run(entry) || self.opens_signal_review(entry);
                if self.create.is_some() && entries.iter().any(needs_append) {
                    return Ok(Some(WaitFor::Commit));
                }
                let is_queued = matches!(entries.last(), Some(Entry::StepQueued { .. }));
                if let Err(problem) = self.add_claim_request(&mut entries) {
                    self.body.set_stuck(|| self.registered.body(&self.run), problem);
                    return Ok(None);
                }
                for entry in self.validate_decision(shared, entries) {
                    let start = to_perform(&entry);
                    let not_sent = match &entry {
                        Entry::BranchesLost { lost, .. } => Some(self.attempts.withdraw(lost)),
                        _ => None,
                    };
                    let is_first = matches!(entry, Entry::StepIntended { .. });
                    if !self.write(shared, entry)? {
                        break;
                    }
                    if let Some(start) = start {
                        if !is_queued {
                            self.attempts.add_due(start);
                        }
                        if let Some(valued) = is_first.then(|| self.amount_entry(start.call)).flatten() {
                            self.write(shared, valued)?;
                        }
                    }
                    if let Some(not_sent) = not_sent {
                        self.record_not_sent(shared, not_sent, "another branch was first")?;
                    }
                }
            }
            Next::Poll => self.poll(shared),
            Next::Answer(call, answer) => {
                self.body.answer(call, answer);
                self.poll(shared);
            }
            Next::Suspend { until } => {
                self.request_permits(shared, &[]);
                return Ok(Some(WaitFor::Until(until)));
            }
            Next::Blocked { on: Blocker::Limits(attempts), until } => {
                self.request_permits(shared, &attempts);
                // A spare permit is granted at once. The attempt then shares its commit with the previous outcome.
                if !self.granted(shared).iter().any(|granted| attempts.contains(granted)) {
                    return Ok(Some(WaitFor::Permit(until)));
                }
            }
            Next::Blocked { on: Blocker::Key, until } => return Ok(Some(WaitFor::Key(until))),
            Next::Blocked { on: Blocker::Claims(calls), until } => return Ok(Some(WaitFor::Claims(calls, until))),
            Next::Unreadable(unreadable) => return Ok(Some(self.wait_for_reader(unreadable))),
            Next::Diverged(problem) => {
                return Ok(Some(self.wait_for_reader(Unreadable { problem, source: Source::Worker })));
            }
            Next::Ended => return Ok(Some(WaitFor::End)),
        }
        Ok(None)
    }

    /// Leaving the run would lose the attempts in flight, so they end first.
    fn wait_for_reader(&self, unreadable: Unreadable) -> WaitFor {
        if self.attempts.has_any() { WaitFor::Until(None) } else { WaitFor::Reader(Box::new(unreadable)) }
    }

    /// Returns whether the crash throttle allows the attempts in `entries` to start.
    fn may_begin(&self, shared: &Shared, entries: &[Entry]) -> bool {
        entries.iter().all(|entry| match entry {
            Entry::AttemptStarted { call, phase, .. } => {
                let lost = self.run.step(*call).map_or(0, |step| step.attempts(*phase).lost);
                shared.crash_throttle.may_begin(self.id(), lost)
            }
            _ => true,
        })
    }

    fn decide(&mut self, shared: &Shared) -> Next {
        self.body.catch_up(&self.run);
        self.inbox.skip_unreadable(self.run.id, self.body.state());
        let granted = self.granted(shared);
        let breakers = self.open_breakers(shared);
        // A simulation that skips limits has no queues.
        let limited = if shared.limits.is_empty() { &[] } else { self.registered.limited.as_slice() };
        let endless_holder = self.key.endless_holder.take();
        let fresh = shared.random.uuid();
        let recovery = shared.losses.recovery();
        let entered_values = entered_values::EnteredValueCheck { run: &self.run, registered: &self.registered, shared };
        let situation = Situation {
            permits: Permits {
                limited,
                granted: &granted,
                breakers: &breakers,
                once: &self.registered.once,
                claim_waits: self.claim_waits(),
                lacks_key: self.lacks_key(),
                is_exclusive: self.is_exclusive(),
                endless_holder,
            },
            run: &self.run,
            definition: self.registered.definition,
            keeps: self.registered.keeps,
            types: StepTypes { entered_values: Some(&entered_values), ..self.step_types() },
            body: self.body.state(),
            inbox: &self.inbox.items,
            arrived: &self.inbox.arrived,
            reports: &self.inbox.reports,
            now: shared.clock.now(),
            under_way: self.attempts.busy(),
            previous_lease_end: self.previous_lease_end,
            fresh,
            // It is loaded if a saga calls `new_uuid`. The IDs of runs do not depend on it.
            store_id: shared.random.derives_ids().then(|| shared.store_id.get().copied().unwrap_or(fresh)),
            recovery: recovery.as_deref(),
            worker: &shared.worker.0,
            retries: &shared.registry.retries,
        };
        next(&situation)
    }

    fn step_types(&self) -> StepTypes<'_> {
        StepTypes {
            readers: &self.registered.types.readers,
            saga_inputs: (!self.has_own_input).then_some(&self.registered.in_full),
            unreadable_signal: self.inbox.held_signal.as_ref(),
            after_undo: self.registered.after_undo.is_some().then_some(&self.registered.in_full),
            entered_values: None,
            has_searched: self.has_searched,
            inherited_calls: self.inherited_calls,
            cache: Some(&self.conversions),
        }
    }

    fn poll(&mut self, shared: &Shared) {
        self.body.poll(|| self.registered.body(&self.run), &shared.encoding);
    }

    /// Applies an entry to the run and buffers it. If it cannot be journaled, marks the body stuck and returns `false`.
    fn write(&mut self, shared: &Shared, mut entry: Entry) -> Result<bool, Stop> {
        let broken = |cause: String| Stop::Broken(Reason::JournalBroken, cause);
        if let Some(problem) = self.journaling_error(shared, &mut entry) {
            self.body.set_stuck(|| self.registered.body(&self.run), problem);
            return Ok(false);
        }
        if let Some(note) = shared.encoding.blobs().and_then(|_| metadata::blobs_in(&self.run, &mut entry)) {
            self.write(shared, note)?;
        }
        if let Entry::AttemptLost { call, phase } = entry {
            self.record_lost_report(shared, call, phase)?;
        }
        let (waits_with_reviews, counted) = (self.waits_with_reviews(), self.run.counted_length());
        self.run.apply(&entry, shared.clock.now()).map_err(|error| broken(error.to_string()))?;
        let encoded = codec::encode(&mut entry, Some(&self.run), &shared.encoding).map_err(broken)?;
        let declared = |child: &_| shared.registry.get(child).map(|child| (child.labels, child.priority));
        let (definition, run) = (self.registered.definition, &self.run);
        let mut related = Vec::new();
        for effect in child_effects(&self.run, &entry) {
            let recovery = || self.events_for_new_run(shared);
            let write = family::related_write(definition, run, effect, declared, recovery, &shared.encoding);
            related.push(write.map_err(broken)?);
        }
        self.log_entry(&entry);
        if self.run.counted_length() > counted {
            self.warn_of_full_journal();
        }
        if self.may_have_signal_reviews()
            || !self.registered.once.is_empty()
            || matches!(entry, Entry::EffectReported { .. } | Entry::ClaimDenied { .. })
        {
            let changes = self.review_changes(&entry, &waits_with_reviews);
            for change in &changes {
                if let ReviewChange::Open(review) = change {
                    count_reviews(review.reason, 1);
                }
            }
            self.journal.review_changes.extend(changes);
        }
        if matches!(entry, Entry::ReviewSettled { .. } | Entry::WentBack { .. }) {
            // Replay the body: it may no longer be stuck, or the run was rewound.
            self.body = BodyDriver::default();
        }
        self.inbox.consume(&entry);
        self.has_searched = false;
        self.journal.add(entry, encoded, related);
        Ok(true)
    }

    fn events_for_new_run(&self, shared: &Shared) -> Vec<RecoveryEvent> {
        self.run.events_for_new_run(shared.losses.recovery().as_deref(), shared.clock.now())
    }

    fn log_entry(&self, entry: &Entry) {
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

    /// Sets the run's status if it is suspended until a request's quiet time.
    fn explain_late_request(&mut self, until: Option<Timestamp>) {
        let Some(until) = until else { return };
        if arrivals(&self.run, self.registered.definition).any(|(_, quiet_time)| quiet_time == until) {
            let reason = format!("waits until {until}, because an unanswered request may still arrive");
            self.journal.wait_reason = Some(reason);
        }
    }

    async fn suspend(&mut self, shared: &Shared, until: Option<Timestamp>) -> Result<(), Stop> {
        self.explain_late_request(until);
        let length = until.map(|until| until.since(shared.clock.now()));
        // A run that sleeps often must release its slot when the worker is full.
        let must_release = shared.random.is_simulated() || shared.slots.is_full();
        let short = if must_release { Duration::ZERO } else { SHORT_SLEEP };
        if let Some(length) = length.filter(|length| *length <= short) {
            self.persist(shared, LeaseAction::Keep, true).await?;
            let lease = self.lease.clone();
            tokio::select! {
                biased;
                () = tokio::time::sleep(length) => {}
                () = lease.changed.notified() => {}
            }
            return if self.lease.may_act() { Ok(()) } else { Err(Stop::Gone) };
        }
        until.into_iter().for_each(|until| shared.paused_time.note_due(until));
        self.persist(shared, LeaseAction::Release(until.map_or(Due::Never, Due::At)), true).await?;
        Err(Stop::Parked)
    }

    /// Returns the span that covers the run while this driver holds it. `key` is the run's idempotency key.
    pub(crate) fn span(&self, shared: &Shared, key: &str) -> tracing::Span {
        let span = spans::of_run(&self.run, key, spans::Fields::of(shared.registry.retries.version()));
        trace::join(&span, self.run.trace.as_deref());
        span
    }
}
