//! Opens connections to one server: parses the URL as libpq does, and gets current credentials for each connection.

mod address;
#[cfg(feature = "tls-no-provider")]
mod issuer;
mod login;
mod parameters;
mod passfile;
mod probe;
mod server;
mod service;
mod tls;

pub(crate) use address::{Addresses, parse};
pub(crate) use server::{BeforeConnect, Server, Source};
