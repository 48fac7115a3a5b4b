//! Exploration of concurrent branches: every completion order, combined with every fault.

use super::RemoteError;
use crate::sampling::sampled;
use saga_core::simulate::{World, explore};
use saga_core::{Done, Saga, StepCx, StepError, all, join, saga, step};

#[step(compensable(undo = cancel_room), idempotent(key))]
pub async fn room(cx: &StepCx<World>, number: u32) -> Result<u32, RemoteError> {
    cx.env().apply(cx.key());
    Ok(number)
}

pub async fn cancel_room(cx: &StepCx<World>, _number: u32, _made: Option<&u32>) -> Result<(), RemoteError> {
    cx.env().revert(cx.effect_key());
    Ok(())
}

#[step(compensable(undo = cancel_car), idempotent(key))]
pub async fn car(cx: &StepCx<World>) -> Result<u32, RemoteError> {
    cx.env().apply(cx.key());
    Ok(4)
}

pub async fn cancel_car(cx: &StepCx<World>, _made: Option<&u32>) -> Result<(), RemoteError> {
    cx.env().revert(cx.effect_key());
    Ok(())
}

#[step(irreversible, idempotent(key))]
pub async fn pay(cx: &StepCx<World>, _car: Done<car>) -> Result<u32, RemoteError> {
    cx.env().apply(cx.key());
    Ok(5)
}

#[saga(version = 1, owner = "support", deadline = "7d")]
pub async fn tour(cx: &mut Saga) -> Result<u32, StepError<RemoteError>> {
    let (rooms, car) =
        join!(cx, { all!(cx, number in [1, 2] => { Ok(*room(cx, number).await?) }).await }, { car(cx).await },).await?;
    pay(cx, car).await?;
    Ok(rooms.iter().sum())
}

#[test]
fn branches_are_explored_in_every_order() {
    let summary = sampled(explore(tour).environment(World::clone).faults(1).walks(300, 11)).run();
    let summary = summary.unwrap_or_else(|found| panic!("{found}"));
    assert!(summary.schedules > 200, "{summary}");
    let ends: Vec<&str> = summary.ends.keys().map(String::as_str).collect();
    for end in ["completed, there: room, room, car, pay", "refused, there: nothing", "cancelled, there: nothing"] {
        assert!(ends.contains(&end), "{end} is not among {ends:?}");
    }
}

#[saga(version = 1, owner = "support")]
pub async fn panics_if_only_the_room_fails(cx: &mut Saga) -> Result<(), StepError<RemoteError>> {
    match join!(cx, { Ok(room(cx, 1).await) }, { Ok(car(cx).await) }).await? {
        (Err(_), Ok(_)) => panic!("the room alone was refused"),
        (Ok(_), Err(error)) => Err(error),
        _ => Ok(()),
    }
}

#[test]
fn each_branch_is_refused_independently() {
    let found = explore(panics_if_only_the_room_fails)
        .environment(World::clone)
        .faults(1)
        .run()
        .expect_err("the room was refused alone");
    assert!(found.fault.contains("the body panicked: the room alone was refused"), "{found}");
}
