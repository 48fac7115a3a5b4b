//! `saga run journal --open` and `saga run import`: runs leave a store as lines of JSON, and come back for viewing.

use super::request::Request;
use super::{Count, dry_run};
use crate::archive_files;
use crate::arguments::{Arguments, Import, Journal};
use crate::connection::{operator, principal};
use crate::escape::inert_json;
use crate::exit::Exit;
use crate::screen::Screen;
use saga_core::operator::{OperatorAction, Right, open_states};
use saga_core::store::audit::AuditRecord;
use saga_core::store::{Change, ExportedRun, OperatorStore, RunFilter};
use saga_sqlite::{SqliteOptions, SqliteStore};
use serde::Serialize;
use std::io::IsTerminal;
use std::path::PathBuf;

/// So many runs are in memory at a time.
const TOGETHER: usize = 100;

/// An import writes a batch early when its entries reach this many bytes.
const LARGEST_BATCH: usize = 32 << 20;

pub(super) async fn open_runs(arguments: &Arguments, asked: &Journal, screen: Screen) -> Result<(), Exit> {
    let operator = operator(arguments, true).await?;
    let (saga, tenant) = (asked.saga.clone(), asked.tenant.clone());
    let filter = RunFilter { states: open_states(), saga, tenant, version: asked.version, ..RunFilter::default() };
    // With a typing mistake, a test would replay nothing and pass.
    if let Some(saga) = &asked.saga
        && !operator.definitions().await?.iter().any(|(row, _)| row.definition.saga == *saga)
        && operator.count(filter.clone()).await?.is_empty()
    {
        return Err(Exit::Refused(format!("no worker has registered this saga: `{saga}`; see `saga definition list`")));
    }
    let reason = asked.reason.as_deref().unwrap_or_default();
    if screen.dry_run {
        let count = operator.count(filter.clone()).await?.iter().map(|(_, count)| count).sum();
        let (action, what) = (
            OperatorAction::Export { filter: Box::new(filter) },
            format!("export {count} open runs, with no value masked"),
        );
        return Request::new(&operator, action, reason, what).await?.run_with(screen, Count { count }).await;
    }
    let mut export = match operator.export(filter, reason).await? {
        Ok(export) => export,
        Err(answer) => return Exit::of(&answer),
    };
    let (mut count, is_shown) = (0, std::io::stdout().is_terminal());
    while let runs = export.next(TOGETHER).await?
        && !runs.is_empty()
    {
        for run in &runs {
            let line = archive_files::line(run)?;
            // A file gets the entries byte for byte.
            screen.print(&if is_shown { inert_json(&line) } else { line })?;
        }
        count += runs.len();
    }
    eprintln!("exported {count} open runs. No value is masked: keep them as safe as the store");
    Ok(())
}

#[derive(Default, Serialize)]
struct Imported {
    imported: u64,
    already_there: u64,
}

pub(super) async fn import(arguments: &Arguments, asked: &Import, screen: Screen) -> Result<(), Exit> {
    let (files, into, who) = (archive_files::named(&asked.files)?, asked.into.display(), principal(arguments, true)?);
    // A file that is there may be a store of workers: its schema stays as it is.
    let is_there = std::fs::metadata(&asked.into).is_ok_and(|file| file.len() > 0);
    let options = SqliteOptions::file(&asked.into).readers(1);
    let there = is_there.then(|| options.clone().existing().open()).transpose()?;
    let mut refused = who.role.require(Right::Purge, "import runs").err().map(|refusal| refusal.to_string());
    if let (None, Some(store)) = (&refused, &there) {
        refused = store.import_refused().await?.map(|refused| format!("{into}: {refused}"));
    }
    if screen.dry_run {
        let mut count = 0;
        for file in &files {
            archive_files::read(file)?.try_for_each(|run| run.map(|_| count += 1))?;
        }
        let what = format!("read {count} runs into {into}, except those that it has");
        return dry_run(screen, refused, &what.into(), Count { count }, "");
    }
    let deed = |detail| AuditRecord {
        actor: who.actor,
        role: who.role.name().to_owned(),
        origin: who.origin,
        action: "import".to_owned(),
        run: None,
        review: None,
        saga: None,
        seen: None,
        why: String::new(),
        detail,
        batch: None,
    };
    if let Some(why) = refused {
        if let Some(store) = there {
            drop(store.act(Change::Refuse(why.clone()), deed(String::new())).await?);
        }
        return Err(Exit::Refused(format!("refused: {why}")));
    }
    let store = there.map_or_else(|| options.open(), Ok)?;
    let mut done = Imported::default();
    let read = read_into(&store, &files, &mut done).await;
    let words = format!("runs imported: {}; there already: {}", done.imported, done.already_there);
    drop(store.act(Change::Record, deed(format!("from {} files: {words}", files.len()))).await?);
    read.map_err(|end| match end {
        Exit::Usage(why) if done.imported > 0 => Exit::Partly(format!("{why}. Before that, {words}")),
        other => other,
    })?;
    screen.one(&done, || format!("{words}. See them with `saga --store {into} run list --all`"))
}

/// Stops at the first line that is no run, and has imported those before it.
async fn read_into(store: &SqliteStore, files: &[PathBuf], done: &mut Imported) -> Result<(), Exit> {
    for file in files {
        let mut lines = archive_files::read(file)?;
        loop {
            let mut runs: Vec<ExportedRun> = Vec::new();
            let (mut size, mut read) = (0, Ok(()));
            while runs.len() < TOGETHER
                && size < LARGEST_BATCH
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
            done.imported += new as u64;
            done.already_there += (count - new) as u64;
            read?;
            if count < TOGETHER && size < LARGEST_BATCH {
                break;
            }
        }
    }
    Ok(())
}
