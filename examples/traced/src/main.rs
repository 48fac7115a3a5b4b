//! Starts an order within the caller's span, runs it on two workers in succession, and exports all spans to a
//! collector.
//!
//! The collector's address is `http://localhost:4318`, unless `OTEL_EXPORTER_OTLP_ENDPOINT` is set.
#![allow(clippy::print_stdout, reason = "the example prints its result")]

use opentelemetry::trace::TracerProvider;
use opentelemetry_otlp::{Protocol, SpanExporter, WithExportConfig};
use opentelemetry_sdk::{Resource, trace::SdkTracerProvider};
use std::error::Error;
use std::sync::Arc;
use traced::order::{Confirmed, order, payment};
use traced::propagator::OpenTelemetry;
use tracing::{Instrument, Level};
use tracing_subscriber::{filter::Targets, layer::SubscriberExt, util::SubscriberInitExt};
use typed_sagas::time::{millis, seconds};
use typed_sagas::{Client, Defaults, Engine, MemoryStore, decide::State};

fn main() -> Result<(), Box<dyn Error>> {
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

    let trace = tokio::runtime::Runtime::new()?.block_on(run_order())?;
    provider
        .force_flush()
        .map_err(|error| format!("cannot export the spans; start a collector with collector.yaml: {error}"))?;
    println!("sent trace {trace}");
    Ok(())
}

/// Runs one order, and returns its trace ID.
async fn run_order() -> Result<String, Box<dyn Error>> {
    let store = Arc::new(MemoryStore::new());
    let worker = || Engine::builder(store.clone(), ()).defaults(Defaults::V1).saga::<order>().saga::<payment>().start();
    let (client, first) = (Client::new(store.clone()), worker().await?);

    let checkout = async { client.start(order()).key("order-17").await };
    let run = checkout.instrument(tracing::info_span!("checkout")).await?;
    while run.status().await?.state != State::Waiting {
        tokio::time::sleep(millis(10)).await;
    }
    first.stop(seconds(5)).await;

    let second = worker().await?;
    run.send(Confirmed).await?;
    println!("{:?}", run.outcome().await?);
    second.stop(seconds(5)).await;
    Ok(client.inspect(run.id()).await?.trace.ok_or("the run has no trace")?.trace_id().to_owned())
}
