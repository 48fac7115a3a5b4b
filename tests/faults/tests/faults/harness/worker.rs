//! A worker that a test can stop or kill. Knows no store.

use saga_core::{Engine, EngineBuilder};
use saga_faults::FakeRemote;
use std::sync::Arc;
use std::time::Duration;

/// A worker in a runtime of its own. Dropped, it is killed.
pub(crate) struct Worker {
    runtime: Option<tokio::runtime::Runtime>,
    engine: Option<Arc<Engine<FakeRemote>>>,
}

impl Worker {
    pub(super) async fn start(builder: EngineBuilder<FakeRemote>) -> Result<Worker, saga_core::BuildError> {
        // One thread: a step that blocks it also keeps the lease from being renewed.
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        let mut worker = Worker { engine: None, runtime: Some(runtime) };
        let starting = worker.runtime.as_ref().unwrap().spawn(builder.start());
        worker.engine = Some(Arc::new(starting.await.unwrap()?));
        Ok(worker)
    }

    pub(crate) fn engine(&self) -> &Arc<Engine<FakeRemote>> {
        self.engine.as_ref().unwrap()
    }

    /// Ends it in the middle of whatever it does: nothing more is written, no lease given back.
    pub(crate) fn kill(self) {
        drop(self);
    }

    /// Asks it to stop, and does not wait.
    pub(crate) fn begin_stop(&self, grace: Duration) {
        let engine = self.engine().clone();
        self.runtime.as_ref().unwrap().spawn(async move { engine.stop(grace).await });
    }

    /// Asks it to stop, and waits until it has.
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

/// Stops all of them.
pub(crate) async fn stop_all(workers: Vec<Worker>) {
    for worker in &workers {
        worker.stop(Duration::from_secs(5)).await;
    }
}
