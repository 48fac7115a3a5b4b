//! A retry is not sent if the service would repeat the effect, or skip it.

use axum::Router;
use axum::http::{HeaderMap, Method, StatusCode};
use saga_core::http::{HttpFailure, Remote};
use saga_core::journal::Decision;
use saga_core::store::{MemoryStore, VirtualClock};
use saga_core::time::{minutes, seconds};
use saga_core::{Engine, PlainFailure, RunId, Saga, StepCx, StepOutput, UndoCx, saga, step};
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

/// The status of a request that gets no response.
const HANG: u16 = 0;

#[derive(Debug, Clone, Copy, PartialEq)]
enum Release {
    First,
    OtherHeader,
    NoHeader,
    Quoted,
    Items,
    OtherPath,
    /// Knows the remaining seats without a request.
    OwnList,
    /// First creates a customer who may exist.
    Customer {
        has_item: bool,
    },
}

struct App(Remote, Release, Arc<Mutex<Books>>);

#[step(
    irreversible,
    idempotent(key),
    retriable,
    timeout = "2m",
    retry(max_attempts = 3, initial_interval = "1m", max_interval = "1m")
)]
async fn pay(cx: &StepCx<App>) -> Result<(), HttpFailure> {
    let App(remote, release, _) = cx.env();
    if let Release::Customer { .. } = release {
        let _ = remote.post("/customers").send(cx).await;
    }
    let has_item = matches!(release, Release::Items | Release::Customer { has_item: true });
    let request = remote.post(if *release == Release::OtherPath { "/v2/payouts" } else { "/payouts" });
    if has_item { request.item(1) } else { request }.send(cx).await.map(drop)
}

#[step(irreversible, idempotent)]
async fn ship(_cx: &StepCx<App>) -> Result<(), HttpFailure> {
    Ok(())
}

#[saga(version = 1, owner = "support")]
async fn payout(cx: &mut Saga) -> Result<(), PlainFailure> {
    ship(cx).await?;
    pay(cx).await?;
    Ok(())
}

#[step(compensable(undo = release), idempotent(key))]
async fn hold(cx: &StepCx<App>) -> Result<(), HttpFailure> {
    cx.env().0.put("/seats").send(cx).await.map(drop)
}

async fn release(cx: &UndoCx<App>, _made: StepOutput<'_, ()>) -> Result<(), HttpFailure> {
    let App(remote, release, books) = cx.env();
    let seats: Vec<u32> = match release {
        Release::OwnList => books.lock().unwrap().seats.clone(),
        _ => remote.get("/seats").send(cx).await?.json()?,
    };
    for seat in seats {
        let request = remote.post("/releases").json(&seat);
        if *release == Release::Items { request.item(seat) } else { request }.send(cx).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "support")]
async fn booking(cx: &mut Saga) -> Result<(), PlainFailure> {
    hold(cx).await?;
    Err(PlainFailure::refused("cancelled"))
}

#[derive(Default)]
struct Books {
    seats: Vec<u32>,
    keys: BTreeSet<String>,
    /// The status of the next `POST`, which takes effect all the same.
    fault: Option<u16>,
}

struct Service(Arc<MemoryStore>, Arc<Mutex<Books>>);

impl Service {
    fn new(fault: u16) -> Service {
        let books = Books { seats: vec![1, 2], fault: Some(fault), ..Books::default() };
        Service(Arc::new(MemoryStore::with_clock(VirtualClock::start())), Arc::new(Mutex::new(books)))
    }

    async fn deploy(&self, release: Release) -> Engine<App> {
        let books = self.1.clone();
        let provider = Router::new().fallback(async move |method: Method, headers: HeaderMap, body: String| {
            let (status, seats) = {
                let mut books = books.lock().unwrap();
                if method == Method::POST && books.keys.insert(format!("{:?}", headers.get("idempotency-key"))) {
                    books.seats.retain(|seat| seat.to_string() != body);
                }
                (books.fault.take_if(|_| method == Method::POST).unwrap_or(200), format!("{:?}", books.seats))
            };
            if status == HANG { std::future::pending().await } else { (StatusCode::from_u16(status).unwrap(), seats) }
        });
        let remote = Remote::builder("https://bank.test").service(provider);
        let remote = match release {
            Release::OtherHeader => remote.key_header("paypal-request-id"),
            Release::NoHeader => remote.no_key_header(),
            Release::Quoted => remote.quoted_key(),
            _ => remote,
        };
        let app = App(remote.build().unwrap(), release, self.1.clone());
        Engine::builder(self.0.clone(), app).saga::<payout>().saga::<booking>().start().await.unwrap()
    }

    /// Starts a payout, and kills its worker after the first request.
    async fn interrupted_payout(&self) -> RunId {
        let old = self.deploy(Release::First).await;
        let run = old.start(payout()).await.unwrap().id();
        tokio::time::sleep(seconds(5)).await;
        run
    }

    /// Lets a release work on the run. Returns the code of the run's review or `ended`, and the number of effects.
    async fn resume(&self, run: RunId, release: Release, decision: Option<Decision>) -> String {
        let engine = self.deploy(release).await;
        if let Some(decision) = decision {
            let review = engine.inspect(run).await.unwrap().open_review().unwrap().number;
            engine.decide(run, review, decision, "anna", "checked").await.unwrap();
        }
        tokio::time::sleep(minutes(5)).await;
        let state = engine.inspect(run).await.unwrap();
        let code =
            state.ended().map_or_else(|| state.open_review().unwrap().last.code.as_deref().unwrap(), |_| "ended");
        format!("{code} {}", self.1.lock().unwrap().keys.len())
    }
}

#[tokio::test(start_paused = true)]
async fn a_changed_key_opens_a_review_until_it_is_restored() {
    use Release::{Items, NoHeader, OtherHeader, Quoted};
    for (fault, release) in
        [(504, OtherHeader), (HANG, OtherHeader), (504, Quoted), (HANG, Quoted), (504, Items), (504, NoHeader)]
    {
        let service = Service::new(fault);
        let run = service.interrupted_payout().await;
        assert_eq!(service.resume(run, release, None).await, "key_mismatch 1", "{fault} {release:?}");
        assert_eq!(service.resume(run, Release::First, Some(Decision::Retry)).await, "ended 1");
    }
}

#[tokio::test(start_paused = true)]
async fn a_step_that_is_marked_as_not_applied_may_use_another_header() {
    let service = Service::new(504);
    let run = service.interrupted_payout().await;
    service.1.lock().unwrap().keys.clear();
    assert_eq!(service.resume(run, Release::OtherHeader, None).await, "key_mismatch 0");
    assert_eq!(service.resume(run, Release::OtherHeader, Some(Decision::MarkNotApplied)).await, "ended 1");
}

#[tokio::test(start_paused = true)]
async fn a_corrected_request_is_sent_under_its_key() {
    let service = Service::new(504);
    assert_eq!(service.resume(service.interrupted_payout().await, Release::OtherPath, None).await, "ended 1");
}

#[tokio::test(start_paused = true)]
async fn a_retry_that_starts_with_the_next_item_needs_its_own_key() {
    for (fault, release) in [(502, Release::First), (200, Release::First), (200, Release::OwnList)] {
        let service = Service::new(fault);
        let engine = service.deploy(release).await;
        let run = engine.start(booking()).await.unwrap().id();
        assert_eq!(service.resume(run, release, None).await, "key_reused 1", "{fault} {release:?}");
        drop(engine);
        assert_eq!(service.resume(run, release, Some(Decision::Retry)).await, "key_reused 1", "{fault} {release:?}");
        assert_eq!(service.resume(run, Release::Items, Some(Decision::Retry)).await, "ended 2");
        assert!(service.1.lock().unwrap().seats.is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn an_item_fixes_a_write_that_follows_an_ignored_conflict() {
    let (service, [old, new]) = (Service::new(409), [false, true].map(|has_item| Release::Customer { has_item }));
    let engine = service.deploy(old).await;
    let run = engine.start(payout()).await.unwrap().id();
    assert_eq!(service.resume(run, old, None).await, "key_reused 1");
    drop(engine);
    assert_eq!(service.resume(run, new, Some(Decision::Retry)).await, "ended 2");
}
