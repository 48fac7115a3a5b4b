//! Logs and traces. A run continues the OpenTelemetry trace of the request that started it.

use axum::{extract::Request, middleware::Next, response::Response};
use opentelemetry::trace::TracerProvider;
use opentelemetry_otlp::{Protocol, SpanExporter, WithExportConfig};
use opentelemetry_sdk::{Resource, trace::SdkTracerProvider};
use tracing::{Instrument, Level};
use tracing_subscriber::{filter::Targets, layer::SubscriberExt, util::SubscriberInitExt};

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

/// Starts logging, and exports spans if the environment names a collector. Shut the provider down before exiting, so
/// that it sends the last spans.
pub fn init() -> anyhow::Result<Option<SdkTracerProvider>> {
    let is_set = |name: &str| std::env::var_os(name).is_some_and(|value| !value.is_empty());
    let has_collector = is_set("OTEL_EXPORTER_OTLP_ENDPOINT") || is_set("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT");
    if !has_collector {
        tracing_subscriber::fmt().init();
        return Ok(None);
    }
    // ANCHOR: setup
    let exporter = SpanExporter::builder().with_http().with_protocol(Protocol::HttpJson).build()?;
    let resource = Resource::builder().with_service_name("shop").build();
    let provider = SdkTracerProvider::builder().with_resource(resource).with_batch_exporter(exporter).build();
    tracing_subscriber::registry()
        .with(Targets::new().with_default(Level::INFO))
        .with(tracing_subscriber::fmt::layer())
        .with(tracing_opentelemetry::layer().with_tracer(provider.tracer("shop")))
        .init();
    typed_sagas::trace::set_propagator(OpenTelemetry)?;
    // ANCHOR_END: setup
    Ok(Some(provider))
}

/// Handles a request in a span, which continues the caller's trace. Without a valid `traceparent`, it starts a new one.
pub async fn in_request_span(request: Request, next: Next) -> Response {
    let span = tracing::info_span!("request", method = %request.method(), path = request.uri().path());
    let headers = request.headers();
    let header = |name: &str| headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
    if let Some(caller) = TraceContext::new(header("traceparent"), header("tracestate")) {
        OpenTelemetry.set_parent(&span, &caller);
    }
    next.run(request).instrument(span).await
}
