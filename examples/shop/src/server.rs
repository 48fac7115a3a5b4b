//! Starts the engine and the HTTP server, and shuts them down.

use crate::config::Config;
use crate::order::order;
use crate::shipping::CARRIER;
use crate::state::{App, Services};
use crate::{api, db, monitoring, webhook};
use anyhow::Context;
use axum::routing::{get, post};
use sqlx::PgPool;
use sqlx::postgres::PgPoolOptions;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::net::TcpListener;
use typed_sagas::prelude::*;
use typed_sagas::{Breaker, Defaults, EngineBuilder, Settings, StepPolicy};
use typed_sagas::{console::ConsoleServer, operator::OperatorClient, postgres::PgOptions};

const PAYMENTS: Breaker = Breaker::named("payments");

/// Registers the order saga, and the sagas that it starts.
pub fn register(builder: EngineBuilder<Services>) -> EngineBuilder<Services> {
    let with_breaker = |policy: StepPolicy| policy.breaker(PAYMENTS);
    builder
        .defaults(Defaults::V1)
        .saga_with_children::<order>()
        .step_policy::<payments::authorize>(with_breaker)
        .step_policy::<payments::capture>(with_breaker)
        .step_policy::<payments::refund>(with_breaker)
}

/// Runs the service until it gets SIGTERM or Ctrl-C.
///
/// # Errors
/// Fails if the service cannot start, for example because the database is unreachable.
pub async fn run(config: Config, listener: TcpListener) -> anyhow::Result<()> {
    let metrics = monitoring::install_metrics()?;
    let pool: PgPool = (PgPoolOptions::new().acquire_timeout(seconds(5)).connect_with(config.database).await)
        .context("cannot connect to DATABASE_URL")?;
    db::create_tables(&pool).await.context("cannot create the shop's tables")?;

    let store = PgOptions::pool(pool.clone()).open().await?;
    let services = Services { payments: config.payments, carrier: config.carrier, store: store.clone() };
    let mut settings = Settings::default();
    settings.lease = config.lease;
    settings.renew = settings.renew.min(config.lease / 4);
    let mut engine = register(Engine::builder(Arc::new(store.clone()), services))
        .step_policy::<payments::authorize>(|policy| policy.timeout(config.authorize_timeout))
        .settings(settings);
    for breaker in [PAYMENTS, CARRIER] {
        engine = engine.breaker(breaker.failure_threshold(config.breaker_threshold.get()));
    }
    if let Some(pager) = config.pager {
        engine = engine.notify_by_cause(pager, config.console_url.as_deref());
    }
    let engine = Arc::new(engine.start().await?);

    let address = listener.local_addr()?;
    let console = ConsoleServer::new(OperatorClient::new(Arc::new(store.clone())), config.console_users);
    let requires_tls = !address.ip().is_loopback();
    let router = api::routes()
        .route("/webhooks/payments", post(webhook::receive))
        .route("/livez", get(monitoring::live))
        .route("/readyz", get(monitoring::ready))
        .route("/metrics", get(async move || metrics.render()))
        .nest_service("/admin", console.router(requires_tls))
        .with_state(App { engine: engine.clone(), store, pool, webhook_signatures: config.webhook_signatures });

    let shutdown = shutdown_signal()?;
    let (stop_server, stopped) = tokio::sync::oneshot::channel::<()>();
    let server = axum::serve(listener, router.into_make_service_with_connect_info::<SocketAddr>());
    let server = tokio::spawn(server.with_graceful_shutdown(async { stopped.await.unwrap_or(()) }).into_future());
    tracing::info!(%address, "listening");

    shutdown.await;
    tracing::info!("shutting down");
    drop(stop_server);
    let grace = seconds(20); // shorter than the 30 seconds that Kubernetes allows by default
    let (requests, runs_handed_over) = tokio::join!(tokio::time::timeout(grace, server), engine.stop(grace));
    tracing::info!(requests_finished = requests.is_ok(), runs_handed_over, "stopped");
    Ok(())
}

/// Installs the signal handlers at once, and returns a future that waits for a signal.
#[cfg(unix)]
fn shutdown_signal() -> io::Result<impl Future<Output = ()>> {
    use tokio::signal::unix::{SignalKind, signal};
    let (mut terminate, mut interrupt) = (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
    Ok(async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
    })
}

#[cfg(windows)]
fn shutdown_signal() -> io::Result<impl Future<Output = ()>> {
    let mut interrupt = tokio::signal::windows::ctrl_c()?;
    Ok(async move { interrupt.recv().await.unwrap_or(()) })
}
