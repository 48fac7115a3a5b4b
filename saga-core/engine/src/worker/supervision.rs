//! Spawns background tasks, and reports those that end abnormally.

use crate::runtime::shared::Shared;
use std::sync::Arc;
use tokio::task::JoinHandle;

/// Marks a task as dead if it is dropped before the task returns.
struct Guard {
    shared: Arc<Shared>,
    name: &'static str,
    has_returned: bool,
}

impl Drop for Guard {
    fn drop(&mut self) {
        if !self.has_returned {
            self.shared.vitals.task_died(self.name);
        }
    }
}

/// Spawns a task. If it panics or is cancelled, the engine is no longer live.
pub(super) fn spawn(
    shared: &Arc<Shared>,
    name: &'static str,
    task: impl Future<Output = ()> + Send + 'static,
) -> JoinHandle<()> {
    let guard = Guard { shared: shared.clone(), name, has_returned: false };
    tokio::spawn(async move {
        // Move the whole guard into the task, not only the field that is assigned.
        let mut guard = guard;
        match crate::runtime::body::catch_async_panic(Box::pin(task)).await {
            Ok(()) => guard.has_returned = true,
            Err(panic) => error!(task = name, panic, "a background task panicked: restart the process"),
        }
        drop(guard);
    })
}
