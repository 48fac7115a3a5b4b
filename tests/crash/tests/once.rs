//! `once` holds across worker processes on a real store, while workers are killed.
//!
//! A folder simulates a bank that deduplicates by idempotency key: each payment is a file named after its invoice and
//! its key. The bank does not know that an invoice must be paid only once.

use crate::support::Server;
use saga_core::decide::State;
use saga_core::journal::{Decision, QUARANTINE_REVIEW, Reason};
use saga_core::store::{Page, Store};
use saga_core::time::{millis, seconds};
use saga_core::{Client, Engine, PlainFailure, RunId, Saga, StepCx, StepOutput, UndoCx, saga, step};
use saga_crash::store::Address;
use saga_faults::kills::{WORKER_STORE, WorkerProcess, short_leases};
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

pub async fn refund(
    cx: &UndoCx,
    bank: &str,
    invoice: usize,
    _: bool,
    _made: StepOutput<'_, ()>,
) -> Result<(), PlainFailure> {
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
    // Hundreds of runs wake together. On a busy machine, a shorter lease expires although its worker is alive, and the
    // workers then only take runs from each other.
    let mut settings = short_leases();
    settings.lease = seconds(3);
    let _engine = Engine::builder(open(&address).await, ()).saga::<pay>().settings(settings).start().await.unwrap();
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
    let mut operator = Operator { client: client.clone(), open: Vec::new(), completed: 0 };
    let start_worker = || WorkerProcess::start("once::worker", address);
    let mut workers = VecDeque::from([start_worker(), start_worker(), start_worker()]);

    for invoice in 0..invoices {
        let mut starts = tokio::task::JoinSet::new();
        for number in 0..RUNS_PER_INVOICE {
            // A declined card makes the claim change hands.
            let (client, start) =
                (client.clone(), pay(bank.path().to_str().unwrap().to_owned(), invoice, number % 10 == 0));
            starts.spawn(async move { client.start(start).await.unwrap().id() });
        }
        operator.open.extend(starts.join_all().await);
        if invoice % 4 == 3 {
            operator.work_until(|_| paid().len() > invoice - 3).await;
            workers.pop_front();
            workers.push_back(start_worker());
        }
    }

    operator.work_until(<[RunId]>::is_empty).await;
    assert_eq!(paid(), Vec::from_iter(0..invoices));
    assert_eq!(operator.completed, invoices);
    assert_eq!(client.store().quarantined(Page::first(1)).await.unwrap().len(), 0);
}

/// Retries the reviews that the kills cause: crash loops, and conflicts with a holder that is in one.
struct Operator {
    client: Client,
    /// The runs that have neither ended nor found their invoice paid.
    open: Vec<RunId>,
    completed: usize,
}

impl Operator {
    async fn work_until(&mut self, is_done: impl Fn(&[RunId]) -> bool) {
        wait_until!(is_done(&self.open) || is_done(self.sweep().await), seconds = 120, "open: {:?}", self.open);
    }

    async fn sweep(&mut self) -> &[RunId] {
        // A read for each run would take a whole processor from the workers, whose leases are short.
        let rows = self.client.store().runs_by_id(self.open.clone()).await.unwrap();
        assert_eq!(rows.len(), self.open.len());
        self.open.clear();
        for row in rows {
            let run = row.run;
            self.completed += usize::from(row.state == State::Completed);
            let is_paid = row.why.is_some_and(|why| why.contains("holds the claim"));
            if row.state.is_terminal() || is_paid && row.quarantined.is_none() {
                continue;
            }
            self.open.push(run);
            let review = match &row.quarantined {
                Some(cause) => {
                    assert!(cause.contains("the worker was lost"), "{cause}");
                    Some(QUARANTINE_REVIEW)
                }
                None if row.state == State::Review => {
                    self.client.inspect(run).await.unwrap().open_review().map(|review| {
                        let is_conflict = review.last.code.as_deref() == Some("once_conflict");
                        assert!(is_conflict || review.reason == Reason::CrashLoop, "{review:?}");
                        review.number
                    })
                }
                None => None,
            };
            if let Some(review) = review {
                drop(self.client.decide(run, review, Decision::Retry, "anna", "kills").await);
            }
        }
        &self.open
    }
}
