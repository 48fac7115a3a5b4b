//! The store under test, with its clock and shorthands for common requests.
//!
//! Most shorthands return their result as text, ready to be compared with a case's expected lines.

use super::Fresh;
use super::format::{self, join};
use super::requests::{append, definition, head_in, new_run, post, release, review_opening, transition, worker_id};
use saga_model::decide::{RunSummary, State};
use saga_model::journal::Reason;
use saga_model::run::{RunId, Timestamp};
use saga_store::audit::AuditRecord;
use saga_store::{
    Append, Change, Claim, Claimed, Due, InboxKind, InboxPost, ManualClock, NewRun, OperatorStore, Page,
    QuarantineDecision, QuarantineRequest, ReviewRow, RunFilter, Store, StoreError, Write, Written,
};
use std::sync::Arc;
use std::time::Duration;

/// The unit of time in the cases.
const TICK: Duration = Duration::from_millis(200);

/// The default duration of a lease, in ticks.
pub(crate) const LEASE: u32 = 5;

pub(crate) type Result<T, E = StoreError> = std::result::Result<T, E>;

/// The output of a case, with one line per observation.
pub(crate) type Lines = Result<Vec<String>>;

/// A store under test.
#[derive(Clone)]
pub struct Bench {
    pub(crate) store: Arc<dyn Store>,
    /// The same store, if it supports operators.
    operators: Option<Arc<dyn OperatorStore>>,
    pub(crate) clock: Option<ManualClock>,
}

impl std::fmt::Debug for Bench {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Bench").field("tick", &TICK).finish_non_exhaustive()
    }
}

impl Bench {
    pub(crate) fn new(Fresh { store, operators, clock }: Fresh) -> Bench {
        Bench { store, operators, clock }
    }

    pub(crate) fn operators(&self) -> Result<&dyn OperatorStore> {
        let missing = || StoreError::Unavailable("this case requires `Fresh::with_operators`".to_owned());
        self.operators.as_deref().ok_or_else(missing)
    }

    pub(crate) fn ticks(&self, ticks: u32) -> Duration {
        TICK * ticks
    }

    /// Advances the manual clock, or sleeps if there is none.
    pub(crate) async fn advance(&self, ticks: u32) {
        match &self.clock {
            Some(clock) => clock.advance(self.ticks(ticks)),
            None => tokio::time::sleep(self.ticks(ticks) + Duration::from_millis(5)).await,
        }
    }

    /// Spawns `count` tasks, numbered from 0, and returns their results in that order.
    pub(crate) async fn concurrently<T, F>(&self, count: u32, task: impl Fn(Bench, u32) -> F) -> Result<Vec<T>>
    where
        T: Send + 'static,
        F: Future<Output = Result<T>> + Send + 'static,
    {
        let tasks: Vec<_> = (0..count).map(|number| tokio::spawn(task(self.clone(), number))).collect();
        let mut results = Vec::new();
        for task in tasks {
            results.push(task.await.map_err(|error| StoreError::Unavailable(error.to_string()))??);
        }
        Ok(results)
    }
}

// Writes.
impl Bench {
    pub(crate) async fn commit(&self, writes: Vec<Write>) -> Lines {
        Ok(self.store.commit(writes).await?.iter().map(format::written).collect())
    }

    async fn write(&self, write: Write) -> Result<String> {
        Ok(self.commit(vec![write]).await?.concat())
    }

    /// Commits each write separately, in order.
    pub(crate) async fn write_each(&self, writes: impl IntoIterator<Item = Write>) -> Lines {
        let mut results = Vec::new();
        for write in writes {
            results.push(self.write(write).await?);
        }
        Ok(results)
    }

    pub(crate) async fn create(&self, new: NewRun) -> Result<String> {
        self.write(Write::Create(new)).await
    }

    pub(crate) async fn append(&self, append: Append) -> Result<String> {
        self.write(Write::Append(append)).await
    }

    pub(crate) async fn post(&self, post: InboxPost) -> Result<String> {
        self.write(Write::Post(post)).await
    }

    pub(crate) async fn cancel(&self, run: RunId) -> Result<String> {
        self.post(post(run, InboxKind::Cancel)).await
    }

    /// Commits a write and returns the time that the store gave it, or -1 if it was not accepted.
    pub(crate) async fn write_time(&self, write: Write) -> Result<Timestamp> {
        Ok(match self.store.commit(vec![write]).await?.pop() {
            Some(Ok(Written::Created { at } | Written::Appended { at, .. } | Written::Posted { at, .. })) => at,
            _ => Timestamp(-1),
        })
    }

    pub(crate) async fn claim(&self, worker: &str, limit: u32) -> Result<Vec<Claimed>> {
        self.claim_for(worker, limit, LEASE).await
    }

    pub(crate) async fn claim_for(&self, worker: &str, limit: u32, ticks: u32) -> Result<Vec<Claimed>> {
        self.store.claim(Claim::new(worker_id(worker), self.ticks(ticks), limit, vec![definition()])).await
    }

    /// Claims all due runs, and returns their keys and fences.
    pub(crate) async fn claim_all(&self, worker: &str) -> Result<String> {
        let claimed = self.claim(worker, 100).await?;
        let runs = join(claimed.iter().map(|Claimed { row, .. }| format!("{} fence {}", row.key, row.fence)), ", ");
        Ok(if claimed.is_empty() { "nothing claimed".to_owned() } else { format!("claimed {runs}") })
    }

    /// Like [`Bench::claim_all`], after `ticks` have passed.
    pub(crate) async fn wait_and_claim(&self, ticks: u32, worker: &str) -> Result<String> {
        self.advance(ticks).await;
        self.claim_all(worker).await
    }

    /// Quarantines a run, and makes it due again after `ticks`.
    pub(crate) async fn quarantine(
        &self,
        run: RunId,
        fence: Option<u64>,
        reason: Reason,
        cause: &str,
        ticks: u32,
    ) -> Result<String> {
        let request = QuarantineRequest { run, fence, reason, cause: cause.to_owned() };
        let result = self.store.quarantine(request, self.ticks(ticks)).await?;
        Ok(result.map_or_else(|refused| format::refusal(&refused), |()| "quarantined".to_owned()))
    }

    pub(crate) async fn decide_quarantine(&self, run: RunId, choice: QuarantineDecision, note: &str) -> Result<String> {
        self.post(InboxPost { note: note.to_owned(), ..post(run, InboxKind::Aside(choice)) }).await
    }

    pub(crate) async fn act(&self, change: Change, record: AuditRecord) -> Result<String> {
        Ok(format::changed(&self.operators()?.act(change, record).await?))
    }
}

// Runs in typical states.
impl Bench {
    pub(crate) fn new_leased(&self, key: &str, worker: &str, ticks: u32) -> NewRun {
        NewRun { claim: Some((worker_id(worker), self.ticks(ticks))), ..new_run(key) }
    }

    /// Like [`Bench::create`], but returns the run's ID.
    pub(crate) async fn insert(&self, new: NewRun) -> Result<RunId> {
        let run = new.run;
        self.create(new).await.map(|_| run)
    }

    /// Creates runs one tick apart, so that each has a later creation time and due time than the previous one.
    pub(crate) async fn create_in_order(&self, runs: impl IntoIterator<Item = NewRun>) -> Result<()> {
        for new in runs {
            self.create(new).await?;
            self.advance(1).await;
        }
        Ok(())
    }

    /// Creates a run of length 1 that `worker` holds under fence 1.
    pub(crate) async fn leased(&self, key: &str, worker: &str) -> Result<RunId> {
        self.leased_for(key, worker, LEASE).await
    }

    pub(crate) async fn leased_for(&self, key: &str, worker: &str, ticks: u32) -> Result<RunId> {
        self.insert(self.new_leased(key, worker, ticks)).await
    }

    /// Creates a run of length 2 that has no lease and waits for an inbox item.
    pub(crate) async fn suspended(&self, key: &str) -> Result<RunId> {
        let run = self.leased(key, "w0").await?;
        self.append(Append { head: head_in(State::Waiting), ..release(run, Due::Never) }).await.map(|_| run)
    }

    /// Creates a completed run of length 2.
    pub(crate) async fn ended(&self, key: &str) -> Result<RunId> {
        let run = self.leased(key, "w0").await?;
        self.append(transition(run, State::Completed)).await.map(|_| run)
    }

    /// Creates a run of length 2 that has passed its pivot.
    pub(crate) async fn past_pivot(&self, key: &str, state: State) -> Result<RunId> {
        let (run, head) = (self.leased(key, "w1").await?, RunSummary { past_pivot: true, ..head_in(state) });
        self.append(Append { head, ..append(run, 1) }).await.map(|_| run)
    }

    /// Creates a leased run of length 2 with these reviews open.
    pub(crate) async fn with_reviews(&self, key: &str, numbers: &[u32]) -> Result<RunId> {
        let run = self.leased(key, "w1").await?;
        let reviews = numbers.iter().copied().map(review_opening).collect();
        self.append(Append { reviews, ..append(run, 1) }).await.map(|_| run)
    }
}

// Reads.
impl Bench {
    pub(crate) async fn summary(&self, run: RunId) -> Result<String> {
        let now = self.store.now().await?;
        Ok(self.store.run(run).await?.map_or_else(|| "no run".to_owned(), |row| format::summary(&row, now)))
    }

    pub(crate) async fn due(&self, run: RunId) -> Result<Option<Timestamp>> {
        Ok(self.store.run(run).await?.and_then(|row| row.due))
    }

    /// Returns the keys of the matching runs, newest first.
    pub(crate) async fn keys(&self, filter: RunFilter) -> Result<String> {
        Ok(format::keys(&self.store.list(filter, Page::first(100)).await?))
    }

    pub(crate) async fn run_count(&self) -> Result<String> {
        Ok(format!("{} runs", self.store.list(RunFilter::default(), Page::first(100)).await?.len()))
    }

    /// Returns the sequence numbers of a page of the run's journal.
    pub(crate) async fn sequences(&self, run: RunId, after: u64, limit: u32) -> Result<String> {
        Ok(join(self.store.journal(run, after, limit).await?.iter().map(|entry| entry.sequence), " "))
    }

    pub(crate) async fn item_numbers(&self, run: RunId, after: u64, limit: u32) -> Result<String> {
        Ok(join(self.store.inbox(run, after, limit).await?.iter().map(|item| item.number), " "))
    }

    pub(crate) async fn item_count(&self, run: RunId) -> Result<String> {
        Ok(format!("{} items", self.store.inbox(run, 0, 100).await?.len()))
    }

    /// Describes all reviews, open and settled.
    pub(crate) async fn reviews(&self) -> Result<String> {
        Ok(join(self.store.reviews(false, Page::first(9)).await?.iter().map(format::review), "; "))
    }

    /// Returns the newest open review.
    pub(crate) async fn open_review(&self) -> Result<Option<ReviewRow>> {
        Ok(self.store.reviews(true, Page::first(9)).await?.pop())
    }
}
