//! A worker process that kills itself at the points given with `--die`. Otherwise it runs until SIGTERM. With
//! `--start`, it starts one run instead, and exits.

use saga_core::store::Store;
use saga_core::{Client, Engine, Settings};
use saga_crash::acknowledged::Recorder;
use saga_crash::commit_killer::CommitKiller;
use saga_crash::kill_points::KillPoints;
use saga_crash::ledger::Ledger;
use saga_crash::ledger_client::LedgerClient;
use saga_crash::sagas::{Plan, register, start_run};
use saga_crash::store::Address;
use saga_faults::intercept::{FallbackCommits, InterceptedStore};
use std::error::Error;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

struct Options {
    address: Address,
    ledger: PathBuf,
    /// The file in which to log the entries that a replicated store acknowledges.
    acknowledged: Option<PathBuf>,
    kill_points: KillPoints,
    /// Whether to use [`FallbackCommits`] instead of the commit path of the shipped stores.
    uses_fallback: bool,
    lease: Duration,
    grace: Duration,
    concurrency: usize,
    slow: Vec<(String, Duration)>,
    /// Steps whose undo does not reach the ledger.
    undo_down: Vec<String>,
    /// If set, the process starts a run of this class instead of running a worker.
    start_class: Option<String>,
}

fn options() -> Result<Options, Box<dyn Error>> {
    use lexopt::prelude::{Long, ValueExt};
    let (mut store, mut ledger, mut kill_points, mut slow) = (None, None, Vec::new(), Vec::new());
    let (mut undo_down, mut start_class, mut schema) = (Vec::new(), None, None);
    let (mut lease, mut grace, mut concurrency) = (400, 0, 16);
    let (mut acknowledged, mut replicated, mut uses_fallback) = (None, false, false);
    let mut parser = lexopt::Parser::from_env();
    while let Some(argument) = parser.next()? {
        match argument {
            Long("store") => store = Some(parser.value()?.string()?),
            Long("schema") => schema = Some(parser.value()?.string()?),
            Long("ledger") => ledger = Some(PathBuf::from(parser.value()?)),
            Long("acknowledged") => acknowledged = Some(PathBuf::from(parser.value()?)),
            Long("replicated") => replicated = true,
            Long("fallback-commits") => uses_fallback = true,
            Long("die") => kill_points.push(parser.value()?.parse()?),
            Long("lease") => lease = parser.value()?.parse()?,
            Long("undo-down") => undo_down.push(parser.value()?.string()?),
            Long("start") => start_class = Some(parser.value()?.string()?),
            Long("grace") => grace = parser.value()?.parse()?,
            Long("concurrency") => concurrency = parser.value()?.parse()?,
            Long("slow") => {
                let text = parser.value()?.string()?;
                let (step, millis) = text.split_once('=').ok_or("--slow takes STEP=MILLISECONDS")?;
                slow.push((step.to_owned(), Duration::from_millis(millis.parse()?)));
            }
            other => return Err(other.unexpected().into()),
        }
    }
    Ok(Options {
        address: Address { store: store.ok_or("--store is required: a file or a URL")?, schema, replicated },
        ledger: ledger.ok_or("--ledger FILE is required")?,
        acknowledged,
        kill_points: KillPoints::new(kill_points),
        uses_fallback,
        lease: Duration::from_millis(lease),
        grace: Duration::from_millis(grace),
        concurrency,
        slow,
        undo_down,
        start_class,
    })
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let options = options()?;
    let mut terminate = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::terminate())?;
    let mut inner = options.address.open().await?;
    if let Some(file) = &options.acknowledged {
        inner = Recorder::wrap(inner, file)?;
    }
    if options.uses_fallback {
        inner = Arc::new(InterceptedStore::new(inner, Arc::new(FallbackCommits)));
    }
    let store = Arc::new(InterceptedStore::new(inner, Arc::new(CommitKiller(options.kill_points.clone()))));
    assert_eq!(store.operations().is_none(), options.uses_fallback, "a wrapper has changed the commit path");
    if let Some(class) = options.start_class {
        start_run(&Client::new(store), &class, Plan { item: "item".to_owned(), refuse: false }).await?;
        return Ok(());
    }
    let client =
        LedgerClient::new(Ledger::open(&options.ledger)?, options.kill_points, options.slow, options.undo_down);
    let mut settings = Settings::default();
    settings.name = "crash".to_owned();
    settings.lease = options.lease;
    settings.renew = options.lease / 4;
    settings.poll = Duration::from_millis(100);
    if options.acknowledged.is_some() {
        // Use production intervals: faster polling would hide a slow recovery.
        (settings.renew, settings.poll) = (options.lease / 6, Settings::default().poll);
    }
    settings.concurrency = options.concurrency;
    let engine = register(Engine::builder(store, client)).settings(settings).start().await?;
    if let Some(log) = &options.acknowledged {
        std::fs::write(saga_crash::load::ready_file(log, std::process::id()), "")?;
    }
    terminate.recv().await;
    if engine.stop(options.grace).await {
        Ok(())
    } else {
        Err("the worker stopped without releasing all leases".into())
    }
}
