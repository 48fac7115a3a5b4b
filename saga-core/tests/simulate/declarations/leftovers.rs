//! Provisional effects that remain when a body succeeds.

use super::*;

#[step(compensable(undo = release), idempotent, provisional)]
pub async fn hold(_cx: &StepCx) -> Result<(), PlainFailure> {
    Ok(())
}

pub async fn release(_cx: &UndoCx, _made: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    Ok(())
}

#[step(irreversible, idempotent)]
pub async fn capture(_cx: &StepCx, _hold: Done<hold>) -> Result<(), PlainFailure> {
    Ok(())
}

#[step(read_only, idempotent)]
pub async fn screen(_cx: &StepCx) -> Result<(), PlainFailure> {
    Ok(())
}

#[step(irreversible, idempotent)]
pub async fn ship(_cx: &StepCx) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "shop", allow(effect_left_behind))]
pub async fn purchase(cx: &mut Saga, releases: bool) -> Result<(), PlainFailure> {
    let is_screened = screen(cx).await.is_ok();
    let held = hold(cx).await.ok();
    if let Some(held) = held.filter(|_| is_screened || releases) {
        if is_screened {
            capture(cx, held).await?;
        } else {
            undo(cx, held).await?;
        }
    }
    Ok(())
}

#[test]
fn a_hold_that_is_captured_or_released_passes() {
    explore(|| purchase(true)).everything().faults(0).prove();
    let summary = explore(|| purchase(true)).events(0).faults(1).prove();
    assert_reaches(&summary, &[], &["completed, there: hold, capture", "completed, there: nothing"]);
}

#[test]
fn a_leftover_after_a_fault_is_reported() {
    let found = assert_opens(explore(|| purchase(false)).run(), "purchase", "effect_left_over");
    assert_eq!(found.schedule, "1=refused");
    assert_opens(explore(|| purchase(false)).replay(&found.schedule), "purchase", "effect_left_over");
}

#[saga(version = 1, owner = "shop")]
pub async fn basket(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, purchase(false)).await?;
    Ok(())
}

#[test]
fn a_leftover_in_a_child_is_reported_although_an_operator_could_settle_it() {
    assert_opens(explore(basket).child::<purchase>().events(0).run(), "purchase", "effect_left_over");
}

#[saga(version = 1, owner = "shop", keeps(hold if ship))]
pub async fn subscription(cx: &mut Saga, stock: u32) -> Result<(), PlainFailure> {
    sleep(cx, hours(1)).await;
    hold(cx).await.ok();
    if stock > 0 {
        ship(cx).await?;
    }
    continue_as_new(cx, subscription(stock.saturating_sub(1))).await
}

#[test]
fn a_leftover_in_a_later_turn_is_reported() {
    explore(|| subscription(2)).faults(0).prove();
    assert_opens(explore(|| subscription(1)).run(), "subscription", "effect_left_over");
}

#[test]
fn the_operator_tries_each_decision_about_a_leftover() {
    let summary = explore(|| subscription(0)).turns(1).allow_violation_reviews().everything().faults(0).prove();
    let ends =
        ["hold", "nothing"].map(|left| format!("began again, there: {left}; subscription waiting, there: nothing"));
    assert_reaches(&summary, &["keep", "compensate", "mark", "retry", "abandon"], &[&ends[0], &ends[1]]);
}

#[saga(version = 1, owner = "shop", keeps(hold))]
pub async fn deposit(cx: &mut Saga) -> Result<(), PlainFailure> {
    hold(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop", keeps(deposit if ship))]
pub async fn rental(cx: &mut Saga, ships: bool) -> Result<(), PlainFailure> {
    child(cx, deposit()).await.ok();
    if ships {
        ship(cx).await?;
    }
    Ok(())
}

#[test]
fn a_child_can_be_a_leftover() {
    let setup = || explore(|| rental(false)).child::<deposit>();
    assert_opens(setup().run(), "rental", "effect_left_over");
    let ends = [
        "completed, there: nothing; deposit cancelled, there: nothing",
        "completed, there: nothing; deposit completed, there: hold",
    ];
    assert_reaches(&setup().allow_violation_reviews().events(0).faults(1).prove(), &["keep", "compensate"], &ends);
}
