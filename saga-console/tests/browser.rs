//! The console in a browser, as people have it: somebody logs in, settles a question and sees what became of it; what they write is not lost
//! when the run moves on. With `SAGA_CONSOLE_PICTURES` set to a folder, the pictures of the book are taken into it.

#[path = "../../examples/approval/tests/chromium/launch.rs"]
mod launch;

use crate::scene;
use crate::scene::Scene;
use crate::shop::path;
use launch::{Launched, launch};
use saga_console::{People, Person, Served, fresh_token};
use saga_core::RunId;
use saga_core::journal::Decision;
use saga_core::operator::Role;
use saga_faults::wait_until;
use serde_json::{Value, json};
use std::path::PathBuf;
use std::time::Duration;
use thirtyfour::{By, WebDriver};
use tokio::net::TcpListener;

struct Browser {
    driver: WebDriver,
    _launched: Launched,
    console: String,
}

async fn browser(console: String) -> Browser {
    let (driver, launched) = launch().await;
    Browser { driver, _launched: launched, console }
}

impl Browser {
    async fn open(&self, path: &str) {
        self.driver.goto(format!("{}{path}", self.console)).await.unwrap();
    }

    async fn run(&self, script: &str) -> Value {
        self.driver.execute(script, Vec::new()).await.unwrap().json().clone()
    }

    async fn click(&self, selector: &str) {
        let Ok(found) = self.driver.find(By::Css(selector)).await else {
            panic!("no {selector} in: {}", self.run("return document.body.innerText").await);
        };
        found.click().await.unwrap();
    }

    async fn write(&self, selector: &str, text: &str) {
        self.driver
            .find(By::Css(selector))
            .await
            .unwrap_or_else(|_| panic!("no {selector}"))
            .send_keys(text)
            .await
            .unwrap();
    }

    /// Waits until the page has these words.
    async fn sees(&self, words: &str) {
        let script = format!("return document.body.innerText.includes({})", json!(words));
        let text = "return document.body.innerText";
        wait_until!(self.run(&script).await == true, seconds = 20, "no {words:?} in: {}", self.run(text).await);
    }

    async fn shows(&self, selector: &str) -> bool {
        self.run(&format!("return document.querySelector({}).checkVisibility()", json!(selector))).await == true
    }

    /// How large the window is, and whether it is dark around.
    async fn looks(&self, width: u32, height: u32, dark: bool) {
        let size = json!({"width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 500});
        self.driver.cdp().send_raw("Emulation.setDeviceMetricsOverride", size).await.unwrap();
        let scheme = if dark { "dark" } else { "light" };
        let media = json!({"features": [{"name": "prefers-color-scheme", "value": scheme}]});
        self.driver.cdp().send_raw("Emulation.setEmulatedMedia", media).await.unwrap();
    }

    /// What every page owes to people: it has a style, does not move sideways, and each field and button has a name.
    async fn is_usable(&self, path: &str) {
        let wide = self.run("return document.documentElement.scrollWidth - document.documentElement.clientWidth").await;
        assert_eq!(wide, 0, "{path} is wider than its window");
        assert_ne!(self.run("return getComputedStyle(document.body).marginTop").await, "8px", "{path} has no style");
        let nameless = self
            .run(
                "return [...document.querySelectorAll('input:not([type=hidden]), textarea, select, button, a')]
                    .filter((one) => !(one.labels?.length || one.getAttribute('aria-label') || one.innerText?.trim() || one.textContent.trim()))
                    .map((one) => one.outerHTML)",
            )
            .await;
        assert_eq!(nameless, json!([]), "{path}");
    }

    /// Takes a picture of the whole page, where pictures are wanted.
    async fn picture(&self, name: &str, width: u32, dark: bool) {
        let Some(folder) = std::env::var_os("SAGA_CONSOLE_PICTURES") else { return };
        let end =
            "return Math.ceil([...document.querySelectorAll('main > *')].at(-1).getBoundingClientRect().bottom + 24)";
        let height = self.run(end).await.as_u64().unwrap_or(900).clamp(200, 4_000);
        self.looks(width, u32::try_from(height).unwrap(), dark).await;
        self.driver.cdp().send_raw("Emulation.setScrollbarsHidden", json!({"hidden": true})).await.unwrap();
        self.run("scrollTo(0, 0)").await;
        std::fs::create_dir_all(&folder).unwrap();
        let name = format!("{name}-{width}-{}.png", if dark { "dark" } else { "light" });
        self.driver.screenshot(&PathBuf::from(folder).join(name)).await.unwrap();
        self.looks(width, HEIGHT, dark).await;
    }
}

/// The height of an ordinary window.
const HEIGHT: u32 = 860;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn somebody_logs_in_settles_a_question_and_sees_what_became_of_it() {
    let scene = scene::play().await;
    let person = |id: &str, name: &str, role| {
        let (token, digest) = fresh_token();
        (token, Person { token: digest, id: id.to_owned(), name: name.to_owned(), role, payloads: true })
    };
    let (token, anna) = person("anna", "Anna Berg", Role::Admin);
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let console = format!("http://{}", listener.local_addr().unwrap());
    let served = Served::new(scene.desk.clone(), People::new(vec![anna]).unwrap());
    tokio::spawn(served.serve(listener, std::future::pending()));
    let browser = browser(console).await;

    browser.looks(1280, HEIGHT, false).await;
    browser.open("/").await;
    browser.sees("Your token").await;
    browser.picture("login", 1280, false).await;
    browser.write("[name=token]", "not this one\n").await;
    browser.sees("This token is wrong").await;
    browser.write("[name=token]", &format!("{token}\n")).await;
    browser.sees("Decisions that wait for a person").await;

    let pages = [
        ("questions", "/questions".to_owned()),
        ("question", question(scene.asked)),
        ("proposal", question(scene.proposed)),
        ("runs", "/runs?state=all".to_owned()),
        ("run", format!("/runs/{}", scene.undone)),
        ("batch", "/batches/new?saga=reminder&do=cancel".to_owned()),
        ("batches", "/batches".to_owned()),
        ("sagas", "/sagas".to_owned()),
        ("saga", "/sagas/dinner/1".to_owned()),
        ("health", "/health".to_owned()),
        ("record", "/record".to_owned()),
        ("rights", "/rights".to_owned()),
        ("again", format!("/runs/{}/again", scene.undone)),
        ("answer", path(&scene.parties.asking, "")),
        ("discount", path(&scene.parties.discount, "")),
        ("discrepancy", path(&scene.parties.differing, "")),
        ("party", format!("/runs/{}", scene.parties.going_back.run)),
        ("signal", format!("/runs/{}/signal", scene.parties.asking.run)),
        ("back", format!("/runs/{}/back?to=0", scene.parties.going_back.run)),
        ("start", "/sagas/party/1/start".to_owned()),
        ("agreement", "/questions?agreement=yes".to_owned()),
        ("amounts", "/amounts".to_owned()),
        ("failures", "/failures?by=day".to_owned()),
        ("dates", "/runs?saga=party&from=2020-01-01T08:00&until=2999-01-01".to_owned()),
        ("search", "/search?text=Lind".to_owned()),
    ];
    // What is dark has the same size: it is looked at where pictures are taken.
    let colours: &[bool] = if std::env::var_os("SAGA_CONSOLE_PICTURES").is_some() { &[false, true] } else { &[false] };
    for (width, dark) in [1280, 390].into_iter().flat_map(|width| colours.iter().map(move |dark| (width, *dark))) {
        browser.looks(width, HEIGHT, dark).await;
        for (name, path) in &pages {
            browser.open(path).await;
            match *name {
                "question" => browser.click("#compensate > summary").await,
                "answer" => browser.click("[value=Accepted]").await,
                "failures" => browser.click("#numbers > summary").await,
                _ => {}
            }
            browser.is_usable(path).await;
            browser.picture(name, width, dark).await;
        }
    }
    browser.looks(1280, HEIGHT, false).await;

    // A link in a chat or a mail leads to its page, and not to another login.
    browser.driver.goto(format!("{}/login", browser.console.replace("127.0.0.1", "localhost"))).await.unwrap();
    browser.run(&format!("location.href = {}", json!(format!("{}/rights", browser.console)))).await;
    browser.sees("Logged in from").await;

    // What somebody writes stays where it is while the run moves on, and they are told that it did.
    browser.open(&question(scene.asked)).await;
    browser.write("form.note textarea", "I asked the bank").await;
    let bert = scene.operator("bert", Role::Operator);
    let escalated = Decision::Escalate { owner: "bank".to_owned() };
    assert!(bert.decide(scene.asked, 1, escalated, "", None).await.unwrap().is_accepted());
    browser.sees("This has changed since you began to write").await;
    assert_eq!(browser.run("return document.querySelector('form.note textarea').value").await, "I asked the bank");
    browser.click("form.note button").await;
    browser.sees("I asked the bank").await;

    // The same where the run stays as it is, and what waits for a second person does not.
    browser.open(&question(scene.proposed)).await;
    browser.write("form.note textarea", "I asked the bank").await;
    assert!(bert.withdraw(scene.proposed, 1, "").await.unwrap().is_accepted());
    browser.sees("This has changed since you began to write").await;

    // A note that is read from the right leaves the words around it in their order.
    let arabic = "\u{62a}\u{645} \u{627}\u{644}\u{627}\u{62a}\u{635}\u{627}\u{644}";
    assert!(bert.note(scene.asked, Some(1), arabic).await.unwrap().is_accepted());
    tokio::time::sleep(Duration::from_millis(1_100)).await;
    browser.open(&question(scene.asked)).await;
    browser.sees(arabic).await;
    let order = "const note = [...document.querySelectorAll('.deeds li')].at(-1);
        const [said, ago] = ['q', 'time'].map((name) => note.querySelector(name).getBoundingClientRect());
        return said.right <= ago.left && note.innerText";
    let order = browser.run(order).await;
    assert!(order.as_str().is_some_and(|note| note.contains(arabic)), "the time stands within the note: {order}");

    // From the list to the answer.
    browser.open("/questions").await;
    browser.run("document.body.dispatchEvent(new KeyboardEvent('keydown', { key: 'j', bubbles: true }))").await;
    assert_ne!(
        browser.run("return document.activeElement.getAttribute('href')").await,
        Value::Null,
        "j leads to a line"
    );
    browser.click(&format!("a[href='{}']", question(scene.asked))).await;
    browser.click("#retry > summary").await;
    browser.click("#retry button").await;
    browser.sees("Carried out: retry").await;
    browser.picture("settled", 1280, false).await;
    browser.click("#handed a").await;
    browser.sees("oldest first").await;
    let there = browser.run(&format!("return !!document.querySelector(\"a[href='{}']\")", question(scene.asked))).await;
    assert_eq!(there, false, "what is settled is gone from the list");

    // The same for many: looked at, typed, and followed to its end.
    browser.open("/runs?saga=reminder").await;
    browser.click(".bulk a").await;
    browser.run("document.querySelector('[name=do]').value = 'cancel'").await;
    browser.click(".filter button").await;
    browser.sees("cancel is possible for 6 runs").await;
    browser.write("[name=why]", "The texts have the wrong opening hours").await;
    browser.write("[name=confirm]", "cancel 6").await;
    browser.click(".sheet button").await;
    browser.sees("finished").await;
    browser.picture("progress", 1280, false).await;

    fills_in_forms(&browser, &scene).await;
    does_the_work_of_a_day(&browser, &scene).await;
    browser.driver.quit().await.unwrap();
}

/// Starts a party, pauses and resumes it, and answers for the kitchen; declines another one without the script; agrees to a way back.
async fn fills_in_forms(browser: &Browser, scene: &Scene) {
    browser.open("/sagas/party/1").await;
    browser.click("a.offer").await;
    browser.sees("Start a run of party").await;
    for (name, text) in
        [("value.customer", "Haddad"), ("value.cents", "9900"), ("key", "party-haddad"), ("why", "By telephone")]
    {
        browser.write(&format!("#start [name='{name}']"), text).await;
    }
    browser.click("#start button").await;
    browser.sees("Verdict: answer wanted").await;
    browser.click("#pause > summary").await;
    browser.write("#pause [name=why]", "They call back").await;
    browser.click("#pause button").await;
    browser.sees("is paused by anna").await;
    browser.click("#resume > summary").await;
    browser.click("#resume button").await;
    browser.sees("waits for the signal Verdict").await;

    browser.click("#questions .what a").await;
    browser.sees("Your answer").await;
    assert!(!browser.shows("[name='value.Accepted.cooks']").await, "the fields of an option wait until it is chosen");
    browser.click("[value=Accepted]").await;
    browser.write("[name='value.Accepted.cooks']", "three").await;
    browser.click("[name='value.Accepted.rents_ovens'][value=yes]").await;
    browser.write("#answer [name=why]", "The chef says so").await;
    browser.click("#answer button").await;
    browser.sees("This has to be a whole number").await;
    browser.picture("mistake", 1280, false).await;
    browser.run("document.querySelector('[aria-invalid]').value = ''").await;
    browser.write("[aria-invalid]", "3\n").await;
    browser.sees("The run has the answer.").await;
    browser.open("/runs/party-haddad").await;
    browser.sees(r#"{"Accepted":{"cooks":3,"rents_ovens":true,"remark":null}}"#).await;

    let scripts = async |off: bool| {
        browser.driver.cdp().send_raw("Emulation.setScriptExecutionDisabled", json!({"value": off})).await.unwrap()
    };
    scripts(true).await;
    browser.open(&format!("/runs/{}/signal", scene.parties.asking.run)).await;
    browser.click("[value=Declined]").await;
    browser.write("[name='value.Declined']", "closed in June").await;
    browser.write("[name=why]", "By mail").await;
    browser.click("#signal-Verdict button").await;
    browser.sees("send Verdict").await;
    scripts(false).await;
    browser.open("/runs/party-lind").await;
    browser.sees(r#"{"Declined":"closed in June"}"#).await;

    browser.open("/questions").await;
    browser.click("[name=agreement]").await;
    browser.sees("proposes to take").await;
    browser.click("#questions .notice a").await;
    browser.sees("2600.00 EUR").await;
    browser.write("#back [name=why]", "I have their mail").await;
    browser.write("#back [name=confirm]", "go back\n").await;
    browser.sees("undo 1: undone").await;
}

/// Local time, ticked runs, the list of keys, and paper.
async fn does_the_work_of_a_day(browser: &Browser, scene: &Scene) {
    browser.driver.cdp().send_raw("Emulation.setTimezoneOverride", json!({"timezoneId": "Asia/Tokyo"})).await.unwrap();
    let run = format!("/runs/{}", scene.undone);
    browser.open(&run).await;
    let started = scene.operator("eve", Role::Viewer).run(scene.undone, false).await.unwrap().status.created;
    browser.sees(&started.plus(Duration::from_secs(9 * 3_600)).to_string()[..19].replace('T', " ")).await;

    browser.open("/runs?saga=dinner").await;
    assert_eq!(browser.run("return document.querySelector('[name=zone]').value").await, "Asia/Tokyo");
    browser.write("body", "?").await;
    browser.sees("Tick the line").await;
    browser.picture("keys", 1280, false).await;
    browser.driver.action_chain().send_keys("?jxjx").perform().await.unwrap();
    // The list does not refresh under the ticks.
    browser.run("document.activeElement.blur(); return look()").await;
    browser.click(".bulk button").await;
    browser.sees("For the runs that you ticked: 2").await;

    browser.open(&run).await;
    assert!(browser.shows(".top").await && !browser.shows(".journal").await);
    browser.driver.cdp().send_raw("Emulation.setEmulatedMedia", json!({"media": "print"})).await.unwrap();
    assert!(!browser.shows(".top").await && !browser.shows("#doings").await && browser.shows(".journal").await);
    if let Some(folder) = std::env::var_os("SAGA_CONSOLE_PICTURES") {
        let paper = json!({"width": 760, "height": 2_200, "deviceScaleFactor": 1, "mobile": false});
        browser.driver.cdp().send_raw("Emulation.setDeviceMetricsOverride", paper).await.unwrap();
        for (name, path) in [("run", &*run), ("runs", "/runs")] {
            browser.open(path).await;
            browser.driver.screenshot(&PathBuf::from(&folder).join(format!("{name}-print.png"))).await.unwrap();
        }
    }
}

fn question(run: RunId) -> String {
    format!("/runs/{run}/questions/1")
}
