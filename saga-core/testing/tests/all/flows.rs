//! Body tests of branches, blocks, versions and retry policies.

use crate::gateway::{GatewayError, authorize, capture, charge};
use saga_core::contract::Retry;
use saga_core::testing::{BodyOutcome, body};
use saga_core::time::{hours, minutes, seconds};
use saga_core::{
    CheckResult, Done, Limit, PlainFailure, Saga, Signal, StepCx, all, child, join, part, saga, signal, since,
    start_detached, step, undo, undo_on_error,
};
use serde::{Deserialize, Serialize};

#[derive(Debug, Serialize, Deserialize, Signal)]
struct Approved;

#[part]
async fn by_card(cx: &mut Saga) -> Result<(), PlainFailure> {
    charge(cx, 1).await?;
    signal::<Approved>(cx).within(hours(1)).await.ok_or(PlainFailure::refused("not approved"))?;
    Ok(())
}

#[saga(version = 1, owner = "shop", parts(by_card))]
async fn fallback(cx: &mut Saga) -> Result<(), PlainFailure> {
    if undo_on_error!(cx, { by_card(cx).await }).await.is_err() {
        let trial = authorize(cx, 2).await?;
        undo(cx, trial).await?;
    }
    Ok(())
}

#[test]
fn a_part_receives_signals_and_its_block_is_undone() {
    let test = || body(fallback()).stub(charge, |_| Ok(1));
    assert_eq!(test().signal(Approved).run().calls(), ["charge(1)", "signal Approved"]);
    let run = test().stub(authorize, |_| Ok(2)).run();
    assert_eq!(run.calls(), ["charge(1)", "timeout Approved", "undo charge(1)", "authorize(2)", "undo authorize(2)"]);
    assert_eq!(run.outcome, BodyOutcome::Completed(()));
}

#[saga(version = 1, owner = "shop")]
async fn both(cx: &mut Saga) -> Result<(), PlainFailure> {
    join!(cx, { charge(cx, 1).await }, { authorize(cx, 2).await }).await?;
    Err(PlainFailure::refused("changed our mind"))
}

#[test]
fn branches_are_undone_in_reverse_order_of_completion() {
    let run = body(both()).stub(charge, |_| Ok(1)).after(seconds(2)).stub(authorize, |_| Ok(2)).after(seconds(1)).run();
    assert_eq!((run.undone(), run.elapsed()), (vec!["charge", "authorize"], seconds(2)));
}

const ONE_AT_A_TIME: Limit = Limit::named("printer").max_concurrent(1);

#[step(read_only, idempotent, limit = ONE_AT_A_TIME)]
async fn print(_cx: &StepCx, _page: u32) -> Result<(), GatewayError> {
    unreachable!()
}

#[saga(version = 1, owner = "shop", exclusive(job))]
async fn printing(cx: &mut Saga, job: String) -> Result<String, PlainFailure> {
    all!(cx, page in [1, 2] => { print(cx, page).await }).await?;
    Ok(job)
}

#[test]
fn limits_and_exclusive_do_not_apply() {
    let run = body(printing("a".to_owned())).stub(print, |_| Ok(())).after(seconds(1)).run();
    assert_eq!((run.elapsed(), run.outcome), (seconds(1), BodyOutcome::Completed("a".to_owned())));
}

#[saga(version = 1, owner = "shop")]
async fn payment(cx: &mut Saga) -> Result<(), PlainFailure> {
    let authorization = authorize(cx, 5).await?;
    capture(cx, authorization).await?;
    Ok(())
}

#[test]
fn a_check_waits_for_settle_before_the_step_is_sent_again() {
    let mut results = vec![Ok(1), Err(GatewayError::Lost)];
    let test =
        body(payment()).stub(authorize, |_| results.pop().unwrap()).check(authorize, |_| CheckResult::NotApplied);
    let run = test.stub(capture, |_| Ok(())).run();
    assert!(run.elapsed() >= seconds(3) && run.outcome == BodyOutcome::Completed(()), "{run:?}");
}

#[saga(version = 1, owner = "shop", allow(detached_pivot))]
async fn parent(cx: &mut Saga) -> Result<(), PlainFailure> {
    start_detached(cx, both()).await;
    child(cx, payment()).await?;
    let _ = signal::<Approved>(cx).within(minutes(5)).await;
    Ok(())
}

#[test]
fn a_cancel_does_not_undo_an_irreversible_child() {
    let run = body(parent()).stub(payment, |()| Ok(())).cancel().after(minutes(1)).run();
    assert_eq!((run.undone().len(), &run.outcome), (0, &BodyOutcome::Completed(())), "{run:?}");
}

#[test]
#[should_panic(expected = "`both` has a stub, but only a child needs one")]
fn a_stub_for_a_detached_run_is_explained() {
    drop(body(parent()).stub(payment, |()| Ok(())).stub(both, |()| Ok(())).run());
}

#[test]
#[should_panic(expected = "`capture` has no check: it does not declare `verifiable`")]
fn a_stub_for_a_missing_check_is_explained() {
    let test = body(payment()).stub(authorize, |_| Ok(1)).stub(capture, |_| Err(GatewayError::Lost));
    drop(test.check(capture, |_| CheckResult::NotApplied).run());
}

#[test]
#[should_panic(expected = "the run was cancelled")]
fn an_unused_stub_names_the_end_of_the_run() {
    drop(body(payment()).stub(authorize, |_| Ok(1)).cancel().run());
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Progress {
    done: u32,
}

#[step(read_only, idempotent, requires(charge))]
async fn publish(_cx: &StepCx, _progress: Progress) -> Result<(), GatewayError> {
    unreachable!()
}

#[saga(version = 1, owner = "shop")]
async fn progressing(cx: &mut Saga) -> Result<(), PlainFailure> {
    charge(cx, 1).await?;
    publish(cx, Progress { done: 0 }).await?;
    let authorization = authorize(cx, 5).await?;
    settle(cx, Progress { done: 2 }, &authorization).await?;
    Ok(())
}

#[step(read_only, idempotent)]
async fn settle(_cx: &StepCx, _progress: Progress, _paid: &Done<authorize>) -> Result<(), GatewayError> {
    unreachable!()
}

#[test]
fn an_input_that_looks_like_evidence_keeps_its_value() {
    let test = body(progressing()).stub(charge, |_| Ok(7)).stub(authorize, |_| Ok(8));
    let run = test.stub(publish, |_| Ok(())).stub(settle, |_| Ok(())).run();
    assert_eq!(run.inputs(publish), [Progress { done: 0 }]);
    let (progress, authorization) = run.inputs(settle).remove(0);
    assert_eq!((progress, **authorization), (Progress { done: 2 }, 8));
}

mod v1 {
    use super::*;

    #[saga(version = 1, owner = "shop")]
    pub async fn billing(cx: &mut Saga) -> Result<(), PlainFailure> {
        charge(cx, 1).await?;
        Ok(())
    }
}

#[saga(version = 2, owner = "shop", continues = v1::billing)]
async fn billing(cx: &mut Saga) -> Result<(), PlainFailure> {
    if since(cx, 2).await {
        print(cx, 1).await?;
    }
    charge(cx, 1).await?;
    Ok(())
}

#[test]
fn an_earlier_version_skips_the_new_calls() {
    assert_eq!(body(billing()).started_under(1).stub(charge, |_| Ok(1)).run().calls(), ["charge(1)"]);
}

#[test]
#[should_panic(expected = "`.started_under(3)` must be at most the saga's version, 2")]
fn a_later_version_is_rejected() {
    drop(body(billing()).started_under(3).stub(print, |_| Ok(())).stub(charge, |_| Ok(1)).run());
}

#[test]
#[should_panic(expected = "`.turns(..)` must be at least 1")]
fn zero_turns_are_rejected() {
    drop(body(v1::billing()).stub(charge, |_| Ok(1)).turns(0).run());
}

#[test]
fn the_default_retry_sets_the_attempts_and_their_delays() {
    let mut attempts = 0;
    let retry = Retry::DEFAULT.max_attempts(8).initial_interval(minutes(1)).max_interval(minutes(1)).jitter(false);
    let test = body(v1::billing()).default_retry(retry).stub(charge, |_| {
        attempts += 1;
        Err(GatewayError::Down)
    });
    assert_eq!(test.run().elapsed(), minutes(7));
    assert_eq!(attempts, 8);
}

#[test]
#[should_panic(expected = "`times` of default_retry must be at least 1")]
fn an_invalid_default_retry_is_rejected() {
    drop(body(v1::billing()).default_retry(Retry::DEFAULT.max_attempts(0)).stub(charge, |_| Ok(1)).run());
}
