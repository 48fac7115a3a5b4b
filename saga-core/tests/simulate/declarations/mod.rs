//! `once`, `provisional`, `keeps` and `requires`. The mutants show that the world's invariants find a missing guard.

mod leftovers;
mod once;

use saga_core::simulate::{Counterexample, Summary, explore};
use saga_core::time::hours;
use saga_core::{
    Done, PlainFailure, Saga, StepCx, StepOutput, UndoCx, child, continue_as_new, saga, sleep, step, undo,
};

#[track_caller]
fn assert_opens(result: Result<Summary, Box<Counterexample>>, saga: &str, code: &str) -> Box<Counterexample> {
    let found = result.unwrap_err();
    assert!(found.fault.starts_with(&format!("`{saga}` opens the review `{code}`: ")), "{found}");
    found
}

#[track_caller]
fn assert_reaches(summary: &Summary, events: &[&str], ends: &[&str]) {
    assert!(events.iter().all(|event| summary.events.contains_key(event)), "{summary}");
    assert!(ends.iter().all(|end| summary.ends.contains_key(*end)), "{summary}");
}
