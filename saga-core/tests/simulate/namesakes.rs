//! A parent and its child have different steps of one name.

use saga_core::simulate::{World, explore};
use saga_core::{PlainFailure, Saga, StepCx, StepOutput, UndoCx, child, saga, step};

#[step(compensable(undo = release), idempotent(key))]
pub async fn reserve(cx: &StepCx<World>) -> Result<(), PlainFailure> {
    cx.env().apply(cx.key());
    Ok(())
}

pub async fn release(cx: &UndoCx<World>, _made: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    cx.env().revert(cx.effect_key());
    Ok(())
}

pub mod wallet {
    use saga_core::{PlainFailure, Saga, StepCx, StepOutput, UndoCx, saga, step};

    #[step(compensable(undo = release), idempotent)]
    pub async fn reserve(_cx: &StepCx) -> Result<u64, PlainFailure> {
        Ok(500)
    }

    pub async fn release(_cx: &UndoCx, _made: StepOutput<'_, u64>) -> Result<(), PlainFailure> {
        Ok(())
    }

    #[saga(version = 1, owner = "wallet")]
    pub async fn deposit(cx: &mut Saga) -> Result<u64, PlainFailure> {
        Ok(*reserve(cx).await?)
    }
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, is_free: bool) -> Result<u64, PlainFailure> {
    reserve(cx).await?;
    Ok(if is_free { 0 } else { child(cx, wallet::deposit()).await? })
}

#[test]
fn each_has_its_own_effects_output_and_coverage() {
    let setup =
        |is_free| explore(move || order(is_free)).environment(World::clone).child::<wallet::deposit>().faults(1);
    assert!(setup(false).prove().never_ran.is_empty());
    setup(false).output::<reserve>(|| ()).prove();
    assert_eq!(setup(true).prove().never_ran, ["reserve"]);
}
