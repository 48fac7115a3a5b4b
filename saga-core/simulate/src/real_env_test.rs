//! The two closures of `Explore::real_environment`, and the lifetime of what they create for a schedule.

use super::invariants::base::End;
use super::real_env::RealEnv;
use super::real_env::network::Network;
use super::real_env::runtime::{LONGEST_WAIT, Stopped, new_runtime, shared_runtime, wait_for};
use std::any::Any;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Runtime;

/// How long the tasks of a schedule get to stop, so that the next schedule can bind their ports.
const SHUTDOWN: Duration = Duration::from_secs(1);

type LocalFuture<T> = Pin<Box<dyn Future<Output = T>>>;

/// What the test has created for one schedule.
struct Created {
    environment: Arc<dyn Any + Send + Sync>,
    /// Calls the test's check with this environment and its mocks.
    check: Arc<dyn Fn(Arc<End>) -> LocalFuture<()> + Send + Sync>,
}

/// The closures of the test, with their types erased.
pub(crate) struct RealEnvTest {
    create: Arc<dyn Fn(Network) -> LocalFuture<Created> + Send + Sync>,
}

impl RealEnvTest {
    pub(crate) fn new<P: Send + Sync + 'static, M: Send + Sync + 'static>(
        create: impl AsyncFn(Network) -> (P, M) + Send + Sync + 'static,
        check: impl AsyncFn(&P, &M, &End) + Send + Sync + 'static,
    ) -> RealEnvTest {
        let create = Arc::new(create);
        let check = Arc::new(check);
        let create = move |network: Network| -> LocalFuture<Created> {
            let create = create.clone();
            let check = check.clone();
            Box::pin(async move {
                let (environment, mocks) = (*create)(network).await;
                let environment = Arc::new(environment);
                let mocks = Arc::new(mocks);
                let environment_for_check = environment.clone();
                let check = move |end: Arc<End>| -> LocalFuture<()> {
                    let check = check.clone();
                    let environment = environment_for_check.clone();
                    let mocks = mocks.clone();
                    Box::pin(async move { (*check)(&environment, &mocks, &end).await })
                };
                Created { environment, check: Arc::new(check) }
            })
        };
        RealEnvTest { create: Arc::new(create) }
    }

    /// Creates the environment of one schedule.
    pub(crate) fn start(&self, max_effects: Option<usize>) -> Result<Fixture, String> {
        let describe = |stopped: Stopped| format!("the closure that creates the environment {stopped}");
        let runtime = new_runtime().map_err(|error| describe(Stopped::NotStarted(error.to_string())))?;
        let create = self.create.clone();
        let network = Network::new(runtime.handle().clone());
        let network_for_test = network.clone();
        // The reset of the tables may add a connection to a pool that all schedules share. It would break with the
        // schedule's runtime, so `create` runs on the shared one.
        match wait_for("environment", LONGEST_WAIT, move || create(network_for_test)) {
            Ok(created) => {
                let env = Arc::new(RealEnv::new(Arc::downgrade(&created.environment), network, max_effects));
                Ok(Fixture { env, owned: Some((created, runtime)) })
            }
            Err(stopped) => {
                runtime.shutdown_background();
                Err(describe(stopped))
            }
        }
    }
}

/// The environment of one schedule. Dropping it stops its proxies, and the tasks of [`Network::spawn`].
pub(crate) struct Fixture {
    pub(crate) env: Arc<RealEnv>,
    /// `None` only during `drop`.
    owned: Option<(Created, Runtime)>,
}

impl Fixture {
    /// Runs the test's check. A panic is printed with `thread_name`.
    pub(crate) fn check(&self, thread_name: &str, end: Arc<End>) -> Result<(), String> {
        let Some((created, _)) = &self.owned else { return Ok(()) };
        let check = created.check.clone();
        let state = end.state;
        wait_for(thread_name, LONGEST_WAIT, move || check(end)).map_err(|stopped| match stopped {
            Stopped::Panicked(message) => format!("the test's check fails (the run's state is `{state}`): {message}"),
            stopped => format!("the test's check {stopped}"),
        })
    }
}

impl Drop for Fixture {
    fn drop(&mut self) {
        let Some((created, runtime)) = self.owned.take() else { return };
        let stop = move || {
            // A connection may spawn a task when it is dropped.
            let entered = shared_runtime().ok().map(|shared| shared.enter());
            drop(created);
            drop(entered);
            runtime.shutdown_timeout(SHUTDOWN);
        };
        // The thread of an async test must not wait for a runtime.
        let _ = std::thread::spawn(stop).join();
    }
}
