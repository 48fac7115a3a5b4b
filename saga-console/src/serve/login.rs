//! Identifies the user of each request, and handles token login and logout.

use super::cookies;
use super::pages::{self, Denied, Methods};
use super::people::Users;
use super::people_file::PeopleFile;
use super::proxy::{Proxy, client_address};
use super::proxy_login::ProxyLogin;
use super::sessions::{Credential, MAX_LIFETIME, Sessions};
use crate::context::base_path;
use crate::fields::Fields;
use axum::Router;
use axum::body::Bytes;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::middleware::Next;
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use saga_core::operator::{Identity, OperatorClient};
use std::sync::Arc;
use std::time::Duration;

/// The state that all kinds of login share.
pub(super) struct Login {
    pub(super) client: OperatorClient,
    pub(super) people: PeopleFile,
    pub(super) proxy_login: Option<ProxyLogin>,
    pub(super) methods: Methods,
    pub(super) sessions: Sessions,
    pub(super) proxies: Vec<Proxy>,
    /// Whether other machines can reach the server. If so, cookies are marked `Secure`.
    pub(super) is_open: bool,
}

/// The request extension that [`identify`] adds. The type is private, so that no outer middleware can add it.
#[derive(Clone)]
struct Identified(Identity);

/// Returns the identity that [`identify`] has found.
pub(super) fn identity(request: &Parts) -> Option<Identity> {
    request.extensions.get().map(|Identified(identity)| identity.clone())
}

/// Adds the user's identity to the request, if it has one.
pub(super) async fn identify(State(login): State<Arc<Login>>, request: Request, next: Next) -> Response {
    // Assets are served to everybody, because the "No access" page needs its style sheet too.
    if request.uri().path().starts_with("/assets/") {
        return next.run(request).await;
    }
    let (mut parts, body) = request.into_parts();
    // A request can have both a proxy's identity headers and a session cookie. The headers take precedence, so that a
    // person behind the proxy cannot act under a second ID.
    let found = match login.proxy_for(&parts) {
        Some(proxy) => match proxy.identity(&parts, login.origin(&parts)) {
            Ok(identity) => proxy.audit_once(&identity, login.audit(&identity, "proxy")).await.map(|()| Some(identity)),
            Err(reason) => {
                login.log_refusal(&parts, "proxy", &reason);
                return pages::no_access(&base_path(&parts), &reason, proxy.logout_url.as_deref());
            }
        },
        None => login.session_identity(&parts),
    };
    match found {
        Ok(Some(identity)) => drop(parts.extensions.insert(Identified(identity))),
        Ok(None) => {}
        Err(denied) => return denied.page(&base_path(&parts)),
    }
    next.run(Request::from_parts(parts, body)).await
}

pub(super) fn routes(login: Arc<Login>) -> Router {
    Router::new().route("/login", get(login_form).post(log_in)).route("/logout", post(log_out)).with_state(login)
}

impl Login {
    /// Returns the source of a request, for audit records.
    pub(super) fn origin(&self, request: &Parts) -> String {
        client_address(request, &self.proxies)
            .map_or_else(|| "console".to_owned(), |address| format!("console, {address}"))
    }

    /// Returns the proxy login, if the request has its headers.
    fn proxy_for(&self, request: &Parts) -> Option<&ProxyLogin> {
        self.proxy_login.as_ref().filter(|proxy| proxy.is_claimed(request))
    }

    /// Renders the login page, with the reason why the last attempt failed.
    pub(super) fn login_page(&self, request: &Parts, to: Option<&str>, denied: Option<&Denied>) -> Response {
        let page = pages::login(&base_path(request), &self.methods, to, denied.map(|denied| denied.message.as_str()));
        (denied.map_or(StatusCode::OK, |denied| denied.status), page).into_response()
    }

    fn people(&self) -> Result<Arc<Users>, Denied> {
        self.people.current().ok_or_else(|| {
            Denied::unavailable(
                "The console's list of people is missing or invalid, so no token is valid. Nothing was done. \
                 Tell your administrator: the console's log has the reason.",
            )
        })
    }

    fn session_identity(&self, request: &Parts) -> Result<Option<Identity>, Denied> {
        let Some(cookie) = cookies::session(&request.headers) else { return Ok(None) };
        // `console.js` marks its background polls with this header. They do not keep a session alive.
        let is_poll = request.headers.contains_key("x-by-itself");
        match self.sessions.credential(cookie, !is_poll) {
            None => Ok(None),
            #[cfg(feature = "oidc-no-provider")]
            Some(Credential::Provider { mut identity, .. }) => {
                identity.principal.origin = self.origin(request);
                Ok(Some(*identity))
            }
            Some(Credential::Token { id, digest }) => {
                let people = self.people()?;
                let entry = people.with_digest(&digest).filter(|entry| entry.person.id == id);
                if entry.is_none() {
                    self.sessions.end(cookie);
                }
                Ok(entry.map(|entry| entry.identity(&self.origin(request))))
            }
        }
    }

    /// Writes the audit record of a login. Nobody gets in without one.
    pub(super) async fn audit(&self, identity: &Identity, method: &str) -> Result<(), Denied> {
        let person = &identity.principal.actor.id;
        let origin = &identity.principal.origin;
        if let Err(error) = self.client.operator_for(identity.clone()).record_login(method).await {
            tracing::error!(
                person,
                origin,
                error = error.to_string(),
                "refused a login by {method}: it cannot be audited"
            );
            return Err(Denied::unavailable(
                "The store is unavailable, so your login cannot be audited. Try again later.",
            ));
        }
        tracing::info!(person, origin, role = identity.principal.role.name(), "logged in by {method}");
        Ok(())
    }

    /// Logs a refused login. It gets no audit record, because anybody could fill the audit log with those.
    pub(super) fn log_refusal(&self, request: &Parts, method: &str, reason: &str) {
        tracing::warn!(origin = self.origin(request), reason, "refused a login by {method}");
    }

    /// Replaces the request's session with a new one, and returns the `Set-Cookie` value.
    pub(super) fn open_session(&self, request: &Parts, credential: Credential, lifetime: Duration) -> String {
        if let Some(old) = cookies::session(&request.headers) {
            self.sessions.end(old);
        }
        cookies::for_session(&request.headers, &self.sessions.create(credential, lifetime), self.is_open)
    }

    async fn check_token(&self, request: &Parts, token: &str) -> Result<Credential, Denied> {
        if !self.sessions.may_try(token) {
            self.log_refusal(request, "token", "too many failed attempts");
            let message = "Too many failed attempts with similar tokens. Try again in a minute.".to_owned();
            return Err(Denied { status: StatusCode::TOO_MANY_REQUESTS, message });
        }
        let people =
            self.people().inspect_err(|_| self.log_refusal(request, "token", "the list of people is invalid"))?;
        let Some(entry) = people.with_token(token) else {
            self.sessions.record_failure(token);
            self.log_refusal(request, "token", "wrong token");
            return Err(Denied::forbidden("This token is not valid."));
        };
        self.audit(&entry.identity(&self.origin(request)), "token").await?;
        Ok(Credential::Token { id: entry.person.id.clone(), digest: entry.person.token.clone() })
    }
}

/// Returns the page to open after a login: `to` if it is a path on this host, or else the console's first page.
pub(super) fn destination(base_path: &str, to: Option<&str>) -> String {
    // Prevent open redirects: a browser treats `//example.org` as a URL on another host. It also reads a backslash as
    // a slash, and ignores tabs.
    let is_unsafe = |character: char| character == '\\' || character.is_control();
    let is_local = |path: &str| path.starts_with('/') && !path.starts_with("//");
    match to {
        Some(path) if is_local(path) && !path.contains(is_unsafe) => path.to_owned(),
        _ => format!("{base_path}/"),
    }
}

async fn login_form(State(login): State<Arc<Login>>, request: Parts) -> Response {
    let query = Fields::parse(request.uri.query().unwrap_or_default().as_bytes());
    if login.proxy_for(&request).is_some() {
        return Redirect::to(&destination(&base_path(&request), query.get("to"))).into_response();
    }
    login.login_page(&request, query.get("to"), None)
}

async fn log_in(State(login): State<Arc<Login>>, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    // A login form holds only a token and a path. A larger body is treated as empty.
    let body: Bytes = axum::body::to_bytes(body, 16 * 1_024).await.unwrap_or_default();
    let form = Fields::parse(&body);
    match login.check_token(&parts, form.get("token").unwrap_or_default()).await {
        Ok(credential) => {
            let response = Redirect::to(&destination(&base_path(&parts), form.get("to")));
            cookies::set(response, &login.open_session(&parts, credential, MAX_LIFETIME))
        }
        Err(denied) => login.login_page(&parts, form.get("to"), Some(&denied)),
    }
}

async fn log_out(State(login): State<Arc<Login>>, request: Parts) -> Response {
    let base = base_path(&request);
    let ended = cookies::session(&request.headers).and_then(|session| login.sessions.end(session));
    let response = match (login.proxy_for(&request), ended.and_then(Credential::logout_url)) {
        // The proxy's logout URL may be on another origin. The content security policy (`form-action 'self'`) would
        // block a redirect from this form to it.
        (Some(ProxyLogin { logout_url: Some(url), .. }), _) => pages::forward(&base, "Logging out", url),
        (Some(_), _) => pages::still_logged_in(&base).into_response(),
        (None, Some(url)) => pages::logged_out(&base, &url).into_response(),
        (None, None) => Redirect::to(&format!("{base}/login")).into_response(),
    };
    cookies::set(response, &cookies::for_session(&request.headers, "", login.is_open))
}
