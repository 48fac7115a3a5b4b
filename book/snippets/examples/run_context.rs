//! The context of a run, and a hook around its attempts.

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

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;
    use typed_sagas::{Engine, MemoryStore, RunOutcome, testing::TestCx};

    #[tokio::test]
    async fn a_step_reads_the_context() -> Result<(), Box<dyn std::error::Error>> {
        let builder = Engine::builder(Arc::new(MemoryStore::new()), ()).saga::<welcome>();
        let (engine, request_id) = (builder.start().await?, "req-81f3");
        // ANCHOR: start
        let run = engine.start(welcome()).key("visit-7").context("user", "anna").context("request", request_id).await?;
        // ANCHOR_END: start
        assert_eq!(run.outcome().await?, RunOutcome::Completed("Hello, anna".to_owned()));
        assert_eq!(*TestCx::new(()).context("user", "ben").call(greet).run().await?, "Hello, ben");
        Ok(())
    }
}
