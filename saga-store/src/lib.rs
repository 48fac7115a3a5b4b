//! The storage layer of typed-sagas: the store traits, the storage rules and the memory store.
//!
//! This crate is internal: its API can change in any release. Use `typed-sagas`, which re-exports the stable part.

pub mod audit;
pub mod backend;
pub mod blobs;
mod capability;
mod clock;
mod clock_jumps;
mod deduplication;
mod error;
mod export;
mod fairness;
#[doc(hidden)]
pub mod group_commit;
mod item_kind;
pub mod labels;
mod legacy;
pub mod limits;
mod memory;
mod operator_state;
mod operators;
pub mod outbox;
mod pagination;
mod registers;
mod rows;
pub mod rules;
mod run_query;
mod schedules;
mod updates;
pub mod working;
mod writes;

pub use audit::Changed;
pub use capability::Capability;
pub use clock::{Clock, ManualClock, SystemClock, VirtualClock};
pub use clock_jumps::Pace;
pub use deduplication::DeduplicationStore;
pub use error::{Refused, StoreError};
pub use export::ExportedRun;
pub use fairness::{TenantLimits, in_turn};
pub use labels::{BadLabelFilter, LabelFilter};
pub use memory::{MemoryBackend, MemoryStore};
pub use operator_state::{OperatorState, StateChange, StoredState};
pub use operators::{
    BatchRow, Change, DescriptionRow, ListedReview, MessageAction, NewBatch, OperatorStateStore, OperatorStore,
    PausedRow, ReviewFilter, UndeliveredRow,
};
pub use pagination::after;
pub use registers::RegisterStore;
pub use rows::{
    ClaimFigures, Claimed, DefinitionRow, Health, InboxItem, Lease, Notice, Page, Proposal, Quarantined, ReviewRow,
    RunFilter, RunRow, StoredEntry, WorkerId, WorkerRow,
};
pub use run_query::{RunQuery, RunWalk};
pub use saga_model::key::RunIdPattern;
pub use schedules::{ScheduleRow, ScheduleStore, ScheduleWrite};
pub use updates::{Heard, Listener, RunUpdates};
pub use writes::{
    Append, Claim, Due, InboxKind, InboxPost, LeaseAction, NewEntry, NewRun, QuarantineDecision, QuarantineRequest,
    RelatedWrite, ReviewChange, Write, Written,
};

use saga_model::run::{RunId, Timestamp};
use std::any::Any;
use std::future::Future;
use std::pin::Pin;
use std::time::Duration;

/// A boxed answer of a store.
pub type StoreFuture<'a, T> = Pin<Box<dyn Future<Output = Result<T, StoreError>> + Send + 'a>>;

/// A store in whose transactions the steps of a saga can take part: what such a step writes beside the runs, and the entry that says
/// that it is done, are one commit.
///
/// Each transaction reads what was committed before it, and locks what it writes. It belongs to one attempt, and is gone with it: what
/// was not finished leaves no trace.
///
/// `T` is a transaction, for the step's own statements.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is no store whose transactions are `{T}`",
    label = "a `transactional` step works in its engine's store: write `cx: &StepCx<PgStore>, tx: &mut PgTransaction`, or the same of SQLite"
)]
pub trait TransactionalStore<T>: Store + Clone {
    /// Whether both are the same store: they share what they store, not only where.
    fn is(&self, other: &Self) -> bool;

    /// Begins one, for a step that may take so long. Where a server keeps it open, the server ends it when nothing was heard of it for longer than
    /// that: its worker has vanished, and what it locked is waited for by others.
    fn begin(&self, within: Duration) -> StoreFuture<'_, T>;

    /// The same for the engine: a transaction that the step cannot end itself, where the database can refuse that.
    fn begin_for_a_step(&self, within: Duration) -> StoreFuture<'_, T> {
        self.begin(within)
    }

    /// Rolls back the transaction of a step that failed.
    ///
    /// # Errors
    /// When the store had failed, so that the step's own statements could not succeed. The step is not to blame then: the engine makes the same
    /// attempt again.
    fn roll_back(&self, transaction: T) -> StoreFuture<'_, ()> {
        drop(transaction);
        Box::pin(std::future::ready(Ok(())))
    }

    /// Does the append in the transaction and commits both, or neither. [`Refused::Rejected`] also where the database does not
    /// accept what the step wrote, such as a constraint that is checked at the end.
    ///
    /// # Errors
    /// When it is not known whether it was committed. The journal tells: it has the append's entries, or it has not.
    fn finish(&self, transaction: T, append: Append) -> StoreFuture<'_, Result<Written, Refused>>;
}

/// Where runs live. See the [module](self) for the contract.
pub trait Store: Any + Send + Sync {
    /// The time by the store's clock.
    fn now(&self) -> StoreFuture<'_, Timestamp>;

    /// Makes writes durable, together. The answers are in the order of the writes. A store that fails after some of them answers for those
    /// alone: what is not answered is not refused, and the caller repeats it.
    ///
    /// An engine has up to two such requests under way, in no order, and both may concern the same run: something is posted to it while it is
    /// appended to. Only appends of one run follow each other.
    ///
    /// # Errors
    /// Only when *nothing* was written and none of the writes is known to be at fault: the caller repeats all of them.
    /// A busy store is retried inside and never shows here.
    fn commit(&self, writes: Vec<Write>) -> StoreFuture<'_, Vec<Result<Written, Refused>>>;

    /// Ends a turn of an endless saga with `append`, and creates the next one, in one commit or not at all. The answer is that of the append.
    ///
    /// - `next` takes over the key, whatever key it has. The run that ends gets [`rules::retired_key`].
    /// - The signals that were not taken up move to `next`, with their numbers and times. Its inbox goes on counting.
    /// - [`InboxPost::once`] holds over all turns that are in the store.
    fn begin_again(&self, append: Append, next: NewRun) -> StoreFuture<'_, Result<Written, Refused>> {
        drop((append, next));
        Box::pin(std::future::ready(Ok(Err(legacy::endless_sagas_unsupported()))))
    }

    /// Takes runs that are due and whose definition the worker has; raises their fences. Each tenant gets one in turn, its oldest due
    /// first, see [`in_turn`]; and none gets more than [`Claim::limits`] says, with those that other workers have.
    ///
    /// A leased run whose lease has ended is due. Ended runs, and runs in review with an empty inbox, are never due.
    fn claim(&self, claim: Claim) -> StoreFuture<'_, Vec<Claimed>>;

    /// Ends when somebody else may have made runs due since this was called, so that an idle worker need not wait for its next look.
    ///
    /// A hint and no more: it may come for nothing, and it may not come. A store that hears of nothing never ends it.
    fn changed(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(std::future::pending())
    }

    /// The channel on which this store tells of the writes that [`RunUpdates::among`] picks, and of each turn that ends, whichever process made them. Without one,
    /// those who wait for a run ask the store four times a second.
    fn news(&self) -> Option<RunUpdates> {
        None
    }

    /// Prolongs all leases of a worker by `lease` from now, in one statement, and keeps the worker in the list of live
    /// workers. Answers with the leases that it still holds; a run that is missing was lost.
    fn renew(&self, worker: &WorkerId, lease: Duration) -> StoreFuture<'_, Vec<Lease>>;

    /// The entries of a run's journal with a sequence number above `after`, in order, at most `limit`.
    fn journal(&self, run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<StoredEntry>>;

    /// The first entries of several journals, at most `limit` of each, in the order of the runs: what a worker asks that took many. A store may
    /// answer with fewer journals, or none: the others are asked for one by one.
    fn journals(&self, runs: Vec<RunId>, limit: u32) -> StoreFuture<'_, Vec<Vec<StoredEntry>>> {
        let _ = (runs, limit);
        Box::pin(std::future::ready(Ok(Vec::new())))
    }

    /// The items of a run's inbox that no entry has taken up, with a number above `after`, in order, at most `limit`.
    fn inbox(&self, run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<InboxItem>>;

    /// The head of a run.
    fn run(&self, run: RunId) -> StoreFuture<'_, Option<RunRow>>;

    /// Those of these runs that have ended, or are not there: what somebody asks who waits for many of them.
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

    /// The IDs of the stored runs that match the pattern, in any order; almost always one or none. Keys in the
    /// [UUID form](saga_model::key::KeyForm::Uuid) are resolved by it.
    ///
    /// Read [`RunIdPattern::range`] from the index of run IDs, and keep those that [`RunIdPattern::matches`]. The default
    /// has no index: it lists runs, newest first, until a page has a match.
    fn runs_matching(&self, pattern: RunIdPattern) -> StoreFuture<'_, Vec<RunId>> {
        Box::pin(async move {
            let mut walk = RunWalk::new(RunFilter::default());
            loop {
                let rows = walk.next(self).await?;
                let runs: Vec<RunId> = rows.iter().map(|row| row.run).filter(|run| pattern.matches(*run)).collect();
                if rows.is_empty() || !runs.is_empty() {
                    return Ok(runs);
                }
            }
        })
    }

    /// The run that was started for this tenant with this key.
    fn find(&self, tenant: &str, key: &str) -> StoreFuture<'_, Option<RunRow>>;

    /// Runs, newest first, a page at a time. Rows that cannot be read are left out here and listed by [`Store::quarantined`].
    fn list(&self, filter: RunFilter, page: Page) -> StoreFuture<'_, Vec<RunRow>>;

    /// Returns up to `limit` matching runs, newest first, starting after [`RunQuery::after`].
    ///
    /// The default finds that position by bisection over the pages of [`Store::list`].
    fn query_runs(&self, query: RunQuery, limit: u32) -> StoreFuture<'_, Vec<RunRow>> {
        Box::pin(legacy::query_runs(self, query, limit))
    }

    /// Reviews, oldest first, a page at a time; only open ones if asked.
    fn reviews(&self, only_open: bool, page: Page) -> StoreFuture<'_, Vec<ReviewRow>>;

    /// Those of these reviews that are settled, replaced by a later one with the same number, or removed. Each is given
    /// by its run, its number and the time at which it was opened. The default reads all reviews of the store.
    fn ended_reviews(&self, reviews: Vec<(RunId, u32, Timestamp)>) -> StoreFuture<'_, Vec<(RunId, u32, Timestamp)>> {
        Box::pin(async move {
            let (mut unseen, mut ended) = (reviews, Vec::new());
            let mut page = Page::first(limits::LONGEST_BATCH);
            while !unseen.is_empty() {
                let rows = self.reviews(false, page).await?;
                if rows.is_empty() {
                    break;
                }
                page.skip += rows.len() as u64;
                for row in rows {
                    let seen = unseen.extract_if(.., |(run, review, _)| (*run, *review) == (row.run, row.review));
                    ended.extend(seen.filter(|(.., opened)| row.settled.is_some() || *opened != row.opened));
                }
            }
            // Pages shift when runs are removed, so a review that was not seen may still be open.
            for review in unseen {
                if self.run(review.0).await?.is_none() {
                    ended.push(review);
                }
            }
            Ok(ended)
        })
    }

    /// Takes at most `limit` open reviews whose owner is to be told, longest due first. One is due when it is opened or goes to
    /// somebody else, and, unless [`Store::notified`] is told so, again after [`rules::notify_again`]: whoever takes it may be
    /// lost before anybody was told. Several takers at once get different ones.
    fn notices(&self, wait: Duration, limit: u32) -> StoreFuture<'_, Vec<Notice>>;

    /// That owner was told of that review: not again. Changes nothing if it has meanwhile been opened anew, or has another
    /// owner, who is still to be told.
    fn notified(&self, notice: &Notice) -> StoreFuture<'_, ()>;

    /// As [`Store::notified`], but the owner is told again at this instant, as if for the first time. A store without it sends no reminders.
    fn remind(&self, notice: &Notice, at: Timestamp) -> StoreFuture<'_, ()> {
        let _ = at;
        self.notified(notice)
    }

    /// Quarantines a run because it cannot be read or does not fit its code. It keeps its state, its lease ends, a review
    /// with that reason and the number 0 is opened once, for the owner that the run was created with, and it becomes due again
    /// after `retry_in`, in case it is repaired: the next append that gets it further settles the review, see
    /// [`rules::is_progress`]. To be quarantined again changes neither the age nor the owner of a review that is open. Refused like an append if the run has ended or the fence is stale.
    fn quarantine(&self, aside: QuarantineRequest, retry_in: Duration) -> StoreFuture<'_, Result<(), Refused>>;

    /// Sets aside, as `DefinitionMissing`, at most `limit` runs that have been due for `grace` while no worker with their
    /// definition lived, oldest due first, and answers which. They stay due, so that a worker with the definition takes them at
    /// once. Any worker may ask at any time: who is asked about already is not asked about again.
    fn sweep(&self, grace: Duration, limit: u32) -> StoreFuture<'_, Vec<RunId>>;

    /// The quarantined runs, and runs whose row cannot be read.
    fn quarantined(&self, page: Page) -> StoreFuture<'_, Vec<Quarantined>>;

    /// Makes a worker and its definitions known, in place of those that it had. Answers, for each, with the number of open runs
    /// of the same saga and version under another fingerprint: more than zero means that its body was changed under an unchanged
    /// version.
    fn enroll(&self, worker: &WorkerId, definitions: Vec<DefinitionRow>, lease: Duration) -> StoreFuture<'_, Vec<u64>>;

    /// A worker leaves: it is no longer listed, and leases that it still has end now. A renewal does not bring it back. What it
    /// could run stays on record for [`rules::FORGET_WORKERS`], for [`Store::sweep`].
    fn leave(&self, worker: &WorkerId) -> StoreFuture<'_, ()>;

    /// Keeps what a worker says of its claims, in place of what it said before, until it is forgotten: [`Store::workers`] lists it. A store without
    /// operators need not.
    fn report(&self, worker: &WorkerId, claims: ClaimFigures) -> StoreFuture<'_, ()> {
        let _ = (worker, claims);
        Box::pin(std::future::ready(Ok(())))
    }

    /// Keeps the machines of these definitions, as JSON text, for people and programs that do not have their code. A store without
    /// operators need not.
    fn describe(&self, machines: Vec<(DefinitionRow, String)>) -> StoreFuture<'_, ()> {
        drop(machines);
        Box::pin(std::future::ready(Ok(())))
    }

    /// The text that [`Store::describe`] kept for this definition last, if any.
    fn described(&self, definition: &DefinitionRow) -> StoreFuture<'_, Option<String>> {
        let _ = definition;
        Box::pin(std::future::ready(Ok(None)))
    }

    /// The sagas whose runs no worker may take up at the moment, because an operator said so.
    fn paused(&self) -> StoreFuture<'_, Vec<PausedRow>> {
        Box::pin(std::future::ready(Ok(Vec::new())))
    }

    /// The part of the store that keeps schedules, if it has one.
    fn schedules(&self) -> Option<&dyn ScheduleStore> {
        None
    }

    /// Whether the open transaction of a [`TransactionalStore`] blocks every other write. A run then writes nothing else while one of its
    /// transactional steps is under way.
    fn has_one_writer(&self) -> bool {
        false
    }

    /// The part of the store that keeps registers, if it has one. Sagas with a `limit` or with `alone` need it.
    fn registers(&self) -> Option<&dyn RegisterStore> {
        None
    }

    /// The part of the store that reads the message with a deduplication ID, if it has one. Without it, a client
    /// cannot tell a different message under a used ID from a duplicate.
    fn deduplication(&self) -> Option<&dyn DeduplicationStore> {
        None
    }

    /// Returns whether the store has an optional capability. An engine asks for those that its sagas need when it starts.
    ///
    /// The default inspects the other methods, so it is correct for any store and any wrapper. To detect
    /// [`Store::begin_again`], it calls that method for a run that does not exist.
    fn supports(&self, capability: Capability) -> StoreFuture<'_, bool> {
        Box::pin(legacy::supports(self, capability))
    }

    /// Returns the stores that this one combines, if it is a view of several shards.
    #[doc(hidden)]
    fn shards(&self) -> Vec<&dyn Store> {
        Vec::new()
    }

    /// The live workers and what they can run.
    fn workers(&self) -> StoreFuture<'_, Vec<WorkerRow>>;

    /// Why the store cannot keep what workers write at the moment, in words for people, where that is to be mended by them: a table or a privilege is
    /// missing. Nothing if it can, and where a store does not know.
    fn trouble(&self) -> StoreFuture<'_, Option<String>> {
        Box::pin(std::future::ready(Ok(None)))
    }

    /// Numbers for dashboards.
    fn health(&self) -> StoreFuture<'_, Health>;
}
