//! Sagas whose store loses commits with a change of its server, before anybody starts a recovery.

use super::restores::{is_ready, wire};
use saga_core::simulate::{World, explore};
use saga_core::{Defaults, PlainFailure, Saga, child, continue_as_new, saga};

#[saga(version = 1, owner = "finance")]
pub async fn wage(cx: &mut Saga) -> Result<(), PlainFailure> {
    is_ready(cx).await.map(drop)?;
    wire(cx, "wage").await?;
    Ok(())
}

#[saga(version = 1, owner = "finance")]
pub async fn payroll(cx: &mut Saga, month: u32) -> Result<(), PlainFailure> {
    if month == 1 {
        return continue_as_new(cx, payroll(2)).await;
    }
    child(cx, wage()).await?;
    Ok(())
}

#[test]
fn the_child_of_a_later_turn_looks_its_step_up_on_a_new_server() {
    let family = explore(|| payroll(1)).environment(World::clone).child::<wage>().defaults(Defaults::V1);
    let summary = family.faults(0).restores().walks(50, 1).prove();
    assert!(summary.events["new-server"] > 3, "{summary}");
}
