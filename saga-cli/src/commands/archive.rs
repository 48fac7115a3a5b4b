//! `saga store archive`. Decides that a run is removed only after a file with all of it is durable, and which runs
//! stay.

use super::request::{Confirm, Request};
use super::{Count, answered};
use crate::archive_files::{self, NewFile};
use crate::arguments::Archive;
use crate::exit::Exit;
use crate::screen::{Screen, tell};
use indicatif::ProgressBar;
use saga_core::decide::State;
use saga_core::journal::Reason;
use saga_core::operator::{Export, Operator, OperatorAction};
use saga_core::store::{ExportedRun, RunFilter};
use saga_core::{RunId, Timestamp};
use serde::Serialize;
use std::collections::HashMap;
use std::path::PathBuf;

/// A file ends with the batch that brings it to so many runs.
const RUNS_IN_A_FILE: usize = 1_000;

/// What one pass did.
#[derive(Default, Serialize)]
struct Archived {
    archived: u64,
    kept_for_blobs: u64,
    kept_for_reviews: u64,
    kept_for_codec: u64,
    /// Left out if there are none: scripts may compare the whole object.
    #[serde(skip_serializing_if = "is_zero")]
    kept_for_open_runs: u64,
    files: Vec<PathBuf>,
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

pub(super) async fn perform(operator: &Operator, asked: &Archive, screen: Screen) -> Result<(), Exit> {
    let before = operator.client().now().await?.minus(asked.ended_for);
    let count: u64 = operator.count(ended(asked, before)).await?.iter().map(|(_, count)| count).sum();
    let what =
        format!("archive up to {count} runs that ended before {before} to {}, and remove them", asked.to.display());
    let mut text = "Their keys can then start new runs. Runs with blobs or with an open review stay.".to_owned();
    text.push_str(" So do runs that an open run needs.");
    if let Some(every) = asked.every {
        text.push_str(&format!(" The command repeats this every {}.", humantime::format_duration(every)));
    }
    let action = OperatorAction::Archive { runs: Vec::new(), file: asked.to.to_string_lossy().into_owned() };
    let request = Request::new(operator, action, &asked.reason.why, what)
        .await?
        .confirmed(Confirm::Typed(count.to_string()), text);
    if !request.review(screen, Count { count })? {
        return Ok(());
    }
    if request.refusal().is_some() {
        // Audits the refusal and ends the command, before any file is written.
        request.apply(screen).await?;
    }
    let first = pass(operator, asked, before, screen).await;
    let Some(every) = asked.every else { return first };
    // A mistake in the command shows in the first pass. Later, a store or a disk that fails may come back.
    first?;
    loop {
        tokio::time::sleep(every).await;
        let next = async { pass(operator, asked, operator.client().now().await?.minus(asked.ended_for), screen).await };
        match next.await {
            Err(Exit::Failed(why)) => tell(&format!("saga: {why}; the next pass tries again")),
            ended => ended?,
        }
    }
}

fn ended(asked: &Archive, before: Timestamp) -> RunFilter {
    RunFilter {
        states: State::ALL.into_iter().filter(|state| state.is_terminal()).collect(),
        saga: asked.saga.clone(),
        tenant: asked.tenant.clone(),
        // It follows from the next one, and lets the store skip younger runs by an index.
        created_before: Some(before),
        still_since: Some(before),
        ..RunFilter::default()
    }
}

async fn pass(operator: &Operator, asked: &Archive, before: Timestamp, screen: Screen) -> Result<(), Exit> {
    let why = &asked.reason.why;
    let mut export = match operator.export(ended(asked, before), why).await? {
        Ok(export) => export,
        Err(answer) => return answered(screen, &answer),
    };
    archive_files::prepare(&asked.to)?;
    let (mut done, progress) = (Archived::default(), ProgressBar::new_spinner());
    while let Some((file, runs)) = write(&mut export, asked, operator.client().now().await?, &mut done).await? {
        for batch in runs.chunks(asked.batch.into()) {
            match operator.remove(batch.to_vec(), &file.to_string_lossy(), why).await? {
                Ok(removed) => done.archived += removed.len() as u64,
                Err(answer) => return answered(screen, &answer),
            }
            progress.set_message(format!("{} runs archived", done.archived));
            tokio::time::sleep(asked.pause).await;
        }
        done.files.push(file);
    }
    progress.finish_and_clear();
    screen.one(&done, || {
        let mut text =
            format!("runs archived: {}; files in {}: {}", done.archived, asked.to.display(), done.files.len());
        let codec = "may have blobs in payloads that this command cannot decode: see `--also-encoded`";
        for (count, what) in [
            (done.kept_for_blobs, "have blobs"),
            (done.kept_for_reviews, "have an open review"),
            (done.kept_for_codec, codec),
            (done.kept_for_open_runs, "an open run needs"),
        ] {
            if count > 0 {
                text.push_str(&format!("; kept {count} runs that {what}"));
            }
        }
        text
    })
}

/// Writes the next file, and returns it with its runs when it is durable. There is none when no run is left.
async fn write(
    export: &mut Export<'_>,
    asked: &Archive,
    now: Timestamp,
    done: &mut Archived,
) -> Result<Option<(PathBuf, Vec<RunId>)>, Exit> {
    // Each file can be read alone. A run that stays hands its definition on to the next one.
    export.describe_again();
    let (mut file, mut runs, mut definitions) = (None, Vec::new(), HashMap::new());
    while runs.len() < RUNS_IN_A_FILE
        && let batch = export.next(asked.batch.into()).await?
        && !batch.is_empty()
    {
        let removable = export.removable(&batch).await?;
        for mut run in batch {
            definitions.extend(run.machine.take().map(|machine| (run.row.definition.clone(), machine)));
            let has_blobs = export.has_blobs(&run).or(asked.also_encoded.then_some(false));
            if stays(&run, has_blobs, removable.contains(&run.row.run), done) {
                continue;
            }
            run.machine = definitions.remove(&run.row.definition);
            let file = match &mut file {
                Some(file) => file,
                none => none.insert(NewFile::create(&asked.to, now)?),
            };
            file.add(&run)?;
            runs.push(run.row.run);
        }
    }
    file.map(|file| Ok((file.finish()?, runs))).transpose()
}

fn stays(run: &ExportedRun, has_blobs: Option<bool>, is_removable: bool, done: &mut Archived) -> bool {
    let is_disputed = run.reviews.iter().any(|review| review.reason == Reason::Discrepancy && review.settled.is_none());
    match has_blobs {
        _ if is_disputed => done.kept_for_reviews += 1,
        Some(true) => done.kept_for_blobs += 1,
        None => done.kept_for_codec += 1,
        Some(false) if is_removable => return false,
        Some(false) => done.kept_for_open_runs += 1,
    }
    true
}
