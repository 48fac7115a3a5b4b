//! Liveness and readiness probes for an axum service.

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::get;
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{Engine, MemoryStore, time::seconds};

// ANCHOR: probes
fn probes(engine: Arc<Engine>) -> Router {
    Router::new().route("/livez", get(live)).route("/readyz", get(ready)).with_state(engine)
}

async fn live(State(engine): State<Arc<Engine>>) -> StatusCode {
    if engine.health().is_live() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE }
}

async fn ready(State(engine): State<Arc<Engine>>) -> (StatusCode, String) {
    let health = engine.health();
    (if health.is_ready() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE }, health.to_string())
}
// ANCHOR_END: probes

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    use tower::ServiceExt;

    let engine = Arc::new(Engine::builder(Arc::new(MemoryStore::new()), ()).start().await?);
    let status = async |path: &str| -> Result<StatusCode, Box<dyn Error>> {
        let request = axum::http::Request::get(path).body(axum::body::Body::empty())?;
        Ok(probes(engine.clone()).oneshot(request).await?.status())
    };
    assert_eq!(status("/readyz").await?, StatusCode::OK);
    engine.stop(seconds(1)).await;
    assert_eq!(status("/readyz").await?, StatusCode::SERVICE_UNAVAILABLE);
    assert_eq!(status("/livez").await?, StatusCode::OK);
    Ok(())
}

#[test]
fn a_stopped_service_fails_only_its_readiness_probe() -> Result<(), Box<dyn Error>> {
    main()
}
