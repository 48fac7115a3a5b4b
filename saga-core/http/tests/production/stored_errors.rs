//! A provider that replays a stored 500 never answers a retry, so the check must run early, even under a breaker.
//!
//! No other run calls the provider in these tests, so nothing else keeps the breaker closed.

use super::for_each;
use super::lab::{Builder, Lab, Setup, combine, poll_seldom};
use super::provider::{Fate, check, write};
use super::sagas::{Work, create_checked_database, issue_ticket};
use saga_core::contract::Retry;
use saga_core::time::{hours, minutes};
use saga_core::{Breaker, Defaults};
use tracing::Level;

const BREAKER: Breaker = Breaker::named("provider");

#[derive(Debug, Clone, Copy, PartialEq)]
enum Guard {
    NoBreaker,
    Breaker,
}

const GUARDS: [Guard; 2] = [Guard::NoBreaker, Guard::Breaker];

/// Starts a lab whose steps retry for at least an hour.
async fn patient_lab(setup: Setup, guard: Guard) -> Lab {
    let configure = move |builder: Builder| {
        let mut builder = poll_seldom(builder);
        if setup.defaults == Defaults::V0 {
            builder = builder.default_retry(Retry::PATIENT);
        }
        if guard == Guard::Breaker {
            builder = builder.step_policy::<issue_ticket>(|policy| policy.breaker(BREAKER));
            builder = builder.step_policy::<create_checked_database>(|policy| policy.breaker(BREAKER));
        }
        builder
    };
    Lab::configured(setup, configure).await
}

#[test]
fn the_check_finds_the_effect_of_a_stored_500_after_three_attempts() {
    for_each(combine(Setup::each_place(), GUARDS), async |(setup, guard)| {
        let lab = patient_lab(setup, guard).await;
        lab.provider.next(write("ticket"), Fate::Stored500 { has_effect: true });
        lab.start("first", Work::Ticket).await;
        lab.assert_ends_alone(minutes(2), &["ticket"]).await;
        assert_eq!(lab.provider.arrivals(&write("ticket")).len(), 3);
        assert_eq!(lab.logs.count(Level::WARN, "a circuit breaker has opened"), 0);
    });
}

#[test]
fn the_check_runs_again_if_it_fails_at_first() {
    for_each(combine(Setup::each_version(), GUARDS), async |(setup, guard)| {
        let lab = patient_lab(setup, guard).await;
        lab.provider.next(write("ticket"), Fate::Stored500 { has_effect: true });
        lab.provider.next(check("ticket"), Fate::Rejected(503));
        lab.provider.next(check("ticket"), Fate::Rejected(503));
        lab.start("first", Work::Ticket).await;
        lab.assert_ends_alone(minutes(15), &["ticket"]).await;
    });
}

#[test]
fn a_pivot_with_a_stored_500_and_no_effect_fails_without_a_review() {
    for_each(combine(Setup::each_version(), GUARDS), async |(setup, guard)| {
        let lab = patient_lab(setup, guard).await;
        lab.provider.next(write("ticket"), Fate::Stored500 { has_effect: false });
        lab.start("first", Work::Ticket).await;
        lab.assert_ends_alone(hours(26), &[]).await;
    });
}

#[test]
fn a_compensable_step_with_a_stored_500_and_no_effect_fails_without_a_review() {
    for_each(combine(Setup::each_version(), GUARDS), async |(setup, guard)| {
        let lab = patient_lab(setup, guard).await;
        lab.provider.next(write("database"), Fate::Stored500 { has_effect: false });
        lab.start("first", Work::CheckedDatabase).await;
        lab.assert_ends_alone(hours(26), &[]).await;
    });
}
