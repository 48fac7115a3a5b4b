//! `saga batch`: applies one action to many runs.

use super::request::{Confirm, Request};
use super::{Intent, dry_run, print_next_page_hint};
use crate::arguments::{Arguments, BatchActionArg, BatchCommand, RunSelector};
use crate::connection::{find_run, operator, reader};
use crate::escape::{key, one_line, quoted};
use crate::exit::Exit;
use crate::screen::{Screen, print_message};
use indicatif::{ProgressBar, ProgressStyle};
use saga_core::decide::State;
use saga_core::operator::{
    ActionOutcome, Answer, BatchOperation, BatchPreview, BatchSelection, ItemOutcome, ItemResult, Operator,
    OperatorAction, RunGroup,
};
use saga_core::store::{BatchRow, Page};
use saga_core::{RunId, Status, Timestamp};
use saga_operator::RunNames;
use saga_operator::text::{NOTE_WARNING, batch_caveat, batch_total, outcome_details, run_count};
use serde::Serialize;
use serde_json::json;
use std::collections::BTreeMap;
use std::time::Duration;
use uuid::Uuid;

/// The number of runs that a preview names.
const SAMPLE: usize = 5;

pub(super) async fn perform(arguments: &Arguments, command: &BatchCommand, screen: Screen) -> Result<(), Exit> {
    let reads = matches!(command, BatchCommand::List { .. } | BatchCommand::Show { .. });
    let operator = if reads { reader(arguments, false).await? } else { operator(arguments, false).await? };
    match command {
        BatchCommand::Start { action, filter, runs, batch, to, pause, reason } => {
            let now = operator.client().store().now().await?;
            let operation = operation_of(*action, to.clone(), now)?;
            let mut names = BTreeMap::new();
            for name in runs {
                let selector = RunSelector { run: name.clone(), tenant: filter.tenant.clone().unwrap_or_default() };
                names.insert(find_run(&operator, &selector).await?, name.as_str());
            }
            let selection = match batch {
                Some(batch) => BatchSelection::Batch(Box::new(find_batch(&operator, *batch).await?)),
                None if runs.is_empty() => match Box::new(filter.runs(now)?) {
                    query if query.is_about_failures() => BatchSelection::Matching(query),
                    query => BatchSelection::MatchingWithoutBackoffs(query),
                },
                None => BatchSelection::Runs(names.keys().copied().collect()),
            };
            let preview = operator.preview_batch(selection, operation).await?;
            for run in &preview.annotated {
                print_message(&format!("warning: run {run} or a related run has a note: {NOTE_WARNING}"));
            }
            start(&operator, &preview, &names, &reason.text, *pause, screen).await
        }
        BatchCommand::List { limit, after } => {
            let batches = match after {
                Some(last) => operator.batches_after(*last, *limit).await?,
                None => operator.batches(Page::first(*limit)).await?,
            };
            let mut rows = Vec::new();
            for batch in &batches {
                rows.push(BatchSummary::of(batch, operator.missing_restarts(batch).await?));
            }
            let names = ["BATCH", "AT", "BY", "ACTION", "ACCEPTED", "REFUSED", "LEFT", "REASON"];
            screen.list(&rows, &names, "no batches", |row| {
                let [done, refused, left] = [row.done, row.refused, row.left].map(|number| number.to_string());
                let stopped = row.stopped_by.as_ref().map_or_else(String::new, |by| format!(", stopped by {by}"));
                let missing = row.not_restarted.map_or_else(String::new, |count| format!(", {count} not restarted"));
                let action = format!("{}{stopped}{missing}", row.action);
                vec![
                    row.batch.to_string(),
                    row.at.clone(),
                    row.by.clone(),
                    action,
                    done,
                    refused,
                    left,
                    row.why.clone(),
                ]
            })?;
            print_next_page_hint(rows.len(), *limit, rows.last().map(|last| last.batch));
            Ok(())
        }
        BatchCommand::Show { batch, runs: true } => {
            let outcomes = operator.batch_outcomes(&find_batch(&operator, *batch).await?).await?;
            let keys = Vec::from_iter(outcomes.iter().filter_map(|item| Some(item.status.as_ref()?.key.as_str())));
            let run_names = operator.run_names(keys).await?;
            let names = ["RUN", "KEY", "ACTION", "STATE", "RESTARTED AS", "DETAILS"];
            screen.list(&outcomes, &names, "the batch has no runs", |item| outcome_cells(item, &run_names, screen))
        }
        BatchCommand::Show { batch, .. } => {
            let row = find_batch(&operator, *batch).await?;
            print_batch(screen, &row, &operator.batch_outcomes(&row).await?)
        }
        BatchCommand::Resume { batch, pause } => {
            let row = find_batch(&operator, *batch).await?;
            if screen.dry_run {
                let left = row.left();
                let intent =
                    Intent::new(format!("resume the batch for {}", run_count(left)), format!("work off {left} runs"));
                let refused = operator.authorize_operation(&row).err().map(|refusal| refusal.to_string());
                return dry_run(screen, refused, &intent, json!({ "left": left }), "");
            }
            let action = BatchSummary::of(&row, 0).action;
            screen.confirm(&format!("This will resume the batch for {}: {action}.", run_count(row.left())))?;
            run_batch(&operator, *batch, *pause, screen).await
        }
        BatchCommand::Stop { batch, reason } => {
            let action = OperatorAction::StopBatch { batch: *batch };
            Request::new(&operator, action, &reason.text, format!("stop batch {batch}")).await?.run(screen).await
        }
    }
}

async fn find_batch(operator: &Operator, batch: Uuid) -> Result<BatchRow, Exit> {
    let row = operator.batch(batch).await?;
    row.ok_or_else(|| Exit::Refused(format!("there is no batch {batch}: see `saga batch list`")))
}

/// Confirms and runs a batch. `names` has the runs that the user has named, if any.
async fn start(
    operator: &Operator,
    preview: &BatchPreview,
    names: &BTreeMap<RunId, &str>,
    reason: &str,
    pause: Duration,
    screen: Screen,
) -> Result<(), Exit> {
    let name = preview.operation.name();
    let count = preview.items.len();
    for RunGroup { description, runs, .. } in &preview.skipped {
        if names.is_empty() {
            print_message(&format!("skipped {}: {}", run_count(runs.len()), quoted(description)));
        }
        for run in runs.iter().filter_map(|run| names.get(run)) {
            print_message(&format!("skipped: `{run}` does not allow {name}: {}", quoted(description)));
        }
    }
    let (text, details) = describe_preview(operator, preview).await?;
    let request = Request::new(operator, preview.action(), reason, Intent::counting(name, count, "run", "")).await?;
    if count == 0 {
        let which = if names.is_empty() { "no run matches these filters and" } else { "no chosen run" };
        let empty = format!("{which} allows {name}");
        return match screen.dry_run {
            true => dry_run(screen, request.refusal().or(Some(empty)), &request.intent, details, ""),
            false => Err(Exit::Refused(empty)),
        };
    }
    match request.confirmed(Confirm::Typed(count.to_string()), text).submit(screen, details).await? {
        Some(ActionOutcome::BatchCreated { batch, .. }) => run_batch(operator, batch, pause, screen).await?,
        _ if preview.proposals > 0 => {
            return Err(Exit::Partial(format!(
                "{} would await a second person's approval",
                run_count(preview.proposals)
            )));
        }
        _ => {}
    }
    let skipped = if names.is_empty() { preview.refused } else { preview.skipped_runs() };
    if skipped > 0 {
        return Err(Exit::Partial(format!("{skipped} of the selected runs do not allow {name}")));
    }
    Ok(())
}

/// Returns a preview as text and as JSON.
async fn describe_preview(operator: &Operator, preview: &BatchPreview) -> Result<(String, serde_json::Value), Exit> {
    let sample = Vec::from_iter(preview.items.iter().take(SAMPLE).map(|(run, _)| *run));
    let examples = operator.statuses_by_id(sample.clone()).await?;
    let names = operator.run_names(examples.iter().map(|run| run.key.as_str()).collect()).await?;
    let examples =
        Vec::from_iter(examples.iter().map(|run| one_line(&key(&run.tenant, &names.of(&run.tenant, &run.key)), 300)));
    let line = |group: &RunGroup| format!("  {} of {}", run_count(group.runs.len()), quoted(&group.description));
    let mut lines = Vec::from_iter(preview.included.iter().map(line));
    lines.extend(batch_total(preview).map(|total| quoted(&total)));
    if preview.proposals > 0 {
        lines.push(format!("A second person must approve {}.", run_count(preview.proposals)));
    }
    lines.extend(batch_caveat(preview).map(str::to_owned));
    lines.push(format!("For example:\n  {}", examples.join("\n  ")));
    let group = |RunGroup { description, runs, .. }: &RunGroup| {
        let sample = &runs[..runs.len().min(SAMPLE)];
        json!({ "description": description, "count": runs.len(), "sample": sample })
    };
    let details = json!({
        "count": preview.items.len(),
        "sample": sample,
        "included": Vec::from_iter(preview.included.iter().map(group)),
        "skipped": Vec::from_iter(preview.skipped.iter().map(group)),
        "proposals": preview.proposals,
        "totals": preview.totals,
        "unreadable": preview.unreadable,
    });
    Ok((lines.join("\n"), details))
}

fn outcome_cells(item: &ItemOutcome, names: &RunNames, screen: Screen) -> Vec<String> {
    let key_of =
        |run: Option<&Status>| run.map(|run| key(&run.tenant, &names.of(&run.tenant, &run.key))).unwrap_or_default();
    let details = outcome_details(item).unwrap_or_default();
    vec![
        item.run.to_string(),
        key_of(item.status.as_ref()),
        item.result.name().to_owned(),
        item.state().map(|state| state.to_string()).unwrap_or_default(),
        key_of(item.restart.as_ref()),
        screen.cell(&details, 160),
    ]
}

/// A batch without its potentially long list of items.
#[derive(Serialize)]
struct BatchSummary {
    batch: Uuid,
    at: String,
    by: String,
    what: String,
    /// The action, for display.
    #[serde(skip)]
    action: String,
    why: String,
    runs: usize,
    done: u64,
    refused: u64,
    left: u64,
    stopped_by: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    not_restarted: Option<usize>,
}

impl BatchSummary {
    fn of(row: &BatchRow, missing_restarts: usize) -> BatchSummary {
        let what = row.frozen.what.trim_matches('"').to_owned();
        let action = match BatchOperation::of(row) {
            Some(BatchOperation::Escalate { owner }) => format!("escalate to {owner}"),
            Some(operation) => operation.name().to_owned(),
            None => what.clone(),
        };
        BatchSummary {
            batch: row.frozen.batch,
            at: row.at.to_string(),
            by: row.by.clone(),
            what,
            action,
            why: row.why.clone(),
            runs: row.frozen.items.len(),
            done: row.done,
            refused: row.refused,
            left: row.untouched(),
            not_restarted: Some(missing_restarts).filter(|count| *count > 0),
            stopped_by: row.stopped.as_ref().map(|(by, _)| by.clone()),
        }
    }
}

#[derive(Serialize)]
struct BatchDetails<'a> {
    #[serde(flatten)]
    summary: &'a BatchSummary,
    states: BTreeMap<&'static str, usize>,
    restarted: usize,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    annotated: Vec<RunId>,
}

fn print_batch(screen: Screen, row: &BatchRow, outcomes: &[ItemOutcome]) -> Result<(), Exit> {
    // An accepted action may not have taken effect yet, so show the current states of the runs too.
    let counts = ItemOutcome::count_states(outcomes);
    let states: Vec<String> = counts.iter().map(|(state, count)| format!("{count} {state}")).collect();
    let mut now =
        if states.is_empty() { String::new() } else { format!("\ncurrent run states: {}", states.join(", ")) };
    let restarted = outcomes.iter().filter(|item| item.restart.is_some()).count();
    if restarted > 0 {
        now += &format!("\nrestarted: {}, counted by the state of the new run", run_count(restarted));
    }
    let annotated = Vec::from_iter(outcomes.iter().filter(|item| item.annotated).map(|item| item.run));
    for run in &annotated {
        now += &format!("\nacted on run {run} despite a note: {NOTE_WARNING}");
    }
    let awaits_restart = |operation| outcomes.iter().filter(|item| item.awaits_restart(&operation)).count();
    if let Some(failed @ 1..) = BatchOperation::of(row).map(awaits_restart) {
        let command = format!("saga batch start restart --batch {}", row.frozen.batch);
        now +=
            &format!("\nrefused without a restart: {}. If the work is still due, run `{command}`", run_count(failed));
    }
    let row = BatchSummary::of(row, ItemOutcome::missing_restarts(row, outcomes));
    let states = counts.iter().map(|(state, count)| (state.name(), *count)).collect();
    screen.one(&BatchDetails { summary: &row, states, restarted, annotated }, || {
        let stopped = row.stopped_by.as_ref().map_or_else(String::new, |by| format!("; {by} stopped it"));
        format!(
            "batch {}: {} of {} accepted, {} refused, {} left{stopped}{now}",
            row.batch, row.done, row.runs, row.refused, row.left
        )
    })
}

async fn run_batch(operator: &Operator, batch: Uuid, pause: Duration, screen: Screen) -> Result<(), Exit> {
    let bar = ProgressBar::new(0);
    if let Ok(style) = ProgressStyle::with_template("{wide_bar} {pos}/{len} {msg}") {
        bar.set_style(style);
    }
    let mut proposed = 0;
    let row = operator.run_batch(batch, pause, |progress| {
        proposed += u64::from(matches!(progress.answer, Answer::Proposed { .. }));
        bar.set_length(progress.of as u64);
        bar.set_position(progress.done as u64);
        if !progress.answer.is_accepted() && !screen.format.is_json() {
            bar.suspend(|| eprintln!("{}", one_line(&format!("{}: {}", progress.run, progress.answer), 300)));
        }
    });
    let row = row
        .await
        .inspect_err(|_| eprintln!("the batch was interrupted: continue it with `saga batch resume {batch}`"))?;
    bar.finish_and_clear();
    let outcomes = operator.batch_outcomes(&row).await?;
    print_batch(screen, &row, &outcomes)?;
    check_completion(batch, &row, &outcomes, proposed)
}

/// Fails if a batch that has ended leaves work to do. `proposed` is the number of runs that only got a proposal.
fn check_completion(batch: Uuid, row: &BatchRow, outcomes: &[ItemOutcome], proposed: u64) -> Result<(), Exit> {
    let next = |action: &str| format!("`saga batch start {action} --batch {batch}`");
    let restarts = BatchOperation::of(row) == Some(BatchOperation::MarkAndRestart);
    if proposed > 0 {
        let then = if restarts { format!(", then {}", next("restart")) } else { String::new() };
        return Err(Exit::Partial(format!(
            "{} {} a second person's approval: {}{then}",
            run_count(proposed),
            if proposed == 1 { "awaits" } else { "await" },
            next("approve")
        )));
    }
    let lacks_restart = |item: &&ItemOutcome| {
        let is_only_marked = item.result == ItemResult::Accepted && item.restart.is_none();
        let is_unfinished = item.latest().is_some_and(|run| run.state != State::Completed);
        is_only_marked && is_unfinished
    };
    let left = if restarts { outcomes.iter().filter(lacks_restart).count() } else { 0 };
    if left > 0 {
        return Err(Exit::Partial(format!("marked, but not restarted: {}. See {}", run_count(left), next("restart"))));
    }
    let message = format!(
        "{} {} refused and {} {} left: see `saga audit list --batch {batch}`",
        run_count(row.refused),
        if row.refused == 1 { "was" } else { "were" },
        row.untouched(),
        if row.untouched() == 1 { "is" } else { "are" }
    );
    match (row.done, row.refused + row.untouched()) {
        (_, 0) => Ok(()),
        (0, _) => Err(Exit::Refused(message)),
        _ => Err(Exit::Partial(message)),
    }
}

fn operation_of(action: BatchActionArg, to: Option<String>, now: Timestamp) -> Result<BatchOperation, Exit> {
    match (action, to) {
        (BatchActionArg::Escalate, Some(owner)) => Ok(BatchOperation::Escalate { owner }),
        (BatchActionArg::Escalate, None) => {
            Err(Exit::Usage("`escalate` needs the new owner: add `--to OWNER`".to_owned()))
        }
        (_, Some(_)) => Err(Exit::Usage("`--to` works only with `escalate`".to_owned())),
        (BatchActionArg::Cancel, None) => Ok(BatchOperation::Cancel),
        (BatchActionArg::Retry, None) => Ok(BatchOperation::Retry),
        (BatchActionArg::Verify, None) => Ok(BatchOperation::Verify),
        (BatchActionArg::Compensate, None) => Ok(BatchOperation::Compensate),
        (BatchActionArg::Abandon, None) => Ok(BatchOperation::Abandon),
        (BatchActionArg::MarkNotApplied, None) => Ok(BatchOperation::MarkNotApplied),
        (BatchActionArg::MarkAndRestart, None) => Ok(BatchOperation::MarkAndRestart),
        (BatchActionArg::MarkApplied, None) => Ok(BatchOperation::MarkApplied),
        (BatchActionArg::MarkUndone, None) => Ok(BatchOperation::MarkUndone),
        (BatchActionArg::Restart, None) => Ok(BatchOperation::Restart),
        (BatchActionArg::Approve, None) => Ok(BatchOperation::Approve { proposed_until: now }),
    }
}
