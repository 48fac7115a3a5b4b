//! An empty check does not rule out a request that is within its timeout, whatever `settle` the step declares.

use super::for_each;
use super::lab::{Builder, Interruption, Lab, Setup, combine};
use super::provider::{Fate, write};
use super::sagas::{Work, send_wire};
use saga_core::time::{minutes, seconds};

/// Raises the timeout of a library's step for a slow bank. The application cannot raise its `settle` of 60 seconds.
fn raise_timeout(builder: Builder) -> Builder {
    builder.step_policy::<send_wire>(|policy| policy.timeout(minutes(5)))
}

#[test]
fn a_step_that_settles_at_once_launches_one_machine() {
    for_each(combine(Setup::each_place(), Interruption::BOTH), async |(setup, interruption)| {
        let mut lab = Lab::new(setup).await;
        lab.provider.always(write("machine"), Fate::Takes(seconds(25)));
        lab.start("first", Work::Machine).await;
        lab.wait_for(&write("machine")).await;
        lab.interrupt(interruption).await;
        lab.assert_ends_alone(minutes(5), &["machine"]).await;
    });
}

#[test]
fn a_cancelled_step_that_settles_at_once_leaves_no_machine() {
    for_each(combine(Setup::each_place(), Interruption::BOTH), async |(setup, interruption)| {
        let mut lab = Lab::new(setup).await;
        lab.provider.always(write("machine"), Fate::Takes(seconds(25)));
        lab.start("first", Work::Machine).await;
        lab.wait_for(&write("machine")).await;
        lab.interrupt(interruption).await;
        lab.cancel("first").await;
        lab.assert_ends_alone(minutes(5), &[]).await;
    });
}

#[test]
fn a_step_with_a_raised_timeout_wires_once() {
    for_each(combine(Setup::each_place(), Interruption::BOTH), async |(setup, interruption)| {
        let mut lab = Lab::configured(setup, raise_timeout).await;
        lab.provider.always(write("wire"), Fate::Takes(minutes(2)));
        lab.start("first", Work::Wire).await;
        lab.wait_for(&write("wire")).await;
        lab.interrupt(interruption).await;
        lab.assert_ends_alone(minutes(15), &["wire"]).await;
    });
}

#[test]
fn a_wire_that_never_arrived_is_sent_again_after_the_timeout_and_settle() {
    for_each(Setup::each_version(), async |setup| {
        let lab = Lab::configured(setup, raise_timeout).await;
        lab.provider.next(write("wire"), Fate::Rejected(504));
        lab.start("first", Work::Wire).await;
        lab.assert_ends_alone(minutes(15), &["wire"]).await;
        let arrivals = lab.provider.arrivals(&write("wire"));
        let pause = arrivals[1] - arrivals[0];
        assert!((minutes(6)..minutes(7)).contains(&pause), "the wire was sent again after {pause:?}");
    });
}
