//! What the example sends to a collector, and that no fault splits a trace.
#![allow(clippy::unwrap_used)]

use opentelemetry::trace::TracerProvider;
use serde_json::Value;
use std::sync::{Arc, Mutex};
use traced::order::{Confirmed, order, payment};
use tracing_subscriber::{layer::SubscriberExt, util::SubscriberInitExt};

#[tokio::test]
async fn the_caller_both_workers_and_the_child_are_one_trace() {
    let received: Arc<Mutex<Vec<Value>>> = Arc::default();
    let kept = received.clone();
    let take = move |body: String| async move { kept.lock().unwrap().push(serde_json::from_str(&body).unwrap()) };
    let collector = axum::Router::new().route("/v1/traces", axum::routing::post(take));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async { axum::serve(listener, collector).await });

    let mut example = tokio::process::Command::new(env!("CARGO_BIN_EXE_traced"));
    let output =
        example.env("OTEL_EXPORTER_OTLP_ENDPOINT", address).env("NO_PROXY", "127.0.0.1").output().await.unwrap();
    let log = String::from_utf8(output.stdout).unwrap();
    assert!(output.status.success(), "{log}{}", String::from_utf8_lossy(&output.stderr));

    let received = received.lock().unwrap();
    let spans: Vec<&Value> = received
        .iter()
        .flat_map(|batch| batch["resourceSpans"][0]["scopeSpans"][0]["spans"].as_array().unwrap())
        .collect();
    let parent = |span: &Value| spans.iter().copied().find(|parent| parent["spanId"] == span["parentSpanId"]);
    let path = |span: &&Value| {
        let names: Vec<&str> = std::iter::successors(Some(*span), |span| parent(span))
            .map(|span| span["name"].as_str().unwrap())
            .collect();
        names.join(" < ")
    };
    let attempts: Vec<String> = spans.iter().filter(|span| span["name"] == "attempt").map(path).collect();
    assert_eq!(attempts, ["attempt < step < run < checkout", "attempt < step < run < run < checkout"]);
    assert!(
        spans.iter().filter(|span| path(span) == "run < checkout").count() >= 2,
        "each worker has a span of the order"
    );
    let trace = log.lines().last().unwrap().strip_prefix("sent trace ").unwrap();
    assert!(spans.iter().all(|span| span["traceId"] == trace));

    let line = log.lines().find(|line| line.contains("the stock is there")).unwrap();
    assert!(["run{run=", "key=\"order-17\"", ":0:check_stock\""].iter().all(|field| line.contains(field)), "{line}");
}

#[test]
fn a_run_without_a_traced_caller_and_its_child_keep_one_trace_whatever_goes_wrong() {
    let provider = opentelemetry_sdk::trace::SdkTracerProvider::builder().build();
    tracing_subscriber::registry().with(tracing_opentelemetry::layer().with_tracer(provider.tracer("test"))).init();
    typed_sagas::trace::set_propagator(traced::propagator::OpenTelemetry).unwrap();
    let summary = typed_sagas::simulate::explore(order)
        .child::<payment>()
        .signal(Confirmed)
        .faults(1)
        .check("there is one trace", |end| {
            let trace = end.run.trace.as_ref().map(|context| context.trace_id());
            trace.is_some()
                && end.children.iter().all(|child| child.run.trace.as_ref().map(|context| context.trace_id()) == trace)
        })
        .prove();
    assert!(summary.ends.keys().any(|end| end.contains("payment completed")), "{summary}");
}
