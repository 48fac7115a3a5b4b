//! A saga may call steps of another crate, and their contracts still apply.

use steps_elsewhere::{PostError, announce, burn};
use typed_sagas::{Saga, SagaType, StepError, saga};

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), StepError<PostError>> {
    let parcel = steps_elsewhere::send_parcel(cx, "you").await?;
    burn(cx).await?;
    let _ = parcel;
    announce(cx).await?;
    Ok(())
}

#[test]
fn a_step_of_another_crate_keeps_its_module() {
    let names: Vec<_> = order::DEFINITION.steps().iter().map(|step| (step.module, step.name)).collect();
    assert_eq!(
        names,
        [("steps_elsewhere", "send_parcel"), ("steps_elsewhere", "burn"), ("steps_elsewhere", "announce"),]
    );
}
