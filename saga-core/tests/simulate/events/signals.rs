//! Signals: answers by people, adopted runs that wait for one, and deduplication IDs.

use super::*;
use saga_core::simulate::explore;
use saga_core::time::hours;
use saga_core::{continue_as_new, first, sleep};

#[saga(version = 1, owner = "platform")]
pub async fn article(cx: &mut Saga) -> Result<bool, PlainFailure> {
    first!(
        cx,
        {
            signal::<Approved>(cx).forever().await;
            Ok(true)
        },
        {
            sleep(cx, hours(1)).await;
            Ok(false)
        },
    )
    .await
}

#[test]
fn a_late_answer_does_not_win_a_race() {
    assert_simulated(
        &explore(article).signal(Approved).everything().faults(0).prove(),
        &["answer", "answer-late", "answer-second"],
    );
}

#[saga(version = 1, owner = "platform")]
pub async fn submission(cx: &mut Saga) -> Result<(), PlainFailure> {
    reserve(cx).await?;
    signal::<Approved>(cx).forever().await;
    Ok(())
}

#[test]
fn an_adopted_run_opens_a_review_for_its_pending_answer() {
    let summary = explore(submission).signal(Approved).everything().faults(0).prove();
    assert_simulated(&summary, &["adopt", "adopt-in-doubt", "answer"]);
}

#[saga(version = 1, owner = "platform")]
pub async fn proof(cx: &mut Saga) -> Result<(), PlainFailure> {
    signal::<Approved>(cx).forever().await;
    Ok(())
}

/// Asks for an approval only in the child of a later turn.
#[saga(version = 1, owner = "platform")]
pub async fn editions(cx: &mut Saga, has_proof: bool) -> Result<(), PlainFailure> {
    if has_proof {
        child(cx, proof()).await?;
    }
    sleep(cx, hours(1)).await;
    continue_as_new(cx, editions(true)).await
}

#[test]
fn an_answer_does_not_overtake_a_signal_in_the_child_of_a_later_turn() {
    let setup = explore(|| editions(false)).child::<proof>().signal_of::<proof, _>(Approved).turns(2);
    assert_simulated(&setup.everything().faults(0).prove(), &["answer-second"]);
}

#[saga(version = 1, owner = "shop")]
pub async fn two_signals(cx: &mut Saga) -> Result<(), PlainFailure> {
    signal::<Paid>(cx).forever().await;
    signal::<Packed>(cx).forever().await;
    Ok(())
}

#[test]
fn a_different_signal_with_a_used_id_is_not_silently_dropped() {
    assert_simulated(&explore(two_signals).signal(Paid).signal(Packed).everything().faults(0).prove(), &["resend"]);
}

#[saga(version = 1, owner = "shop")]
pub async fn waiting_child(cx: &mut Saga) -> Result<(), PlainFailure> {
    signal::<Paid>(cx).forever().await;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn waiting_turns(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, waiting_child()).await?;
    signal::<Packed>(cx).forever().await;
    continue_as_new(cx, waiting_turns()).await
}

#[test]
fn an_unreadable_signal_is_discarded_in_a_child_and_in_a_later_turn() {
    let setup = explore(waiting_turns).child::<waiting_child>().signal_of::<waiting_child, _>(Paid).signal(Packed);
    assert_simulated(&setup.everything().faults(0).prove(), &["unreadable-signal"]);
}

#[test]
fn an_unreadable_signal_from_a_program_gets_one_review_in_a_child_and_in_a_later_turn() {
    let setup = explore(waiting_turns).child::<waiting_child>().signal_of::<waiting_child, _>(Paid).signal(Packed);
    let setup = setup.check("a person has closed the review", |end| end.review.is_none());
    assert_simulated(&setup.everything().faults(0).prove(), &["unreadable-from-program"]);
}
