//! One refusal or cancel is free with `faults(1)`, so that the fault can hit an undo.

use saga_core::simulate::{End, Explore, World, explore};
use saga_core::{PlainFailure, Saga, StepCx, StepOutput, UndoCx, saga, step};

type Outcome = Result<(), PlainFailure>;

#[derive(Clone, Copy, PartialEq)]
pub enum Undo {
    Correct,
    SwallowsErrors,
    NeedsTheOutput,
}

pub struct Bank(World, Undo);

#[step(compensable(undo = void), idempotent(key))]
pub async fn hold(cx: &StepCx<Bank>) -> Outcome {
    let key = cx.key().to_owned();
    let sent = cx.env().0.send(move |world| world.apply(&key)).await;
    sent.map(drop).map_err(|fault| PlainFailure::unknown(fault.to_string()))
}

pub async fn void(cx: &UndoCx<Bank>, output: StepOutput<'_, ()>) -> Outcome {
    let (Bank(world, undo), key) = (cx.env(), cx.effect_key().to_owned());
    if *undo == Undo::NeedsTheOutput && matches!(output, StepOutput::Unknown) {
        return Ok(());
    }
    match world.send(move |world| world.revert(&key)).await {
        Err(fault) if *undo != Undo::SwallowsErrors => Err(PlainFailure::unknown(fault.to_string())),
        _ => Ok(()),
    }
}

#[step(irreversible, idempotent)]
pub async fn ship(_cx: &StepCx) -> Outcome {
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga) -> Outcome {
    hold(cx).await?;
    ship(cx).await?;
    Ok(())
}

fn simulation(undo: Undo) -> Explore<order, Bank> {
    explore(order).environment(move |world| Bank(world.clone(), undo)).faults(1)
}

#[test]
fn one_fault_reveals_an_undo_that_swallows_its_error() {
    let found = simulation(Undo::SwallowsErrors).run().unwrap_err();
    assert!(found.fault.starts_with("the undo of hold (0) returned `Ok` although a request"), "{found}");
    assert_eq!(simulation(Undo::SwallowsErrors).replay(&found.schedule).unwrap_err().fault, found.fault);
}

#[test]
fn a_cancel_is_also_free_after_the_fault() {
    let found = simulation(Undo::NeedsTheOutput).run().unwrap_err();
    assert!(found.fault.contains("it was called without an output"), "{found}");
    assert!(found.schedule.ends_with("=cancel"), "{found}");
}

#[test]
fn no_faults_means_no_refusal_and_no_cancel() {
    let summary = simulation(Undo::SwallowsErrors).faults(0).prove();
    assert_eq!(Vec::from_iter(summary.ends.keys()), ["completed, there: hold, ship"]);
}

#[test]
fn a_review_after_the_free_fault_excuses_a_users_check() {
    let checked = || simulation(Undo::Correct).check("no review", |end: &End| end.review.is_none());
    let summary = checked().prove();
    assert_eq!(checked().replay(&summary.excused["no review"]).unwrap_err().fault, "not so: no review");
    assert_eq!(checked().faults(2).run().unwrap_err().fault, "not so: no review");
}

#[test]
fn the_free_fault_changes_neither_the_ends_nor_the_limit_on_schedules() {
    let summary = simulation(Undo::Correct).at_most(60).prove();
    assert!(summary.played_with_free_fault > 60, "{summary}");
    assert!(summary.ends.keys().all(|end| !end.starts_with("review")), "{summary}");
    assert!(simulation(Undo::Correct).at_most(10).run().unwrap_err().fault.starts_with("more than 10 schedules"));
}
