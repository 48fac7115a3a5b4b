//! The memory store as one simulated worker sees it: it dies, stands still and meets others at every commit.
//!
//! Decides what may happen around a commit. The store behind it is the real one.

use super::choice::Choice;
use super::director::Director;
use super::world::{KEY, World};
use crate::decide::{Command, State};
use crate::definition::Definition;
use crate::engine::codec::{LoadError, load_behind, post};
use crate::engine::seal::Seal;
use crate::journal::{Reason, Run};
use crate::run::{CallNumber, RunId, Timestamp};
use crate::store::{
    Append, Claim, Claimed, Clock, DefinitionRow, Due, Health, InboxItem, InboxKind, InboxPost, Lease, LeaseAction,
    MemoryStore, NewEntry, NewRun, Notice, Page, Quarantined, Refused, ReviewRow, RunFilter, RunRow, ScheduleStore,
    SetAside, Store, StoreError, StoreFuture, StoredEntry, VirtualClock, WorkerId, WorkerRow, Write, Written,
};
use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// A message that the test has at hand: the signal's name and the body of its inbox item.
#[derive(Debug, Clone)]
pub(crate) struct Message {
    pub(crate) name: &'static str,
    pub(crate) body: Vec<u8>,
    /// How often it comes at most.
    pub(crate) times: Option<usize>,
}

/// What all simulated workers and the driver share.
#[derive(Debug)]
pub(crate) struct Stage {
    pub(crate) director: Director,
    pub(crate) store: MemoryStore,
    pub(crate) clock: VirtualClock,
    pub(crate) world: World,
    pub(crate) messages: Vec<Message>,
    /// The runs as they were last read: what was read once is not read again.
    pub(crate) folded: Mutex<HashMap<RunId, Run>>,
    /// That of the saga and those of its children, by name.
    pub(crate) definitions: HashMap<&'static str, &'static Definition>,
    /// Whether one of them has branches.
    pub(crate) has_branches: bool,
    pub(crate) lease: Duration,
    pub(crate) turns: u64,
    /// It has the blob store, if there is one.
    pub(crate) seal: Seal,
}

impl Stage {
    /// All runs, in the order in which they began: first that which is simulated, then its children and theirs.
    pub(crate) async fn family(&self) -> Vec<RunRow> {
        let mut rows = Vec::new();
        for row in self.store.list(RunFilter::default(), Page::first(1_000)).await.unwrap_or_default() {
            let is_endless =
                self.definitions.get(&*row.definition.saga).is_some_and(|definition| definition.is_endless());
            let turn = if is_endless { self.with_run(row.run, |run| run.turn).await.unwrap_or(1) } else { 1 };
            // Time may stand still between two beginnings.
            rows.push(((!row.key.starts_with(KEY), row.created, turn), row));
        }
        rows.sort_by(|(left, one), (right, other)| (left, &one.key).cmp(&(right, &other.key)));
        rows.into_iter().map(|(_, row)| row).collect()
    }

    /// When a worker has to look at the schedule next, if there is one.
    pub(crate) async fn schedule_due(&self) -> Option<Timestamp> {
        let now = self.clock.reading();
        let row = self.store.schedules_from("", 1).await.ok()?.pop()?;
        if self.store.due_schedules(None, now, 1).await.ok()?.is_empty() { row.due } else { Some(now) }
    }

    /// What is asked of a run, as its journal has it now.
    pub(crate) async fn with_run<T>(&self, id: RunId, ask: impl FnOnce(&Run) -> T) -> Result<T, LoadError> {
        let known = self.folded.lock().unwrap_or_else(PoisonError::into_inner).remove(&id);
        let run = load_behind(known, &self.store, &self.seal, id).await?;
        let answer = ask(&run);
        self.folded.lock().unwrap_or_else(PoisonError::into_inner).insert(id, run);
        Ok(answer)
    }

    /// The machine that a run follows.
    pub(crate) async fn definition(&self, run: RunId) -> Option<&'static Definition> {
        self.with_run(run, |run| self.definitions.get(&*run.saga).copied()).await.ok().flatten()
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
                post(&mut Command::Cancel { by: by.clone(), reason: note.clone() }, &Seal::default()).ok()?,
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
        tokio::time::timeout(Duration::ZERO, self.director.at(place, options, state)).await.ok()
    }
}

/// The store of one worker.
#[derive(Debug)]
pub(crate) struct SimulatedStore {
    pub(crate) stage: Arc<Stage>,
    pub(crate) worker: u32,
}

impl SimulatedStore {
    async fn committed(&self, writes: Vec<Write>) -> Result<Vec<Result<Written, Refused>>, StoreError> {
        self.committed_with(writes, None, &|| ()).await
    }

    /// An append, and an effect that takes place if it is accepted.
    pub(crate) async fn commit_with(
        &self,
        append: Append,
        effect: &(impl Fn() + Sync),
    ) -> Result<Result<Written, Refused>, StoreError> {
        let mut answers = self.committed_with(vec![Write::Append(append)], None, effect).await?;
        answers.pop().ok_or_else(|| StoreError::Unavailable("the simulated store gave no answer".to_owned()))
    }

    async fn committed_with(
        &self,
        writes: Vec<Write>,
        next_turn: Option<NewRun>,
        effect: &(impl Fn() + Sync),
    ) -> Result<Vec<Result<Written, Refused>>, StoreError> {
        let commit = async |writes: Vec<Write>| {
            let answers = match (&writes[..], &next_turn) {
                ([Write::Append(append)], Some(next)) => {
                    vec![self.stage.store.begin_again(append.clone(), next.clone()).await?]
                }
                _ => self.stage.store.commit(writes).await?,
            };
            if matches!(answers.first(), Some(Ok(_))) {
                effect();
            }
            Ok(answers)
        };
        let stage = &self.stage;
        stage.director.gate(self.worker).await;
        let (run, entries) = match writes.first() {
            Some(Write::Create(new)) => (new.run, &new.entries),
            Some(Write::Append(Append { run, entries, .. })) => (*run, entries),
            _ => return commit(writes).await,
        };
        let words = words(entries);
        let definition = stage.definition(run).await;
        let options = self.options(&writes, definition);
        // What is about to be written is known nowhere else: it belongs to the state.
        let state = if stage.director.asks_for_the_state() { stage.state(run, &words, entries).await } else { 0 };
        match stage.director.at(format!("worker {} commits {words}", self.worker), options, state).await {
            Choice::DieBefore => return stage.director.die(self.worker).await,
            Choice::DieAfter => {
                commit(writes).await?;
                return stage.director.die(self.worker).await;
            }
            Choice::StoreFails => return Err(StoreError::Unavailable("simulated".to_owned())),
            Choice::Freeze => {
                stage.director.freeze(self.worker, stage.lease * 3, state);
                stage.director.gate(self.worker).await;
            }
            Choice::Cancel => stage.cancel(run).await,
            Choice::Deadline => {
                if let Some(deadline) = definition.and_then(|definition| definition.deadline) {
                    // A worker that is well keeps its leases meanwhile.
                    stage.clock.skip(deadline + Duration::from_secs(1));
                    if let Some(worker) = stage.store.run(run).await?.and_then(|row| row.worker) {
                        stage.store.renew(&worker, stage.lease).await?;
                    }
                }
            }
            Choice::Post(message) => stage.send(run, message).await,
            _ => {}
        }
        let written = commit(writes).await;
        stage.director.happened.notify_one();
        written
    }

    fn options(&self, writes: &[Write], definition: Option<&Definition>) -> Vec<Choice> {
        let mut options = vec![Choice::Go, Choice::DieBefore, Choice::DieAfter, Choice::StoreFails];
        if let (Some(Write::Append(_)), Some(definition)) = (writes.first(), definition) {
            options.push(Choice::Freeze);
            if !self.stage.director.was_cancelled() {
                options.push(Choice::Cancel);
            }
            options.extend(definition.deadline.map(|_| Choice::Deadline));
            let signals = definition.signals();
            options.extend(self.stage.messages_for(|name| signals.contains(&name)).into_iter().map(Choice::Post));
        }
        options
    }
}

fn words(entries: &[NewEntry]) -> String {
    let one = |entry: &NewEntry| match &entry.step {
        Some(step) => format!("{} of {step}", entry.kind),
        None => entry.kind.to_owned(),
    };
    if entries.is_empty() { "its leave".to_owned() } else { entries.iter().map(one).collect::<Vec<_>>().join(", ") }
}

/// Everything but a commit: only the dead and those who stand still notice.
macro_rules! passed_on {
    ($($name:ident($($argument:ident: $type:ty),*) -> $answer:ty;)*) => {$(
        fn $name(&self, $($argument: $type),*) -> StoreFuture<'_, $answer> {
            Box::pin(async move {
                self.stage.director.gate(self.worker).await;
                self.stage.store.$name($($argument),*).await
            })
        }
    )*};
}

impl Store for SimulatedStore {
    fn commit(&self, writes: Vec<Write>) -> StoreFuture<'_, Vec<Result<Written, Refused>>> {
        Box::pin(self.committed(writes))
    }

    fn begin_again(&self, append: Append, mut next: NewRun) -> StoreFuture<'_, Result<Written, Refused>> {
        Box::pin(async move {
            if self.stage.with_run(append.run, |run| run.turn >= self.stage.turns).await.unwrap_or(true) {
                (next.then, next.head.state) = (LeaseAction::Release(Due::Never), State::Waiting);
            }
            let mut answers = self.committed_with(vec![Write::Append(append)], Some(next), &|| ()).await?;
            answers.pop().ok_or_else(|| StoreError::Unavailable("the simulated store gave no answer".to_owned()))
        })
    }

    passed_on! {
        now() -> Timestamp;
        claim(claim: Claim) -> Vec<Claimed>;
        journal(run: RunId, after: u64, limit: u32) -> Vec<StoredEntry>;
        inbox(run: RunId, after: u64, limit: u32) -> Vec<InboxItem>;
        run(run: RunId) -> Option<RunRow>;
        list(filter: RunFilter, page: Page) -> Vec<RunRow>;
        reviews(only_open: bool, page: Page) -> Vec<ReviewRow>;
        notices(wait: Duration, limit: u32) -> Vec<Notice>;
        sweep(grace: Duration, limit: u32) -> Vec<RunId>;
        quarantined(page: Page) -> Vec<Quarantined>;
        workers() -> Vec<WorkerRow>;
        health() -> Health;
    }

    fn quarantine(&self, aside: SetAside, retry_in: Duration) -> StoreFuture<'_, Result<(), Refused>> {
        Box::pin(async move {
            self.stage.director.gate(self.worker).await;
            // Here every journal can be read and every definition is known. Only who dies again and again is set aside for a reason.
            if aside.reason != Reason::CrashLoop {
                self.stage.director.fault(match aside.cause.split_once(": run the code that fits") {
                    // It is the same code here.
                    Some((difference, _)) => format!(
                        "the run was set aside, as its body did something else when it ran again: {difference}. It reads something that changes, \
                         like a counter or a setting: read that in a step"
                    ),
                    None => format!("the run was set aside: {}", aside.cause),
                });
            }
            self.stage.store.quarantine(aside, retry_in).await
        })
    }

    fn renew(&self, worker: &WorkerId, lease: Duration) -> StoreFuture<'_, Vec<Lease>> {
        let worker = worker.clone();
        Box::pin(async move {
            self.stage.director.gate(self.worker).await;
            self.stage.store.renew(&worker, lease).await
        })
    }

    fn find(&self, tenant: &str, key: &str) -> StoreFuture<'_, Option<RunRow>> {
        self.stage.store.find(tenant, key)
    }

    #[cfg(feature = "schedules")]
    fn schedules(&self) -> Option<&dyn ScheduleStore> {
        Some(self)
    }

    fn notified(&self, notice: &Notice) -> StoreFuture<'_, ()> {
        self.stage.store.notified(notice)
    }

    fn enroll(&self, worker: &WorkerId, definitions: Vec<DefinitionRow>, lease: Duration) -> StoreFuture<'_, Vec<u64>> {
        self.stage.store.enroll(worker, definitions, lease)
    }

    fn leave(&self, worker: &WorkerId) -> StoreFuture<'_, ()> {
        self.stage.store.leave(worker)
    }
}
