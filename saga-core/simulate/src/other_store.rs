//! Runs the simulator on a real database.
//!
//! Virtual time advances whenever the simulator's runtime is idle, and choice points are numbered in the order in which
//! they occur. The database must therefore appear to respond instantly, like the memory store. Each request sets the
//! database's clock, runs on another runtime, and blocks the simulator's thread until it completes.

use saga_store::backend::{Operation, Outcome};
use saga_store::wrappers::signatures::*;
use std::convert::Infallible;
use tokio::runtime::Handle;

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
    // Nothing can be sent on this channel, so `recv` returns when the task drops `is_running`.
    let Err(_disconnected) = ended.recv();
}

/// Wraps a store so that each request has completed by the time that its future is returned.
struct Blocking {
    /// `None` only during `drop`.
    store: Option<Arc<dyn OperatorStore>>,
    runtime: Handle,
    /// The simulator's clock.
    time: VirtualClock,
    /// The database's clock, which is set to `time` before each request.
    clock: ManualClock,
}

impl Blocking {
    fn call<T: Send + 'static, F: Future<Output = Result<T, StoreError>> + Send + 'static>(
        &self,
        request: impl FnOnce(Arc<dyn OperatorStore>) -> F,
    ) -> StoreFuture<'_, T> {
        self.clock.set(self.time.reading());
        let result = match self.store.clone() {
            Some(store) => wait_for(&self.runtime, request(store)),
            None => Err(missing("connection")),
        };
        Box::pin(std::future::ready(result))
    }

    /// Like [`Blocking::call`], for a request that borrows the store.
    fn blocking<T: Send + 'static>(
        &self,
        _method: &str,
        request: impl for<'a> FnOnce(&'a dyn OperatorStore) -> StoreFuture<'a, T> + Send + 'static,
    ) -> StoreFuture<'_, T> {
        self.call(move |store| async move { request(&*store).await })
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

wrap_store!(
    #[policies(
        through(blocking):
            now, commit, begin_again, journal, inbox, run, ended, has_removed_runs, recent_open_runs, runs_matching,
            list, reviews, notices, quarantine, sweep, quarantined, descriptions, describe, paused, workers, health,
            journals, query_runs, ended_reviews, trouble, supports, renew, notified, enroll, leave, described,
            remind, report, is_review_taken, post_if_unchanged;
        trait_default("forwarding it could renumber saved schedules"): runs_by_id, last_entries, open_runs;
        trait_default("it would fire in real time, and make schedules nondeterministic"): changed, news;
        trait_default("the simulator models early takeovers itself"): takes_over_early;
        trait_default("it goes through `claim`"): claim_with_entries;
        trait_default("it reads through `registers`"): key_registers;
        trait_default("simulations use no step transactions, shards or failovers"):
            has_one_writer, transaction_warning, shards, shard_of_tenant, server_identity;
    )]
    impl Store for Blocking {
        fn find(&self, tenant: &str, key: &str) -> StoreFuture<'_, Option<RunRow>> {
            let tenant = tenant.to_owned();
            let key = key.to_owned();
            self.call(move |store| async move { store.find(&tenant, &key).await })
        }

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
);

wrap_store!(
    #[policies(
        through(blocking):
            act, audit, count, count_runs, questions, machines, batches, removable, batch, change_review, remove,
            warnings, undelivered_messages, undelivered_message, settle_message;
        trait_default("it reads through the forwarded methods"): query_reviews, known_workers;
        trait_default("simulations use no shards"): named_shards;
        trait_default("unsupported in a simulation on a database"): message_contents;
    )]
    impl OperatorStore for Blocking {
        fn operator_state(&self) -> Option<&dyn OperatorStateStore> {
            self.store.as_ref()?.operator_state().and(Some(self))
        }
    }
);

wrap_store!(
    #[policies(
        trait_default("it reads through `states_from`"): run_state_from;
        trait_default("unsupported in a simulation on a database"): last_audit_number, change_review_with_state;
    )]
    impl OperatorStateStore for Blocking {
        fn states_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<(String, String)>> {
            let from = from.to_owned();
            self.call(move |store| async move {
                store.operator_state().ok_or_else(|| missing("operator_state"))?.states_from(&from, limit).await
            })
        }

        fn act_with_state(
            &self,
            change: Change,
            state: StateChange,
            record: AuditRecord,
        ) -> StoreFuture<'_, Result<Changed, Refused>> {
            self.call(move |store| async move {
                let states = store.operator_state().ok_or_else(|| missing("operator_state"))?;
                states.act_with_state(change, state, record).await
            })
        }
    }
);

impl OperationStore for Blocking {
    fn commit_operations(&self, operations: Vec<Operation>) -> StoreFuture<'_, Vec<Result<Outcome, Refused>>> {
        self.call(move |store| async move {
            store.operations().ok_or_else(|| missing("operations"))?.commit_operations(operations).await
        })
    }
}

impl RegisterStore for Blocking {
    fn registers_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<(String, String)>> {
        let from = from.to_owned();
        self.call(move |store| async move {
            store.registers().ok_or_else(|| missing("registers"))?.registers_from(&from, limit).await
        })
    }

    fn swap_register(&self, name: &str, old: Option<String>, new: Option<String>) -> StoreFuture<'_, bool> {
        let name = name.to_owned();
        self.call(move |store| async move {
            store.registers().ok_or_else(|| missing("registers"))?.swap_register(&name, old, new).await
        })
    }
}

impl DeduplicationStore for Blocking {
    fn sent_once(&self, run: RunId, once: &str) -> StoreFuture<'_, Option<(RunId, InboxItem)>> {
        let once = once.to_owned();
        self.call(move |store| async move {
            store.deduplication().ok_or_else(|| missing("deduplication"))?.sent_once(run, &once).await
        })
    }
}

impl ScheduleStore for Blocking {
    fn schedules_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<ScheduleRow>> {
        let from = from.to_owned();
        self.call(move |store| async move {
            store.schedules().ok_or_else(|| missing("schedules"))?.schedules_from(&from, limit).await
        })
    }

    fn write_schedule(&self, write: ScheduleWrite) -> StoreFuture<'_, bool> {
        self.call(move |store| async move {
            store.schedules().ok_or_else(|| missing("schedules"))?.write_schedule(write).await
        })
    }

    fn due_schedules(
        &self,
        sagas: Option<Vec<String>>,
        at: Timestamp,
        limit: u32,
    ) -> StoreFuture<'_, Vec<ScheduleRow>> {
        self.call(move |store| async move {
            store.schedules().ok_or_else(|| missing("schedules"))?.due_schedules(sagas, at, limit).await
        })
    }
}
