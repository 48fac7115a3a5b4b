//! Follows the commands of the book's page "A provider is down", on five causes. The steps have the shop's names.

use super::assert_has;
use crate::company::{ADMIN, Company};
use saga_core::contract::{Class, Retry};
use saga_core::time::{hours, millis, seconds};
use saga_core::{Breaker, Engine, Failure, Saga, Settings, StepCx, StepError, UndoCx, saga, step};
use saga_faults::wait_until;
use serde::{Deserialize, Serialize};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

const PAGE: &str = include_str!("../../../book/src/on-call/a-provider-is-down.md");
const SLOW: Retry = Retry::doubling(hours(1), hours(1)).max_attempts(5);
const ONCE: Retry = SLOW.max_attempts(1);
const SCREENING: Breaker = Breaker::named("screening");

#[derive(Debug, Serialize, Deserialize, thiserror::Error)]
#[error("{self:?}")]
enum Fault {
    Busy,
    Unanswered,
    Fraud,
}

impl Failure for Fault {
    fn class(&self) -> Class {
        match self {
            Fault::Busy => Class::Transient,
            Fault::Unanswered => Class::Unknown,
            Fault::Fraud => Class::Refused,
        }
    }

    fn code(&self) -> Option<&str> {
        (self.class() != Class::Refused).then_some("http_503")
    }
}

#[derive(Default)]
struct Provider {
    is_back: AtomicBool,
    effects: Mutex<Vec<&'static str>>,
}

type Env = Arc<Provider>;

impl Provider {
    /// `down_at` is the request at which the outage meets the run.
    fn send(&self, request: &'static str, down_at: &str, fault: Fault) -> Result<(), Fault> {
        if request == down_at && !self.is_back.load(Ordering::SeqCst) {
            return Err(fault);
        }
        self.effects.lock().unwrap().push(request);
        Ok(())
    }
}

#[step(name = "payments.authorize", compensable(undo = void, retry = ONCE), idempotent, retry = SLOW)]
async fn authorize(cx: &StepCx<Env>, down_at: &str) -> Result<(), Fault> {
    cx.env().send("authorize", down_at, Fault::Busy)
}

async fn void(cx: &UndoCx<Env>, down_at: &str, _made: Option<&()>) -> Result<(), Fault> {
    cx.env().send("void", down_at, Fault::Busy)
}

#[step(read_only, idempotent, breaker = SCREENING)]
async fn screen(_cx: &StepCx<Env>, is_fraud: bool) -> Result<(), Fault> {
    if is_fraud { Err(Fault::Fraud) } else { Ok(()) }
}

#[step(name = "payments.capture", irreversible, idempotent, unknown = review)]
async fn capture(cx: &StepCx<Env>, down_at: &str) -> Result<(), Fault> {
    cx.env().send("capture", down_at, Fault::Unanswered)
}

#[step(name = "payments.refund", irreversible, idempotent, unknown = review)]
async fn refund(cx: &StepCx<Env>) -> Result<(), Fault> {
    cx.env().send("refund", "refund", Fault::Unanswered)
}

#[step(irreversible, not_idempotent, unknown = review, timeout = "2s")]
async fn transfer(cx: &StepCx<Env>) -> Result<(), Fault> {
    cx.env().send("transfer", "transfer", Fault::Unanswered)
}

/// The page calls it `order`, which is taken in the company's store.
#[saga(version = 1, owner = "shop")]
async fn purchase(cx: &mut Saga, down_at: String) -> Result<(), StepError<Fault>> {
    authorize(cx, &down_at).await?;
    screen(cx, down_at == "void").await?;
    if down_at == "refund" {
        refund(cx).await?;
    } else {
        capture(cx, &down_at).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "finance")]
async fn payout(cx: &mut Saga) -> Result<(), StepError<Fault>> {
    transfer(cx).await?;
    Ok(())
}

async fn worker(company: &Company, provider: Env) -> Engine<Env> {
    let mut settings = Settings::default();
    settings.poll = millis(200);
    Engine::builder(company.store.clone(), provider)
        .settings(settings)
        .saga::<purchase>()
        .saga::<payout>()
        .start()
        .await
        .unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_commands_of_the_runbook_settle_each_cause() {
    let (company, provider) = (Company::open().await, Env::default());
    let engine = worker(&company, provider.clone()).await;
    for down_at in ["authorize", "void", "capture", "refund"] {
        engine.start(purchase(down_at.to_owned())).await.unwrap();
    }
    engine.start(payout()).await.unwrap();
    let inline = |line: &str| {
        assert_has(PAGE, &format!("`saga {line}`"));
        company.command(ADMIN, line)
    };
    wait_until!(inline("run causes").text.matches("http_503").count() == 5, seconds = 60);
    assert_has(&inline("breaker list").text, "screening");
    // The settle window of `transfer`.
    tokio::time::sleep(seconds(2)).await;
    assert_eq!(inline("store check").status, 4);

    provider.is_back.store(true, Ordering::SeqCst);
    let page = PAGE.replace("--saga order", "--saga purchase");
    for line in page.lines().filter_map(|line| line.trim().strip_prefix("saga ")) {
        let (words, reason) = line.trim_end_matches('"').split_once(" \"").unwrap();
        for flag in ["--dry-run", "--yes"] {
            let run = || company.saga(ADMIN).args(words.split(' ')).args([reason, flag]).output().unwrap();
            let output = tokio::task::block_in_place(run);
            assert!(output.status.success(), "{line}: {output:?}");
        }
    }
    wait_until!(company.command(ADMIN, "run list").text.contains("no runs match"), seconds = 60);
    let batches = company.command(ADMIN, "batch list --output json").json();
    let first = company.command(ADMIN, &format!("batch show {}", batches[3]["batch"].as_str().unwrap()));
    assert_has(&first.text, "1 completed, 1 refused");
    assert_has(&inline("run causes").text, "no step is failing");
    assert_eq!(inline("store check").status, 0);
    let count = |request| provider.effects.lock().unwrap().iter().filter(|made| **made == request).count();
    assert_eq!(["authorize", "void", "capture", "refund", "transfer"].map(count), [4, 1, 2, 1, 1]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_reason_of_a_maintenance_window_needs_access_to_the_whole_store() {
    let company = Company::open().await;
    let _engine = worker(&company, Env::default()).await;
    assert_eq!(company.command(ADMIN, "breaker open screening --for 1h --reason <acme> --yes").status, 0);
    assert_has(&company.page(ADMIN, "GET /breakers").await.text, "&lt;acme&gt;");
    let page = company.page("sam/admin/globex/", "GET /breakers").await.text;
    assert!(page.contains("open for maintenance") && !page.contains("acme"), "{page}");
}
