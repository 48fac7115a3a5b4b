//! A run in memory, on its way: asks the core what follows, does it, and keeps store and memory in step.
//!
//! Decides nothing about sagas. Its care is durability: what must be durable before an effect is stored before it; an
//! outcome and the next intent travel in one commit; an outcome is never lost because a decision behind it was refused.
//!
//! The driver has four parts that know nothing of each other: the [`BodyDriver`] with the user's body, the [`JournalBuffer`] with what is still to be
//! stored, the [`Attempts`], and the [`Inbox`]. It asks them in turn.

mod after_undo;
mod alone;
mod attempts;
mod body_driver;
pub(crate) mod execution;
mod inbox;
mod journal_buffer;
mod limits;
mod load;
mod non_blocking_reviews;
mod perform;
mod persist;
mod turns;
mod validation;

pub(super) use self::alone::sweep_keys;

use self::alone::KeyState;
use self::attempts::Attempts;
use self::body_driver::BodyDriver;
use self::inbox::Inbox;
use self::journal_buffer::{JournalBuffer, notifies_owner, starts_run};
use self::limits::Tickets;
use crate::runtime::crash_throttle;
use crate::runtime::leases::HeldLease;
use crate::runtime::registry::RegisteredSaga;
use crate::runtime::shared::Shared;
use crate::storage::codec::{self, LoadError};
use crate::telemetry::metrics::count_reviews;
use saga_model::decide::{
    Blocker, JOURNAL_LIMIT, JOURNAL_NOTICE, JOURNAL_WARNING, Next, Permits, Situation, child_effects, next, to_perform,
};
use saga_model::journal::{CallState, Entry, Reason, Run};
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::{Due, LeaseAction, NewRun, Refused, ReviewChange, RunRow, StoreError};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;

/// A rest shorter than this keeps the lease: giving it up and claiming again would cost two commits.
const SHORT_SLEEP: Duration = Duration::from_secs(1);

/// Drives one run for as long as this worker has its lease.
pub(crate) struct RunDriver {
    run: Run,
    registered: Arc<RegisteredSaga>,
    lease: Arc<HeldLease>,
    body: BodyDriver,
    inbox: Inbox,
    journal: JournalBuffer,
    attempts: Attempts,
    /// The waits for signals that were open when the run was loaded.
    inherited_waits: Vec<CallNumber>,
    /// Set until the run itself is durable.
    create: Option<Box<PendingCreate>>,
    /// Its places at limits. Most runs have none.
    tickets: Option<Box<Tickets>>,
    key: KeyState,
}

/// A run that is to be created together with its first intent.
pub(crate) struct PendingCreate {
    pub(crate) run: NewRun,
    pub(crate) answer: oneshot::Sender<Result<CreateResult, StoreError>>,
}

/// What became of it.
#[derive(Debug)]
pub enum CreateResult {
    /// The run is stored.
    Created,
    /// Another run already has the key.
    Existing(Box<RunRow>),
    /// The store or the driver rejected the run.
    Refused(Refused),
}

/// How a stay in memory ended.
pub(crate) enum Exit {
    /// It rests in the store; the memory may be kept.
    Parked(Box<RunDriver>),
    /// It is over, somebody else has it, it was handed over, or it never came to be.
    Gone,
}

/// What a run waits for.
enum WaitFor {
    /// That it is in the store.
    Create,
    /// What is due or under way; or, if that is nothing, something to arrive.
    Until(Option<Timestamp>),
    /// The same, or a permit of a limit.
    Permit(Option<Timestamp>),
    /// The key of `alone`, at most until then.
    Key(Option<Timestamp>),
    /// That its end is in the store.
    End,
}

/// Why the present stay in memory cannot simply go on.
enum Stop {
    Parked,
    Gone,
    /// The run cannot be read, does not fit its code, or cannot be written.
    Broken(Reason, String),
    /// Memory and store differ: read the journal again, and write these facts.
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
    /// About how many bytes this memory has: a body and a journal of small entries have some of their own.
    pub(crate) fn size(&self) -> usize {
        const SMALL: usize = 4_096;
        self.run.calls.iter().map(CallState::size).fold(SMALL + self.run.inputs.bytes().len(), usize::saturating_add)
    }

    pub(super) fn id(&self) -> RunId {
        self.run.id
    }

    /// Drives the run until it rests, ends, or is no longer this worker's.
    pub(crate) async fn drive(mut self: Box<Self>, shared: &Shared) -> Exit {
        self.resume_tickets(shared);
        let mut begun = self.record_metadata(shared).and_then(|()| self.record_unsent(shared));
        loop {
            let turned = match std::mem::replace(&mut begun, Ok(())) {
                Ok(()) => self.advance(shared).await,
                stopped => stopped,
            };
            let stop = match turned {
                Ok(()) => continue,
                Err(Stop::Parked) => {
                    self.tickets = None;
                    return Exit::Parked(self);
                }
                Err(Stop::Gone) => return Exit::Gone,
                Err(stop) => stop,
            };
            // By itself: hardly any run comes here, and all of them would have room for it.
            if !Box::pin(self.recover(shared, stop)).await {
                return Exit::Gone;
            }
        }
    }

    /// Writes what describes the run, where its start could not.
    fn record_metadata(&mut self, shared: &Shared) -> Result<(), Stop> {
        if self.run.open_review().is_none() && self.run.ended().is_none() {
            for entry in crate::storage::metadata::missing(&self.run, self.registered.labels) {
                self.write(shared, entry)?;
            }
        }
        Ok(())
    }

    /// Whether the run goes on here after something went wrong.
    async fn recover(&mut self, shared: &Shared, mut stop: Stop) -> bool {
        loop {
            stop = match stop {
                Stop::Reload(facts) if self.create.is_none() => match self.reload(shared, facts).await {
                    Ok(()) => return true,
                    Err(stop) => stop,
                },
                Stop::Parked | Stop::Gone | Stop::Reload(_) => return false,
                Stop::Broken(reason, cause) => {
                    match self.create.take() {
                        // Whoever started it may have gone; then there is nobody to tell.
                        Some(create) => drop(create.answer.send(Ok(CreateResult::Refused(Refused::Rejected(cause))))),
                        None => shared.quarantine(self.id(), Some(self.lease.fence), reason, cause).await,
                    }
                    return false;
                }
                Stop::Store(error) => {
                    tracing::warn!(run = %self.id(), %error, "the store does not answer: the worker leaves the run, and gives its lease back or lets it end");
                    return false;
                }
            };
        }
    }

    /// One decision and what follows from it.
    async fn advance(&mut self, shared: &Shared) -> Result<(), Stop> {
        if self.locks_the_store(shared) {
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
        // The commit vouches for all that was read. Decisions that are older than an item must be refused with `InboxMoved`.
        if self.lease.inbox_last() > self.inbox.seen && self.create.is_none() && self.journal.decisions().is_empty() {
            Box::pin(self.read_inbox(shared)).await?;
        }
        if self.journal.is_full() && self.run.ended().is_none() {
            self.persist(shared, LeaseAction::Keep, true).await?;
        }
        let Some(pause) = self.decide_and_apply(shared)? else { return Ok(()) };
        match pause {
            WaitFor::Create => self.persist(shared, LeaseAction::Keep, false).await,
            WaitFor::Until(_) | WaitFor::Permit(_) if self.attempts.has_due() => self.begin(shared).await,
            WaitFor::Until(until) | WaitFor::Permit(until) if self.attempts.has_any() => {
                self.persist_and_wait(shared, until).await
            }
            WaitFor::Permit(until) => Box::pin(self.wait_at_limit(shared, until)).await,
            WaitFor::Key(until) => Box::pin(self.wait_for_key(shared, until)).await,
            WaitFor::Until(_) if self.must_retain_key() => Box::pin(self.retain_key(shared)).await,
            WaitFor::Until(until) => self.suspend(shared, until).await,
            WaitFor::End => {
                match self.registered.alone {
                    Some(_) => Box::pin(self.end_with_key(shared)).await?,
                    None => self.persist(shared, LeaseAction::Release(Due::Never), true).await?,
                }
                shared.ended(&self.run, &self.lease);
                Err(Stop::Gone)
            }
        }
    }

    /// Decides, and does what needs no waiting.
    fn decide_and_apply(&mut self, shared: &Shared) -> Result<Option<WaitFor>, Stop> {
        match self.decide(shared) {
            Next::Write(entries) if !self.may_begin(shared, &entries) => {
                self.request_permits(shared, &[]);
                return Ok(Some(WaitFor::Until(Some(shared.clock.now().plus(crash_throttle::RECHECK)))));
            }
            Next::Write(mut entries) => {
                self.add_run_after_undo(shared, &mut entries)?;
                // A review, or the beginning of a child, is written by an append: what creates a run does nothing else. It is decided once more then.
                let appends =
                    |entry: &Entry| notifies_owner(entry) || starts_run(entry) || self.asks_for_a_signal(entry);
                if self.create.is_some() && entries.iter().any(appends) {
                    return Ok(Some(WaitFor::Create));
                }
                let is_queued = matches!(entries.last(), Some(Entry::StepQueued { .. }));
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
                            self.attempts.schedule(start);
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
                return Ok(Some(WaitFor::Permit(until)));
            }
            Next::Blocked { on: Blocker::Key, until } => return Ok(Some(WaitFor::Key(until))),
            Next::Diverged(why) => {
                let is_too_late = self.run.past_pivot() || self.run.cancel.is_some() || self.run.cause.is_some();
                let way_out = if is_too_late { "" } else { ", or cancel the run, which undoes what it did" };
                let why = format!("{why}: run the code that fits the journal{way_out}");
                return Err(Stop::Broken(Reason::JournalBroken, why));
            }
            Next::Ended => return Ok(Some(WaitFor::End)),
        }
        Ok(None)
    }

    /// Whether the attempts that would begin may do so now.
    fn may_begin(&self, shared: &Shared, entries: &[Entry]) -> bool {
        entries.iter().all(|entry| match entry {
            Entry::AttemptStarted { call, phase, .. } => {
                let lost = self.run.step(*call).map_or(0, |step| step.attempts(*phase).lost);
                shared.crash_throttle.may_begin(self.id(), lost)
            }
            _ => true,
        })
    }

    /// What follows now.
    fn decide(&mut self, shared: &Shared) -> Next {
        self.inbox.skip_unreadable(self.run.id, self.body.state());
        let granted = self.granted(shared);
        // A simulation that plays no limits has no queues.
        let limited = if shared.limits.is_empty() { &[] } else { self.registered.limited.as_slice() };
        let endless_holder = self.key.endless_holder.take();
        let situation = Situation {
            permits: Permits { limited, granted: &granted, lacks_key: self.lacks_key(), endless_holder },
            run: &self.run,
            definition: self.registered.definition,
            body: self.body.state(),
            inbox: &self.inbox.items,
            arrived: &self.inbox.arrived,
            now: shared.clock.now(),
            under_way: self.attempts.busy(),
            fresh: shared.random.uuid(),
            worker: &shared.worker.0,
        };
        next(&situation)
    }

    fn poll(&mut self, shared: &Shared) {
        let (registered, run) = (&self.registered, &self.run);
        self.body.poll(|| registered.body(run), &shared.encoding);
    }

    /// Folds an entry and keeps it for the next commit; `false` if it cannot be journaled and the body is stuck instead.
    fn write(&mut self, shared: &Shared, mut entry: Entry) -> Result<bool, Stop> {
        let broken = |why: String| Stop::Broken(Reason::JournalBroken, why);
        if let Entry::StepIntended { child: Some(run), .. } | Entry::Detached { run, .. } = &mut entry {
            *run = shared.random.run_id(*run);
        }
        if let Some(problem) = self.journaling_error(shared, &mut entry) {
            self.body.set_stuck(problem);
            return Ok(false);
        }
        if let Some(note) =
            shared.encoding.blobs().and_then(|_| crate::storage::metadata::blobs_in(&self.run, &mut entry))
        {
            self.write(shared, note)?;
        }
        let asking = self.asking();
        self.run.apply(&entry, shared.clock.now()).map_err(|error| broken(error.to_string()))?;
        let encoded = codec::encode(&mut entry, Some(&self.run), &shared.encoding).map_err(broken)?;
        let effects = child_effects(&self.run, &entry).into_iter();
        let labels = |child: &_| shared.registry.get(child)?.labels;
        let relative = |effect| {
            crate::storage::family::related_write(
                self.registered.definition,
                &self.run.tenant,
                effect,
                labels,
                &shared.encoding,
            )
        };
        let relatives: Vec<_> = effects.map(relative).collect::<Result<_, _>>().map_err(broken)?;
        self.log_entry(&entry);
        if self.may_ask() || matches!(entry, Entry::EffectReported { .. }) {
            let changes = self.review_changes(&entry, &asking);
            for change in &changes {
                if let ReviewChange::Open(review) = change {
                    count_reviews(review.reason, 1);
                }
            }
            self.journal.review_changes.extend(changes);
        }
        if matches!(entry, Entry::ReviewSettled { .. } | Entry::WentBack { .. }) {
            // Whatever it was stuck on may be over, or it has to begin again.
            self.body = BodyDriver::default();
        }
        if let Some(number) = entry.inbox_item() {
            self.inbox.retain(|item| item.number != number);
        }
        self.journal.add(entry, encoded, relatives);
        Ok(true)
    }

    /// What people who watch the logs and figures have to know of an entry.
    fn log_entry(&self, entry: &Entry) {
        if let Entry::ReviewOpened { reason, owner, last, .. } = entry {
            count_reviews(*reason, 1);
            tracing::warn!(run = %self.id(), saga = self.run.saga, reason = reason.name(), owner, "a review was opened: a person must decide");
            crate::telemetry::terminal::print_review(
                owner,
                self.id(),
                &format!("{}, {:?}", reason.name(), last.message),
            );
        }
        if self.run.length == JOURNAL_NOTICE {
            tracing::warn!(run = %self.id(), saga = self.run.saga, limit = JOURNAL_LIMIT, "a quarter of the journal is used: a saga without an end has to call `again`");
        }
        if self.run.length == JOURNAL_WARNING {
            metrics::counter!("saga_journals_nearly_full_total", "saga" => self.run.saga.clone()).increment(1);
            tracing::warn!(run = %self.id(), saga = self.run.saga, entries = JOURNAL_WARNING, limit = JOURNAL_LIMIT, "the journal is nearly full");
        }
    }

    async fn suspend(&mut self, shared: &Shared, until: Option<Timestamp>) -> Result<(), Stop> {
        let length = until.map(|until| until.since(shared.clock.now()));
        // Who rests again and again must not keep others out.
        let gives_up = shared.random.is_simulated() || shared.slots.is_full();
        let short = if gives_up { Duration::ZERO } else { SHORT_SLEEP };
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

    /// The span of one stay in memory. `key` is that of the run.
    pub(crate) fn span(&self, key: &str) -> tracing::Span {
        let span = crate::telemetry::spans::of_run(&self.run, key);
        crate::telemetry::trace::join(&span, self.run.trace.as_deref());
        span
    }
}
