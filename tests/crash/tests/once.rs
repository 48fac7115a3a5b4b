//! `once` holds across worker processes on a real store, while workers are killed.
//!
//! A folder simulates a bank that deduplicates by idempotency key: each payment is a file named after its invoice and
//! its key. The bank does not know that an invoice must be paid only once.

use crate::support::Server;
use saga_core::decide::State;
use saga_core::store::{Page, Store};
use saga_core::time::millis;
use saga_core::{Client, Engine, Made, PlainFailure, Saga, StepCx, UndoCx, saga, step};
use saga_crash::store::Address;
use saga_faults::kills::{WORKER_STORE, WorkerProcess, retry_crash_loops, short_leases};
use saga_faults::{skip_unless, wait_until};
use std::collections::VecDeque;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

const RUNS_PER_INVOICE: usize = 50;

fn payment(bank: &str, invoice: usize, key: &str) -> PathBuf {
    Path::new(bank).join(format!("{invoice} {key}"))
}

#[step(compensable(undo = refund), idempotent(key), once(payment = invoice))]
pub async fn charge(cx: &StepCx, bank: &str, invoice: usize, is_declined: bool) -> Result<(), PlainFailure> {
    if is_declined {
        return Err(PlainFailure::refused("declined"));
    }
    fs::write(payment(bank, invoice, cx.key()), "").unwrap();
    tokio::time::sleep(millis(50)).await;
    Ok(())
}

pub async fn refund(cx: &UndoCx, bank: &str, invoice: usize, _: bool, _made: Made<'_, ()>) -> Result<(), PlainFailure> {
    drop(fs::remove_file(payment(bank, invoice, cx.effect_key())));
    Ok(())
}

#[saga(version = 1, owner = "billing")]
pub async fn pay(cx: &mut Saga, bank: String, invoice: usize, is_declined: bool) -> Result<(), PlainFailure> {
    charge(cx, &bank, invoice, is_declined).await?;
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
        Engine::builder(open(&address).await, ()).saga::<pay>().settings(short_leases()).start().await.unwrap();
    std::future::pending::<()>().await;
}

#[tokio::test]
async fn each_invoice_is_paid_once_on_sqlite() {
    skip_unless!(Sqlite);
    let folder = tempfile::tempdir().unwrap();
    check_payments(folder.path().join("sagas.db").to_str().unwrap()).await;
}

#[tokio::test]
async fn each_invoice_is_paid_once_on_postgres() {
    skip_unless!(Postgres);
    let server = Server::postgres();
    check_payments(&server.url()).await;
}

#[tokio::test]
async fn each_invoice_is_paid_once_on_mysql() {
    skip_unless!(MySql);
    let server = Server::mysql();
    check_payments(&server.url()).await;
}

async fn check_payments(address: &str) {
    let invoices = if std::env::var_os("SAGA_SHORT_TESTS").is_some() { 8 } else { 100 };
    let (client, bank) = (Client::new(open(address).await), tempfile::tempdir().unwrap());
    let paid = || {
        let names = fs::read_dir(bank.path()).unwrap().map(|file| file.unwrap().file_name().into_string().unwrap());
        let mut paid: Vec<usize> = names.map(|name| name.split(' ').next().unwrap().parse().unwrap()).collect();
        paid.sort_unstable();
        paid
    };
    tokio::spawn(retry_crash_loops(client.clone()));
    let start_worker = || WorkerProcess::start("once::worker", address);
    let (mut workers, mut runs) = (VecDeque::from([start_worker(), start_worker(), start_worker()]), Vec::new());

    for invoice in 0..invoices {
        let mut starts = tokio::task::JoinSet::new();
        for number in 0..RUNS_PER_INVOICE {
            // A declined card makes the claim change hands.
            let (client, start) =
                (client.clone(), pay(bank.path().to_str().unwrap().to_owned(), invoice, number % 10 == 0));
            starts.spawn(async move { client.start(start).await.unwrap().run() });
        }
        runs.extend(starts.join_all().await);
        if invoice % 4 == 3 {
            wait_until!(paid().len() > invoice - 3);
            workers.pop_front();
            workers.push_back(start_worker());
        }
    }

    let (store, mut completed) = (client.store(), 0);
    let state = async |run| store.run(run).await.unwrap().unwrap();
    for run in runs {
        wait_until!({
            let row = state(run).await;
            row.state.is_terminal()
                || row.state == State::Review && row.why.is_some_and(|why| why.contains("same `payment`"))
        });
        completed += usize::from(state(run).await.state == State::Completed);
    }
    assert_eq!(paid(), Vec::from_iter(0..invoices));
    assert_eq!(completed, invoices);
    assert_eq!(store.quarantined(Page::first(1)).await.unwrap().len(), 0);
}
