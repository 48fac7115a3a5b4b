//! Runs what is due, and then returns: the worker of a process that does not stay up.

use super::EngineBuilder;
use crate::engine::Engine;
use crate::engine::build_error::BuildError;
use crate::runtime::registry::{RegisteredSaga, Registry};
use crate::sync::Mutex;
use crate::worker::housekeeping::Lifetime;
use crate::worker::invocation::Invocation;
use saga_model::contract::StepContract;
use saga_model::decide;
use saga_store::{Budget, DueReport, StoreError};
use std::pin::Pin;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

impl<P: Send + Sync + 'static> EngineBuilder<P> {
    /// Executes the runs that are due, and returns as soon as none is left, or else within `budget`. Use it instead of
    /// [`EngineBuilder::start`] in a serverless function, a cron job or a command-line tool. Each call is an *invocation*.
    ///
    /// An invocation also does what a permanent worker does on a timer. It starts the runs of schedules, calls the
    /// notifier, serves the queues of limits and breakers, and sweeps. It leaves no lease and no task behind.
    ///
    /// - Attempts start only while the budget has room for the longest `timeout` of all registered steps, plus 2 seconds.
    ///   The end of the budget therefore interrupts only the steps of the next rule.
    /// - The `timeout` of an idempotent step with a `checkpoint` does not count, unless it declares `unknown = review`.
    ///   The end of the budget interrupts such a step, its check or its undo, and a later invocation repeats it. That uses
    ///   up no retry, unless the attempt had half of the budget and saved no new checkpoint: it has then timed out.
    /// - An invocation waits out a sleep or a backoff of up to a second. It also waits a second for the queue of a limit
    ///   or a breaker to move. The report tells you when to call again for the rest.
    /// - Invocations can overlap, and can share a store with permanent workers. If one is killed, the first one after its
    ///   lease has expired takes over its runs.
    /// - For 25 hours after an invocation, no run is quarantined because its sagas have no worker.
    ///
    #[doc = include_str!("../../docs/run_due.md")]
    ///
    /// # Errors
    /// Fails like [`EngineBuilder::start`], and if the store does not answer within the budget. Fails with
    /// [`BuildError::BudgetTooShort`] if `budget` is less than that longest `timeout` plus 5 seconds.
    #[doc(alias = "serverless", alias = "lambda", alias = "cron")]
    pub async fn run_due(self, budget: Duration) -> Result<DueReport, BuildError> {
        self.note_unselected_defaults();
        let _environment = self.environment.clone();
        self.without_environment().invoke_boxed(budget).await
    }
}

impl EngineBuilder<()> {
    /// Boxed, so that the worker is compiled in this crate instead of in every crate that awaits it.
    fn invoke_boxed(self, budget: Duration) -> Pin<Box<dyn Future<Output = Result<DueReport, BuildError>> + Send>> {
        Box::pin(self.resolved().invoke(budget))
    }

    async fn invoke(self, length: Duration) -> Result<DueReport, BuildError> {
        let budget = start_budget(&self.registry, length)?;
        let too_slow = |_| StoreError::Unavailable("no response within the budget".to_owned());
        let (worker, client, notifier) =
            timeout_at(budget.last_start, self.check_and_build()).await.map_err(too_slow)??;
        worker.shared.budget.get_or_init(|| length);
        let loops = Mutex::new(worker.spawn_loops(&client, Lifetime::Invocation));
        let engine = Engine::<()> { worker: worker.clone(), client: client.clone(), loops, _environment: None };
        let invocation = Invocation::new(worker, client, notifier);

        invocation.work(budget).await;
        let grace = budget.last_result.saturating_duration_since(Instant::now());
        timeout_at(budget.end, engine.stop(grace)).await.map_err(too_slow)?;
        drop(engine);
        Ok(invocation.finish(budget).await?)
    }
}

fn start_budget(registry: &Registry, budget: Duration) -> Result<Budget, BuildError> {
    let contracts = registry.sorted().flat_map(|saga| saga.steps.contracts().filter(|step| !can_resume(saga, step)));
    let slowest = contracts.max_by_key(|contract| contract.timeout);
    let timeout = slowest.map_or(Duration::ZERO, |contract| contract.timeout);
    Budget::start(budget, timeout).ok_or_else(|| BuildError::BudgetTooShort {
        minimum: Budget::minimum(timeout),
        step: slowest.map(|contract| contract.name),
    })
}

fn can_resume(saga: &RegisteredSaga, step: &StepContract) -> bool {
    let has_checkpoints = saga.steps.extras.get(step.name).is_some_and(|extras| extras.checkpoint.is_some());
    decide::can_resume(step, has_checkpoints)
}
