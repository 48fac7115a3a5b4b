//! Simulates each generated saga with several inputs and up to one fault. Prints one tab-separated line for each
//! result, which `cargo xtask bodies` parses.

mod prelude;
include!("bodies.rs");

use saga_core::simulate::{End, World, explore};
use saga_core::{RunsOn, SagaType, Start};

/// Returns whether each `publish_any` that completed was preceded by a reservation that was not undone.
fn requirements_are_met(end: &End) -> bool {
    let publications = end.run.steps().filter(|(_, step)| step.step == "publish_any" && step.output().is_some());
    publications.into_iter().all(|(publication, _)| {
        let before = end.run.steps().filter(|(call, _)| *call < publication);
        before.into_iter().any(|(_, step)| step.step == "reserve" && step.output().is_some() && step.undone.is_none())
    })
}

/// Returns whether the body avoided returning an error after its pivot.
fn has_no_error_after_pivot(end: &End) -> bool {
    end.review.as_ref().is_none_or(|review| review.last.code.as_deref() != Some("err_after_pivot"))
}

fn play<S: SagaType + RunsOn<World>>(name: &str, order: fn(bool, Result<u64, u64>) -> Start<S>) {
    for (flag, given) in [(false, Ok(1)), (true, Err(2)), (true, Ok(1))] {
        let exploration = explore(move || order(flag, given)).environment(World::clone).faults(1).at_most(20_000);
        let exploration = exploration.check("the requirements of each step are met", requirements_are_met);
        match exploration.check("no error is returned after the pivot", has_no_error_after_pivot).run() {
            Ok(summary) => println!("played\t{name}\t{}", summary.schedules),
            Err(found) => {
                let message = found.fault.replace(['\n', '\t'], " ");
                println!("found\t{name}\t{message}\tflag: {flag}, a: {given:?}, schedule: {}", found.schedule);
                return;
            }
        }
    }
}

fn main() {
    all();
}
