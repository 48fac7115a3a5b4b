//! The context of a run, and a hook around its attempts.

use book_snippets::{ApiError, Shop};
use typed_sagas::hook::{AttemptHook, AttemptInfo, Next};
use typed_sagas::{Saga, StepCx, StepError, saga, step};

#[step(no_undo, not_idempotent)]
pub async fn tell_sales(cx: &StepCx<Shop>, item: &str) -> Result<(), ApiError> {
    let user = cx.context().get("user").unwrap_or("a guest");
    cx.env().mail.send("sales", &format!("{user} ordered a {item}")).await
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, item: String) -> Result<(), StepError<ApiError>> {
    tell_sales(cx, &item).await?;
    Ok(())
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
    use typed_sagas::{Engine, MemoryStore, PlainFailure, RunOutcome, simulate::explore, testing::TestCx};

    #[tokio::test]
    async fn a_step_reads_the_context() -> Result<(), Box<dyn std::error::Error>> {
        let shop = Shop::default();
        let builder = Engine::builder(Arc::new(MemoryStore::new()), shop.clone()).saga::<order>().hook(Observe);
        let (engine, item) = (builder.start().await?, "lamp".to_owned());
        // ANCHOR: start
        let run = engine.start(order(item)).key("order-42").context("user", "anna").await?;
        // ANCHOR_END: start
        assert_eq!(run.outcome().await?, RunOutcome::Completed(()));
        TestCx::new(shop.clone()).context("user", "ben").call(|cx| tell_sales(cx, "table")).run().await?;
        assert_eq!(shop.mock.bodies(), ["to sales: anna ordered a lamp", "to sales: ben ordered a table"]);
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
