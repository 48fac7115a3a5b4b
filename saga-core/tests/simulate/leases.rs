//! Another worker takes a dead worker's run as soon as it does in production.

use super::{ApprovalError, reserve};
use crate::restores::{book, find};
use saga_core::decide::State;
use saga_core::simulate::{Explore, World, explore};
use saga_core::time::{hours, minutes, seconds};
use saga_core::{Limit, PlainFailure, Saga, StepCx, saga, step};

#[saga(version = 1, owner = "shop", deadline = "2m")]
pub async fn checkout(cx: &mut Saga) -> Result<(), ApprovalError> {
    reserve(cx).await?;
    Ok(())
}

fn simulation() -> Explore<checkout, World> {
    explore(checkout).environment(World::clone).faults(1)
}

#[test]
fn a_dead_workers_run_is_resumed_before_a_short_deadline() {
    let completed = |simulation: Explore<checkout, World>| simulation.prove().ends["completed, there: reserve"];
    assert_eq!(completed(simulation()), completed(simulation().lease(seconds(15))));
    assert!(completed(simulation()) > completed(simulation().lease(hours(1))));
}

#[test]
fn a_saved_schedule_keeps_its_long_lease() {
    let end = |schedule| simulation().replay(schedule).unwrap().ends.into_keys().collect::<String>();
    assert_eq!(end("1=die-after"), "cancelled, there: nothing");
    assert_eq!(end("v2 1=die-after"), "cancelled, there: nothing");
    assert_eq!(end("v3 1=die-after"), "completed, there: reserve");
}

#[test]
fn a_finding_that_needs_the_short_lease_says_so_in_its_schedule() {
    let checked = || {
        simulation().check("no takeover completes", |end| {
            end.state != State::Completed || end.run.updated.since(end.run.started) < seconds(10)
        })
    };
    let found = checked().run().unwrap_err();
    assert!(found.schedule.starts_with("v3 "), "{found}");
    assert_eq!(checked().replay(&found.schedule).unwrap_err().fault, "not so: no takeover completes");
}

const WIRES: Limit = Limit::named("wires").rate(1, minutes(1));

#[step(irreversible, verifiable(check = find, settle = "10s"), not_idempotent, limit = WIRES)]
pub async fn limited_wire(cx: &StepCx<World>, _item: &str) -> Result<(), PlainFailure> {
    cx.env().add(cx.key());
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn limited_order(cx: &mut Saga) -> Result<(), PlainFailure> {
    book(cx, "charge").await?;
    limited_wire(cx, "payout").await?;
    Ok(())
}

#[test]
fn the_permit_of_a_dead_worker_is_no_lost_wakeup() {
    let simulation = explore(limited_order).environment(World::clone).everything();
    let summary = simulation.replay("v3 0=compete 3=die-before").unwrap_or_else(|found| panic!("{found}"));
    assert!(summary.ends.keys().all(|end| end.starts_with("completed")), "{summary}");
}
