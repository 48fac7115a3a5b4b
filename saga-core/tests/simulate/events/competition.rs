//! Runs that compete for a limit or for an `exclusive` key.

use super::*;
use saga_core::decide::State;
use saga_core::simulate::explore;
use saga_core::time::{hours, seconds};
use saga_core::{Limit, all, continue_as_new, first, join, sleep, start_detached};

#[saga(version = 1, owner = "payments", exclusive(account))]
pub async fn deposit(cx: &mut Saga, account: u32) -> Result<u32, PlainFailure> {
    quote(cx).await?;
    reserve(cx).await?;
    Ok(account)
}

#[saga(version = 1, owner = "payments")]
pub async fn payroll(cx: &mut Saga, accounts: Vec<u32>) -> Result<(), PlainFailure> {
    all!(cx, account in accounts => { Ok(child(cx, deposit(account)).await?) }).await?;
    Ok(())
}

#[test]
fn siblings_with_the_same_key_run_one_at_a_time() {
    assert_simulated(&explore(|| payroll(vec![7, 7])).child::<deposit>().everything().faults(0).prove(), &["compete"]);
}

#[test]
fn a_key_has_one_holder_whatever_fails() {
    assert_simulated(&explore(|| deposit(7)).everything().faults(1).prove(), &["compete"]);
}

#[saga(version = 1, owner = "devices", exclusive(device))]
pub async fn poller(cx: &mut Saga, device: u32) -> Result<(), PlainFailure> {
    sleep(cx, hours(1)).await;
    continue_as_new(cx, poller(device)).await
}

#[test]
fn an_endless_saga_keeps_its_key_from_turn_to_turn() {
    assert_simulated(&explore(|| poller(1)).everything().faults(0).prove(), &["compete"]);
}

#[saga(version = 1, owner = "payments", exclusive(account))]
pub async fn closing(cx: &mut Saga, account: u32) -> Result<(), PlainFailure> {
    sleep(cx, seconds(60)).await;
    start_detached(cx, deposit(account)).await;
    Ok(())
}

#[test]
fn the_oldest_run_gets_the_key() {
    assert_simulated(&explore(|| closing(7)).child::<deposit>().everything().faults(0).prove(), &["compete"]);
}

const TERMINAL: Limit = Limit::named("terminal").max_concurrent(1);

#[step(compensable(undo = undo_nothing), idempotent, limit = TERMINAL)]
pub async fn card(_cx: &StepCx) -> Result<u64, PlainFailure> {
    Ok(3)
}

#[saga(version = 1, owner = "billing")]
pub async fn invoice(cx: &mut Saga) -> Result<bool, PlainFailure> {
    first!(cx, { Ok(card(cx).await?.into_inner() > 0) }, {
        sleep(cx, seconds(5)).await;
        Ok(false)
    })
    .await
}

#[test]
fn a_timer_runs_while_another_branch_waits_at_a_limit() {
    assert_simulated(&explore(invoice).everything().faults(0).prove(), &["compete"]);
}

#[saga(version = 1, owner = "billing")]
pub async fn card_and_room(cx: &mut Saga) -> Result<(), PlainFailure> {
    join!(cx, { Ok(card(cx).await?.into_inner()) }, { Ok(reserve(cx).await?.into_inner()) }).await?;
    Ok(())
}

#[test]
fn a_step_at_its_limit_does_not_block_an_unlimited_step() {
    assert_simulated(&explore(card_and_room).everything().faults(0).prove(), &["compete"]);
}

#[saga(version = 1, owner = "billing")]
pub async fn card_only(cx: &mut Saga) -> Result<(), PlainFailure> {
    card(cx).await?;
    Ok(())
}

#[test]
fn permits_are_never_exceeded_or_leaked_and_custom_checks_ignore_competitors() {
    let card = explore(card_only).check("an undone run has left nothing", |end| {
        end.children.is_empty() && (end.state != State::Cancelled || end.world.keys().is_empty())
    });
    assert_simulated(&card.everything().faults(1).prove(), &["compete"]);
}

#[saga(version = 1, owner = "shop")]
pub async fn reminder(cx: &mut Saga) -> Result<(), PlainFailure> {
    pauses::text(cx).await?;
    sleep(cx, hours(1)).await;
    pauses::text(cx).await?;
    Ok(())
}

#[test]
fn a_rate_limit_recovers_after_a_clean_restart() {
    assert_simulated(&explore(reminder).everything().faults(0).prove(), &["restart"]);
}

const ACCOUNT: Limit = Limit::named("account").max_concurrent(1).rate(2, seconds(10));

#[step(compensable(undo = undo_posting), idempotent, limit = ACCOUNT, limit_key = account)]
pub async fn posting(_cx: &StepCx, account: u32) -> Result<u32, PlainFailure> {
    Ok(account)
}

pub async fn undo_posting(_cx: &UndoCx, _: u32, _: Option<&u32>) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "billing", priority = high)]
pub async fn booking(cx: &mut Saga) -> Result<(), PlainFailure> {
    join!(cx, { Ok(posting(cx, 1).await?.into_inner()) }, { Ok(posting(cx, 2).await?.into_inner()) }).await?;
    Ok(())
}

#[test]
fn each_key_of_a_limit_has_its_own_capacity() {
    assert_simulated(&explore(booking).everything().faults(0).prove(), &["compete"]);
}

const GATEWAY: Limit = Limit::named("gateway").max_concurrent(5);

#[step(compensable(undo = undo_nothing), idempotent, limit = GATEWAY)]
pub async fn transfer(_cx: &StepCx) -> Result<u64, PlainFailure> {
    Ok(3)
}

#[saga(version = 1, owner = "billing")]
pub async fn transfer_only(cx: &mut Saga) -> Result<(), PlainFailure> {
    transfer(cx).await?;
    Ok(())
}

#[test]
fn the_summary_lists_a_limit_that_the_competitors_do_not_fill() {
    assert_eq!(explore(transfer_only).everything().faults(0).prove().skipped, ["waiting at a wide limit"]);
}

#[saga(version = 1, owner = "billing")]
pub async fn installment(cx: &mut Saga) -> Result<(), PlainFailure> {
    posting(cx, 1).await?;
    Ok(())
}

#[saga(version = 1, owner = "billing", priority = low, keeps(installment))]
pub async fn dunning(cx: &mut Saga, is_last: bool) -> Result<(), PlainFailure> {
    child(cx, installment()).await?;
    if is_last {
        return Ok(());
    }
    continue_as_new(cx, dunning(true)).await
}

#[test]
fn children_of_each_turn_get_their_permit_at_a_low_priority() {
    assert_simulated(&explore(|| dunning(false)).child::<installment>().everything().faults(0).prove(), &["compete"]);
}

#[saga(version = 1, owner = "payments", exclusive(account))]
pub async fn slow_deposit(cx: &mut Saga, account: u32) -> Result<u32, PlainFailure> {
    sleep(cx, hours(5)).await;
    Ok(account)
}

#[saga(version = 1, owner = "payments")]
pub async fn slow_payroll(cx: &mut Saga) -> Result<(), PlainFailure> {
    all!(cx, account in [7, 7] => { Ok(child(cx, slow_deposit(account)).await?) }).await?;
    Ok(())
}

#[test]
fn the_review_of_a_long_wait_for_a_key_closes_by_itself() {
    let simulation = explore(slow_payroll).environment(World::clone).child::<slow_deposit>().faults(1);
    let (_, ends) = observe(simulation, |end| {
        let was_reviewed = end.children.iter().any(|child| !child.run.reviews.is_empty());
        Some((was_reviewed, end.needs_person()))
    });
    assert!(ends.contains(&(true, false)) && !ends.contains(&(true, true)), "{ends:?}");
}

#[saga(version = 1, owner = "payments", exclusive(account))]
pub async fn move_to(cx: &mut Saga, account: u32, to: u32) -> Result<u32, PlainFailure> {
    sleep(cx, seconds(1)).await;
    child(cx, deposit(to)).await?;
    Ok(account)
}

#[saga(version = 1, owner = "payments")]
pub async fn opposite_moves(cx: &mut Saga) -> Result<(), PlainFailure> {
    start_detached(cx, move_to(1, 2)).await;
    start_detached(cx, move_to(2, 1)).await;
    Ok(())
}

#[test]
fn a_deadlock_ends_in_a_review_that_shows_it() {
    let simulation = explore(opposite_moves).environment(World::clone).child::<move_to>().child::<deposit>();
    let (_, ends) = observe(simulation.faults(0), |end| {
        let mut reviews = end.children.iter().flat_map(|child| &child.run.reviews);
        let shows_cycle = reviews.any(|review| review.last.message.starts_with("deadlock"));
        Some((shows_cycle, end.needs_person()))
    });
    assert!(ends.contains(&(true, true)), "{ends:?}");
}
