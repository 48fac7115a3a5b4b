//! The interface for storing runs in a database of your choice.
//!
//! A [`Backend`] holds connections and SQL. The [`Kernel`] holds the storage rules: which writes are refused, what an
//! operator action changes, when an owner is notified and which runs may be purged. It implements the store traits for
//! any backend.
//!
//! Some rules are also in the backends: claims and fast paths (for speed), the outbox and blobs (separate traits), and
//! PostgreSQL's SQL functions (users call them from their own SQL and transactions).

pub mod backlog;
mod claims;
pub mod columns;
mod kernel;
mod mutation;
mod query;
mod typed;

pub use claims::{DueRuns, select_due};
#[doc(hidden)]
pub use kernel::{FastWrite, OperationStore};
pub use kernel::{Job, JobOutput, Kernel, Operation, Outcome, execute, execute_write, fast_path_candidates};
pub use mutation::{Assignment, Handover, Mutation, NoticeSchedule};
pub use query::{Load, OpenReview, Query, Rows, SEARCHED_KINDS};
pub use typed::{Responder, TypedLoad, TypedQuery};

use crate::working::Changes;
use crate::{Claim, Claimed, ClaimedRuns, Lease, Refused, RunUpdates, StoreError, StoreFuture, Wakeups, WorkerId};
use saga_model::run::{RunId, Timestamp};
use std::fmt;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

/// A database, as the [`Kernel`] uses it. The optional methods add speed, except for [`Backend::has_one_writer`],
/// [`Backend::enforces_key_policy`] and [`Backend::transaction_warning`].
///
/// Every write must be durable before it is acknowledged. Text and bytes must come back exactly as they were written,
/// and text is compared and sorted byte by byte.
pub trait Backend: Send + Sync + 'static {
    /// Returns the time on the database's clock. All workers must see the same clock.
    fn now(&self) -> StoreFuture<'_, Timestamp>;

    /// Reads committed data, without taking locks. Match on [`Query::typed`] to have the type of the rows checked.
    fn query(&self, query: Query) -> StoreFuture<'_, Rows>;

    /// Applies one mutation atomically and commits it. Returns `true` unless the [`Mutation`] variant says otherwise.
    fn apply(&self, mutation: Mutation) -> StoreFuture<'_, bool>;

    /// Begins a [`Transaction`], passes it to [`Job::run`], and commits it.
    ///
    /// After a deadlock, or a conflict on a unique key, roll back and run the job again. If the database rejects the
    /// data itself (a constraint or a trigger), or a row cannot be decoded, roll back and return [`Refused::Rejected`].
    /// The kernel then splits the job to isolate the rejected write. If the connection is lost during the commit, run
    /// the job again only if it [is repeatable](Job::is_repeatable) or is known not to have committed.
    fn transact(&self, job: Job) -> StoreFuture<'_, Result<JobOutput, Refused>>;

    /// Leases due runs to a worker, as [`Store::claim`](crate::Store::claim) describes. A
    /// [`Backlog`](backlog::Backlog) chooses them. [`select_due`] needs less code, but rotates only among tenants.
    ///
    /// The claim's definitions are sorted and distinct. For each run, increment `fence` and `claims`, set `worker`, and
    /// set `due` to the end of the lease, as [`Claim::grant`] does. Concurrent claims must get different runs, and
    /// claims with [limits](Claim::limits) must be serialized.
    ///
    /// A row that cannot be decoded must not fail the claim. Quarantine its run instead: open
    /// [this review](crate::rules::unreadable_review) with a notice that is due now, or update its reason, failure and
    /// actions if it is open. In the run's row, store [the cause](crate::rules::unreadable_row) and the review's
    /// reason, clear `worker`, and make the run due after [this delay](crate::rules::UNREADABLE_RETRY).
    ///
    /// To keep a jump of the clock from expiring all leases, compare their ends with the time from
    /// [`Pace::judged`](crate::Pace::judged).
    fn claim(&self, claim: Claim) -> StoreFuture<'_, Vec<Claimed>>;

    /// Like [`Backend::claim`], but may also return the first journal entries of the runs, which saves a round trip.
    #[doc(hidden)]
    fn claim_with_entries(&self, claim: Claim) -> StoreFuture<'_, ClaimedRuns> {
        let claimed = self.claim(claim);
        Box::pin(async move { Ok(claimed.await?.into()) })
    }

    /// Extends the worker's leases: sets `due` of its runs to now plus `lease`. Sets the worker's `until` to the same
    /// time, unless it has deregistered. Returns the leases, in any order. This must not wait long for other writes.
    fn renew(&self, worker: &WorkerId, lease: Duration) -> StoreFuture<'_, Vec<Lease>>;

    /// Commits operations on runs, and returns their results in order. This is the hot path.
    ///
    /// The default uses one transaction. Override it to group concurrent calls into one commit, or to write the
    /// [`fast_path_candidates`] without loading their runs; pass all other operations to [`execute`]. If the database
    /// fails part-way, return the results up to that point: the caller retries the rest.
    fn commit(&self, operations: Vec<Operation>) -> StoreFuture<'_, Vec<Result<Outcome, Refused>>> {
        Box::pin(kernel::commit_in_transactions(self, operations))
    }

    /// Describes the database server. The text must stay the same across restarts and releases, and should change with
    /// a failover or a restore. Operators are told of a change, because it may come with lost commits.
    fn server_identity(&self) -> StoreFuture<'_, Option<String>> {
        Box::pin(std::future::ready(Ok(None)))
    }

    /// Returns the channel on which every process's [`Backend::publish`] calls arrive, or one that is
    /// [in-process](RunUpdates::in_process). Without one, clients poll.
    fn updates(&self) -> Option<RunUpdates> {
        None
    }

    /// Announces that a commit has changed these runs. Delivery is best effort.
    fn publish(&self, runs: &[RunId]) {
        let _ = runs;
    }

    /// Returns the wakeups that the kernel tells of each start, if [`Backend::publish`] uses any.
    #[doc(hidden)]
    fn wakeups(&self) -> Option<&Wakeups> {
        None
    }

    /// Completes when a commit may have made runs due: see [`Changes::earliest_due`]. It is only a hint, and the
    /// default never completes, because idle workers also poll.
    fn changed(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(std::future::pending())
    }

    /// Returns whether a claim can take a dead worker's run before its lease ends. That worker must then stay listed
    /// until its lease ends.
    #[doc(hidden)]
    fn takes_over_early(&self) -> bool {
        false
    }

    /// Returns whether an operator may set a key policy. That requires [`Transaction::key_registers`]. A fast path must
    /// also leave new runs to [`execute`] if [the policy's register](crate::start_keys::KEY_POLICY_REGISTER) exists.
    fn enforces_key_policy(&self) -> bool {
        false
    }

    /// Returns whether an open transaction blocks all other writes, as in SQLite.
    fn has_one_writer(&self) -> bool {
        false
    }

    /// Returns a warning about the transactions of steps. An engine with a transactional step logs it at startup.
    fn transaction_warning(&self) -> StoreFuture<'_, Option<String>> {
        Box::pin(std::future::ready(Ok(None)))
    }
}

/// An open transaction, in which the kernel loads rows, decides, and writes the result.
///
/// It sees its own writes, and each read sees everything committed before that read (`READ COMMITTED`). Locks last
/// until the transaction ends. The futures need to be `Send` only if your backend moves them between threads; a
/// blocking driver can do its work inline and use [`run_blocking`].
pub trait Transaction {
    /// The driver's error. The kernel returns it unchanged, so the backend can decide whether to retry.
    type Error: From<StoreError>;

    /// Returns the time on the database's clock. It may reuse the time that the latest [`Load::Runs`] read.
    fn now(&mut self) -> impl Future<Output = Result<Timestamp, Self::Error>>;

    /// Reads rows that the kernel is about to change, and locks them where the [`Load`] says so. Match on
    /// [`Load::typed`] to have the type of the rows checked.
    fn load(&mut self, load: &Load) -> impl Future<Output = Result<Rows, Self::Error>>;

    /// Reads without taking locks, like [`Backend::query`].
    fn query(&mut self, query: &Query) -> impl Future<Output = Result<Rows, Self::Error>>;

    /// Returns the names and values of those of these registers that exist, without taking locks. They hold the key
    /// policy and the keys of purged runs: see [`Backend::enforces_key_policy`].
    fn key_registers(&mut self, names: &[String]) -> impl Future<Output = Result<Vec<(String, String)>, Self::Error>> {
        let _ = names;
        std::future::ready(Ok(Vec::new()))
    }

    /// Writes runs, journal entries, inbox items and reviews. A review replaces the one with the same run and number.
    ///
    /// Enforce that run IDs are unique and that keys are unique per tenant, so that concurrent starts conflict. You may
    /// delay the writes until the next read or the commit, and report their errors there.
    fn store(&mut self, changes: Changes) -> impl Future<Output = Result<(), Self::Error>>;

    /// Applies one mutation, like [`Backend::apply`].
    fn apply(&mut self, mutation: &Mutation) -> impl Future<Output = Result<bool, Self::Error>>;
}

/// Returns the error for a [`Query`], [`Load`] or [`Mutation`] that was added after your backend was written.
pub fn unsupported(request: &dyn fmt::Debug) -> StoreError {
    // Only the variant's name: its fields may hold payloads.
    let name: String = format!("{request:?}").chars().take_while(char::is_ascii_alphanumeric).collect();
    StoreError::Unavailable(format!("the storage backend does not support `{name}`: upgrade the backend"))
}

/// Runs kernel code to completion on the current thread, for a [`Transaction`] whose methods block instead of awaiting.
/// Fails if the future is not ready when first polled.
pub fn run_blocking<T, E: From<StoreError>>(future: impl Future<Output = Result<T, E>>) -> Result<T, E> {
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(result) => result,
        Poll::Pending => Err(StoreError::Unavailable("a blocking transaction tried to await".to_owned()).into()),
    }
}
