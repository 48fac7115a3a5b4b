//! The simulator lets a worker die after a checkpoint or use up its budget, and lets a step with a heartbeat stall.

use saga_core::decide::State;
use saga_core::simulate::{End, Explore, World, explore};
use saga_core::time::seconds;
use saga_core::{PlainFailure, RunsOn, Saga, Start, StepCx, UndoCx, child, continue_as_new, saga, step};
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

const ROWS: u32 = 3;

#[derive(Default)]
struct Table(Mutex<BTreeSet<u32>>);

#[derive(Clone)]
pub struct Warehouse {
    world: World,
    table: Arc<Table>,
    /// The bug of a step that takes its checkpoint for the row after the next one.
    skips_a_row: bool,
}

#[step(compensable(undo = remove), idempotent(key), timeout = "10m", heartbeat = "30s", checkpoint = u32)]
pub async fn import(cx: &StepCx<Warehouse>) -> Result<(), PlainFailure> {
    let first = cx.checkpoint::<u32>()?.map_or(0, |done| done + u32::from(cx.env().skips_a_row));
    for row in first..ROWS {
        // The service drops a late request under a key that was undone.
        if cx.env().world.apply(cx.key()) || cx.env().world.holds(cx.key()) {
            cx.env().table.0.lock().unwrap().insert(row);
        }
        cx.save_checkpoint(&(row + 1)).await?;
    }
    Ok(())
}

/// Removes the rows up to the checkpoint, and the one that may have followed it.
async fn remove(cx: &UndoCx<Warehouse>) -> Result<(), PlainFailure> {
    let done = cx.checkpoint::<u32>()?.unwrap_or(0);
    cx.env().table.0.lock().unwrap().retain(|row| *row > done);
    cx.env().world.revert(cx.effect_key());
    Ok(())
}

#[saga(version = 1, owner = "data")]
pub async fn load(cx: &mut Saga) -> Result<(), PlainFailure> {
    import(cx).await?;
    Ok(())
}

fn simulation(skips_a_row: bool) -> Explore<load, Warehouse> {
    let warehouse = move |world: &World| Warehouse { world: world.clone(), table: world.state(), skips_a_row };
    explore(load).environment(warehouse).check("all rows or none", |end| {
        let rows = end.world.state::<Table>().0.lock().unwrap().len();
        let is_adopted = end.run.steps().any(|(_, step)| step.key.is_some());
        match end.state {
            State::Completed => rows == ROWS as usize || is_adopted,
            State::Refused | State::Cancelled => rows == 0,
            _ => true,
        }
    })
}

#[test]
fn a_correct_import_survives_all_faults_and_events() {
    for simulation in [simulation(false), simulation(false).everything().faults(1).walks(20, 7)] {
        let summary = simulation.prove();
        assert!(summary.excused.is_empty(), "{summary}");
    }
}

#[test]
fn a_crash_after_a_checkpoint_finds_a_step_that_resumes_wrongly() {
    let found = simulation(true).faults(1).run().unwrap_err().to_string();
    assert!(found.contains("die-after-checkpoint") && found.contains("all rows or none"), "{found}");
}

#[test]
fn the_engine_gives_a_stalled_step_up() {
    let has_not_stalled = |end: &End| {
        let mut failures = end.run.steps().filter_map(|(_, step)| step.forward.last.as_deref());
        failures.all(|(report, _)| report.code.as_deref() != Some("heartbeat_missed"))
    };
    let found = simulation(false).check("no heartbeat is missed", has_not_stalled).faults(1).run().unwrap_err();
    assert!(found.to_string().contains("=stall"), "{found}");
}

/// Returns whether the last failure of a step, in any run, has this code.
fn has_failed_with(end: &End, code: &str) -> bool {
    let steps = std::iter::once(end).chain(&end.children).flat_map(|end| end.run.steps());
    let mut failures = steps.filter_map(|(_, step)| step.forward.last.as_deref());
    failures.any(|(report, _)| report.code.as_deref() == Some(code))
}

#[test]
fn a_stop_without_a_new_checkpoint_is_a_timeout() {
    // Choice point 1 is the first attempt.
    simulation(false).check("it times out", |end| has_failed_with(end, "timed_out")).replay("v3 1=stopped").unwrap();
}

#[saga(version = 1, owner = "data")]
pub async fn load_in_child(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, load()).await?;
    Ok(())
}

#[saga(version = 1, owner = "data")]
pub async fn load_in_second_turn(cx: &mut Saga, is_second: bool) -> Result<(), PlainFailure> {
    if !is_second {
        return continue_as_new(cx, load_in_second_turn(true)).await;
    }
    import(cx).await?;
    Ok(())
}

/// Asserts that the faults of long steps hit an import in another run than the first.
fn assert_faults_are_played<S: RunsOn<Warehouse>>(start: fn() -> Start<S>) {
    let simulation = |skips_a_row| {
        let warehouse = move |world: &World| Warehouse { world: world.clone(), table: world.state(), skips_a_row };
        let simulation = explore(start).environment(warehouse).child::<load>().faults(1);
        simulation.check("a completed import has all rows", |end| {
            let is_completed = end.children.iter().any(|run| run.state == State::Completed);
            !is_completed || end.world.state::<Table>().0.lock().unwrap().len() == ROWS as usize
        })
    };
    let summary = simulation(false).prove();
    assert!(summary.excused.is_empty(), "{summary}");
    let found = simulation(true).run().unwrap_err();
    assert!(found.schedule.ends_with("=die-after-checkpoint") && found.fault.contains("all rows"), "{found}");
    for (code, fault) in [("heartbeat_missed", "=stall"), ("timed_out", "=stopped")] {
        let found = simulation(false).check(code, move |end| !has_failed_with(end, code)).run().unwrap_err();
        assert!(found.schedule.contains(fault) && found.fault.ends_with(code), "{found}");
    }
}

#[test]
fn the_faults_of_long_steps_are_played_in_a_child() {
    assert_faults_are_played(load_in_child);
}

#[test]
fn the_faults_of_long_steps_are_played_in_a_later_turn() {
    assert_faults_are_played(|| load_in_second_turn(false));
}

#[step(read_only, idempotent, timeout = "10m", heartbeat = "30s")]
pub async fn scan(cx: &StepCx, reports: bool) -> Result<(), PlainFailure> {
    for file in 0..2 {
        tokio::time::sleep(seconds(20)).await;
        if reports {
            cx.report_progress(file);
        }
    }
    Ok(())
}

#[saga(version = 1, owner = "data")]
pub async fn audit(cx: &mut Saga, reports: bool) -> Result<(), PlainFailure> {
    scan(cx, reports).await?;
    Ok(())
}

#[test]
fn a_step_that_reports_too_rarely_is_a_finding() {
    let found = explore(|| audit(false)).faults(0).run().unwrap_err().to_string();
    assert!(found.contains("scan (0) misses its heartbeat"), "{found}");
    explore(|| audit(true)).faults(1).prove();
}
