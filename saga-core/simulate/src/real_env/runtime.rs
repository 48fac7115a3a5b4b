//! Runs the user's code on a real runtime, and blocks the simulator's thread until it ends.

use saga_engine::runtime::body::catch_async_panic;
use std::sync::LazyLock;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;
use std::{fmt, io};
use tokio::runtime::{Builder, Handle, Runtime};

/// How long any piece of the user's code may take.
pub(crate) const LONGEST_WAIT: Duration = Duration::from_secs(60);

/// Why the code did not return.
pub(crate) enum Stopped {
    Panicked(String),
    TimedOut(Duration),
    NotStarted(String),
}

impl fmt::Display for Stopped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Stopped::Panicked(message) => write!(f, "panics: {message}"),
            Stopped::TimedOut(limit) => write!(
                f,
                "hangs: it has not returned after {limit:?} of real time, although no delay was injected. Nothing \
                 else runs meanwhile, so it cannot wait for another step or for a cancel"
            ),
            Stopped::NotStarted(error) => write!(f, "cannot be started: {error}"),
        }
    }
}

pub(crate) fn new_runtime() -> io::Result<Runtime> {
    Builder::new_multi_thread().worker_threads(1).enable_all().build()
}

/// Returns the runtime of the user's code. It is never shut down, because a connection works only as long as the
/// runtime that has opened it, and a test may use one pool for many simulations.
pub(crate) fn shared_runtime() -> Result<&'static Handle, Stopped> {
    static RUNTIME: LazyLock<io::Result<Runtime>> = LazyLock::new(new_runtime);
    match &*RUNTIME {
        Ok(runtime) => Ok(runtime.handle()),
        Err(error) => Err(Stopped::NotStarted(error.to_string())),
    }
}

/// Runs the future that `start` returns on the shared runtime, and drops it after `limit`.
///
/// The future gets its own thread, so it need not be `Send`, and the limit holds even if it blocks that thread.
pub(crate) fn wait_for<F: Future<Output: Send + 'static>>(
    thread_name: &str,
    limit: Duration,
    start: impl FnOnce() -> F + Send + 'static,
) -> Result<F::Output, Stopped> {
    let runtime = shared_runtime()?;
    let (sender, result) = channel();
    // When this function returns, it drops `_is_waiting`, which makes the thread drop the future.
    let (_is_waiting, stopped_waiting) = tokio::sync::oneshot::channel::<()>();
    let work = move || async move {
        tokio::select! {
            output = catch_async_panic(Box::pin(async move { start().await })) => drop(sender.send(output)),
            _ = stopped_waiting => {}
        }
    };
    let thread = std::thread::Builder::new().name(thread_name.to_owned());
    thread.spawn(move || runtime.block_on(work())).map_err(|error| Stopped::NotStarted(error.to_string()))?;
    match result.recv_timeout(limit) {
        Ok(output) => output.map_err(Stopped::Panicked),
        Err(RecvTimeoutError::Timeout) => Err(Stopped::TimedOut(limit)),
        Err(RecvTimeoutError::Disconnected) => Err(Stopped::Panicked("its thread has ended".to_owned())),
    }
}
