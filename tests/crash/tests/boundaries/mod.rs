//! Kills a worker at every boundary of every class of step. A new worker then resumes the run, and the test checks the
//! run's outcome and the ledger against the guarantees of the class.

mod tables;

use crate::support::{Fixture, ReusedStore, check_waits, journal, settled, was_killed};
use saga_cluster::{MySqlServer, shared};
use saga_core::{CancelResult, Client, RunId};
use saga_crash::ledger::Count;
use saga_crash::sagas::{CLASSES, Go, Plan, cancel, child_of, start_run, waiting};
use saga_faults::skip_unless;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tables::*;
use tokio::task::JoinSet;

/// The lease in milliseconds. It must outlast delays on a busy machine, or a live worker would lose and reclaim its own
/// run without any kill.
const LEASE: &str = "1000";

#[derive(Debug, Clone)]
struct Case {
    class: &'static str,
    step: &'static str,
    boundary: &'static str,
    scenario: Scenario,
    kill_points: Vec<String>,
    expected: String,
    /// Additional arguments for every worker.
    flags: &'static [&'static str],
}

/// Expands a table into cases. With `is_sample`, takes only every third cell of a large table. The offset shifts with
/// each row, so the sample still covers every row and column.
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
        for ((boundary, kill_points), cell) in chosen.filter(|(_, cell)| *cell != "-") {
            let kill_points = kill_points.iter().map(|point| point.replace('%', step)).collect();
            // Expand the abbreviations to `review/REASON/OWNER`.
            let expected = cell.replace("ask-", "review/unknown_outcome/").replace("crash_loop-", "review/crash_loop/");
            cases.push(Case { class, step, boundary, scenario: table.scenario, kill_points, expected, flags: &[] });
        }
    }
    cases
}

async fn act_while_down(case: &Case, client: &Client, run: RunId) -> Result<(), String> {
    let answer = match case.scenario {
        Scenario::Cancel => Some((cancel(client, case.class, run).await.unwrap(), CancelResult::Accepted)),
        Scenario::CancelTooLate => Some((cancel(client, case.class, run).await.unwrap(), CancelResult::PastPivot)),
        Scenario::SignalMeanwhile => {
            client.run::<waiting>(run).await.unwrap().send(Go).await.unwrap();
            None
        }
        Scenario::Complete | Scenario::Refuse | Scenario::SignalFirst => None,
    };
    match answer {
        Some((answer, expected)) if answer != expected => {
            Err(format!("the cancellation returned {answer:?}, expected {expected:?}"))
        }
        _ => Ok(()),
    }
}

/// Runs one case. An error describes the violation and includes the run's journal.
async fn run_case(case: &Case, store: &ReusedStore) -> Result<(), String> {
    let (fixture, client) = Fixture::reusing(store).await;
    let plan = Plan { item: "item".to_owned(), refuse: case.scenario == Scenario::Refuse };
    let run = start_run(&client, case.class, plan).await.unwrap();
    match kill_and_check(case, &fixture, &client, run).await {
        Err(failure) => Err(format!("{failure}\n{}", journal(&client, run).await)),
        Ok(()) => Ok(()),
    }
}

async fn kill_and_check(case: &Case, fixture: &Fixture, client: &Client, run: RunId) -> Result<(), String> {
    if case.scenario == Scenario::SignalFirst {
        client.run::<waiting>(run).await.unwrap().send(Go).await.unwrap();
    }
    for point in &case.kill_points {
        let mut worker = fixture.worker(&[&["--lease", LEASE, "--die", point], case.flags].concat());
        match worker.ended_within(Duration::from_secs(60)).await {
            Some(status) if was_killed(status) => {}
            Some(status) => return Err(format!("`{point}`: the worker ended with {status}")),
            None => return Err(format!("`{point}` was never reached")),
        }
    }
    act_while_down(case, client, run).await?;
    let _worker = fixture.worker(&[&["--lease", LEASE], case.flags].concat());
    let outcome =
        settled(client, run, Duration::from_secs(60)).await.ok_or("the run neither ended nor opened a review")?;
    let wait = Duration::from_millis(if case.class == "waiting" { 2_000 } else { 150 });
    check_waits(client, run, wait).await?;
    let ledger = fixture.ledger();
    let run_text = run.to_string();
    let count = ledger.count(&run_text, case.step).unwrap();
    let found = format!("{outcome}:{}/{}", count.applied, count.remaining);
    if found != case.expected {
        return Err(format!("expected {}, found {found} ({count:?})", case.expected));
    }
    for step in ["charge", "post", "ticket", "archive", "print", "deliver"] {
        let count = ledger.count(&run_text, step).unwrap();
        if count.applied > 1 || count.sent > 1 {
            return Err(format!("`{step}` is not idempotent and was sent {} times", count.sent));
        }
    }
    check_child(fixture, client, run, &outcome).await?;
    let slot = ledger.count(&run_text, "reserve").unwrap();
    match outcome.as_str() {
        "completed" if slot.applied != slot.remaining || slot.applied > 1 => {
            Err(format!("the slot of a completed run: {slot:?}"))
        }
        "refused" | "cancelled" if slot.remaining != 0 => Err(format!("a slot is left: {slot:?}")),
        _ => Ok(()),
    }
}

/// Checks that the child, if there is one, ended consistently with its parent and doubled no effect.
async fn check_child(fixture: &Fixture, client: &Client, parent: RunId, outcome: &str) -> Result<(), String> {
    let Some(child) = child_of(client, parent).await.unwrap() else { return Ok(()) };
    let child_outcome = settled(client, child, Duration::from_secs(60)).await.unwrap_or_else(|| "stuck".to_owned());
    let Count { applied, sent, remaining, .. } = fixture.ledger().count(&child.to_string(), "charge").unwrap();
    let expected = if outcome == "completed" { ("completed", 1) } else { ("cancelled", 0) };
    if (child_outcome.as_str(), remaining) == expected && applied <= 1 && sent <= 1 {
        return Ok(());
    }
    let journal = journal(client, child).await;
    Err(format!("the child is {child_outcome}, its charge {applied}/{remaining}, sent {sent} times\n{journal}"))
}

/// Runs cases from the queue one at a time, and returns their failures. Several such lanes run concurrently. Each
/// lane has one store for all its cases.
async fn run_lane(queue: Arc<Mutex<std::vec::IntoIter<Case>>>, server: Option<String>) -> Vec<String> {
    let next = || queue.lock().unwrap().next();
    let store = ReusedStore::create(server.as_deref()).await;
    let mut failures = Vec::new();
    while let Some(case) = next() {
        if let Err(failure) = run_case(&case, &store).await {
            failures.push(format!("{}, {}: {failure}", case.class, case.boundary));
        }
    }
    failures
}

async fn run_table(table: &Table, server: Option<String>) {
    let cases = cases(table, server.is_some() && std::env::var_os("SAGA_SHORT_TESTS").is_some());
    run_cases(cases, server).await;
}

async fn run_cases(cases: Vec<Case>, server: Option<String>) {
    assert!(!cases.is_empty());
    let (count, queue) = (cases.len(), Arc::new(Mutex::new(cases.into_iter())));
    // Many cases spend most of their time waiting for a lease to expire, so run six at once. More would overload the
    // machine, and the leases of live workers would expire too.
    let lanes: JoinSet<_> = (0..count.min(6)).map(|_| run_lane(queue.clone(), server.clone())).collect();
    let failures = lanes.join_all().await.concat();
    assert!(failures.is_empty(), "{} of {count} cases:\n{}", failures.len(), failures.join("\n"));
}

macro_rules! tables {
    ($($name:ident: $table:expr),* $(,)?) => {
        $(
            #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            async fn $name() {
                skip_unless!(Sqlite);
                run_table(&$table, None).await;
            }
        )*

        mod on_postgres {
            use super::*;
            $(
                #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
                async fn $name() {
                    skip_unless!(Postgres);
                    run_table(&$table, Some(shared::postgres_url().unwrap())).await;
                }
            )*
        }

        mod on_mysql {
            use super::*;
            $(
                #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
                async fn $name() {
                    skip_unless!(MySql);
                    run_table(&$table, Some(MySqlServer::url_at(shared::mysql_port().unwrap(), "shop"))).await;
                }
            )*
        }
    };
}

tables! {
    kill_around_step_keeps_class_guarantees: FORWARD,
    kill_during_check_applies_effect_once: CHECK,
    kill_during_unwind_undoes_every_compensable_effect: UNDO,
    kill_around_child_message_blocks_neither_run: CHILD,
    kill_around_child_recall_undoes_the_child: CHILD_UNDO,
    cancel_after_kill_is_carried_out: CANCEL,
    cancel_after_kill_past_pivot_is_too_late: CANCEL_TOO_LATE,
    kill_during_wait_does_not_restart_it: WAIT,
    signal_survives_kill_of_consuming_worker: SIGNAL_FIRST,
    signal_sent_while_no_worker_runs_is_delivered: SIGNAL_MEANWHILE,
    crash_loop_opens_review: LOOP,
}

/// These tables kill around the messages between runs, where the two commit paths differ.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn kill_around_child_message_is_survived_with_fallback_commits() {
    skip_unless!(Sqlite);
    let cases = [&CHILD, &CHILD_UNDO].into_iter().flat_map(|table| cases(table, false));
    run_cases(cases.map(|case| Case { flags: &["--fallback-commits"], ..case }).collect(), None).await;
}

#[test]
fn every_class_has_a_row() {
    let rows = [&FORWARD, &WAIT].map(|table| cases(table, false)).concat();
    for (class, _) in CLASSES {
        assert!(rows.iter().any(|case| case.class == *class), "{class} is never killed");
    }
}
