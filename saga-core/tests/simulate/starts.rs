//! Transactional, delayed and scheduled starts, with a fault at every point.

use super::{ApprovalError, Decision, exploration, reserve};
use crate::sampling::is_short;
use saga_core::schedule::Overlap;
use saga_core::simulate::{World, explore};
use saga_core::time::days;
use saga_core::{Saga, saga, signal};
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};

#[saga(version = 1, owner = "support")]
pub async fn numbered(cx: &mut Saga, number: u32) -> Result<u32, ApprovalError> {
    reserve(cx).await?;
    signal::<Decision>(cx).within(days(1)).await.ok_or(ApprovalError::Rejected)?;
    Ok(number)
}

#[test]
fn a_retried_transaction_starts_one_run() {
    let one_run = || exploration().in_a_transaction().check("there is one run", |end| end.children.is_empty());
    assert!(one_run().faults(1).prove().schedules > exploration().faults(1).prove().schedules);
    for (schedule, end) in [
        ("0=receive-0 1=reply-lost 2=die-before", "completed, there: reserve, publish"),
        ("0=cancel 1=reply-lost", "cancelled, there: nothing"),
    ] {
        assert_eq!(one_run().replay(schedule).unwrap().ends.into_keys().collect::<Vec<_>>(), [end]);
    }
}

#[test]
fn an_input_that_changes_between_transaction_retries_is_found() {
    let count = AtomicU32::new(0);
    let changing = explore(move || numbered(count.fetch_add(1, Ordering::Relaxed))).environment(World::clone);
    let found = changing.in_a_transaction().faults(1).run().unwrap_err().to_string();
    assert!(found.contains("cannot retry its start") && found.contains("another input"), "{found}");
}

#[test]
fn a_delay_longer_than_the_deadline_survives_every_fault() {
    let summary = exploration().after(days(8)).faults(1).prove();
    assert!(summary.ends.contains_key("completed, there: reserve, publish"), "{summary}");
}

#[test]
fn each_scheduled_time_gets_its_run_despite_worker_crashes() {
    let overlaps: &[Overlap] =
        if is_short() { &[Overlap::Skip] } else { &[Overlap::Skip, Overlap::Wait, Overlap::SideBySide] };
    for &overlap in overlaps {
        let summary = explore(|| numbered(1))
            .environment(World::clone)
            .signal(Decision(true))
            .times(2)
            .on_a_schedule(overlap)
            .faults(1)
            .prove();
        assert!(
            summary.ends.contains_key("completed, there: reserve; numbered completed, there: reserve"),
            "{summary}"
        );
        assert_eq!(summary.ends.contains_key("refused, there: nothing"), overlap == Overlap::Skip, "{summary}");
    }
}

/// The warning bypasses the capture of the test's output, so the test runs itself in a child process.
#[test]
fn only_conflicting_ways_to_start_print_a_warning() {
    const STARTS: &str = "SAGA_TEST_STARTS";
    match std::env::var(STARTS).as_deref() {
        Ok("conflicting") => return drop(exploration().in_a_transaction().on_a_schedule(Overlap::Skip)),
        Ok(_) => return drop(exploration().in_a_transaction().after(days(1))),
        Err(_) => {}
    }
    let warns = |starts| {
        let mut child = Command::new(std::env::current_exe().unwrap());
        let output = child.arg("only_conflicting_ways_to_start").env(STARTS, starts).output().unwrap();
        String::from_utf8_lossy(&output.stderr).contains("only the last of them is simulated")
    };
    assert_eq!(["conflicting", "compatible"].map(warns), [true, false]);
}
