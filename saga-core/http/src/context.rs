//! The headers that a request gets from its attempt: the idempotency key, the trace context and the remaining time.

use crate::key_style::KeyStyle;
use http::{HeaderMap, HeaderName, HeaderValue, Method};
use saga_engine::authoring::{AttemptView, StepCx, UndoCx};
use saga_engine::telemetry::trace;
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

/// Returns the headers that [`Request::send`](crate::Request::send) adds to a `POST`, for use with another client or an
/// SDK: `Idempotency-Key`, `traceparent`, `tracestate` and `X-Request-Timeout-Ms`.
///
/// A check or a `read_only` step gets no key.
pub fn step_headers(cx: &impl HttpContext) -> HeaderMap {
    let attempt = cx.attempt_view();
    let mut headers = HeaderMap::new();
    if has_effect(&attempt, &Method::POST) {
        KeyStyle::default().add_header(&mut headers, &attempt);
    }
    add_timeout_and_trace(&mut headers, timeout(&attempt));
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

/// Adds the remaining time and the trace context, unless the code has set their headers.
pub(crate) fn add_timeout_and_trace(headers: &mut HeaderMap, timeout: Duration) {
    let millis = u64::try_from(timeout.as_millis()).unwrap_or(u64::MAX);
    headers.entry(TIMEOUT_HEADER).or_insert(millis.into());

    let Some(trace) = trace::context() else { return };
    if headers.contains_key("traceparent") {
        return;
    }
    for (name, value) in [("traceparent", trace.traceparent()), ("tracestate", trace.tracestate())] {
        if let Ok(value) = HeaderValue::from_str(value)
            && !value.is_empty()
        {
            headers.append(HeaderName::from_static(name), value);
        }
    }
}
