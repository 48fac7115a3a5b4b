//! Tests that the engine resolves a notifier's alerts despite crashes and failures. They run in virtual time.

use crate::notifying::order;
use saga_core::journal::Decision;
use saga_core::store::{MemoryStore, Page, Store, StoreFuture, VirtualClock};
use saga_core::{Client, Engine, Notice, Notifier, NotifyError, Resolution, RunId};
use saga_faults::intercept::{InterceptedStore, Interceptor, unavailable};
use saga_faults::{wait_for, wait_until};
use saga_webhook::{Format, Webhook};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// A notifier whose first resolution fails.
#[derive(Clone, Default)]
struct Pager {
    hangs: bool,
    calls: Arc<Mutex<Vec<String>>>,
}

impl Notifier for Pager {
    async fn notify(&self, _: &Notice) -> Result<(), NotifyError> {
        self.calls.lock().unwrap().push("trigger".to_owned());
        if self.hangs { std::future::pending().await } else { Ok(()) }
    }

    fn resolves(&self) -> bool {
        true
    }

    async fn resolve(&self, resolution: &Resolution) -> Result<(), NotifyError> {
        let mut calls = self.calls.lock().unwrap();
        calls.push(format!("resolve {}", resolution.attempt));
        if calls.len() == 2 { Err("the pager is down".into()) } else { Ok(()) }
    }
}

struct PassThrough;

impl Interceptor for PassThrough {}

/// Cuts a worker off from its store, as a crash does.
#[derive(Default)]
struct Crash(AtomicBool);

impl Interceptor for Crash {
    fn request<'a>(&'a self, _: &'static str) -> StoreFuture<'a, ()> {
        Box::pin(async { if self.0.load(Ordering::SeqCst) { unavailable() } else { Ok(()) } })
    }
}

async fn decide(store: &Arc<dyn Store>, run: RunId) {
    let review = wait_for!(store.reviews(true, Page::first(1)).await.unwrap().pop()).review;
    Client::new(store.clone()).decide(run, review, Decision::MarkNotApplied, "anna", "not there").await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn an_alert_is_resolved_despite_crashes_failures_and_late_triggers() {
    for (hangs, has_default_lookup) in [(true, false), (true, true), (false, true)] {
        let mut store: Arc<dyn Store> = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
        if has_default_lookup {
            store = Arc::new(InterceptedStore::new(store, Arc::new(PassThrough)));
        }
        let pager = Pager { hangs, ..Pager::default() };
        let worker = async |store: Arc<dyn Store>| {
            Engine::builder(store, ()).saga::<order>().notify(pager.clone()).start().await
        };
        let crash = Arc::new(Crash::default());
        let first = worker(Arc::new(InterceptedStore::new(store.clone(), crash.clone()))).await.unwrap();
        let run = first.start(order()).await.unwrap().id();
        wait_until!(!pager.calls.lock().unwrap().is_empty());
        crash.0.store(true, Ordering::SeqCst);
        drop(first);
        let _others = (worker(store.clone()).await.unwrap(), worker(store.clone()).await.unwrap());
        decide(&store, run).await;
        let registers = store.registers().unwrap();
        wait_until!(registers.registers_from("", 9).await.unwrap().is_empty(), seconds = 600);
        assert_eq!(*pager.calls.lock().unwrap(), ["trigger", "resolve 1", "resolve 2", "resolve 1"]);
    }
}

#[tokio::test(start_paused = true)]
async fn the_alert_of_an_open_review_is_not_resolved() {
    let store = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
    let (store, pager) = (Arc::new(InterceptedStore::new(store, Arc::new(PassThrough))), Pager::default());
    let engine = Engine::builder(store, ()).saga::<order>().notify(pager.clone()).start().await.unwrap();
    engine.start(order()).await.unwrap();
    tokio::time::sleep(Duration::from_secs(200)).await;
    assert_eq!(*pager.calls.lock().unwrap(), ["trigger"]);
}

#[tokio::test]
async fn only_pagers_get_resolutions() {
    let resolution = Resolution::of(&crate::formats::notice("order"));
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let url = format!("http://{}/topic", listener.local_addr().unwrap());
    let secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";
    for (format, secret) in [(Format::Standard, secret), (Format::Slack, ""), (Format::Teams, ""), (Format::Ntfy, "")] {
        let webhook = Webhook::with_format(format, &url, secret).unwrap();
        webhook.resolve(&resolution).await.unwrap();
        assert!(!webhook.resolves() && listener.accept().is_err(), "{format}");
    }
}
