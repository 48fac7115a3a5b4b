//! Steps that send their keys in the short form or as UUIDs.

use super::RemoteError;
use saga_core::simulate::{Explore, World, explore};
use saga_core::{CheckResult, KeyForm, Saga, StepCx, StepError, StepOutput, UndoCx, saga, step};

/// The simulated world, and the key forms used by the step, its check and its undo, in that order.
pub struct Provider(World, [KeyForm; 3]);

#[step(compensable(undo = refund), verifiable(check = find, settle = "10s"), idempotent(key), retry(max_attempts = 1))]
pub async fn pay(cx: &StepCx<Provider>) -> Result<u64, RemoteError> {
    cx.env().0.apply(&cx.key_in(cx.env().1[0]));
    Ok(1)
}

pub async fn find(cx: &StepCx<Provider>) -> Result<CheckResult<u64>, RemoteError> {
    Ok(if cx.env().0.holds(&cx.effect_key_in(cx.env().1[1])) {
        CheckResult::Applied(1)
    } else {
        CheckResult::NotApplied
    })
}

pub async fn refund(cx: &UndoCx<Provider>, _made: StepOutput<'_, u64>) -> Result<(), RemoteError> {
    cx.env().0.apply(&cx.undo_key_in(cx.env().1[2]));
    cx.env().0.revert(&cx.effect_key_in(cx.env().1[2]));
    Ok(())
}

#[step(read_only, idempotent)]
pub async fn confirm(_cx: &StepCx<Provider>) -> Result<(), RemoteError> {
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn order(cx: &mut Saga) -> Result<(), StepError<RemoteError>> {
    pay(cx).await?;
    confirm(cx).await?;
    Ok(())
}

fn explore_with(forms: [KeyForm; 3]) -> Explore<order, Provider> {
    explore(order).environment(move |world| Provider(world.clone(), forms)).faults(1)
}

#[test]
fn every_form_is_explored_like_the_long_one() {
    let long = explore_with([KeyForm::Long; 3]).prove();
    for form in [KeyForm::Short, KeyForm::Uuid] {
        assert_eq!(explore_with([form; 3]).prove().ends, long.ends);
        assert!(explore_with([form; 3]).everything().faults(0).prove().events.contains_key("report-missing"));
    }
}

#[test]
fn a_check_or_undo_with_a_different_key_form_is_reported() {
    use KeyForm::{Long, Short, Uuid};
    for (forms, culprit) in
        [([Short, Long, Short], "the check"), ([Short, Short, Uuid], "the undo"), ([Long, Long, Short], "the undo")]
    {
        // The engine corrects the form, unless a worker dies before it has recorded which one the step used.
        let fault = explore_with(forms).faults(2).run().unwrap_err().fault;
        assert!(fault.starts_with(culprit) && fault.contains("the same key format"), "{fault}");
    }
}
