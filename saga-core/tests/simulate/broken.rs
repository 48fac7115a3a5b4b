//! Sagas with one bug each. The simulator must find the bug, and the schedule that it reports must reproduce it.
#![allow(deprecated, reason = "a key is thrown away on purpose")]

use super::RemoteError;
use saga_core::simulate::{Explore, World, explore};
use saga_core::{CheckResult, Failure, RunsOn, Saga, SagaType, Signal, StepCx, StepError, saga, signal, step};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Defines a module with a step `act`, its undo and its check, and a saga `order` in which a later step can be refused,
/// so that `act` is undone.
macro_rules! broken {
    ($name:ident, [$($class:tt)*], |$cx:ident| $run:expr, |$ux:ident, $made:ident| $undo:expr, |$fx:ident| $find:expr) => {
        pub mod $name {
            use super::*;

            #[step($($class)*)]
            pub async fn act($cx: &StepCx<World>) -> Result<u64, RemoteError> {
                let _ = $cx.key();
                $run
            }
            #[allow(dead_code, reason = "only some step classes use it")]
            pub async fn undo($ux: &StepCx<World>, $made: Option<&u64>) -> Result<(), RemoteError> {
                let _ = $made;
                $undo
            }
            #[allow(dead_code, reason = "only some step classes use it")]
            pub async fn find($fx: &StepCx<World>) -> Result<CheckResult<u64>, RemoteError> {
                $find
            }
            #[saga(version = 1, owner = "support")]
            pub async fn order(cx: &mut Saga) -> Result<(), StepError<RemoteError>> {
                act(cx).await?;
                last(cx).await?;
                Ok(())
            }
        }
    };
}

#[step(read_only, idempotent)]
pub async fn last(_cx: &StepCx<World>) -> Result<(), RemoteError> {
    Ok(())
}

fn apply(cx: &StepCx<World>) -> Result<u64, RemoteError> {
    cx.env().apply(cx.key());
    Ok(1)
}

fn revert(cx: &StepCx<World>) -> Result<(), RemoteError> {
    cx.env().revert(cx.effect_key());
    Ok(())
}

fn look_up(cx: &StepCx<World>) -> Result<CheckResult<u64>, RemoteError> {
    Ok(if cx.env().holds(cx.effect_key()) { CheckResult::Applied(1) } else { CheckResult::NotApplied })
}

broken!(correct, [compensable(undo = undo), idempotent(key)], |cx| apply(cx), |cx, made| revert(cx), |cx| look_up(cx));
broken!(
    slow_step,
    [compensable(undo = undo), idempotent(key)],
    |cx| {
        cx.env().apply(cx.key());
        tokio::time::sleep(Duration::from_secs(5)).await;
        Ok(1)
    },
    |cx, made| revert(cx),
    |cx| look_up(cx)
);
broken!(
    rewrites_its_key,
    [compensable(undo = undo), idempotent(key)],
    |cx| {
        cx.env().apply(&cx.key().replace(':', "-"));
        Ok(1)
    },
    |cx, made| {
        cx.env().revert(&cx.effect_key().replace(':', "-"));
        Ok(())
    },
    |cx| look_up(cx)
);
broken!(
    ignores_unknown_outcome,
    [compensable(undo = undo), idempotent(key)],
    |cx| apply(cx),
    |cx, made| if made.is_some() { revert(cx) } else { Ok(()) },
    |cx| look_up(cx)
);
broken!(undoes_nothing, [compensable(undo = undo), idempotent(key)], |cx| apply(cx), |_cx, made| Ok(()), |cx| look_up(
    cx
));
broken!(
    undo_of_its_own_key,
    [compensable(undo = undo), idempotent(key)],
    |cx| apply(cx),
    |cx, made| {
        cx.env().revert(cx.key());
        Ok(())
    },
    |cx| look_up(cx)
);
broken!(
    two_requests,
    [compensable(undo = undo), idempotent(key)],
    |cx| {
        cx.env().apply(&format!("{}:hotel", cx.key()));
        apply(cx)
    },
    |cx, made| revert(cx),
    |cx| look_up(cx)
);
broken!(
    no_settle_window,
    [compensable(undo = undo), verifiable(check = find), not_idempotent],
    |cx| {
        cx.env().add(cx.key());
        Ok(1)
    },
    |cx, made| revert(cx),
    |cx| look_up(cx)
);
broken!(
    undo_only_once,
    [compensable(undo = undo), idempotent(key)],
    |cx| apply(cx),
    |cx, made| if cx.env().revert(cx.effect_key()) { Ok(()) } else { Err(RemoteError::Refused) },
    |cx| look_up(cx)
);
broken!(
    refuses_its_own_request,
    [compensable(undo = undo), idempotent(key)],
    |cx| if cx.env().apply(cx.key()) { Ok(1) } else { Err(RemoteError::Refused) },
    |cx, made| revert(cx),
    |cx| look_up(cx)
);
broken!(
    refunds_twice,
    [compensable(undo = undo), idempotent(key)],
    |cx| apply(cx),
    |cx, made| {
        cx.env().add(cx.key());
        revert(cx)
    },
    |cx| look_up(cx)
);
broken!(
    no_key_passed_on,
    [compensable(undo = undo), idempotent(key)],
    |cx| {
        cx.env().apply("the same for all");
        Ok(1)
    },
    |cx, made| revert(cx),
    |cx| look_up(cx)
);
broken!(
    not_deduplicated,
    [compensable(undo = undo), idempotent(key)],
    |cx| {
        cx.env().add(cx.key());
        Ok(1)
    },
    |cx, made| revert(cx),
    |cx| look_up(cx)
);
broken!(not_read_only, [read_only, idempotent], |cx| apply(cx), |cx, made| revert(cx), |cx| look_up(cx));
broken!(
    false_negative_check,
    [compensable(undo = undo), verifiable(check = find, settle = "10s"), not_idempotent],
    |cx| apply(cx),
    |cx, made| revert(cx),
    |_cx| Ok(CheckResult::NotApplied)
);
broken!(
    false_positive_check,
    [compensable(undo = undo), verifiable(check = find, settle = "10s"), not_idempotent],
    |cx| apply(cx),
    |cx, made| revert(cx),
    |_cx| Ok(CheckResult::Applied(1))
);

broken!(panics, [compensable(undo = undo), idempotent(key)], |_cx| panic!("boom"), |cx, made| revert(cx), |cx| {
    look_up(cx)
});
broken!(
    hangs,
    [compensable(undo = undo), idempotent(key)],
    |_cx| std::future::pending().await,
    |cx, made| revert(cx),
    |cx| look_up(cx)
);
broken!(undo_panics, [compensable(undo = undo), idempotent(key)], |cx| apply(cx), |_cx, made| panic!("boom"), |cx| {
    look_up(cx)
});
broken!(
    undo_never_works,
    [compensable(undo = undo), idempotent(key)],
    |cx| apply(cx),
    |_cx, made| Err(RemoteError::Refused),
    |cx| look_up(cx)
);

mod body_panics {
    use super::*;
    #[saga(version = 1, owner = "support")]
    pub async fn order(cx: &mut Saga) -> Result<(), StepError<RemoteError>> {
        let made = correct::act(cx).await?;
        assert!(*made == 0, "boom");
        Ok(())
    }
}

mod infinite_loop {
    use super::*;
    #[saga(version = 1, owner = "support")]
    pub async fn order(cx: &mut Saga) -> Result<(), StepError<RemoteError>> {
        loop {
            last(cx).await?;
        }
    }
}

/// Asserts that the exploration finds a fault that contains `expected`, and that a replay finds the same fault.
fn assert_finds<S: SagaType + RunsOn<World>>(exploration: impl Fn() -> Explore<S, World>, expected: &str) {
    let found = exploration().faults(2).run().expect_err("the bug was not found");
    assert!(found.fault.contains(expected), "{found}");
    assert!(found.to_string().contains(&format!(".replay(\"{}\")", found.schedule)), "{found}");
    let again = exploration().replay(&found.schedule).expect_err("the schedule does not reproduce the bug");
    assert_eq!(again.fault, found.fault);
}

fn explorer<S: SagaType>(order: impl Fn() -> saga_core::Start<S> + Send + Sync + 'static) -> Explore<S, World> {
    explore(order).environment(World::clone)
}

#[test]
fn a_correct_saga_passes() {
    let summary = explorer(correct::order).faults(2).run().unwrap_or_else(|found| panic!("{found}"));
    assert!(summary.schedules > 100, "{summary}");
}

/// The request of one attempt may arrive late, while the next attempt sends its own.
#[test]
fn a_slow_step_passes() {
    let _ = explorer(slow_step::order).prove();
}

#[test]
fn a_rewritten_key_passes_once_the_test_declares_it() {
    let found = explorer(rewrites_its_key::order).run().expect_err("no such key was given to the step");
    assert!(found.fault.contains("derive it deterministically and declare it with `.keys(..)`"), "{found}");
    let summary = explorer(rewrites_its_key::order).keys(|key| key.replace(':', "-")).prove();
    assert!(summary.ends.contains_key("completed, there: act"), "{summary}");
}

#[test]
fn an_undo_that_ignores_an_unknown_outcome_is_found() {
    assert_finds(|| explorer(ignores_unknown_outcome::order), "because the outcome was unknown");
}

#[test]
fn an_undo_that_undoes_nothing_is_found() {
    assert_finds(|| explorer(undoes_nothing::order), "undone, and");
}

#[test]
fn an_undo_that_reverts_its_own_key_is_found_and_located() {
    assert_finds(
        || explorer(undo_of_its_own_key::order),
        "use `cx.effect_key()` to identify the effect\n  --> saga-core/tests/simulate/broken.rs:",
    );
}

#[test]
fn two_requests_in_one_step_are_found() {
    assert_finds(|| explorer(two_requests::order), "act (0) sends 2 requests in one attempt");
}

#[test]
fn a_lookup_that_may_lag_needs_a_settle_window() {
    assert_finds(|| explorer(no_settle_window::order), "declare the maximum lag with `settle = \"..\"`");
}

#[test]
fn an_undo_that_works_only_once_is_found() {
    assert_finds(|| explorer(undo_only_once::order), "an undo may come twice");
}

#[test]
fn a_step_that_refuses_its_own_request_is_found() {
    assert_finds(
        || explorer(refuses_its_own_request::order),
        "act (0) returned a `refused` error on a retry, although its earlier attempt took effect (refused)",
    );
}

#[test]
fn an_undo_that_takes_effect_twice_is_found() {
    assert_finds(|| explorer(refunds_twice::order), "the undo of act (0) took effect 2 times");
}

#[test]
fn a_key_that_is_not_passed_on_is_found() {
    assert_finds(|| explorer(no_key_passed_on::order), "pass `cx.key()` on");
}

#[test]
fn a_remote_that_does_not_deduplicate_is_found() {
    assert_finds(|| explorer(not_deduplicated::order), "took effect 2 times");
}

#[test]
fn an_effect_of_a_read_only_step_is_found() {
    assert_finds(|| explorer(not_read_only::order), "declared `read_only`");
}

#[test]
fn a_check_with_false_negatives_is_found() {
    assert_finds(|| explorer(false_negative_check::order), "says that it is not there, and it is");
}

#[test]
fn a_check_with_false_positives_is_found() {
    assert_finds(|| explorer(false_positive_check::order), "says that it is there, and it is not");
}

#[test]
fn a_step_that_panics_is_found() {
    assert_finds(|| explorer(panics::order), "act (0) panics: boom");
}

#[test]
fn a_step_that_hangs_is_found() {
    assert_finds(|| explorer(hangs::order), "act (0) takes longer than its limit of 30s");
}

#[test]
fn an_undo_that_panics_is_found() {
    assert_finds(|| explorer(undo_panics::order), "the undo of act (0) panics: boom");
}

#[test]
fn an_undo_that_never_works_is_found() {
    assert_finds(
        || explorer(undo_never_works::order),
        "the undo of act (0) fails each time, although nothing disturbs it: refused",
    );
}

#[test]
fn a_body_that_panics_is_found() {
    assert_finds(
        || explorer(body_panics::order),
        "a person is asked because `order` cannot go on: the body panicked: boom",
    );
}

#[test]
fn a_body_that_never_ends_is_found() {
    assert_finds(|| explorer(infinite_loop::order), "a loop has no end");
}

static COUNTER: std::sync::atomic::AtomicU32 = std::sync::atomic::AtomicU32::new(1);

#[saga(version = 1, owner = "support")]
pub async fn numbered(cx: &mut Saga) -> Result<f64, StepError<RemoteError>> {
    let next = COUNTER.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
    Ok(divide(cx, next).await?.into_inner())
}

#[test]
fn a_nondeterministic_body_is_found() {
    let found = explorer(numbered).run().expect_err("the step gets a different input on each replay");
    assert!(found.fault.contains("its body behaved differently on replay: at call 0"), "{found}");
}

/// serde cannot serialize an internally tagged variant that wraps a string.
#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
#[serde(tag = "kind")]
#[failure(refused)]
pub enum Declined {
    #[error("the card was declined: {0}")]
    Card(String),
}

#[step(irreversible, idempotent)]
pub async fn pay(_cx: &StepCx<World>) -> Result<(), Declined> {
    Err(Declined::Card("limit".to_owned()))
}

#[saga(version = 1, owner = "support")]
pub async fn payment(cx: &mut Saga) -> Result<(), StepError<Declined>> {
    pay(cx).await?;
    Ok(())
}

#[test]
fn an_error_that_does_not_round_trip_is_found() {
    assert_finds(
        || explorer(payment),
        "pay (0) fails with an error that cannot be read back from JSON (the card was declined: limit)",
    );
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Room {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    extras: Vec<String>,
}

#[step(read_only, idempotent)]
pub async fn choose(_cx: &StepCx<World>) -> Result<Room, RemoteError> {
    Ok(Room { extras: Vec::new() })
}

#[saga(version = 1, owner = "support")]
pub async fn choice(cx: &mut Saga) -> Result<usize, StepError<RemoteError>> {
    Ok(choose(cx).await?.extras.len())
}

#[test]
fn a_skipped_field_is_reported_by_name() {
    assert_finds(
        || explorer(choice),
        "it has no field `extras`: remove `skip_serializing`, and serialize and deserialize the field under the same \
         name",
    );
}

#[derive(Debug, Serialize, Deserialize, Signal)]
#[serde(untagged)]
pub enum Answer {
    Approve { by: String },
    Reject { by: String, reason: String },
}

#[saga(version = 1, owner = "support")]
pub async fn approval(cx: &mut Saga) -> Result<(), StepError<RemoteError>> {
    if let Some(Answer::Approve { .. }) = signal::<Answer>(cx).within(Duration::from_secs(9)).await {
        last(cx).await?;
    }
    Ok(())
}

#[test]
fn a_signal_that_deserializes_as_another_variant_is_found() {
    let answered = |answer: Answer| explorer(approval).signal(answer).run();
    answered(Answer::Approve { by: "me".to_owned() }).unwrap_or_else(|found| panic!("{found}"));
    let refused = answered(Answer::Reject { by: "me".to_owned(), reason: "no".to_owned() })
        .expect_err("it deserializes as `Approve`");
    assert!(refused.fault.contains("it is read back as another variant"), "{refused}");
}

/// Also shows that the simulator can be called from within a tokio runtime.
#[tokio::test]
async fn the_summary_lists_steps_that_never_ran() {
    let unanswered = explorer(approval).run().unwrap_or_else(|found| panic!("{found}"));
    assert_eq!(unanswered.never_ran, ["last"]);
    assert!(unanswered.to_string().contains("never ran: last"), "{unanswered}");
    let answered = explorer(approval).signal(Answer::Approve { by: "me".to_owned() }).run();
    assert!(answered.unwrap_or_else(|found| panic!("{found}")).never_ran.is_empty());
}

#[test]
fn replaying_an_invalid_schedule_fails() {
    let replayed =
        |schedule| explorer(correct::order).replay(schedule).expect_err("the schedule is invalid").to_string();
    let never = replayed("999999=reply-lost");
    assert!(never.starts_with("`999999=reply-lost` never happens: this schedule comes to"), "{never}");
    let elsewhere = replayed("0=reply-lost");
    assert!(elsewhere.starts_with("`0=reply-lost` cannot happen at \"worker 1 commits"), "{elsewhere}");
    assert_eq!(replayed("1=boom"), "`boom` is nothing that can happen in a schedule");
    assert_eq!(replayed("1=go 1=slow"), "place 1 stands behind place 1: each once, in ascending order");
}

#[step(compensable(undo = forget), idempotent(key))]
pub async fn divide(cx: &StepCx<World>, by: u32) -> Result<f64, RemoteError> {
    cx.env().apply(cx.key());
    Ok(1.0 / f64::from(by))
}

pub async fn forget(cx: &StepCx<World>, _by: u32, _made: Option<&f64>) -> Result<(), RemoteError> {
    revert(cx)
}

#[saga(version = 1, owner = "support")]
pub async fn division(cx: &mut Saga, by: u32) -> Result<f64, StepError<RemoteError>> {
    Ok(divide(cx, by).await?.into_inner())
}

#[test]
fn an_output_that_does_not_round_trip_is_found() {
    explorer(|| division(2)).run().unwrap_or_else(|found| panic!("{found}"));
    assert_finds(
        || explorer(|| division(0)),
        "divide (0) can never complete: the step returned, but its output cannot be read back",
    );
}

#[step(no_undo, not_idempotent)]
pub async fn mail(cx: &StepCx<World>) -> Result<(), RemoteError> {
    cx.env().add(cx.key());
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn mailing(cx: &mut Saga) -> Result<bool, StepError<RemoteError>> {
    Ok(mail(cx).await.is_ok())
}

#[test]
fn a_no_undo_step_may_have_an_unknown_outcome() {
    let summary = explorer(mailing).run().unwrap_or_else(|found| panic!("{found}"));
    assert!(summary.ends.keys().any(|end| end.contains("there: mail")), "{summary}");
}
