//! The console as its own server: people log in with a token. Decides whose session a request belongs to; knows no page of the console.

mod people;
mod proxy;
mod sessions;

pub use people::{NotPeople, People, Person, fresh_token};
pub use proxy::{NotAProxy, Proxy};

use crate::context::home;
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
use proxy::visitor;
use saga_core::operator::{OperatorClient, Principal};
use saga_core::store::audit::{Actor, ActorKind};
use sessions::Sessions;
use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::net::TcpListener;

/// The web console as its own server, with a login by token.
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

/// The cookie that names a session. Browsers send the cookies of one host to all of its ports, so one with a port has it in the name.
const COOKIE: &str = "saga_console";

#[derive(Clone)]
struct Login {
    people: Arc<People>,
    sessions: Arc<Sessions>,
    proxies: Arc<[Proxy]>,
    /// Whether others than this machine can reach it: then the cookie travels encrypted or not at all.
    is_open: bool,
}

impl Served {
    /// Makes the server for these people.
    pub fn new(client: OperatorClient, people: People) -> Served {
        Served { client, people, proxies: Vec::new() }
    }

    /// Names the proxies that stand before the console and speak TLS. The console then takes the address of a visitor from their `X-Forwarded-For`, and
    /// its cookie travels encrypted or not at all.
    #[must_use]
    pub fn behind(self, proxies: impl IntoIterator<Item = Proxy>) -> Served {
        Served { proxies: proxies.into_iter().collect(), ..self }
    }

    /// Serves the console until `stop` completes; then all sessions end. This server has no TLS. If other machines can reach the listener, put a
    /// proxy with TLS in front of it, and name it with [`Served::behind`]: without TLS, browsers do not send the session's cookie, and nobody can
    /// log in.
    ///
    /// # Errors
    /// When the listener has no address.
    pub async fn serve(self, listener: TcpListener, stop: impl Future<Output = ()> + Send + 'static) -> io::Result<()> {
        let is_open = !listener.local_addr()?.ip().is_loopback();
        let service = self.router(is_open).into_make_service_with_connect_info::<SocketAddr>();
        axum::serve(listener, service).with_graceful_shutdown(stop).await
    }

    /// The pages, with the login. Set `is_open` if other machines can reach the server: then the session's cookie needs TLS.
    pub fn router(self, is_open: bool) -> Router {
        let is_open = is_open || !self.proxies.is_empty();
        let colleagues = self.people.names();
        let (people, proxies) = (Arc::new(self.people), self.proxies.into());
        let login = Login { people, sessions: Arc::default(), proxies, is_open };
        let asked = login.clone();
        let console = Console::new(self.client, move |request| asked.who(request)).of(colleagues);
        let login = Router::new()
            .route("/login", get(form).post(log_in))
            .route("/logout", axum::routing::post(log_out))
            .with_state(login)
            .layer(from_fn(middleware::guarded));
        console.router().merge(login).layer(from_fn(to_login))
    }
}

/// The name of the cookie for the address under which a browser knows this console.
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
    fn who(&self, request: &Parts) -> Option<Principal> {
        // A page that looks for news by itself does not keep its session alive.
        let by_itself = request.headers.contains_key("x-by-itself");
        let id = self.sessions.person(session(&request.headers)?, !by_itself)?;
        let person = self.people.with_id(&id)?;
        let from = visitor(request, &self.proxies)
            .map_or_else(|| "console".to_owned(), |address| format!("console, {address}"));
        Some(Principal {
            actor: Actor { id: person.id.clone(), name: person.name.clone(), kind: ActorKind::Person },
            role: person.role,
            payloads: person.payloads,
            origin: from,
        })
    }

    /// The line that sets the cookie; of an empty session, that removes it. A browser says where a form comes from: where that is encrypted, the
    /// cookie stays so, whether a proxy was named or not.
    fn cookie(&self, headers: &HeaderMap, session: &str) -> String {
        let is_encrypted = headers.get(header::ORIGIN).is_some_and(|origin| origin.as_bytes().starts_with(b"https://"));
        let secure = if self.is_open || is_encrypted { "; Secure" } else { "" };
        let gone = if session.is_empty() { "; Max-Age=0" } else { "" };
        format!("{}={session}; Path=/; HttpOnly; SameSite=Strict{secure}{gone}", cookie_name(headers))
    }
}

/// Sends people who are not logged in to the login page, and back afterwards.
async fn to_login(request: Request, next: Next) -> Response {
    let is_page = *request.method() == Method::GET && !request.headers().contains_key("x-by-itself");
    let from_elsewhere =
        request.headers().get("sec-fetch-site").is_some_and(|site| site == "cross-site" || site == "same-site");
    let wanted = request.uri().path_and_query().map_or("/", |path| path.as_str()).to_owned();
    let response = next.run(request).await;
    if response.status() == StatusCode::UNAUTHORIZED && is_page {
        if from_elsewhere {
            // Somebody follows a link in a chat or a mail. Browsers keep the cookie back then, and send it when the page loads itself once more.
            return ([(header::REFRESH, "0"), (header::CACHE_CONTROL, "no-store")], "One moment\u{2026}")
                .into_response();
        }
        return Redirect::to(&format!("/login{}", Fields::default().with("to", Some(&wanted)).link())).into_response();
    }
    response
}

async fn form(request: Request) -> Markup {
    let query = Fields::of(request.uri().query().unwrap_or_default().as_bytes());
    let (parts, _) = request.into_parts();
    login_page(&home(&parts), query.get("to"), None)
}

fn login_page(home: &str, to: Option<&str>, wrong: Option<&str>) -> Markup {
    layout::bare(
        home,
        "Log in",
        &html! {
            @if let Some(wrong) = wrong { p.notice.bad role="alert" { (wrong) } }
            form.sheet method="post" action="/login" {
                input type="hidden" name="to" value=[to];
                label.wide { span { "Your token, from your administrator or from " code { "saga token" } } input type="password" name="token" required autofocus autocomplete="current-password"; }
                button type="submit" { "Log in" }
            }
        },
    )
}

async fn log_in(State(login): State<Login>, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    // A login is a token and a path: whatever is longer is none.
    let body: Bytes = axum::body::to_bytes(body, 16 * 1_024).await.unwrap_or_default();
    let (form, from) = (Fields::of(&body), visitor(&parts, &login.proxies));
    let token = form.get("token").unwrap_or_default();
    let again = |status: StatusCode, wrong: &str| (status, login_page("", form.get("to"), Some(wrong))).into_response();
    if !login.sessions.may_try(token) {
        return again(
            StatusCode::TOO_MANY_REQUESTS,
            "Too many wrong tokens began like this one. Try again in a minute.",
        );
    }
    let Some(person) = login.people.with_token(token) else {
        login.sessions.was_wrong(token);
        tracing::warn!(?from, "a login with a wrong token was refused");
        return again(StatusCode::FORBIDDEN, "This token is wrong.");
    };
    tracing::info!(person = person.id, ?from, "logged in");
    // Only to a page of this server: `//` would begin another one's name.
    let to = form.get("to").filter(|to| to.starts_with('/') && !to.starts_with("//") && !to.contains('\\'));
    let mut response = Redirect::to(to.unwrap_or("/")).into_response();
    set(&mut response, &login.cookie(&parts.headers, &login.sessions.begin(&person.id)));
    response
}

async fn log_out(State(login): State<Login>, headers: HeaderMap) -> Response {
    if let Some(session) = session(&headers) {
        login.sessions.end(session);
    }
    let mut response = Redirect::to("/login").into_response();
    set(&mut response, &login.cookie(&headers, ""));
    response
}

fn set(response: &mut Response, cookie: &str) {
    if let Ok(value) = HeaderValue::from_str(cookie) {
        response.headers_mut().insert(header::SET_COOKIE, value);
    }
}
