//! The web console: people decide reviews here, and look after runs, batches and sagas. [`saga_core::operator`] checks for every request what a
//! person may do; this crate decides only how it looks.
//!
//! Mount it behind your own login, and tell it who sends a request:
//!
//! ```
//! use axum::Router;
//! use saga_console::Console;
//! use saga_core::operator::{OperatorClient, Principal};
//! use saga_core::store::MemoryStore;
//! use std::sync::Arc;
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() {
//! let client = OperatorClient::new(Arc::new(MemoryStore::new()));
//! // Your own login has put a `Principal` into the request. Without one, the console shows nothing.
//! let console = Console::new(client, |request| request.extensions.get::<Principal>().cloned());
//! let app: Router = Router::new().nest("/ops", console.router());
//! # drop(app);
//! # }
//! ```
//!
//! If you have no login, use [`Served`]: people log in with a token.

mod batch_state;
mod calendar;
mod components;
mod context;
mod display;
mod duplicate_forms;
mod error;
mod extractors;
mod fields;
mod layout;
mod middleware;
mod pages;
mod query;
mod routes;
mod sent_forms;
mod serve;
mod state;
mod value_form;

pub use routes::Console;
pub use serve::{NotAProxy, NotPeople, People, Person, Proxy, Served, fresh_token};
