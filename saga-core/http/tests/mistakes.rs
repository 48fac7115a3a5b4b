//! The mistakes that the simulator finds in real steps, given only a mock that knows nothing of the simulator.

use crate::bank::{Quirk, simulation};

#[track_caller]
fn assert_found(quirk: Quirk, expected: &str) {
    let finding = simulation(quirk).run().map(|summary| panic!("{quirk:?} was not found: {summary}")).unwrap_err();
    assert!(finding.fault.contains(expected), "{quirk:?}: {finding}");
    let replayed = simulation(quirk).replay(&finding.schedule).unwrap_err();
    assert!(replayed.fault.contains(expected), "{quirk:?}: {replayed}");
}

#[test]
fn a_wrong_error_class_is_found() {
    assert_found(
        Quirk::EveryErrorIsARefusal,
        "hold (0) returned a `refused` error when POST /holds lost its connection",
    );
    assert_found(Quirk::ServerErrorIsTransient, "`transient` error when POST /holds got a server error (500)");
    assert_found(Quirk::ThrottlingIsARefusal, "was throttled (429). A refusal is final");
}

#[test]
fn a_swallowed_error_is_found() {
    assert_found(Quirk::StepSwallowsErrors, "hold (0) returned `Ok` although POST /holds");
    assert_found(Quirk::UndoSwallowsErrors, "the undo of hold (0) returned `Ok` although DELETE /holds/");
}

#[test]
fn one_fault_reveals_an_undo_that_swallows_its_error() {
    let finding = simulation(Quirk::UndoSwallowsErrors).faults(1).run().unwrap_err();
    assert!(finding.fault.contains("the undo of hold (0) returned `Ok` although DELETE /holds/"), "{finding}");
}

#[test]
fn an_undo_that_misses_its_effect_is_found() {
    assert_found(Quirk::UndoSendsItsOwnKey, "with its own key");
    assert_found(Quirk::UndoSendsAnotherForm, "with a key that the step has not sent");
    assert_found(Quirk::UndoNamesAnotherRecord, "DELETE /holds/basket, but its check still finds the effect unchanged");
    assert_found(Quirk::UndoNeedsTheOutput, "the effect is still there: it was called without an output");
}

#[test]
fn a_key_that_does_not_reach_the_service_is_found() {
    assert_found(Quirk::KeyIsNotSent, "POST /holds does not contain its key");
    assert_found(Quirk::KeyIsInAnotherHeader, "hold (0) took effect twice");
    assert_found(Quirk::KeyChanges, "retries POST /holds with another idempotency key");
    assert_found(Quirk::TwoRequestsShareAKey, "and then POST /payments with the same idempotency key");
}

#[test]
fn a_body_that_changes_between_attempts_is_found() {
    assert_found(Quirk::BodyChanges, r#"changes between attempts, from `{"attempt":1}` to `{"attempt":2}`"#);
}

#[test]
fn a_time_in_whole_seconds_is_found_unless_it_is_fixed() {
    assert_found(Quirk::BodyHasUnixTime, "a body that changes between attempts");
    assert_found(Quirk::BodyHasClockTime, "a body that changes between attempts");
    simulation(Quirk::BodyHasFixedTime).faults(1).prove();
}

#[test]
fn a_check_that_lies_is_found() {
    assert_found(Quirk::CheckSwallowsErrors, "the check of hold (0) returned `NotApplied` although GET /holds/");
    assert_found(Quirk::CheckAlwaysFinds, "returned `Applied`, but the effect does not exist");
    assert_found(Quirk::CheckUsesAnotherForm, "returned `NotApplied`, but the effect exists");
}
