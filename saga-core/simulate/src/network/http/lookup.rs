//! Runs a step's check against the mocks without faults, to see whether an undo has changed anything.

use super::mocks::Traffic;
use bytes::Bytes;
use saga_engine::authoring::CheckResult;
use saga_engine::authoring::step_table::AttemptFuture;
use saga_engine::runtime::body::catch_async_panic;
use saga_http::intercept::{self, Interceptor, Outgoing};
use saga_http::transport::{ReplyFuture, TransportError};
use saga_model::decide::Outcome;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// A check that sleeps is dropped, because it would use up the undo's time.
const PATIENCE: Duration = Duration::from_millis(1);

struct Lookup {
    traffic: Arc<Traffic>,
    responses: Mutex<Vec<Bytes>>,
}

impl Interceptor for Lookup {
    fn send(self: Arc<Self>, outgoing: Outgoing) -> ReplyFuture {
        Box::pin(async move {
            let service = self.traffic.service(outgoing.request.uri());
            let service = service.ok_or_else(|| TransportError::NotSent("the service has no mock".to_owned()))?;
            let response = service.send(outgoing.request).await?;
            self.responses.lock().unwrap_or_else(PoisonError::into_inner).push(response.body().clone());
            Ok(response)
        })
    }
}

/// Returns the responses in which the check finds the effect, or `None` if it does not find it.
pub(super) async fn sighting(check: AttemptFuture, traffic: Arc<Traffic>) -> Option<Vec<Bytes>> {
    let lookup = Arc::new(Lookup { traffic, responses: Mutex::default() });
    let ended = tokio::time::timeout(PATIENCE, intercept::scope(lookup.clone(), catch_async_panic(check))).await;
    let is_found = matches!(ended.ok()?.ok()?.ok()?.outcome, Outcome::Found(CheckResult::Applied(_)));
    let responses = std::mem::take(&mut *lookup.responses.lock().unwrap_or_else(PoisonError::into_inner));
    if is_found && !responses.is_empty() { Some(responses) } else { None }
}
