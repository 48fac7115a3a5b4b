//! Starts the engine and the HTTP server, and shuts them down.

use crate::config::Config;
use crate::order::{close_order, order};
use crate::shipping::shipment;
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
// ANCHOR: imports
use typed_sagas::prelude::*;
use typed_sagas::{Settings, console::Served, operator::OperatorClient, postgres::PgOptions};
// ANCHOR_END: imports

/// Runs the service until it gets SIGTERM or Ctrl-C.
///
/// # Errors
/// Fails if the service cannot start, for example because the database is unreachable.
pub async fn run(config: Config, listener: TcpListener) -> anyhow::Result<()> {
    let metrics = monitoring::install_metrics()?;
    let pool: PgPool = (PgPoolOptions::new().acquire_timeout(seconds(5)).connect_with(config.database).await)
        .context("cannot connect to DATABASE_URL")?;
    db::create_tables(&pool).await.context("cannot create the shop's tables")?;

    // ANCHOR: engine
    let store = PgOptions::pool(pool.clone()).open().await?;
    let services = Services { payments: config.payments, carrier: config.carrier, store: store.clone() };
    let mut settings = Settings::default();
    settings.lease = config.lease;
    settings.renew = settings.renew.min(config.lease / 4);
    let engine = Engine::builder(Arc::new(store.clone()), services)
        .saga::<order>()
        .saga::<shipment>()
        .saga::<close_order>()
        .default_retry(Retry::PATIENT)
        .settings(settings);
    let engine = Arc::new(engine.start().await?);
    // ANCHOR_END: engine

    // ANCHOR: routes
    let address = listener.local_addr()?;
    let console = Served::new(OperatorClient::new(Arc::new(store.clone())), config.console_users);
    let requires_tls = !address.ip().is_loopback();
    let router = api::routes()
        .route("/webhooks/payments", post(webhook::receive))
        .route("/livez", get(monitoring::live))
        .route("/readyz", get(monitoring::ready))
        .route("/metrics", get(async move || metrics.render()))
        .nest_service("/admin", console.router(requires_tls))
        .with_state(App { engine: engine.clone(), store, pool, webhook_signatures: config.webhook_signatures });
    // ANCHOR_END: routes

    // ANCHOR: shutdown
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
    // ANCHOR_END: shutdown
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
