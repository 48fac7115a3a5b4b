//! A worker that a test can stop or kill.

use saga_core::{Engine, EngineBuilder};
use saga_faults::FakeRemote;
use std::sync::Arc;
use std::time::Duration;

/// A worker with its own runtime. Dropping it kills it.
pub(crate) struct Worker {
    runtime: Option<tokio::runtime::Runtime>,
    engine: Option<Arc<Engine<FakeRemote>>>,
}

impl Worker {
    pub(super) async fn start(builder: EngineBuilder<FakeRemote>) -> Result<Worker, saga_core::BuildError> {
        // With one thread, a step that blocks it also prevents lease renewal.
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        let mut worker = Worker { engine: None, runtime: Some(runtime) };
        let starting = worker.runtime.as_ref().unwrap().spawn(builder.start());
        worker.engine = Some(Arc::new(starting.await.unwrap()?));
        Ok(worker)
    }

    pub(crate) fn engine(&self) -> &Arc<Engine<FakeRemote>> {
        self.engine.as_ref().unwrap()
    }

    /// Kills the worker immediately. It writes nothing more, and does not release its leases.
    pub(crate) fn kill(self) {
        drop(self);
    }

    /// Starts a graceful stop without waiting for it.
    pub(crate) fn begin_stop(&self, grace: Duration) {
        let engine = self.engine().clone();
        self.runtime.as_ref().unwrap().spawn(async move { engine.stop(grace).await });
    }

    /// Stops the worker gracefully, and returns the result of [`Engine::stop`].
    pub(crate) async fn stop(&self, grace: Duration) -> bool {
        let engine = self.engine().clone();
        self.runtime.as_ref().unwrap().spawn(async move { engine.stop(grace).await }).await.unwrap()
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

/// Stops all workers gracefully.
pub(crate) async fn stop_all(workers: Vec<Worker>) {
    for worker in &workers {
        worker.stop(Duration::from_secs(5)).await;
    }
}
