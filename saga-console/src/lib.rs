//! The web console, where operators decide reviews and manage runs, batches and sagas.
//!
//! This crate only renders pages and parses forms. [`saga_core::operator`] authorizes and performs every action.
//!
//! Mount it behind your own authentication, and provide a function that identifies the user of a request:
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
//! // Your login middleware adds a `Principal` to the request. Requests without one get a 401.
//! let console = Console::new(client, |request| request.extensions.get::<Principal>().cloned());
//! let app: Router = Router::new().nest_service("/ops", console.router());
//! # drop(app);
//! # }
//! ```
//!
//! If you have no authentication of your own, use [`ConsoleServer`], a standalone server. Users log in to it
//! with a token, through a proxy, or with OpenID Connect (feature `oidc`).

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
mod serve;
mod state;
mod submissions;
mod value;
mod value_form;

pub use routes::Console;
#[cfg(feature = "oidc-no-provider")]
pub use serve::Oidc;
pub use serve::{
    ConsoleServer, LoginConfigError, NotAProxy, ParseUsersError, PeopleFile, PeopleFileError, Person, Proxy,
    ProxyLogin, Users, client_address, fresh_token,
};

// Former names.
#[doc(hidden)]
pub use serve::{ConsoleServer as Served, ParseUsersError as NotPeople, Users as People};
