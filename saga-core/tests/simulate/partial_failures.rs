//! Parts and branches that fail half-way, `undo_on_error!`, and irreversible steps in branches.

use super::RemoteError;
use super::branches::{car, room};
use crate::sampling::sampled;
use saga_core::simulate::{End, World, explore};
use saga_core::{RunsOn, time::hours, undo_on_error};
use saga_core::{Saga, SagaType, Start, StepCx, StepError, all, child, first, join, part, saga, sleep, step};

type Failed = StepError<RemoteError>;

#[part]
async fn book(cx: &mut Saga) -> Result<(), Failed> {
    room(cx, 1).await?;
    car(cx).await?;
    Ok(())
}

/// The compiler warns about each of these sagas. They do not use `allow(half_done)`, which would also turn off the
/// simulator's check.
#[allow(deprecated, reason = "the simulator must find what the compiler warns about")]
mod half_done {
    use super::*;

    #[saga(version = 1, owner = "support", parts(book))]
    pub async fn retries_a_part(cx: &mut Saga) -> Result<(), Failed> {
        if book(cx).await.is_err() {
            book(cx).await?;
        }
        Ok(())
    }

    #[saga(version = 1, owner = "support")]
    pub async fn falls_back_after_a_join(cx: &mut Saga) -> Result<(), Failed> {
        if join!(cx, { room(cx, 1).await }, { car(cx).await }).await.is_err() {
            room(cx, 2).await?;
        }
        Ok(())
    }

    #[saga(version = 1, owner = "support")]
    pub async fn completes_after_all(cx: &mut Saga) -> Result<bool, Failed> {
        Ok(all!(cx, number in [1, 2] => { room(cx, number).await }).await.is_ok())
    }

    #[saga(version = 1, owner = "support", parts(book))]
    pub async fn completes_after_a_race(cx: &mut Saga) -> Result<bool, Failed> {
        Ok(first!(cx, { book(cx).await }, {
            sleep(cx, hours(1)).await;
            Ok(())
        })
        .await
        .is_ok())
    }
}

fn fault<S: SagaType + RunsOn<World>>(start: impl Fn() -> Start<S> + Send + Sync + 'static) -> String {
    explore(start).environment(World::clone).faults(1).run().expect_err("an effect is left").fault
}

#[test]
fn an_effect_left_by_a_partial_failure_is_reported() {
    let doubled = fault(half_done::retries_a_part);
    assert!(doubled.starts_with("`room`") && doubled.contains("it took effect again"), "{doubled}");
    for kept in [
        fault(half_done::falls_back_after_a_join),
        fault(half_done::completes_after_all),
        fault(half_done::completes_after_a_race),
    ] {
        assert!(kept.contains("the run completed and kept it: wrap them in `undo_on_error!`"), "{kept}");
    }
}

#[saga(version = 1, owner = "support", allow(half_done))]
pub async fn keeps_partial_results(cx: &mut Saga) -> Result<bool, Failed> {
    Ok(all!(cx, number in [1, 2] => { room(cx, number).await }).await.is_ok())
}

#[test]
fn allow_half_done_lets_such_effects_stay() {
    let summary = explore(keeps_partial_results).environment(World::clone).faults(1).prove();
    assert!(summary.ends.contains_key("completed, there: room"), "{summary}");
}

#[saga(version = 1, owner = "support", parts(book))]
pub async fn retries_cleanly(cx: &mut Saga) -> Result<(), Failed> {
    if undo_on_error!(cx, { book(cx).await }).await.is_err() {
        undo_on_error!(cx, { join!(cx, { room(cx, 1).await }, { car(cx).await }).await }).await?;
    }
    Ok(())
}

#[test]
fn a_block_that_fails_is_undone_before_the_body_continues() {
    let summary = explore(retries_cleanly).environment(World::clone).faults(2).prove();
    let finished = summary.ends.keys().filter(|end| end.starts_with("completed") || end.starts_with("refused"));
    assert_eq!(Vec::from_iter(finished), ["completed, there: room, car", "refused, there: nothing"], "{summary}");
}

#[step(irreversible, idempotent(key))]
pub async fn ship(cx: &StepCx<World>, _parcel: u32) -> Result<(), RemoteError> {
    cx.env().apply(cx.key());
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn ships_in_parallel(cx: &mut Saga) -> Result<Vec<bool>, Failed> {
    car(cx).await?;
    all!(cx, parcel in [1, 2] => { Ok(ship(cx, parcel).await.is_ok()) }).await
}

#[saga(version = 1, owner = "support")]
pub async fn shipment(cx: &mut Saga, parcel: u32) -> Result<(), Failed> {
    room(cx, parcel).await?;
    ship(cx, parcel).await?;
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn ships_by_children(cx: &mut Saga) -> Result<Vec<bool>, Failed> {
    car(cx).await?;
    all!(cx, parcel in [1, 2] => { Ok(child(cx, shipment(parcel)).await.is_ok()) }).await
}

fn nothing_ships_without_the_car(end: &End) -> bool {
    let has = |step: &str| end.world.keys().iter().any(|key| key.ends_with(step));
    has("car") || !has("ship")
}

#[test]
fn a_cancel_undoes_nothing_once_any_branch_has_passed_its_pivot() {
    const CHECK: &str = "nothing ships without the car";
    let steps = explore(ships_in_parallel).environment(World::clone).check(CHECK, nothing_ships_without_the_car);
    let children = explore(ships_by_children).environment(World::clone).child::<shipment>();
    let children = children.check(CHECK, nothing_ships_without_the_car).only_walks().walks(150, 3);
    for summary in [sampled(steps.faults(2)).prove(), children.faults(2).prove()] {
        assert!(summary.ends.contains_key("cancelled, there: nothing"), "{summary}");
        assert!(
            summary.ends.keys().any(|end| end.starts_with("completed") && end.matches(", ship").count() == 2),
            "{summary}"
        );
    }
}

#[step(read_only, idempotent)]
pub async fn count_guests(_cx: &StepCx) -> Result<u32, RemoteError> {
    Ok(3)
}

#[saga(version = 1, owner = "support")]
pub async fn books_for_guests(cx: &mut Saga) -> Result<u32, Failed> {
    let guests = count_guests(cx).await?;
    Ok(*room(cx, *guests).await?)
}

#[test]
fn a_step_without_an_environment_runs_in_any_environment() {
    let summary = explore(books_for_guests).environment(World::clone).faults(0).prove();
    assert!(summary.ends.contains_key("completed, there: room"), "{summary}");
}
