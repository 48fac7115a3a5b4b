//! Archiving while a parent or a later turn is still open, and the labels of turns.

use super::*;
use saga_core::simulate::explore;
use saga_core::{continue_as_new, publish_state};

#[saga(version = 1, owner = "shop")]
pub async fn after_sale(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, delivery()).await?;
    signal::<Paid>(cx).forever().await;
    Ok(())
}

#[test]
fn archiving_keeps_the_children_of_an_open_parent() {
    assert_simulated(
        &explore(after_sale).child::<delivery>().signal(Paid).everything().faults(0).prove(),
        &["archive"],
    );
}

#[saga(version = 1, owner = "shop")]
pub async fn member(cx: &mut Saga, turn: u32) -> Result<(), PlainFailure> {
    if turn == 1 {
        publish_state::<String>(cx, "gold".to_owned()).await;
    }
    signal::<Paid>(cx).forever().await;
    continue_as_new(cx, member(turn + 1)).await
}

#[test]
fn archiving_keeps_the_state_that_an_open_turn_shows() {
    assert_simulated(&explore(|| member(1)).signal(Paid).everything().faults(0).prove(), &["archive"]);
}

#[saga(version = 1, owner = "shop", labels(customer: String = customer))]
pub async fn mailbox(cx: &mut Saga, customer: String) -> Result<(), PlainFailure> {
    signal::<Paid>(cx).forever().await;
    continue_as_new(cx, mailbox(customer)).await
}

#[test]
fn each_turn_has_its_labels_from_its_start() {
    let summary = explore(|| mailbox("anna".to_owned())).signal(Paid).everything().faults(0).prove();
    assert!(summary.ends.keys().any(|end| end.matches("began again").count() == 2), "{summary}");
}
