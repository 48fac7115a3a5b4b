//! What all simulated workers, the events and the invariants of one schedule share: the store, the world, the director
//! and the record.

use super::cast::Cast;
use super::choice::Choice;
use super::declarations::Declarations;
use super::director::Director;
use super::pace::Pace;
use super::record::Record;
use super::runs::{Runs, Stored, effect_key};
use super::world::{KEY, World};
use saga_engine::Engine;
use saga_engine::storage::codec::{LoadError, decode, encode_command, load_remaining};
use saga_engine::storage::encoding::Encoding;
use saga_model::contract::{Limit, StepContract};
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

/// A message that the test has at hand.
#[derive(Debug, Clone)]
pub(crate) struct Message {
    pub(crate) name: &'static str,
    pub(crate) payload: Payload,
    /// The body of its inbox item.
    pub(crate) body: Vec<u8>,
    /// How often it comes at most.
    pub(crate) times: Option<usize>,
}

pub(crate) struct Stage {
    pub(crate) cast: Arc<dyn Cast>,
    pub(crate) director: Director,
    pub(crate) store: Arc<dyn OperatorStore>,
    pub(crate) clock: VirtualClock,
    pub(crate) world: World,
    pub(crate) messages: Vec<Message>,
    /// The runs as they were last read: what was read once is not read again.
    pub(crate) folded: Mutex<HashMap<RunId, Arc<Run>>>,
    /// That of the saga and those of its children, by name.
    pub(crate) definitions: HashMap<&'static str, &'static Definition>,
    /// Whether one of them has branches.
    pub(crate) has_branches: bool,
    pub(crate) lease: Duration,
    pub(crate) turns: u64,
    /// It has the blob store, if there is one.
    pub(crate) encoding: Encoding,
    /// Whether events are played, and their invariants checked.
    pub(crate) has_events: bool,
    /// Whether a schedule starts the runs.
    pub(crate) is_scheduled: bool,
    /// The delay with which a program starts the run.
    pub(crate) delay: Option<Duration>,
    pub(crate) operators: OperatorClient,
    pub(crate) record: Mutex<Record>,
    pub(crate) pace: Mutex<Pace>,
    /// Wakes the reads that [`Pace::throttle`] holds back.
    pub(crate) changed: Notify,
    /// Weak, because the workers' stores hold the stage.
    pub(crate) workers: Mutex<Vec<Weak<Engine<()>>>>,
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Stage {
    pub(crate) fn now(&self) -> Timestamp {
        self.clock.reading()
    }

    pub(crate) fn record(&self) -> MutexGuard<'_, Record> {
        locked(&self.record)
    }

    pub(crate) fn pace(&self) -> MutexGuard<'_, Pace> {
        locked(&self.pace)
    }

    /// Notes a change that is in no journal.
    pub(crate) fn change(&self) {
        self.pace().change(self.now());
        self.changed.notify_waiters();
    }

    /// Notes that runs may be late because a worker is lost or stands still: its lease has to end, and what it sent
    /// still counts against rates.
    pub(crate) fn lose_a_worker(&self) {
        let period = self.limits().filter_map(|limit| limit.rate).map(|(_, period)| period).max().unwrap_or_default();
        self.record().excuse_until(self.now().plus(self.lease * 4 + period * 2));
    }

    /// Cuts the worker off until its leases have ended, and returns when it is connected again.
    pub(crate) async fn disconnect(&self, worker: u32) {
        self.lose_a_worker();
        self.director.disconnect(worker, self.lease * 2);
        // At once: a simulated lease is so long that the time limits of all steps would pass first.
        self.workers().get(worker as usize - 1).into_iter().for_each(|engine| engine.lose_leases());
        self.director.gate(worker).await;
    }

    pub(crate) fn workers(&self) -> Vec<Arc<Engine<()>>> {
        locked(&self.workers).iter().filter_map(Weak::upgrade).collect()
    }

    pub(crate) fn add_worker(&self, worker: &Arc<Engine<()>>) {
        locked(&self.workers).push(Arc::downgrade(worker));
    }

    /// Whether the run is leased by a worker that is neither dead nor frozen.
    pub(crate) fn is_at_work(&self, row: &RunRow) -> bool {
        let position = |id| self.workers().iter().position(|known| known.worker() == id);
        let number = row.worker.as_ref().and_then(position).and_then(|index| u32::try_from(index + 1).ok());
        number.is_some_and(|number| self.director.is_well(number))
    }

    /// An admin with this name.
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

    /// All runs, in the order in which they began: first that which is simulated, then its children and theirs.
    pub(crate) async fn family(&self) -> Vec<RunRow> {
        let mut listed = self.store.list(RunFilter::default(), Page::first(LONGEST_BATCH)).await.unwrap_or_default();
        listed.extend(self.record().archived.iter().map(|run| run.row.clone()));
        let mut rows = Vec::new();
        for row in listed {
            let is_endless =
                self.definitions.get(&*row.definition.saga).is_some_and(|definition| definition.is_endless());
            let turn = if is_endless { self.with_run(row.run, |run| run.turn).await.unwrap_or(1) } else { 1 };
            // Time may stand still between two beginnings.
            rows.push(((!row.key.starts_with(KEY), row.created, turn), row));
        }
        rows.sort_by(|(left, one), (right, other)| (left, &one.key).cmp(&(right, &other.key)));
        rows.into_iter().map(|(_, row)| row).collect()
    }

    /// The same runs with their journals.
    pub(crate) async fn runs(&self) -> Runs {
        let mut runs = Vec::new();
        for row in self.family().await {
            let known = locked(&self.folded).get(&row.run).filter(|run| run.length == row.length).cloned();
            let folded = match known {
                Some(run) => Ok(run),
                None => self.folded(row.run).await,
            };
            match folded {
                Ok(run) => runs.push(Stored { row, run }),
                Err(error) => self.director.fault(format!("the journal cannot be read: {error}")),
            }
        }
        Runs(runs)
    }

    pub(crate) fn is_archived(&self, id: RunId) -> bool {
        self.record().archived.iter().any(|run| run.id == id)
    }

    /// Whether the run is the turn after the last one that is played. It is stored, and left waiting.
    pub(crate) fn is_beyond_the_bound(&self, run: &Run) -> bool {
        run.turn > self.turns.max(1)
    }

    pub(crate) async fn open_reviews(&self) -> Vec<ReviewRow> {
        self.store.reviews(true, Page::first(LONGEST_BATCH)).await.unwrap_or_default()
    }

    /// The number of the last item in the run's inbox.
    pub(crate) async fn inbox_last(&self, id: RunId) -> u64 {
        self.store.run(id).await.ok().flatten().map_or(0, |row| row.inbox_last)
    }

    /// The entries of a journal after the first `after`.
    pub(crate) async fn entries(&self, id: RunId, after: u64) -> Vec<Entry> {
        let stored = self.encoding.read_journal(&*self.store, id, after, LONGEST_BATCH).await.unwrap_or_default();
        stored.iter().filter_map(|stored| decode(stored, &self.encoding).ok()).collect()
    }

    /// When a worker has to look at the schedule next, if there is one.
    pub(crate) async fn schedule_due(&self) -> Option<Timestamp> {
        let (now, schedules) = (self.now(), self.store.schedules().filter(|_| self.is_scheduled)?);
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

    /// What is asked of a run, as its journal has it now.
    pub(crate) async fn with_run<T>(&self, id: RunId, ask: impl FnOnce(&Run) -> T) -> Result<T, LoadError> {
        Ok(ask(&*self.folded(id).await?))
    }

    /// The machine that a run follows.
    pub(crate) async fn definition(&self, run: RunId) -> Option<&'static Definition> {
        self.with_run(run, |run| self.definitions.get(&*run.saga).copied()).await.ok().flatten()
    }

    /// What the saga declares with which new workers run this run.
    pub(crate) fn declarations(&self, run: &Run) -> Option<&Declarations> {
        self.cast.declarations().iter().find(|declared| declared.runs(&run.saga, run.version))
    }

    pub(crate) fn limits(&self) -> impl Iterator<Item = Limit> {
        self.cast.declarations().iter().flat_map(|declared| declared.limits.values().copied())
    }

    pub(crate) fn limit_of(&self, run: &Run, step: &str) -> Option<Limit> {
        self.declarations(run)?.limits.get(step).copied()
    }

    /// The contract of a call that is a step, and no child.
    pub(crate) fn contract(&self, run: &Run, call: CallNumber) -> Option<&'static StepContract> {
        let step = run.step(call).filter(|step| step.child.is_none())?;
        self.declarations(run)?.definition.step(&step.step)
    }

    /// The key under which the world has the effect of a call.
    pub(crate) fn world_key(&self, run: &Run, call: CallNumber) -> String {
        self.world.sent_as(&effect_key(run, call))
    }

    pub(crate) fn has_effect(&self, run: &Run, call: CallNumber) -> bool {
        self.world.has_effect(&self.world_key(run, call))
    }

    /// Whether an attempt of another call is under way.
    pub(crate) async fn goes_on_beside(&self, run: RunId, call: CallNumber) -> bool {
        let beside = |run: &Run| run.running().any(|(other, _)| other != call);
        self.has_branches && self.with_run(run, beside).await.unwrap_or(false)
    }

    /// The messages that may still come for somebody who waits for signals of these names.
    pub(crate) fn messages_for(&self, waits_for: impl Fn(&str) -> bool) -> Vec<usize> {
        let messages = self.messages.iter().enumerate();
        let left = |(number, message): &(usize, &Message)| {
            waits_for(message.name) && message.times.is_none_or(|times| self.director.times(*number) < times)
        };
        messages.filter(left).map(|(number, _)| number).collect()
    }

    /// The cancel or the signal that a choice stands for.
    pub(crate) fn item(&self, run: RunId, choice: Choice) -> Option<InboxPost> {
        let (by, note) = ("the test".to_owned(), "simulated".to_owned());
        let (kind, body) = match choice {
            Choice::Cancel => (
                InboxKind::Cancel,
                encode_command(&mut Command::Cancel { by: by.clone(), reason: note.clone() }, &Encoding::default())
                    .ok()?,
            ),
            Choice::Post(message) | Choice::Receive(message) => {
                let Message { name, body, .. } = self.messages.get(message)?.clone();
                (InboxKind::Signal { name: name.to_owned() }, body)
            }
            _ => return None,
        };
        Some(InboxPost { run, kind, body, by, note, once: None })
    }

    pub(crate) async fn post(&self, item: InboxPost) {
        // Refused where it comes too late: that too is an ordinary day.
        let _ = self.store.commit(vec![Write::Post(item)]).await;
        self.director.happened.notify_one();
    }

    pub(crate) async fn cancel(&self, run: RunId) {
        if let Some(item) = self.item(run, Choice::Cancel) {
            self.post(item).await;
        }
    }

    pub(crate) async fn send(&self, run: RunId, message: usize) {
        if let Some(item) = self.item(run, Choice::Post(message)) {
            self.post(item).await;
        }
    }

    /// What happens at a place outside of the workers; nothing if the play need not be followed further.
    pub(crate) async fn choose(&self, run: Option<RunId>, place: String, options: Vec<Choice>) -> Option<Choice> {
        let run = run.unwrap_or(RunId(uuid::Uuid::nil()));
        let state = if self.director.asks_for_the_state() { self.state(run, &place, &[]).await } else { 0 };
        self.director.choose(place, options, state)
    }
}
