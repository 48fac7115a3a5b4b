//! A store wrapper that lets tests delay or fail requests, and change their arguments or results.

mod operations;
mod operators;

use saga_core::store::backend::KeyRegisters;
use saga_core::store::backend::{Operation, OperationStore, Outcome};
use saga_core::store::{
    Append, Capability, Claim, ClaimFigures, Claimed, DeduplicationStore, DefinitionRow, Health, InboxItem, Lease,
    NewRun, Notice, OpenRuns, Page, PausedRow, QuarantineRequest, Quarantined, Refused, RegisterStore, ReviewRow,
    RunFilter, RunIdPattern, RunQuery, RunRow, RunUpdates, ScheduleStore, Store, StoreError, StoreFuture, StoredEntry,
    WorkerId, WorkerRow, Write, Written,
};
use saga_core::{RunId, Timestamp};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

/// The results of the writes of a commit.
pub type CommitFuture<'a> = StoreFuture<'a, Vec<Result<Written, Refused>>>;

/// The hooks of an [`InterceptedStore`]. The defaults change nothing.
pub trait Interceptor: Send + Sync + 'static {
    /// Runs before each request, with the method's name. An error is returned instead of making the request.
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        let _ = name;
        Box::pin(std::future::ready(Ok(())))
    }

    /// Performs a commit. A write that the hook passes on to `store` keeps the claim or the register change that the
    /// engine has attached to it.
    fn commit<'a>(&'a self, store: &'a dyn Store, writes: Vec<Write>) -> CommitFuture<'a> {
        store.commit(writes)
    }

    /// Returns whether the store offers operations, as every shipped store does. See [`FallbackCommits`].
    fn has_operations(&self) -> bool {
        true
    }

    /// Returns whether the store offers its registers. A third-party store may have none.
    fn has_registers(&self) -> bool {
        true
    }

    /// Returns whether the store offers operator state. Those requests are not intercepted.
    fn has_operator_state(&self) -> bool {
        false
    }

    /// Performs a compare-and-swap on a register.
    fn swap<'a>(
        &'a self,
        registers: &'a dyn RegisterStore,
        name: &str,
        expected: Option<String>,
        value: Option<String>,
    ) -> StoreFuture<'a, bool> {
        registers.swap_register(name, expected, value)
    }

    /// Transforms the entries that were read from a journal.
    fn journal(&self, run: RunId, limit: u32, entries: Vec<StoredEntry>) -> Vec<StoredEntry> {
        let _ = (run, limit);
        entries
    }

    /// Transforms a run summary that was read.
    fn run_summary(&self, row: Option<RunRow>) -> Option<RunRow> {
        row
    }
}

/// Forces the commit path of stores that implement `Store` directly. The engine then claims children and signalled
/// runs, and takes exclusive keys, in separate requests.
#[derive(Debug)]
pub struct FallbackCommits;

impl Interceptor for FallbackCommits {
    fn has_operations(&self) -> bool {
        false
    }
}

/// A store that forwards every method to another one, through an [`Interceptor`].
pub struct InterceptedStore<O = ()> {
    /// The same store, if it was wrapped with [`InterceptedStore::for_operators`].
    operators: O,
    store: Arc<dyn Store>,
    interceptor: Arc<dyn Interceptor>,
}

impl<O> std::fmt::Debug for InterceptedStore<O> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("InterceptedStore").finish_non_exhaustive()
    }
}

impl InterceptedStore {
    /// Wraps a store.
    pub fn new(store: Arc<dyn Store>, interceptor: Arc<dyn Interceptor>) -> InterceptedStore {
        InterceptedStore { operators: (), store, interceptor }
    }
}

impl<O: Send + Sync + 'static> InterceptedStore<O> {
    fn intercept<'a, T: Send + 'a>(
        &'a self,
        name: &'static str,
        call: impl FnOnce(&'a dyn Store) -> StoreFuture<'a, T> + Send + 'a,
    ) -> StoreFuture<'a, T> {
        Box::pin(async move {
            self.interceptor.request(name).await?;
            call(&*self.store).await
        })
    }
}

/// Forwards methods whose arguments can be moved into the future.
macro_rules! forward {
    ($($name:ident($($argument:ident: $type:ty),*) -> $output:ty;)*) => {$(
        fn $name(&self, $($argument: $type),*) -> StoreFuture<'_, $output> {
            self.intercept(stringify!($name), move |store| store.$name($($argument),*))
        }
    )*};
}

/// Forwards methods whose first argument is borrowed.
macro_rules! forward_borrowed {
    ($($name:ident($first:ident: $borrowed:ty $(, $argument:ident: $type:ty)*) -> $output:ty;)*) => {$(
        fn $name(&self, $first: $borrowed, $($argument: $type),*) -> StoreFuture<'_, $output> {
            let $first = $first.clone();
            self.intercept(stringify!($name), move |store| store.$name(&$first, $($argument),*))
        }
    )*};
}

#[deny(clippy::missing_trait_methods, reason = "a default would hide a feature of the wrapped store")]
impl<O: Send + Sync + 'static> Store for InterceptedStore<O> {
    forward! {
        now() -> Timestamp;
        transaction_warning() -> Option<String>;
        begin_again(append: Append, next: NewRun) -> Result<Written, Refused>;
        claim(claim: Claim) -> Vec<Claimed>;
        inbox(run: RunId, after: u64, limit: u32) -> Vec<InboxItem>;
        ended(runs: Vec<RunId>) -> Vec<RunId>;
        has_removed_runs(since: Timestamp) -> bool;
        recent_open_runs(saga: String, from: Timestamp) -> Vec<RunRow>;
        last_entries(runs: Vec<RunId>) -> Vec<(RunId, StoredEntry, Option<String>)>;
        runs_matching(pattern: RunIdPattern) -> Vec<RunId>;
        list(filter: RunFilter, page: Page) -> Vec<RunRow>;
        query_runs(query: RunQuery, page: Page) -> Vec<RunRow>;
        reviews(only_open: bool, page: Page) -> Vec<ReviewRow>;
        ended_reviews(reviews: Vec<(RunId, u32, Timestamp)>) -> Vec<(RunId, u32, Timestamp)>;
        notices(wait: Duration, limit: u32) -> Vec<Notice>;
        quarantine(request: QuarantineRequest, retry_in: Duration) -> Result<(), Refused>;
        sweep(grace: Duration, limit: u32) -> Vec<RunId>;
        quarantined(page: Page) -> Vec<Quarantined>;
        descriptions() -> Vec<saga_core::store::DescriptionRow>;
        describe(descriptions: Vec<(DefinitionRow, String)>) -> ();
        paused() -> Vec<PausedRow>;
        workers() -> Vec<WorkerRow>;
        server_identity() -> Option<String>;
        trouble() -> Option<String>;
        open_runs(due_before: Timestamp) -> Vec<OpenRuns>;
        health() -> Health;
    }

    forward_borrowed! {
        renew(worker: &WorkerId, lease: Duration) -> Vec<Lease>;
        notified(notice: &Notice) -> ();
        remind(notice: &Notice, at: Timestamp) -> ();
        enroll(worker: &WorkerId, definitions: Vec<DefinitionRow>, lease: Duration) -> Vec<u64>;
        leave(worker: &WorkerId) -> ();
        report(worker: &WorkerId, claims: ClaimFigures) -> ();
        described(definition: &DefinitionRow) -> Option<String>;
    }

    fn commit(&self, writes: Vec<Write>) -> CommitFuture<'_> {
        self.intercept("commit", move |store| self.interceptor.commit(store, writes))
    }

    fn journal(&self, run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<StoredEntry>> {
        let entries = self.intercept("journal", move |store| store.journal(run, after, limit));
        Box::pin(async move { Ok(self.interceptor.journal(run, limit, entries.await?)) })
    }

    fn journals(&self, runs: Vec<RunId>, limit: u32) -> StoreFuture<'_, Vec<Vec<StoredEntry>>> {
        Box::pin(async move {
            let journals = self.intercept("journals", |store| store.journals(runs.clone(), limit)).await?;
            Ok(runs.iter().zip(journals).map(|(run, entries)| self.interceptor.journal(*run, limit, entries)).collect())
        })
    }

    fn run(&self, run: RunId) -> StoreFuture<'_, Option<RunRow>> {
        let row = self.intercept("run", move |store| store.run(run));
        Box::pin(async move { Ok(self.interceptor.run_summary(row.await?)) })
    }

    fn runs_by_id(&self, runs: Vec<RunId>) -> StoreFuture<'_, Vec<RunRow>> {
        let rows = self.intercept("runs_by_id", move |store| store.runs_by_id(runs));
        Box::pin(async move {
            Ok(rows.await?.into_iter().filter_map(|row| self.interceptor.run_summary(Some(row))).collect())
        })
    }

    fn find(&self, tenant: &str, key: &str) -> StoreFuture<'_, Option<RunRow>> {
        let (tenant, key) = (tenant.to_owned(), key.to_owned());
        let row = self.intercept("find", move |store| store.find(&tenant, &key));
        Box::pin(async move { Ok(self.interceptor.run_summary(row.await?)) })
    }

    fn operations(&self) -> Option<&dyn OperationStore> {
        self.store.operations().filter(|_| self.interceptor.has_operations()).and(Some(self))
    }

    fn changed(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        self.store.changed()
    }

    fn news(&self) -> Option<RunUpdates> {
        self.store.news()
    }

    fn schedules(&self) -> Option<&dyn ScheduleStore> {
        self.store.schedules()
    }

    fn key_registers<'a>(&'a self, tenant: &'a str, key: &'a str) -> StoreFuture<'a, KeyRegisters> {
        self.store.key_registers(tenant, key)
    }

    fn takes_over_early(&self) -> bool {
        self.store.takes_over_early()
    }

    fn has_one_writer(&self) -> bool {
        self.store.has_one_writer()
    }

    fn registers(&self) -> Option<&dyn RegisterStore> {
        self.store.registers().filter(|_| self.interceptor.has_registers()).and(Some(self))
    }

    fn deduplication(&self) -> Option<&dyn DeduplicationStore> {
        self.store.deduplication()
    }

    fn supports(&self, capability: Capability) -> StoreFuture<'_, bool> {
        match capability {
            Capability::Registers => Box::pin(std::future::ready(Ok(self.registers().is_some()))),
            capability => self.store.supports(capability),
        }
    }

    fn shards(&self) -> Vec<&dyn Store> {
        self.store.shards()
    }

    fn shard_of_tenant(&self, tenant: &str) -> Option<&dyn Store> {
        self.store.shard_of_tenant(tenant)
    }
}

impl<O: Send + Sync + 'static> OperationStore for InterceptedStore<O> {
    fn commit_operations(&self, operations: Vec<Operation>) -> StoreFuture<'_, Vec<Result<Outcome, Refused>>> {
        self.intercept("commit", |_| Box::pin(operations::commit(self.store.clone(), &*self.interceptor, operations)))
    }
}

impl<O: Send + Sync + 'static> RegisterStore for InterceptedStore<O> {
    fn registers_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<(String, String)>> {
        let Some(registers) = self.store.registers() else { return Box::pin(async { unavailable() }) };
        registers.registers_from(from, limit)
    }

    fn swap_register(&self, name: &str, expected: Option<String>, value: Option<String>) -> StoreFuture<'_, bool> {
        let Some(registers) = self.store.registers() else { return Box::pin(async { unavailable() }) };
        self.interceptor.swap(registers, name, expected, value)
    }
}

/// Returns the error of a store that cannot be reached.
///
/// # Errors
/// Always fails.
pub fn unavailable<T>() -> Result<T, StoreError> {
    Err(StoreError::Unavailable("simulated outage".to_owned()))
}
