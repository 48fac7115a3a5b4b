//! Faults after which an effect seems absent although it is not: slow requests, stops, local errors, forgotten keys.

use saga_core::decide::State;
use saga_core::simulate::{Counterexample, End, Summary, World, explore};
use saga_core::time::{minutes, seconds};
use saga_core::{
    CheckResult, Classify, PlainFailure, Saga, StepCx, StepOutput, UndoCx, child, continue_as_new, first, saga, sleep,
    step,
};
use std::collections::BTreeSet;

pub type Replayed = Result<Summary, Box<Counterexample>>;

/// Replays `fault` at each place at which it can happen, and returns the end of each schedule.
#[track_caller]
pub fn ends_after(fault: &str, replay: impl Fn(&str) -> Replayed) -> Vec<String> {
    let mut ends = Vec::new();
    for place in 0.. {
        let choice = format!("{place}={fault}");
        match replay(&format!("v2 {choice}")) {
            Ok(summary) => ends.extend(summary.ends.into_keys()),
            Err(found) if found.fault.starts_with(&format!("`{choice}` never happens")) => break,
            Err(found) => assert!(found.fault.starts_with(&format!("`{choice}` cannot happen")), "{found}"),
        }
    }
    assert!(!ends.is_empty(), "`{fault}` can happen nowhere");
    ends
}

#[step(compensable(undo = void), verifiable(check = find), idempotent(key))]
pub async fn authorize(cx: &StepCx<World>) -> Result<(), PlainFailure> {
    let key = cx.key().to_owned();
    let sent = cx.env().send(move |world| world.apply(&key)).await;
    sent.map(drop).map_err(|fault| PlainFailure::unknown(fault.to_string()))
}

pub async fn find(cx: &StepCx<World>) -> Result<CheckResult<()>, PlainFailure> {
    Ok(if cx.env().holds(cx.effect_key()) { CheckResult::Applied(()) } else { CheckResult::NotApplied })
}

pub async fn void(cx: &UndoCx<World>, _made: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    cx.env().revert(cx.effect_key());
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn checkout(cx: &mut Saga) -> Result<(), PlainFailure> {
    authorize(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop", keeps(checkout))]
pub async fn renewals(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, checkout()).await?;
    continue_as_new(cx, renewals()).await
}

fn replay_checkout(schedule: &str) -> Replayed {
    explore(checkout).environment(World::clone).replay(schedule)
}

#[test]
fn a_check_does_not_overtake_a_request_in_progress() {
    // The fault hits the whole attempt, or the request to the fake.
    assert_eq!(ends_after("in-progress", replay_checkout), ["completed, there: authorize"; 2]);
}

#[test]
fn a_check_does_not_overtake_the_request_of_a_stopped_worker() {
    let was_interrupted = |end: &End| {
        let mut doubts = end.run.steps().filter_map(|(_, step)| step.first_unknown.as_ref());
        doubts.any(|doubt| doubt.code.as_deref() == Some("interrupted")) && end.state == State::Completed
    };
    let replayed =
        explore(checkout).environment(World::clone).check("interrupted", was_interrupted).replay("1=stopped");
    replayed.unwrap_or_else(|found| panic!("{found}"));
}

#[test]
fn a_cancel_leaves_no_effect_of_a_request_in_progress() {
    let summary = replay_checkout("1=in-progress 2=cancel").unwrap_or_else(|found| panic!("{found}"));
    assert_eq!(Vec::from_iter(summary.ends.keys()), ["cancelled, there: nothing"]);
}

#[test]
fn a_check_without_settle_survives_any_two_faults() {
    explore(checkout).environment(World::clone).prove();
}

#[test]
fn the_faults_reach_the_child_of_each_turn() {
    let setup = || explore(renewals).environment(World::clone).child::<checkout>().output::<authorize>(|| ()).events(0);
    for fault in ["in-progress", "stopped", "local-error", "stored-error", "key-forgotten"] {
        let ends = ends_after(fault, |schedule| setup().replay(schedule));
        let holds = Vec::from_iter(ends.iter().map(|end| end.matches("there: authorize").count()));
        assert_eq!(holds, [2, 2], "{fault}: {ends:?}");
    }
}

#[step(irreversible, verifiable(check = find), idempotent(key), retry(max_attempts = 2), timeout = "3h")]
pub async fn print(cx: &StepCx<World>) -> Result<(), PlainFailure> {
    cx.env().apply(cx.key());
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn printing(cx: &mut Saga) -> Result<(), PlainFailure> {
    print(cx).await?;
    Ok(())
}

#[test]
fn a_step_without_an_undo_waits_out_a_long_timeout() {
    explore(printing).environment(World::clone).faults(1).prove();
}

#[step(irreversible, not_idempotent, unknown = review)]
pub async fn wire(cx: &StepCx<World>) -> Result<(), PlainFailure> {
    cx.env().add(cx.key());
    Ok(())
}

#[saga(version = 1, owner = "treasury")]
pub async fn transfer(cx: &mut Saga) -> Result<(), PlainFailure> {
    wire(cx).await?;
    Ok(())
}

#[test]
fn a_local_error_after_a_request_does_not_repeat_it() {
    let ends = ends_after("local-error", |schedule| explore(transfer).environment(World::clone).replay(schedule));
    assert_eq!(ends, ["review (unknown_outcome), there: wire"]);
}

#[step(compensable(undo = void), idempotent(key), retry(max_attempts = 1))]
pub async fn reserve(cx: &StepCx<World>) -> Result<(), PlainFailure> {
    cx.env().apply(cx.key());
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn reservation(cx: &mut Saga) -> Result<(), PlainFailure> {
    reserve(cx).await?;
    Ok(())
}

#[test]
fn a_local_error_in_the_last_attempt_leaves_no_effect() {
    let ends = ends_after("local-error", |schedule| explore(reservation).environment(World::clone).replay(schedule));
    assert_eq!(ends, ["refused, there: nothing"]);
}

#[step(irreversible, idempotent)]
pub async fn write_balance(_cx: &StepCx) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "bank", exclusive(account))]
pub async fn deposit(cx: &mut Saga, account: u32) -> Result<u32, PlainFailure> {
    write_balance(cx).await?;
    Ok(account)
}

#[test]
fn a_key_is_held_while_a_request_is_in_progress() {
    explore(|| deposit(7)).everything().faults(1).prove();
}

#[test]
fn a_key_is_held_while_the_request_of_a_killed_worker_can_arrive() {
    explore(|| deposit(7)).everything().replay("v2 2=killed 3=compete").unwrap_or_else(|found| panic!("{found}"));
}

#[step(compensable(undo = void), idempotent(key))]
pub async fn charge(cx: &StepCx<World>) -> Result<(), PlainFailure> {
    cx.env().apply(cx.key());
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn refund(cx: &mut Saga) -> Result<(), PlainFailure> {
    charge(cx).await?;
    Err(PlainFailure::refused("sold out"))
}

fn replay_refund(schedule: &str) -> Replayed {
    explore(refund).environment(World::clone).everything().replay(schedule)
}

#[test]
fn nothing_is_sent_again_under_a_forgotten_key() {
    let expected = ["review (unknown_outcome), there: charge", "review (undo_failed), there: nothing"];
    assert_eq!(ends_after("key-forgotten", replay_refund), expected);
}

#[test]
fn a_stored_error_ends_in_an_undo_or_a_review() {
    let expected = ["refused, there: nothing", "review (undo_failed), there: charge"];
    assert_eq!(ends_after("stored-error", replay_refund), expected);
}

#[test]
fn a_refund_that_fails_later_opens_a_review() {
    let ends = BTreeSet::from_iter(ends_after("report-undo-failed-0.0", replay_refund));
    assert_eq!(Vec::from_iter(ends), ["refused (discrepancy), there: nothing"]);
    let summary = explore(refund).environment(World::clone).everything().faults(1).prove();
    assert!(summary.events.contains_key("report-undo-failed"), "{summary}");
}

#[step(compensable(undo = void), idempotent)]
pub async fn flag(cx: &StepCx<World>) -> Result<(), PlainFailure> {
    cx.env().apply(cx.key());
    Ok(())
}

#[saga(version = 1, owner = "shop", exclusive(account))]
pub async fn hurried(cx: &mut Saga, account: u32) -> Result<u32, PlainFailure> {
    flag(cx).await?;
    first!(
        cx,
        {
            charge(cx).await?;
            Ok(account)
        },
        {
            sleep(cx, minutes(10)).await;
            Ok(0)
        }
    )
    .await
}

#[test]
fn a_race_under_a_key_may_wait_for_a_late_request() {
    let replayed = explore(|| hurried(7)).environment(World::clone).everything().replay("v2 2=request-lost");
    replayed.unwrap_or_else(|found| panic!("{found}"));
}

#[step(irreversible, verifiable(check = find), idempotent(key))]
pub async fn engrave(cx: &StepCx<World>) -> Result<(), PlainFailure> {
    tokio::time::timeout(cx.time_left(), tokio::time::sleep(seconds(2))).await.or_unknown()?;
    cx.env().apply(cx.key());
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn engraving(cx: &mut Saga) -> Result<(), PlainFailure> {
    engrave(cx).await?;
    Ok(())
}

#[test]
fn a_slow_step_finishes_its_request_in_progress() {
    let ends = ends_after("in-progress", |schedule| explore(engraving).environment(World::clone).replay(schedule));
    assert_eq!(ends, ["completed, there: engrave"]);
}

#[step(irreversible, not_idempotent, unknown = review)]
pub async fn etch(cx: &StepCx<World>) -> Result<(), PlainFailure> {
    cx.env().apply(cx.key());
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn etching(cx: &mut Saga) -> Result<(), PlainFailure> {
    etch(cx).await?;
    Ok(())
}

#[test]
fn a_review_after_a_secondary_fault_excuses_a_users_check() {
    let setup = || {
        let setup = explore(etching).environment(World::clone).check("at most one", |end| end.world.keys().len() < 2);
        // Only the secondary fault `in-progress` has this message.
        setup.check("no review", |end| end.review.iter().all(|review| !review.last.message.contains("in progress")))
    };
    let summary = setup().prove();
    assert_eq!(Vec::from_iter(summary.excused.keys()), ["no review"]);
    assert!(summary.to_string().contains("excused by a review: no review"), "{summary}");
    assert_eq!(setup().replay(&summary.excused["no review"]).unwrap_err().fault, "not so: no review");
}
