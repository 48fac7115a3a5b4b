//! The generated forms in a real browser, with JavaScript turned off.

use super::terms::{self, apply};
use crate::chromium::{Browser, HEIGHT, browser};
use crate::shop::{TestShop, path, principal, shop};
use axum::http::request::Parts;
use saga_console::Console;
use saga_core::operator::Role;
use saga_core::store::{Page, RunFilter};
use saga_core::{Engine, RunId, RunOutcome};
use saga_faults::{FakeRemote, wait_until};
use saga_programs::skip_without;
use serde_json::json;
use tokio::net::TcpListener;

const START: &str = "/sagas/apply/1/start";

struct Fixture {
    shop: TestShop,
    engine: Engine<FakeRemote>,
    browser: Browser,
}

fn control(path: &str) -> String {
    format!("[name='value.{path}']")
}

impl Fixture {
    /// Sets a control's value. The keys that a date control takes depend on the browser's locale.
    async fn set(&self, path: &str, text: &str) {
        self.browser.run(&format!("document.querySelector({}).value = {}", json!(control(path)), json!(text))).await;
    }

    async fn property(&self, path: &str, name: &str) -> serde_json::Value {
        self.browser.run(&format!("return document.querySelector({})?.{name}", json!(control(path)))).await
    }

    /// Clicks a button, and waits for the next page.
    async fn press(&self, selector: &str) {
        self.browser.run("window.isOld = true").await;
        self.browser.click(selector).await;
        let is_loaded = "return !window.isOld && document.readyState == 'complete'";
        wait_until!(self.browser.run(is_loaded).await == true, seconds = 20, "{selector} loaded no page");
    }

    async fn submit(&self) {
        self.browser.run("document.querySelector('main form [name=why]').value = 'by phone'").await;
        self.press("main form button[type=submit]").await;
    }

    async fn runs(&self) -> Vec<RunId> {
        let runs = self.shop.operator("eve", Role::Viewer).runs(RunFilter::default(), Page::first(99)).await;
        runs.unwrap().into_iter().map(|status| status.run).collect()
    }

    /// Starts a run without the browser.
    async fn waiting_run(&self) -> RunId {
        let form = serde_json::from_str(r#"{"sum":"1","tags":[],"extra":{}}"#).unwrap();
        self.engine.start(apply(form)).await.unwrap().id()
    }

    async fn output(&self, run: RunId) -> String {
        let run = self.engine.run::<apply>(run).await.unwrap();
        wait_until!(run.status().await.unwrap().state.is_terminal(), seconds = 20, "{:?}", run.status().await);
        let RunOutcome::Completed(output) = run.outcome().await.unwrap() else { panic!("the run did not complete") };
        output
    }

    /// Completes the run whose page is open, and returns the values that it received.
    async fn received(&self) -> String {
        let address = self.browser.driver.current_url().await.unwrap();
        let page = self.browser.run("return document.body.innerText").await;
        let run = address.path().trim_start_matches("/runs/").parse().unwrap_or_else(|_| panic!("no run: {page}"));
        let identity = r#"{"born":"1980-01-31","fee":"1","code":"C-1"}"#;
        self.shop.operator("bert", Role::Operator).send(run, "Identity", identity, "seen").await.unwrap();
        self.output(run).await
    }

    async fn enter_identity(&self, fee: &str, code: &str) {
        for (path, text) in [("born", "1980-01-31"), ("fee", fee), ("code", code)] {
            self.set(path, text).await;
        }
        self.submit().await;
    }

    async fn wait_for_failure_on(&self, run: RunId) {
        let failed = "return document.querySelector('main').innerText.match(/refused\\s+the saga cannot read/) != null";
        wait_until!(
            {
                self.browser.open(&format!("/runs/{run}")).await;
                self.browser.run(failed).await == true
            },
            seconds = 10,
            "the run's page shows no failure"
        );
    }

    async fn look(&self, name: &str) {
        for (width, dark) in [(390, true), (1280, false)] {
            self.browser.set_viewport(width, HEIGHT, dark).await;
            self.browser.assert_usable(name).await;
            self.browser.take_screenshot(name, width, dark).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn forms_check_and_keep_what_an_operator_enters() {
    skip_without!(Chromium, NpmPackages);
    let shop = shop().await;
    let engine = terms::engine(shop.store.clone()).await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let browser = browser(format!("http://{}", listener.local_addr().unwrap())).await;
    let app = Console::new(shop.client.clone(), |_: &Parts| Some(principal("anna", Role::Operator))).router();
    tokio::spawn(async move { axum::serve(listener, app).await });
    browser.driver.cdp().send_raw("Emulation.setScriptExecutionDisabled", json!({"value": true})).await.unwrap();
    let fixture = Fixture { shop, engine, browser };
    an_unreadable_signal_is_shown_on_the_run(&fixture).await;
    a_failed_answer_keeps_its_input(&fixture).await;
    digits_stay_as_typed(&fixture).await;
    a_timestamp_has_a_zone_and_survives_an_error(&fixture).await;
    a_repeated_start_needs_confirmation(&fixture).await;
    a_new_tenant_needs_confirmation(&fixture).await;
    lists_are_rows_and_a_choice_can_be_unset(&fixture).await;
    fields_are_in_order_and_examples_fit_a_phone(&fixture).await;
    fixture.browser.driver.quit().await.unwrap();
}

async fn an_unreadable_signal_is_shown_on_the_run(fixture: &Fixture) {
    let run = fixture.waiting_run().await;
    fixture.browser.open(&format!("/runs/{run}/signal")).await;
    fixture.enter_identity("1", "wrong").await;
    fixture.wait_for_failure_on(run).await;
    fixture.look("unreadable-signal").await;
    fixture.browser.open(&format!("/runs/{run}/signal")).await;
    fixture.enter_identity("abc", "C-7").await;
    fixture.browser.wait_for_text("This must be a decimal number such as 12.50").await;
    fixture.enter_identity("1", "C-7").await;
    assert!(fixture.output(run).await.contains("C-7"));
}

async fn a_failed_answer_keeps_its_input(fixture: &Fixture) {
    let run = fixture.waiting_run().await;
    let review = path(&fixture.shop.open_review(run).await, "");
    fixture.browser.open(&review).await;
    assert_eq!(fixture.property("born", "type").await, "date");
    fixture.enter_identity("2.50", "wrong").await;
    fixture.wait_for_failure_on(run).await;
    fixture.browser.open(&review).await;
    assert_eq!(fixture.property("born", "value").await, "1980-01-31");
    fixture.look("failed-answer").await;
    fixture.set("code", "C-8").await;
    fixture.submit().await;
    assert!(fixture.output(run).await.contains("born: 1980-01-31, fee: 2.50"));
}

async fn digits_stay_as_typed(fixture: &Fixture) {
    fixture.browser.open(START).await;
    fixture.browser.write(&control("form.sum"), "1234567890123456.780").await;
    fixture.browser.write(&control("form.big"), "5").await;
    fixture.submit().await;
    assert!(fixture.received().await.contains("sum: 1234567890123456.780, big: Some(5)"));
}

async fn a_timestamp_has_a_zone_and_survives_an_error(fixture: &Fixture) {
    fixture.browser.open(START).await;
    fixture.set("form.sum", "2").await;
    fixture.browser.write(&control("form.id"), "abc").await;
    fixture.set("form.due", "2026-01-31T12:00").await;
    fixture.submit().await;
    fixture.browser.wait_for_text("This must be a UUID").await;
    fixture.set("form.id", "").await;
    fixture.set("form.due.#zone", "Europe/Berlin").await;
    fixture.submit().await;
    let received = fixture.received().await;
    assert!(received.contains("due: Some(2026-01-31T11:00:00Z)"), "{received}");
}

async fn a_repeated_start_needs_confirmation(fixture: &Fixture) {
    let before = fixture.runs().await.len();
    // A page that is loaded again has a new one-time key, as it does after Back without the browser's page cache.
    for _ in 0..2 {
        fixture.browser.open(START).await;
        fixture.set("form.sum", "9").await;
        fixture.submit().await;
    }
    assert_eq!(fixture.runs().await.len(), before + 1);
    fixture.browser.wait_for_text("You started a run with this input").await;
    fixture.look("repeated-start").await;
    fixture.browser.click("[name=confirmed]").await;
    fixture.submit().await;
    assert_eq!(fixture.runs().await.len(), before + 2);
}

async fn a_new_tenant_needs_confirmation(fixture: &Fixture) {
    let start = async |sum| {
        fixture.browser.open(START).await;
        fixture.set("form.sum", sum).await;
        fixture.browser.write("[name=tenant]", "acmee").await;
        fixture.submit().await;
    };
    let before = fixture.runs().await.len();
    start("10").await;
    fixture.browser.wait_for_text("The tenant acmee has no runs yet").await;
    assert_eq!(fixture.runs().await.len(), before);
    fixture.browser.click("[name=confirmed]").await;
    fixture.submit().await;
    start("11").await;
    assert_eq!(fixture.runs().await.len(), before + 2);
}

async fn lists_are_rows_and_a_choice_can_be_unset(fixture: &Fixture) {
    fixture.browser.open(START).await;
    fixture.browser.click(&format!("{}[value=De]", control("form.address.country"))).await;
    fixture.browser.click(&format!("{}[value='']", control("form.address.country"))).await;
    for (index, tag) in ["first", "second", "\n third "].into_iter().enumerate() {
        fixture.press("[name=add][value='form.tags']").await;
        fixture.browser.write(&control(&format!("form.tags.{index}")), tag).await;
    }
    fixture.press("[name=add][value='form.extra']").await;
    fixture.set("form.extra.0.key", "a").await;
    fixture.set("form.extra.0.value", "1").await;
    fixture.press("[name=remove][value='form.tags.1']").await;
    assert_eq!(fixture.browser.run("return document.querySelector('.wrong, .notice.bad')").await, json!(null));
    fixture.look("rows").await;
    // Enter submits the form, and does not press the first button of a list.
    fixture.browser.write("[name=why]", "by mail").await;
    fixture.browser.write(&control("form.sum"), "12\n").await;
    // The page of the run may be rendered before the run reaches its wait.
    fixture.browser.wait_for_text("Runs / apply v1").await;
    let received = fixture.received().await;
    assert!(received.contains(r#"address: None, tags: ["first", "\n third "], extra: {"a": 1}"#), "{received}");
}

async fn fields_are_in_order_and_examples_fit_a_phone(fixture: &Fixture) {
    fixture.browser.open("/sagas/quote/1/start").await;
    fixture.look("all-types").await;
    fixture.browser.set_viewport(390, HEIGHT, false).await;
    let cut_off = "return [...document.querySelectorAll('main [placeholder]')].filter((one) => {
        const pen = document.createElement('canvas').getContext('2d');
        pen.font = getComputedStyle(one).font;
        return one.checkVisibility() && pen.measureText(one.placeholder).width > one.clientWidth - 20;
    }).map((one) => one.placeholder)";
    assert_eq!(fixture.browser.run(cut_off).await, json!([]));
    let text = fixture.browser.run("return document.querySelector('#start').innerText").await;
    let positions = ["Numbers", "Sum", "Big", "Times", "Secs", "Nanos"].map(|label| text.as_str()?.find(label));
    assert!(positions[0].is_some() && positions.is_sorted(), "{text}");
}
