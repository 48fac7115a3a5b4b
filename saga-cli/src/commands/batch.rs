//! `saga batch ..`

use super::request::{Confirm, Request};
use super::{Intent, dry_run, more};
use crate::arguments::{Arguments, BatchCommand, Each, Named};
use crate::connection::{operator, reader, run};
use crate::exit::Exit;
use crate::screen::{Screen, tell};
use indicatif::{ProgressBar, ProgressStyle};
use saga_core::RunId;
use saga_core::operator::{ActionOutcome, Answer, BatchAction, Operator, OperatorAction};
use saga_core::store::{BatchRow, Page};
use serde::Serialize;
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
            let (items, left_out) = if runs.is_empty() {
                (operator.matching(filter.runs(now)?, &action).await?, 0)
            } else {
                chosen(&operator, runs, filter.tenant.as_deref().unwrap_or_default(), &action).await?
            };
            let partly = |()| match left_out {
                0 => Ok(()),
                _ => Err(Exit::Partly(format!("{left_out} of the chosen runs do not allow {}", action.name()))),
            };
            let what = format!("{} {} runs", action.name(), items.len());
            let sample: Vec<RunId> = items.iter().take(5).map(|(run, _)| *run).collect();
            let named = sample.iter().map(RunId::to_string).collect::<Vec<_>>().join("\n  ");
            let text = if sample.is_empty() { String::new() } else { format!("For example:\n  {named}") };
            let (name, would) = (action.name(), Would { count: items.len(), sample });
            let request = Request::new(
                &operator,
                OperatorAction::CreateBatch { action: action.clone(), items },
                &reason.why,
                what,
            )
            .await?;
            if would.count == 0 && (left_out > 0 || !screen.dry_run) {
                let which = if runs.is_empty() { "no run matches these filters and" } else { "no chosen run" };
                let empty = format!("{which} allows {name}");
                return match screen.dry_run {
                    true => dry_run(screen, request.refusal().or(Some(empty)), &request.intent, would, &text),
                    false => Err(Exit::Refused(empty)),
                };
            }
            match request.confirmed(Confirm::Typed(would.count.to_string()), text).submit(screen, would).await? {
                Some(ActionOutcome::BatchCreated { batch, .. }) => {
                    work_off(&operator, batch, *pause, screen).await.and_then(partly)
                }
                _ => partly(()),
            }
        }
        BatchCommand::List { limit, after } => {
            let batches = match after {
                Some(last) => operator.batches_after(*last, *limit).await?,
                None => operator.batches(Page::first(*limit)).await?,
            };
            let rows: Vec<Shown> = batches.iter().map(Shown::of).collect();
            let names = ["BATCH", "AT", "BY", "ACTION", "ACCEPTED", "REFUSED", "LEFT", "REASON"];
            screen.list(&rows, &names, "no batches", |row| {
                let numbers = [row.done, row.refused, row.left].map(|number| number.to_string());
                let [done, refused, left] = numbers;
                vec![
                    row.batch.to_string(),
                    row.at.clone(),
                    row.by.clone(),
                    match &row.stopped_by {
                        Some(by) => format!("{}, stopped by {by}", in_words(&row.what)),
                        None => in_words(&row.what),
                    },
                    done,
                    refused,
                    left,
                    row.why.clone(),
                ]
            })?;
            more(rows.len(), *limit, rows.last().map(|last| last.batch.to_string()));
            Ok(())
        }
        BatchCommand::Show { batch } => {
            let row = operator.batch(*batch).await?;
            let row = row.ok_or_else(|| Exit::Refused(format!("there is no batch {batch}: see `saga batch list`")))?;
            shown(&operator, screen, &row).await
        }
        BatchCommand::Resume { batch, pause } => {
            let row = operator.batch(*batch).await?;
            let row = row.ok_or_else(|| Exit::Refused(format!("there is no batch {batch}: see `saga batch list`")))?;
            if screen.dry_run {
                let left = row.left();
                let what = Intent::new(format!("go on with {left} runs"), format!("work off {left} runs"));
                let refused = operator.authorize_batch(&row).err().map(|refusal| refusal.to_string());
                return dry_run(screen, refused, &what, Left { left }, "");
            }
            let action = in_words(&Shown::of(&row).what);
            screen.confirm(&format!("This will go on with {} runs: {action}.", row.left()))?;
            work_off(&operator, *batch, *pause, screen).await
        }
        BatchCommand::Stop { batch, reason } => {
            let action = OperatorAction::StopBatch { batch: *batch };
            Request::new(&operator, action, &reason.why, format!("stop batch {batch}")).await?.run(screen).await
        }
    }
}

/// Those of the named runs that allow the action, and how many do not.
async fn chosen(
    operator: &Operator,
    names: &[String],
    tenant: &str,
    action: &BatchAction,
) -> Result<(Vec<(RunId, Option<u32>)>, usize), Exit> {
    let mut runs = BTreeMap::new();
    for name in names {
        runs.insert(run(operator, &Named { run: name.clone(), tenant: tenant.to_owned() }).await?, name);
    }
    let items = operator.chosen(&runs.keys().copied().collect::<Vec<RunId>>(), action).await?;
    for (run, _) in &items {
        runs.remove(run);
    }
    for name in runs.values() {
        tell(&format!("left out: `{name}` does not allow {}", action.name()));
    }
    Ok((items, runs.len()))
}

#[derive(Serialize)]
struct Would {
    count: usize,
    sample: Vec<RunId>,
}

#[derive(Serialize)]
struct Left {
    left: u64,
}

/// A batch without its items: there may be many.
#[derive(Serialize)]
struct Shown {
    batch: Uuid,
    at: String,
    by: String,
    what: String,
    why: String,
    runs: usize,
    done: u64,
    refused: u64,
    left: u64,
    stopped_by: Option<String>,
}

impl Shown {
    fn of(row: &BatchRow) -> Shown {
        Shown {
            batch: row.frozen.batch,
            at: row.at.to_string(),
            by: row.by.clone(),
            what: row.frozen.what.trim_matches('"').to_owned(),
            why: row.why.clone(),
            runs: row.frozen.items.len(),
            done: row.done,
            refused: row.refused,
            left: row.untouched(),
            stopped_by: row.stopped.as_ref().map(|(by, _)| by.clone()),
        }
    }
}

/// What a batch does, for people: the store has an action with an owner as JSON.
fn in_words(what: &str) -> String {
    match serde_json::from_str::<BatchAction>(what) {
        Ok(BatchAction::Escalate { owner }) => format!("escalate to {owner}"),
        _ => what.to_owned(),
    }
}

async fn shown(operator: &Operator, screen: Screen, row: &BatchRow) -> Result<(), Exit> {
    // Accepted is not done.
    let states = operator.batch_states(row).await?.unwrap_or_default();
    let states: Vec<String> = states.iter().map(|(state, count)| format!("{count} {state}")).collect();
    let now = if states.is_empty() { String::new() } else { format!("\nits runs now: {}", states.join(", ")) };
    let row = Shown::of(row);
    screen.one(&row, || {
        let stopped = row.stopped_by.as_ref().map_or_else(String::new, |by| format!("; {by} stopped it"));
        format!(
            "batch {}: {} of {} accepted, {} refused, {} left{stopped}{now}",
            row.batch, row.done, row.runs, row.refused, row.left
        )
    })
}

async fn work_off(operator: &Operator, batch: Uuid, pause: Duration, screen: Screen) -> Result<(), Exit> {
    let bar = ProgressBar::new(0);
    if let Ok(style) = ProgressStyle::with_template("{wide_bar} {pos}/{len} {msg}") {
        bar.set_style(style);
    }
    let mut proposed = 0;
    let row = operator.run_batch(batch, pause, |progress| {
        proposed += u64::from(matches!(progress.answer, Answer::Proposed { .. }));
        bar.set_length(progress.of as u64);
        bar.set_position(progress.done as u64);
        if let Answer::Refused { .. } | Answer::Already { .. } = &progress.answer {
            let words = crate::escape::line(&format!("{}: {}", progress.run, progress.answer), 300);
            if !screen.form.is_json() {
                bar.suspend(|| eprintln!("{words}"))
            }
        }
    });
    let row =
        row.await.inspect_err(|_| eprintln!("the batch stopped here: `saga batch resume {batch}` continues it"))?;
    bar.finish_and_clear();
    shown(operator, screen, &row).await?;
    if proposed > 0 {
        return Err(Exit::Partly(format!("{proposed} runs wait for a second person: see `saga review list`")));
    }
    let words = format!(
        "{} runs were refused and {} are left: see `saga audit list --batch {batch}`",
        row.refused,
        row.untouched()
    );
    match (row.done, row.refused + row.untouched()) {
        (_, 0) => Ok(()),
        (0, _) => Err(Exit::Refused(words)),
        _ => Err(Exit::Partly(words)),
    }
}

fn action_of(each: Each, to: Option<String>) -> Result<BatchAction, Exit> {
    match (each, to) {
        (Each::Escalate, Some(owner)) => Ok(BatchAction::Escalate { owner }),
        (Each::Escalate, None) => Err(Exit::Usage("`escalate` needs the new owner: add `--to OWNER`".to_owned())),
        (_, Some(_)) => Err(Exit::Usage("`--to` works only with `escalate`".to_owned())),
        (Each::Cancel, None) => Ok(BatchAction::Cancel),
        (Each::Retry, None) => Ok(BatchAction::Retry),
        (Each::Verify, None) => Ok(BatchAction::Verify),
        (Each::Compensate, None) => Ok(BatchAction::Compensate),
        (Each::Abandon, None) => Ok(BatchAction::Abandon),
    }
}
