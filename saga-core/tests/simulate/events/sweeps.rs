//! The workers' real sweeps, as an event. The simulator reports a sweep that leaves a register of an ended run.

use super::competition::{deposit, payroll};
use super::*;
use saga_core::simulate::explore;

#[test]
fn sweeps_are_simulated_only_on_request() {
    let summary = explore(|| deposit(7)).everything().faults(0).walks(20, 1).prove();
    assert!(!summary.events.contains_key("sweep"), "{summary}");
}

#[test]
fn a_sweep_removes_the_exclusive_key_of_a_run_whose_worker_died_after_its_end() {
    // A run that is started on a worker deletes the register in the commit of its end, and so never leaves it.
    let started_elsewhere = explore(|| deposit(7)).in_a_transaction();
    assert_simulated(&started_elsewhere.sweeps().faults(1).prove(), &["sweep"]);
}

#[test]
fn a_sweep_removes_the_exclusive_key_of_a_child_whose_worker_died_after_its_end() {
    assert_simulated(&explore(|| payroll(vec![7])).child::<deposit>().sweeps().faults(1).prove(), &["sweep"]);
}

#[test]
fn sweeps_do_not_disturb_runs_that_compete_for_an_exclusive_key() {
    let siblings = explore(|| payroll(vec![7, 7])).child::<deposit>();
    assert_simulated(&siblings.sweeps().faults(0).walks(100, 1).prove(), &["sweep", "compete"]);
}

#[test]
fn sweeps_do_not_disturb_runs_that_wait_at_a_limit() {
    let booking = explore(competition::booking);
    assert_simulated(&booking.sweeps().faults(0).walks(100, 1).prove(), &["sweep", "compete"]);
}
