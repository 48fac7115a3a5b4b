//! Starts the engine and the HTTP server, and stops them gracefully.

mod order;
mod routes;
mod services;
mod store;
#[cfg(test)]
mod tests;

use anyhow::Context;
use services::Services;
use std::env;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::net::TcpListener;
use typed_sagas::console::{ConsoleServer, PeopleFile, Users};
use typed_sagas::operator::OperatorClient;
use typed_sagas::prelude::*;

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    tracing_subscriber::fmt::init();
    let address = env::var("ADDRESS").unwrap_or_else(|_| "127.0.0.1:3000".into());
    let listener = TcpListener::bind(&address)
        .await
        .with_context(|| format!("cannot listen on {address}: set ADDRESS"))?;
    let address = listener.local_addr()?;
    let store = Arc::new(store::open().await?);

    let operators = OperatorClient::new(store.clone());
    let console = match env::var_os("CONSOLE_PEOPLE") {
        Some(file) => ConsoleServer::from_file(operators, PeopleFile::open(file)?),
        // Nobody can log in.
        None => ConsoleServer::new(operators, Users::default()),
    };
    let console = console.router(!address.ip().is_loopback());

    let shutdown = shutdown_signal()?;
    let builder = order::register(Engine::builder(store, Services));
    let engine = Arc::new(builder.start().await?);
    let app = routes::router(engine.clone()).nest_service("/admin", console);
    let app = app.into_make_service_with_connect_info::<SocketAddr>();
    tracing::info!("listening on http://{address}");
    let served = axum::serve(listener, app)
        .with_graceful_shutdown(shutdown)
        .await;

    // Steps in flight get this long to finish. The next process continues the runs.
    engine.stop(seconds(15)).await;
    Ok(served?)
}

/// Returns a future that waits for Ctrl-C or SIGTERM.
#[cfg(unix)]
fn shutdown_signal() -> std::io::Result<impl Future<Output = ()>> {
    use tokio::signal::unix::{SignalKind, signal};
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    Ok(async move {
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
        }
    })
}

/// Returns a future that waits for Ctrl-C.
#[cfg(windows)]
fn shutdown_signal() -> std::io::Result<impl Future<Output = ()>> {
    let mut interrupt = tokio::signal::windows::ctrl_c()?;
    Ok(async move { interrupt.recv().await.unwrap_or(()) })
}
