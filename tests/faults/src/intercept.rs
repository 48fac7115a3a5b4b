//! A store with something before it: tests hold it up, cut it off, change what it is given or what it answers. Decides
//! nothing of its own: whatever is not overridden goes through.

use saga_core::store::{
    Claim, ClaimFigures, Claimed, DefinitionRow, Health, InboxItem, Lease, Notice, Page, QuarantineRequest,
    Quarantined, Refused, RegisterStore, ReviewRow, RunFilter, RunRow, Store, StoreError, StoreFuture, StoredEntry,
    WorkerId, WorkerRow, Write, Written,
};
use saga_core::{RunId, Timestamp};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

/// The answers to the writes of a commit.
pub type CommitFuture<'a> = StoreFuture<'a, Vec<Result<Written, Refused>>>;

/// What stands before a store.
pub trait Interceptor: Send + Sync + 'static {
    /// Called before each request, with its name; an error is answered in its place.
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        let _ = name;
        Box::pin(std::future::ready(Ok(())))
    }

    /// A commit.
    fn commit<'a>(&'a self, store: &'a dyn Store, writes: Vec<Write>) -> CommitFuture<'a> {
        store.commit(writes)
    }

    /// Whether the store offers its registers. A third-party store may have none.
    fn has_registers(&self) -> bool {
        true
    }

    /// A swap of a register.
    fn swap<'a>(
        &'a self,
        registers: &'a dyn RegisterStore,
        name: &str,
        expected: Option<String>,
        value: Option<String>,
    ) -> StoreFuture<'a, bool> {
        registers.swap_register(name, expected, value)
    }

    /// What was read of a journal.
    fn journal(&self, run: RunId, limit: u32, entries: Vec<StoredEntry>) -> Vec<StoredEntry> {
        let _ = (run, limit);
        entries
    }

    /// What was read of a head.
    fn head(&self, row: Option<RunRow>) -> Option<RunRow> {
        row
    }
}

/// A store with something before it.
pub struct InterceptedStore {
    store: Arc<dyn Store>,
    interceptor: Arc<dyn Interceptor>,
}

impl std::fmt::Debug for InterceptedStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("InterceptedStore").finish_non_exhaustive()
    }
}

impl InterceptedStore {
    /// This store with this before it.
    pub fn new(store: Arc<dyn Store>, interceptor: Arc<dyn Interceptor>) -> InterceptedStore {
        InterceptedStore { store, interceptor }
    }

    fn through<'a, T: Send + 'a>(
        &'a self,
        name: &'static str,
        ask: impl FnOnce(&'a dyn Store) -> StoreFuture<'a, T> + Send + 'a,
    ) -> StoreFuture<'a, T> {
        Box::pin(async move {
            self.interceptor.request(name).await?;
            ask(&*self.store).await
        })
    }
}

impl Store for InterceptedStore {
    fn deduplication(&self) -> Option<&dyn saga_core::store::DeduplicationStore> {
        self.store.deduplication()
    }
    fn registers(&self) -> Option<&dyn RegisterStore> {
        self.store.registers().filter(|_| self.interceptor.has_registers()).and(Some(self))
    }

    fn now(&self) -> StoreFuture<'_, Timestamp> {
        self.through("now", |store| store.now())
    }
    fn commit(&self, writes: Vec<Write>) -> StoreFuture<'_, Vec<Result<Written, Refused>>> {
        self.through("commit", move |store| self.interceptor.commit(store, writes))
    }
    fn claim(&self, claim: Claim) -> StoreFuture<'_, Vec<Claimed>> {
        self.through("claim", move |store| store.claim(claim))
    }
    fn changed(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        self.store.changed()
    }
    fn renew(&self, worker: &WorkerId, lease: Duration) -> StoreFuture<'_, Vec<Lease>> {
        let worker = worker.clone();
        Box::pin(async move {
            self.interceptor.request("renew").await?;
            self.store.renew(&worker, lease).await
        })
    }
    fn journal(&self, run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<StoredEntry>> {
        let asked = self.through("journal", move |store| store.journal(run, after, limit));
        Box::pin(async move { Ok(self.interceptor.journal(run, limit, asked.await?)) })
    }
    fn inbox(&self, run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<InboxItem>> {
        self.through("inbox", move |store| store.inbox(run, after, limit))
    }
    fn run(&self, run: RunId) -> StoreFuture<'_, Option<RunRow>> {
        let asked = self.through("run", move |store| store.run(run));
        Box::pin(async move { Ok(self.interceptor.head(asked.await?)) })
    }
    fn find(&self, tenant: &str, key: &str) -> StoreFuture<'_, Option<RunRow>> {
        let (tenant, key) = (tenant.to_owned(), key.to_owned());
        Box::pin(async move {
            self.interceptor.request("find").await?;
            Ok(self.interceptor.head(self.store.find(&tenant, &key).await?))
        })
    }
    fn list(&self, filter: RunFilter, page: Page) -> StoreFuture<'_, Vec<RunRow>> {
        self.through("list", move |store| store.list(filter, page))
    }
    fn reviews(&self, only_open: bool, page: Page) -> StoreFuture<'_, Vec<ReviewRow>> {
        self.through("reviews", move |store| store.reviews(only_open, page))
    }
    fn quarantine(&self, aside: QuarantineRequest, retry_in: Duration) -> StoreFuture<'_, Result<(), Refused>> {
        self.through("quarantine", move |store| store.quarantine(aside, retry_in))
    }
    fn notices(&self, wait: Duration, limit: u32) -> StoreFuture<'_, Vec<Notice>> {
        self.through("notices", move |store| store.notices(wait, limit))
    }
    fn notified(&self, notice: &Notice) -> StoreFuture<'_, ()> {
        let notice = notice.clone();
        Box::pin(async move {
            self.interceptor.request("notified").await?;
            self.store.notified(&notice).await
        })
    }
    fn sweep(&self, grace: Duration, limit: u32) -> StoreFuture<'_, Vec<RunId>> {
        self.through("sweep", move |store| store.sweep(grace, limit))
    }
    fn quarantined(&self, page: Page) -> StoreFuture<'_, Vec<Quarantined>> {
        self.through("quarantined", move |store| store.quarantined(page))
    }
    fn enroll(&self, worker: &WorkerId, definitions: Vec<DefinitionRow>, lease: Duration) -> StoreFuture<'_, Vec<u64>> {
        let worker = worker.clone();
        Box::pin(async move {
            self.interceptor.request("enroll").await?;
            self.store.enroll(&worker, definitions, lease).await
        })
    }
    fn report(&self, worker: &WorkerId, claims: ClaimFigures) -> StoreFuture<'_, ()> {
        let worker = worker.clone();
        Box::pin(async move {
            self.interceptor.request("report").await?;
            self.store.report(&worker, claims).await
        })
    }
    fn leave(&self, worker: &WorkerId) -> StoreFuture<'_, ()> {
        let worker = worker.clone();
        Box::pin(async move {
            self.interceptor.request("leave").await?;
            self.store.leave(&worker).await
        })
    }
    fn workers(&self) -> StoreFuture<'_, Vec<WorkerRow>> {
        self.through("workers", |store| store.workers())
    }
    fn health(&self) -> StoreFuture<'_, Health> {
        self.through("health", |store| store.health())
    }
}

impl RegisterStore for InterceptedStore {
    fn registers_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<(String, String)>> {
        let Some(registers) = self.store.registers() else { return Box::pin(async { cut_off() }) };
        registers.registers_from(from, limit)
    }

    fn swap_register(&self, name: &str, expected: Option<String>, value: Option<String>) -> StoreFuture<'_, bool> {
        let Some(registers) = self.store.registers() else { return Box::pin(async { cut_off() }) };
        self.interceptor.swap(registers, name, expected, value)
    }
}

/// The answer of a store that cannot be reached.
///
/// # Errors
/// Always.
pub fn cut_off<T>() -> Result<T, StoreError> {
    Err(StoreError::Unavailable("cut off, as told".to_owned()))
}
