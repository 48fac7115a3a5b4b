//! `saga store archive`. A run is deleted only after its complete copy has been synced to disk.

use super::print_answer;
use super::request::{Confirm, Request};
use crate::archive_files::{self, NewFile};
use crate::arguments::Archive;
use crate::exit::Exit;
use crate::screen::{Screen, print_message};
use indicatif::ProgressBar;
use saga_core::operator::{Export, Operator, OperatorAction};
use saga_core::store::RunFilter;
use saga_core::{RunId, Timestamp};
use saga_operator::text::run_count;
use saga_operator::{KeepReason, ended_before};
use serde::Serialize;
use serde_json::json;
use std::collections::HashMap;
use std::path::PathBuf;

/// The target size of a file, in runs. The last batch is written in full, so a file may exceed this size.
const RUNS_PER_FILE: usize = 1_000;

/// The result of one pass.
#[derive(Default, Serialize)]
struct Archived {
    archived: u64,
    kept_for_blobs: u64,
    kept_for_reviews: u64,
    kept_for_codec: u64,
    /// Omitted from the JSON if zero, because existing scripts may compare the whole object.
    #[serde(skip_serializing_if = "is_zero")]
    kept_for_open_runs: u64,
    files: Vec<PathBuf>,
}

impl Archived {
    fn count_kept(&mut self, reason: KeepReason) {
        match reason {
            KeepReason::OpenReview => self.kept_for_reviews += 1,
            KeepReason::Blobs => self.kept_for_blobs += 1,
            KeepReason::Encoded => self.kept_for_codec += 1,
            _ => self.kept_for_open_runs += 1,
        }
    }
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

pub(super) async fn perform(operator: &Operator, args: &Archive, screen: Screen) -> Result<(), Exit> {
    let before = operator.client().now().await?.minus(args.ended_for);
    let count = operator.total(ended_runs(args, before)).await?;
    let rest = format!(" that ended before {before} to {}, and remove them", args.to.display());
    let description = super::Intent::counting("archive up to", count, "run", &rest);
    let mut text = "Their keys can then start new runs. Runs with blobs or an open review are kept".to_owned();
    text.push_str(", as are runs that an open run needs.");
    if let Some(every) = args.every {
        text.push_str(&format!(" The command repeats this every {}.", humantime::format_duration(every)));
    }
    let action = OperatorAction::Archive { runs: Vec::new(), file: args.to.to_string_lossy().into_owned() };
    let request = Request::new(operator, action, &args.reason.text, description)
        .await?
        .confirmed(Confirm::Typed(count.to_string()), text);
    if !request.confirm_or_dry_run(screen, json!({ "count": count }))? {
        return Ok(());
    }
    if request.refusal().is_some() {
        // Applying a refused request audits the refusal and ends the command, before any file is written.
        request.apply(screen).await?;
    }
    let first = pass(operator, args, before, screen).await;
    let Some(every) = args.every else { return first };
    // An error in the first pass is fatal, because it may mean wrong arguments. Later errors may be transient.
    first?;
    loop {
        tokio::time::sleep(every).await;
        let next = async { pass(operator, args, operator.client().now().await?.minus(args.ended_for), screen).await };
        match next.await {
            Err(Exit::Failed(message)) => print_message(&format!("saga: {message}; retrying in the next pass")),
            result => result?,
        }
    }
}

fn ended_runs(args: &Archive, before: Timestamp) -> RunFilter {
    RunFilter {
        saga: args.saga.clone(),
        tenant: args.tenant.clone(),
        // Implied by `ended_before`, but lets the store skip newer runs with an index.
        created_before: Some(before),
        ..ended_before(before)
    }
}

async fn pass(operator: &Operator, args: &Archive, before: Timestamp, screen: Screen) -> Result<(), Exit> {
    let reason = &args.reason.text;
    let mut export = match operator.export(ended_runs(args, before), reason).await? {
        Ok(export) => export,
        Err(answer) => return print_answer(screen, &answer),
    };
    archive_files::prepare(&args.to)?;
    let mut totals = Archived::default();
    let progress = ProgressBar::new_spinner();
    while let Some((file, runs)) = write(&mut export, args, operator.client().now().await?, &mut totals).await? {
        for batch in runs.chunks(args.batch.into()) {
            match operator.remove(batch.to_vec(), &file.to_string_lossy(), reason).await? {
                Ok(removed) => totals.archived += removed.len() as u64,
                Err(answer) => return print_answer(screen, &answer),
            }
            progress.set_message(format!("{} archived", run_count(totals.archived)));
            tokio::time::sleep(args.pause).await;
        }
        totals.files.push(file);
    }
    progress.finish_and_clear();
    screen.one(&totals, || {
        let mut text =
            format!("runs archived: {}; files in {}: {}", totals.archived, args.to.display(), totals.files.len());
        let codec = "may have blobs in payloads that this command cannot decode: see `--also-encoded`";
        let have = |count| if count == 1 { "has" } else { "have" };
        for (count, description) in [
            (totals.kept_for_blobs, format!("{} blobs", have(totals.kept_for_blobs))),
            (totals.kept_for_reviews, format!("{} an open review", have(totals.kept_for_reviews))),
            (totals.kept_for_codec, codec.to_owned()),
            (totals.kept_for_open_runs, "an open run needs".to_owned()),
        ] {
            if count > 0 {
                text.push_str(&format!("; kept {} that {description}", run_count(count)));
            }
        }
        text
    })
}

/// Writes the next file, and returns its path and its runs once it is durable. Returns `None` if no runs are left.
async fn write(
    export: &mut Export<'_>,
    args: &Archive,
    now: Timestamp,
    totals: &mut Archived,
) -> Result<Option<(PathBuf, Vec<RunId>)>, Exit> {
    // Each file needs its own copy of the definitions. The export attaches a definition only to the first run that uses
    // it. That run may be kept and not archived, so `definitions` holds it for the first run that is written.
    export.describe_again();
    let mut file = None;
    let mut runs = Vec::new();
    let mut definitions = HashMap::new();
    while runs.len() < RUNS_PER_FILE
        && let batch = export.next(args.batch.into()).await?
        && !batch.is_empty()
    {
        let reasons = export.reasons_to_keep(&batch, args.also_encoded).await?;
        for (mut run, reason) in batch.into_iter().zip(reasons) {
            definitions.extend(run.machine.take().map(|definition| (run.row.definition.clone(), definition)));
            if let Some(reason) = reason {
                totals.count_kept(reason);
                continue;
            }
            run.machine = definitions.remove(&run.row.definition);
            let file = match &mut file {
                Some(file) => file,
                none => none.insert(NewFile::create(&args.to, now)?),
            };
            file.add(&run)?;
            runs.push(run.row.run);
        }
    }
    match file {
        Some(file) => Ok(Some((file.finish()?, runs))),
        None => Ok(None),
    }
}
