//! Early takeovers: a worker is killed during a request, and another claims its runs before their leases end.

use super::*;
use saga_core::journal::Run;
use saga_core::simulate::{End, explore};
use saga_core::time::days;
use saga_core::{continue_as_new, sleep};

fn was_taken_over(run: &Run) -> bool {
    run.steps().any(|(call, _)| run.request_may_arrive_until(call).is_some())
}

fn no_other_run_was_taken_over(end: &End) -> bool {
    !end.children.iter().any(|other| was_taken_over(&other.run))
}

#[saga(version = 1, owner = "shop")]
pub async fn reservation(cx: &mut Saga) -> Result<(), PlainFailure> {
    reserve(cx).await?;
    quote(cx).await?;
    Ok(())
}

#[test]
fn a_run_is_cancelled_safely_after_a_takeover() {
    explore(reservation).events(0).prove();
    // The cancel arrives between the takeover and the repeat of the request.
    let is_undone = |end: &End| end.cancelled && was_taken_over(&end.run) && end.world.keys().is_empty();
    explore(reservation).events(0).check("undone", is_undone).replay("2=killed 3=cancel").unwrap();
}

#[test]
fn a_child_is_taken_over_early() {
    let setup = || explore(order_with_child).child::<payment>().signal(Packed).events(0).faults(1);
    setup().prove();
    let found = setup().check("no takeover", no_other_run_was_taken_over).run().unwrap_err();
    assert!(found.fault.contains("no takeover") && found.schedule.contains("=killed"), "{found}");
}

#[saga(version = 1, owner = "accounting", keeps(charge))]
pub async fn instalments(cx: &mut Saga) -> Result<(), PlainFailure> {
    charge(cx).await?;
    sleep(cx, days(30)).await;
    continue_as_new(cx, instalments()).await
}

#[test]
fn a_later_turn_is_taken_over_early() {
    let setup = || explore(instalments).events(0).faults(1);
    setup().prove();
    let found = setup().check("no takeover", no_other_run_was_taken_over).run().unwrap_err();
    assert!(found.fault.contains("no takeover") && found.schedule.contains("=killed"), "{found}");
}
