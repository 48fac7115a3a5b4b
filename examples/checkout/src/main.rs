//! Starts the engine beside the HTTP server, and stops both.

use anyhow::Context;
use checkout::saga::{Services, register};
use checkout::{schema, telemetry, web};
use saga_diesel_async::Database;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use typed_sagas::{Client, Engine, PgStore, webhook::Webhook};

fn setting(name: &str) -> anyhow::Result<String> {
    std::env::var(name).with_context(|| format!("cannot read {name}"))
}

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let traces = telemetry::init()?;
    let pool = schema::pool(&setting("DATABASE_URL")?)?;
    // The SDK appends its paths to this URL, so it must end with a slash.
    let stripe_url = format!("{}/", setting("STRIPE_URL")?.trim_end_matches('/'));
    let stripe = stripe::ClientBuilder::new(setting("STRIPE_SECRET_KEY")?).url(stripe_url).build()?;
    let listener = TcpListener::bind(setting("LISTEN_ADDRESS")?).await.context("cannot listen on LISTEN_ADDRESS")?;
    let shutdown = shutdown_signal()?;

    // ANCHOR: engine
    let store = Arc::new(PgStore::open(&setting("DATABASE_URL")?).await?);
    let services = Services { database: Database::new(pool.clone()), stripe };
    let pager = Webhook::new(&setting("PAGER_URL")?, &setting("PAGER_SECRET")?)?;
    let engine = register(Engine::builder(store, services)).notify(pager).start().await?;

    let app = web::router(web::App { pool, sagas: Client::clone(&engine) });
    tracing::info!("listening on {}", listener.local_addr()?);
    axum::serve(listener, app).with_graceful_shutdown(shutdown).await?;
    engine.stop(Duration::from_secs(15)).await;
    // ANCHOR_END: engine
    if let Some(Err(error)) = traces.map(|provider| provider.shutdown()) {
        tracing::warn!(%error, "cannot export the last spans");
    }
    Ok(())
}

#[cfg(unix)]
fn shutdown_signal() -> std::io::Result<impl Future<Output = ()>> {
    let mut signal = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::terminate())?;
    Ok(async move { signal.recv().await.unwrap_or(()) })
}

#[cfg(windows)]
fn shutdown_signal() -> std::io::Result<impl Future<Output = ()>> {
    let mut signal = tokio::signal::windows::ctrl_c()?;
    Ok(async move { signal.recv().await.unwrap_or(()) })
}
