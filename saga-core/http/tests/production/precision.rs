//! An everyday fault opens no review, and logs no warning that asks a person to do something.

use super::for_each;
use super::lab::{Interruption, Lab, Setup, combine};
use super::provider::{Fate, Style, write};
use super::sagas::{PAID_TRIP, Work, trip_requests};
use saga_core::Defaults;
use saga_core::time::{minutes, seconds};
use tokio::time::sleep;

fn with_each_provider(setups: impl Iterator<Item = Setup>) -> impl Iterator<Item = Setup> {
    setups.flat_map(|setup| [Style::Tutorial, Style::Stripe].map(|provider| Setup { provider, ..setup }))
}

#[test]
fn one_fault_at_any_request_needs_nobody() {
    for fate in [Fate::LostReply, Fate::Silence, Fate::Rejected(503), Fate::Rejected(429)] {
        let cases = combine(with_each_provider(Setup::each_version()), trip_requests());
        for_each(cases.map(|(setup, request)| (setup, request, fate)), async |(setup, request, fate)| {
            let lab = Lab::new(setup).await;
            lab.provider.next(request.clone(), fate);
            let effects = lab.run_trip_until(&request).await;
            lab.assert_ends_alone(minutes(5), effects).await;
        });
    }
}

#[test]
fn a_deploy_or_a_kill_during_any_request_needs_nobody() {
    for interruption in Interruption::BOTH {
        let cases = combine(with_each_provider(Setup::each_version()), trip_requests());
        for_each(
            cases.map(|(setup, request)| (setup, request, interruption)),
            async |(setup, request, interruption)| {
                let mut lab = Lab::new(setup).await;
                lab.provider.next(request.clone(), Fate::Takes(seconds(1)));
                let effects = lab.run_trip_until(&request).await;
                lab.interrupt(interruption).await;
                lab.assert_ends_alone(minutes(5), effects).await;
            },
        );
    }
}

#[test]
fn a_deploy_during_a_slow_pivot_needs_nobody() {
    // The new worker's retries get 409. Under `V0`, they last long enough only if the client recognizes that answer.
    let keeps_asking = |setup: &Setup| setup.defaults == Defaults::V1 || setup.client.recognizes_in_progress();
    let durations = [7, 10, 15, 25].map(seconds);
    for_each(combine(Setup::each_version().filter(keeps_asking), durations), async |(setup, duration)| {
        let mut lab = Lab::new(setup).await;
        lab.provider.next(write("confirm-1"), Fate::Takes(duration));
        lab.run_trip_until(&write("confirm-1")).await;
        lab.interrupt(Interruption::Deploy { grace: seconds(5) }).await;
        lab.assert_ends_alone(minutes(5), &PAID_TRIP).await;
    });
}

#[test]
fn a_short_outage_at_any_request_needs_nobody() {
    for_each(combine(Setup::each_client(), trip_requests()), async |(setup, request)| {
        let lab = Lab::new(setup).await;
        lab.provider.always(request.clone(), Fate::Rejected(503));
        let effects = lab.run_trip_until(&request).await;
        sleep(minutes(1)).await;
        lab.provider.recover();
        lab.assert_ends_alone(minutes(5), effects).await;
    });
}

#[test]
fn a_declined_card_after_a_503_needs_nobody() {
    for_each(with_each_provider(Setup::each_version()), async |setup| {
        let lab = Lab::new(setup).await;
        lab.provider.next(write("charge-1"), Fate::Rejected(503));
        lab.provider.decline("charge-1");
        lab.start("first", Work::Trip).await;
        lab.assert_ends_alone(minutes(5), &[]).await;
    });
}

#[test]
fn a_cancel_during_a_short_outage_needs_nobody() {
    for_each(with_each_provider(Setup::each_version()), async |setup| {
        let lab = Lab::new(setup).await;
        lab.provider.next(write("charge-1"), Fate::Rejected(503));
        lab.run_trip_until(&write("charge-1")).await;
        lab.provider.go_down();
        lab.cancel("first").await;
        sleep(seconds(10)).await;
        lab.provider.recover();
        lab.assert_ends_alone(minutes(5), &[]).await;
    });
}
