//! Steps and waits under other names keep their own in the journal.

use saga_tests::prelude::reserve as hold;
use saga_tests::prelude::*;
use typed_sagas::{SagaType, signal as wait_for};

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = hold(cx, 1).await?;
    match wait_for::<Decision>(cx).within(days(1)).await {
        Some(Decision::Approve) => {}
        Some(Decision::Reject) | None => return Err(Refusal::No),
    }
    publish_reserved(cx, slot).await?;
    Ok(())
}

#[test]
fn what_is_imported_under_another_name_keeps_its_own() {
    assert!(order::DEFINITION.step("reserve").is_some());
    assert_eq!(order::DEFINITION.signals(), ["Decision"]);
}
