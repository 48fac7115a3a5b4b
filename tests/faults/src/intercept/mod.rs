//! A store wrapper that lets tests delay or fail requests, and change their arguments or results.

mod operations;
mod operators;

use saga_core::store::backend::signatures::*;
use saga_core::store::backend::{Operation, Outcome};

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

    /// Runs before each read of registers, which [`Interceptor::request`] does not see.
    fn register_read(&self) -> StoreFuture<'_, ()> {
        Box::pin(std::future::ready(Ok(())))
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

wrap_store!(
    #[policies(
        through(intercept):
            now, transaction_warning, begin_again, claim, inbox, ended, has_removed_runs, recent_open_runs,
            last_entries, runs_matching, list, query_runs, reviews, ended_reviews, notices, quarantine, sweep,
            quarantined, descriptions, describe, paused, workers, server_identity, trouble, open_runs, health,
            renew, notified, remind, enroll, leave, report, described, is_review_taken, post_if_unchanged;
        forward(store):
            changed, news, schedules, key_registers, takes_over_early, has_one_writer, deduplication, shards,
            shard_of_tenant;
    )]
    impl<O: Send + Sync + 'static> Store for InterceptedStore<O> {
        fn claim_with_entries(&self, claim: Claim) -> StoreFuture<'_, ClaimedRuns> {
            self.intercept("claim", move |store| store.claim_with_entries(claim))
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
                Ok(runs
                    .iter()
                    .zip(journals)
                    .map(|(run, entries)| self.interceptor.journal(*run, limit, entries))
                    .collect())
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
            let tenant = tenant.to_owned();
            let key = key.to_owned();
            let row = self.intercept("find", move |store| store.find(&tenant, &key));
            Box::pin(async move { Ok(self.interceptor.run_summary(row.await?)) })
        }

        fn operations(&self) -> Option<&dyn OperationStore> {
            if self.store.operations().is_some() && self.interceptor.has_operations() { Some(self) } else { None }
        }

        fn registers(&self) -> Option<&dyn RegisterStore> {
            if self.store.registers().is_some() && self.interceptor.has_registers() { Some(self) } else { None }
        }

        fn supports(&self, capability: Capability) -> StoreFuture<'_, bool> {
            match capability {
                Capability::Registers => Box::pin(std::future::ready(Ok(self.registers().is_some()))),
                capability => self.store.supports(capability),
            }
        }
    }
);

impl<O: Send + Sync + 'static> OperationStore for InterceptedStore<O> {
    fn commit_operations(&self, operations: Vec<Operation>) -> StoreFuture<'_, Vec<Result<Outcome, Refused>>> {
        self.intercept("commit", |_| Box::pin(operations::commit(self.store.clone(), &*self.interceptor, operations)))
    }
}

impl<O: Send + Sync + 'static> RegisterStore for InterceptedStore<O> {
    fn registers_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<(String, String)>> {
        let Some(registers) = self.store.registers() else { return Box::pin(async { unavailable() }) };
        let from = from.to_owned();
        Box::pin(async move {
            self.interceptor.register_read().await?;
            registers.registers_from(&from, limit).await
        })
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
