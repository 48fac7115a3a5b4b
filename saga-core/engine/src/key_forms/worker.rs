//! The forms that each worker uses for a step. It stores them before the step's first HTTP write.
//!
//! If a worker dies during an attempt, its successor reads here in which form that worker sends the step's keys. All
//! calls of a step share the record, so it is rarely written.
//!
//! A *form* is one spelling of an idempotency key: long (`run:call:step`), short (base32) or UUID. A service takes
//! another form for another key. A *register* is a named value in the store that all workers share.

use super::in_own_task;
use crate::sync::Mutex;
use saga_model::journal::Phase;
use saga_model::key::UsedForms;
use saga_store::registers::families::KEY_FORMS;
use saga_store::registers::{Register, RegisterStore};
use saga_store::{Store, StoreError, WorkerId};
use std::collections::HashMap;
use std::fmt;
use std::sync::Arc;

/// The number of workers that a step's register lists. The oldest entry is dropped first.
const MAX_WORKERS: usize = 256;

/// The value of a step's register: the ID and the forms of each worker, with the latest writer first.
type Workers = Vec<(String, UsedForms)>;

/// The forms that one worker has stored in the registers.
pub(crate) struct WorkerForms {
    store: Arc<dyn Store>,
    worker: WorkerId,
    /// A copy of this worker's entries in the registers, by step name and phase.
    stored: Mutex<HashMap<(&'static str, Phase), UsedForms>>,
    /// Lets a burst of first attempts share one write.
    writing: tokio::sync::Mutex<()>,
}

impl fmt::Debug for WorkerForms {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WorkerForms").finish_non_exhaustive()
    }
}

impl WorkerForms {
    pub(crate) fn new(store: Arc<dyn Store>, worker: WorkerId) -> Arc<WorkerForms> {
        Arc::new(WorkerForms { store, worker, stored: Mutex::default(), writing: Default::default() })
    }

    /// Returns the forms that `worker` has sent for any call of this step or undo.
    pub(crate) async fn of(&self, worker: &str, step: &str, phase: Phase) -> Result<UsedForms, StoreError> {
        let Some(registers) = self.store.registers() else { return Ok(UsedForms::default()) };
        let workers = register(registers, step, phase).read().await?.value.unwrap_or_default();
        Ok(workers.into_iter().find(|(name, _)| name == worker).map(|(_, used)| used).unwrap_or_default())
    }

    /// Stores that this worker uses these forms for the step, unless it has done so before.
    pub(super) async fn add(
        self: &Arc<Self>,
        step: &'static str,
        phase: Phase,
        used: UsedForms,
    ) -> Result<(), StoreError> {
        if self.updated_forms(step, phase, &used).is_none() {
            return Ok(());
        }
        in_own_task(self.clone().write(step, phase, used)).await
    }

    async fn write(self: Arc<Self>, step: &'static str, phase: Phase, used: UsedForms) -> Result<(), StoreError> {
        let _writing = self.writing.lock().await;
        let Some(all) = self.updated_forms(step, phase, &used) else { return Ok(()) };
        if let Some(registers) = self.store.registers() {
            let put_first = |workers: &mut Workers| {
                workers.retain(|(worker, _)| *worker != self.worker.0);
                workers.insert(0, (self.worker.0.clone(), all.clone()));
                workers.truncate(MAX_WORKERS);
            };
            register(registers, step, phase).rewrite(put_first).await?;
        }
        self.stored.lock().insert((step, phase), all);
        Ok(())
    }

    /// Returns all of this worker's forms for the step, or `None` if `used` adds nothing to the stored ones.
    fn updated_forms(&self, step: &'static str, phase: Phase, used: &UsedForms) -> Option<UsedForms> {
        let stored = self.stored.lock().get(&(step, phase)).cloned().unwrap_or_default();
        // A step may send its key to one service in one header for some calls, and in another header for others.
        // `union` keeps one first write per service, that of its argument, so each such call would rewrite the
        // register. The first union therefore adds what is new, and the second restores the stored first writes.
        let all = stored.union(used).union(&stored);
        if all == stored { None } else { Some(all) }
    }
}

fn register<'a>(registers: &'a dyn RegisterStore, step: &str, phase: Phase) -> Register<'a, Workers> {
    KEY_FORMS.register(registers, format_args!("{} {step}", phase.name()))
}
