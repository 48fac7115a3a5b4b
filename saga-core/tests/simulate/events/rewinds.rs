//! Rewinds: the effects that they undo or repeat, and the signals that they drop.

use super::*;
use saga_core::simulate::explore;
use saga_core::{CheckResult, Done, answer_request, publish_state, request, start_detached, undo};

#[saga(version = 1, owner = "shop")]
pub async fn booking(cx: &mut Saga) -> Result<(), PlainFailure> {
    start_detached(cx, delivery()).await;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn tour(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, booking()).await?;
    signal::<Packed>(cx).forever().await;
    Ok(())
}

#[test]
fn a_rewind_does_not_repeat_the_detached_run_of_a_child() {
    let tour = explore(tour).child::<booking>().child::<delivery>().signal(Packed);
    assert_simulated(&tour.everything().faults(0).prove(), &["rewind"]);
}

#[saga(version = 1, owner = "shop")]
pub async fn notice(cx: &mut Saga) -> Result<(), PlainFailure> {
    notify(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn announced(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, notice()).await?;
    signal::<Packed>(cx).forever().await;
    Ok(())
}

#[test]
fn the_preview_lists_the_effects_that_a_child_repeats() {
    assert_simulated(&explore(announced).child::<notice>().signal(Packed).everything().faults(0).prove(), &["rewind"]);
}

#[step(compensable(undo = undo_nothing), idempotent, approval = "two")]
pub async fn large_charge(_cx: &StepCx) -> Result<u64, PlainFailure> {
    Ok(5_000)
}

#[saga(version = 1, owner = "accounting")]
pub async fn large_payment(cx: &mut Saga) -> Result<(), PlainFailure> {
    large_charge(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn large_order(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, large_payment()).await?;
    signal::<Packed>(cx).forever().await;
    Ok(())
}

#[test]
fn a_rewind_needs_two_people_if_a_step_of_a_child_does() {
    let order = explore(large_order).child::<large_payment>().signal(Packed);
    assert_simulated(&order.everything().faults(0).prove(), &["rewind"]);
}

#[step(irreversible, not_idempotent, unknown = review)]
pub async fn transfer(_cx: &StepCx) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn large_transfer(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, large_payment()).await?;
    transfer(cx).await?;
    Ok(())
}

#[test]
fn abandoning_needs_two_people_if_a_step_of_a_child_does() {
    assert_simulated(&explore(large_transfer).child::<large_payment>().everything().faults(1).prove(), &["abandon"]);
}

#[step(compensable(undo = unpack), idempotent)]
pub async fn pack(cx: &StepCx, _slot: Done<reserve>) -> Result<bool, PlainFailure> {
    // Only the first call reports "too heavy". After a rewind, the step has a different key.
    Ok(cx.key().contains(":1:"))
}

pub async fn unpack(_cx: &UndoCx, _slot: Done<reserve>, _made: StepOutput<'_, bool>) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn parcel(cx: &mut Saga) -> Result<(), PlainFailure> {
    let slot = reserve(cx).await?;
    let is_too_heavy = pack(cx, slot).await?;
    if *is_too_heavy {
        undo(cx, is_too_heavy).await?;
        signal::<Packed>(cx).forever().await;
        return Err(PlainFailure::refused("too heavy"));
    }
    ship(cx).await?;
    Ok(())
}

#[test]
fn a_rewind_does_not_build_on_a_released_reservation() {
    assert_simulated(&explore(parcel).signal(Packed).everything().faults(0).prove(), &["rewind"]);
}

#[step(verifiable(check = find_post), no_undo, idempotent)]
pub async fn post(_cx: &StepCx, _packed: Done<pack>) -> Result<(), PlainFailure> {
    Ok(())
}

pub async fn find_post(_cx: &StepCx, _packed: Done<pack>) -> Result<CheckResult<()>, PlainFailure> {
    Ok(CheckResult::CannotTell)
}

#[saga(version = 1, owner = "shop")]
pub async fn consumers(cx: &mut Saga) -> Result<(), PlainFailure> {
    let slot = reserve(cx).await?;
    let packed = pack(cx, slot).await?;
    post(cx, packed).await?;
    signal::<Packed>(cx).forever().await;
    Ok(())
}

#[test]
fn a_rewind_over_a_chain_of_consumers_quarantines_nothing() {
    let consumers = explore(consumers).output::<post>(|| ()).signal(Packed);
    assert_simulated(&consumers.everything().faults(0).prove(), &["rewind"]);
}

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(answer = u32)]
pub struct Extend;

#[saga(version = 1, owner = "support")]
pub async fn rental(cx: &mut Saga) -> Result<(), PlainFailure> {
    quote(cx).await?;
    let (_extend, reply) = request::<Extend>(cx).forever().await;
    saga_core::sleep(cx, saga_core::time::hours(1)).await;
    answer_request(cx, reply, 1).await;
    Ok(())
}

#[test]
fn a_request_that_a_rewind_drops_is_unanswered() {
    assert_simulated(&explore(rental).signal(Extend).everything().faults(0).prove(), &["rewind"]);
}

#[saga(version = 1, owner = "shop")]
pub async fn prepaid(cx: &mut Saga) -> Result<(), PlainFailure> {
    quote(cx).await?;
    signal::<Paid>(cx).forever().await;
    saga_core::sleep(cx, saga_core::time::hours(1)).await;
    Ok(())
}

#[test]
fn a_signal_dropped_by_a_rewind_can_be_resent_with_its_id() {
    assert_simulated(&explore(prepaid).signal(Paid).everything().faults(0).prove(), &["rewind", "resend"]);
}

#[saga(version = 1, owner = "shop")]
pub async fn tracked(cx: &mut Saga) -> Result<(), PlainFailure> {
    quote(cx).await?;
    saga_core::sleep(cx, saga_core::time::hours(1)).await;
    publish_state::<bool>(cx, true).await;
    signal::<Packed>(cx).forever().await;
    Ok(())
}

#[test]
fn the_published_state_follows_a_rewind() {
    assert_simulated(&explore(tracked).signal(Packed).everything().faults(0).prove(), &["rewind"]);
}
