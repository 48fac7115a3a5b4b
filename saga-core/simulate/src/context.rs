//! The state that the workers, events and invariants of one execution share.

use super::backups::{Backups, Loss};
use super::choice::Choice;
use super::chooser::Chooser;
use super::executed::Executed;
use super::notation::Version;
use super::pace::Pace;
use super::real_env::RealEnv;
use super::record::{Generation, Record};
use super::runs::{RunSnapshot, Runs, effect_key};
use super::sagas::SagaSet;
use super::world::{KEY, World};
use crate::record::KeyedLimit;
use saga_engine::Declarations;
use saga_engine::authoring::limit_key;
use saga_engine::authoring::step_table::AnyStep;
use saga_engine::encoding::Encoding;
use saga_engine::storage::codec::{LoadError, decode, encode_command, load_remaining};
use saga_engine::{Engine, PreparedRun};
use saga_model::contract::{Breaker, Defaults, Limit, StepContract};
use saga_model::decide::Command;
use saga_model::definition::Definition;
use saga_model::journal::{Entry, Run};
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_operator::{Operator, OperatorClient, Principal, Role};
use saga_store::audit::{Actor, ActorKind};
use saga_store::limits::LONGEST_BATCH;
use saga_store::{Clock, InboxKind, InboxPost, OperatorStore, Page, ReviewRow, RunFilter, RunRow, VirtualClock, Write};
use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;
use tokio::sync::Notify;

pub(crate) const FIXED_ID: RunId = RunId(uuid::Uuid::from_u128(0x01a2_83f5_e4c8_7192_9556_d5ba_fe6c_4a04));

/// A signal or request that the test supplies.
#[derive(Debug, Clone)]
pub(crate) struct Message {
    pub(crate) name: &'static str,
    pub(crate) payload: Payload,
    /// The body of its inbox item.
    pub(crate) body: Vec<u8>,
    /// How often it may arrive. `None` means no limit.
    pub(crate) times: Option<usize>,
}

pub(crate) struct Context {
    pub(crate) sagas: Arc<SagaSet>,
    pub(crate) chooser: Chooser,
    pub(crate) store: Arc<dyn OperatorStore>,
    pub(crate) clock: VirtualClock,
    pub(crate) world: World,
    /// Set if the steps use a real database and real clients.
    pub(crate) real_env: Option<Arc<RealEnv>>,
    pub(crate) executed: Arc<Executed>,
    pub(crate) messages: Vec<Message>,
    /// A cache of folded journals, updated incrementally.
    pub(crate) folded: Mutex<HashMap<RunId, Arc<Run>>>,
    /// The definitions of the saga and its descendants, by name.
    pub(crate) definitions: HashMap<&'static str, &'static Definition>,
    pub(crate) has_branches: bool,
    pub(crate) lease: Duration,
    pub(crate) turns: u64,
    /// Includes the blob store, if there is one.
    pub(crate) encoding: Encoding,
    /// Whether events and their invariants are enabled.
    pub(crate) has_events: bool,
    pub(crate) is_scheduled: bool,
    pub(crate) defaults: Defaults,
    pub(crate) has_mocks: bool,
    pub(crate) allows_violation_reviews: bool,
    /// The run's start delay, from `Explore::after`.
    pub(crate) delay: Option<Duration>,
    pub(crate) operators: OperatorClient,
    pub(crate) record: Mutex<Record>,
    pub(crate) pace: Mutex<Pace>,
    /// `None` unless the execution restores a backup.
    pub(crate) backups: Option<Mutex<Backups>>,
    /// Wakes the reads that [`Pace::throttle`] delays.
    pub(crate) changed: Notify,
    /// Weak, because the workers' stores hold the context.
    pub(crate) workers: Mutex<Vec<Weak<Engine<()>>>>,
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Context {
    pub(crate) fn now(&self) -> Timestamp {
        self.clock.reading()
    }

    pub(crate) fn record(&self) -> MutexGuard<'_, Record> {
        locked(&self.record)
    }

    pub(crate) fn pace(&self) -> MutexGuard<'_, Pace> {
        locked(&self.pace)
    }

    pub(crate) fn backups(&self) -> Option<MutexGuard<'_, Backups>> {
        self.backups.as_ref().map(locked)
    }

    pub(crate) fn take_backup(&self) {
        if let Some(mut backups) = self.backups() {
            backups.take(&self.clock);
        }
    }

    /// Returns what the restore has erased, once it has happened.
    pub(crate) fn loss(&self) -> Option<Loss> {
        self.backups()?.loss.clone()
    }

    pub(crate) fn restores(&self) -> usize {
        self.backups().map_or(0, |backups| backups.restores)
    }

    pub(crate) fn forget_journals(&self) {
        locked(&self.folded).clear();
        *self.pace() = Pace::new(self.now());
    }

    /// Prepares the explored run. If other IDs are derived from its ID, that is the same in every execution.
    pub(crate) fn prepare_run(&self, generation: Generation, delay: Option<Duration>) -> Result<PreparedRun, String> {
        let prepared = self.sagas.prepare_run(generation, self.now(), delay);
        let mut prepared = prepared.map_err(|error| format!("the saga cannot be started: {error}"))?;
        if self.backups.is_some() {
            prepared.new.run = FIXED_ID;
            prepared.run.id = FIXED_ID;
        }
        Ok(prepared)
    }

    /// Tells [`Pace`] about a change that is not in any journal, and wakes the delayed reads.
    pub(crate) fn change(&self) {
        self.pace().change(self.now());
        self.changed.notify_waiters();
    }

    /// Keeps the invariants from reporting the delays that a dead or frozen worker causes. Other workers must wait for
    /// its lease to expire, and its requests still count against rate limits.
    pub(crate) fn allow_delays_of_lost_worker(&self) {
        let period = self.sagas.limits().filter_map(|limit| limit.rate).map(|(_, period)| period).max();
        let delay = self.lease * 4 + period.unwrap_or_default() * 2;
        self.record().allow_delays_until(self.now().plus(delay));
        // A worker takes a permit, and dies before it starts the attempt. The runs that wait at the limit must poll
        // again when that permit expires. Saved schedules of earlier versions must keep their choice points, and their
        // lease is long enough to cover the delay.
        if let Some(period) = period
            && self.chooser.mode.version >= Version::V3
        {
            self.pace().add_rate_expiry(self.now().plus(period));
        }
    }

    /// Reports a bug in a step, its undo or its check, with the step's source location.
    pub(crate) fn report_bug(&self, step: &dyn AnyStep, message: String) {
        self.chooser.report_violation(with_place(step, message));
    }

    /// Disconnects the worker until its leases have expired. Completes when the worker reconnects.
    pub(crate) async fn disconnect(&self, worker: u32) {
        self.disconnect_for(worker, Duration::ZERO).await;
    }

    /// Like [`Context::disconnect`], for an outage that is longer by `extra`.
    pub(crate) async fn disconnect_for(&self, worker: u32, extra: Duration) {
        self.allow_delays_of_lost_worker();
        if let Some(until) = &mut self.record().delays_allowed_until {
            *until = until.plus(extra);
        }
        self.pace().add_outage(self.now().plus(extra));
        self.chooser.disconnect(worker, self.lease * 2 + extra);
        // Drop the leases now. Under a long lease, the step would otherwise time out before its lease expired.
        if let Some(engine) = self.workers().get(worker as usize - 1) {
            engine.lose_leases();
        }
        self.chooser.gate(worker).await;
    }

    pub(crate) fn workers(&self) -> Vec<Arc<Engine<()>>> {
        locked(&self.workers).iter().filter_map(Weak::upgrade).collect()
    }

    pub(crate) fn add_worker(&self, worker: &Arc<Engine<()>>) {
        locked(&self.workers).push(Arc::downgrade(worker));
    }

    /// Whether the run is leased to a worker that is neither dead nor frozen.
    pub(crate) fn has_healthy_worker(&self, row: &RunRow) -> bool {
        let Some(id) = &row.worker else { return false };
        let Some(index) = self.workers().iter().position(|known| known.worker() == id) else { return false };
        u32::try_from(index + 1).is_ok_and(|number| self.chooser.is_healthy(number))
    }

    pub(crate) fn operator(&self, name: &str, kind: ActorKind) -> Operator {
        let actor = Actor { id: name.to_owned(), name: name.to_owned(), kind };
        self.operators.operator(Principal { actor, role: Role::Admin, payloads: true, origin: "simulator".to_owned() })
    }

    pub(crate) fn person(&self) -> Operator {
        self.operator("operator", ActorKind::Person)
    }

    pub(crate) fn second_person(&self) -> Operator {
        self.operator("approver", ActorKind::Person)
    }

    /// Returns the rows of all runs: the explored run, followed by the others in start order.
    pub(crate) async fn run_rows(&self) -> Vec<RunRow> {
        let mut listed = self.store.list(RunFilter::default(), Page::first(LONGEST_BATCH)).await.unwrap_or_default();
        listed.extend(self.record().archived.iter().map(|run| run.row.clone()));
        let mut rows = Vec::new();
        for row in listed {
            let is_endless =
                self.definitions.get(&*row.definition.saga).is_some_and(|definition| definition.is_endless());
            let turn = if is_endless { self.with_run(row.run, |run| run.turn).await.unwrap_or(1) } else { 1 };
            // Two runs can start at the same virtual time, so the turn and the start key break ties.
            let is_explored = row.key.starts_with(KEY);
            rows.push(((!is_explored, row.created, turn), row));
        }
        rows.sort_by(|(left_rank, left), (right_rank, right)| (left_rank, &left.key).cmp(&(right_rank, &right.key)));
        rows.into_iter().map(|(_, row)| row).collect()
    }

    /// Returns all runs with their journals, in the order of [`Context::run_rows`].
    pub(crate) async fn runs(&self) -> Runs {
        let mut runs = Vec::new();
        for row in self.run_rows().await {
            let known = locked(&self.folded).get(&row.run).filter(|run| run.length == row.length).cloned();
            let folded = match known {
                Some(run) => Ok(run),
                None => self.folded(row.run).await,
            };
            match folded {
                Ok(run) => runs.push(RunSnapshot { position: runs.len(), row, run }),
                Err(error) => self.chooser.report_violation(format!("the journal cannot be read: {error}")),
            }
        }
        Runs(runs)
    }

    pub(crate) fn is_archived(&self, id: RunId) -> bool {
        self.record().archived.iter().any(|run| run.id == id)
    }

    /// Whether the run is the extra turn that is stored but never executed.
    pub(crate) fn is_past_last_turn(&self, run: &Run) -> bool {
        run.turn > self.turns.max(1)
    }

    pub(crate) async fn open_reviews(&self) -> Vec<ReviewRow> {
        self.store.reviews(true, Page::first(LONGEST_BATCH)).await.unwrap_or_default()
    }

    pub(crate) async fn inbox_last(&self, id: RunId) -> u64 {
        self.store.run(id).await.ok().flatten().map_or(0, |row| row.inbox_last)
    }

    pub(crate) async fn entries(&self, id: RunId, after: u64) -> Vec<Entry> {
        let stored = self.encoding.read_journal(&*self.store, id, after, LONGEST_BATCH).await.unwrap_or_default();
        stored.iter().filter_map(|stored| decode(stored, &self.encoding).ok()).collect()
    }

    /// Returns when a worker must next poll the cron schedule, if there is one.
    pub(crate) async fn schedule_due(&self) -> Option<Timestamp> {
        if !self.is_scheduled {
            return None;
        }
        let now = self.now();
        let schedules = self.store.schedules()?;
        let row = schedules.schedules_from("", 1).await.ok()?.pop()?;
        if schedules.due_schedules(None, now, 1).await.ok()?.is_empty() { row.due } else { Some(now) }
    }

    async fn folded(&self, id: RunId) -> Result<Arc<Run>, LoadError> {
        if let Some(archived) = self.record().archived.iter().find(|run| run.id == id) {
            return Ok(archived.run.clone());
        }
        let known = locked(&self.folded).remove(&id).map(Arc::unwrap_or_clone);
        let run = Arc::new(load_remaining(known, &*self.store, &self.encoding, id).await?);
        locked(&self.folded).insert(id, run.clone());
        Ok(run)
    }

    pub(crate) async fn with_run<T>(&self, id: RunId, read: impl FnOnce(&Run) -> T) -> Result<T, LoadError> {
        Ok(read(&*self.folded(id).await?))
    }

    pub(crate) async fn definition(&self, run: RunId) -> Option<&'static Definition> {
        self.with_run(run, |run| self.definitions.get(&*run.saga).copied()).await.ok().flatten()
    }

    /// Returns the declarations of the saga version that new workers use for this run.
    pub(crate) fn declarations(&self, run: &Run) -> Option<&Declarations> {
        self.sagas.declarations.iter().find(|declared| declared.runs(&run.saga, run.version))
    }

    /// Returns the declarations that old workers use for this run.
    pub(crate) fn old_declarations(&self, run: &Run) -> Option<&Declarations> {
        self.sagas.old_declarations.iter().find(|declared| declared.runs(&run.saga, run.version))
    }

    pub(crate) fn limit_of(&self, run: &Run, step: &str) -> Option<Limit> {
        self.declarations(run)?.limits.get(step).copied()
    }

    pub(crate) fn breaker_of(&self, run: &Run, call: CallNumber) -> Option<Breaker> {
        self.declarations(run)?.breakers.get(&*run.step(call)?.step).copied()
    }

    pub(crate) fn keyed_limit_of(&self, run: &Run, call: CallNumber) -> Option<KeyedLimit> {
        let step = run.step(call)?;
        let evidence = run.outputs(step.needs.iter().chain(&step.consumes));
        let limit = self.limit_of(run, &step.step)?;
        let compute = self.declarations(run)?.limit_keys.get(&*step.step);
        Some((limit, compute.map(|compute| limit_key(*compute, run.id, &step.inputs, &evidence))))
    }

    pub(crate) fn contract_named(&self, run: &Run, step: &str) -> Option<&'static StepContract> {
        self.definitions.get(&*run.saga)?.step(step)
    }

    /// Returns the contract of the step at this call, or `None` for a child, a wait or a recorded value.
    pub(crate) fn contract(&self, run: &Run, call: CallNumber) -> Option<&'static StepContract> {
        let step = run.step(call).filter(|step| step.child.is_none())?;
        self.declarations(run)?.definition.step(&step.step)
    }

    /// Returns the key under which the world records the effect of a call.
    pub(crate) fn world_key(&self, run: &Run, call: CallNumber) -> String {
        self.world.sent_as(&effect_key(run, call))
    }

    pub(crate) fn has_effect(&self, run: &Run, call: CallNumber) -> bool {
        self.world.has_effect(&self.world_key(run, call))
    }

    pub(crate) async fn has_concurrent_attempt(&self, run: RunId, call: CallNumber) -> bool {
        let is_concurrent = |run: &Run| run.running().any(|(other, _)| other != call);
        self.has_branches && self.with_run(run, is_concurrent).await.unwrap_or(false)
    }

    /// Returns the indices of the messages whose name `waits_for` accepts, and that may still arrive.
    pub(crate) fn messages_for(&self, waits_for: impl Fn(&str) -> bool) -> Vec<usize> {
        let mut numbers = Vec::new();
        for (number, message) in self.messages.iter().enumerate() {
            if waits_for(message.name) && message.times.is_none_or(|times| self.chooser.arrivals(number) < times) {
                numbers.push(number);
            }
        }
        numbers
    }

    /// Builds the inbox item for a choice that is a cancel or a signal.
    pub(crate) fn item(&self, run: RunId, choice: Choice) -> Option<InboxPost> {
        let by = "the test".to_owned();
        let note = "simulated".to_owned();
        let (kind, body) = match choice {
            Choice::Cancel => {
                let mut command = Command::Cancel { by: by.clone(), reason: note.clone() };
                (InboxKind::Cancel, encode_command(&mut command, &Encoding::default()).ok()?)
            }
            Choice::Post(message) | Choice::Receive(message) => {
                let Message { name, body, .. } = self.messages.get(message)?.clone();
                (InboxKind::Signal { name: name.to_owned() }, body)
            }
            _ => return None,
        };
        Some(InboxPost { run, kind, body, by, note, once: None })
    }

    pub(crate) async fn post(&self, item: InboxPost) {
        // The store refuses an item that arrives too late, which is normal.
        let _ = self.store.commit(vec![Write::Post(item)]).await;
        if let Some(mut backups) = self.backups() {
            backups.messages += 1;
        }
        self.take_backup();
        self.chooser.wake_driver.notify_one();
    }

    /// Posts the cancel or the signal of a choice. Does nothing for other choices.
    pub(crate) async fn send(&self, run: RunId, choice: Choice) {
        if let Some(item) = self.item(run, choice) {
            self.post(item).await;
        }
    }

    /// Hashes the current state, and picks one of `options`. Returns `None` if the execution is pruned.
    pub(crate) async fn choose(&self, run: Option<RunId>, label: String, options: Vec<Choice>) -> Option<Choice> {
        let run = run.unwrap_or(RunId(uuid::Uuid::nil()));
        let state = self.state_hash(run, &label, &[]).await;
        self.chooser.choose(label, options, state)
    }
}

/// Adds the place of the step in the user's source to a message about it.
pub(crate) fn with_place(step: &dyn AnyStep, message: String) -> String {
    match step.place() {
        Some(place) => format!("{message}\n  --> {place}"),
        None => message,
    }
}
