//! A service that logs its requests, and helpers that count what the workers did.

use crate::fixtures::virtual_store;
use saga_core::store::{MemoryStore, Page, RunFilter, RunRow, Store};
use saga_core::{
    Client, Engine, EngineBuilder, PlainFailure, RunId, SagaType, Start, StepCx, StepOutput, UndoCx, step,
};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Clones share their log.
#[derive(Debug, Clone, Default)]
pub struct Service {
    log: Arc<Mutex<Vec<String>>>,
    is_down: Arc<AtomicBool>,
}

impl Service {
    /// Logs a request, and answers after `millis`.
    pub async fn call(&self, name: &str, millis: u64) -> Result<(), PlainFailure> {
        if self.is_down.load(Ordering::SeqCst) {
            return Err(PlainFailure::transient("503"));
        }
        self.log.lock().unwrap().push(name.to_owned());
        if millis > 0 {
            tokio::time::sleep(Duration::from_millis(millis)).await;
        }
        Ok(())
    }

    pub fn set_down(&self, is_down: bool) {
        self.is_down.store(is_down, Ordering::SeqCst);
    }

    pub fn log(&self) -> Vec<String> {
        self.log.lock().unwrap().clone()
    }

    pub fn total(&self) -> usize {
        self.log.lock().unwrap().len()
    }

    pub fn count(&self, name: &str) -> usize {
        self.log.lock().unwrap().iter().filter(|logged| *logged == name).count()
    }
}

#[step(compensable(undo = take_back), idempotent, timeout = "1h")]
pub async fn request(cx: &StepCx<Service>, name: &str, millis: u64) -> Result<(), PlainFailure> {
    cx.env().call(name, millis).await
}

pub async fn take_back(cx: &UndoCx<Service>, _: &str, _: u64, _: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    cx.env().call("undo", 0).await
}

/// A store in virtual time, and its service.
pub(super) struct Site {
    pub(super) store: Arc<MemoryStore>,
    pub(super) client: Client,
    pub(super) service: Service,
}

impl Site {
    pub(super) fn new() -> Site {
        let store = virtual_store();
        Site { client: Client::new(store.clone()), store, service: Service::default() }
    }

    /// Returns a worker with the default settings and no saga.
    pub(super) fn worker(&self) -> EngineBuilder<Service> {
        Engine::builder(self.store.clone(), self.service.clone())
    }

    /// Starts runs through the client, in order.
    pub(super) async fn start<S: SagaType>(&self, count: usize, start: impl Fn(usize) -> Start<S>) -> Vec<RunId> {
        let mut runs = Vec::new();
        for number in 0..count {
            runs.push(self.client.start(start(number)).await.unwrap().id());
        }
        runs
    }

    pub(super) async fn rows(&self, runs: &[RunId]) -> Vec<RunRow> {
        self.store.runs_by_id(runs.to_vec()).await.unwrap()
    }

    pub(super) async fn all_runs(&self) -> Vec<RunId> {
        let rows = self.client.runs(RunFilter::default(), Page::first(1_000)).await.unwrap();
        rows.into_iter().map(|row| row.run).collect()
    }

    /// Returns how often these runs were claimed.
    pub(super) async fn claims(&self, runs: &[RunId]) -> u64 {
        self.rows(runs).await.iter().map(|row| row.fence).sum()
    }

    pub(super) async fn leases(&self, runs: &[RunId]) -> usize {
        self.rows(runs).await.iter().filter(|row| row.worker.is_some()).count()
    }
}

pub(super) async fn pass(seconds: u64) {
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}
