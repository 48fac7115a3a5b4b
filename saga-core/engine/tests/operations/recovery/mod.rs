//! Runs after a restore, and the advice in their reviews.

mod shop;

use saga_core::cron;
use saga_core::decide::State;
use saga_core::journal::Decision;
use saga_core::operator::OperatorAction;
use saga_core::store::KeyPolicy;
use saga_core::time::{days, hours, millis};
use saga_model::payload::Payload;
use shop::{Packed, Shop, cutoff, deposit, family, order, payment, payments, preorder, settle};
use tokio::time::sleep;

#[tokio::test(start_paused = true)]
async fn a_shipped_order_is_not_refunded_whenever_its_signal_is_sent_again() {
    // The restore outlasts the wait, and then also the deadline.
    for (downtime, how) in
        [1, 3].into_iter().flat_map(|time| ["first", "in review", "as an answer"].map(|how| (time, how)))
    {
        let mut shop = Shop::open().await;
        let run = shop.client.start(order()).await.unwrap();
        let backup = shop.backup().await;
        run.send_once("packed", Packed).await.unwrap();
        shop.restore(backup).await;
        sleep(hours(downtime)).await;
        if how == "first" {
            run.send_once("packed", Packed).await.unwrap();
        }
        shop.start().await;
        if how != "first" {
            assert!(shop.review("restored_stop").await.last.message.contains("`ship` may have happened"));
        }
        if how == "in review" {
            run.send_once("packed", Packed).await.unwrap();
        } else if how == "as an answer" {
            let review = shop.review("answer_wanted").await.review;
            let answer = shop.operator.answer(run.run(), review, "null", "again").await.unwrap();
            assert!(answer.is_accepted(), "{answer:?}");
        }
        shop.expect(State::Completed, &["charge", "ship"]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_timeout_applies_once_a_person_has_ruled_out_a_lost_signal() {
    for finishes in [false, true] {
        let mut shop = Shop::open().await;
        shop.client.start(order()).await.unwrap();
        shop.restore(shop.backup().await).await;
        shop.start().await;
        if finishes {
            shop.finish().await;
        }
        sleep(hours(1)).await;
        if !finishes {
            shop.expect(State::Review, &["charge"]).await;
            shop.decide("restored_stop", Decision::Retry).await;
        }
        shop.expect(State::Refused, &["charge", "refund"]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_cancel_waits_for_a_person_and_an_undo_for_its_expired_key() {
    let mut shop = Shop::open().await;
    let run = shop.client.start(order()).await.unwrap();
    shop.restore(shop.backup().await).await;
    shop.operator.cancel(run.run(), "unwanted").await.unwrap();
    sleep(days(1)).await;
    shop.start().await;
    shop.decide("restored_stop", Decision::Retry).await;
    shop.expect(State::Review, &["charge"]).await;
    shop.decide("restored_undo_key", Decision::Retry).await;
    shop.expect(State::Cancelled, &["charge", "refund"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_refunded_order_ships_only_if_a_person_insists() {
    for (decision, state, effects) in [
        (Decision::Compensate, State::Cancelled, &["charge", "refund"][..]),
        (Decision::Retry, State::Completed, &["charge", "refund", "ship"]),
    ] {
        let mut shop = Shop::open().await;
        let run = shop.client.start(order()).await.unwrap();
        let backup = shop.backup().await;
        shop.operator.cancel(run.run(), "unwanted").await.unwrap();
        shop.restore(backup).await;
        shop.start().await;
        run.send(Packed).await.unwrap();
        shop.decide("restored_missing", decision).await;
        shop.expect(state, effects).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_run_that_slept_through_the_loss_asks_about_a_cancel_only_until_the_recovery_is_finished() {
    for finishes in [false, true] {
        let mut shop = Shop::open().await;
        shop.client.start(preorder()).await.unwrap();
        shop.restore(shop.backup().await).await;
        shop.start().await;
        if finishes {
            shop.finish().await;
        }
        sleep(days(2)).await;
        if !finishes {
            shop.decide("restored_undo", Decision::Retry).await;
        }
        shop.expect(State::Completed, &["charge", "ship"]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn new_runs_continue_unless_a_missing_run_may_have_had_their_claim() {
    let mut shop = Shop::open().await;
    let backup = shop.backup().await;
    shop.client.start(payment(7)).await.unwrap();
    shop.restore(backup).await;
    shop.start().await;
    shop.client.start(payment(7)).await.unwrap();
    shop.decide("restored_once", Decision::Compensate).await;
    shop.expect(State::Cancelled, &["pay"]).await;
    shop.client.start(payment(8)).await.unwrap();
    shop.decide("restored_once", Decision::Retry).await;
    shop.client.start(order()).await.unwrap();
    sleep(hours(1)).await;
    shop.finish().await;
    shop.client.start(payment(9)).await.unwrap();
    settle().await;
    let mut effects = shop.effects();
    effects.sort_unstable();
    assert_eq!(effects, ["charge", "pay", "pay", "pay", "refund"]);
}

#[tokio::test(start_paused = true)]
async fn a_write_under_an_exclusive_key_is_sent_only_if_a_person_finds_it_missing() {
    let mut shop = Shop::open().await;
    shop.client.start(deposit(1)).await.unwrap();
    shop.restore(shop.backup().await).await;
    shop.start().await;
    shop.expect(State::Review, &["write"]).await;
    shop.decide("restored_step", Decision::MarkNotApplied).await;
    shop.expect(State::Completed, &["write", "write"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_missing_run_starts_a_recovery_even_after_new_commits() {
    let shop = Shop::open().await;
    let earlier = shop.client.start(payment(1)).await.unwrap();
    let (backup, taken) = shop.backup().await;
    let lost = shop.client.start(order()).await.unwrap();
    settle().await;
    shop.store.reset_to(&backup);
    shop.client.start(preorder()).await.unwrap();
    settle().await;
    let recovery = shop.recovery().await.unwrap();
    assert!(recovery.reason.contains(&lost.run().to_string()), "{recovery:?}");
    assert!((shop.client.inspect(earlier.run()).await.unwrap().started..=taken).contains(&recovery.lost.since));
}

#[tokio::test(start_paused = true)]
async fn neither_a_purge_nor_a_complete_copy_starts_a_recovery() {
    let shop = Shop::open().await;
    shop.client.start(payment(1)).await.unwrap();
    shop.store.reset_to(&shop.backup().await.0);
    settle().await;
    assert_eq!(shop.operator.purge(millis(1), "retention").await.unwrap().unwrap().len(), 1);
    shop.client.start(payment(2)).await.unwrap();
    shop.expect(State::Completed, &["pay", "pay"]).await;
    assert_eq!(shop.recovery().await, None);
}

#[tokio::test(start_paused = true)]
async fn a_repeated_start_with_a_derived_id_does_not_ship_a_refunded_order() {
    let mut shop = Shop::open().await;
    let policy = OperatorAction::SetKeyPolicy(KeyPolicy::default().derive_run_ids(true));
    shop.operator.perform(&policy, "restores").await.unwrap().unwrap();
    let backup = shop.backup().await;
    shop.client.start(order()).key("42").await.unwrap();
    sleep(hours(1)).await;
    shop.restore(backup).await;
    shop.start().await;
    shop.client.start(order()).key("42").await.unwrap().send(Packed).await.unwrap();
    shop.decide("restored_missing", Decision::Compensate).await;
    shop.expect(State::Cancelled, &["charge", "refund"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_start_that_is_repeated_after_the_finish_pays_again_for_a_refunded_order() {
    let mut shop = Shop::open().await;
    let policy = OperatorAction::SetKeyPolicy(KeyPolicy::default().derive_run_ids(true));
    shop.operator.perform(&policy, "restores").await.unwrap().unwrap();
    let backup = shop.backup().await;
    shop.client.start(order()).key("42").await.unwrap();
    sleep(hours(1)).await;
    shop.restore(backup).await;
    shop.start().await;
    assert!(shop.operator.finish_recovery("nothing to repeat").await.unwrap().is_accepted());
    settle().await;
    shop.client.start(order()).key("42").await.unwrap().send(Packed).await.unwrap();
    shop.expect(State::Completed, &["charge", "refund", "charge", "ship"]).await;
}

#[tokio::test(start_paused = true)]
async fn only_the_scheduled_runs_of_the_lost_period_start_in_doubt() {
    let mut shop = Shop::open().await;
    shop.client.schedule("daily", cron!("0 12 * * *", "UTC"), deposit(1)).await.unwrap();
    let backup = shop.backup().await;
    sleep(days(1)).await;
    shop.restore(backup).await;
    shop.start().await;
    sleep(hours(1)).await;
    shop.decide("restored_step", Decision::MarkApplied { output: Payload::of(&()).unwrap() }).await;
    sleep(hours(22)).await;
    shop.expect(State::Completed, &["write", "write"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_restored_run_distrusts_a_free_claim_even_if_the_recovery_is_finished() {
    let mut shop = Shop::open().await;
    shop.client.start(payment(7)).after(hours(1)).await.unwrap();
    let backup = shop.backup().await;
    shop.client.start(payment(7)).await.unwrap();
    sleep(hours(1)).await;
    shop.restore(backup).await;
    shop.finish().await;
    shop.start().await;
    shop.review("restored_once").await;
    assert_eq!(shop.effects(), ["pay"]);
}

#[tokio::test(start_paused = true)]
async fn a_sleep_whose_length_may_have_changed_does_not_end_the_recovery() {
    let mut shop = Shop::open().await;
    shop.client.start(cutoff()).await.unwrap();
    shop.restore(shop.backup().await).await;
    sleep(hours(1)).await;
    shop.start().await;
    sleep(days(1)).await;
    shop.expect(State::Review, &["write"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_run_that_was_not_due_between_two_recoveries_allows_for_both() {
    let mut shop = Shop::open().await;
    let run = shop.client.start(preorder()).await.unwrap();
    let backup = shop.backup().await;
    let since = backup.1;
    shop.restore(backup).await;
    shop.start().await;
    shop.finish().await;
    shop.restore(shop.backup().await).await;
    shop.start().await;
    sleep(days(2)).await;
    assert_eq!(shop.client.inspect(run.run()).await.unwrap().lost_period().unwrap().since, since);
}

#[tokio::test(start_paused = true)]
async fn a_held_child_asks_about_each_undo_whose_key_has_expired() {
    let mut shop = Shop::open().await;
    let run = shop.client.start(family()).await.unwrap();
    shop.restore(shop.backup().await).await;
    sleep(days(1)).await;
    shop.operator.cancel(run.run(), "unwanted").await.unwrap();
    shop.start().await;
    shop.decide("restored_undo_key", Decision::Retry).await;
    shop.decide("restored_undo_key", Decision::MarkUndone).await;
    shop.expect(State::Cancelled, &["charge", "charge", "refund"]).await;
}

#[tokio::test(start_paused = true)]
async fn each_claim_has_its_own_review() {
    let mut shop = Shop::open().await;
    shop.restore(shop.backup().await).await;
    shop.start().await;
    shop.client.start(payments()).await.unwrap();
    shop.decide("restored_once", Decision::Retry).await;
    shop.expect(State::Review, &["pay"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_decision_in_the_backup_has_to_be_made_again() {
    let mut shop = Shop::open().await;
    shop.client.start(deposit(1)).await.unwrap();
    shop.restore(shop.backup().await).await;
    shop.start().await;
    settle().await;
    shop.stop().await;
    shop.decide("restored_step", Decision::MarkNotApplied).await;
    let backup = shop.backup().await;
    shop.start().await;
    shop.restore(backup).await;
    shop.start().await;
    shop.expect(State::Review, &["write", "write"]).await;
    assert_eq!(shop.review("restored_step").await.review, 1);
}
