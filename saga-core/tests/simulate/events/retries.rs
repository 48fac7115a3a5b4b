//! An operator's "retry now" and "take over".

use super::*;
use saga_core::CheckResult;
use saga_core::journal::Reason;
use saga_core::simulate::{End, explore};

#[step(compensable(undo = unbook), not_idempotent, verifiable(check = find, settle = "1m"))]
pub async fn book(cx: &StepCx<World>) -> Result<u64, PlainFailure> {
    cx.env().apply(cx.key());
    Ok(1)
}

pub async fn unbook(cx: &UndoCx<World>, _made: StepOutput<'_, u64>) -> Result<(), PlainFailure> {
    cx.env().revert(cx.effect_key());
    Ok(())
}

pub async fn find(cx: &StepCx<World>) -> Result<CheckResult<u64>, PlainFailure> {
    Ok(if cx.env().holds(cx.effect_key()) { CheckResult::Applied(1) } else { CheckResult::NotApplied })
}

#[saga(version = 1, owner = "shop")]
pub async fn refused_booking(cx: &mut Saga) -> Result<(), PlainFailure> {
    book(cx).await?;
    Err(PlainFailure::refused("sold out"))
}

#[saga(version = 1, owner = "shop")]
pub async fn journey(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, refused_booking()).await?;
    Ok(())
}

#[test]
fn retrying_now_and_taking_over_keep_the_invariants_in_a_child() {
    let journey = explore(journey).environment(World::clone).child::<refused_booking>();
    assert_simulated(&journey.everything().faults(1).prove(), &["retry-now", "take-over"]);
}

#[test]
fn a_requested_review_waits_for_the_request_of_a_killed_worker() {
    let booking = || explore(refused_booking).environment(World::clone).everything().faults(1);
    booking().prove();
    // Without "take over", the check resolves this doubt and no review opens.
    let has_no_such_review = |end: &End| {
        let was_killed = end.run.steps().any(|(call, _)| end.run.request_may_arrive_until(call).is_some());
        !was_killed || end.run.reviews.iter().all(|review| review.reason != Reason::UnknownOutcome)
    };
    let found = booking().check("no review", has_no_such_review).run().unwrap_err();
    assert!(found.schedule.contains("=killed") && found.schedule.contains("=take-over-0"), "{found}");
}
