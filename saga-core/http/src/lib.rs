//! The HTTP client for steps of typed-sagas.
//!
//! This crate is internal: its API can change in any release. Use `typed_sagas::http`, which re-exports the stable
//! part.
//!
//! A [`Request`] gets its headers from the step's `context`. `exchange` passes it to a `transport`, or to the simulator
//! through [`intercept`]. `status` classifies the response, and `failure` describes it.

mod context;
mod digest;
mod encoding;
mod endpoint;
mod evidence;
mod exchange;
mod failure;
mod findings;
mod grpc;
pub mod intercept;
mod key_guards;
mod keys;
mod not_found;
mod oauth;
mod preset;
mod redirect;
mod remote;
mod request;
mod reqwest_client;
mod response;
mod retries;
mod status;
pub mod transport;

pub use context::{HttpContext, step_headers};
pub use failure::HttpFailure;
pub use http::{HeaderMap, Method, StatusCode};
pub use keys::item_key;
pub use preset::Preset;
pub use remote::{InvalidRemote, Remote, RemoteBuilder};
pub use request::{Request, segment};
pub use reqwest_client::SendStep;
pub use response::Response;
pub use transport::{Body, HttpService};
