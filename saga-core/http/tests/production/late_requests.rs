//! An undo must not overtake its request, even at a provider that accepts a request after its undo.

use super::for_each;
use super::lab::{Interruption, Lab, Setup, combine};
use super::provider::{Fate, undo, write};
use super::sagas::{PAID_TRIP, Place, Work};
use saga_core::Defaults;
use saga_core::time::{minutes, seconds};

/// Starts a trip whose charge takes 25 seconds. Meanwhile, the worker is replaced and the customer cancels.
async fn cancel_during_interruption(setup: Setup, interruption: Interruption) -> Lab {
    let mut lab = Lab::new(setup).await;
    lab.provider.next(write("charge-1"), Fate::Takes(seconds(25)));
    lab.start("first", Work::Trip).await;
    lab.wait_for(&write("charge-1")).await;
    lab.interrupt(interruption).await;
    lab.cancel("first").await;
    lab
}

#[test]
fn a_gateway_timeout_leaves_no_charge_without_a_trip() {
    for_each(Setup::each_place(), async |setup| {
        let lab = Lab::new(setup).await;
        lab.provider.next(write("charge-1"), Fate::GatewayTimeout(seconds(8)));
        lab.start("first", Work::Trip).await;
        let gives_up = setup.defaults == Defaults::V0 && !setup.client.recognizes_in_progress();
        lab.assert_ends_alone(minutes(5), if gives_up { &[] } else { &PAID_TRIP }).await;
    });
}

#[test]
fn a_cancel_after_a_gateway_timeout_leaves_no_charge() {
    for_each(Setup::each_place(), async |setup| {
        let lab = Lab::new(setup).await;
        lab.provider.next(write("charge-1"), Fate::GatewayTimeout(seconds(8)));
        lab.start("first", Work::Trip).await;
        lab.wait_for(&write("charge-1")).await;
        lab.cancel("first").await;
        lab.assert_ends_alone(minutes(5), &[]).await;
    });
}

#[test]
fn a_cancel_during_a_deploy_or_a_kill_leaves_no_charge() {
    for_each(combine(Setup::each_place(), Interruption::BOTH), async |(setup, interruption)| {
        let lab = cancel_during_interruption(setup, interruption).await;
        lab.assert_ends_alone(minutes(5), &[]).await;
    });
}

#[test]
fn a_second_checkout_is_not_charged_while_the_first_charge_can_still_arrive() {
    for_each(combine(Setup::each_place(), Interruption::BOTH), async |(setup, interruption)| {
        let lab = cancel_during_interruption(setup, interruption).await;
        lab.start("second", Work::Trip).await;
        lab.assert_ends_alone(minutes(5), &PAID_TRIP).await;
        assert!(!lab.provider.has_doubled("charge-1"), "the customer was charged twice for a while");
    });
}

#[test]
fn an_exclusive_key_is_kept_until_the_late_charge_is_refunded() {
    let setups = Setup::each_version().map(|setup| Setup { place: Place::Exclusive, ..setup });
    for_each(combine(setups, Interruption::BOTH), async |(setup, interruption)| {
        let lab = cancel_during_interruption(setup, interruption).await;
        lab.start("second", Work::Ticket).await;
        lab.assert_ends_alone(minutes(5), &["ticket"]).await;
        let last_refund = lab.provider.arrivals(&undo("charge-1")).pop().unwrap();
        assert!(lab.provider.arrivals(&write("ticket"))[0] > last_refund, "the second run has started too early");
    });
}
