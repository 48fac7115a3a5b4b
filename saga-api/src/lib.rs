//! The HTTP API, with which scripts and services start runs, send signals, wait for outcomes and decide reviews.
//!
//! This crate only translates between HTTP and [`saga_core::operator`], which authorizes, performs and audits every
//! action. `GET /v1/openapi.json` describes all operations, with the schemas of the registered sagas.
//!
//! Mount it in your own server, and provide a function that identifies the caller of a request:
//!
//! ```
//! use axum::Router;
//! use saga_api::{Api, bearer_token};
//! use saga_core::operator::{Identity, OperatorClient};
//! use saga_core::store::MemoryStore;
//! use std::sync::Arc;
//!
//! # fn look_up(_token: &str) -> Option<Identity> { None }
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() {
//! let client = OperatorClient::new(Arc::new(MemoryStore::new()));
//! let api = Api::new(client, |request| look_up(bearer_token(request)?));
//! let app: Router = Router::new().nest_service("/sagas", api.router());
//! # drop(app);
//! # }
//! ```
//!
#![doc = include_str!("docs/rules.md")]

mod bodies;
mod call;
mod handlers;
mod large_integers;
mod limits;
mod openapi;
mod operation;
mod problem;
mod query_string;
mod router;

pub use router::{Api, bearer_token};
