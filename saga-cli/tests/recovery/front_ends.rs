//! The recovery in the command, the API and a real browser.

use super::*;
use crate::browser_company::open;
use crate::chromium::Browser;
use crate::company::{ADMIN, Company};
use saga_faults::{Act, wait_until};
use saga_programs::skip_without;

const ANNA: &str = "anna/operator//";

/// Starts payouts that end up in review, and deposits that end up in backoff. The bank works again afterwards.
async fn incident(payouts: &[u64], deposits: usize) -> (Company, Engine<FakeRemote>, Vec<RunId>) {
    let company = Company::open().await;
    let engine = start_worker(company.store.clone(), &company.bank).await;
    company.bank.script("transfer", &vec![Act::LoseRequest; payouts.len()]);
    company.bank.script("hold", &vec![Act::Busy; deposits]);
    let mut runs = start_payouts(&engine, payouts).await;
    for number in 0..deposits {
        runs.push(engine.start(deposit(1_000)).key(format!("deposit-{number}")).await.unwrap().id());
    }
    wait_until!(
        company.store.runs_by_id(runs.clone()).await.unwrap().iter().all(|row| row.error.is_some()),
        seconds = 60
    );
    // The settle window of `transfer`.
    tokio::time::sleep(Duration::from_secs(2)).await;
    (company, engine, runs)
}

#[tokio::test(flavor = "multi_thread")]
async fn the_command_settles_an_incident() {
    let (company, _engine, _) = incident(&[100, 200, 300_000], 3).await;
    let saga = |user: &str, line: &str, status: u16, parts: &[&str]| {
        let response = company.command(user, line);
        assert_eq!(response.status, status, "{line}: {}", response.text);
        parts.iter().for_each(|part| assert_has(&response.text, part));
        response.text
    };
    saga("vera/viewer//", "run retry deposit-0 --yes", 3, &["may not retry"]);
    saga(ANNA, "run retry deposit-0 --yes", 0, &[]);
    wait_until!(company.bank.made("hold") == 1);
    saga(ANNA, "batch start retry --reason back --yes", 3, &["skipped 2 runs: it is in backoff", "skipped 3 runs"]);
    saga(
        ANNA,
        "batch start retry --state retrying --reason back --dry-run",
        0,
        &["retry 2 runs", "20.00 USD", "  deposit-1\n"],
    );
    saga(ANNA, "batch start retry --state retrying --reason back --yes", 0, &["2 of 2 accepted"]);
    wait_until!(company.bank.made("hold") == 3);

    let marked = saga(ANNA, "batch start mark-and-restart --step transfer --reason r --yes", 4, &["restarted: 2 runs"]);
    let advice = Vec::from_iter(marked.split('`').filter_map(|part| part.strip_prefix("saga ")));
    saga("otto/operator//", &format!("{} --reason r --yes", advice[0]), 3, &["may not approve"]);
    saga(ADMIN, &format!("{} --reason r --yes", advice[0]), 0, &["1 of 1 accepted"]);
    wait_until!(!company.command(ANNA, "run list").text.contains("payout"));
    let show = format!("batch show {}", advice[0].rsplit(' ').next().unwrap());
    saga(ANNA, &show, 0, &["refused without a restart: 1 run.", advice[1]]);
    saga(ANNA, &format!("{} --reason r --yes", advice[1]), 0, &["skipped 2 runs: anna has restarted it already"]);
    saga(ANNA, "run restart payout-2 --reason r --yes", 3, &["already"]);
    wait_until!(company.bank.made("transfer") == 3);
    assert_eq!(saga(ANNA, "run list --all", 0, &[]).matches("refused (restarted)").count(), 3);
    saga(ANNA, &format!("{show} --runs"), 0, &["payout-2.restart"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_api_calls_restart_a_run_once_with_its_redacted_input() {
    let (company, _engine, runs) = incident(&[100], 1).await;
    let offers_restart = async || company.page(ANNA, &format!("GET /runs/{}", runs[0])).await.text.contains("/restart");
    assert!(!offers_restart().await);
    assert_eq!(company.call(ANNA, &format!("POST /v1/runs/{}/retry {{}}", runs[1])).await.status, 200);
    company.command(ANNA, "batch start mark-not-applied --reason r --yes");
    wait_until!(company.store.ended(runs.clone()).await.unwrap().len() == 2);
    assert!(offers_restart().await);
    let restart = async |key: &str| {
        company.call(ANNA, &format!(r#"POST /v1/runs/{}/restart {{"reason":"r","key":"{key}"}}"#, runs[0])).await
    };
    let mut responses = <[_; 3]>::from(tokio::join!(restart("a"), restart("b"), restart("c")));
    responses.sort_by_key(|response| response.status);
    assert_eq!(responses.each_ref().map(|response| response.status), [200, 409, 409], "{responses:?}");
    wait_until!(company.bank.made("transfer") == 1);
    assert_eq!(company.bank.notes(), vec![format!("{IBAN} 100"); 2]);
    let new = responses[0].json()["run"].as_str().unwrap().to_owned();
    assert_eq!(company.call(ANNA, "GET /v1/runs?key=payout-0").await.json()["runs"][0]["restarted_as"], new);
    assert_has(&company.page(ANNA, "GET /runs.csv?state=refused").await.text, &new);
    assert!(!company.page(ADMIN, &format!("GET /runs/{new}")).await.text.contains(IBAN));
}

#[tokio::test(flavor = "multi_thread")]
async fn each_front_end_takes_over_a_run_and_reports_only_a_real_stop() {
    let (company, engine, runs) = incident(&[], 4).await;
    let take_over = |user, key| company.command(user, &format!("run take-over {key} --reason cash --yes"));
    assert_eq!(take_over("vera/viewer//", "deposit-0").status, 3);
    let stopped = take_over(ANNA, "deposit-0");
    assert!(stopped.status == 0 && stopped.text.contains("stopped: review 1 is open"), "{stopped:?}");
    assert_has(&company.command(ANNA, "review show deposit-0").text, "cash");
    assert_eq!(company.records("take_over").await.last().unwrap().deed.run, Some(runs[0]));

    let call = async |run, wait| {
        let line = format!(r#"POST /v1/runs/{run}/take-over {{"reason":"cash","wait":{wait}}}"#);
        company.call(ANNA, &line).await.json()["result"].clone()
    };
    assert_eq!(call(runs[1], 30).await, "carried_out");

    engine.stop(Duration::from_secs(60)).await;
    assert_eq!(call(runs[2], 0).await, "accepted");
    let page = async || company.page(ANNA, &format!("GET /runs/{}", runs[3])).await.text;
    assert_has(&page().await, "/take-over");
    company.page(ANNA, &format!("POST /runs/{}/take-over why=cash", runs[3])).await;
    assert_has(&page().await, "has not stopped yet");

    let _engine = start_worker(company.store.clone(), &company.bank).await;
    wait_until!(company.store.runs_by_id(runs.clone()).await.unwrap().iter().all(|row| row.state == State::Review));
    assert!(!page().await.contains("take-over"));
    assert_has(&company.page(ANNA, &format!("GET /runs/{}/reviews/1", runs[3])).await.text, "cash");
}

async fn confirm(browser: &Browser, total: &str, confirmation: &str) {
    browser.wait_for_text(total).await;
    browser.check_page(&format!("preview-{}", confirmation.replace(' ', "-"))).await;
    browser.write("[name=why]", "The bank is back, and has none of these").await;
    browser.write("[name=confirm]", confirmation).await;
    browser.run("for (const rate of document.querySelectorAll('[name=rate]')) rate.value = '100'").await;
    browser.click("button.danger").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_console_settles_an_incident_with_one_batch_for_each_cause() {
    skip_without!(Chromium, NpmPackages);
    let (company, _engine, runs) = incident(&[&[300_000][..], &[20_000; 8]].concat(), 56).await;
    let browser = open(&company, ANNA).await;
    browser.open("/runs/deposit-0").await;
    browser.take_screenshot("retry-now", 1280, false).await;
    browser.click("#retry button").await;
    wait_until!(company.bank.made("hold") == 1);

    browser.open("/batches/new?do=retry").await;
    browser.wait_for_text("about transfer does not offer retry").await;
    confirm(&browser, "550.00 USD", "retry 55").await;
    browser.wait_for_text("Current states: 55 completed").await;
    browser.run("document.querySelector('[rel=next]').click()").await;
    browser.wait_for_text("Page 2").await;
    assert_eq!(browser.run("return document.querySelectorAll('#outcomes td.what a').length").await, 5);

    browser.open("/batches/new?step=transfer&do=mark-not-applied").await;
    browser.click("#and-restart").await;
    confirm(&browser, "Total to send again: 4600.00 EUR", "mark and restart 9").await;
    browser.wait_for_text("1 waiting for a decision, 8 completed").await;
    browser.check_page("batch-outcomes").await;

    browser.run(&format!("document.cookie = 'user={ADMIN}; path=/'; document.querySelector('#approve').click()")).await;
    confirm(&browser, "3000.00 EUR", "approve 1").await;
    browser.wait_for_text("Restart them").await;
    browser.open(&format!("/runs/{}/restart", runs[0])).await;
    browser.check_page("restart-stored").await;
    browser.write(".stored [name=why]", "The payout is still due").await;
    browser.click(".stored button").await;
    wait_until!(company.bank.made("transfer") == 9);
    browser.open("/runs?state=refused").await;
    browser.check_page("restarted-runs").await;
    assert_eq!(browser.run("return document.querySelector('#runs').innerText.match(/restarted/g).length").await, 9);
    browser.driver.quit().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_command_and_the_console_warn_of_a_note() {
    let (company, _engine, runs) = incident(&[], 2).await;
    let (anna, run) = (company.operator(ANNA), runs[0]);
    anna.perform(&OperatorAction::Note { run, review: None }, "paid by hand").await.unwrap().unwrap();
    let started = company.command(ANNA, "batch start retry --state retrying --reason r --yes");
    assert_eq!((started.status, started.text.matches("despite a note").count()), (0, 1), "{}", started.text);
    assert_has(&started.text, &format!("warning: run {run} or a related run has a note"));
    let batch = company.records("batch").await[0].deed.batch.unwrap();
    assert_has(&company.command(ANNA, &format!("batch show {batch} --runs")).text, "has a note");
    assert_has(&company.page(ANNA, &format!("GET /batches/{batch}")).await.text, "1 run despite a note");
    assert_eq!(company.records("note_warning").await[0].deed.run, Some(run));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_lists_show_the_missing_restart_of_a_killed_batch() {
    let (company, _engine, runs) = incident(&[100], 0).await;
    let anna = company.operator(ANNA);
    let seen = anna.preview_batch(BatchSelection::Runs(runs.clone()), BatchOperation::MarkAndRestart).await.unwrap();
    let (batch, marked) = (create(&anna, &seen).await, tokio::sync::Notify::new());
    tokio::select! {
        _ = anna.run_batch(batch, Duration::from_secs(600), |_| marked.notify_one()) => panic!("the batch has ended"),
        () = marked.notified() => {}
    }
    wait_until!(company.store.ended(runs.clone()).await.unwrap().len() == 1);
    let lists = async || [company.command(ANNA, "batch list"), company.page(ANNA, "GET /batches").await];
    assert_eq!(lists().await.map(|list| list.text.contains("1 not restarted")), [true; 2]);
    company.command(ANNA, &format!("batch start restart --batch {batch} --reason r --yes"));
    assert_eq!(lists().await.map(|list| list.text.contains("not restarted")), [false; 2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_overview_offers_to_approve_what_is_proposed() {
    let (company, _engine, runs) = incident(&[300_000; 2], 0).await;
    for (run, expected) in runs.iter().zip([[true, true], [false, true]]) {
        company.command(ANNA, &format!("batch start mark-not-applied --run {run} --reason r --yes"));
        let page = company.page(ADMIN, "GET /").await.text;
        assert_eq!(["do=mark-not-applied", "do=approve"].map(|link| page.contains(link)), expected, "{page}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn one_run_is_singular_in_text_and_unchanged_in_json() {
    let (company, _engine, _) = incident(&[], 1).await;
    let line = "batch start cancel --reason r --dry-run";
    assert_has(&company.command(ANNA, line).text, "This would cancel 1 run.");
    assert_has(&company.command(ANNA, &format!("{line} --output json")).text, "cancel 1 runs");
}
