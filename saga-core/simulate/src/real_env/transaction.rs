//! The transaction of a `transactional` step, between the end of its attempt and the engine's commit.
//!
//! At most one is open, and other attempts wait in virtual time until it is closed. If one of them ran meanwhile, it
//! could wait for a row lock of that transaction. The simulator's thread is blocked during an attempt, so it would
//! never commit the transaction and release the lock.

use super::runtime::{LONGEST_WAIT, wait_for};
use saga_engine::authoring::step::Commit;
use saga_store::Refused;
use saga_testing::TransactionRun;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::Notify;

/// A transaction in the user's store, and the run there whose end commits it.
pub(crate) struct Uncommitted {
    pub(crate) run: TransactionRun,
    pub(crate) commit: Commit,
}

/// Empty after the commit or the rollback.
type Shared = Arc<Mutex<Option<Uncommitted>>>;

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn roll_back(transaction: &Shared) {
    let Some(Uncommitted { run, commit }) = locked(transaction).take() else { return };
    // If the database has failed, the next attempt reports it.
    let _ = wait_for("rollback", LONGEST_WAIT, move || {
        drop(commit);
        run.finish(None)
    });
}

/// The latest transaction of an execution.
#[derive(Default)]
pub(crate) struct OpenTransaction {
    /// The number of the worker that has opened it, and the transaction.
    latest: Mutex<Option<(u32, Shared)>>,
    closed: Notify,
}

impl OpenTransaction {
    pub(crate) fn hold(self: &Arc<Self>, worker: u32, uncommitted: Uncommitted) -> Transaction {
        let shared = Arc::new(Mutex::new(Some(uncommitted)));
        *locked(&self.latest) = Some((worker, shared.clone()));
        Transaction { shared, owner: self.clone() }
    }

    /// Waits until no transaction is open. Rolls back that of a dead or frozen worker, as its database would.
    pub(crate) async fn until_closed(&self, is_healthy: impl Fn(u32) -> bool) {
        loop {
            let Some((worker, shared)) = locked(&self.latest).clone() else { return };
            if !is_healthy(worker) {
                roll_back(&shared);
                self.closed.notify_waiters();
            }
            if locked(&shared).is_none() {
                return;
            }
            self.closed.notified().await;
        }
    }
}

/// The engine's handle to a transaction. Dropping it rolls back.
pub(crate) struct Transaction {
    shared: Shared,
    owner: Arc<OpenTransaction>,
}

impl Transaction {
    pub(crate) fn is_open(&self) -> bool {
        locked(&self.shared).is_some()
    }

    /// Commits. Returns the refusal if the database rejects the step's data, as for a deferred constraint.
    pub(crate) fn commit(&self) -> Result<Option<Refused>, String> {
        let Uncommitted { run, commit } = locked(&self.shared).take().ok_or("its transaction was rolled back")?;
        let committed = wait_for("commit", LONGEST_WAIT, move || run.commit(commit));
        self.owner.closed.notify_waiters();
        match committed.map_err(|stopped| format!("its commit {stopped}"))? {
            Ok(Ok(_)) => Ok(None),
            Ok(Err(refused @ (Refused::Rejected(_) | Refused::Conflict(_)))) => Ok(Some(refused)),
            Ok(Err(refused)) => Err(refused.to_string()),
            Err(error) => Err(error.to_string()),
        }
    }
}

impl Drop for Transaction {
    fn drop(&mut self) {
        roll_back(&self.shared);
        self.owner.closed.notify_waiters();
    }
}
