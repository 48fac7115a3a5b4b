//! Limits and `exclusive` hold across worker processes on a real store, even when a worker is killed while it holds
//! permits.
//!
//! A folder simulates the remote service, a bank. Each counter of the bank is a file, which a request locks while
//! it is served. The OS releases the locks of a killed process.

use crate::support::Server;
use saga_core::store::Store;
use saga_core::time::millis;
use saga_core::{Client, Engine, Limit, PlainFailure, RunOutcome, Saga, StepCx, saga, step};
use saga_crash::store::Address;
use saga_faults::kills::{WORKER_STORE, WorkerProcess, ended, retry_crash_loops, short_leases};
use saga_faults::{skip_unless, wait_until};
use std::fs::{self, File};
use std::io::Write;
use std::path::Path;
use std::sync::Arc;

const COUNTERS: u32 = 3;
const BANK: Limit = Limit::named("bank").max_concurrent(COUNTERS);

/// Locks a counter and appends the account and run to the bank's log, or `too many` if no counter is free.
#[step(read_only, idempotent, limit = BANK, timeout = "1m")]
pub async fn visit(cx: &StepCx, bank: &str, account: u32) -> Result<(), PlainFailure> {
    let bank = Path::new(bank);
    let mut counters = (0..COUNTERS).map(|number| File::create(bank.join(format!("counter-{number}"))).unwrap());
    let counter = counters.find(|counter| counter.try_lock().is_ok());
    let run = cx.key().split(':').next().unwrap();
    let line = if counter.is_some() { format!("{account} {run}\n") } else { "too many\n".to_owned() };
    File::options().create(true).append(true).open(bank.join("log")).unwrap().write_all(line.as_bytes()).unwrap();
    while bank.join("closed").exists() {
        tokio::time::sleep(millis(10)).await;
    }
    tokio::time::sleep(millis(20)).await;
    Ok(())
}

#[saga(version = 1, owner = "support", exclusive(account))]
pub async fn visit_twice(cx: &mut Saga, bank: String, account: u32) -> Result<(), PlainFailure> {
    visit(cx, &bank, account).await?;
    visit(cx, &bank, account).await?;
    Ok(())
}

async fn open(address: &str) -> Arc<dyn Store> {
    Address::new(address).open().await.unwrap()
}

#[tokio::test]
#[ignore = "the worker process of the other tests"]
async fn worker() {
    let Ok(address) = std::env::var(WORKER_STORE) else { return };
    let _engine =
        Engine::builder(open(&address).await, ()).saga::<visit_twice>().settings(short_leases()).start().await.unwrap();
    std::future::pending::<()>().await;
}

#[tokio::test]
async fn limits_hold_on_sqlite() {
    skip_unless!(Sqlite);
    let folder = tempfile::tempdir().unwrap();
    check_limits(folder.path().join("sagas.db").to_str().unwrap()).await;
}

#[tokio::test]
async fn limits_hold_on_postgres() {
    skip_unless!(Postgres);
    let server = Server::postgres();
    check_limits(&server.url()).await;
}

#[tokio::test]
async fn limits_hold_on_mysql() {
    skip_unless!(MySql);
    let server = Server::mysql();
    check_limits(&server.url()).await;
}

async fn check_limits(address: &str) {
    let (client, bank) = (Client::new(open(address).await), tempfile::tempdir().unwrap());
    let log = || fs::read_to_string(bank.path().join("log")).unwrap_or_default();
    let closed = bank.path().join("closed");
    fs::write(&closed, "").unwrap();
    let mut runs = Vec::new();
    for number in 0..40 {
        runs.push(client.start(visit_twice(bank.path().to_str().unwrap().to_owned(), number % 8)).await.unwrap());
    }
    tokio::spawn(retry_crash_loops(client.clone()));

    // The first worker holds all permits when it is killed.
    let first = WorkerProcess::start("limits::worker", address);
    wait_until!(log().lines().count() >= COUNTERS as usize);
    let _others = [WorkerProcess::start("limits::worker", address), WorkerProcess::start("limits::worker", address)];
    wait_until!(client.store().workers().await.unwrap().len() == 3);
    drop(first);
    fs::remove_file(closed).unwrap();
    for run in &runs {
        assert_eq!(ended(run).await, RunOutcome::Completed(()));
    }

    let log = log();
    assert!(!log.contains("too many"), "{log}");
    for account in 0..8 {
        let mut visitors: Vec<&str> = log.lines().filter(|line| line.starts_with(&format!("{account} "))).collect();
        visitors.dedup();
        assert_eq!(visitors.len(), 5, "each run must end before the next one starts: {visitors:#?}");
    }
}
