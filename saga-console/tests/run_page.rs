//! The run page and the schedule pages in a real browser: position, timeline, values, and blocked schedules.

use crate::chromium::{Browser, HEIGHT, browser};
use crate::redaction::check_pin;
use crate::shapes::{Failed, Go, loan, looped, race, settings, shapes, trip};
use crate::shop::{Act, FakeRemote, RemoteError, payout, principal};
use saga_console::Console;
use saga_core::operator::{OperatorAction, OperatorClient, Role};
use saga_core::{Engine, RunId, Saga, Signal, StepCx, cron, saga, signal, step};
use saga_faults::wait_for;
use saga_programs::skip_without;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::net::TcpListener;

#[derive(Debug, Serialize, Deserialize)]
pub struct Terms {
    zone: String,
    big: u128,
    delivery: Delivery,
    lines: Vec<Line>,
    note: Option<String>,
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Delivery {
    Courier { street: String, floor: u8 },
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Line {
    sku: String,
    count: u8,
}

/// Is the customer who they say?
#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(ask = "support")]
pub struct Identity {
    pin: String,
}

#[step(read_only, idempotent)]
pub async fn quote(_cx: &StepCx<FakeRemote>, terms: &Terms) -> Result<u8, RemoteError> {
    Ok(terms.lines[0].count)
}

#[saga(version = 1, owner = "support")]
pub async fn kyc(cx: &mut Saga, customer: String, terms: Terms, code: String) -> Result<(), Failed> {
    quote(cx, &terms).await?;
    let who = signal::<Identity>(cx).forever().await;
    check_pin(cx, &customer, &who.pin).await?;
    check_pin(cx, "", &code).await?;
    Ok(())
}

pub async fn open_console(client: &OperatorClient) -> Browser {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    let app = Console::new(client.clone(), |_| Some(principal("adam", Role::Admin))).router();
    tokio::spawn(axum::serve(listener, app).into_future());
    browser(address).await
}

/// Returns the visible text of each matching element, with single spaces.
pub async fn texts(browser: &Browser, selector: &str) -> Vec<String> {
    let text = "(one.innerText ?? [...one.querySelectorAll('text')].map((text) => text.textContent).join(' ')) || one.textContent";
    let script = format!(
        "return [...document.querySelectorAll({})].filter((one) => one.checkVisibility()).map((one) => ({text}).replace(/\\s+/g, ' ').trim())",
        json!(selector)
    );
    serde_json::from_value(browser.run(&script).await).unwrap()
}

/// Clicks an element in one step, because a live update may replace it at any time.
pub async fn click_live(browser: &Browser, selector: &str) {
    let click = "dispatchEvent(new MouseEvent('click', { bubbles: true, cancelable: true }))";
    browser.run(&format!("document.querySelector({}).{click}", json!(selector))).await;
}

/// Finds the diagram's labels that an edge, a node or another label touches.
const COVERED_LABELS: &str = "const all = (selector) => [...document.querySelectorAll(`.diagram :is(${selector})`)];
    const points = all('.edge').flatMap((edge) => Array.from({ length: edge.getTotalLength() / 3 }, (_, at) => edge.getPointAtLength(at * 3)));
    const meet = (a, b) => a.x < b.x + (b.width ?? 0) && b.x < a.x + a.width && a.y < b.y + (b.height ?? 0) && b.y < a.y + a.height;
    return all('.label').filter((label) => {
        const box = label.getBBox(), others = all('.label, .node').filter((other) => other != label).map((other) => other.getBBox());
        return [...points, ...others].some((other) => meet(box, other));
    }).map((label) => label.textContent)";

/// Checks a page at both widths, and leaves it open at the larger one.
pub async fn visit(browser: &Browser, name: &str, path: &str) {
    let colours: &[bool] = if std::env::var_os("SAGA_CONSOLE_PICTURES").is_some() { &[true, false] } else { &[false] };
    browser.open(path).await;
    for (width, dark) in [390, 1280].into_iter().flat_map(|width| colours.iter().map(move |dark| (width, *dark))) {
        browser.set_viewport(width, HEIGHT, dark).await;
        browser.assert_usable(path).await;
        let overlaps =
            "const boxes = [...document.querySelectorAll('.axis text.tick')].map((one) => one.getBoundingClientRect());
            return boxes.some((box, index) => index > 0 && box.left < boxes[index - 1].right)";
        assert_eq!(browser.run(overlaps).await, false, "the labels of the axis overlap at {width} px");
        browser.take_screenshot(name, width, dark).await;
        assert_eq!(browser.run(COVERED_LABELS).await, json!([]), "{name}");
        let is_cut_off =
            "const box = document.querySelector('.drawing:has(.diagram)'); return box?.scrollWidth > box?.clientWidth";
        assert!(width < 1280 || browser.run(is_cut_off).await == false, "the diagram of {name} does not fit");
    }
}

pub async fn visit_run(browser: &Browser, name: &str, run: RunId) {
    visit(browser, name, &format!("/runs/{run}")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_run_page_shows_where_the_run_is_and_where_its_time_went() {
    skip_without!(Chromium, NpmPackages);
    let shapes = shapes().await;
    shapes.remote.script("book", &[Act::Busy, Act::Busy]);
    let travel = shapes.engine.start(trip()).key("trip-1").await.unwrap().id();
    shapes.until(travel, "waits for the signal Go").await;
    let lent = shapes.engine.start(loan()).key("loan-2").await.unwrap();
    lent.send(Go).await.unwrap();
    let (lent, long) = (lent.id(), shapes.engine.start(looped(200)).await.unwrap().id());
    let raced = shapes.engine.start(race()).await.unwrap().id();
    shapes.until(lent, "Amend").await;
    shapes.until(long, "waits for the signal Go").await;
    let shapes = shapes.skip_three_days().await;
    let browser = open_console(&shapes.client).await;

    visit_run(&browser, "position-loan", lent).await;
    assert_eq!(texts(&browser, ".diagram .step.completed").await.len(), 1, "the second `echo` has not run");
    assert_eq!(texts(&browser, ".diagram [aria-current]").await, ["wait for Amend waiting NOW"]);
    assert_eq!(texts(&browser, ".diagram .wait.completed .name").await, ["wait for Go"]);
    assert_eq!(texts(&browser, ".diagram .edge.taken").await.len(), 3);

    visit_run(&browser, "position-trip", travel).await;
    assert_eq!(texts(&browser, ".diagram .gateway").await, ["in parallel", "all ended"]);
    assert!(!texts(&browser, ".diagram .name").await.contains(&String::new()), "a node has no text");
    let lanes = texts(&browser, ".lane .about > :first-child").await;
    assert_eq!(lanes, ["book", "payment#1", "price", "book", "book", "price", "wait for Go"]);
    assert_eq!(texts(&browser, ".lane.depth-1 .about > :first-child").await, ["price", "book"]);
    assert_eq!(texts(&browser, ".lane.open .about").await, ["wait for Go waiting, 3 d"]);
    assert_eq!(texts(&browser, ".axis text.fold").await, ["3 d"]);
    assert_eq!(texts(&browser, ".axis text.tick").await.last().unwrap(), "+3 d");
    assert_eq!(texts(&browser, ".bar.failed").await.len(), 2);
    let backoffs = "return [...document.querySelectorAll('.bar.backoff')].map((bar) => bar.getBBox().width)";
    let widths: Vec<f64> = serde_json::from_value(browser.run(backoffs).await).unwrap();
    assert!(widths.len() == 2 && widths[1] > widths[0] * 1.5, "milliseconds keep their scale: {widths:?}");
    click_live(&browser, ".diagram a:has(.child)").await;
    browser.wait_for_text("done; can still be undone by its parent").await;

    shapes.admin.perform(&OperatorAction::PauseRun { run: travel }, "a test").await.unwrap().unwrap();
    shapes.until(travel, "is paused").await;
    shapes.remote.script("release", &[Act::Refuse]);
    shapes.admin.perform(&OperatorAction::Cancel { run: travel }, "a test").await.unwrap().unwrap();
    shapes.until(travel, "): review").await;
    visit_run(&browser, "position-undo", travel).await;
    assert_eq!(texts(&browser, ".diagram [aria-current]").await, ["book in review NOW"]);
    let lanes = texts(&browser, ".lane.depth-0 .about > :first-child").await;
    assert!(
        lanes.ends_with(&["paused by adam", "cancelled by adam", "review of book"].map(str::to_owned)),
        "{lanes:?}"
    );
    click_live(&browser, "#entries > summary").await;
    assert!(texts(&browser, ".journal").await[0].contains("a review opens for tests"));

    visit_run(&browser, "position-race", raced).await;
    visit_run(&browser, "position-long", long).await;
    assert_eq!(texts(&browser, ".lane").await.len(), 30);
    click_live(&browser, ".timeline summary").await;
    assert_eq!(texts(&browser, ".lane").await.len(), 201);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn values_appear_as_fields_and_a_blocked_schedule_names_its_run() {
    skip_without!(Chromium, NpmPackages);
    let shapes = shapes().await;
    let builder = Engine::builder(shapes.store.clone(), shapes.remote.clone()).settings(settings());
    let engine = builder.saga::<kyc>().saga::<payout>().start().await.unwrap();
    let terms = Terms {
        zone: "<b>north</b> \"2\"".to_owned(),
        big: u128::MAX,
        delivery: Delivery::Courier { street: "Elm 4".to_owned(), floor: 2 },
        lines: [("tea", 2), ("jam", 1)].map(|(sku, count)| Line { sku: sku.to_owned(), count }).into(),
        note: None,
    };
    let run = engine.start(kyc("C-17".to_owned(), terms, "4111-SECRET".to_owned())).await.unwrap().id();
    let review = wait_for!(shapes.admin.run(run, false).await.unwrap().questions.pop(), seconds = 10);
    let browser = open_console(&shapes.client).await;
    let expected = format!(
        "customer C-17 terms zone <b>north</b> \"2\" big {} delivery Courier street Elm 4 floor 2 lines sku tea count 2 \
         sku jam count 1 note none code [redacted]",
        u128::MAX
    );
    for (name, path) in [("values-review", crate::shop::path(&review, "")), ("values-run", format!("/runs/{run}"))] {
        visit(&browser, name, &path).await;
        assert_eq!(texts(&browser, ".facts .structured > .fields").await, [expected.as_str()]);
        assert!(!browser.driver.source().await.unwrap().contains("SECRET"));
        click_live(&browser, ".facts .raw > summary").await;
        browser.wait_for_text(r#"{"customer":"C-17","terms":{"zone":"#).await;
    }

    shapes.remote.script("transfer", &[Act::LoseReply]);
    let times = cron!("30 2 1 1 *", "Europe/Berlin", skipped = RunAfter, repeated = First);
    let schedule = engine.schedule("settle-south", times, payout(1.0, 1, "south".to_owned())).await.unwrap();
    schedule.run_now().await.unwrap();
    let blocker = wait_for!(schedule.status().await.unwrap().open_run, seconds = 10);
    shapes.until(blocker, "): review").await;
    let held_up = format!("held up by run {blocker}, which is in review");
    browser.open("/schedules/one?name=settle-south").await;
    browser.click(".offer:has([value=run]) > summary").await;
    browser.write(".offer:has([value=run]) [name=why]", "month end").await;
    browser.click("[value=run]").await;
    browser.wait_for_text(&format!("The run is queued, and {held_up}.")).await;
    let pages = [("schedules", "/schedules"), ("schedule", "/schedules/one?name=settle-south"), ("blocked", "/health")];
    for (name, path) in pages {
        visit(&browser, name, path).await;
        browser.wait_for_text(&format!("{held_up}; 1 run is overdue")).await;
    }
    browser.open("/schedules").await;
    browser.wait_for_text("At 02:30").await;
    click_live(&browser, "[data-label=State] a").await;
    browser.wait_for_text("Why it is not moving").await;
}
