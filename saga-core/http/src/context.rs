//! The headers that a request gets from its attempt: the idempotency key, the trace context and the remaining time.

use crate::keys::{KeyOrigin, implicit_item, item_key};
use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, Method};
use saga_engine::authoring::{AttemptView, StepCx, UndoCx};
use saga_engine::telemetry::trace;
use saga_model::key::KeyForm;
use std::time::Duration;

/// The header with the number of milliseconds for which the step waits for the response.
const TIMEOUT_HEADER: &str = "x-request-timeout-ms";

/// The longest time that is reserved for the step to handle a request's timeout.
const MAX_MARGIN: Duration = Duration::from_millis(250);

/// The context of a step, a check or an undo. It is implemented for [`StepCx`] and [`UndoCx`].
#[diagnostic::on_unimplemented(
    message = "an HTTP request needs the context of a step, a check or an undo, not `{Self}`",
    label = "pass the `cx` of the step"
)]
pub trait HttpContext: Sync {
    #[doc(hidden)]
    fn attempt_view(&self) -> AttemptView<'_>;
}

impl<E> HttpContext for StepCx<E> {
    fn attempt_view(&self) -> AttemptView<'_> {
        self.view()
    }
}

impl<E> HttpContext for UndoCx<E> {
    fn attempt_view(&self) -> AttemptView<'_> {
        self.view()
    }
}

/// How a remote service expects the idempotency key.
#[derive(Debug, Clone)]
pub(crate) struct KeyStyle {
    pub(crate) header: Option<HeaderName>,
    pub(crate) form: KeyForm,
    pub(crate) is_quoted: bool,
    /// The item of one request, from which its key is derived.
    pub(crate) item: Option<String>,
    pub(crate) origin: KeyOrigin,
}

impl Default for KeyStyle {
    fn default() -> KeyStyle {
        KeyStyle {
            header: Some(HeaderName::from_static("idempotency-key")),
            form: KeyForm::Long,
            is_quoted: false,
            item: None,
            origin: KeyOrigin::Call,
        }
    }
}

impl KeyStyle {
    /// Returns the style for one request.
    pub(crate) fn of(
        &self,
        attempt: &AttemptView<'_>,
        request: &http::Request<Bytes>,
        has_effect: bool,
        item: Option<String>,
    ) -> KeyStyle {
        if item.is_some() || self.header.as_ref().is_some_and(|name| request.headers().contains_key(name)) {
            return KeyStyle { item, origin: KeyOrigin::Chosen, ..self.clone() };
        }
        if !has_effect {
            return self.clone();
        }
        match implicit_item(attempt, request) {
            None => self.clone(),
            item => KeyStyle { item, origin: KeyOrigin::Derived, ..self.clone() },
        }
    }

    /// Rejects a key that its header cannot carry unchanged. A check or an undo would look for the original, and miss
    /// the effect.
    pub(crate) fn problem(&self, attempt: &AttemptView<'_>, headers: &HeaderMap) -> Option<String> {
        let name = self.header.as_ref().filter(|name| !headers.contains_key(*name))?;
        let key = attempt.key_in(self.form);
        let is_intact = key.trim() == key && key.chars().all(|character| matches!(character, ' '..='~'));
        (!is_intact).then(|| {
            format!(
                "the header `{name}` takes only printable ASCII, but the key is {key:?}; rename the step, or use \
                 `key_form(KeyForm::Short)`"
            )
        })
    }

    fn value(&self, attempt: &AttemptView<'_>) -> HeaderValue {
        let key = attempt.key_in(self.form);
        let key = self.item.iter().fold(key, item_key);
        let key = if self.is_quoted { format!("\"{}\"", key.replace('\\', "\\\\").replace('"', "\\\"")) } else { key };
        // `step_headers` cannot fail, so it escapes a key that `problem` would reject.
        let escaped = percent_encoding::utf8_percent_encode(&key, percent_encoding::CONTROLS).to_string();
        HeaderValue::try_from(escaped).unwrap_or(HeaderValue::from_static(""))
    }
}

/// Returns the headers that [`Request::send`](crate::Request::send) adds to a `POST`, for use with another client or an
/// SDK: `Idempotency-Key`, `traceparent`, `tracestate` and `X-Request-Timeout-Ms`.
///
/// A check or a `read_only` step gets no key.
pub fn step_headers(cx: &impl HttpContext) -> HeaderMap {
    let (attempt, mut headers) = (cx.attempt_view(), HeaderMap::new());
    let key = has_effect(&attempt, &Method::POST).then(KeyStyle::default);
    add_headers(&mut headers, &attempt, key.as_ref(), timeout(&attempt));
    headers
}

/// Whether a request can change the remote service's state.
///
/// A check must not send the key, even with a `POST`. It has the key of the effect, so the service would replay the
/// step's response, or answer the step's retry with the check's response.
pub(crate) fn has_effect(attempt: &AttemptView<'_>, method: &Method) -> bool {
    !method.is_safe() && !attempt.is_lookup()
}

/// Returns how long to wait for a response. It ends before the attempt does, so that the error can name the request.
pub(crate) fn timeout(attempt: &AttemptView<'_>) -> Duration {
    let left = attempt.time_left();
    left - MAX_MARGIN.min(left / 20)
}

/// Adds the headers that the request does not have yet.
pub(crate) fn add_headers(
    headers: &mut HeaderMap,
    attempt: &AttemptView<'_>,
    key: Option<&KeyStyle>,
    timeout: Duration,
) {
    if let Some(style @ KeyStyle { header: Some(name), .. }) = key {
        headers.entry(name).or_insert_with(|| style.value(attempt));
    }
    let millis = u64::try_from(timeout.as_millis()).unwrap_or(u64::MAX);
    headers.entry(TIMEOUT_HEADER).or_insert(millis.into());
    if let Some(trace) = trace::context().filter(|_| !headers.contains_key("traceparent")) {
        for (name, value) in [("traceparent", trace.traceparent()), ("tracestate", trace.tracestate())] {
            let value = HeaderValue::from_str(value).ok().filter(|value| !value.is_empty());
            headers.extend(value.map(|value| (HeaderName::from_static(name), value)));
        }
    }
}
