//! A worker that loses its lease, and claims the run again itself.

use super::*;
use saga_core::simulate::{Counterexample, explore};

/// Replays a disconnect at each place that offers one, and requires several such places.
#[track_caller]
fn assert_survives(replay: impl Fn(&str) -> Result<Summary, Box<Counterexample>>) {
    let mut played = 0;
    for place in 0..30 {
        match replay(&format!("{place}=disconnect")) {
            Ok(_) => played += 1,
            Err(found) => assert!(found.fault.starts_with(&format!("`{place}=disconnect`")), "{found}"),
        }
    }
    assert!(played >= 3, "only {played} places offer a disconnect");
}

#[test]
fn a_run_survives_a_disconnect_at_any_place() {
    assert_survives(|schedule| explore(order).signal(Packed).everything().replay(schedule));
}

#[test]
fn a_child_survives_a_disconnect_at_any_place() {
    assert_survives(|schedule| {
        explore(order_with_child).child::<payment>().signal(Packed).everything().replay(schedule)
    });
}

#[test]
fn a_later_turn_survives_a_disconnect_at_any_place() {
    assert_survives(|schedule| explore(|| reports::subscription(1)).everything().replay(schedule));
}
