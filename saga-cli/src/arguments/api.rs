//! The arguments of `saga api`.

use clap::Args;
use std::net::SocketAddr;
use std::num::NonZeroU32;
use std::path::PathBuf;

#[derive(Debug, Args)]
pub(crate) struct Api {
    /// The address to listen on. If other machines can reach it, put a TLS proxy in front of it
    #[arg(long, default_value = "127.0.0.1:8788")]
    pub(crate) listen: SocketAddr,
    /// The people and programs that may call the API, as a JSON array of the objects that `saga token` prints. Changes
    /// apply at once
    #[arg(long, value_name = "FILE")]
    pub(crate) people: PathBuf,
    /// The address or network of a TLS proxy whose X-Forwarded-For header is trusted; can be repeated
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) proxy: Vec<saga_console::Proxy>,
    /// The number of requests per second for each token. Twice as many may arrive at once
    #[arg(long, value_name = "REQUESTS", default_value = "100")]
    pub(crate) rate: NonZeroU32,
}
