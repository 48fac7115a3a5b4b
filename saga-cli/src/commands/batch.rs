//! `saga batch`: applies one action to many runs.

use super::request::{Confirm, Request};
use super::{Intent, dry_run, print_next_page_hint};
use crate::arguments::{Arguments, BatchActionArg, BatchCommand, RunSelector};
use crate::connection::{find_run, operator, reader};
use crate::escape::one_line;
use crate::exit::Exit;
use crate::screen::{Screen, print_message};
use indicatif::{ProgressBar, ProgressStyle};
use saga_core::RunId;
use saga_core::operator::{ActionOutcome, Answer, BatchAction, Operator, OperatorAction};
use saga_core::store::{BatchRow, Page};
use serde::Serialize;
use serde_json::json;
use std::collections::BTreeMap;
use std::time::Duration;
use uuid::Uuid;

pub(super) async fn perform(arguments: &Arguments, command: &BatchCommand, screen: Screen) -> Result<(), Exit> {
    let reads = matches!(command, BatchCommand::List { .. } | BatchCommand::Show { .. });
    let operator = if reads { reader(arguments, false).await? } else { operator(arguments, false).await? };
    match command {
        BatchCommand::Start { action, filter, runs, to, pause, reason } => {
            let action = action_of(*action, to.clone())?;
            let now = operator.client().store().now().await?;
            let (items, skipped) = if runs.is_empty() {
                (operator.query_matching(filter.runs(now)?, &action).await?, 0)
            } else {
                select_runs(&operator, runs, filter.tenant.as_deref().unwrap_or_default(), &action).await?
            };
            let (name, count) = (action.name(), items.len());
            let report_skipped = |()| match skipped {
                0 => Ok(()),
                _ => Err(Exit::Partial(format!("{skipped} of the selected runs do not allow {name}"))),
            };
            let sample: Vec<RunId> = items.iter().take(5).map(|(run, _)| *run).collect();
            let ids = sample.iter().map(RunId::to_string).collect::<Vec<_>>().join("\n  ");
            let text = if sample.is_empty() { String::new() } else { format!("For example:\n  {ids}") };
            let details = json!({ "count": count, "sample": sample });
            let create = OperatorAction::CreateBatch { action: action.clone(), items: items.clone() };
            let request = Request::new(&operator, create, &reason.text, format!("{name} {count} runs")).await?;
            if count == 0 {
                let which = if runs.is_empty() { "no run matches these filters and" } else { "no chosen run" };
                let empty = format!("{which} allows {name}");
                return match screen.dry_run {
                    true => dry_run(screen, request.refusal().or(Some(empty)), &request.intent, details, &text),
                    false => Err(Exit::Refused(empty)),
                };
            }
            match request.confirmed(Confirm::Typed(count.to_string()), text).submit(screen, details).await? {
                Some(ActionOutcome::BatchCreated { batch, .. }) => {
                    run_batch(&operator, batch, *pause, screen).await.and_then(report_skipped)
                }
                _ => predict(&operator, &action, &items).await.and_then(report_skipped),
            }
        }
        BatchCommand::List { limit, after } => {
            let batches = match after {
                Some(last) => operator.batches_after(*last, *limit).await?,
                None => operator.batches(Page::first(*limit)).await?,
            };
            let rows: Vec<BatchSummary> = batches.iter().map(BatchSummary::of).collect();
            let names = ["BATCH", "AT", "BY", "ACTION", "ACCEPTED", "REFUSED", "LEFT", "REASON"];
            screen.list(&rows, &names, "no batches", |row| {
                let [done, refused, left] = [row.done, row.refused, row.left].map(|number| number.to_string());
                let stopped = row.stopped_by.as_ref().map_or_else(String::new, |by| format!(", stopped by {by}"));
                let action = format!("{}{stopped}", row.action);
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
        BatchCommand::Show { batch } => print_batch(&operator, screen, &find_batch(&operator, *batch).await?).await,
        BatchCommand::Resume { batch, pause } => {
            let row = find_batch(&operator, *batch).await?;
            if screen.dry_run {
                let left = row.left();
                let intent = Intent::new(format!("resume the batch for {left} runs"), format!("work off {left} runs"));
                let refused = operator.authorize_batch(&row).err().map(|refusal| refusal.to_string());
                return dry_run(screen, refused, &intent, json!({ "left": left }), "");
            }
            let action = BatchSummary::of(&row).action;
            screen.confirm(&format!("This will resume the batch for {} runs: {action}.", row.left()))?;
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

/// Returns the named runs that allow the action, and the number of named runs that do not allow it.
async fn select_runs(
    operator: &Operator,
    names: &[String],
    tenant: &str,
    action: &BatchAction,
) -> Result<(Vec<(RunId, Option<u32>)>, usize), Exit> {
    let mut runs = BTreeMap::new();
    for name in names {
        runs.insert(find_run(operator, &RunSelector { run: name.clone(), tenant: tenant.to_owned() }).await?, name);
    }
    let items = operator.chosen(&runs.keys().copied().collect::<Vec<RunId>>(), action).await?;
    for (run, _) in &items {
        runs.remove(run);
    }
    for name in runs.values() {
        print_message(&format!("skipped: `{name}` does not allow {}", action.name()));
    }
    Ok((items, runs.len()))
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
}

impl BatchSummary {
    fn of(row: &BatchRow) -> BatchSummary {
        let what = row.frozen.what.trim_matches('"').to_owned();
        let action = match BatchAction::of(row) {
            Some(BatchAction::Escalate { owner }) => format!("escalate to {owner}"),
            _ => what.clone(),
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
            stopped_by: row.stopped.as_ref().map(|(by, _)| by.clone()),
        }
    }
}

async fn print_batch(operator: &Operator, screen: Screen, row: &BatchRow) -> Result<(), Exit> {
    // An accepted action may not have taken effect yet, so show the current states of the runs too.
    let states = operator.batch_listed_states(row).await?;
    let states: Vec<String> = states.iter().map(|(state, count)| format!("{count} {state}")).collect();
    let now = if states.is_empty() { String::new() } else { format!("\ncurrent run states: {}", states.join(", ")) };
    let row = BatchSummary::of(row);
    screen.one(&row, || {
        let stopped = row.stopped_by.as_ref().map_or_else(String::new, |by| format!("; {by} stopped it"));
        format!(
            "batch {}: {} of {} accepted, {} refused, {} left{stopped}{now}",
            row.batch, row.done, row.runs, row.refused, row.left
        )
    })
}

/// Plans the action for each run, and fails with the exit status that [`run_batch`] would have.
async fn predict(operator: &Operator, action: &BatchAction, items: &[(RunId, Option<u32>)]) -> Result<(), Exit> {
    let (mut proposed, mut refused) = (0, 0);
    for item in items.iter().filter_map(|(run, review)| action.for_item(*run, *review)) {
        let plan = operator.plan(item).await?;
        refused += usize::from(plan.refusal.is_some());
        proposed += usize::from(plan.refusal.is_none() && plan.details.proposes);
    }
    let message = format!("{refused} runs would be refused, and {proposed} would await a second person's approval");
    match refused + proposed {
        0 => Ok(()),
        _ if refused == items.len() => Err(Exit::Refused(message)),
        _ => Err(Exit::Partial(message)),
    }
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
    print_batch(operator, screen, &row).await?;
    if proposed > 0 {
        return Err(Exit::Partial(format!("{proposed} runs await a second person's approval: see `saga review list`")));
    }
    let message = format!(
        "{} runs were refused and {} are left: see `saga audit list --batch {batch}`",
        row.refused,
        row.untouched()
    );
    match (row.done, row.refused + row.untouched()) {
        (_, 0) => Ok(()),
        (0, _) => Err(Exit::Refused(message)),
        _ => Err(Exit::Partial(message)),
    }
}

fn action_of(action: BatchActionArg, to: Option<String>) -> Result<BatchAction, Exit> {
    match (action, to) {
        (BatchActionArg::Escalate, Some(owner)) => Ok(BatchAction::Escalate { owner }),
        (BatchActionArg::Escalate, None) => {
            Err(Exit::Usage("`escalate` needs the new owner: add `--to OWNER`".to_owned()))
        }
        (_, Some(_)) => Err(Exit::Usage("`--to` works only with `escalate`".to_owned())),
        (BatchActionArg::Cancel, None) => Ok(BatchAction::Cancel),
        (BatchActionArg::Retry, None) => Ok(BatchAction::Retry),
        (BatchActionArg::Verify, None) => Ok(BatchAction::Verify),
        (BatchActionArg::Compensate, None) => Ok(BatchAction::Compensate),
        (BatchActionArg::Abandon, None) => Ok(BatchAction::Abandon),
    }
}
