//! A service that replays its first response to each key, whatever the request's method and content.

use axum::Router;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use saga_core::http::Remote;
use saga_core::store::{MemoryStore, Store, VirtualClock};
use saga_core::time::{hours, seconds};
use saga_core::{Engine, RunsOn, Start};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use tokio::time::Instant;

pub(crate) const URL: &str = "https://bank.test";

/// Replaces the next response to a write with this path.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Fault {
    /// The request is executed, and gets a 504.
    Lost(&'static str),
    /// The request gets a 504, and is executed ten seconds later.
    Late(&'static str),
    /// The request is executed, and its worker is killed before the response.
    Killed(&'static str),
    Rejected(&'static str, StatusCode),
}

#[derive(Default)]
pub(crate) struct Service {
    effects: Vec<(String, Instant)>,
    responses: BTreeMap<Vec<u8>, StatusCode>,
    fault: Option<Fault>,
    serial: usize,
    has_rejected: bool,
    /// The key and path of each write.
    writes: BTreeSet<(Vec<u8>, String)>,
}

impl Service {
    pub(crate) fn has_one_path_per_key(&self) -> bool {
        self.writes.len() == self.responses.len()
    }

    pub(crate) fn count(&self, path: &str) -> usize {
        self.effects.iter().filter(|(known, at)| known == path && *at <= Instant::now()).count()
    }

    /// `/fresh` returns a new number, and a `GET` the number of writes to its path. `/release` needs a `/hold`.
    /// The first write to `/busy` or `/throttled` is rejected.
    fn respond(&mut self, method: &Method, path: &str, key: &[u8]) -> Option<(StatusCode, usize)> {
        self.serial += 1;
        if path == "/fresh" || method.is_safe() {
            return Some((StatusCode::OK, if path == "/fresh" { self.serial } else { self.count(path) }));
        }
        let rejection = match path {
            "/busy" => Some(StatusCode::CONFLICT),
            "/throttled" => Some(StatusCode::TOO_MANY_REQUESTS),
            _ => None,
        };
        if let Some(status) = rejection.filter(|_| !std::mem::replace(&mut self.has_rejected, true)) {
            return Some((status, 0));
        }
        let fault = self
            .fault
            .take_if(|(Fault::Lost(at) | Fault::Late(at) | Fault::Killed(at) | Fault::Rejected(at, _))| *at == path);
        let delay = match fault {
            Some(Fault::Rejected(_, status)) => return Some((status, 0)),
            Some(Fault::Late(_)) => 10,
            _ => 0,
        };
        self.writes.insert((key.to_vec(), path.to_owned()));
        let is_missing = path == "/release" && self.count("/hold") == 0;
        let status = *self.responses.entry(key.to_vec()).or_insert_with(|| {
            if is_missing {
                return StatusCode::NOT_FOUND;
            }
            self.effects.push((path.to_owned(), Instant::now() + seconds(delay)));
            StatusCode::OK
        });
        match fault {
            Some(Fault::Killed(_)) => None,
            Some(_) => Some((StatusCode::GATEWAY_TIMEOUT, 0)),
            None => Some((status, 0)),
        }
    }
}

pub(crate) fn router(service: Arc<Mutex<Service>>) -> Router {
    Router::new().fallback(async move |method: Method, uri: Uri, headers: HeaderMap, body: String| {
        let own_key = [&*body, uri.query().unwrap_or_default()].into_iter().find(|text| text.contains("key"));
        let key = own_key
            .map(str::as_bytes)
            .or(headers.get("x-dedup").or(headers.get("idempotency-key")).map(|key| key.as_bytes()));
        let response = service.lock().unwrap().respond(&method, uri.path(), key.unwrap_or_default());
        let Some((status, number)) = response else { return std::future::pending().await };
        let body = match uri.query() {
            Some("brief") => String::new(),
            Some("oauth") => serde_json::json!({ "access_token": number.to_string() }).to_string(),
            Some("full") => serde_json::json!({ "access_token": 7, "count": number }).to_string(),
            Some("share") => serde_json::json!({ "access_token": 7, "expires_in": 60, "count": number }).to_string(),
            _ => number.to_string(),
        };
        (status, [("x-count", number)], body)
    })
}

/// Returns the paths of a run's effects, followed by the code of its review if it has not ended.
pub(crate) async fn play<S: RunsOn<Remote>>(start: Start<S>, fault: Fault) -> String {
    let service = Arc::new(Mutex::new(Service { fault: Some(fault), ..Service::default() }));
    let remote = Remote::builder(URL).service(router(service.clone())).build().unwrap();
    let store = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
    let worker = || Engine::builder(store.clone(), remote.clone()).saga::<S>().start();
    let mut engine = worker().await.unwrap();
    let run = engine.start(start).await.unwrap().id();
    tokio::time::sleep(seconds(1)).await;
    if matches!(fault, Fault::Killed(_)) {
        engine = worker().await.unwrap();
    } else {
        assert_eq!(attempt_registers(&*store).await, 0, "an attempt removes its own register");
    }
    tokio::time::sleep(hours(1)).await;
    let run = engine.inspect(run).await.unwrap();
    let code = run.ended().is_none().then(|| run.open_review().unwrap().last.code.clone().unwrap());
    assert!(code.is_some() || attempt_registers(&*store).await == 0, "a sweep removes that of a lost attempt");
    let effects = std::mem::take(&mut service.lock().unwrap().effects);
    Vec::from_iter(effects.into_iter().map(|(path, _)| path).chain(code)).join(" ")
}

async fn attempt_registers(store: &dyn Store) -> usize {
    let registers = store.registers().unwrap().registers_from("", 99).await.unwrap();
    registers.iter().filter(|(name, _)| name.starts_with("first-writes ")).count()
}

/// Returns the log of a run.
pub(crate) async fn log_of(run: impl Future) -> String {
    let (reader, writer) = std::io::pipe().unwrap();
    // With only one subscriber, tracing lets a test on another thread disable a log statement for this one too.
    std::mem::forget(tracing::Dispatch::new(tracing::subscriber::NoSubscriber::new()));
    let logging = tracing::subscriber::set_default(tracing_subscriber::fmt().with_writer(Arc::new(writer)).finish());
    run.await;
    // The engine's tasks hold the pipe open until they have ended.
    tokio::time::sleep(seconds(1)).await;
    drop(logging);
    std::io::read_to_string(reader).unwrap()
}
