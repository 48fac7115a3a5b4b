//! Health probes and Prometheus metrics.

use crate::state::App;
use axum::extract::State;
use axum::http::StatusCode;
use std::time::Duration;
// ANCHOR: monitoring
use metrics_exporter_prometheus::{BuildError, Matcher, PrometheusBuilder, PrometheusHandle};

pub(crate) async fn live(State(app): State<App>) -> StatusCode {
    if app.engine.health().is_live() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE }
}

pub(crate) async fn ready(State(app): State<App>) -> StatusCode {
    if app.engine.health().is_ready() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE }
}

/// Call this before opening the store, or the metrics that the library registers at startup are lost.
pub(crate) fn install_metrics() -> Result<PrometheusHandle, BuildError> {
    let buckets = [0.005, 0.025, 0.1, 0.25, 1.0, 2.5, 10.0, 30.0, 120.0, 600.0];
    let builder = PrometheusBuilder::new().set_buckets_for_metric(Matcher::Suffix("_seconds".to_owned()), &buckets)?;
    let metrics = builder.install_recorder()?;
    // Without upkeep, samples pile up in memory until the next scrape.
    let upkeep = metrics.clone();
    tokio::spawn(async move {
        loop {
            tokio::time::sleep(Duration::from_secs(5)).await;
            upkeep.run_upkeep();
        }
    });
    Ok(metrics)
}
// ANCHOR_END: monitoring
