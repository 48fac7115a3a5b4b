//! The context of a run, and a hook around its attempts.

use typed_sagas::hook::{AttemptHook, AttemptInfo, Next};
use typed_sagas::{PlainFailure, Saga, StepCx, saga, step};

// ANCHOR: step
#[step(read_only, idempotent)]
pub async fn greet(cx: &StepCx) -> Result<String, PlainFailure> {
    let user = cx.context().get("user").unwrap_or("guest");
    Ok(format!("Hello, {user}"))
}
// ANCHOR_END: step

#[saga(version = 1, owner = "shop")]
pub async fn welcome(cx: &mut Saga) -> Result<String, PlainFailure> {
    Ok(greet(cx).await?.into_inner())
}

// ANCHOR: hook
tokio::task_local!(pub static REQUEST_ID: Option<String>);

#[derive(Debug)]
pub struct Observe;

impl AttemptHook for Observe {
    async fn around(&self, attempt: &AttemptInfo, next: Next<'_>) {
        let request_id = attempt.context.get("request").map(str::to_owned);
        if let Err(failure) = REQUEST_ID.scope(request_id, next.run()).await {
            tracing::error!(step = attempt.step, code = failure.code, "report this to your error tracker");
        }
    }
}
// ANCHOR_END: hook

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;
    use typed_sagas::{Engine, MemoryStore, RunOutcome, simulate::explore, testing::TestCx};

    #[tokio::test]
    async fn a_step_reads_the_context() -> Result<(), Box<dyn std::error::Error>> {
        let builder = Engine::builder(Arc::new(MemoryStore::new()), ()).saga::<welcome>().hook(Observe);
        let (engine, request_id) = (builder.start().await?, "req-81f3");
        // ANCHOR: start
        let run = engine.start(welcome()).key("visit-7").context("user", "anna").context("request", request_id).await?;
        // ANCHOR_END: start
        assert_eq!(run.outcome().await?, RunOutcome::Completed("Hello, anna".to_owned()));
        assert_eq!(*TestCx::new(()).context("user", "ben").call(greet).run().await?, "Hello, ben");
        Ok(())
    }

    #[step(read_only, idempotent)]
    async fn read_request_id(_cx: &StepCx) -> Result<Option<String>, PlainFailure> {
        Ok(REQUEST_ID.get())
    }

    #[saga(version = 1, owner = "shop")]
    async fn echo(cx: &mut Saga) -> Result<Option<String>, PlainFailure> {
        Ok(read_request_id(cx).await?.into_inner())
    }

    #[test]
    fn a_simulation_has_the_context_and_the_hooks() {
        let simulation = explore(echo).context("request", "req-81f3").configure(|engine| engine.hook(Observe));
        let simulation = simulation.check("the step has read the task-local", |end| {
            end.run.steps().filter_map(|(_, step)| step.output()).all(|output| output.text() == "\"req-81f3\"")
        });
        assert!(simulation.prove().schedules > 10);
    }
}
