//! A service that replays its first response to each key, whatever the request's method and content.

use axum::Router;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use saga_core::http::Remote;
use saga_core::store::{MemoryStore, VirtualClock};
use saga_core::time::hours;
use saga_core::{Engine, RunsOn, Start};
use std::collections::BTreeMap;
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
    Rejected(&'static str, StatusCode),
}

#[derive(Default)]
pub(crate) struct Service {
    effects: Vec<(String, Instant)>,
    responses: BTreeMap<Vec<u8>, StatusCode>,
    fault: Option<Fault>,
    serial: usize,
}

impl Service {
    fn count(&self, path: &str) -> usize {
        self.effects.iter().filter(|(known, at)| known == path && *at <= Instant::now()).count()
    }

    /// `/fresh` returns a new number, and a `GET` the number of writes to its path. `/release` needs a `/hold`.
    fn respond(&mut self, method: &Method, path: &str, key: &[u8]) -> (StatusCode, usize) {
        self.serial += 1;
        if path == "/fresh" || method.is_safe() {
            return (StatusCode::OK, if path == "/fresh" { self.serial } else { self.count(path) });
        }
        let fault = self.fault.take_if(|(Fault::Lost(at) | Fault::Late(at) | Fault::Rejected(at, _))| *at == path);
        let delay = match fault {
            Some(Fault::Rejected(_, status)) => return (status, 0),
            Some(Fault::Late(_)) => 10,
            _ => 0,
        };
        let is_missing = path == "/release" && self.count("/hold") == 0;
        let status = *self.responses.entry(key.to_vec()).or_insert_with(|| {
            if is_missing {
                return StatusCode::NOT_FOUND;
            }
            self.effects.push((path.to_owned(), Instant::now() + saga_core::time::seconds(delay)));
            StatusCode::OK
        });
        (fault.map_or(status, |_| StatusCode::GATEWAY_TIMEOUT), 0)
    }
}

pub(crate) fn router(service: Arc<Mutex<Service>>) -> Router {
    Router::new().fallback(async move |method: Method, uri: Uri, headers: HeaderMap, body: String| {
        let own_key = [&*body, uri.query().unwrap_or_default()].into_iter().find(|text| text.contains("key"));
        let key = own_key.map(str::as_bytes).or(headers.get("idempotency-key").map(|key| key.as_bytes()));
        let (status, number) = service.lock().unwrap().respond(&method, uri.path(), key.unwrap_or_default());
        (status, number.to_string())
    })
}

/// Returns the paths of a run's effects, followed by the code of its review if it has not ended.
pub(crate) async fn play<S: RunsOn<Remote>>(start: Start<S>, fault: Fault) -> String {
    let service = Arc::new(Mutex::new(Service { fault: Some(fault), ..Service::default() }));
    let remote = Remote::builder(URL).service(router(service.clone())).build().unwrap();
    let store = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
    let engine = Engine::builder(store, remote).saga::<S>().start().await.unwrap();
    let run = engine.start(start).await.unwrap().run();
    tokio::time::sleep(hours(1)).await;
    let run = engine.inspect(run).await.unwrap();
    let code = run.ended().is_none().then(|| run.open_review().unwrap().last.code.clone().unwrap());
    let effects = std::mem::take(&mut service.lock().unwrap().effects);
    Vec::from_iter(effects.into_iter().map(|(path, _)| path).chain(code)).join(" ")
}
