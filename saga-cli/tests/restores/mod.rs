//! An operator's work after a restore, in the command, the console and the API.

mod servers;

use crate::browser_company::open;
use crate::company::{ADMIN, Company};
use saga_core::decide::State;
use saga_core::operator::{OperatorAction, Refusal, Report, Reported};
use saga_core::store::{Page, ReviewFilter, Store};
use saga_core::time::{millis, seconds};
use saga_core::{Engine, RunId, Saga, Settings, Signal, StepCx, StepError, Timestamp, saga, signal, step};
use saga_faults::{FakeRemote, RemoteError, wait_until};
use saga_programs::skip_without;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::sync::Arc;

const PAGE: &str = include_str!("../../../book/src/on-call/after-a-restore.md");

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(ask = "support")]
enum Release {
    Now,
}

#[step(irreversible, idempotent(key), amount(value = cents, currency = "EUR"))]
async fn pay(cx: &StepCx<FakeRemote>, cents: u64) -> Result<u64, RemoteError> {
    let _ = cents;
    cx.env().act("pay", cx.key(), 1).await
}

#[saga(version = 1, owner = "finance")]
async fn invoice(cx: &mut Saga) -> Result<(), StepError<RemoteError>> {
    if signal::<Release>(cx).within(seconds(8)).await.is_some() {
        pay(cx, 100).await?;
    }
    Ok(())
}

#[step(irreversible, not_idempotent, unknown = review, timeout = "2s")]
async fn wire(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("wire", cx.key(), 1).await
}

#[saga(version = 1, owner = "finance")]
async fn wage(cx: &mut Saga) -> Result<(), StepError<RemoteError>> {
    wire(cx).await?;
    Ok(())
}

async fn worker(store: Arc<dyn Store>, bank: &FakeRemote) -> Engine<FakeRemote> {
    let mut settings = Settings::default();
    (settings.poll, settings.renew) = (millis(50), millis(200));
    Engine::builder(store, bank.clone()).settings(settings).saga::<invoice>().start().await.unwrap()
}

#[track_caller]
fn expect(company: &Company, user: &str, line: &str, status: u16, part: &str) -> String {
    let response = company.command(user, line);
    assert!(response.status == status && response.text.contains(part), "{line}: {} {}", response.status, response.text);
    response.text
}

/// Restores a backup with `count` waiting invoices. It lacks the payments of all but the first, and one whole run.
async fn restored(count: usize) -> (Company, Vec<RunId>) {
    let (old, mut runs) = (Company::open().await, Vec::new());
    let engine = worker(old.store.clone(), &old.bank).await;
    for number in 0..count {
        runs.push(engine.start(invoice()).key(format!("invoice-{number}")).await.unwrap());
        old.review(runs[number].id()).await;
    }
    saga_sqlite::backup(old.path("company.db"), old.path("backup.db")).unwrap();
    for run in runs[1..].iter().chain([&engine.start(invoice()).await.unwrap()]) {
        run.send(Release::Now).await.unwrap();
        let _ = run.outcome().await.unwrap();
    }
    assert!(engine.stop(seconds(5)).await && old.bank.made("pay") == count);
    let folder = tempfile::tempdir().unwrap();
    let restore = format!("--store {} store restore backup.db --yes", folder.path().join("company.db").display());
    expect(&old, ADMIN, &restore, 0, "a recovery has started");
    (Company::open_in(folder, old.bank.clone()).await, runs.iter().map(|run| run.id()).collect())
}

fn progress(company: &Company, user: &str) -> Value {
    company.command(user, "recovery show --output json").json()["recoveries"][0].take()
}

/// Returns the command with this part that `saga recovery show` suggests.
fn advice(company: &Company, part: &str) -> String {
    let shown = expect(company, ADMIN, "recovery show", 0, part);
    shown.split('`').filter_map(|text| text.strip_prefix("saga ")).find(|line| line.contains(part)).unwrap().to_owned()
}

async fn wait_for_reviews(company: &Company, count: u64) {
    let admin = company.operator(ADMIN);
    let reviews = async || json!(admin.recoveries().await.unwrap()[0].reviews);
    wait_until!(reviews().await == json!({ "restored_stop": count }), seconds = 40);
}

#[tokio::test(flavor = "multi_thread")]
async fn following_the_advice_after_a_restore_pays_each_invoice_once() {
    let (company, runs) = restored(7).await;
    let saga = |line: &str, status, part: &str| expect(&company, ADMIN, line, status, part);
    saga("store check", 4, "7 open runs, 7 waiting, 0 reviews");
    assert_eq!(saga(&advice(&company, "--state waiting"), 0, "Release").matches("invoice-").count(), 7);
    // One signal arrives after its timeout but before a worker, and the others after their reviews.
    tokio::time::sleep(seconds(8)).await;
    saga("run send invoice-6 --value Now --reason again --yes", 0, "");
    let engine = worker(company.store.clone(), &company.bank).await;
    wait_for_reviews(&company, 6).await;
    assert_eq!(saga(&advice(&company, "--state review"), 0, "").matches("invoice-").count(), 6);
    engine.find::<invoice>("invoice-1").await.unwrap().unwrap().send(Release::Now).await.unwrap();
    saga("run send invoice-2 --value Now --reason again --yes", 0, "");
    saga("run answer invoice-3 --value Now --reason again --yes", 0, "");
    for (run, route) in [(runs[4], "signals"), (runs[5], "answers")] {
        let line = format!(r#"POST /v1/runs/{run}/{route}/Release {{"value":"Now","reason":"again"}}"#);
        let response = company.call(ADMIN, &line).await;
        assert!(response.status < 300, "{response:?}");
    }
    wait_until!(company.store.ended(runs.clone()).await.unwrap().len() == 6, seconds = 40);

    let keys = &company.bank.keys("pay")[..7];
    let lines = String::from_iter(keys.iter().map(|key| format!("{key},1.00,EUR\n")));
    std::fs::write(company.path("bank.csv"), format!("key,amount,currency\n{lines}")).unwrap();
    let report = saga(&advice(&company, "reconcile").replace("FILE", "bank.csv").replace("STEP", "pay"), 4, &keys[6]);
    assert_eq!(report.matches("the key belongs to no run").count(), 1, "{report}");

    let finish = advice(&company, "finish");
    saga(&format!("{finish} --yes"), 3, &format!("oldest is run {} (review)", runs[0]));
    let finish = format!("{finish} --force");
    saga(&format!("{finish} --dry-run"), 0, "every signal, answer and cancel of the lost period was sent again");
    saga(&format!("{finish} --yes"), 0, "");
    saga("store check", 4, "1 open run, 0 waiting, 1 review");
    saga("batch start retry --reason outage --yes", 3, "(`restored_stop`) needs a fact about this run");
    assert!(!saga("recovery show", 0, "restored_stop").contains("batch"));
    // No batch is offered, but a script may still name the code.
    let batch = "batch start retry --code restored_stop --reason checked --dry-run";
    saga(batch, 0, "You confirm that no signal was lost");
    saga(batch, 0, "which may undo the run");
    saga(&batch.replace("--dry-run", "--yes"), 0, "1 of 1 accepted");
    wait_until!(company.command(ADMIN, "store check").status == 0, seconds = 40);
    assert_eq!((company.bank.made("pay"), company.bank.count("pay")), (7, 13));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_overview_shows_a_recovery_and_links_to_its_runs() {
    skip_without!(Chromium, NpmPackages);
    let (company, runs) = restored(2).await;
    let browser = open(&company, ADMIN).await;
    browser.open("/").await;
    browser.click(".recovery a[href*=waiting]").await;
    browser.wait_for_text("Apply an action to all matching runs").await;
    let _engine = worker(company.store.clone(), &company.bank).await;
    wait_for_reviews(&company, 2).await;
    browser.open("/").await;
    browser.wait_for_text("The store has lost commits").await;
    browser.check_page("recovery").await;
    assert!(!company.page(ADMIN, "GET /").await.text.contains("/batches/new"));
    browser.open(&format!("/runs/{}/reviews/1", runs[0])).await;
    browser.wait_for_text("the run: may have continued in the lost period").await;
    browser.wait_for_text("Checked: stop waiting").await;
    browser.check_page("recovery-review").await;
    browser.click("#choices a[href$=signal]").await;
    browser.wait_for_text("A signal that arrives early").await;
    browser.open(&format!("/runs/{}", runs[0])).await;
    browser.wait_for_text("may have lost progress").await;
    browser.check_page("recovery-run").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recovery_is_ticked_off_and_finished_in_the_browser() {
    skip_without!(Chromium, NpmPackages);
    let company = Company::open().await;
    let engine = Engine::builder(company.store.clone(), company.bank.clone()).saga::<wage>().start().await.unwrap();
    let _ = engine.start(wage()).key("march").await.unwrap().outcome().await.unwrap();
    expect(&company, ADMIN, "recovery start --since 2020-01-01 --reason r --yes", 0, "");
    let browser = open(&company, ADMIN).await;
    browser.open("/").await;
    browser.click(".recovery a.button").await;
    browser.wait_for_text("Do not repeat a start").await;
    browser.click(".checklist summary").await;
    browser.click("option[value=wage]").await;
    browser.write("[name=why]", "one run for each month").await;
    browser.click(".checklist button").await;
    browser.wait_for_text("wage is trusted").await;
    browser.check_page("recovery-checklist").await;

    browser.click("a[href$=finish]").await;
    browser.wait_for_text("march").await;
    browser.check_page("recovery-finish").await;
    for name in ["starts", "cancels", "signals", "compared"] {
        browser.click(&format!("[name={name}]")).await;
    }
    browser.write("[name=why]", "nothing was lost").await;
    browser.click("button.danger").await;
    browser.wait_for_text("Take a new backup").await;
    assert!(company.records("finish_recovery").await.pop().unwrap().deed.detail.ends_with("compared: 1"));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_console_finishes_only_a_recovery_that_a_person_has_seen_and_ticked_off() {
    let company = Company::open().await;
    let admin = company.operator(ADMIN);
    let start = async || {
        assert!(admin.start_recovery(company.client.now().await.unwrap(), "restored").await.unwrap().is_accepted());
        admin.recoveries().await.unwrap()[0].until
    };
    let finish = async |user: &str, until, ticks: &str| {
        company.page(user, &format!("POST /recovery/finish until={until}&why=r&{ticks}")).await
    };
    let all = "starts=yes&cancels=yes&signals=yes";
    let (first, second) = (start().await, start().await);
    assert!(finish(ADMIN, first, all).await.text.contains("the lost period has changed"));
    assert!(finish(ADMIN, second, "starts=yes").await.text.contains("tick off each statement"));
    assert_eq!(finish("anna/approver//", second, all).await.status, 403);
    assert_eq!(admin.recoveries().await.unwrap()[0].finished, None);
    assert_eq!(finish(ADMIN, second, all).await.status, 303);
    assert!(admin.recoveries().await.unwrap()[0].finished.is_some());
}

#[tokio::test(flavor = "multi_thread")]
async fn only_an_admin_of_the_whole_store_starts_and_finishes_a_recovery() {
    const SAM: &str = "sam/admin/acme/";
    let company = Company::open().await;
    company.asking("acme", "a", 1).await;
    company.asking("globex", "b", 1).await;
    let (start, finish) =
        ("recovery start --since 2020-01-01 --reason <globex> --yes", "recovery finish --reason r --yes");
    expect(&company, ADMIN, "recovery start --reason r --yes", 2, "--since");
    expect(&company, ADMIN, &start.replace("2020", "2999"), 3, "is in the future");
    expect(&company, ADMIN, finish, 3, "no recovery is open");
    expect(&company, ADMIN, "recovery dismiss --reason r --yes", 3, "has not changed");
    expect(&company, ADMIN, "recovery show", 0, "has had no recovery");
    expect(&company, ADMIN, start, 0, "run `saga recovery show`");
    expect(&company, ADMIN, "recovery trust odrer --reason r --yes", 3, "`odrer` has none");
    expect(&company, ADMIN, "recovery trust order --reason r --yes", 0, "");
    expect(&company, ADMIN, "recovery show", 0, "trusted            order");
    assert_eq!(progress(&company, SAM)["trusted_sagas"], serde_json::json!([]));
    for user in [SAM, "anna/approver//"] {
        for line in [start, finish, "recovery trust a --reason r --yes", "recovery dismiss --reason r --yes"] {
            expect(&company, user, line, 3, "manage recoveries");
        }
    }
    company.asking("acme", "later", 1).await;
    assert_eq!([SAM, ADMIN].map(|user| progress(&company, user)["open_runs"].take()), [1, 2]);
    assert!(company.page(ADMIN, "GET /").await.text.contains("&lt;globex&gt;"));
    let page = company.page(SAM, "GET /").await.text;
    assert!(page.contains("has lost commits") && !page.contains("globex"), "{page}");

    // A person cannot confirm a loss that they have not seen.
    let admin = company.operator(ADMIN);
    let plan = admin.plan(OperatorAction::FinishRecovery { force: true, compared: 0 }).await.unwrap();
    assert!(admin.start_recovery(company.client.now().await.unwrap(), "again").await.unwrap().is_accepted());
    assert!(matches!(admin.apply(&plan, "done").await.unwrap(), Err(Refusal::Stale(_))));
    // The runs have changed in the lost period, so the worker has to wake them first.
    wait_until!(company.command(ADMIN, finish).status == 0, seconds = 60);
    let record = company.records("finish_recovery").await.pop().unwrap();
    assert!(record.refused.is_none() && record.deed.detail.starts_with("from 2020-01-01"), "{record:?}");
    assert!(!company.page(ADMIN, "GET /").await.text.contains("has lost commits"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recovery_is_finished_only_with_the_number_of_its_unguarded_runs() {
    let company = Company::open().await;
    let saga = |line: &str, status, part: &str| expect(&company, ADMIN, line, status, part);
    let engine = Engine::builder(company.store.clone(), company.bank.clone()).saga::<wage>().start().await.unwrap();
    for tenant in ["acme", "globex"] {
        let _ = engine.start(wage()).tenant(tenant).key(format!("={tenant}")).await.unwrap().outcome().await.unwrap();
    }
    saga("recovery unguarded", 0, "no run is unguarded");
    saga("recovery start --since 2020-01-01 --reason r --yes", 0, "");
    let list = advice(&company, "unguarded");
    saga(&format!("{list} --output csv"), 0, "'=globex");
    assert!(!expect(&company, "sam/admin/acme/", &list, 0, "=acme").contains("globex"));
    saga("recovery finish --reason r --yes", 3, "`--compared 2`");
    saga("recovery finish --reason r --yes --compared 2", 0, "");
    assert!(company.records("finish_recovery").await.pop().unwrap().deed.detail.ends_with("compared: 2"));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_recovery_commands_of_the_runbook_work() {
    let company = Company::open().await;
    // The runbook trusts the saga `order`, which must have a run.
    company.asking("", "a", 1).await;
    for line in PAGE.lines().filter_map(|line| line.trim().strip_prefix("saga recovery ")) {
        let words = line.split_once('"').map_or(line.to_owned(), |(words, _)| format!("{words}r"));
        // The run has changed in the lost period, so the finish is refused until the worker has woken it.
        wait_until!(company.command(ADMIN, &format!("recovery {words} --yes")).status == 0, seconds = 60);
    }
    assert!(progress(&company, ADMIN)["finished"].is_string());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_lost_period_starts_at_the_newest_commit_of_a_backup_of_any_schema() {
    let company = Company::open().await;
    for (release, is_migrated) in [("3d57176", true), ("9da4cc6d", false)] {
        let (backup, store) = (company.path(&format!("{release}.backup")), company.path(release));
        std::fs::copy(format!("../tests/compat/{release}/stored/data/sqlite/sagas.sqlite"), &backup).unwrap();
        saga_sqlite::restore(backup, &store).unwrap();
        let shown = company.command(ADMIN, &format!("--store {release} recovery show"));
        assert_eq!(shown.status == 0, is_migrated, "{shown:?}");
        drop(saga_sqlite::SqliteStore::open(store).unwrap());
        expect(&company, ADMIN, &format!("--store {release} recovery show"), 0, ".backup was restored");
    }
    let run = company.asking("", "a", 1).await.run;
    let newest: Timestamp = company.store.run(run).await.unwrap().unwrap().updated;
    saga_sqlite::backup(company.path("company.db"), company.path("backup.db")).unwrap();
    saga_sqlite::restore(company.path("backup.db"), company.path("new.db")).unwrap();
    expect(&company, ADMIN, "--store new.db recovery show", 0, &format!("{newest} to "));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reported_effect_that_its_run_lacks_opens_one_review_and_stops_nothing() {
    let company = Company::open().await;
    let (run, webhook) = (company.asking("", "a", 1).await.run, company.operator("program/operator//"));
    // The run has another step, a wait, and no call with these numbers.
    let key = |call| format!("{run}:{call}:pay");
    let report = async |report| assert_eq!(webhook.report(report).await.unwrap(), Reported::UnknownKey);
    let applied = |call| report(Report::applied::<pay>(key(call), &1));
    tokio::join!(applied(0), applied(1), applied(2), applied(2), report(Report::not_applied::<pay>(key(3))));
    report(Report::applied::<pay>(key(2).to_uppercase(), &1)).await;
    let mut reviews = webhook.reviews(ReviewFilter::default(), Page::first(9)).await.unwrap();
    reviews.retain(|review| review.last.message.contains("`saga recovery start`"));
    let mut keys = Vec::from_iter(reviews.into_iter().filter_map(|review| review.last.reference));
    keys.sort();
    assert_eq!(keys, [0, 1, 2].map(key));
    assert_eq!(company.store.run(run).await.unwrap().unwrap().state, State::Waiting);
    assert!(webhook.recoveries().await.unwrap().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_preview_of_marking_a_doubted_step_says_that_it_is_sent() {
    let company = Company::open().await;
    let (admin, now) = (company.operator(ADMIN), company.client.now().await.unwrap());
    let run = saga_core::Client::new(company.store.clone()).start(wage()).key("w").await.unwrap().id();
    assert!(admin.start_recovery(now, "restored").await.unwrap().is_accepted());
    let _engine = Engine::builder(company.store.clone(), company.bank.clone()).saga::<wage>().start().await.unwrap();
    assert_eq!(company.review(run).await.last.code.as_deref(), Some("restored_step"));
    expect(&company, ADMIN, "review show w", 0, "The run sends the step now");
    expect(&company, ADMIN, "review resolve w --with not-applied --reason statement --yes", 0, "");
    wait_until!(company.bank.made("wire") == 1, seconds = 40);
}
