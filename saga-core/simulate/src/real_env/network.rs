//! The tasks and the delayed requests of one schedule in a real environment.

use crate::choice::Choice;
use std::fmt;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::runtime::Handle;

/// Chooses what happens to a request, given its method and path, and whether that method is safe.
pub(crate) type Choose = Box<dyn FnMut(String, bool) -> Choice + Send>;

/// Sends a delayed request to its mock.
pub(crate) type Delivery = Pin<Box<dyn Future<Output = ()> + Send>>;

/// The network between the steps and their mocks during one schedule of
/// [`Explore::real_environment`](crate::Explore::real_environment).
#[derive(Clone)]
pub struct Network {
    /// Ends with the schedule, and the proxies with it.
    pub(super) runtime: Handle,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
pub(super) struct State {
    /// Set during an attempt. Other requests, such as those of the test's check, get no faults.
    #[cfg_attr(not(feature = "proxy"), allow(dead_code, reason = "only the proxy reads it"))]
    pub(super) choose: Option<Choose>,
    pub(super) delayed: Vec<(Choice, Delivery)>,
    /// The first failure to connect to a mock.
    pub(super) error: Option<String>,
}

impl fmt::Debug for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Network").finish_non_exhaustive()
    }
}

impl Network {
    pub(crate) fn new(runtime: Handle) -> Network {
        Network { runtime, state: Arc::default() }
    }

    /// Spawns a task that ends with the schedule, such as the server of a mock. A task of `tokio::spawn` would stay until
    /// the process ends.
    pub fn spawn(&self, task: impl Future<Output: Send> + Send + 'static) {
        self.runtime.spawn(async move { drop(task.await) });
    }

    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn start_attempt(&self, choose: Choose) {
        self.state().choose = Some(choose);
    }

    /// Stops injecting faults. Returns the requests that have not been delivered yet, each with its fault.
    pub(crate) fn end_attempt(&self) -> Vec<(Choice, Delivery)> {
        let mut state = self.state();
        state.choose = None;
        std::mem::take(&mut state.delayed)
    }

    pub(crate) fn error(&self) -> Option<String> {
        self.state().error.clone()
    }
}
