//! Carries the HTTP requests of one attempt to the mocks, and injects faults on the way.
//!
//! A *write* is a request with an effect. The *world* is the simulator's ledger of effects. A mock or a step may update
//! it directly. Otherwise, the simulator infers the effects from the mock's responses.

use super::exchange::{Exchange, json};
use super::mocks::Traffic;
use super::{effects, lookup, playback, repeats, wall_clock};
use crate::choice::Choice;
use crate::network::link::{Link, arrive_late, keep_in_progress, late_delay};
use crate::record::hash;
use crate::resources::WRITER;
use bytes::Bytes;
use http::{Method, StatusCode};
use saga_engine::authoring::step_table::{AnyStep, AttemptInput};
use saga_http::HttpFailure;
use saga_http::intercept::{self, Interceptor, Outgoing};
use saga_http::transport::{Reply, ReplyFuture, Transport, TransportError};
use saga_model::contract::Class;
use saga_model::decide::Outcome;
use saga_model::exchange::{Code, Failure};
use saga_model::journal::Phase;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

pub(crate) struct HttpAttempt {
    link: Arc<Link>,
    traffic: Arc<Traffic>,
    step: Arc<dyn AnyStep>,
    input: AttemptInput,
    exchanges: Mutex<Vec<Exchange>>,
    /// Whether the real clock has ticked since the previous attempt.
    has_ticked: bool,
    /// The first `DELETE` of an undo, and the responses in which the check found the effect before it.
    before_delete: OnceLock<(String, Vec<Bytes>)>,
    /// Whether a write has reached the mock, and its effect is not recorded yet.
    has_unrecorded_write: AtomicBool,
}

impl Drop for HttpAttempt {
    /// An attempt that is cut off leaves open whether its write has taken effect.
    fn drop(&mut self) {
        if *self.has_unrecorded_write.get_mut() {
            self.traffic.with_history(&self.link.cx.key, |history| history.has_unclear_response = true);
        }
    }
}

impl Interceptor for HttpAttempt {
    fn send(self: Arc<Self>, outgoing: Outgoing) -> ReplyFuture {
        Box::pin(self.carry(outgoing))
    }

    fn withheld(&self, outgoing: Outgoing, failure: &HttpFailure) {
        let exchange = Exchange { outgoing, attempt: self.link.cx.attempt, response: None };
        let subject = self.link.subject();
        let request = exchange.describe();
        let mistake = if exchange.outgoing.has_effect { self.compare_write(&exchange) } else { None };
        self.report(Some(mistake.unwrap_or_else(|| match failure.code() {
            Some(code) if code == Code::KeyMismatch.name() => {
                format!("{subject} sends {request} with {}", effects::UNSENT_KEY)
            }
            _ => format!("{subject} fails: {failure}"),
        })));
    }
}

impl HttpAttempt {
    pub(crate) fn new(
        link: Arc<Link>,
        traffic: Arc<Traffic>,
        step: Arc<dyn AnyStep>,
        input: &AttemptInput,
    ) -> Arc<Self> {
        // A step that puts `SystemTime::now()` in its request sends another body with each retry in production, but
        // simulated attempts fall within one real second. So if an earlier write seems to contain a time, wait for the
        // next real second before the retry. That is slow, so it stops once a retry has passed the comparison after
        // such a wait: `check_and_note_write` then adds the step to `timeless`. Until then, the step is "unproven".
        let is_unproven = link.cx.attempt > 1 && !traffic.timeless().contains(&(link.contract.function(), link.phase));
        let has_ticked = is_unproven
            && link.phase != Phase::Check
            && traffic.with_history(&link.cx.key, |history| history.sent.iter().any(wall_clock::may_contain_time));
        if has_ticked {
            wall_clock::wait_for_tick();
        }
        let input = input.clone();
        let exchanges = Mutex::default();
        let before_delete = OnceLock::new();
        Arc::new(HttpAttempt {
            link,
            traffic,
            step,
            input,
            exchanges,
            has_ticked,
            before_delete,
            has_unrecorded_write: false.into(),
        })
    }

    /// Returns a copy for a request that goes on without the attempt, and records its own effect.
    fn detach(&self) -> Arc<Self> {
        Arc::new(HttpAttempt {
            link: self.link.clone(),
            traffic: self.traffic.clone(),
            step: self.step.clone(),
            input: self.input.clone(),
            exchanges: Mutex::new(self.exchanges().clone()),
            has_ticked: self.has_ticked,
            before_delete: OnceLock::new(),
            has_unrecorded_write: false.into(),
        })
    }

    /// Passes all HTTP requests of `attempt` to the mocks.
    pub(crate) fn scope<F: Future>(self: &Arc<Self>, attempt: F) -> impl Future<Output = F::Output> + use<F> {
        intercept::scope(self.clone(), attempt)
    }

    fn exchanges(&self) -> MutexGuard<'_, Vec<Exchange>> {
        self.exchanges.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn report(&self, mistake: Option<String>) {
        if let Some(mistake) = mistake
            && !self.link.is_excused()
        {
            self.link.context.report_bug(&*self.step, mistake);
        }
    }

    /// Compares a write with the earlier ones of its call, and describes its mistake.
    fn compare_write(&self, write: &Exchange) -> Option<String> {
        let link = &self.link;
        let answered = self.exchanges().clone();
        self.traffic.with_history(&link.cx.key, |history| {
            repeats::check_shared_key(link, &history.sent, &answered, write)
                .or_else(|| repeats::check_retry(link, &history.sent, write))
        })
    }

    /// Checks a request, chooses its fault, and returns the reply that the step sees.
    async fn carry(self: Arc<Self>, outgoing: Outgoing) -> Reply {
        let link = &self.link;
        let has_effect = outgoing.has_effect;
        let exchange = Exchange { outgoing, attempt: link.cx.attempt, response: None };
        let Some(service) = self.traffic.service(exchange.request().uri()) else {
            self.report_missing_mock(&exchange);
            return Err(TransportError::NotSent("the service has no mock".to_owned()));
        };
        if has_effect {
            self.check_and_note_write(&exchange).await;
        }

        let mut http_faults = vec![Choice::Garbled, Choice::ProxyNotFound, Choice::BadGateway];
        if has_effect {
            http_faults.push(Choice::GatewayTimeout);
        }
        let (index, choice) = link.choose(exchange.describe(), has_effect, &http_faults).await;
        let is_lost =
            matches!(choice, Choice::Unreachable | Choice::Throttled | Choice::RequestLost | Choice::ProxyNotFound);
        let is_delayed = matches!(choice, Choice::Late | Choice::InProgress);
        if is_lost || is_delayed {
            // The attempt gets no response from the mock. Any other request is recorded by `deliver`.
            self.exchanges().push(exchange.clone());
        }
        // These faults keep the request from reaching the mock, for now or for good.
        let response = match choice {
            Choice::Unreachable => return Err(TransportError::NotSent("connection refused".to_owned())),
            Choice::Throttled => return Ok(error_response(StatusCode::TOO_MANY_REQUESTS)),
            Choice::RequestLost => return Err(TransportError::TimedOut),
            Choice::ProxyNotFound => {
                return Ok(proxy_page(StatusCode::NOT_FOUND, "text/plain", "404 page not found\n"));
            }
            Choice::InProgress => {
                keep_in_progress(&link.context, link.contract, &link.cx, self.detach().arrive(service, exchange)).await;
                return Ok(error_response(StatusCode::GATEWAY_TIMEOUT));
            }
            Choice::Late => {
                arrive_late(
                    link.context.clone(),
                    late_delay(link.contract),
                    link.effect_name(),
                    self.clone().arrive(service, exchange),
                );
                return Err(TransportError::TimedOut);
            }
            _ => self.deliver(&service, exchange.clone()).await?,
        };

        link.sent()[index].was_rejected = response.status().is_client_error();
        if choice == Choice::Duplicated {
            // Nobody waits for the response to the copy.
            let _ = self.deliver(&service, exchange).await;
            return Ok(response);
        }
        self.apply_response_fault(index, choice, response)
    }

    fn report_missing_mock(&self, exchange: &Exchange) {
        let uri = exchange.request().uri();
        let scheme = uri.scheme_str().unwrap_or("");
        let authority = uri.authority().map_or("", |authority| authority.as_str());
        let origin = format!("{scheme}://{authority}");
        self.report(Some(format!(
            "{} sends {} to {origin}, which has no mock: add `.mock(\"{origin}\", |_| router())` with the feature \
             `http`. A simulation does no real I/O",
            self.link.subject(),
            exchange.describe()
        )));
    }

    /// Compares a write with the earlier ones of its call, and adds it to their history.
    async fn check_and_note_write(&self, write: &Exchange) {
        let link = &self.link;
        let mistake = self.compare_write(write);
        self.traffic.with_history(&link.cx.key, |history| history.sent.push(write.clone()));
        // The real clock has moved on and the retry still passes, so later retries of this step need not wait for it.
        if self.has_ticked && mistake.is_none() {
            self.traffic.timeless().insert((link.contract.function(), link.phase));
        }
        self.report(mistake);
        // Remember what the check sees before an undo's `DELETE`, so that `check_deletion` can compare it afterwards.
        if effects::is_unconfirmed_delete(link, &self.traffic, write)
            && let Some(before) = self.sighting().await
        {
            let _ = self.before_delete.set((write.describe(), before));
        }
    }

    /// Loses or damages the mock's response, if `choice` says so. `index` is the request's position in [`Link::sent`].
    fn apply_response_fault(&self, index: usize, choice: Choice, response: http::Response<Bytes>) -> Reply {
        match choice {
            Choice::ReplyLost => Err(TransportError::Interrupted("connection reset by peer".to_owned())),
            Choice::ServerError => Ok(error_response(StatusCode::INTERNAL_SERVER_ERROR)),
            Choice::GatewayTimeout => Ok(error_response(StatusCode::GATEWAY_TIMEOUT)),
            Choice::BadGateway => Ok(proxy_page(StatusCode::BAD_GATEWAY, "text/html", "<h1>502 Bad Gateway</h1>")),
            Choice::Garbled if response.status().is_success() && json(response.body()).is_some() => {
                Ok(response.map(|_| Bytes::from_static(b"<html>")))
            }
            Choice::Garbled => {
                // A client cannot notice the damage to any other response, so leave it intact.
                self.link.sent()[index].choice = Choice::Go;
                Ok(response)
            }
            _ => Ok(response),
        }
    }

    /// Sends a request to the mock, and records the exchange.
    async fn deliver(&self, service: &Transport, exchange: Exchange) -> Reply {
        self.has_unrecorded_write.fetch_or(exchange.outgoing.has_effect, Ordering::Relaxed);
        let writer = self.link.context.world.delivery(self.link.writer());
        let reply = WRITER.scope(writer, async { service.send(exchange.request().clone()).await }).await;
        if exchange.outgoing.has_effect {
            // The mock's state is hidden, so the search tells states apart by the requests that have changed it.
            let status = reply.as_ref().ok().map(http::Response::status);
            self.link.context.world.note_delivery(&self.link.cx.key, hash((exchange.request().method(), status)));
        }
        let response = match &reply {
            Ok(response) => Some(response.clone()),
            Err(TransportError::NotSent(_)) => None,
            // The mock itself has dropped the connection, which leaves the outcome as open as a server error does.
            Err(_) => Some(error_response(StatusCode::INTERNAL_SERVER_ERROR)),
        };
        self.exchanges().push(Exchange { response, ..exchange });
        reply
    }

    /// Delivers a request after its attempt has ended.
    async fn arrive(self: Arc<Self>, service: Transport, exchange: Exchange) {
        let world = &self.link.context.world;
        let accesses = self.link.context.world.accesses();
        let Ok(response) = self.deliver(&service, exchange.clone()).await else { return };
        // If the mock called the world during the delivery, as with `world.apply(key)`, or the step is known to use the
        // world, the effect is already recorded. Otherwise, infer it from the response, which no attempt is left to
        // read.
        if world.accesses() == accesses && !world.is_used_by(self.link.contract.function()) {
            self.record_unseen(&Exchange { response: Some(response), ..exchange }).await;
        }
        self.has_unrecorded_write.store(false, Ordering::Relaxed);
    }

    /// Records the effect of a request whose response the step has not seen, such as one whose reply was lost. Runs the
    /// step again against the recorded responses (a *playback*) to learn whether it would have read a success.
    async fn record_unseen(&self, exchange: &Exchange) {
        let is_context = |other: &&Exchange| other.response.is_some() && !other.has_same_target(exchange);
        let recorded = self.exchanges().iter().filter(is_context).chain([exchange]).cloned().collect();
        let attempt = self.step.attempt(Phase::Forward, self.link.cx.detached(), self.input.clone());
        // A step that sleeps does so again, and the engine may time the attempt out before the playback ends.
        let playbacks = |change: fn(u32) -> u32| {
            self.traffic.with_history(&self.link.cx.key, |history| history.playbacks = change(history.playbacks));
        };
        playbacks(|open| open + 1);
        let reading = playback::outcome(attempt, recorded).await;
        playbacks(|open| open - 1);
        self.report(effects::record_step(&self.link, &self.traffic, exchange, reading.as_ref()));
    }

    /// Checks the requests of the finished attempt.
    pub(crate) async fn check_requests(&self, outcome: &Outcome) {
        let link = &*self.link;
        let sent = self.exchanges().clone();
        let has_written = self.traffic.with_history(&link.cx.key, |history| !history.sent.is_empty());
        let claims_effect = matches!(outcome, Outcome::Done(_)) && !has_written && !link.is_disturbed();
        self.report(repeats::check_key(link, &sent, claims_effect));
        if matches!(outcome, Outcome::Undone) {
            self.check_deletion().await;
        }
        // Every schedule would end with this refusal, and the simulation would pass without testing anything.
        if matches!(outcome, Outcome::Failed(report, _) if report.class == Class::Refused)
            && link.phase == Phase::Forward
            && link.context.chooser.is_happy_path()
            && let Some(last) = sent.last()
            && self.lacks_route(last).await
        {
            self.report(Some(format!(
                "{} is refused because the mock has no route for {}. A mock receives the whole path, including that \
                 of its base URL. If you intend this response, give it a body",
                link.subject(),
                last.describe()
            )));
        }
    }

    /// Runs the step's check during its undo. Returns the responses in which it finds the effect.
    async fn sighting(&self) -> Option<Vec<Bytes>> {
        let mut cx = self.link.cx.clone();
        cx.key = cx.effect_key.clone();
        lookup::sighting(self.step.attempt(Phase::Check, cx, self.input.clone()), self.traffic.clone()).await
    }

    /// Reports an undo that deletes something else. A mock must accept that, as it accepts the undo of nothing.
    async fn check_deletion(&self) {
        let is_pending = self.exchanges().iter().any(|sent| sent.status() == Some(StatusCode::ACCEPTED));
        if let Some((request, before)) = self.before_delete.get()
            && !is_pending
            && !self.link.is_disturbed()
            && self.sighting().await.as_ref() == Some(before)
        {
            self.report(Some(format!(
                "{} sends {request}, but its check still finds the effect unchanged, so the effect is left behind. \
                 Identify it by `cx.effect_key()` or by the step's output. If the request is correct, let the mock's \
                 lookup show the deletion",
                self.link.subject()
            )));
        }
    }

    /// Tells a router's own 404 or 405 from that of a handler. A router answers 405 if only the method is unknown.
    async fn lacks_route(&self, exchange: &Exchange) -> bool {
        if !exchange.response_body().is_empty() {
            return false;
        }
        let Some(service) = self.traffic.service(exchange.request().uri()) else { return false };
        match exchange.status() {
            Some(StatusCode::METHOD_NOT_ALLOWED) => true,
            Some(StatusCode::NOT_FOUND) => {
                let mut probe = exchange.request().clone();
                *probe.method_mut() = Method::OPTIONS;
                service.send(probe).await.is_ok_and(|response| response.status() == StatusCode::NOT_FOUND)
            }
            _ => false,
        }
    }

    /// Records the effects of the finished attempt. Returns `false` if the step has never sent a request with an
    /// effect, so that its effect is still to be modelled.
    pub(crate) async fn record_effects(&self, outcome: &Outcome) -> bool {
        let link = &*self.link;
        let sent = self.exchanges().clone();
        if self.traffic.with_history(&link.cx.effect_key, |history| history.sent.is_empty()) {
            return false;
        }
        match link.phase {
            Phase::Forward => self.record_writes(sent, outcome).await,
            Phase::Undo => self.report(effects::record_undo(link, &self.traffic, &sent, outcome).await),
            Phase::Check => {}
        }
        self.has_unrecorded_write.store(false, Ordering::Relaxed);
        effects::resolve_uncertainty(link, &self.traffic, outcome);
        true
    }

    /// Records the first write of a step's attempt, which stands for its effect, and the repetitions of that write.
    async fn record_writes(&self, mut writes: Vec<Exchange>, outcome: &Outcome) {
        writes.retain(|exchange| exchange.outgoing.has_effect && exchange.response.is_some());
        // A step may try something else after a rejection, such as an update after a failed insert.
        let Some(first) = writes.iter().find(|write| write.was_accepted()).or(writes.first()).cloned() else { return };
        writes.retain(|write| write.has_same_target(&first));
        for write in &writes {
            if self.link.is_disturbed() {
                self.record_unseen(write).await;
            } else {
                self.report(effects::record_step(&self.link, &self.traffic, write, Some(outcome)));
            }
        }
    }
}

fn proxy_page(status: StatusCode, content_type: &'static str, body: &'static str) -> http::Response<Bytes> {
    let mut response = error_response(status).map(|_| Bytes::from(body));
    response.headers_mut().insert(http::header::CONTENT_TYPE, http::HeaderValue::from_static(content_type));
    response
}

fn error_response(status: StatusCode) -> http::Response<Bytes> {
    let mut response = http::Response::new(Bytes::new());
    *response.status_mut() = status;
    if status == StatusCode::TOO_MANY_REQUESTS {
        response.headers_mut().insert(http::header::RETRY_AFTER, 1.into());
    }
    response
}
