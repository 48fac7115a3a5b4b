//! Sagas whose store is reset to each earlier commit.

use super::{Decision, exploration};
use saga_core::schedule::Overlap;
use saga_core::simulate::{End, Explore, Summary, World, explore};
use saga_core::time::{days, minutes};
use saga_core::{
    CheckResult, PlainFailure, RunsOn, Saga, StepCx, StepOutput, UndoCx, child, continue_as_new, first, join, saga,
    signal, sleep, start_detached, step,
};
use std::sync::OnceLock;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

type Outcome<T = ()> = Result<T, PlainFailure>;

#[step(compensable(undo = void), verifiable(check = find, detects_undo), idempotent(key))]
pub async fn book(cx: &StepCx<World>, _item: &str) -> Outcome {
    cx.env().apply(cx.key());
    Ok(())
}

#[step(irreversible, verifiable(check = find, settle = "1s"), not_idempotent)]
pub async fn wire(cx: &StepCx<World>, _item: &str) -> Outcome {
    cx.env().add(cx.key());
    Ok(())
}

#[step(no_undo, not_idempotent)]
pub async fn mail(cx: &StepCx<World>) -> Outcome {
    cx.env().add(cx.key());
    Ok(())
}

/// Succeeds from its second call on, and so at once after a restore.
#[step(read_only, idempotent)]
pub async fn is_ready(cx: &StepCx<World>) -> Outcome<bool> {
    Ok(cx.env().state::<AtomicBool>().swap(true, Relaxed))
}

pub async fn void(cx: &UndoCx<World>, _item: &str, _output: StepOutput<'_, ()>) -> Outcome {
    cx.env().revert(cx.effect_key());
    Ok(())
}

pub async fn find(cx: &StepCx<World>, _item: &str) -> Outcome<CheckResult<()>> {
    Ok(if cx.env().holds(cx.effect_key()) { CheckResult::Applied(()) } else { CheckResult::NotApplied })
}

#[track_caller]
fn prove<S: RunsOn<World>>(exploration: Explore<S, World>) -> Summary {
    let summary = exploration.faults(0).restores().walks(50, 1).prove();
    assert!(summary.events["restore"] > 100 && summary.events["finish-recovery"] > 1, "{summary}");
    summary
}

#[saga(version = 1, owner = "shop", deadline = "1d")]
pub async fn order(cx: &mut Saga) -> Outcome {
    book(cx, "charge").await?;
    wire(cx, "payout").await?;
    Ok(())
}

// ANCHOR: restores
#[test]
fn an_order_survives_a_restore() {
    let summary = explore(order).environment(World::clone).faults(1).restores().prove();
    assert!(summary.events["restore"] > 100);
}
// ANCHOR_END: restores

#[test]
fn steps_with_checks_recover_without_a_person() {
    for schedule in ["restored", "restored 2=restore-0", "restored 4=restore-1"] {
        let unattended = explore(order).environment(World::clone).check("no review", |end| end.run.reviews.is_empty());
        let summary = unattended.replay(schedule).unwrap();
        assert_eq!(Vec::from_iter(summary.ends.keys()), ["completed, there: book, wire"]);
    }
}

#[test]
fn a_lost_signal_or_timeout_leaves_nothing_behind() {
    prove(exploration());
}

#[saga(version = 1, owner = "shop")]
pub async fn fallback(cx: &mut Saga) -> Outcome {
    if book(cx, "train").await.is_err() {
        mail(cx).await?;
    }
    Ok(())
}

#[test]
fn a_lost_failure_leaves_nothing_behind() {
    prove(explore(fallback).environment(World::clone));
}

#[saga(version = 1, owner = "shop")]
pub async fn polling(cx: &mut Saga) -> Outcome {
    while !*is_ready(cx).await? {
        sleep(cx, minutes(1)).await;
    }
    wire(cx, "payout").await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn polling_in_a_race(cx: &mut Saga) -> Outcome {
    while !*is_ready(cx).await? {
        let waited: Outcome = first!(
            cx,
            {
                sleep(cx, minutes(1)).await;
                Ok(())
            },
            {
                let _ = signal::<Decision>(cx).forever().await;
                Ok(())
            }
        )
        .await;
        waited?;
    }
    child(cx, order()).await?;
    Ok(())
}

#[test]
fn a_loop_that_polls_less_often_sends_nothing_under_other_keys() {
    let plain = explore(polling).environment(World::clone).replay("restored");
    let racing = explore(polling_in_a_race).environment(World::clone).child::<order>().replay("restored");
    for summary in [plain, racing] {
        assert_eq!(Vec::from_iter(summary.unwrap().ends.keys()), ["review (unknown_outcome), there: nothing"]);
    }
}

#[saga(version = 1, owner = "shop")]
pub async fn trip(cx: &mut Saga) -> Outcome {
    join!(
        cx,
        {
            book(cx, "flight").await?;
            book(cx, "fare").await?;
            Ok(())
        },
        {
            book(cx, "room").await?;
            Ok(())
        }
    )
    .await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn membership(cx: &mut Saga, month: u32) -> Outcome {
    if month == 1 {
        sleep(cx, days(30)).await;
        return continue_as_new(cx, membership(month + 1)).await;
    }
    child(cx, trip()).await?;
    start_detached(cx, order()).await;
    Ok(())
}

#[test]
fn the_children_of_a_later_turn_recover_under_the_same_keys() {
    let family = || explore(|| membership(1)).environment(World::clone).child::<trip>().child::<order>();
    let has_a_position = |end: &End| end.world.keys().iter().any(|key| key.contains(":p"));
    let is_unattended = |end: &End| end.children.iter().all(|child| child.run.reviews.is_empty());
    let checked = family().check("a key has a position", has_a_position).check("no review", is_unattended);
    let summary = checked.check("five effects", |end| end.world.keys().len() == 5).replay("restored").unwrap();
    assert!(summary.ends.keys().all(|end| !end.contains("review")), "{summary}");
    family().restores().only_walks().walks(200, 1).prove();
}

#[saga(version = 1, owner = "shop")]
pub async fn rental(cx: &mut Saga) -> Outcome {
    book(cx, "car").await?;
    sleep(cx, days(3)).await;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn holiday(cx: &mut Saga) -> Outcome {
    book(cx, "room").await?;
    if child(cx, rental()).await.is_err() {
        mail(cx).await?;
    }
    child(cx, rental()).await?;
    wire(cx, "payout").await?;
    Ok(())
}

#[test]
fn a_parent_that_catches_up_with_its_child_repeats_nothing() {
    explore(holiday).environment(World::clone).child::<rental>().restores().only_walks().walks(300, 1).prove();
}

#[test]
fn a_schedule_that_skips_a_lost_time_leaves_nothing_behind() {
    let scheduled = || explore(order).environment(World::clone).on_a_schedule(Overlap::Skip);
    scheduled().restores().only_walks().walks(100, 1).prove();
    // The second backup has the backfill that followed the first restore.
    scheduled().replay("restored 12=restore-1 26=restore-2").unwrap();
}

#[step(irreversible, verifiable(check = find, settle = "1s"), not_idempotent, once(payment = invoice))]
pub async fn pay(cx: &StepCx<World>, invoice: &str) -> Outcome {
    let _ = invoice;
    cx.env().add(cx.key());
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn payment(cx: &mut Saga) -> Outcome {
    pay(cx, "42").await?;
    Ok(())
}

#[test]
fn a_run_with_a_trusted_claim_still_looks_for_its_own_effect() {
    assert!(prove(explore(payment).environment(World::clone)).events["trust-claims"] > 1);
}

#[step(compensable(undo = void), verifiable(check = find_any_record, detects_undo), idempotent(key))]
pub async fn charge(cx: &StepCx<World>, _item: &str) -> Outcome {
    cx.env().state::<AtomicBool>().fetch_or(cx.env().apply(cx.key()), Relaxed);
    Ok(())
}

pub async fn find_any_record(cx: &StepCx<World>, _item: &str) -> Outcome<CheckResult<()>> {
    Ok(if cx.env().state::<AtomicBool>().load(Relaxed) { CheckResult::Applied(()) } else { CheckResult::NotApplied })
}

#[saga(version = 1, owner = "shop")]
pub async fn careless(cx: &mut Saga) -> Outcome {
    charge(cx, "card").await?;
    wire(cx, "payout").await?;
    Ok(())
}

#[test]
fn a_check_that_finds_a_refunded_charge_may_not_declare_that_it_detects_undos() {
    let exploration = || explore(careless).environment(World::clone).faults(0);
    exploration().prove();
    let found = exploration().restores().run().unwrap_err();
    assert!(found.fault.contains("declares `detects_undo`, but finds an effect that was undone"), "{found}");
    assert_eq!(exploration().replay(&found.schedule).unwrap_err().fault, found.fault);
}

#[test]
fn the_clock_does_not_jump_past_a_late_request() {
    explore(order).environment(World::clone).faults(2).prove();
}

#[step(read_only, idempotent)]
pub async fn quote(_cx: &StepCx<World>, _cents: u64) -> Outcome {
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn quoted_order(cx: &mut Saga) -> Outcome {
    book(cx, "charge").await?;
    if *is_ready(cx).await? {
        is_ready(cx).await.map(drop)?;
    } else {
        quote(cx, 100).await?;
    }
    Ok(())
}

#[test]
fn a_call_number_may_belong_to_another_step_after_a_restore() {
    explore(quoted_order).environment(World::clone).faults(1).restores().walks(200, 1).prove();
}

#[saga(version = 1, owner = "shop")]
pub async fn delayed_payout(cx: &mut Saga) -> Outcome {
    sleep(cx, days(1)).await;
    wire(cx, "payout").await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn yearly_payout(cx: &mut Saga, year: u32) -> Outcome {
    if year == 1 {
        sleep(cx, days(365)).await;
        return continue_as_new(cx, yearly_payout(2)).await;
    }
    child(cx, delayed_payout()).await?;
    Ok(())
}

#[test]
fn a_late_recovery_distrusts_a_sleep_that_began_after_the_restore() {
    let family = explore(|| yearly_payout(1)).environment(World::clone).child::<delayed_payout>();
    assert!(prove(family).events["late-recovery"] > 1);
}

#[saga(version = 1, owner = "shop")]
pub async fn reminder(cx: &mut Saga) -> Outcome {
    if *is_ready(cx).await? {
        sleep(cx, days(1)).await;
    } else {
        mail(cx).await?;
    }
    Ok(())
}

#[test]
fn a_late_recovery_reviews_a_path_that_was_chosen_after_the_restore() {
    assert!(prove(explore(reminder).environment(World::clone)).events["late-recovery"] > 1);
}

#[saga(version = 1, owner = "shop")]
pub async fn payout_after(cx: &mut Saga, delay: u32) -> Outcome {
    sleep(cx, days(delay)).await;
    wire(cx, "payout").await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn postponed(cx: &mut Saga) -> Outcome {
    let delay = if *is_ready(cx).await? { 30 } else { 1 };
    child(cx, payout_after(delay)).await?;
    Ok(())
}

#[test]
fn a_late_recovery_reviews_the_inputs_of_a_child() {
    assert!(prove(explore(postponed).environment(World::clone).child::<payout_after>()).events["late-recovery"] > 1);
}

#[saga(version = 1, owner = "shop")]
pub async fn first_come(cx: &mut Saga) -> Outcome {
    book(cx, "charge").await?;
    if *is_ready(cx).await? {
        return Err(PlainFailure::refused("sold out"));
    }
    wire(cx, "payout").await?;
    Ok(())
}

#[test]
fn a_late_recovery_reviews_an_unwind() {
    assert!(prove(explore(first_come).environment(World::clone)).events["late-recovery"] > 1);
}

#[saga(version = 1, owner = "shop", allow(busy_loop))]
pub async fn campaign(cx: &mut Saga, wave: u32) -> Outcome {
    mail(cx).await?;
    if wave == 1 {
        return continue_as_new(cx, campaign(2)).await;
    }
    child(cx, order()).await?;
    start_detached(cx, delayed_payout()).await;
    Ok(())
}

#[test]
fn each_run_in_which_an_unaware_worker_doubles_an_effect_is_named() {
    let summary = prove(explore(|| campaign(1)).environment(World::clone).child::<order>().child::<delayed_payout>());
    assert!(summary.events["unaware-worker"] > 5 && summary.events["read-recovery"] > 20, "{summary}");
}

/// Returns the keys of the doubled effects. The bugs below depend on one, so they show only with an unaware worker.
fn doubled(world: &World) -> Vec<String> {
    world.keys().into_iter().filter(|key| world.times(key) > 1).collect()
}

#[step(compensable(undo = void_unless_doubled), idempotent(key))]
pub async fn book_carelessly(cx: &StepCx<World>) -> Outcome {
    cx.env().apply(cx.key());
    Ok(())
}

pub async fn void_unless_doubled(cx: &UndoCx<World>, _output: StepOutput<'_, ()>) -> Outcome {
    if doubled(cx.env()).is_empty() {
        cx.env().revert(cx.effect_key());
    }
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn invitation(cx: &mut Saga) -> Outcome {
    mail(cx).await?;
    if *is_ready(cx).await? {
        book_carelessly(cx).await?;
        return Err(PlainFailure::refused("sold out"));
    }
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn late_invitation(cx: &mut Saga) -> Outcome {
    sleep(cx, days(1)).await;
    child(cx, invitation()).await?;
    Ok(())
}

#[test]
fn an_unaware_worker_does_not_excuse_a_bug_in_another_step() {
    let family = explore(late_invitation).environment(World::clone).child::<invitation>();
    let found = family.faults(0).restores().run().expect_err("the undo leaves its effect");
    assert!(found.fault.starts_with("the undo of book_carelessly (2) says that it is undone"), "{found}");
    assert!(found.schedule.contains("unaware-worker"), "{found}");
}

/// Sends a doubled mail once more, a minute later.
#[step(no_undo, not_idempotent)]
pub async fn mail_with_echo(cx: &StepCx<World>) -> Outcome {
    let (world, key) = (cx.env().clone(), cx.key().to_owned());
    world.add(&key);
    if world.times(&key) > 1 {
        tokio::spawn(async move {
            tokio::time::sleep(minutes(1)).await;
            world.add(&key);
        });
    }
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn newsletter(cx: &mut Saga) -> Outcome {
    sleep(cx, days(1)).await;
    mail_with_echo(cx).await?;
    Ok(())
}

#[test]
fn an_unaware_worker_does_not_excuse_a_double_after_its_death() {
    let found = explore(newsletter)
        .environment(World::clone)
        .faults(0)
        .restores()
        .run()
        .expect_err("the mail is sent a third time");
    assert_eq!(found.fault, "`mail_with_echo` (1) or its undo took effect again after the restore");
    assert!(found.schedule.contains("unaware-worker"), "{found}");
}

#[step(irreversible, verifiable(check = find, settle = "1s"), idempotent(key))]
pub async fn announce(cx: &StepCx<World>, status: &str) -> Outcome {
    let is_repeat = !cx.env().apply(cx.key());
    let first_input = cx.env().state::<OnceLock<String>>();
    if is_repeat && first_input.get().is_some_and(|first| first != status) {
        return Err(PlainFailure::refused("the key was used with other parameters"));
    }
    first_input.get_or_init(|| status.to_owned());
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn status_report(cx: &mut Saga) -> Outcome {
    sleep(cx, days(1)).await;
    let status = if *is_ready(cx).await? { "ready" } else { "pending" };
    announce(cx, status).await?;
    Ok(())
}

#[test]
fn a_step_is_not_blamed_for_a_request_that_an_unaware_worker_repeats_with_other_inputs() {
    let summary = explore(status_report).environment(World::clone).faults(0).restores().prove();
    assert!(summary.events["unaware-worker"] > 1, "{summary}");
}

#[step(irreversible, idempotent(key), requires(book))]
pub async fn dispatch(cx: &StepCx<World>) -> Outcome {
    cx.env().apply(cx.key());
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn second_chance(cx: &mut Saga) -> Outcome {
    sleep(cx, days(1)).await;
    book(cx, "charge").await?;
    if !*is_ready(cx).await? {
        return Err(PlainFailure::refused("sold out"));
    }
    dispatch(cx).await?;
    Ok(())
}

#[test]
fn a_step_is_not_blamed_for_requiring_one_whose_undo_an_unaware_worker_cannot_know_of() {
    let summary = explore(second_chance).environment(World::clone).faults(0).restores().prove();
    assert!(summary.events["unaware-worker"] > 1, "{summary}");
}

#[saga(version = 1, owner = "shop")]
pub async fn apology(cx: &mut Saga) -> Outcome {
    mail(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop", after_undo = apology())]
pub async fn polite_order(cx: &mut Saga) -> Outcome {
    book(cx, "charge").await?;
    Ok(())
}

#[test]
fn a_step_that_succeeds_only_after_the_restore_does_not_hide_a_lost_after_undo() {
    explore(polite_order).environment(World::clone).child::<apology>().replay("restored 1=refused").unwrap();
}

/// Whether a check has been unable to tell, which leaves its run in a review.
#[derive(Default)]
struct HasReview(AtomicBool);

#[step(irreversible, verifiable(check = cannot_tell, settle = "1s"), not_idempotent)]
pub async fn wire_blindly(cx: &StepCx<World>) -> Outcome {
    cx.env().add(cx.key());
    Ok(())
}

pub async fn cannot_tell(cx: &StepCx<World>) -> Outcome<CheckResult<()>> {
    if !cx.env().holds(cx.effect_key()) {
        return Ok(CheckResult::NotApplied);
    }
    cx.env().state::<HasReview>().0.store(true, Relaxed);
    Ok(CheckResult::CannotTell)
}

#[step(read_only, idempotent)]
pub async fn has_review(cx: &StepCx<World>) -> Outcome<bool> {
    Ok(cx.env().state::<HasReview>().0.load(Relaxed))
}

#[step(compensable(undo = void_briefly), verifiable(check = find, detects_undo), idempotent(key))]
pub async fn book_stubbornly(cx: &StepCx<World>, _item: &str) -> Outcome {
    cx.env().apply(cx.key());
    Ok(())
}

/// The effect comes back a minute later.
pub async fn void_briefly(cx: &UndoCx<World>, _item: &str, _output: StepOutput<'_, ()>) -> Outcome {
    let world = cx.env().clone();
    let key = cx.effect_key().to_owned();
    world.revert(&key);
    tokio::spawn(async move {
        tokio::time::sleep(minutes(1)).await;
        world.add(&key);
    });
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn blind_payout(cx: &mut Saga) -> Outcome {
    wire_blindly(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop", allow(detached_pivot))]
pub async fn payout_then_order(cx: &mut Saga) -> Outcome {
    start_detached(cx, blind_payout()).await;
    sleep(cx, days(1)).await;
    if *has_review(cx).await? {
        book_stubbornly(cx, "charge").await?;
        return Err(PlainFailure::refused("sold out"));
    }
    Ok(())
}

#[test]
fn a_review_of_one_run_does_not_excuse_the_leftover_of_another() {
    let family = explore(payout_then_order).environment(World::clone).child::<blind_payout>();
    let found = family.replay("restored").expect_err("the charge comes back after its undo");
    assert!(found.fault.contains("the journal records the effect as undone, but it exists"), "{found}");
}
