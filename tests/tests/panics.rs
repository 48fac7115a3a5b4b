//! A step that panics has an unknown outcome.

use crate::world::{Act, World, WorldError, reserve, settings, virtual_store};
use saga_core::{Engine, RunOutcome, Saga, StepError, saga};

#[saga(version = 1, owner = "editors")]
pub async fn reserves(cx: &mut Saga) -> Result<u32, StepError<WorldError>> {
    let _slot = reserve(cx, "a").await?;
    Ok(1)
}

#[tokio::test(start_paused = true)]
async fn a_panicking_step_is_an_unknown_outcome_and_nothing_else_stops() {
    let world = World::default();
    world.script("reserve", &[Act::Panic, Act::Panic, Act::Panic]);
    let engine =
        Engine::builder(virtual_store(), world.clone()).saga::<reserves>().settings(settings()).start().await.unwrap();
    let run = engine.start(reserves()).await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(StepError::Unanswered(_))));
    assert!(world.effects().is_empty());
}
