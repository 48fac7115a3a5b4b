//! `Defaults::V1` outlasts an outage, unless the program has chosen its own policies.

use super::for_each;
use super::lab::{Builder, Lab, Setup, combine, poll_seldom};
use super::provider::{Fate, check, undo, write};
use super::sagas::{PAID_TRIP, Work, charge, send_wire, trip_requests};
use saga_core::contract::Retry;
use saga_core::journal::Reason;
use saga_core::time::{hours, minutes, seconds};
use saga_core::{Breaker, Defaults};
use tokio::time::sleep;
use tracing::Level;

const BREAKER: Breaker = Breaker::named("provider");
const TWICE: Retry = Retry::PATIENT.max_attempts(2);

/// A call that cannot simply fail: if the engine stops trying, it must open a review.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Stalled {
    PivotInDoubt,
    Undo,
    Check,
    RetriableStep,
    AtBreaker,
}

impl Stalled {
    const ALL: [Stalled; 5] =
        [Stalled::PivotInDoubt, Stalled::Undo, Stalled::Check, Stalled::RetriableStep, Stalled::AtBreaker];

    /// Starts a run that meets an outage at this call. Also returns the effects that it should leave after the outage.
    async fn start(self, setup: Setup) -> (Lab, &'static [&'static str]) {
        let configure = move |builder: Builder| match self {
            Stalled::AtBreaker => poll_seldom(builder).step_policy::<charge>(|policy| policy.breaker(BREAKER)),
            _ => poll_seldom(builder),
        };
        let lab = Lab::configured(setup, configure).await;
        let (work, request, status, effects): (_, _, _, &[&str]) = match self {
            Stalled::PivotInDoubt => (Work::Trip, write("confirm-1"), 503, &PAID_TRIP),
            Stalled::Undo => {
                lab.provider.decline("confirm-1");
                (Work::Trip, undo("charge-1"), 503, &[])
            }
            Stalled::Check => {
                lab.provider.next(write("wire"), Fate::LostReply);
                (Work::Wire, check("wire"), 503, &["wire"])
            }
            Stalled::RetriableStep => (Work::Mail, write("mail"), 429, &["mail"]),
            Stalled::AtBreaker => (Work::Trip, write("charge-1"), 429, &PAID_TRIP),
        };
        lab.provider.always(request.clone(), Fate::Rejected(status));
        lab.start("first", work).await;
        lab.wait_for(&request).await;
        (lab, effects)
    }
}

#[test]
fn an_outage_of_an_hour_at_any_request_needs_nobody() {
    for status in [429, 503] {
        let cases = combine(Setup::each_client(), trip_requests());
        for_each(cases.map(|(setup, request)| (setup, request, status)), async |(setup, request, status)| {
            let lab = Lab::configured(setup, poll_seldom).await;
            lab.provider.always(request.clone(), Fate::Rejected(status));
            let effects = lab.run_trip_until(&request).await;
            sleep(hours(1)).await;
            lab.provider.recover();
            lab.assert_ends_alone(minutes(10), effects).await;
        });
    }
}

#[test]
fn an_outage_of_five_hours_opens_no_review() {
    for_each(combine(Setup::each_client(), Stalled::ALL), async |(setup, stalled)| {
        let (lab, effects) = stalled.start(setup).await;
        lab.assert_keeps_trying(hours(5)).await;
        lab.provider.recover();
        lab.assert_ends_alone(minutes(10), effects).await;
    });
}

#[test]
fn an_outage_of_a_day_opens_a_review() {
    for_each(combine(Setup::each_client().filter(Setup::has_plain_sdk), Stalled::ALL), async |(setup, stalled)| {
        let (lab, _) = stalled.start(setup).await;
        lab.assert_keeps_trying(hours(12)).await;
        let expected = match stalled {
            Stalled::PivotInDoubt | Stalled::Check => Reason::UnknownOutcome,
            Stalled::Undo => Reason::UndoFailed,
            Stalled::RetriableStep | Stalled::AtBreaker => Reason::ForwardExhausted,
        };
        assert_eq!(lab.assert_opens_review(hours(12) + minutes(30)).await.reason, expected);
    });
}

#[test]
fn a_step_without_an_effect_fails_after_one_to_two_hours() {
    for_each(combine(Setup::each_client(), [write("charge-1"), write("confirm-1")]), async |(setup, request)| {
        let lab = Lab::configured(setup, poll_seldom).await;
        lab.provider.always(request.clone(), Fate::Rejected(429));
        lab.run_trip_until(&request).await;
        lab.assert_keeps_trying(hours(1)).await;
        lab.assert_ends_alone(hours(1), &[]).await;
    });
}

#[test]
fn the_declared_policy_of_a_step_wins() {
    for_each(combine(Setup::each_client(), [429, 503]), async |(setup, status)| {
        let lab = Lab::new(setup).await;
        lab.provider.always(write("room"), Fate::Rejected(status));
        lab.start("first", Work::RoomAndTicket).await;
        lab.assert_ends_alone(minutes(2), &[]).await;
        assert_eq!(lab.provider.arrivals(&write("room")).len(), 5);
    });
}

#[test]
fn the_declared_policy_of_an_undo_wins() {
    for_each(Setup::each_client(), async |setup| {
        let lab = Lab::new(setup).await;
        lab.provider.decline("ticket");
        lab.provider.always(undo("room"), Fate::Rejected(503));
        lab.start("first", Work::RoomAndTicket).await;
        assert_eq!(lab.assert_opens_review(minutes(2)).await.reason, Reason::UndoFailed);
        assert_eq!(lab.provider.arrivals(&undo("room")).len(), 8);
    });
}

#[test]
fn the_configured_policy_of_a_check_wins() {
    for_each(Setup::each_client(), async |setup| {
        let configure = |builder: Builder| builder.step_policy::<send_wire>(|policy| policy.check_retry(TWICE));
        let lab = Lab::configured(setup, configure).await;
        lab.provider.next(write("wire"), Fate::LostReply);
        lab.provider.always(check("wire"), Fate::Rejected(503));
        lab.start("first", Work::Wire).await;
        assert_eq!(lab.assert_opens_review(minutes(5)).await.reason, Reason::UnknownOutcome);
        assert_eq!(lab.provider.arrivals(&check("wire")).len(), 2);
    });
}

#[test]
fn the_declared_wait_of_a_breaker_wins() {
    for_each(Setup::each_client(), async |setup| {
        // Two hours is also the wait under `V0`, so only the declaration tells the two apart.
        let breaker = BREAKER.max_wait(hours(2));
        let configure = move |builder| poll_seldom(builder).step_policy::<charge>(|policy| policy.breaker(breaker));
        let lab = Lab::configured(setup, configure).await;
        lab.provider.always(write("charge-1"), Fate::Rejected(429));
        lab.start("first", Work::Trip).await;
        lab.assert_keeps_trying(minutes(110)).await;
        lab.assert_opens_review(minutes(20)).await;
    });
}

#[test]
fn default_retry_wins_before_and_after_the_call_of_defaults() {
    let orders: [fn(Builder) -> Builder; 2] = [
        |builder| builder.default_retry(TWICE).defaults(Defaults::V1),
        |builder| builder.defaults(Defaults::V1).default_retry(TWICE),
    ];
    for configure in orders {
        for_each(combine(without_defaults(), [429, 503]), async |(setup, status)| {
            let lab = Lab::configured(setup, configure).await;
            lab.provider.always(write("charge-1"), Fate::Rejected(status));
            lab.provider.always(undo("seat-1"), Fate::Rejected(503));
            lab.start("first", Work::Trip).await;
            // The undo still has the policy of `V1`.
            lab.assert_keeps_trying(minutes(5)).await;
            lab.provider.recover();
            lab.assert_ends_alone(minutes(10), &[]).await;
            assert_eq!(lab.provider.arrivals(&write("charge-1")).len(), 2);
        });
    }
}

fn without_defaults() -> impl Iterator<Item = Setup> {
    Setup::each_client().map(|setup| Setup { defaults: Defaults::V0, ..setup })
}

#[test]
fn an_engine_that_selects_no_defaults_keeps_its_policies() {
    for_each(without_defaults(), async |setup| {
        let lab = Lab::new(setup).await;
        lab.provider.always(write("charge-1"), Fate::Rejected(429));
        lab.provider.always(undo("seat-1"), Fate::Rejected(503));
        lab.start("first", Work::Trip).await;
        assert_eq!(lab.assert_opens_review(seconds(35)).await.reason, Reason::UndoFailed);
        let attempts = [write("charge-1"), undo("seat-1")].map(|request| lab.provider.arrivals(&request).len());
        assert_eq!(attempts, [5, 8]);
    });
}

#[test]
fn only_an_engine_that_selects_no_defaults_says_so_in_one_line() {
    let selections = [None, Some(Defaults::V0), Some(Defaults::V1)];
    for_each(combine(without_defaults().take(1), selections), async |(setup, selection)| {
        let configure = move |builder: Builder| match selection {
            Some(defaults) => builder.defaults(defaults),
            None => builder,
        };
        let lab = Lab::configured(setup, configure).await;
        lab.start("first", Work::Trip).await;
        lab.assert_ends_alone(minutes(1), &PAID_TRIP).await;
        assert_eq!(lab.logs.count(Level::INFO, "`.defaults(Defaults::V1)`"), usize::from(selection.is_none()));
    });
}
