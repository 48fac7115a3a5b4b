//! A step that panics has an unknown outcome.

use crate::fixtures::{Act, FakeRemote, RemoteError, reserve, settings, virtual_store};
use saga_core::{Engine, RunOutcome, Saga, StepError, saga};

#[saga(version = 1, owner = "editors")]
pub async fn reserves(cx: &mut Saga) -> Result<u32, StepError<RemoteError>> {
    let _slot = reserve(cx, "a").await?;
    Ok(1)
}

#[tokio::test(start_paused = true)]
async fn a_step_that_panics_has_an_unknown_outcome_and_is_undone() {
    let remote = FakeRemote::default();
    remote.script("reserve", &[Act::Panic, Act::Panic, Act::Panic]);
    let engine =
        Engine::builder(virtual_store(), remote.clone()).saga::<reserves>().settings(settings()).start().await.unwrap();
    let run = engine.start(reserves()).await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(StepError::Unanswered(_))));
    assert!(remote.effects().is_empty());
}
