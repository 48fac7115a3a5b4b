//! The storage layer of typed-sagas: the store traits, the storage rules and the memory store.
//!
//! A *run* is one execution of a saga. Its *journal* records what has happened, and its *inbox* holds the signals,
//! cancels and decisions that were sent to it. A worker *claims* a due run, and then holds a *lease* on it. Each claim
//! increments the run's *fence*, so the store can refuse an append from a worker that has lost the lease. A *review* is
//! a decision that waits for a person, and a *notice* tells its owner about it.
//!
//! This crate is internal: its API can change in any release. Use `typed-sagas`, which re-exports the stable part.

mod access;
pub mod audit;
pub mod backend;
pub mod blobs;
pub mod breakers;
mod budget;
mod capability;
mod clock;
mod clock_jumps;
mod deduplication;
mod error;
mod export;
mod extras;
mod failures;
mod fairness;
mod gauge_share;
#[doc(hidden)]
pub mod group_commit;
mod item_kind;
mod journals;
pub mod known_server;
pub mod labels;
mod legacy;
mod limit_settings;
pub mod limits;
mod listed_state;
mod memory;
#[doc(hidden)]
pub mod metrics;
mod operator_state;
mod operators;
pub mod outbox;
mod pagination;
pub mod recovery;
pub mod registers;
mod rows;
pub mod rules;
mod run_pages;
mod run_query;
mod schedules;
pub mod start_keys;
mod updates;
pub mod working;
#[doc(hidden)]
pub mod wrappers;
mod writes;

pub use access::Access;
pub use audit::Changed;
pub use budget::{Budget, DueReport};
pub use capability::Capability;
pub use clock::{Clock, ManualClock, SystemClock, VirtualClock, is_time_paused};
pub use clock_jumps::Pace;
pub use deduplication::DeduplicationStore;
pub use error::{Refused, StoreError};
pub use export::ExportedRun;
#[doc(hidden)]
pub use extras::{Delivery, DirectClaim, Extras, RegisterChange};
pub use failures::{FailureReader, FailureScan, RunFailures};
pub use fairness::{TenantLimits, in_turn};
pub use gauge_share::GaugeShare;
pub use journals::{LOAD_BATCH, fold_journal, journals};
pub use labels::{BadLabelFilter, LabelFilter};
pub use limit_settings::LimitSetting;
pub use listed_state::ListedState;
pub use memory::{MemoryBackend, MemoryStore};
pub use operator_state::{OperatorState, StateChange, StoredState, forget_states};
pub use operators::{
    BatchRow, Change, DescriptionRow, ListedReview, MessageAction, MessageContent, NewBatch, OperatorStateStore,
    OperatorStore, PausedRow, ReviewFilter, ReviewQuery, UndeliveredRow, find_reviews,
};
pub use pagination::{after, filtered};
pub use registers::RegisterStore;
pub use rows::{
    ClaimFigures, Claimed, ClaimedRuns, DefinitionRow, Health, InboxItem, Lease, Notice, OpenRuns, Page, Proposal,
    Quarantined, ReviewRow, RunFilter, RunRow, StoredEntry, WorkerId, WorkerRow,
};
pub use run_pages::{RunPages, open_runs_of};
pub use run_query::RunQuery;
pub use saga_model::key::RunIdPattern;
pub use schedules::{ScheduleRow, ScheduleStore, ScheduleWrite};
#[doc(hidden)]
pub use updates::Wakeups;
pub use updates::{Heard, Listener, RunUpdates};
pub use writes::{
    Append, Claim, Due, InboxKind, InboxPost, LeaseAction, NewEntry, NewRun, QuarantineDecision, QuarantineRequest,
    RelatedWrite, ReviewChange, Write, Written,
};

use backend::OperationStore;
use saga_model::decide::State;
use saga_model::run::{RunId, Timestamp};
use std::any::Any;
use std::collections::HashMap;
use std::pin::Pin;
use std::time::Duration;

/// The boxed future that store methods return.
pub type StoreFuture<'a, T> = Pin<Box<dyn Future<Output = Result<T, StoreError>> + Send + 'a>>;

/// A store whose transactions a step can join, so that the step's own writes and the journal entry of its completion
/// are one commit.
///
/// By default, a transaction has the same isolation level as the application's own. It belongs to one attempt, and is
/// rolled back unless it is finished.
///
/// `T` is the transaction type, on which the step runs its statements.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a store with transactions of type `{T}`",
    label = "a `transactional` step uses its engine's store: write `cx: &StepCx<PgStore>, tx: &mut PgTransaction`, or the MySQL or SQLite equivalent",
    note = "with the `Database` of a driver's adapter, declare `transactional(own_connection)`"
)]
pub trait TransactionalStore<T>: Store + Clone {
    /// Returns whether both are handles to the same store. It is not enough that they use the same database server.
    fn is(&self, other: &Self) -> bool;

    /// Begins a transaction for a step whose timeout is `within`. A database server should end the transaction when it
    /// has been idle for longer, so that a lost worker does not keep its locks.
    fn begin(&self, within: Duration) -> StoreFuture<'_, T>;

    /// Like [`TransactionalStore::begin`], but prevents the step from ending the transaction itself, if the database
    /// can enforce that. The engine calls this one.
    fn begin_for_a_step(&self, within: Duration) -> StoreFuture<'_, T> {
        self.begin(within)
    }

    /// Tells the transaction which run's step uses it, so that operators can see where its outbox messages came from.
    fn set_run(&self, transaction: &mut T, run: RunId) {
        let _ = (transaction, run);
    }

    /// Gives the transaction of a step the IDs for its outbox messages. A store without an outbox keeps the default.
    fn set_message_ids(&self, transaction: &mut T, ids: outbox::MessageIds) {
        let _ = (transaction, ids);
    }

    /// Rolls back the transaction of a step that failed.
    ///
    /// # Errors
    /// Fails if the store itself was unavailable, so that the step's statements could not succeed. The engine then
    /// repeats the attempt instead of counting it as the step's failure.
    fn roll_back(&self, transaction: T) -> StoreFuture<'_, ()> {
        drop(transaction);
        Box::pin(std::future::ready(Ok(())))
    }

    /// Applies the append in the transaction, and commits both atomically. Returns [`Refused::Rejected`] if the
    /// database rejects the step's writes, for example because of a deferred constraint. Returns
    /// [`Refused::Conflict`] after a serialization failure or a deadlock, which does not count against the step.
    ///
    /// # Errors
    /// Fails if the outcome of the commit is unknown. The caller finds out by looking for the append's entries in the
    /// journal.
    fn finish(&self, transaction: T, append: Append) -> StoreFuture<'_, Result<Written, Refused>>;
}

/// Storage for runs. The documentation of the module `saga_core::store` states the contract.
///
/// To support another database, implement [`Backend`](backend::Backend), which is much smaller than this trait.
pub trait Store: Any + Send + Sync {
    /// Returns the time on the store's clock.
    fn now(&self) -> StoreFuture<'_, Timestamp>;

    /// Commits writes durably, and returns their results in order. If the store fails part-way, it returns the results
    /// up to that point, and the caller retries the rest.
    ///
    /// An engine has up to two calls in flight, which may commit in either order. Both may affect the same run, as when
    /// one posts to it and the other appends. Two appends to one run are never in flight together.
    ///
    /// # Errors
    /// Fails only if *nothing* was written and no particular write caused the failure; the caller then retries all of
    /// them. A busy database is retried internally, and never causes an error.
    fn commit(&self, writes: Vec<Write>) -> StoreFuture<'_, Vec<Result<Written, Refused>>>;

    /// Returns the store's support for writes with [`Extras`], if any. They only save commits.
    #[doc(hidden)]
    fn operations(&self) -> Option<&dyn OperationStore> {
        None
    }

    /// Atomically ends a turn of an endless saga with `append` and creates the next turn. Returns the result of the
    /// append.
    ///
    /// - `next` takes over the key, regardless of its own `key` field. The ended turn gets [`rules::retired_key`].
    /// - Unconsumed signals move to `next`, with their numbers and times. The inbox of `next` continues the numbering.
    /// - A deduplication ID ([`InboxPost::once`]) applies across all stored turns.
    fn begin_again(&self, append: Append, next: NewRun) -> StoreFuture<'_, Result<Written, Refused>> {
        drop((append, next));
        Box::pin(std::future::ready(Ok(Err(legacy::endless_sagas_unsupported()))))
    }

    /// Posts an item as [`Store::commit`] does, but only if the run still has this [`length`](RunRow::length) and this
    /// [`inbox_last`](RunRow::inbox_last). The check and the post are atomic: see [`rules::Standing::is_unchanged`].
    ///
    /// The handle of a typed state posts its signals and cancels with this method. The default refuses the post.
    fn post_if_unchanged(
        &self,
        post: InboxPost,
        length: u64,
        inbox_last: u64,
    ) -> StoreFuture<'_, Result<Written, Refused>> {
        drop((post, length, inbox_last));
        let why = "this store does not support a state's handle: it must implement `Store::post_if_unchanged`";
        Box::pin(std::future::ready(Ok(Err(Refused::Rejected(why.to_owned())))))
    }

    /// Leases due runs whose definition the worker has, and increments their fences. Tenants are served
    /// [round-robin](in_turn), each in order of due time. [`Claim::limits`] also counts the runs that other workers
    /// hold. The built-in stores first divide a claim among sagas, and prefer started runs: see [`backend::backlog`].
    ///
    /// A run whose lease has expired is due. Ended runs, and runs in review with an empty inbox, are never due.
    fn claim(&self, claim: Claim) -> StoreFuture<'_, Vec<Claimed>>;

    /// Like [`Store::claim`], but may also return the first journal entries of the runs, which saves a round trip.
    #[doc(hidden)]
    fn claim_with_entries(&self, claim: Claim) -> StoreFuture<'_, ClaimedRuns> {
        let claimed = self.claim(claim);
        Box::pin(async move { Ok(claimed.await?.into()) })
    }

    /// Completes when another process may have made runs due since this call, so that an idle worker need not wait for
    /// its next poll.
    ///
    /// This is only a hint: wakeups may be spurious or lost. The default never completes.
    fn changed(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(std::future::pending())
    }

    /// Returns a channel that announces, across processes, each ended turn and each run that [`RunUpdates::among`]
    /// selects. Without a channel, clients that wait for a run poll four times a second.
    fn news(&self) -> Option<RunUpdates> {
        None
    }

    /// Extends all leases of a worker to `lease` from now, in one statement, and keeps the worker listed as live.
    /// Returns the leases that the worker still holds. A lease that is not returned has been lost.
    fn renew(&self, worker: &WorkerId, lease: Duration) -> StoreFuture<'_, Vec<Lease>>;

    /// Returns up to `limit` journal entries with a sequence number above `after`, in order.
    fn journal(&self, run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<StoredEntry>>;

    /// Returns the first `limit` entries of each journal, in the order of `runs`. A worker calls this after claiming
    /// many runs. A store may return fewer journals or none; the rest are then read one by one.
    fn journals(&self, runs: Vec<RunId>, limit: u32) -> StoreFuture<'_, Vec<Vec<StoredEntry>>> {
        let _ = (runs, limit);
        Box::pin(std::future::ready(Ok(Vec::new())))
    }

    /// Returns up to `limit` unconsumed inbox items with a number above `after`, in order.
    fn inbox(&self, run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<InboxItem>>;

    /// Returns the summary of a run, or `None` if it does not exist.
    fn run(&self, run: RunId) -> StoreFuture<'_, Option<RunRow>>;

    /// Returns the summaries of the given runs that exist, in any order. The default reads them one by one.
    #[doc(hidden)]
    fn runs_by_id(&self, runs: Vec<RunId>) -> StoreFuture<'_, Vec<RunRow>> {
        Box::pin(async move {
            let mut rows = Vec::new();
            for run in runs {
                rows.extend(self.run(run).await?);
            }
            Ok(rows)
        })
    }

    /// Returns the given runs that have ended or do not exist. Clients use it to wait for many runs at once.
    fn ended(&self, runs: Vec<RunId>) -> StoreFuture<'_, Vec<RunId>> {
        Box::pin(async move {
            let mut ended = Vec::new();
            for run in runs {
                if self.run(run).await?.is_none_or(|row| row.state.is_terminal()) {
                    ended.push(run);
                }
            }
            Ok(ended)
        })
    }

    /// Returns the open runs of a saga that were created at `from` or later, in any order. The default pages through
    /// [`Store::list`]; a store can do better if `from` is recent.
    #[doc(hidden)]
    fn recent_open_runs(&self, saga: String, from: Timestamp) -> StoreFuture<'_, Vec<RunRow>> {
        Box::pin(async move { open_runs_of(self, saga, Some(from)).await })
    }

    /// Returns whether a purge or an archive may have removed runs at `since` or later.
    #[doc(hidden)]
    fn has_removed_runs(&self, _since: Timestamp) -> StoreFuture<'_, bool> {
        Box::pin(std::future::ready(Ok(true)))
    }

    /// Returns the last journal entry of each run, with the error message of its summary. A client calls this for the
    /// runs that [`Store::ended`] returned. A store may leave runs out; they are then read one by one.
    #[doc(hidden)]
    fn last_entries(&self, runs: Vec<RunId>) -> StoreFuture<'_, Vec<(RunId, StoredEntry, Option<String>)>> {
        drop(runs);
        Box::pin(std::future::ready(Ok(Vec::new())))
    }

    /// Returns the IDs of the stored runs that match the pattern, in any order; almost always one or none. This finds
    /// the run of a step's idempotency key in the [UUID form](saga_model::key::KeyForm::Uuid).
    ///
    /// Read [`RunIdPattern::range`] from the index of run IDs, and keep those that [`RunIdPattern::matches`]. The
    /// default has no index: it lists runs, newest first, until a page has a match.
    fn runs_matching(&self, pattern: RunIdPattern) -> StoreFuture<'_, Vec<RunId>> {
        Box::pin(async move {
            let mut pages = RunPages::new(RunFilter::default());
            loop {
                let rows = pages.next(self).await?;
                let runs: Vec<RunId> = rows.iter().map(|row| row.run).filter(|run| pattern.matches(*run)).collect();
                if rows.is_empty() || !runs.is_empty() {
                    return Ok(runs);
                }
            }
        })
    }

    /// Returns the run with this tenant and key.
    fn find(&self, tenant: &str, key: &str) -> StoreFuture<'_, Option<RunRow>>;

    /// Returns a page of matching runs, newest first. Rows that cannot be decoded are omitted; [`Store::quarantined`]
    /// lists them.
    fn list(&self, filter: RunFilter, page: Page) -> StoreFuture<'_, Vec<RunRow>>;

    /// Returns a page of matching runs, newest first. The offset counts from [`RunQuery::after`], if that is set.
    ///
    /// The default finds that position by bisection over the pages of [`Store::list`], and scans those pages for the
    /// conditions that a [`RunFilter`] cannot express.
    fn query_runs(&self, query: RunQuery, page: Page) -> StoreFuture<'_, Vec<RunRow>> {
        Box::pin(legacy::query_runs(self, query, page))
    }

    /// Returns a page of all reviews, or only of the open ones, oldest first.
    fn reviews(&self, only_open: bool, page: Page) -> StoreFuture<'_, Vec<ReviewRow>>;

    /// Returns the given reviews that are settled, deleted, or replaced by a later one with the same number. Each is
    /// identified by its run, number and opening time. The default reads all reviews of the store.
    fn ended_reviews(&self, reviews: Vec<(RunId, u32, Timestamp)>) -> StoreFuture<'_, Vec<(RunId, u32, Timestamp)>> {
        Box::pin(async move {
            let mut unseen = reviews;
            let mut ended = Vec::new();
            let mut page = Page::first(limits::LONGEST_BATCH);
            while !unseen.is_empty() {
                let rows = self.reviews(false, page).await?;
                if rows.is_empty() {
                    break;
                }
                page.skip += rows.len() as u64;
                for row in rows {
                    let is_this_row =
                        |(run, review, _): &mut (RunId, u32, Timestamp)| *run == row.run && *review == row.review;
                    for (run, review, opened) in unseen.extract_if(.., is_this_row) {
                        let is_replaced = opened != row.opened;
                        if row.settled.is_some() || is_replaced {
                            ended.push((run, review, opened));
                        }
                    }
                }
            }
            // Pages shift when runs are removed, so a review that was not seen may still be open.
            for (run, review, opened) in unseen {
                if self.run(run).await?.is_none() {
                    ended.push((run, review, opened));
                }
            }
            Ok(ended)
        })
    }

    /// Returns whether a person has taken an open review: it has an assignee or a proposal. A run does not close such
    /// a review by itself. By default every review counts as taken, and waits for a decision.
    fn is_review_taken(&self, _run: RunId, _review: u32) -> StoreFuture<'_, bool> {
        Box::pin(std::future::ready(Ok(true)))
    }

    /// Takes up to `limit` due notices for the owners of open reviews, longest due first. Concurrent callers get
    /// different notices.
    ///
    /// A notice is due when its review is opened or escalated. The caller may crash before sending it, so the notice
    /// becomes due again at [`rules::notify_again`] unless [`Store::notified`] is called. `wait` is the first backoff.
    fn notices(&self, wait: Duration, limit: u32) -> StoreFuture<'_, Vec<Notice>>;

    /// Records that a notice was delivered. Does nothing if the review has since been reopened or has changed owner,
    /// because a new notice is then needed.
    fn notified(&self, notice: &Notice) -> StoreFuture<'_, ()>;

    /// Like [`Store::notified`], but schedules another notice for `at`, with a fresh attempt count. If two workers
    /// report the same notice, the later call wins, even after `notified`. The default sends no reminders.
    fn remind(&self, notice: &Notice, at: Timestamp) -> StoreFuture<'_, ()> {
        let _ = at;
        self.notified(notice)
    }

    /// Quarantines a run that cannot be decoded or does not match its code.
    ///
    /// The run keeps its state and loses its lease. The quarantine review (number 0) is opened with the given reason,
    /// for the owner that the run was created with. If that review is already open, it keeps its age and its owner. The
    /// run becomes due again after `retry_in`, in case it has been repaired; the next append that [makes
    /// progress](rules::is_progress) settles the review.
    ///
    /// Like an append, this is refused if the run has ended or the fence is stale.
    fn quarantine(&self, request: QuarantineRequest, retry_in: Duration) -> StoreFuture<'_, Result<(), Refused>>;

    /// Quarantines up to `limit` runs as `DefinitionMissing`, and returns them, longest due first. A run qualifies if
    /// it has been due for `grace`, and no live worker had its definition during that time.
    ///
    /// The runs stay due, so a worker with the definition claims them immediately. Any worker may call this at any
    /// time: runs that are already quarantined are skipped.
    fn sweep(&self, grace: Duration, limit: u32) -> StoreFuture<'_, Vec<RunId>>;

    /// Returns a page of the quarantined runs, including runs whose row cannot be decoded.
    fn quarantined(&self, page: Page) -> StoreFuture<'_, Vec<Quarantined>>;

    /// Registers a worker and replaces its definitions. For each definition, returns the number of open runs with the
    /// same saga and version but another fingerprint. A nonzero count means that the body changed without a new
    /// version.
    fn enroll(&self, worker: &WorkerId, definitions: Vec<DefinitionRow>, lease: Duration) -> StoreFuture<'_, Vec<u64>>;

    /// Deregisters a worker and ends its leases. A later renewal does not register it again. Its definitions are kept
    /// for [`rules::FORGET_WORKERS`], because [`Store::sweep`] needs them.
    fn leave(&self, worker: &WorkerId) -> StoreFuture<'_, ()>;

    /// Replaces the claim statistics that [`Store::workers`] returns for a worker. Only stores that support operators
    /// need this.
    fn report(&self, worker: &WorkerId, claims: ClaimFigures) -> StoreFuture<'_, ()> {
        let _ = (worker, claims);
        Box::pin(std::future::ready(Ok(())))
    }

    /// Stores the JSON descriptions of these definitions, for tools that do not have their code. Only stores that
    /// support operators need this.
    fn describe(&self, descriptions: Vec<(DefinitionRow, String)>) -> StoreFuture<'_, ()> {
        drop(descriptions);
        Box::pin(std::future::ready(Ok(())))
    }

    /// Returns the latest description that [`Store::describe`] stored for this definition.
    fn described(&self, definition: &DefinitionRow) -> StoreFuture<'_, Option<String>> {
        let _ = definition;
        Box::pin(std::future::ready(Ok(None)))
    }

    /// Returns the saga versions that an operator has paused. Workers do not claim their runs.
    fn paused(&self) -> StoreFuture<'_, Vec<PausedRow>> {
        Box::pin(std::future::ready(Ok(Vec::new())))
    }

    /// Returns the store's support for schedules, if any.
    fn schedules(&self) -> Option<&dyn ScheduleStore> {
        None
    }

    /// Returns whether a claim can take a dead worker's run before its lease ends. That worker must then stay listed
    /// until its lease ends.
    #[doc(hidden)]
    fn takes_over_early(&self) -> bool {
        false
    }

    /// Returns whether an open transaction of a [`TransactionalStore`] blocks all other writes. If so, a run writes
    /// nothing else while one of its transactional steps is in flight.
    fn has_one_writer(&self) -> bool {
        false
    }

    /// Returns a warning about the transactions of a [`TransactionalStore`]. An engine with a transactional step logs
    /// it at startup.
    fn transaction_warning(&self) -> StoreFuture<'_, Option<String>> {
        Box::pin(std::future::ready(Ok(None)))
    }

    /// Returns the store's support for registers, if any. Sagas with `limit`, `exclusive` or `once` need it.
    fn registers(&self) -> Option<&dyn RegisterStore> {
        None
    }

    /// Returns the store's support for looking up deduplication IDs, if any. Without it, a client cannot distinguish a
    /// duplicate from a different message that reuses an ID.
    fn deduplication(&self) -> Option<&dyn DeduplicationStore> {
        None
    }

    /// Returns whether the store has an optional capability.
    ///
    /// At startup, an engine checks [`Capability::EndlessSagas`] and [`Capability::Registers`], each only if a
    /// registered saga needs it. After `Ok(false)`, the engine fails to start. After an `Err` it starts anyway, because
    /// an error does not show that the capability is missing.
    ///
    /// The default inspects the other methods, so it is correct for any store and any wrapper. To detect
    /// [`Store::begin_again`], it calls that method for a run that does not exist.
    fn supports(&self, capability: Capability) -> StoreFuture<'_, bool> {
        Box::pin(legacy::supports(self, capability))
    }

    /// Returns the registers that decide whether this key may start a run. A view of shards asks the tenant's shard.
    #[doc(hidden)]
    fn key_registers<'a>(&'a self, tenant: &'a str, key: &'a str) -> StoreFuture<'a, start_keys::KeyRegisters> {
        Box::pin(start_keys::KeyRegisters::read(self, Some((tenant, key))))
    }

    /// See [`Backend::server_identity`](backend::Backend::server_identity).
    #[doc(hidden)]
    fn server_identity(&self) -> StoreFuture<'_, Option<String>> {
        Box::pin(std::future::ready(Ok(None)))
    }

    /// Returns the stores that this one combines, if it is a view of several shards.
    #[doc(hidden)]
    fn shards(&self) -> Vec<&dyn Store> {
        Vec::new()
    }

    /// Returns the store that has the runs of a tenant, if this is a view of several shards.
    #[doc(hidden)]
    fn shard_of_tenant(&self, _tenant: &str) -> Option<&dyn Store> {
        None
    }

    /// Returns the live workers and their definitions.
    fn workers(&self) -> StoreFuture<'_, Vec<WorkerRow>>;

    /// Describes a problem that prevents workers from writing until an administrator fixes it, such as a missing table
    /// or privilege. Returns `None` if there is none, or if the store cannot detect it.
    fn trouble(&self) -> StoreFuture<'_, Option<String>> {
        Box::pin(std::future::ready(Ok(None)))
    }

    /// Returns the stored descriptions, which a starting worker compares with its own sagas.
    ///
    /// The default finds only those with open runs or a live worker. A run that a client starts later, with another
    /// revision of a saga, then waits until a worker next counts the open runs.
    fn descriptions(&self) -> StoreFuture<'_, Vec<DescriptionRow>> {
        Box::pin(async move {
            let deployed = self.workers().await?.into_iter().flat_map(|worker| worker.definitions);
            let mut counts: HashMap<DefinitionRow, u64> = deployed.map(|definition| (definition, 0)).collect();
            for group in self.open_runs(Timestamp(0)).await? {
                *counts.entry(group.definition).or_default() += group.open;
            }
            let mut rows = Vec::new();
            for (definition, open) in counts {
                if let Some(machine) = self.described(&definition).await? {
                    rows.push(DescriptionRow { definition, machine, open });
                }
            }
            Ok(rows)
        })
    }

    /// Counts the open runs by definition and state, in any order. A run is overdue if it was due before `due_before`.
    ///
    /// Every worker calls this periodically, so it should not read ended runs. The default pages through the open runs.
    fn open_runs(&self, due_before: Timestamp) -> StoreFuture<'_, Vec<OpenRuns>> {
        Box::pin(async move {
            let states = State::ALL.into_iter().filter(|state| !state.is_terminal()).collect();
            let mut pages = RunPages::new(RunFilter { states, ..RunFilter::default() });
            let mut groups = Vec::new();
            loop {
                let page = pages.next(self).await?;
                if page.is_empty() {
                    return Ok(groups);
                }
                for row in &page {
                    OpenRuns::add(&mut groups, row, due_before);
                }
            }
        })
    }

    /// Returns counts of runs, reviews and workers, for dashboards.
    fn health(&self) -> StoreFuture<'_, Health>;
}
