//! Combines concurrent swaps of registers into one transaction, so that they share one connection and two round trips.
//!
//! When a backlog joins the queue of a limit, a transaction for each swap would take all the connections that commits
//! need. Each *group* takes the swaps that arrived during the previous one, so a single swap is not delayed.
//!
//! This crate uses only the public API for stores, which does not include the queue of the other SQL stores.

use crate::connection::{Fault, Pipeline, Sessions, Sql, WorkKind, sql, work};
use crate::statements::Tx;
use saga_core::store::StoreError;
use saga_core::store::backend::{Mutation, Transaction};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::oneshot;

/// The most swaps in a group. It bounds how long their registers stay locked.
const LARGEST_GROUP: usize = 256;

/// See [`Mutation::SwapRegister`].
pub(crate) struct Swap {
    pub(crate) name: String,
    pub(crate) expected: Option<String>,
    pub(crate) value: Option<String>,
}

impl Swap {
    /// Returns a statement that matches a row if the register has the expected value.
    ///
    /// A duplicate key would end the request, so an insert looks for the register first. If another transaction adds
    /// it at the same time, the group is retried. `INSERT IGNORE` would also ignore that a name is too long.
    fn statement(&self) -> Sql {
        let Swap { name, expected, value } = self;
        match (expected, value) {
            (None, _) => {
                let existing = sql!("SELECT 1 FROM saga_registers WHERE name = ?", name);
                sql!("INSERT INTO saga_registers SELECT ?, ? FROM DUAL WHERE NOT EXISTS (?)", name, value, existing)
            }
            (_, None) => sql!("DELETE FROM saga_registers WHERE name = ? AND value = ?", name, expected),
            _ => sql!("UPDATE saga_registers SET value = ? WHERE name = ? AND value = ?", value, name, expected),
        }
    }
}

struct Waiting {
    swap: Arc<Swap>,
    reply: oneshot::Sender<Outcome>,
}

enum Outcome {
    /// The group was committed. Holds whether the register had the expected value.
    Committed(bool),
    /// The group was rolled back because of one of its swaps, whose register is locked or whose data was rejected.
    RolledBack,
    Failed(StoreError),
}

pub(crate) struct Swaps {
    sessions: Arc<Sessions>,
    waiting: Mutex<Vec<Waiting>>,
    /// Held while a group is in progress.
    turn: tokio::sync::Mutex<()>,
}

impl Swaps {
    pub(crate) fn new(sessions: Arc<Sessions>) -> Arc<Swaps> {
        Arc::new(Swaps { sessions, waiting: Mutex::default(), turn: tokio::sync::Mutex::default() })
    }

    /// Swaps a register, and returns whether it had the expected value.
    pub(crate) async fn swap(self: &Arc<Self>, swap: Swap) -> Result<bool, StoreError> {
        let swap = Arc::new(swap);
        let (reply, outcome) = oneshot::channel();
        self.waiting().push(Waiting { swap: Arc::clone(&swap), reply });
        // The group runs in a task, so that a caller who stops waiting does not interrupt the swaps of others.
        tokio::spawn(Arc::clone(self).commit_next_group());
        match outcome.await {
            Ok(Outcome::Committed(is_swapped)) => Ok(is_swapped),
            Ok(Outcome::RolledBack) => Ok(self.swap_alone(&swap).await?),
            Ok(Outcome::Failed(error)) => Err(error),
            Err(_) => Err(StoreError::Unavailable("the async runtime has shut down".to_owned())),
        }
    }

    /// Commits the oldest waiting swaps. Each swap starts one call, which finds none if earlier calls took them all.
    async fn commit_next_group(self: Arc<Self>) {
        let _turn = self.turn.lock().await;
        let group = self.take_group();
        if group.is_empty() {
            return;
        }
        let statements: Vec<Sql> = group.iter().map(|waiting| waiting.swap.statement()).collect();
        let swap_all = work!(pipeline, [statements] execute_group(pipeline, statements).await);
        let result = match self.sessions.transact(WorkKind::Commits, swap_all).await {
            Ok(swapped) => Ok(Some(swapped)),
            Err(fault) if fault.refusal().is_some() => Ok(None),
            Err(fault) => Err(StoreError::from(fault)),
        };
        for (index, waiting) in group.into_iter().enumerate() {
            let outcome = match &result {
                Ok(Some(swapped)) => Outcome::Committed(swapped[index]),
                Ok(None) => Outcome::RolledBack,
                Err(error) => Outcome::Failed(error.clone()),
            };
            // The caller may have stopped waiting.
            drop(waiting.reply.send(outcome));
        }
    }

    /// Takes the oldest swaps whose callers still wait. All workers lock registers in the order of their names, which
    /// avoids deadlocks. The swaps of one register keep their order.
    fn take_group(&self) -> Vec<Waiting> {
        let mut all = self.waiting();
        all.retain(|waiting| !waiting.reply.is_closed());
        let size = all.len().min(LARGEST_GROUP);
        let mut group: Vec<Waiting> = all.drain(..size).collect();
        group.sort_by(|a, b| a.swap.name.cmp(&b.swap.name));
        group
    }

    /// Swaps a register in a transaction of its own, in which a wait or an error affects neither groups nor commits.
    async fn swap_alone(&self, Swap { name, expected, value }: &Swap) -> Result<bool, Fault> {
        let swap =
            Arc::new(Mutation::SwapRegister { name: name.clone(), expected: expected.clone(), value: value.clone() });
        let apply = work!(pipeline, [swap] Tx::new(pipeline, None).apply(&swap).await);
        self.sessions.transact(WorkKind::Writes, apply).await
    }

    fn waiting(&self) -> MutexGuard<'_, Vec<Waiting>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Runs the statements of a group, and returns whether each matched a row.
///
/// An application's transaction can lock a register for long. All other swaps would wait while the group is retried, so
/// its first lock timeout counts as a rejection.
async fn execute_group(pipeline: &mut Pipeline<'_>, statements: Vec<Sql>) -> Result<Vec<bool>, Fault> {
    match pipeline.execute_each(statements).await {
        Err(fault) if fault.is_lock_timeout() => Err(Fault::Rejected("a register is locked".to_owned())),
        result => result,
    }
}
