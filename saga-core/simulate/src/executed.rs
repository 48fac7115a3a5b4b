//! The record of the user's code that has run in any execution of a simulation.

use super::names::StepPath;
use saga_model::journal::Phase;
use std::collections::HashSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

#[derive(Default)]
pub(crate) struct Executed {
    functions: Mutex<HashSet<(StepPath, Phase)>>,
    has_proxied_request: AtomicBool,
}

impl Executed {
    fn functions(&self) -> MutexGuard<'_, HashSet<(StepPath, Phase)>> {
        self.functions.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn note(&self, step: StepPath, phase: Phase) {
        self.functions().insert((step, phase));
    }

    pub(crate) fn has(&self, step: StepPath, phase: Phase) -> bool {
        self.functions().contains(&(step, phase))
    }

    pub(crate) fn note_proxied_request(&self) {
        self.has_proxied_request.store(true, Ordering::Relaxed);
    }

    pub(crate) fn has_proxied_request(&self) -> bool {
        self.has_proxied_request.load(Ordering::Relaxed)
    }
}
