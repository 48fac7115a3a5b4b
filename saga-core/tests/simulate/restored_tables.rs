//! Sagas that write to the application's own tables, which are restored together with the store.

use super::restores::{book, find, mail, void};
use saga_core::simulate::{End, Explore, World, explore};
use saga_core::time::minutes;
use saga_core::{
    CheckResult, Defaults, Environment, PlainFailure, RunsOn, Saga, StepCx, UndoCx, child, continue_as_new, saga,
    sleep, step,
};
use saga_engine::authoring::barrier::{
    BarrierFuture, BarrierRequest, BarrierRow, BarrierState, OwnConnection, Rollback,
};
use std::error::Error;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

type Outcome = Result<(), PlainFailure>;

/// Gives the steps their types. The simulator replaces each of them with a model, so nothing calls it.
pub struct Database;
pub struct Transaction;

impl OwnConnection<Transaction> for Database {
    fn lock(&self, _: BarrierRequest) -> BarrierFuture<'_, (Transaction, BarrierRow)> {
        unreachable!()
    }

    fn record(_: &mut Transaction, _: BarrierState) -> BarrierFuture<'_, ()> {
        unreachable!()
    }

    fn commit(_: Transaction) -> BarrierFuture<'static, ()> {
        unreachable!()
    }

    fn roll_back(_: Transaction) -> BarrierFuture<'static, Rollback> {
        unreachable!()
    }

    fn classify_cause(_: &(dyn Error + 'static)) -> Option<PlainFailure> {
        unreachable!()
    }
}

#[derive(Environment)]
pub struct Services {
    world: World,
    database: Database,
}

#[step(transactional(own_connection), compensable(undo = release_car), allow(outside_transaction))]
pub async fn hold_car(_cx: &StepCx<Database>, _tx: &mut Transaction) -> Outcome {
    Ok(())
}

pub async fn release_car(_cx: &UndoCx<Database>, _tx: &mut Transaction) -> Outcome {
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn rental(cx: &mut Saga) -> Outcome {
    hold_car(cx).await?;
    book(cx, "deposit").await?;
    Ok(())
}

fn restored<S: RunsOn<Services>>(
    start: impl Fn() -> saga_core::Start<S> + Send + Sync + 'static,
) -> Explore<S, Services> {
    explore(start)
        .environment(|world| Services { world: world.clone(), database: Database })
        .output::<hold_car>(|| ())
        .defaults(Defaults::V1)
        .restores()
}

/// The lost execution has held a car, and taken a deposit. After the restore, the hold is gone, and another customer has
/// the car. The missing hold must not pass as proof that there is no deposit.
#[test]
fn a_hold_that_is_refused_after_a_restore_leaves_no_deposit_behind() {
    restored(rental).faults(1).walks(200, 1).prove();
}

#[test]
fn a_hold_that_succeeds_again_needs_no_person() {
    let unattended = restored(rental).check("no review", |end| end.run.reviews.is_empty());
    let summary = unattended.replay("restored").unwrap();
    assert_eq!(Vec::from_iter(summary.ends.keys()), ["completed, there: hold_car, book"]);
}

#[saga(version = 1, owner = "shop")]
pub async fn monthly_rental(cx: &mut Saga, month: u32) -> Outcome {
    if month == 0 {
        return continue_as_new(cx, monthly_rental(1)).await;
    }
    child(cx, rental()).await?;
    Ok(())
}

#[test]
fn the_child_of_a_later_turn_leaves_no_deposit_behind() {
    restored(|| monthly_rental(0)).child::<rental>().faults(0).walks(200, 1).prove();
}

#[saga(version = 1, owner = "shop")]
pub async fn apology(cx: &mut Saga) -> Outcome {
    mail(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop", deadline = "1d", after_undo = |_reason, _error| apology())]
pub async fn polite_rental(cx: &mut Saga) -> Outcome {
    hold_car(cx).await?;
    sleep(cx, minutes(1)).await;
    book(cx, "deposit").await?;
    Ok(())
}

/// The lost execution has released the car, and apologized. The restore brings the hold back, which must not pass as
/// proof that the run was never undone.
#[test]
fn a_hold_that_a_restore_brings_back_does_not_hide_a_lost_unwind() {
    restored(polite_rental).child::<apology>().faults(0).walks(200, 1).prove();
}

/// Does not declare `detects_undo`, so its check may read a restored table.
#[step(compensable(undo = void), idempotent, verifiable(check = find))]
pub async fn hold_taken_car(_cx: &StepCx<World>, _item: &str) -> Outcome {
    Err(PlainFailure::refused("the car is taken"))
}

#[saga(version = 1, owner = "shop")]
pub async fn plain_rental(cx: &mut Saga) -> Outcome {
    hold_taken_car(cx, "car").await?;
    book(cx, "deposit").await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn monthly_plain_rental(cx: &mut Saga, month: u32) -> Outcome {
    if month == 0 {
        return continue_as_new(cx, monthly_plain_rental(1)).await;
    }
    child(cx, plain_rental()).await?;
    Ok(())
}

fn child_had_a_review(end: &End) -> bool {
    end.children.iter().any(|child| !child.run.reviews.is_empty())
}

/// After the restore the check finds no hold, and the step is refused. The run cannot rule out a deposit.
#[test]
fn a_check_without_detects_undo_does_not_save_a_review_in_the_child_of_a_later_turn() {
    let rentals = restored(|| monthly_plain_rental(0)).child::<plain_rental>();
    rentals.check("a person was asked", child_had_a_review).replay("restored").unwrap();
}

/// A pivot that could be a row in a restored table, as far as the engine can tell.
#[step(irreversible, idempotent, verifiable(check = find))]
pub async fn sell_taken_car(_cx: &StepCx<World>, _item: &str) -> Outcome {
    Err(PlainFailure::refused("the car is taken"))
}

#[step(no_undo, retriable, idempotent(key))]
pub async fn pay_dealer(cx: &StepCx<World>) -> Outcome {
    cx.env().apply(cx.key());
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn sale(cx: &mut Saga) -> Outcome {
    sell_taken_car(cx, "car").await?;
    pay_dealer(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn monthly_sale(cx: &mut Saga, month: u32) -> Outcome {
    if month == 0 {
        return continue_as_new(cx, monthly_sale(1)).await;
    }
    child(cx, sale()).await?;
    Ok(())
}

#[test]
fn a_refused_pivot_without_detects_undo_reaches_a_person_in_the_child_of_a_later_turn() {
    let sales = restored(|| monthly_sale(0)).child::<sale>();
    sales.check("a person was asked", child_had_a_review).replay("restored").unwrap();
}

/// Like [`hold_taken_car`], but succeeds.
#[step(compensable(undo = void), idempotent(key), verifiable(check = find))]
pub async fn hold_free_car(cx: &StepCx<World>, _item: &str) -> Outcome {
    cx.env().apply(cx.key());
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn free_rental(cx: &mut Saga) -> Outcome {
    hold_free_car(cx, "car").await?;
    book(cx, "deposit").await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn monthly_free_rental(cx: &mut Saga, month: u32) -> Outcome {
    if month == 0 {
        return continue_as_new(cx, monthly_free_rental(1)).await;
    }
    child(cx, free_rental()).await?;
    Ok(())
}

#[test]
fn a_check_without_detects_undo_leaves_nothing_behind_in_the_child_of_a_later_turn() {
    restored(|| monthly_free_rental(0)).child::<free_rental>().faults(0).only_walks().walks(100, 1).prove();
}

/// Could write to a restored table, as far as the engine can tell.
#[step(no_undo, not_idempotent, verifiable(check = find, settle = "1s"))]
pub async fn record_payout(cx: &StepCx<World>, _item: &str) -> Outcome {
    cx.env().add(cx.key());
    Ok(())
}

#[derive(Default)]
struct WireWasLookedUp(AtomicBool);

#[step(no_undo, not_idempotent, verifiable(check = find_wire, settle = "1s"))]
pub async fn wire_payout(cx: &StepCx<World>, _item: &str) -> Outcome {
    cx.env().add(cx.key());
    Ok(())
}

pub async fn find_wire(cx: &StepCx<World>, item: &str) -> Result<CheckResult<()>, PlainFailure> {
    cx.env().state::<WireWasLookedUp>().0.store(true, Relaxed);
    find(cx, item).await
}

#[saga(version = 1, owner = "finance")]
pub async fn monthly_payout(cx: &mut Saga, month: u32) -> Outcome {
    if month == 0 {
        return continue_as_new(cx, monthly_payout(1)).await;
    }
    record_payout(cx, "row").await?;
    wire_payout(cx, "payout").await?;
    Ok(())
}

/// The simulator does not reset an ordinary step's table, so these schedules refuse the row in the lost execution. After
/// the restore its check finds nothing, just as if the restore had removed the row.
#[test]
fn a_missing_row_does_not_end_a_recovery_in_the_first_or_a_later_turn() {
    let only_turn = (1, "restored 1=refused 4=finish-recovery");
    let second_turn = (0, "restored 3=refused 6=finish-recovery");
    for (month, schedule) in [only_turn, second_turn] {
        let was_looked_up = |end: &End| end.world.state::<WireWasLookedUp>().0.load(Relaxed);
        let payouts = restored(move || monthly_payout(month));
        payouts.check("the transfer was looked up", was_looked_up).replay(schedule).unwrap();
    }
}
