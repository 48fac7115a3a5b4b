//! The forms that each worker uses for a step. It stores them before the step's first HTTP write.

use super::in_own_task;
use crate::sync::Mutex;
use saga_model::journal::Phase;
use saga_model::key::UsedForms;
use saga_store::{Store, StoreError, WorkerId, registers};
use std::collections::HashMap;
use std::fmt;
use std::sync::Arc;

/// The number of workers that a step's register lists. The oldest entry is dropped first.
const MAX_WORKERS: usize = 256;

/// The value of a step's register.
type Workers = Vec<(String, UsedForms)>;

/// The forms that one worker has stored in the registers.
pub(crate) struct WorkerForms {
    store: Arc<dyn Store>,
    worker: WorkerId,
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
        let (_, workers) = registers::read_json::<Workers>(registers, &register_name(step, phase)).await?;
        Ok(workers.into_iter().find(|(name, _)| name == worker).map(|(_, used)| used).unwrap_or_default())
    }

    /// Returns all of this worker's forms for the step, unless they are stored already.
    fn missing(&self, step: &'static str, phase: Phase, used: &UsedForms) -> Option<UsedForms> {
        let stored = self.stored.lock().get(&(step, phase)).cloned().unwrap_or_default();
        // The stored writes take precedence, so that a step that alternates headers does not keep rewriting its register.
        Some(stored.union(used).union(&stored)).filter(|all| *all != stored)
    }

    pub(super) async fn add(
        self: &Arc<Self>,
        step: &'static str,
        phase: Phase,
        used: UsedForms,
    ) -> Result<(), StoreError> {
        if self.missing(step, phase, &used).is_none() {
            return Ok(());
        }
        in_own_task(self.clone().write(step, phase, used)).await
    }

    async fn write(self: Arc<Self>, step: &'static str, phase: Phase, used: UsedForms) -> Result<(), StoreError> {
        let _writing = self.writing.lock().await;
        let Some(all) = self.missing(step, phase, &used) else { return Ok(()) };
        let name = register_name(step, phase);
        while let Some(registers) = self.store.registers() {
            let (text, mut workers) = registers::read_json::<Workers>(registers, &name).await?;
            workers.retain(|(worker, _)| *worker != self.worker.0);
            workers.insert(0, (self.worker.0.clone(), all.clone()));
            workers.truncate(MAX_WORKERS);
            if registers.swap_register(&name, text, Some(serde_json::json!(workers).to_string())).await? {
                break;
            }
        }
        self.stored.lock().insert((step, phase), all);
        Ok(())
    }
}

fn register_name(step: &str, phase: Phase) -> String {
    format!("key-forms {} {step}", phase.name())
}
