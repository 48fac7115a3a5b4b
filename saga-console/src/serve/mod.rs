//! The standalone server: logins and session cookies around the console.

mod cookies;
mod login;
mod mapping;
#[cfg(feature = "oidc-no-provider")]
mod oidc;
#[cfg(feature = "oidc-no-provider")]
mod oidc_routes;
mod pages;
mod people;
mod people_file;
mod proxy;
mod proxy_login;
mod sessions;

pub use mapping::LoginConfigError;
#[cfg(feature = "oidc-no-provider")]
pub use oidc::Oidc;
pub use people::{ParseUsersError, Person, Users, fresh_token};
pub use people_file::{PeopleFile, PeopleFileError};
pub use proxy::{NotAProxy, Proxy, client_address};
pub use proxy_login::ProxyLogin;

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
use pages::Methods;
use saga_core::operator::{Access, OperatorClient};
use sessions::Sessions;
use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::net::TcpListener;

/// The web console as a standalone server. Users log in with a token, with OpenID Connect, or through a proxy.
///
#[doc = include_str!("../docs/console_server.md")]
#[doc(alias = "Served")]
pub struct ConsoleServer {
    client: OperatorClient,
    people: PeopleFile,
    proxies: Vec<Proxy>,
    proxy_login: Option<ProxyLogin>,
    #[cfg(feature = "oidc-no-provider")]
    oidc: Option<Oidc>,
}

impl fmt::Debug for ConsoleServer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ConsoleServer").finish_non_exhaustive()
    }
}

impl ConsoleServer {
    /// Creates a server at which `people` can log in. For single sign-on alone, pass [`Users::default`].
    pub fn new(client: OperatorClient, people: Users) -> ConsoleServer {
        ConsoleServer::from_file(client, PeopleFile::fixed(people))
    }

    /// Creates a server at which the people in a file can log in. Changes to the file also apply to open sessions.
    pub fn from_file(client: OperatorClient, people: PeopleFile) -> ConsoleServer {
        ConsoleServer {
            client,
            people,
            proxies: Vec::new(),
            proxy_login: None,
            #[cfg(feature = "oidc-no-provider")]
            oidc: None,
        }
    }

    /// Lets users log in with an OpenID Connect provider.
    #[cfg(feature = "oidc-no-provider")]
    #[must_use]
    pub fn with_oidc(self, oidc: Oidc) -> ConsoleServer {
        ConsoleServer { oidc: Some(oidc), ..self }
    }

    /// Accepts the identity headers of a proxy. That proxy is also trusted as by [`ConsoleServer::behind`].
    ///
    /// The check needs the TCP peer's address. If you serve [`ConsoleServer::router`] yourself, use
    /// [`Router::into_make_service_with_connect_info`], or all headers are refused.
    #[must_use]
    pub fn with_proxy_login(self, proxy_login: ProxyLogin) -> ConsoleServer {
        ConsoleServer { proxy_login: Some(proxy_login), ..self }
    }

    /// Sets the trusted reverse proxies that terminate TLS for the console. The client address is then taken from their
    /// `X-Forwarded-For` header, and the session cookie is marked `Secure`.
    #[must_use]
    pub fn behind(self, proxies: impl IntoIterator<Item = Proxy>) -> ConsoleServer {
        ConsoleServer { proxies: proxies.into_iter().collect(), ..self }
    }

    /// Serves the console until `stop` completes, which also ends all sessions.
    ///
    /// This server has no TLS. If other machines can reach the listener, put a TLS proxy in front of it and pass that
    /// to [`ConsoleServer::behind`]. The session cookie is `Secure` on such a listener, so nobody can log in without
    /// TLS.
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
        let ConsoleServer { client, people, mut proxies, proxy_login, .. } = self;
        proxies.extend(proxy_login.iter().flat_map(|login| &login.proxies));
        #[cfg(feature = "oidc-no-provider")]
        // The URL is absolute, because the attempt's cookie must be set on the host that the provider returns to.
        let oidc_url = self.oidc.as_ref().map(|oidc| format!("{}{}", oidc.console_url, oidc::START_PATH));
        #[cfg(not(feature = "oidc-no-provider"))]
        let oidc_url: Option<String> = None;
        let is_behind_proxy = !proxies.is_empty();
        let has_https_url = oidc_url.as_ref().is_some_and(|url| url.starts_with("https:"));
        let is_open = is_open || is_behind_proxy || has_https_url;
        let has_sso = oidc_url.is_some() || proxy_login.is_some();
        let methods = Methods { has_tokens: !has_sso || !people.is_unused(), oidc_url };
        // With single sign-on, the console does not know everybody who can log in.
        let all_people = if has_sso { None } else { Some(people.clone()) };
        let colleagues = move |access: &Access| {
            let current_people = all_people.as_ref().and_then(PeopleFile::current);
            current_people.map(|people| people.colleagues(access)).unwrap_or_default()
        };
        let console = Console::with_identity(client.clone(), login::identity).with_login(Arc::new(colleagues));
        let login =
            Arc::new(Login { client, people, proxy_login, methods, sessions: Sessions::default(), proxies, is_open });
        let routes = login::routes(login.clone());
        #[cfg(feature = "oidc-no-provider")]
        let routes = self.oidc.map(|oidc| oidc_routes::routes(login.clone(), oidc)).unwrap_or_default().merge(routes);
        let console = console.router().layer(from_fn_with_state(login, login::identify));
        console.merge(routes).layer(from_fn(middleware::protect)).layer(from_fn(redirect_to_login))
    }
}

/// Redirects unauthenticated page loads to the login page. After logging in, the user returns to the requested URL.
async fn redirect_to_login(request: Request, next: Next) -> Response {
    // `console.js` marks its background polls with this header.
    let is_poll = request.headers().contains_key("x-by-itself");
    let is_page = *request.method() == Method::GET && !is_poll;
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
