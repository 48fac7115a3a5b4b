//! Runs the simulator on a real database.
//!
//! Virtual time advances whenever the simulator's runtime is idle, and choice points are numbered in the order in which
//! they occur. The database must therefore appear to respond instantly, like the memory store. Each request sets the
//! database's clock, runs on another runtime, and blocks the simulator's thread until it completes.

use saga_model::decide::State;
use saga_model::run::{RunId, Timestamp};
use saga_store::audit::{AuditEntry, AuditFilter, AuditRecord, Changed};
use saga_store::backend::{Operation, OperationStore, Outcome};
use saga_store::{
    Append, BatchRow, Capability, Change, Claim, ClaimFigures, Claimed, Clock, DeduplicationStore, DefinitionRow,
    DescriptionRow, Health, InboxItem, Lease, ListedReview, ManualClock, MessageAction, NewRun, Notice,
    OperatorStateStore, OperatorStore, Page, PausedRow, QuarantineRequest, Quarantined, Refused, RegisterStore,
    ReviewChange, ReviewFilter, ReviewRow, RunFilter, RunQuery, RunRow, ScheduleRow, ScheduleStore, ScheduleWrite,
    StateChange, Store, StoreError, StoreFuture, StoredEntry, UndeliveredRow, VirtualClock, WorkerId, WorkerRow, Write,
    Written,
};
use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use uuid::Uuid;

type Open = Box<dyn Fn(ManualClock) -> StoreFuture<'static, Arc<dyn OperatorStore>> + Send + Sync>;

pub(crate) struct OtherStore {
    pub(crate) runtime: Handle,
    pub(crate) open: Open,
}

impl OtherStore {
    pub(crate) fn open(&self, time: VirtualClock) -> Result<Arc<dyn OperatorStore>, StoreError> {
        let clock = ManualClock::at(time.reading());
        let store = wait_for(&self.runtime, (self.open)(clock.clone()))?;
        Ok(Arc::new(Blocking { store: Some(store), runtime: self.runtime.clone(), time, clock }))
    }
}

fn wait_for<T: Send + 'static>(
    runtime: &Handle,
    request: impl Future<Output = Result<T, StoreError>> + Send + 'static,
) -> Result<T, StoreError> {
    let (sender, mut output) = tokio::sync::oneshot::channel();
    run_to_end(runtime, Box::pin(async move { drop(sender.send(request.await)) }));
    output
        .try_recv()
        .map_err(|_| StoreError::Unavailable("the store panicked, or its runtime has stopped".to_owned()))?
}

/// Blocks until the task has ended or is dropped. Not generic, so that the task and the channel are compiled once.
fn run_to_end(runtime: &Handle, task: Pin<Box<dyn Future<Output = ()> + Send>>) {
    let (is_running, ended) = std::sync::mpsc::channel::<Infallible>();
    runtime.spawn(async move {
        task.await;
        drop(is_running);
    });
    let Err(_disconnected) = ended.recv();
}

struct Blocking {
    /// `None` only during `drop`.
    store: Option<Arc<dyn OperatorStore>>,
    runtime: Handle,
    time: VirtualClock,
    clock: ManualClock,
}

impl Blocking {
    fn call<T: Send + 'static, F: Future<Output = Result<T, StoreError>> + Send + 'static>(
        &self,
        request: impl FnOnce(Arc<dyn OperatorStore>) -> F,
    ) -> StoreFuture<'_, T> {
        self.clock.set(self.time.reading());
        let store = self.store.clone().ok_or_else(|| missing("connection"));
        Box::pin(std::future::ready(store.and_then(|store| wait_for(&self.runtime, request(store)))))
    }
}

impl Drop for Blocking {
    fn drop(&mut self) {
        // A pool closes its connections on the runtime that drops it.
        let store = self.store.take();
        self.runtime.spawn(async move { drop(store) });
    }
}

fn missing(part: &str) -> StoreError {
    StoreError::Unavailable(format!("the store has no {part}"))
}

/// Forwards methods to the store. The first form takes borrowed arguments, and optionally the accessor of a sub-store
/// in brackets.
macro_rules! blocking {
    ($([$part:ident])? $name:ident($($argument:ident: $type:ty),*) -> $output:ty, $forwarded:tt) => {
        fn $name(&self, $($argument: $type),*) -> StoreFuture<'_, $output> {
            $(let $argument = $argument.to_owned();)*
            self.call(move |store| async move {
                $(let store = store.$part().ok_or_else(|| missing(stringify!($part)))?;)?
                store.$name $forwarded.await
            })
        }
    };
    ($($name:ident($($argument:ident: $type:ty),*) -> $output:ty;)*) => {$(
        fn $name(&self, $($argument: $type),*) -> StoreFuture<'_, $output> {
            self.call(move |store| async move { store.$name($($argument),*).await })
        }
    )*};
}

/// Forwards all methods that a simulation needs. `changed` and `news` would fire in real time and make schedules
/// nondeterministic. Simulations use neither step transactions nor shards, and model early takeovers themselves.
impl Store for Blocking {
    blocking! {
        now() -> Timestamp;
        commit(writes: Vec<Write>) -> Vec<Result<Written, Refused>>;
        begin_again(append: Append, next: NewRun) -> Result<Written, Refused>;
        journal(run: RunId, after: u64, limit: u32) -> Vec<StoredEntry>;
        inbox(run: RunId, after: u64, limit: u32) -> Vec<InboxItem>;
        run(run: RunId) -> Option<RunRow>;
        ended(runs: Vec<RunId>) -> Vec<RunId>;
        has_removed_runs(since: Timestamp) -> bool;
        recent_open_runs(saga: String, from: Timestamp) -> Vec<RunRow>;
        runs_matching(pattern: saga_store::RunIdPattern) -> Vec<RunId>;
        list(filter: RunFilter, page: Page) -> Vec<RunRow>;
        reviews(only_open: bool, page: Page) -> Vec<ReviewRow>;
        notices(wait: Duration, limit: u32) -> Vec<Notice>;
        quarantine(request: QuarantineRequest, retry_in: Duration) -> Result<(), Refused>;
        sweep(grace: Duration, limit: u32) -> Vec<RunId>;
        quarantined(page: Page) -> Vec<Quarantined>;
        descriptions() -> Vec<DescriptionRow>;
        describe(descriptions: Vec<(DefinitionRow, String)>) -> ();
        paused() -> Vec<PausedRow>;
        workers() -> Vec<WorkerRow>;
        health() -> Health;
        journals(runs: Vec<RunId>, limit: u32) -> Vec<Vec<StoredEntry>>;
        query_runs(query: RunQuery, page: Page) -> Vec<RunRow>;
        ended_reviews(reviews: Vec<(RunId, u32, Timestamp)>) -> Vec<(RunId, u32, Timestamp)>;
        trouble() -> Option<String>;
        supports(capability: Capability) -> bool;
    }
    blocking!(renew(worker: &WorkerId, lease: Duration) -> Vec<Lease>, (&worker, lease));
    blocking!(find(tenant: &str, key: &str) -> Option<RunRow>, (&tenant, &key));
    blocking!(notified(notice: &Notice) -> (), (&notice));
    blocking!(enroll(worker: &WorkerId, sagas: Vec<DefinitionRow>, lease: Duration) -> Vec<u64>, (&worker, sagas, lease));
    blocking!(leave(worker: &WorkerId) -> (), (&worker));
    blocking!(described(definition: &DefinitionRow) -> Option<String>, (&definition));
    blocking!(remind(notice: &Notice, at: Timestamp) -> (), (&notice, at));
    blocking!(report(worker: &WorkerId, claims: ClaimFigures) -> (), (&worker, claims));

    fn claim(&self, claim: Claim) -> StoreFuture<'_, Vec<Claimed>> {
        self.call(move |store| async move {
            let mut claimed = store.claim(claim).await?;
            // The order of runs with the same due time is unspecified, but the simulator must be deterministic.
            claimed.sort_by_key(|claimed| (claimed.due, claimed.row.run));
            Ok(claimed)
        })
    }

    fn schedules(&self) -> Option<&dyn ScheduleStore> {
        Some(self)
    }

    fn deduplication(&self) -> Option<&dyn DeduplicationStore> {
        Some(self)
    }

    fn operations(&self) -> Option<&dyn OperationStore> {
        self.store.as_ref()?.operations().and(Some(self))
    }

    fn registers(&self) -> Option<&dyn RegisterStore> {
        self.store.as_ref()?.registers().and(Some(self))
    }
}

impl OperatorStore for Blocking {
    blocking! {
        act(change: Change, record: AuditRecord) -> Result<Changed, Refused>;
        audit(filter: AuditFilter, after: u64, limit: u32) -> Vec<AuditEntry>;
        count(filter: RunFilter) -> Vec<(State, u64)>;
        count_runs(query: RunQuery) -> Vec<(State, u64)>;
        questions(filter: ReviewFilter, page: Page) -> Vec<ListedReview>;
        machines() -> Vec<DescriptionRow>;
        batches(page: Page) -> Vec<BatchRow>;
        removable(runs: Vec<RunId>) -> Vec<RunId>;
        batch(batch: Uuid) -> Option<BatchRow>;
        change_review(run: RunId, change: ReviewChange, record: AuditRecord) -> Result<Changed, Refused>;
        remove(runs: Vec<RunId>, record: AuditRecord) -> Result<Changed, Refused>;
        warnings() -> Vec<String>;
        undelivered_messages(page: Page) -> Vec<UndeliveredRow>;
        undelivered_message(message: Uuid) -> Option<UndeliveredRow>;
        settle_message(message: Uuid, action: MessageAction, record: AuditRecord) -> Result<Changed, Refused>;
    }

    fn operator_state(&self) -> Option<&dyn OperatorStateStore> {
        self.store.as_ref()?.operator_state().and(Some(self))
    }
}

impl OperatorStateStore for Blocking {
    blocking!([operator_state] states_from(from: &str, limit: u32) -> Vec<(String, String)>, (&from, limit));
    blocking!(
        [operator_state] act_with_state(change: Change, state: StateChange, record: AuditRecord) -> Result<Changed, Refused>,
        (change, state, record)
    );
}

impl OperationStore for Blocking {
    blocking!([operations] commit_operations(operations: Vec<Operation>) -> Vec<Result<Outcome, Refused>>, (operations));
}

impl RegisterStore for Blocking {
    blocking!([registers] registers_from(from: &str, limit: u32) -> Vec<(String, String)>, (&from, limit));
    blocking!([registers] swap_register(name: &str, old: Option<String>, new: Option<String>) -> bool, (&name, old, new));
}

impl DeduplicationStore for Blocking {
    blocking!([deduplication] sent_once(run: RunId, once: &str) -> Option<(RunId, InboxItem)>, (run, &once));
}

impl ScheduleStore for Blocking {
    blocking!([schedules] schedules_from(from: &str, limit: u32) -> Vec<ScheduleRow>, (&from, limit));
    blocking!([schedules] write_schedule(write: ScheduleWrite) -> bool, (write));
    blocking!(
        [schedules] due_schedules(sagas: Option<Vec<String>>, at: Timestamp, limit: u32) -> Vec<ScheduleRow>,
        (sagas, at, limit)
    );
}
