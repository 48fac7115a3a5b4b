//! The standalone server: token login and session cookies around the console.

mod cookies;
mod login;
mod pages;
mod people;
mod people_file;
mod proxy;
mod sessions;

pub use people::{NotPeople, People, Person, fresh_token};
pub use people_file::{PeopleFile, PeopleFileError};
pub use proxy::{NotAProxy, Proxy};

use crate::Console;
use crate::context::base_path;
use crate::fields::Fields;
use crate::middleware;
use axum::Router;
use axum::extract::Request;
use axum::http::{Method, StatusCode, header};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::{IntoResponse, Redirect, Response};
use login::Login;
use saga_core::operator::{Access, OperatorClient};
use sessions::Sessions;
use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::net::TcpListener;

/// The web console as a standalone server with token login.
pub struct Served {
    client: OperatorClient,
    people: PeopleFile,
    proxies: Vec<Proxy>,
}

impl fmt::Debug for Served {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Served").finish_non_exhaustive()
    }
}

impl Served {
    /// Creates a server at which `people` can log in.
    pub fn new(client: OperatorClient, people: People) -> Served {
        Served::from_file(client, PeopleFile::fixed(people))
    }

    /// Creates a server at which the people in a file can log in. Changes to the file also apply to open sessions.
    pub fn from_file(client: OperatorClient, people: PeopleFile) -> Served {
        Served { client, people, proxies: Vec::new() }
    }

    /// Sets the trusted reverse proxies that terminate TLS for the console. The client address is then taken from their
    /// `X-Forwarded-For` header, and the session cookie is marked `Secure`.
    #[must_use]
    pub fn behind(self, proxies: impl IntoIterator<Item = Proxy>) -> Served {
        Served { proxies: proxies.into_iter().collect(), ..self }
    }

    /// Serves the console until `stop` completes, which also ends all sessions.
    ///
    /// This server has no TLS. If other machines can reach the listener, put a TLS proxy in front of it and pass that
    /// to [`Served::behind`]. The session cookie is `Secure` on such a listener, so nobody can log in without TLS.
    ///
    /// # Errors
    /// Returns an error if the listener's local address cannot be read.
    pub async fn serve(self, listener: TcpListener, stop: impl Future<Output = ()> + Send + 'static) -> io::Result<()> {
        let is_open = !listener.local_addr()?.ip().is_loopback();
        let service = self.router(is_open).into_make_service_with_connect_info::<SocketAddr>();
        axum::serve(listener, service).with_graceful_shutdown(stop).await
    }

    /// Returns the console's router, including the login routes. Set `is_open` if other machines can reach the server:
    /// the session cookie then requires TLS.
    ///
    /// The router can be mounted under any path, with [`Router::nest_service`].
    pub fn router(self, is_open: bool) -> Router {
        let is_open = is_open || !self.proxies.is_empty();
        let Served { client, people, proxies } = self;
        let login = Arc::new(Login {
            client: client.clone(),
            people: people.clone(),
            sessions: Sessions::default(),
            proxies,
            is_open,
        });
        let colleagues =
            move |access: &Access| people.current().map(|people| people.colleagues(access)).unwrap_or_default();
        let console = Console::with_identity(client, login::identity).with_login(Arc::new(colleagues));
        let console = console.router().layer(from_fn_with_state(login.clone(), login::identify));
        console.merge(login::routes(login)).layer(from_fn(middleware::protect)).layer(from_fn(redirect_to_login))
    }
}

/// Redirects unauthenticated page loads to the login page. After logging in, the user returns to the requested URL.
async fn redirect_to_login(request: Request, next: Next) -> Response {
    let is_page = *request.method() == Method::GET && !request.headers().contains_key("x-by-itself");
    let is_cross_site =
        request.headers().get("sec-fetch-site").is_some_and(|site| site == "cross-site" || site == "same-site");
    let (parts, body) = request.into_parts();
    let base = base_path(&parts);
    let wanted = format!("{base}{}", parts.uri.path_and_query().map_or("/", |path| path.as_str()));
    let response = next.run(Request::from_parts(parts, body)).await;
    if response.status() == StatusCode::UNAUTHORIZED && is_page {
        if is_cross_site {
            // Browsers withhold a `SameSite=Strict` cookie when the user follows a link from a chat or an email. Make
            // the page refresh itself, because that request includes the cookie.
            return ([(header::REFRESH, "0"), (header::CACHE_CONTROL, "no-store")], "One moment\u{2026}")
                .into_response();
        }
        return Redirect::to(&format!("{base}/login{}", Fields::default().with("to", Some(&wanted)).query_string()))
            .into_response();
    }
    response
}
