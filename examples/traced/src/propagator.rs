//! Propagates trace context between typed-sagas and OpenTelemetry.

// ANCHOR: propagator
use opentelemetry::propagation::TextMapPropagator;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use std::collections::HashMap;
use tracing::Span;
use tracing_opentelemetry::OpenTelemetrySpanExt;
use typed_sagas::trace::{Propagator, TraceContext};

pub struct OpenTelemetry;

impl Propagator for OpenTelemetry {
    fn current(&self) -> Option<TraceContext> {
        let mut headers = HashMap::new();
        TraceContextPropagator::new().inject_context(&Span::current().context(), &mut headers);
        TraceContext::new(headers.get("traceparent")?, headers.get("tracestate").map_or("", String::as_str))
    }

    fn set_parent(&self, span: &Span, parent: &TraceContext) {
        let headers = [("traceparent", parent.traceparent()), ("tracestate", parent.tracestate())];
        let headers = HashMap::from(headers.map(|(name, value)| (name.to_owned(), value.to_owned())));
        // This fails if the span is filtered out, which is harmless.
        let _ = span.set_parent(TraceContextPropagator::new().extract(&headers));
    }
}
// ANCHOR_END: propagator
