//! Finds out what a step makes of a response that it did not get.
//!
//! A 2xx status does not prove an effect: some services decline a payment with `200 OK`. Only the step's code can tell,
//! so it runs again, with recorded responses in place of the mock.

use super::exchange::Exchange;
use saga_engine::authoring::step_table::AttemptFuture;
use saga_engine::runtime::body::catch_async_panic;
use saga_http::intercept::{self, Interceptor, Outgoing};
use saga_http::transport::ReplyFuture;
use saga_model::decide::Outcome;
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::Notify;

struct Playback {
    unused: Mutex<Vec<Exchange>>,
    ran_out: Notify,
}

impl Interceptor for Playback {
    fn send(self: Arc<Self>, outgoing: Outgoing) -> ReplyFuture {
        let request = Exchange { outgoing, attempt: 0, response: None };
        let mut unused = self.unused.lock().unwrap_or_else(PoisonError::into_inner);
        let is_same = |recorded: &Exchange| recorded.has_same_target(&request) && recorded.has_same_body(&request);
        let recorded = unused.iter().position(is_same);
        let recorded = recorded.or_else(|| unused.iter().position(|recorded| recorded.has_same_target(&request)));
        match recorded.and_then(|index| unused.remove(index).response) {
            Some(response) => Box::pin(std::future::ready(Ok(response))),
            None => {
                self.ran_out.notify_one();
                Box::pin(std::future::pending())
            }
        }
    }
}

/// Runs an attempt against the `recorded` responses. Returns `None` if it sends a request that was not recorded.
pub(super) async fn outcome(attempt: AttemptFuture, recorded: Vec<Exchange>) -> Option<Outcome> {
    let playback = Arc::new(Playback { unused: Mutex::new(recorded), ran_out: Notify::new() });
    tokio::select! {
        biased;
        ended = intercept::scope(playback.clone(), catch_async_panic(attempt)) => Some(ended.ok()?.ok()?.outcome),
        () = playback.ran_out.notified() => None,
    }
}
