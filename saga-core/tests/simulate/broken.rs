//! Sagas that are wrong, each in one way; the simulator finds each, and its schedule shows it again.
#![allow(deprecated, reason = "a key is thrown away on purpose")]

use super::Gone;
use saga_core::simulate::{Explore, World, explore};
use saga_core::{Failure, Found, RunsOn, Saga, SagaType, Signal, StepCx, StepError, saga, signal, step};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// One step in a saga that ends with a refusal, so that it is undone.
macro_rules! broken {
    ($name:ident, [$($class:tt)*], |$cx:ident| $run:expr, |$ux:ident, $made:ident| $undo:expr, |$fx:ident| $find:expr) => {
        pub mod $name {
            use super::*;

            #[step($($class)*)]
            pub async fn act($cx: &StepCx<World>) -> Result<u64, Gone> {
                let _ = $cx.key();
                $run
            }
            #[allow(dead_code, reason = "only some classes of step name it")]
            pub async fn undo($ux: &StepCx<World>, $made: Option<&u64>) -> Result<(), Gone> {
                let _ = $made;
                $undo
            }
            #[allow(dead_code, reason = "only some classes of step name it")]
            pub async fn find($fx: &StepCx<World>) -> Result<Found<u64>, Gone> {
                $find
            }
            #[saga(version = 1, owner = "desk")]
            pub async fn order(cx: &mut Saga) -> Result<(), StepError<Gone>> {
                act(cx).await?;
                last(cx).await?;
                Ok(())
            }
        }
    };
}

#[step(read_only, idempotent)]
pub async fn last(_cx: &StepCx<World>) -> Result<(), Gone> {
    Ok(())
}

fn applied(cx: &StepCx<World>) -> Result<u64, Gone> {
    cx.env().apply(cx.key());
    Ok(1)
}

fn reverted(cx: &StepCx<World>) -> Result<(), Gone> {
    cx.env().revert(cx.effect_key());
    Ok(())
}

fn looked(cx: &StepCx<World>) -> Result<Found<u64>, Gone> {
    Ok(if cx.env().holds(cx.effect_key()) { Found::Applied(1) } else { Found::NotApplied })
}

broken!(right, [compensable(undo = undo), idempotent(key)], |cx| applied(cx), |cx, made| reverted(cx), |cx| looked(cx));
broken!(
    takes_its_time,
    [compensable(undo = undo), idempotent(key)],
    |cx| {
        cx.env().apply(cx.key());
        tokio::time::sleep(Duration::from_secs(5)).await;
        Ok(1)
    },
    |cx, made| reverted(cx),
    |cx| looked(cx)
);
broken!(
    sends_another_form,
    [compensable(undo = undo), idempotent(key)],
    |cx| {
        cx.env().apply(&cx.key().replace(':', "-"));
        Ok(1)
    },
    |cx, made| {
        cx.env().revert(&cx.effect_key().replace(':', "-"));
        Ok(())
    },
    |cx| looked(cx)
);
broken!(
    forgets_the_unknown,
    [compensable(undo = undo), idempotent(key)],
    |cx| applied(cx),
    |cx, made| if made.is_some() { reverted(cx) } else { Ok(()) },
    |cx| looked(cx)
);
broken!(
    undoes_nothing,
    [compensable(undo = undo), idempotent(key)],
    |cx| applied(cx),
    |_cx, made| Ok(()),
    |cx| looked(cx)
);
broken!(
    undo_of_its_own_key,
    [compensable(undo = undo), idempotent(key)],
    |cx| applied(cx),
    |cx, made| {
        cx.env().revert(cx.key());
        Ok(())
    },
    |cx| looked(cx)
);
broken!(
    two_requests,
    [compensable(undo = undo), idempotent(key)],
    |cx| {
        cx.env().apply(&format!("{}:hotel", cx.key()));
        applied(cx)
    },
    |cx, made| reverted(cx),
    |cx| looked(cx)
);
broken!(
    no_settle_window,
    [compensable(undo = undo), verifiable(check = find), not_idempotent],
    |cx| {
        cx.env().add(cx.key());
        Ok(1)
    },
    |cx, made| reverted(cx),
    |cx| looked(cx)
);
broken!(
    undo_only_once,
    [compensable(undo = undo), idempotent(key)],
    |cx| applied(cx),
    |cx, made| if cx.env().revert(cx.effect_key()) { Ok(()) } else { Err(Gone::Refused) },
    |cx| looked(cx)
);
broken!(
    refuses_its_own_request,
    [compensable(undo = undo), idempotent(key)],
    |cx| if cx.env().apply(cx.key()) { Ok(1) } else { Err(Gone::Refused) },
    |cx, made| reverted(cx),
    |cx| looked(cx)
);
broken!(
    pays_back_twice,
    [compensable(undo = undo), idempotent(key)],
    |cx| applied(cx),
    |cx, made| {
        cx.env().add(cx.key());
        reverted(cx)
    },
    |cx| looked(cx)
);
broken!(
    no_key_passed_on,
    [compensable(undo = undo), idempotent(key)],
    |cx| {
        cx.env().apply("the same for all");
        Ok(1)
    },
    |cx, made| reverted(cx),
    |cx| looked(cx)
);
broken!(
    not_deduplicated,
    [compensable(undo = undo), idempotent(key)],
    |cx| {
        cx.env().add(cx.key());
        Ok(1)
    },
    |cx, made| reverted(cx),
    |cx| looked(cx)
);
broken!(not_read_only, [read_only, idempotent], |cx| applied(cx), |cx, made| reverted(cx), |cx| looked(cx));
broken!(
    lying_check,
    [compensable(undo = undo), verifiable(check = find, settle = "10s"), not_idempotent],
    |cx| applied(cx),
    |cx, made| reverted(cx),
    |_cx| Ok(Found::NotApplied)
);
broken!(
    believing_check,
    [compensable(undo = undo), verifiable(check = find, settle = "10s"), not_idempotent],
    |cx| applied(cx),
    |cx, made| reverted(cx),
    |_cx| Ok(Found::Applied(1))
);

broken!(panics, [compensable(undo = undo), idempotent(key)], |_cx| panic!("boom"), |cx, made| reverted(cx), |cx| {
    looked(cx)
});
broken!(
    hangs,
    [compensable(undo = undo), idempotent(key)],
    |_cx| std::future::pending().await,
    |cx, made| reverted(cx),
    |cx| looked(cx)
);
broken!(undo_panics, [compensable(undo = undo), idempotent(key)], |cx| applied(cx), |_cx, made| panic!("boom"), |cx| {
    looked(cx)
});
broken!(
    undo_never_works,
    [compensable(undo = undo), idempotent(key)],
    |cx| applied(cx),
    |_cx, made| Err(Gone::Refused),
    |cx| looked(cx)
);

mod body_panics {
    use super::*;
    #[saga(version = 1, owner = "desk")]
    pub async fn order(cx: &mut Saga) -> Result<(), StepError<Gone>> {
        let made = right::act(cx).await?;
        assert!(*made == 0, "boom");
        Ok(())
    }
}

mod goes_round {
    use super::*;
    #[saga(version = 1, owner = "desk")]
    pub async fn order(cx: &mut Saga) -> Result<(), StepError<Gone>> {
        loop {
            last(cx).await?;
        }
    }
}

fn finds<S: SagaType + RunsOn<World>>(walk: impl Fn() -> Explore<S, World>, words: &str) {
    let found = walk().faults(2).run().expect_err("it is wrong, and nothing was found");
    assert!(found.fault.contains(words), "{found}");
    assert!(found.to_string().contains(&format!(".replay(\"{}\")", found.schedule)), "{found}");
    let again = walk().replay(&found.schedule).expect_err("the schedule does not show it again");
    assert_eq!(again.fault, found.fault);
}

fn of<S: SagaType>(order: impl Fn() -> saga_core::Start<S> + Send + Sync + 'static) -> Explore<S, World> {
    explore(order).environment(World::clone)
}

#[test]
fn the_same_saga_without_a_mistake_passes() {
    let summary = of(right::order).faults(2).run().unwrap_or_else(|found| panic!("{found}"));
    assert!(summary.schedules > 100, "{summary}");
}

/// Its request may come late, while the next attempt sends its own.
#[test]
fn a_step_that_takes_its_time_passes() {
    let _ = of(takes_its_time::order).prove();
}

#[test]
fn a_service_may_want_its_keys_in_another_form() {
    let found = of(sends_another_form::order).run().expect_err("no such key was given to the step");
    assert!(found.fault.contains("which must always be the same, tell the test, `.keys(..)`"), "{found}");
    let summary = of(sends_another_form::order).keys(|key| key.replace(':', "-")).prove();
    assert!(summary.ends.contains_key("completed, there: act"), "{summary}");
}

#[test]
fn an_undo_that_forgets_the_unknown_case_is_found() {
    finds(|| of(forgets_the_unknown::order), "because the outcome was unknown");
}

#[test]
fn an_undo_that_undoes_nothing_is_found() {
    finds(|| of(undoes_nothing::order), "undone, and");
}

#[test]
fn an_undo_that_names_its_own_key_is_found_with_its_place() {
    finds(
        || of(undo_of_its_own_key::order),
        "name the effect by `cx.effect_key()`\n  --> saga-core/tests/simulate/broken.rs:",
    );
}

#[test]
fn two_requests_in_one_step_are_found() {
    finds(|| of(two_requests::order), "act (0) sends 2 requests in one attempt");
}

#[test]
fn a_lookup_that_may_lag_needs_a_settle_window() {
    finds(|| of(no_settle_window::order), "say for how long: `settle = \"..\"`");
}

#[test]
fn an_undo_that_works_only_once_is_found() {
    finds(|| of(undo_only_once::order), "an undo may come twice");
}

#[test]
fn a_step_that_refuses_its_own_request_is_found() {
    finds(|| of(refuses_its_own_request::order), "act (0) refuses what it has done itself (refused)");
}

#[test]
fn an_undo_that_takes_effect_twice_is_found() {
    finds(|| of(pays_back_twice::order), "the undo of act (0) took effect 2 times");
}

#[test]
fn a_key_that_is_not_passed_on_is_found() {
    finds(|| of(no_key_passed_on::order), "pass `cx.key()` on");
}

#[test]
fn a_remote_that_does_not_deduplicate_is_found() {
    finds(|| of(not_deduplicated::order), "took effect 2 times");
}

#[test]
fn an_effect_of_a_read_only_step_is_found() {
    finds(|| of(not_read_only::order), "declared `read_only`");
}

#[test]
fn a_check_that_denies_what_is_there_is_found() {
    finds(|| of(lying_check::order), "says that it is not there, and it is");
}

#[test]
fn a_check_that_affirms_what_is_not_there_is_found() {
    finds(|| of(believing_check::order), "says that it is there, and it is not");
}

#[test]
fn a_step_that_panics_is_found() {
    finds(|| of(panics::order), "act (0) panics: boom");
}

#[test]
fn a_step_that_never_answers_is_found() {
    finds(|| of(hangs::order), "act (0) takes longer than its limit of 30s");
}

#[test]
fn an_undo_that_panics_is_found() {
    finds(|| of(undo_panics::order), "the undo of act (0) panics: boom");
}

#[test]
fn an_undo_that_never_works_is_found() {
    finds(|| of(undo_never_works::order), "the undo of act (0) fails each time, although nothing disturbs it: refused");
}

#[test]
fn a_body_that_panics_is_found() {
    finds(|| of(body_panics::order), "a person is asked because `order` cannot go on: the body panicked: boom");
}

#[test]
fn a_body_that_never_ends_is_found() {
    finds(|| of(goes_round::order), "a loop has no end");
}

static COUNTER: std::sync::atomic::AtomicU32 = std::sync::atomic::AtomicU32::new(1);

#[saga(version = 1, owner = "desk")]
pub async fn numbered(cx: &mut Saga) -> Result<f64, StepError<Gone>> {
    let next = COUNTER.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
    Ok(divide(cx, next).await?.into_inner())
}

#[test]
fn a_body_that_reads_what_changes_is_found() {
    let found = of(numbered).run().expect_err("it asks for another number each time");
    assert!(found.fault.contains("its body did something else when it ran again: at call 0"), "{found}");
}

/// serde writes no tag into a plain text.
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

#[saga(version = 1, owner = "desk")]
pub async fn payment(cx: &mut Saga) -> Result<(), StepError<Declined>> {
    pay(cx).await?;
    Ok(())
}

#[test]
fn an_error_that_no_saga_would_see_is_found() {
    finds(
        || of(payment),
        "pay (0) fails with an error that cannot be read back from JSON (the card was declined: limit)",
    );
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Room {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    extras: Vec<String>,
}

#[step(read_only, idempotent)]
pub async fn choose(_cx: &StepCx<World>) -> Result<Room, Gone> {
    Ok(Room { extras: Vec::new() })
}

#[saga(version = 1, owner = "desk")]
pub async fn choice(cx: &mut Saga) -> Result<usize, StepError<Gone>> {
    Ok(choose(cx).await?.extras.len())
}

#[test]
fn a_field_that_is_left_out_is_named() {
    finds(
        || of(choice),
        "it has no field `extras`: write it, without `skip_serializing` and under the name by which it is read",
    );
}

#[derive(Debug, Serialize, Deserialize, Signal)]
#[serde(untagged)]
pub enum Answer {
    Approve { by: String },
    Reject { by: String, reason: String },
}

#[saga(version = 1, owner = "desk")]
pub async fn question(cx: &mut Saga) -> Result<(), StepError<Gone>> {
    if let Some(Answer::Approve { .. }) = signal::<Answer>(cx).within(Duration::from_secs(9)).await {
        last(cx).await?;
    }
    Ok(())
}

#[test]
fn a_message_that_is_read_as_another_one_is_found() {
    let answered = |answer: Answer| of(question).signal(answer).run();
    answered(Answer::Approve { by: "me".to_owned() }).unwrap_or_else(|found| panic!("{found}"));
    let refused =
        answered(Answer::Reject { by: "me".to_owned(), reason: "no".to_owned() }).expect_err("it is an approval");
    assert!(refused.fault.contains("it is read back as another variant"), "{refused}");
}

/// An async test has a runtime of its own.
#[tokio::test]
async fn what_no_schedule_comes_to_is_named() {
    let unanswered = of(question).run().unwrap_or_else(|found| panic!("{found}"));
    assert_eq!(unanswered.never_ran, ["last"]);
    assert!(unanswered.to_string().contains("never ran: last"), "{unanswered}");
    let answered = of(question).signal(Answer::Approve { by: "me".to_owned() }).run();
    assert!(answered.unwrap_or_else(|found| panic!("{found}")).never_ran.is_empty());
}

#[test]
fn a_schedule_that_cannot_be_played_is_no_proof() {
    let replayed = |schedule| of(right::order).replay(schedule).expect_err("it cannot be played").to_string();
    let never = replayed("999999=reply-lost");
    assert!(never.starts_with("`999999=reply-lost` never happens: this schedule comes to"), "{never}");
    let elsewhere = replayed("0=reply-lost");
    assert!(elsewhere.starts_with("`0=reply-lost` cannot happen at \"worker 1 commits"), "{elsewhere}");
    assert_eq!(replayed("1=boom"), "`boom` is nothing that can happen in a schedule");
    assert_eq!(replayed("1=go 1=slow"), "place 1 stands behind place 1: each once, in ascending order");
}

#[step(compensable(undo = forget), idempotent(key))]
pub async fn divide(cx: &StepCx<World>, by: u32) -> Result<f64, Gone> {
    cx.env().apply(cx.key());
    Ok(1.0 / f64::from(by))
}

pub async fn forget(cx: &StepCx<World>, _by: u32, _made: Option<&f64>) -> Result<(), Gone> {
    reverted(cx)
}

#[saga(version = 1, owner = "desk")]
pub async fn division(cx: &mut Saga, by: u32) -> Result<f64, StepError<Gone>> {
    Ok(divide(cx, by).await?.into_inner())
}

#[test]
fn an_output_that_no_journal_can_hold_is_found() {
    of(|| division(2)).run().unwrap_or_else(|found| panic!("{found}"));
    finds(
        || of(|| division(0)),
        "divide (0) can never complete: the step answered, but its output cannot be read back",
    );
}

#[step(may_stay, not_idempotent)]
pub async fn mail(cx: &StepCx<World>) -> Result<(), Gone> {
    cx.env().add(cx.key());
    Ok(())
}

#[saga(version = 1, owner = "desk")]
pub async fn mailing(cx: &mut Saga) -> Result<bool, StepError<Gone>> {
    Ok(mail(cx).await.is_ok())
}

#[test]
fn nobody_has_to_know_whether_a_mail_was_sent() {
    let summary = of(mailing).run().unwrap_or_else(|found| panic!("{found}"));
    assert!(summary.ends.keys().any(|end| end.contains("there: mail")), "{summary}");
}
