//! Tests the spans that the example exports, and that no fault splits a trace.
#![allow(clippy::unwrap_used, reason = "test code")]

use opentelemetry::trace::TracerProvider;
use serde_json::Value;
use std::sync::{Arc, Mutex};
use traced::order::{Confirmed, order, payment};
use tracing_subscriber::{layer::SubscriberExt, util::SubscriberInitExt};

#[tokio::test]
async fn the_caller_both_workers_and_the_child_are_one_trace() {
    let received: Arc<Mutex<Vec<Value>>> = Arc::default();
    let kept = received.clone();
    let collect_batch =
        move |body: String| async move { kept.lock().unwrap().push(serde_json::from_str(&body).unwrap()) };
    let collector = axum::Router::new().route("/v1/traces", axum::routing::post(collect_batch));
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
    let attempts: Vec<String> = spans.iter().map(path).filter(|path| path.starts_with("attempt")).collect();
    let charge = "attempt charge < step charge < run payment < run order < checkout";
    assert_eq!(attempts, ["attempt check_stock < step check_stock < run order < checkout", charge, charge]);
    let attribute = |span: &Value, key: &str| {
        let found = span["attributes"].as_array().unwrap().iter().find(|attribute| attribute["key"] == key)?;
        found["value"]["stringValue"].as_str().map(str::to_owned)
    };
    let failed: Vec<_> = spans.iter().filter(|span| span["status"]["code"] == 2).collect();
    assert_eq!(failed.iter().map(|span| &span["name"]).collect::<Vec<_>>(), ["attempt charge", "step charge"]);
    assert!(failed.iter().all(|span| attribute(span, "error.type").as_deref() == Some("transient")));
    assert_eq!(spans.iter().filter(|span| attribute(span, "error.type").is_some()).count(), 2);
    for key in ["step", "typed_sagas.step.name"] {
        assert_eq!(attribute(failed[1], key).as_deref(), Some("charge"), "{key}");
    }
    assert!(
        spans.iter().filter(|span| path(span) == "run order < checkout").count() >= 2,
        "each worker has a span of the order"
    );
    let trace = log.lines().last().unwrap().strip_prefix("sent trace ").unwrap();
    assert!(spans.iter().all(|span| span["traceId"] == trace));

    let line = log.lines().find(|line| line.contains("the article is in stock")).unwrap();
    assert!(["run{run=", "key=\"order-17\"", ":0:check_stock\""].iter().all(|field| line.contains(field)), "{line}");
}

#[test]
fn an_untraced_run_and_its_child_share_a_trace_despite_faults() {
    let provider = opentelemetry_sdk::trace::SdkTracerProvider::builder().build();
    tracing_subscriber::registry().with(tracing_opentelemetry::layer().with_tracer(provider.tracer("test"))).init();
    typed_sagas::trace::set_propagator(traced::propagator::OpenTelemetry).unwrap();
    let summary = typed_sagas::simulate::explore(order)
        .defaults(typed_sagas::Defaults::V1)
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
