//! Runs the steps that have no stub against the test's environment.

use crate::attempt::{Request, TestRun};
use saga_engine::authoring::reporter::Reporter;
use saga_engine::authoring::step_table::AnyStep;
use saga_engine::authoring::test_hooks::TestAttempt;
use saga_model::contract::Defaults;
use saga_model::decide::{AttemptStart, AuthoredOutcome};
use saga_model::journal::{Phase, Run};
use saga_model::payload::Payload;
use std::sync::Arc;
use tokio::runtime::{Builder, Runtime};

pub(super) struct RealSteps {
    steps: Vec<Arc<dyn AnyStep>>,
    test: TestRun,
    /// One runtime for all attempts, because a mock may keep tasks or connections. It is `None` only during the drop.
    runtime: Option<Runtime>,
}

impl RealSteps {
    pub(super) fn new(steps: Vec<Arc<dyn AnyStep>>) -> Result<RealSteps, String> {
        let runtime = Builder::new_current_thread().enable_all().build().map_err(|error| error.to_string())?;
        Ok(RealSteps { steps, test: TestRun::new(None), runtime: Some(runtime) })
    }

    /// Makes one attempt, and returns its outcome and its checkpoint. A panic, or a timeout in real time, fails the test.
    pub(super) fn attempt(
        &self,
        run: &Run,
        start: AttemptStart,
        defaults: Defaults,
    ) -> Result<(AuthoredOutcome, Option<Payload>), String> {
        let AttemptStart { call, phase, attempt } = start;
        let state = run.step(call).ok_or_else(|| format!("call {call} is not a step"))?;
        let name = &state.step;
        let step = self.steps.iter().find(|step| step.contract().name == name);
        let (step, runtime) = step.zip(self.runtime.as_ref()).ok_or_else(|| format!("`{name}` is not a step"))?;
        let context = TestAttempt {
            run: run.id,
            tenant: Arc::default(),
            run_context: run.context().clone(),
            call,
            effect_key: run.key(call, Phase::Forward),
            undo_key: run.key(call, Phase::Undo),
            attempt,
            time_left: step.contract().timeout,
            needs_described_not_found: defaults.needs_described_not_found(step.contract()),
            cancellation: self.test.cancellation.clone(),
            blobs: self.test.blobs.clone(),
            reporter: Arc::new(Reporter::resuming(run.checkpoint(call).cloned())),
        };
        self.test.ledger().evidence = run.outputs(state.needs.iter().chain(&state.consumes));
        let request = Request {
            step: step.clone(),
            inputs: state.inputs.clone(),
            read_output: |_| None,
            consumes: state.consumes.clone(),
            context,
        };
        let execute = || runtime.block_on(request.execute(&self.test, phase, state.output()));
        // The test's own thread may be inside another runtime, where blocking on this one would panic.
        match std::thread::scope(|scope| scope.spawn(execute).join()) {
            Ok(Ok(result)) => {
                let outcome = AuthoredOutcome { outcome: result.outcome, author: result.author };
                Ok((outcome, request.context.reporter.checkpoint()))
            }
            Ok(Err(failed)) => {
                Err(format!("an attempt of `{name}` ({}) failed: {}", phase.name(), failed.report.message))
            }
            Err(panic) => std::panic::resume_unwind(panic),
        }
    }
}

impl Drop for RealSteps {
    /// Does not wait for the runtime's threads, which an async test may not do.
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}
