//! End-to-end test of the console in a real browser.

use crate::chromium::{Browser, HEIGHT, browser};
use crate::scene;
use crate::scene::Scene;
use crate::shop::path;
use saga_console::{ConsoleServer, Person, Users, fresh_token};
use saga_core::RunId;
use saga_core::journal::Decision;
use saga_core::operator::Role;
use saga_programs::skip_without;
use serde_json::{Value, json};
use std::path::PathBuf;
use std::time::Duration;
use tokio::net::TcpListener;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_operator_can_use_every_page_in_a_browser() {
    skip_without!(Chromium, NpmPackages);
    let scene = scene::seed().await;
    let person = |id: &str, name: &str, role| {
        let (token, digest) = fresh_token();
        (token, Person { token: digest, id: id.to_owned(), name: name.to_owned(), role, payloads: true })
    };
    let (token, anna) = person("anna", "Anna Berg", Role::Admin);
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let console = format!("http://{}", listener.local_addr().unwrap());
    let served = ConsoleServer::new(scene.client.clone(), Users::new(vec![anna]).unwrap());
    tokio::spawn(served.serve(listener, std::future::pending()));
    let browser = browser(console).await;

    browser.set_viewport(1280, HEIGHT, false).await;
    browser.open("/").await;
    browser.wait_for_text("Your token").await;
    browser.take_screenshot("login", 1280, false).await;
    browser.write("[name=token]", "not this one\n").await;
    browser.wait_for_text("This token is not valid").await;
    browser.write("[name=token]", &format!("{token}\n")).await;
    browser.wait_for_text("Decisions that wait for a person").await;

    let pages = [
        ("reviews", "/reviews".to_owned()),
        ("review", review_path(scene.in_review)),
        ("proposal", review_path(scene.proposed)),
        ("runs", "/runs?state=all".to_owned()),
        ("run", format!("/runs/{}", scene.undone)),
        ("batch", "/batches/new?saga=reminder&do=cancel".to_owned()),
        ("batches", "/batches".to_owned()),
        ("sagas", "/sagas".to_owned()),
        ("saga", "/sagas/dinner/1".to_owned()),
        ("health", "/health".to_owned()),
        ("record", "/audit".to_owned()),
        ("runbooks", "/runbooks".to_owned()),
        ("rights", "/rights".to_owned()),
        ("restart", format!("/runs/{}/restart", scene.undone)),
        ("answer", path(&scene.parties.asking, "")),
        ("discount", path(&scene.parties.discount, "")),
        ("discrepancy", path(&scene.parties.differing, "")),
        ("party", format!("/runs/{}", scene.parties.rewinding.run)),
        ("signal", format!("/runs/{}/signal", scene.parties.asking.run)),
        ("rewind", format!("/runs/{}/rewind?to=0", scene.parties.rewinding.run)),
        ("start", "/sagas/party/1/start".to_owned()),
        ("approvals", "/reviews?agreement=yes".to_owned()),
        ("amounts", "/amounts".to_owned()),
        ("failures", "/failures?by=day".to_owned()),
        ("dates", "/runs?saga=party&from=2020-01-01T08:00&until=2999-01-01".to_owned()),
        ("search", "/search?text=Lind".to_owned()),
    ];
    let is_short = std::env::var_os("SAGA_SHORT_TESTS").is_some();
    for (width, dark) in [(1280, false), (390, true)] {
        browser.set_viewport(width, HEIGHT, dark).await;
        for (index, (name, path)) in pages.iter().enumerate() {
            // A short test opens each page in only one of the two layouts.
            if is_short && index % 2 != usize::from(dark) {
                continue;
            }
            browser.open(path).await;
            match *name {
                "review" => browser.click("#compensate > summary").await,
                "answer" => browser.click("[value=Accepted]").await,
                "failures" => browser.click("#numbers > summary").await,
                _ => {}
            }
            browser.assert_usable(path).await;
            browser.assert_accessible(path).await;
            browser.take_screenshot(name, width, dark).await;
        }
    }
    browser.set_viewport(1280, HEIGHT, false).await;

    // A link from another site opens its page without a second login.
    browser.driver.goto(format!("{}/login", browser.console.replace("127.0.0.1", "localhost"))).await.unwrap();
    browser.run(&format!("location.href = {}", json!(format!("{}/rights", browser.console)))).await;
    browser.wait_for_text("Logged in from").await;

    // A draft survives a change to the run, and the user is warned.
    browser.open(&review_path(scene.in_review)).await;
    browser.write("form.note textarea", "I asked the bank").await;
    let bert = scene.operator("bert", Role::Operator);
    let escalated = Decision::Escalate { owner: "bank".to_owned() };
    assert!(bert.decide(scene.in_review, 1, escalated, "", None).await.unwrap().is_accepted());
    browser.wait_for_text("This page has changed since you started typing").await;
    assert_eq!(browser.run("return document.querySelector('form.note textarea').value").await, "I asked the bank");
    browser.click("form.note button").await;
    browser.wait_for_text("I asked the bank").await;

    // The draft also survives, with a warning, if only the proposal changes.
    browser.open(&review_path(scene.proposed)).await;
    browser.write("form.note textarea", "I asked the bank").await;
    assert!(bert.withdraw(scene.proposed, 1, "").await.unwrap().is_accepted());
    browser.wait_for_text("This page has changed since you started typing").await;

    // A right-to-left note does not reorder the text around it.
    let arabic = "\u{62a}\u{645} \u{627}\u{644}\u{627}\u{62a}\u{635}\u{627}\u{644}";
    assert!(bert.note(scene.in_review, Some(1), arabic).await.unwrap().is_accepted());
    tokio::time::sleep(Duration::from_millis(1_100)).await;
    browser.open(&review_path(scene.in_review)).await;
    browser.wait_for_text(arabic).await;
    let order = "const note = [...document.querySelectorAll('.audit-records li')].at(-1);
        const [said, ago] = ['q', 'time'].map((name) => note.querySelector(name).getBoundingClientRect());
        return said.right <= ago.left && note.innerText";
    let order = browser.run(order).await;
    assert!(order.as_str().is_some_and(|note| note.contains(arabic)), "the age must follow the note: {order}");

    // Navigate from the list to a review, and decide it.
    browser.open("/reviews").await;
    browser.run("document.body.dispatchEvent(new KeyboardEvent('keydown', { key: 'j', bubbles: true }))").await;
    assert_ne!(
        browser.run("return document.activeElement.getAttribute('href')").await,
        Value::Null,
        "j must focus a row"
    );
    browser.click(&format!("a[href='{}']", review_path(scene.in_review))).await;
    browser.click("#retry > summary").await;
    browser.click("#retry button").await;
    browser.wait_for_text("Carried out: retry").await;
    browser.take_screenshot("settled", 1280, false).await;
    browser.click("#decision-status a").await;
    browser.wait_for_text("oldest first").await;
    let is_listed =
        browser.run(&format!("return !!document.querySelector(\"a[href='{}']\")", review_path(scene.in_review))).await;
    assert_eq!(is_listed, false, "a settled review must leave the list");

    // Preview a batch, confirm it, and follow it to the end.
    browser.open("/runs?saga=reminder").await;
    browser.click(".bulk a").await;
    browser.run("document.querySelector('[name=do]').value = 'cancel'").await;
    browser.click(".filter button").await;
    browser.wait_for_text("cancel is possible for 6 runs").await;
    browser.write("[name=why]", "The texts have the wrong opening hours").await;
    browser.write("[name=confirm]", "cancel 6").await;
    browser.click(".sheet button").await;
    browser.wait_for_text("finished").await;
    browser.take_screenshot("progress", 1280, false).await;

    check_forms(&browser, &scene).await;
    check_times_selection_and_printing(&browser, &scene).await;
    browser.driver.quit().await.unwrap();
}

/// Starts a run, pauses and resumes it, and answers its review. Then sends a signal without JavaScript, and approves a
/// rewind.
async fn check_forms(browser: &Browser, scene: &Scene) {
    browser.open("/sagas/party/1").await;
    browser.click("a.offer").await;
    browser.wait_for_text("Start a run of party").await;
    for (name, text) in
        [("value.customer", "Haddad"), ("value.cents", "9900"), ("key", "party-haddad"), ("why", "By telephone")]
    {
        browser.write(&format!("#start [name='{name}']"), text).await;
    }
    browser.click("#start button").await;
    browser.wait_for_text("Verdict: answer wanted").await;
    browser.click("#pause > summary").await;
    browser.write("#pause [name=why]", "They call back").await;
    browser.click("#pause button").await;
    browser.wait_for_text("is paused by anna").await;
    browser.click("#resume > summary").await;
    browser.click("#resume button").await;
    browser.wait_for_text("waits for the signal Verdict").await;

    browser.click("#reviews .what a").await;
    browser.wait_for_text("Your answer").await;
    assert!(
        !browser.is_visible("[name='value.Accepted.cooks']").await,
        "an option's fields are hidden until it is selected"
    );
    browser.click("[value=Accepted]").await;
    browser.write("[name='value.Accepted.cooks']", "three").await;
    browser.click("[name='value.Accepted.rents_ovens'][value=yes]").await;
    browser.write("#answer [name=why]", "The chef says so").await;
    browser.click("#answer button").await;
    browser.wait_for_text("This must be a whole number").await;
    browser.take_screenshot("mistake", 1280, false).await;
    browser.run("document.querySelector('[aria-invalid]').value = ''").await;
    browser.write("[aria-invalid]", "3\n").await;
    browser.wait_for_text("The run received the answer.").await;
    browser.open("/runs/party-haddad").await;
    browser.wait_for_text("Accepted\ncooks\n3\nrents_ovens\ntrue\nremark\nnone").await;

    let disable_scripts = async |off: bool| {
        browser.driver.cdp().send_raw("Emulation.setScriptExecutionDisabled", json!({"value": off})).await.unwrap()
    };
    disable_scripts(true).await;
    browser.open(&format!("/runs/{}/signal", scene.parties.asking.run)).await;
    browser.click("[value=Declined]").await;
    browser.write("[name='value.Declined']", "closed in June").await;
    browser.write("[name=why]", "By mail").await;
    browser.click("#signal-Verdict button").await;
    browser.wait_for_text("send Verdict").await;
    disable_scripts(false).await;
    browser.open("/runs/party-lind").await;
    browser.wait_for_text("Declined closed in June").await;

    browser.open("/reviews").await;
    browser.click("[name=agreement]").await;
    browser.wait_for_text("proposes to rewind").await;
    browser.click("#reviews .notice a").await;
    browser.wait_for_text("2600.00 EUR").await;
    browser.write("#back [name=why]", "I have their mail").await;
    browser.write("#back [name=confirm]", "go back\n").await;
    browser.wait_for_text("undo 1: undone").await;
}

/// Checks local times, row selection, keyboard shortcuts and the print layout.
async fn check_times_selection_and_printing(browser: &Browser, scene: &Scene) {
    browser.driver.cdp().send_raw("Emulation.setTimezoneOverride", json!({"timezoneId": "Asia/Tokyo"})).await.unwrap();
    let run = format!("/runs/{}", scene.undone);
    browser.open(&run).await;
    let started = scene.operator("eve", Role::Viewer).run(scene.undone, false).await.unwrap().status.created;
    browser.wait_for_text(&started.plus(Duration::from_secs(9 * 3_600)).to_string()[..19].replace('T', " ")).await;

    browser.open("/runs?saga=dinner").await;
    assert_eq!(browser.run("return document.querySelector('[name=zone]').value").await, "Asia/Tokyo");
    browser.write("body", "?").await;
    browser.wait_for_text("Select the row").await;
    browser.take_screenshot("keys", 1280, false).await;
    browser.driver.action_chain().send_keys("?jxjx").perform().await.unwrap();
    // A refresh must not clear the selection.
    browser.run("document.activeElement.blur(); return refresh()").await;
    browser.click(".bulk button").await;
    browser.wait_for_text("Selected runs: 2").await;

    browser.open(&run).await;
    assert!(browser.is_visible(".top").await && !browser.is_visible(".journal").await);
    browser.driver.cdp().send_raw("Emulation.setEmulatedMedia", json!({"media": "print"})).await.unwrap();
    assert!(
        !browser.is_visible(".top").await
            && !browser.is_visible("#actions").await
            && browser.is_visible(".journal").await
    );
    if let Some(folder) = std::env::var_os("SAGA_CONSOLE_PICTURES") {
        let paper = json!({"width": 760, "height": 2_200, "deviceScaleFactor": 1, "mobile": false});
        browser.driver.cdp().send_raw("Emulation.setDeviceMetricsOverride", paper).await.unwrap();
        for (name, path) in [("run", &*run), ("runs", "/runs")] {
            browser.open(path).await;
            browser.driver.screenshot(&PathBuf::from(&folder).join(format!("{name}-print.png"))).await.unwrap();
        }
    }
}

fn review_path(run: RunId) -> String {
    format!("/runs/{run}/reviews/1")
}
