//! The service's entry point.

use anyhow::Context;
use shop::config::Config;
use tokio::net::TcpListener;
use tracing_subscriber::EnvFilter;

// ANCHOR: main
#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new("info,sqlx=warn"));
    tracing_subscriber::fmt().json().with_span_list(false).with_env_filter(filter).init();

    let config = Config::read(|name| std::env::var(name).ok())?;
    let listener = TcpListener::bind(config.listen_address).await.context("cannot listen on LISTEN_ADDRESS")?;
    shop::server::run(config, listener).await
}
// ANCHOR_END: main
