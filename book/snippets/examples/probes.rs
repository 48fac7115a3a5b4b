//! An axum service in production: its start-up, notifier, probes and shutdown.

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::get;
use book_snippets::{ApiError, PaymentId, Shop};
use std::env;
use std::error::Error;
use std::sync::Arc;
use typed_sagas::webhook::{Format, Webhook};
use typed_sagas::{Defaults, EngineBuilder, prelude::*};

#[step(irreversible, idempotent(key))]
pub async fn charge(cx: &StepCx<Shop>) -> Result<PaymentId, ApiError> {
    cx.env().payments.charge(cx.key(), "order-7", 1_500).await
}

#[saga(version = 1, owner = "payments")]
pub async fn order(cx: &mut Saga) -> Result<(), StepError<ApiError>> {
    charge(cx).await?;
    Ok(())
}

#[cfg(unix)]
pub async fn serve(shop: Shop, app: Router, listener: tokio::net::TcpListener) -> Result<(), Box<dyn Error>> {
    use tokio::signal::unix::{SignalKind, signal};

    // ANCHOR: serve
    let mut sigterm = signal(SignalKind::terminate())?;
    let store = Arc::new(PgStore::open(&env::var("DATABASE_URL")?).await?);
    let chat = Webhook::with_format(Format::Slack, &env::var("SLACK_URL")?, "")?;
    let builder = Engine::builder(store, shop).defaults(Defaults::V1).saga::<order>().notify(chat);
    let engine = Arc::new(builder.start().await?);

    let shutdown = async move { sigterm.recv().await.unwrap_or(()) };
    axum::serve(listener, app.merge(probes(engine.clone()))).with_graceful_shutdown(shutdown).await?;
    engine.stop(seconds(15)).await;
    // ANCHOR_END: serve
    Ok(())
}

pub async fn start_with_pager(builder: EngineBuilder<Shop>) -> Result<Engine<Shop>, Box<dyn Error>> {
    // ANCHOR: pager
    let url = "https://events.pagerduty.com/v2/enqueue";
    let pager = Webhook::with_format(Format::PagerDuty, url, &env::var("INTEGRATION_KEY")?)?;
    let builder = builder.defaults(Defaults::V1).notify_by_cause(pager, Some("https://ops.example.com"));
    // ANCHOR_END: pager
    Ok(builder.start().await?)
}

// ANCHOR: probes
fn probes(engine: Arc<Engine<Shop>>) -> Router {
    Router::new().route("/livez", get(live)).route("/readyz", get(ready)).with_state(engine)
}

async fn live(State(engine): State<Arc<Engine<Shop>>>) -> StatusCode {
    if engine.health().is_live() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE }
}

async fn ready(State(engine): State<Arc<Engine<Shop>>>) -> StatusCode {
    if engine.health().is_ready() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE }
}
// ANCHOR_END: probes

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    use tower::ServiceExt;

    let engine = Arc::new(Engine::builder(Arc::new(MemoryStore::new()), Shop::default()).start().await?);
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
