//! `saga run journal --open` and `saga run import`: exports runs as JSON lines, and imports them for viewing.

use super::request::Request;
use super::{dry_run, maintenance_refusal};
use crate::archive_files;
use crate::arguments::{Arguments, Import, Journal};
use crate::connection::{operator, principal, reject_url};
use crate::escape::escape_json;
use crate::exit::Exit;
use crate::screen::Screen;
use saga_core::operator::{OperatorAction, open_states};
use saga_core::store::audit::AuditRecord;
use saga_core::store::{Change, ExportedRun, OperatorStore, RunFilter};
use saga_operator::text::counted;
use saga_sqlite::{SqliteOptions, SqliteStore};
use serde::Serialize;
use serde_json::json;
use std::io::IsTerminal;
use std::path::PathBuf;

/// The maximum number of runs in memory at a time.
const BATCH_RUNS: usize = 100;

/// The size in bytes at which an import writes its batch, even if the batch has fewer than [`BATCH_RUNS`] runs.
const BATCH_BYTES: usize = 32 << 20;

pub(super) async fn export_open_runs(arguments: &Arguments, args: &Journal, screen: Screen) -> Result<(), Exit> {
    let operator = operator(arguments, true).await?;
    let saga = args.saga.clone();
    let tenant = args.tenant.clone();
    let filter = RunFilter { states: open_states(), saga, tenant, version: args.version, ..RunFilter::default() };
    // Reject a misspelled saga name: otherwise a replay test would pass with an empty export.
    if let Some(saga) = &args.saga
        && !operator.definitions().await?.iter().any(|(row, _)| row.definition.saga == *saga)
        && operator.count(filter.clone()).await?.is_empty()
    {
        return Err(Exit::Refused(format!("no worker has registered this saga: `{saga}`; see `saga definition list`")));
    }
    let reason = args.reason.as_deref().unwrap_or_default();
    if screen.dry_run {
        let count = operator.total(filter.clone()).await?;
        let action = OperatorAction::Export { filter: Box::new(filter) };
        let intent = super::Intent::counting("export", count, "open run", ", with no value masked");
        let request = Request::new(&operator, action, reason, intent).await?;
        return request.run_with(screen, json!({ "count": count })).await;
    }
    let mut export = match operator.export(filter, reason).await? {
        Ok(export) => export,
        Err(answer) => return Exit::check_answer(&answer),
    };
    let mut count = 0;
    let is_terminal = std::io::stdout().is_terminal();
    while let runs = export.next(BATCH_RUNS).await?
        && !runs.is_empty()
    {
        for run in &runs {
            let line = archive_files::line(run)?;
            // Escape only for a terminal, so that a file gets the entries byte for byte.
            screen.print(&if is_terminal { escape_json(&line) } else { line })?;
        }
        count += runs.len();
    }
    eprintln!(
        "exported {}. Nothing is masked, so protect the output as you protect the store",
        counted(count, "open run")
    );
    Ok(())
}

#[derive(Default, Serialize)]
struct Imported {
    imported: u64,
    already_there: u64,
}

pub(super) async fn import(arguments: &Arguments, args: &Import, screen: Screen) -> Result<(), Exit> {
    reject_url(&args.into, "`--into`")?;
    args.files.iter().try_for_each(|file| reject_url(file, "an archive"))?;
    let files = archive_files::expand_paths(&args.files)?;
    let into = args.into.display();
    let principal = principal(arguments, true)?;
    // An existing file may be a live store, so its schema must not be migrated.
    let exists = std::fs::metadata(&args.into).is_ok_and(|file| file.len() > 0);
    let options = SqliteOptions::file(&args.into).readers(1);
    let existing = if exists { Some(options.clone().existing().open()?) } else { None };
    let mut refused = maintenance_refusal(arguments, "import runs");
    if refused.is_none()
        && let Some(store) = &existing
    {
        refused = store.import_refused().await?.map(|refused| format!("{into}: {refused}"));
    }
    if screen.dry_run {
        let mut count = 0;
        for file in &files {
            archive_files::read(file)?.try_for_each(|run| run.map(|_| count += 1))?;
        }
        let intent = super::Intent::counting("read", count, "run", &format!(" into {into}, except those that it has"));
        return dry_run(screen, refused, &intent, json!({ "count": count }), "");
    }
    let audit_record = |detail| AuditRecord { detail, ..principal.audit_record("import", None, "") };
    if let Some(refusal) = refused {
        if let Some(store) = existing {
            drop(store.act(Change::Refuse(refusal.clone()), audit_record(String::new())).await?);
        }
        return Err(Exit::Refused(format!("refused: {refusal}")));
    }
    if !exists {
        // The store will contain the archives' unmasked secrets. SQLite gives its other files the same permissions.
        archive_files::create_private(&args.into)?;
    }
    let store = existing.map_or_else(|| options.open(), Ok)?;
    let mut totals = Imported::default();
    let read = read_into(&store, &files, &mut totals).await;
    let summary = format!("runs imported: {}; there already: {}", totals.imported, totals.already_there);
    drop(store.act(Change::Record, audit_record(format!("from {} files: {summary}", files.len()))).await?);
    read.map_err(|exit| match exit {
        Exit::Usage(error) if totals.imported > 0 => Exit::Partial(format!("{error}. Before that, {summary}")),
        other => other,
    })?;
    screen.one(&totals, || format!("{summary}. List them with `saga --store {into} run list --all`"))
}

/// Imports the files. Stops at the first invalid line, after importing the runs before it.
async fn read_into(store: &SqliteStore, files: &[PathBuf], totals: &mut Imported) -> Result<(), Exit> {
    for file in files {
        let mut lines = archive_files::read(file)?;
        loop {
            let mut runs: Vec<ExportedRun> = Vec::new();
            let mut size = 0;
            let mut read = Ok(());
            while runs.len() < BATCH_RUNS
                && size < BATCH_BYTES
                && let Some(run) = lines.next()
            {
                match run {
                    Ok(run) => {
                        let bodies =
                            run.journal.iter().map(|entry| &entry.body).chain(run.unread.iter().map(|item| &item.body));
                        size += bodies.map(Vec::len).sum::<usize>();
                        runs.push(run);
                    }
                    Err(error) => {
                        read = Err(error);
                        break;
                    }
                }
            }
            let count = runs.len();
            let new =
                store.import(runs).await?.map_err(|refused| Exit::Refused(format!("{}: {refused}", file.display())))?;
            totals.imported += new as u64;
            totals.already_there += (count - new) as u64;
            read?;
            if count < BATCH_RUNS && size < BATCH_BYTES {
                break;
            }
        }
    }
    Ok(())
}
