//! Paths in `keeps`, `.await` in well-known macros, and steps without an environment.

use saga_tests::prelude::*;
use steps_elsewhere::PostError;
use typed_sagas::{RunsOn, SagaType, again};

#[saga(version = 1, owner = "me", keeps(steps_elsewhere::send_parcel))]
pub async fn weekly_delivery(cx: &mut Saga) -> Result<(), StepError<PostError>> {
    steps_elsewhere::send_parcel(cx, "you").await?;
    sleep(cx, days(7)).await;
    again(cx, weekly_delivery()).await
}

#[saga(version = 1, owner = "me")]
pub async fn awaits_in_macros(cx: &mut Saga) -> Result<(Vec<u64>, String), Refusal> {
    let slots = vec![*reserve(cx, 1).await?];
    let text = format!("free: {}", *look(cx).await?);
    if matches!(signal::<Decision>(cx).within(days(1)).await, Some(Decision::Approve)) {
        publish_any(cx).await?;
    }
    Ok((slots, text))
}

#[test]
fn calls_in_macros_are_part_of_the_definition() {
    let names: Vec<_> = awaits_in_macros::DEFINITION.steps().iter().map(|step| step.name).collect();
    assert_eq!(names, ["reserve", "look", "publish_any"]);
}

#[step(read_only, idempotent)]
pub async fn next_id(_cx: &StepCx) -> Result<u64, Refused> {
    Ok(1)
}

#[saga(version = 1, owner = "me")]
pub async fn with_and_without_an_environment(cx: &mut Saga) -> Result<u64, Refusal> {
    let id = *next_id(cx).await?;
    Ok(*reserve(cx, id).await?)
}

#[test]
fn a_step_without_an_environment_runs_in_an_engine_with_one() {
    fn register<S: RunsOn<P>, P>() {}
    register::<with_and_without_an_environment, Gateway>();
}
