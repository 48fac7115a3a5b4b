//! The arguments of `saga console` and `saga token`.

use clap::Args;
use saga_console::Proxy;
use std::net::SocketAddr;
use std::path::PathBuf;

#[derive(Debug, Args)]
pub(crate) struct Console {
    /// The address to listen on. If other machines can reach it, put a TLS proxy in front of it
    #[arg(long, default_value = "127.0.0.1:8787")]
    pub(crate) listen: SocketAddr,
    /// A file of the people who may log in with a token, as a JSON array of the objects that `saga token` prints.
    /// Changes apply at once. Without any login option, only you can log in, with a token that is valid until this
    /// command exits
    #[arg(long, value_name = "FILE")]
    pub(crate) people: Option<PathBuf>,
    /// A JSON file that configures login with OpenID Connect. The client secret comes from `--oidc-secret-file`, or
    /// from SAGA_OIDC_CLIENT_SECRET
    #[arg(long, value_name = "FILE")]
    pub(crate) oidc: Option<PathBuf>,
    /// A file that contains the client secret for `--oidc`
    #[arg(long, value_name = "FILE", requires = "oidc")]
    pub(crate) oidc_secret_file: Option<PathBuf>,
    /// A JSON file that configures login by the identity headers of a trusted proxy, such as oauth2-proxy
    #[arg(long, value_name = "FILE")]
    pub(crate) proxy_login: Option<PathBuf>,
    /// The address or network of a TLS proxy whose X-Forwarded-For header is trusted, for example 127.0.0.1 or
    /// 10.0.0.0/8; can be repeated
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) proxy: Vec<Proxy>,
}

#[derive(Debug, Args)]
pub(crate) struct Token {
    /// The display name in the console; defaults to the name in `--as`
    #[arg(long)]
    pub(crate) name: Option<String>,
    /// Allows the person to read the inputs and results of runs
    #[arg(long)]
    pub(crate) payloads: bool,
    /// Creates the token for a program. Its audit records then name a service, not a person
    #[arg(long)]
    pub(crate) program: bool,
}
