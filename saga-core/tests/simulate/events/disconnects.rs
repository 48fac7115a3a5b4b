//! Disconnects: a worker loses its lease and then claims the same run again.

use super::*;
use saga_core::simulate::{Counterexample, explore};

/// Replays the schedule with a disconnect at each possible position. Asserts that there are at least three.
#[track_caller]
fn assert_survives(replay: impl Fn(&str) -> Result<Summary, Box<Counterexample>>) {
    let mut played = 0;
    for position in 0..30 {
        match replay(&format!("{position}=disconnect")) {
            Ok(_) => played += 1,
            Err(found) => assert!(found.fault.starts_with(&format!("`{position}=disconnect`")), "{found}"),
        }
    }
    assert!(played >= 3, "only {played} positions allow a disconnect");
}

#[test]
fn a_run_survives_a_disconnect_at_any_point() {
    assert_survives(|schedule| explore(order).signal(Packed).everything().replay(schedule));
}

#[test]
fn a_child_survives_a_disconnect_at_any_point() {
    assert_survives(|schedule| {
        explore(order_with_child).child::<payment>().signal(Packed).everything().replay(schedule)
    });
}

#[test]
fn a_later_turn_survives_a_disconnect_at_any_point() {
    assert_survives(|schedule| explore(|| reports::subscription(1)).everything().replay(schedule));
}
