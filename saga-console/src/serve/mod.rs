//! The standalone server: token login and session cookies around the console.

mod people;
mod proxy;
mod sessions;

pub use people::{NotPeople, People, Person, fresh_token};
pub use proxy::{NotAProxy, Proxy};

use crate::context::base_path;
use crate::fields::Fields;
use crate::middleware;
use crate::{Console, layout};
use axum::Router;
use axum::body::Bytes;
use axum::extract::{Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::get;
use maud::{Markup, html};
use proxy::client_address;
use saga_core::operator::{OperatorClient, Principal};
use saga_core::store::audit::{Actor, ActorKind};
use sessions::Sessions;
use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::net::TcpListener;

/// The web console as a standalone server with token login.
pub struct Served {
    client: OperatorClient,
    people: People,
    proxies: Vec<Proxy>,
}

impl fmt::Debug for Served {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Served").finish_non_exhaustive()
    }
}

/// The base name of the session cookie. The port is appended, because browsers share cookies across a host's ports.
const COOKIE: &str = "saga_console";

#[derive(Clone)]
struct Login {
    people: Arc<People>,
    sessions: Arc<Sessions>,
    proxies: Arc<[Proxy]>,
    /// Whether other machines can reach the server. If so, the cookie is marked `Secure`.
    is_open: bool,
}

impl Served {
    /// Creates a server at which `people` can log in.
    pub fn new(client: OperatorClient, people: People) -> Served {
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
        let names = self.people.names();
        let (people, proxies) = (Arc::new(self.people), self.proxies.into());
        let login = Login { people, sessions: Arc::default(), proxies, is_open };
        let authenticator = login.clone();
        let console = Console::new(self.client, move |request| authenticator.principal(request)).with_login(names);
        let login = Router::new()
            .route("/login", get(login_form).post(log_in))
            .route("/logout", axum::routing::post(log_out))
            .with_state(login)
            .layer(from_fn(middleware::protect));
        console.router().merge(login).layer(from_fn(redirect_to_login))
    }
}

/// Returns the cookie name for the host and port in the request.
fn cookie_name(headers: &HeaderMap) -> String {
    let host = headers.get(header::HOST).and_then(|host| host.to_str().ok()).unwrap_or_default();
    let port = host.rsplit_once(':').and_then(|(_, port)| port.parse::<u16>().ok());
    port.map_or_else(|| COOKIE.to_owned(), |port| format!("{COOKIE}_{port}"))
}

fn session(headers: &HeaderMap) -> Option<&str> {
    let wanted = cookie_name(headers);
    let cookies = headers.get_all(header::COOKIE).iter().filter_map(|value| value.to_str().ok());
    let mut cookies = cookies.flat_map(|line| line.split(';')).filter_map(|cookie| cookie.trim().split_once('='));
    cookies.find(|(name, _)| *name == wanted).map(|(_, session)| session)
}

impl Login {
    fn principal(&self, request: &Parts) -> Option<Principal> {
        // `console.js` marks its background polls with this header. They do not keep a session alive.
        let is_poll = request.headers.contains_key("x-by-itself");
        let id = self.sessions.person(session(&request.headers)?, !is_poll)?;
        let person = self.people.with_id(&id)?;
        let origin = client_address(request, &self.proxies)
            .map_or_else(|| "console".to_owned(), |address| format!("console, {address}"));
        Some(Principal {
            actor: Actor { id: person.id.clone(), name: person.name.clone(), kind: ActorKind::Person },
            role: person.role,
            payloads: person.payloads,
            origin,
        })
    }

    /// Returns the `Set-Cookie` value. An empty `session` deletes the cookie. If the request's origin is HTTPS, the
    /// cookie is `Secure` even when no proxy is configured.
    fn cookie(&self, headers: &HeaderMap, session: &str) -> String {
        let is_encrypted = headers.get(header::ORIGIN).is_some_and(|origin| origin.as_bytes().starts_with(b"https://"));
        let secure = if self.is_open || is_encrypted { "; Secure" } else { "" };
        let expiry = if session.is_empty() { "; Max-Age=0" } else { "" };
        format!("{}={session}; Path=/; HttpOnly; SameSite=Strict{secure}{expiry}", cookie_name(headers))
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

async fn login_form(request: Request) -> Markup {
    let query = Fields::parse(request.uri().query().unwrap_or_default().as_bytes());
    let (parts, _) = request.into_parts();
    login_page(&base_path(&parts), query.get("to"), None)
}

fn login_page(base_path: &str, to: Option<&str>, error: Option<&str>) -> Markup {
    let content = html! {
        @if let Some(error) = error { p.notice.bad role="alert" { (error) } }
        form.sheet method="post" action={ (base_path) "/login" } {
            input type="hidden" name="to" value=[to];
            label.wide { span { "Your token, from your administrator or from " code { "saga token" } } input type="password" name="token" required autofocus autocomplete="current-password"; }
            button type="submit" { "Log in" }
        }
    };
    layout::bare(base_path, "Log in", &content)
}

async fn log_in(State(login): State<Login>, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    // A login form holds only a token and a path. A larger body is treated as empty.
    let body: Bytes = axum::body::to_bytes(body, 16 * 1_024).await.unwrap_or_default();
    let (form, from) = (Fields::parse(&body), client_address(&parts, &login.proxies));
    let token = form.get("token").unwrap_or_default();
    let base = base_path(&parts);
    let reject =
        |status: StatusCode, error: &str| (status, login_page(&base, form.get("to"), Some(error))).into_response();
    if !login.sessions.may_try(token) {
        return reject(
            StatusCode::TOO_MANY_REQUESTS,
            "Too many failed attempts with similar tokens. Try again in a minute.",
        );
    }
    let Some(person) = login.people.with_token(token) else {
        login.sessions.record_failure(token);
        tracing::warn!(?from, "a login with a wrong token was refused");
        return reject(StatusCode::FORBIDDEN, "This token is not valid.");
    };
    tracing::info!(person = person.id, ?from, "logged in");
    // Prevent open redirects: a browser treats `//example.org` as a URL on another host. It also reads a backslash as
    // a slash, and ignores tabs.
    let is_unsafe = |character: char| character == '\\' || character.is_control();
    let to = form.get("to").filter(|to| to.starts_with('/') && !to.starts_with("//") && !to.contains(is_unsafe));
    let home = format!("{base}/");
    redirect_with_cookie(to.unwrap_or(&home), &login.cookie(&parts.headers, &login.sessions.create(&person.id)))
}

async fn log_out(State(login): State<Login>, parts: Parts) -> Response {
    if let Some(session) = session(&parts.headers) {
        login.sessions.end(session);
    }
    redirect_with_cookie(&format!("{}/login", base_path(&parts)), &login.cookie(&parts.headers, ""))
}

fn redirect_with_cookie(to: &str, cookie: &str) -> Response {
    let mut response = Redirect::to(to).into_response();
    if let Ok(value) = HeaderValue::from_str(cookie) {
        response.headers_mut().insert(header::SET_COOKIE, value);
    }
    response
}
