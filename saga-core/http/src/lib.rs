//! The HTTP client for steps of typed-sagas.
//!
//! This crate is internal: its API can change in any release. Use `typed_sagas::http`, which re-exports the stable
//! part.
//!
//! `exchange` takes a [`Request`] through these stages:
//!
//! 1. `key_style` chooses its idempotency key, and `context` adds the other headers of its attempt.
//! 2. `key_guards` stops it if that key would do harm. `retries` compares it with the writes of earlier attempts.
//! 3. A `transport` sends it, or the simulator receives it through [`intercept`].
//! 4. `classification` turns the response into a success or an [`HttpFailure`], by its `status` or by a [`Preset`].
//! 5. `evidence` logs what that result proves, so that the engine can correct an outcome that asserts more.

mod classification;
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
mod key_style;
mod keys;
mod not_found;
mod oauth;
mod other_operation;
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
