//! Mocks of the remote services. The demo, the simulator and all other tests use the same ones.

pub(crate) mod carrier;
pub(crate) use payments::mock as provider;

use axum::Router;
use tokio::net::TcpListener;

/// Serves a mock on a free loopback port, and returns its URL.
pub(crate) async fn serve(mock: Router) -> std::io::Result<String> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("http://{}", listener.local_addr()?);
    tokio::spawn(axum::serve(listener, mock).into_future());
    Ok(url)
}
