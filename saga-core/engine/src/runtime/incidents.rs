//! A worker's share of the incidents: the place where they are kept, and the failing steps that it has yet to store.

use crate::sync::Mutex;
use saga_model::journal::Phase;
use saga_store::{RegisterStore, Store, StoreFuture};
use std::collections::BTreeMap;
use std::future::ready;
use std::sync::Arc;

/// A step or an undo that keeps failing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FailingStep {
    pub(crate) saga: &'static str,
    pub(crate) step: &'static str,
    pub(crate) phase: Phase,
    pub(crate) owner: &'static str,
}

pub(crate) struct LocalIncidents {
    store: Arc<dyn Store>,
    /// On a custom store without registers, each worker has its own incidents.
    in_memory: MemoryRegisters,
    /// Each step comes with the code of its first noted failure.
    failing: Mutex<Vec<(FailingStep, Option<String>)>>,
}

impl LocalIncidents {
    pub(crate) fn new(store: Arc<dyn Store>) -> LocalIncidents {
        LocalIncidents { store, in_memory: MemoryRegisters::default(), failing: Mutex::default() }
    }

    /// Returns whether all workers share the incidents.
    pub(crate) fn are_stored(&self) -> bool {
        self.store.registers().is_some()
    }

    /// Returns the registers that hold the incidents.
    pub(crate) fn registers(&self) -> &dyn RegisterStore {
        self.store.registers().unwrap_or(&self.in_memory)
    }

    pub(crate) fn note_failing(&self, step: FailingStep, code: Option<String>) {
        let mut failing = self.failing.lock();
        if !failing.iter().any(|(known, _)| *known == step) {
            failing.push((step, code));
        }
    }

    pub(crate) fn take_failing(&self) -> Vec<(FailingStep, Option<String>)> {
        std::mem::take(&mut self.failing.lock())
    }
}

#[derive(Default)]
struct MemoryRegisters(Mutex<BTreeMap<String, String>>);

impl RegisterStore for MemoryRegisters {
    fn registers_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<(String, String)>> {
        let registers = self.0.lock();
        let page = registers.range(from.to_owned()..).take(limit as usize);
        Box::pin(ready(Ok(page.map(|(name, value)| (name.clone(), value.clone())).collect())))
    }

    fn swap_register(&self, name: &str, expected: Option<String>, value: Option<String>) -> StoreFuture<'_, bool> {
        let mut registers = self.0.lock();
        let is_expected = registers.get(name) == expected.as_ref();
        if is_expected {
            match value {
                Some(value) => registers.insert(name.to_owned(), value),
                None => registers.remove(name),
            };
        }
        Box::pin(ready(Ok(is_expected)))
    }
}
