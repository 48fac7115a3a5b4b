//! The interface for storing runs in a database of your choice.
//!
//! Implement [`Backend`] and [`Transaction`], and wrap the backend in a [`Kernel`]. The kernel implements
//! [`Store`](super::Store), [`OperatorStore`](super::OperatorStore) and all their optional parts. It holds every
//! storage rule, so a backend has only connections and SQL.
//!
//! # What to write
//!
//! 1. **Tables** for runs, journal entries, inbox items, reviews, assignments, workers, the workers' definitions,
//!    descriptions, pauses, batches, audit records, schedules and registers. [`columns`] lists the columns of each row,
//!    and converts them.
//! 2. **One `match` each on [`Query::typed`], [`Load::typed`] and [`Mutation`].** Almost every variant is one SQL
//!    statement. The backend and its transaction can share this code. The enums may gain variants, so return
//!    [`unsupported`] from the wildcard arm.
//! 3. **[`Transaction::store`]**, which inserts and updates runs, entries, items and reviews.
//! 4. **[`Backend::transact`]**, which opens a transaction, calls [`Job::run`], commits, and retries after a conflict.
//! 5. **[`Backend::claim`] and [`Backend::renew`].** [`select_due`] keeps claims fair among tenants. A
//!    [`Backlog`](backlog::Backlog) also isolates sagas from each other, and prefers started runs.
//! 6. **A test** that runs the conformance suite (feature `conformance`) with `Fresh::with_operators`.
//!
//! For speed, override [`Backend::commit`] with a [fast path](Operation::fast_path).
//!
//! [Writing a store](#writing-a-store) goes through these steps with a complete backend for one file.
//! [A server with many writers](#a-server-with-many-writers) adds what a database server needs. Transactional steps,
//! starts in the caller's transaction, the outbox and blobs have [optional traits](#optional-traits).
//!
//! # Typed replies
//!
//! Each variant of [`TypedQuery`] and [`TypedLoad`] has a [`Responder`] that accepts only its type of rows:
//!
//! ```
//! # use saga_core::store::backend::{Query, Rows, TypedQuery};
//! # fn answer(query: &Query) -> Option<Rows> { match query.typed() {
//! TypedQuery::HasDueNotices { reply } => Some(reply.with([false])),
//! # _ => None } }
//! # assert_eq!(answer(&Query::HasDueNotices).unwrap().into_vec::<bool>().unwrap(), [false]);
//! ```
//!
//! Rows of another type do not compile:
//!
//! ```compile_fail,E0271
//! # use saga_core::store::backend::{Query, Rows, TypedQuery};
//! # fn answer(query: &Query) -> Option<Rows> { match query.typed() {
//! TypedQuery::HasDueNotices { reply } => Some(reply.with([0_u64])),
//! # _ => None } }
//! ```
//!
//! # Example
//!
//! This backend only delegates to [`MemoryBackend`].
//!
//! ```
//! use saga_core::Timestamp;
//! use saga_core::store::backend::{Backend, Job, JobOutput, Kernel, MemoryBackend, Mutation, Query, Rows, impl_store};
//! use saga_core::store::{Claim, Claimed, Lease, OperatorStore, Refused, StoreFuture, SystemClock, WorkerId};
//! use std::sync::Arc;
//! use std::time::Duration;
//!
//! struct MyBackend(MemoryBackend);
//!
//! impl Backend for MyBackend {
//!     fn now(&self) -> StoreFuture<'_, Timestamp> {
//!         self.0.now()
//!     }
//!     fn query(&self, query: Query) -> StoreFuture<'_, Rows> {
//!         self.0.query(query)
//!     }
//!     fn apply(&self, mutation: Mutation) -> StoreFuture<'_, bool> {
//!         self.0.apply(mutation)
//!     }
//!     fn transact(&self, job: Job) -> StoreFuture<'_, Result<JobOutput, Refused>> {
//!         self.0.transact(job)
//!     }
//!     fn claim(&self, claim: Claim) -> StoreFuture<'_, Vec<Claimed>> {
//!         self.0.claim(claim)
//!     }
//!     fn renew(&self, worker: &WorkerId, lease: Duration) -> StoreFuture<'_, Vec<Lease>> {
//!         self.0.renew(worker, lease)
//!     }
//! }
//!
//! struct MyStore {
//!     kernel: Kernel<MyBackend>,
//! }
//!
//! impl_store!(MyStore, kernel);
//!
//! let backend = MyBackend(MemoryBackend::new(SystemClock));
//! let store: Arc<dyn OperatorStore> = Arc::new(MyStore { kernel: Kernel::new(backend) });
//! # drop(store);
//! ```
//!
#![doc = include_str!("../docs/writing_a_store.md")]
//!
#![doc = include_str!("../docs/a_server_with_many_writers.md")]
//!
#![doc = include_str!("../docs/implementing_store_directly.md")]

#[doc(hidden)]
pub use saga_store::backend::OperationStore;
pub use saga_store::backend::{
    Assignment, Backend, DueRuns, Handover, Job, JobOutput, Kernel, Load, Mutation, NoticeSchedule, OpenReview,
    Operation, Outcome, Query, Responder, Rows, SEARCHED_KINDS, Transaction, TypedLoad, TypedQuery, execute,
    execute_write, fast_path_candidates, run_blocking, select_due, unsupported,
};
pub use saga_store::backend::{backlog, columns};
pub use saga_store::registers::new_store_id;
pub use saga_store::rules::{UNREADABLE_RETRY, unreadable_review, unreadable_row};
pub use saga_store::start_keys::KEY_POLICY_REGISTER;
#[doc(hidden)]
pub use saga_store::start_keys::KeyRegisters;
pub use saga_store::{MemoryBackend, impl_store};
#[doc(hidden)]
pub use saga_store::{wrap_store, wrappers::signatures};
