//! An outage in the console, the command and the HTTP API.

use super::outage;
use crate::browser_company::{open, text};
use crate::company::{ADMIN, Company};
use saga_core::store::{ManualClock, Store};
use saga_core::time::minutes;
use saga_faults::wait_until;
use saga_programs::skip_without;
use saga_sqlite::SqliteOptions;
use serde_json::json;
use std::sync::Arc;

/// Returns a company whose outage began twelve minutes ago.
async fn in_an_outage() -> Company {
    let company = Company::open().await;
    let clock = ManualClock::at(company.store.now().await.unwrap().minus(minutes(12)));
    let store = Arc::new(SqliteOptions::file(company.path("company.db")).clock(clock).open().unwrap());
    // These workers would take the runs for orphans, because their clock is ahead.
    assert!(company.engine.stop(minutes(1)).await && company.press.stop(minutes(1)).await);
    for worker in outage::seed(store.clone(), store).await {
        assert!(worker.stop(minutes(1)).await);
    }
    company
}

#[tokio::test(flavor = "multi_thread")]
async fn the_command_lists_counts_and_reports_retrying_runs() {
    let company = in_an_outage().await;
    let json = |line: &str| company.command(ADMIN, &format!("{line} --output json")).json();
    let counts =
        json!([{"state": "running", "runs": 8, "retrying": 8}, {"state": "unwinding", "runs": 1, "retrying": 1}]);
    assert_eq!(json("run count --state retrying"), counts);
    assert_eq!(json("run count --state waiting"), json!([{"state": "waiting", "runs": 3}]));
    for (line, rows) in [
        ("run causes", 11),
        ("run causes --saga bundle", 2),
        ("run causes --tenant globex", 1),
        ("run list --state retrying --step authorize --code http_503", 4),
        ("run list --no-code", 1),
        ("run list --state refused --code declined", 1),
        ("review list --step authorize --code timeout", 1),
    ] {
        assert_eq!(json(line).as_array().unwrap().len(), rows, "{line}");
    }
    let list = company.command(ADMIN, "run list").text;
    for expected in ["running (retrying)", "acme/basket/dinner#0", "its child dinner is at quote: 503"] {
        assert!(list.contains(expected), "{expected}: {list}");
    }
    let batch = company.command(ADMIN, "batch start cancel --code http_503 --reason r --dry-run").text;
    assert!(batch.contains("5 runs") && !batch.contains("order-25031"), "{batch}");
    assert_eq!(company.command(ADMIN, "run list --code=").status, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn store_check_reports_a_retrying_run_and_succeeds() {
    let company = in_an_outage().await;
    // A run without a worker would fail the check.
    let _worker = outage::worker(company.store.clone()).await;
    let run_check = || company.command("sam/admin/globex/", "store check");
    wait_until!(run_check().status == 0, seconds = 20);
    let check = run_check();
    assert!(check.text.contains("failing: authorize in 1 run of dinner, for 12"), "{check:?}");
    assert_eq!(check.text.matches("failing: ").count(), 1, "{check:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_api_lists_and_counts_retrying_runs_under_their_released_state() {
    let company = in_an_outage().await;
    let get = async |user, path: &str| company.call(user, &format!("GET /v1/{path}")).await.json();
    for (list, filter, rows) in [
        ("runs", "state=retrying", 9),
        ("runs", "state=running", 8),
        ("runs", "code=http_503&step=quote", 1),
        ("runs", "code=", 1),
        ("runs", "code=declined", 0),
        ("runs", "code=declined&state=refused", 1),
        ("reviews", "step=authorize&code=timeout", 1),
        ("causes", "saga=bundle", 2),
    ] {
        assert_eq!(get(ADMIN, &format!("{list}?{filter}")).await[list].as_array().unwrap().len(), rows, "{filter}");
    }
    let run = &get(ADMIN, "runs?key=down-1").await["runs"][0];
    assert_eq!((&run["state"], &run["retrying"][0]["code"]), (&json!("running"), &json!("http_503")));
    assert_eq!(get(ADMIN, &format!("runs/{}", run["run"].as_str().unwrap())).await["retrying"], run["retrying"]);
    assert_eq!(get(ADMIN, "causes").await["retrying"], 9);
    let own = get("sam/viewer/globex/", "causes").await;
    assert_eq!((&own["retrying"], &own["causes"][0]["runs"]), (&json!(1), &json!(1)));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_page_leads_from_each_cause_to_its_runs_and_its_batch() {
    skip_without!(Chromium, NpmPackages);
    let company = in_an_outage().await;
    let browser = open(&company, ADMIN).await;
    browser.open("/").await;
    assert_eq!(text(&browser, ".figure b").await, "3|9|14|0");
    assert!(text(&browser, "#causes").await.contains(outage::AWKWARD));
    browser.check_page("overview").await;
    let rows = "return [...document.querySelectorAll('#causes tbody tr')].map((row) =>
        [row.querySelector('b').innerText, ...[...row.querySelectorAll('a')].map((link) => link.getAttribute('href'))])";
    let rows: Vec<[String; 4]> = serde_json::from_value(browser.run(rows).await).unwrap();
    assert_eq!(rows.len(), 11);
    for [count, first, runs, batch] in &rows {
        for link in [first, runs] {
            let page = company.page(ADMIN, &format!("GET {link}")).await.text;
            assert_eq!(&page.matches("<tr data-row").count().to_string(), count, "{link}");
        }
        assert!(batch.starts_with(&runs.replace("/runs", "/batches/new")), "{batch}");
    }
    browser.click("#causes a[href*='/reviews'][href*=http_502]").await;
    browser.wait_for_text("1 review").await;
    browser.check_page("reviews-of-cause").await;
    let batch = browser.run("return document.querySelector('.bulk a').getAttribute('href')").await;
    browser.open(&format!("{}&do=retry", batch.as_str().unwrap())).await;
    assert_eq!(text(&browser, "#included td.what").await, "gateway");

    browser.open("/runs").await;
    assert_eq!(text(&browser, ".counts b").await, "15|9|3|3|1|16");
    browser.wait_for_text("basket/dinner#0").await;
    browser.wait_for_text("its child dinner is at quote\n503").await;
    browser.check_page("retrying-runs").await;
    browser.open("/runs/acme%2Fdown-1").await;
    browser.wait_for_text("Next attempt").await;
    browser.open("/failures").await;
    browser.wait_for_text("13 of 16 runs failed").await;
    browser.open("/health").await;
    browser.wait_for_text("Steps that keep failing").await;
    browser.check_page("failing-health").await;

    let own = company.page("sam/viewer/globex/", "GET /").await.text;
    assert!(own.contains(" ago: 1 retrying"), "{own}");
    assert!(own.contains("10.00 EUR") && !own.contains("transfer") && !own.contains("/batches/new"), "{own}");
    assert_eq!(company.page(ADMIN, "GET /runs?code=a&no_code=yes").await.status, 400);
    let of_owner = company.page(ADMIN, "GET /?owner=finance").await.text;
    assert!(of_owner.contains("<b>1</b> review") && !of_owner.contains("all matching"), "{of_owner}");
}
