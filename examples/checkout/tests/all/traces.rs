//! Tests the spans that the example exports, and that no fault splits a trace.

use crate::collector::{self, Collector, Spans};
use crate::http::{send, wait_until};
use crate::parent_and_child::{Confirmed, order, payment};
use crate::service::Service;
use crate::shop::Shop;
use checkout::telemetry;
use opentelemetry::trace::TracerProvider;
use saga_programs::skip_without;
use serde_json::{Value, json};
use std::process::Command;
use std::sync::Arc;
use tracing::Instrument;
use tracing_subscriber::{layer::SubscriberExt, util::SubscriberInitExt};
use typed_sagas::{Client, Defaults, Engine, MemoryStore, RunOutcome, decide::State, time::seconds};

#[tokio::test]
async fn the_steps_of_a_checkout_are_in_the_trace_of_its_request() {
    skip_without!(Postgres, Localstripe);
    let (trace, caller) = ("4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7");
    let (shop, collector) = (Shop::open().await, Collector::start().await);
    let service = Service::start_traced(&shop, &collector).await;
    for (id, traceparent) in [(1, format!("00-{trace}-{caller}-01")), (2, "x".repeat(300))] {
        let cart = shop.cart(id).await;
        let request = service.request(id).header("x-user", "anna").header("traceparent", traceparent);
        let (status, text) = send(request, json!({ "card": cart.card, "attempt": 1 })).await;
        assert!(matches!(status, 200 | 202), "{status}: {text}");
        assert_eq!(service.pay(&cart, 1).await.0, 200);
    }
    service.terminate();
    assert!(service.exits_successfully().await);

    // The second request has no valid `traceparent`, so it starts a trace of its own.
    let (continued, own) = collector.spans().0.into_iter().partition(|span| span["traceId"] == trace);
    let (continued, own) = (Spans(continued), Spans(own));
    let expected = ["create_order", "reserve_stock", "charge", "confirm"]
        .map(|step| format!("attempt {step} < step {step} < run place_order < request"));
    assert_eq!(continued.attempts(), expected);
    assert_eq!(own.attempts(), expected);
    assert_eq!(continued.0.iter().find(|span| span["name"] == "request").unwrap()["parentSpanId"], caller);
}

#[tokio::test]
async fn a_failed_export_is_logged_and_harms_no_checkout() {
    skip_without!(Postgres, Localstripe);
    let (shop, mut collector) = (Shop::open().await, Collector::start().await);
    collector.url.push_str("/wrong-path");
    let (cart, service) = (shop.cart(1).await, Service::start_traced(&shop, &collector).await);
    assert_eq!(service.pay(&cart, 1).await.0, 200);
    service.terminate();
    service.logged("ExportError").await;
    assert!(service.exits_successfully().await);
}

const IN_OWN_PROCESS: &str = "CHECKOUT_TEST_IN_OWN_PROCESS";

fn is_in_own_process() -> bool {
    std::env::var_os(IN_OWN_PROCESS).is_some()
}

/// Runs one test again, and returns its log. A process has only one subscriber and one propagator, so a test that sets
/// them cannot share its process.
fn run_in_own_process(test: &str, collector: Option<&Collector>) -> String {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["--exact", test]).envs([(IN_OWN_PROCESS, "1"), ("NO_COLOR", "1")]);
    let output = command.envs(collector::settings(collector)).output().unwrap();
    let log = String::from_utf8(output.stdout).unwrap();
    let has_passed = output.status.success() && log.contains(" 1 passed");
    assert!(has_passed, "{log}{}", String::from_utf8_lossy(&output.stderr));
    log
}

/// Starts an order within the caller's span, runs it on two workers in succession, and exports the spans.
async fn order_on_two_workers() {
    let provider = telemetry::init().unwrap().unwrap();
    let store = Arc::new(MemoryStore::new());
    let worker = || Engine::builder(store.clone(), ()).defaults(Defaults::V1).saga::<order>().saga::<payment>().start();
    let (client, first) = (Client::new(store.clone()), worker().await.unwrap());

    let checkout = async { client.start(order()).key("order-17").await };
    let run = checkout.instrument(tracing::info_span!("checkout")).await.unwrap();
    wait_until("the order waits", async || run.status().await.unwrap().state == State::Waiting).await;
    first.stop(seconds(5)).await;

    let second = worker().await.unwrap();
    run.send(Confirmed).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(()));
    second.stop(seconds(5)).await;
    let trace = client.inspect(run.id()).await.unwrap().trace.unwrap();
    provider.force_flush().unwrap();
    tracing::info!("sent trace {}", trace.trace_id());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_caller_both_workers_and_the_child_are_one_trace() {
    if is_in_own_process() {
        return order_on_two_workers().await;
    }
    let collector = Collector::start().await;
    let log = run_in_own_process("traces::the_caller_both_workers_and_the_child_are_one_trace", Some(&collector));

    let spans = collector.spans();
    let charge = "attempt charge < step charge < run payment < run order < checkout";
    assert_eq!(spans.attempts(), ["attempt check_stock < step check_stock < run order < checkout", charge, charge]);
    let attribute = |span: &Value, key: &str| {
        let found = span["attributes"].as_array().unwrap().iter().find(|attribute| attribute["key"] == key)?;
        found["value"]["stringValue"].as_str().map(str::to_owned)
    };
    let failed: Vec<_> = spans.0.iter().filter(|span| span["status"]["code"] == 2).collect();
    assert_eq!(failed.iter().map(|span| &span["name"]).collect::<Vec<_>>(), ["attempt charge", "step charge"]);
    assert!(failed.iter().all(|span| attribute(span, "error.type").as_deref() == Some("transient")));
    assert_eq!(spans.0.iter().filter(|span| attribute(span, "error.type").is_some()).count(), 2);
    for key in ["step", "typed_sagas.step.name"] {
        assert_eq!(attribute(failed[1], key).as_deref(), Some("charge"), "{key}");
    }
    assert!(
        spans.0.iter().filter(|span| spans.path(span) == "run order < checkout").count() >= 2,
        "each worker has a span of the order"
    );
    let (_, trace) = log.lines().find_map(|line| line.split_once("sent trace ")).unwrap();
    assert!(spans.0.iter().all(|span| span["traceId"] == trace));

    let line = log.lines().find(|line| line.contains("the article is in stock")).unwrap();
    assert!(["run{run=", "key=\"order-17\"", ":0:check_stock\""].iter().all(|field| line.contains(field)), "{line}");
}

#[test]
fn an_untraced_run_and_its_child_share_a_trace_despite_faults() {
    if !is_in_own_process() {
        run_in_own_process("traces::an_untraced_run_and_its_child_share_a_trace_despite_faults", None);
        return;
    }
    let provider = opentelemetry_sdk::trace::SdkTracerProvider::builder().build();
    tracing_subscriber::registry().with(tracing_opentelemetry::layer().with_tracer(provider.tracer("test"))).init();
    typed_sagas::trace::set_propagator(telemetry::OpenTelemetry).unwrap();
    let summary = typed_sagas::simulate::explore(order)
        .defaults(Defaults::V1)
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
