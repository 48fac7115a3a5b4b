//! For every class of step and every boundary: a worker is killed there, a fresh one goes on, and the ledger and the run's
//! end are held against what the class promises.

mod tables;

use crate::support::{Files, journal, settled, waits_kept, was_killed};
use saga_cluster::{Bouncer, Cluster};
use saga_core::{CancelAnswer, Client, RunId};
use saga_crash::ledger::Count;
use saga_crash::sagas::{CLASSES, Go, Plan, begin, cancel, child_of, waiting};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tables::*;
use tokio::task::JoinSet;

/// In milliseconds. A worker that lives must not lose it on a busy machine: a run of its own that it then takes up again is no kill.
const LEASE: &str = "1000";

#[derive(Debug, Clone)]
struct Case {
    class: &'static str,
    step: &'static str,
    boundary: &'static str,
    then: Then,
    deaths: Vec<String>,
    expected: String,
}

/// `is_sample` takes every third diagonal of a large table, which still passes each row and each column.
fn cases(table: &Table, is_sample: bool) -> Vec<Case> {
    let rows: Vec<&str> = table.rows.lines().map(str::trim).filter(|row| !row.is_empty()).collect();
    let stride = if is_sample && rows.len().min(table.columns.len()) >= 3 { 3 } else { 1 };
    let mut cases = Vec::new();
    for (number, row) in rows.into_iter().enumerate() {
        let mut cells = row.split_whitespace();
        let name = cells.next().unwrap();
        let (class, step) = *CLASSES.iter().find(|(class, _)| *class == name).unwrap();
        let cells: Vec<&str> = cells.collect();
        assert_eq!(cells.len(), table.columns.len(), "every class has a cell for every boundary: {row}");
        let chosen = table.columns.iter().zip(cells).skip(number % stride).step_by(stride);
        for ((boundary, deaths), cell) in chosen.filter(|(_, cell)| *cell != "-") {
            let deaths = deaths.iter().map(|death| death.replace('%', step)).collect();
            // A review says why and who, in every case.
            let expected = cell.replace("ask-", "review/unknown_outcome/").replace("crash_loop-", "review/crash_loop/");
            cases.push(Case { class, step, boundary, then: table.then, deaths, expected });
        }
    }
    cases
}

async fn between(case: &Case, client: &Client, run: RunId) -> Result<(), String> {
    let answer = match case.then {
        Then::Cancel => Some((cancel(client, case.class, run).await.unwrap(), CancelAnswer::Accepted)),
        Then::CancelTooLate => Some((cancel(client, case.class, run).await.unwrap(), CancelAnswer::PastPivot)),
        Then::SignalMeanwhile => {
            client.run::<waiting>(run).await.unwrap().send(Go).await.unwrap();
            None
        }
        Then::Go | Then::Refuse | Then::SignalFirst => None,
    };
    match answer {
        Some((answer, expected)) if answer != expected => {
            Err(format!("the cancel answered {answer:?}, not {expected:?}"))
        }
        _ => Ok(()),
    }
}

/// What is wrong, if anything, with the run's journal.
async fn play(case: &Case, files: Files) -> Result<(), String> {
    let client = files.any_client().await;
    files.clear_server().await;
    let plan = Plan { item: "item".to_owned(), refuse: case.then == Then::Refuse };
    let run = begin(&client, case.class, plan).await.unwrap();
    match killed(case, &files, &client, run).await {
        Err(wrong) => Err(format!("{wrong}\n{}", journal(&client, run).await)),
        Ok(()) => Ok(()),
    }
}

async fn killed(case: &Case, files: &Files, client: &Client, run: RunId) -> Result<(), String> {
    if case.then == Then::SignalFirst {
        client.run::<waiting>(run).await.unwrap().send(Go).await.unwrap();
    }
    for death in &case.deaths {
        let mut worker = files.worker(&["--lease", LEASE, "--die", death]);
        match worker.ended_within(Duration::from_secs(60)).await {
            Some(status) if was_killed(status) => {}
            Some(status) => return Err(format!("`{death}`: the worker ended with {status}")),
            None => return Err(format!("`{death}` was never reached")),
        }
    }
    between(case, client, run).await?;
    let _worker = files.worker(&["--lease", LEASE]);
    let end = settled(client, run, Duration::from_secs(60)).await.ok_or("the run neither ends nor asks")?;
    let asked = Duration::from_millis(if case.class == "waiting" { 2_000 } else { 150 });
    waits_kept(client, run, asked).await?;
    let ledger = files.ledger();
    let run_text = run.to_string();
    let count = ledger.count(&run_text, case.step).unwrap();
    let found = format!("{end}:{}/{}", count.made, count.standing);
    if found != case.expected {
        return Err(format!("expected {}, found {found} ({count:?})", case.expected));
    }
    for step in ["charge", "post", "ticket", "archive", "print", "deliver"] {
        let count = ledger.count(&run_text, step).unwrap();
        if count.made > 1 || count.sent > 1 {
            return Err(format!("`{step}` is not idempotent and was sent {} times", count.sent));
        }
    }
    child_agrees(files, client, run, &end).await?;
    let slot = ledger.count(&run_text, "reserve").unwrap();
    match end.as_str() {
        "completed" if slot.made != slot.standing || slot.made > 1 => {
            Err(format!("the slot of a completed run: {slot:?}"))
        }
        "refused" | "cancelled" if slot.standing != 0 => Err(format!("a slot is left: {slot:?}")),
        _ => Ok(()),
    }
}

/// Whether the child, if there is one, came to what its parent did, and nothing of it was done twice.
async fn child_agrees(files: &Files, client: &Client, parent: RunId, end: &str) -> Result<(), String> {
    let Some(child) = child_of(client, parent).await.unwrap() else { return Ok(()) };
    let said = settled(client, child, Duration::from_secs(60)).await.unwrap_or_else(|| "stuck".to_owned());
    let Count { made, sent, standing, .. } = files.ledger().count(&child.to_string(), "charge").unwrap();
    let expected = if end == "completed" { ("completed", 1) } else { ("cancelled", 0) };
    if (said.as_str(), standing) == expected && made <= 1 && sent <= 1 {
        return Ok(());
    }
    let journal = journal(client, child).await;
    Err(format!("the child is {said}, its charge {made}/{standing}, sent {sent} times\n{journal}"))
}

/// Plays cases from the queue, one after the other, and returns their failures. On a server they share a schema.
async fn play_lane(lane: usize, queue: Arc<Mutex<std::vec::IntoIter<Case>>>, server: Option<String>) -> Vec<String> {
    let next = || queue.lock().unwrap().next();
    let mut wrong = Vec::new();
    while let Some(case) = next() {
        let files = server.as_ref().map_or_else(Files::new, |url| Files::in_schema_at(url, &format!("lane_{lane}")));
        if let Err(why) = play(&case, files).await {
            wrong.push(format!("{}, {}: {why}", case.class, case.boundary));
        }
    }
    wrong
}

async fn play_all(table: &Table, server: Option<String>) {
    let cases = cases(table, server.is_some() && std::env::var_os("SAGA_SHORT_TESTS").is_some());
    assert!(!cases.is_empty());
    let (count, queue) = (cases.len(), Arc::new(Mutex::new(cases.into_iter())));
    // Most of a case is waiting for a lease to end; more at once would only make the leases of the living end too.
    let lanes: JoinSet<_> = (0..6).map(|lane| play_lane(lane, queue.clone(), server.clone())).collect();
    let wrong = lanes.join_all().await.concat();
    assert!(wrong.is_empty(), "{} of {count} cases:\n{}", wrong.len(), wrong.join("\n"));
}

macro_rules! tables {
    ($($name:ident: $table:expr),* $(,)?) => {
        $(
            #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            async fn $name() {
                play_all(&$table, None).await;
            }
        )*

        mod on_postgres {
            use super::*;
            $(
                #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
                async fn $name() {
                    let cluster = Cluster::with(&["max_connections=300"]).unwrap();
                    let bouncer = Bouncer::reusing_sessions(&cluster).unwrap();
                    play_all(&$table, Some(bouncer.url())).await;
                }
            )*
        }
    };
}

tables! {
    a_kill_around_a_step_leaves_what_its_class_promises: FORWARD,
    a_kill_in_a_check_leaves_the_effect_once: CHECK,
    a_kill_in_an_unwind_leaves_nothing_but_what_is_kept: UNDO,
    a_kill_around_what_a_child_says_leaves_nobody_waiting: CHILD,
    a_kill_around_the_recall_of_a_child_leaves_nothing_of_it: CHILD_UNDO,
    a_cancel_of_a_run_whose_worker_was_killed_is_carried_out: CANCEL,
    a_cancel_behind_a_pivot_whose_worker_was_killed_is_too_late: CANCEL_TOO_LATE,
    a_kill_in_a_wait_does_not_begin_it_anew: WAIT,
    a_signal_survives_the_kill_of_whoever_took_it_up: SIGNAL_FIRST,
    a_signal_to_a_run_without_a_worker_is_delivered: SIGNAL_MEANWHILE,
    a_worker_that_is_lost_again_and_again_is_brought_before_a_person: LOOP,
}

#[test]
fn every_class_has_its_row() {
    let rows = [&FORWARD, &WAIT].map(|table| cases(table, false)).concat();
    for (class, _) in CLASSES {
        assert!(rows.iter().any(|case| case.class == *class), "{class} is never killed");
    }
}
