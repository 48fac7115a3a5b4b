//! The routes that send the browser to the OpenID provider, and that receive it back.

use super::cookies;
use super::login::{Login, destination};
use super::oidc::attempt::{Attempt, TIME_LIMIT};
use super::oidc::{CALLBACK_PATH, Oidc, START_PATH};
use super::pages::{self, Denied};
use super::sessions::Credential;
use crate::context::base_path;
use crate::fields::Fields;
use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::{Redirect, Response};
use axum::routing::get;
use std::sync::Arc;
use std::time::Duration;

const METHOD: &str = "OpenID Connect";

/// The maximum length of the page to return to. Browsers drop a cookie of more than 4,096 bytes.
const MAX_DESTINATION: usize = 2_500;

struct Flow {
    login: Arc<Login>,
    oidc: Oidc,
}

pub(super) fn routes(login: Arc<Login>, oidc: Oidc) -> Router {
    Router::new()
        .route(START_PATH, get(start))
        .route(CALLBACK_PATH, get(callback))
        .with_state(Arc::new(Flow { login, oidc }))
}

/// Returns a cookie name for each attempt, so that logins in several tabs do not replace each other.
fn cookie_name(state: &str) -> String {
    format!("saga_login_{}", state.chars().take(12).collect::<String>())
}

fn query(request: &Parts) -> Fields {
    Fields::parse(request.uri.query().unwrap_or_default().as_bytes())
}

impl Flow {
    /// Returns the `Set-Cookie` value for an attempt. It is `Lax`, because the provider's redirect is cross-site.
    fn cookie(&self, attempt: &Attempt, lifetime: Duration) -> String {
        let name = cookie_name(&attempt.state);
        let value = &attempt.cookie;
        let path = self.oidc.redirect_url.url().path();
        let seconds = lifetime.as_secs();
        let secure = if self.login.is_open { "; Secure" } else { "" };
        format!("{name}={value}; Path={path}; HttpOnly; SameSite=Lax; Max-Age={seconds}{secure}")
    }

    /// Logs the details of a failure, and returns a message without them.
    fn provider_failure(&self, request: &Parts, reason: &str) -> Denied {
        self.login.log_refusal(request, METHOD, reason);
        let message = "The login could not be completed with your identity provider. Try again. If that fails too, tell \
                       your administrator: the console's log has the reason.";
        Denied { status: StatusCode::BAD_GATEWAY, message: message.to_owned() }
    }

    /// Handles the provider's answer: redeems the code, audits the login, and opens a session.
    async fn finish(&self, request: &Parts, query: &Fields, attempt: &Attempt) -> Response {
        let fail = |denied: Denied| self.login.login_page(request, Some(&attempt.to), Some(&denied));
        let code = if query.has("error") { None } else { query.get("code") };
        let Some(code) = code else {
            let error = query.get("error").unwrap_or("no code");
            let reason = format!("the provider answered: {error} {}", query.text("error_description"));
            let failure = self.provider_failure(request, reason.trim_end());
            let refusal = Denied::forbidden("Your identity provider refused the login, or you cancelled it.");
            return fail(if error == "access_denied" { refusal } else { failure });
        };
        let user = match self.oidc.redeem(attempt, code, query.get("iss"), self.login.origin(request)).await {
            Ok(user) => user,
            Err(reason) => return fail(self.provider_failure(request, &reason)),
        };
        let identity = match user.identity {
            Ok(identity) => identity,
            Err(reason) => {
                self.login.log_refusal(request, METHOD, &reason);
                return pages::no_access(&base_path(request), &reason, user.logout_url.as_deref());
            }
        };
        if let Err(denied) = self.login.audit(&identity, METHOD).await {
            return fail(denied);
        }
        let credential = Credential::Provider { identity: Box::new(identity), logout_url: user.logout_url };
        // This request came from the provider's site. After a redirect, the browser would still treat the navigation as
        // cross-site, and withhold the `SameSite=Strict` session cookie. A page that forwards starts a new navigation.
        let page = pages::forward(&base_path(request), "Logged in", &attempt.to);
        cookies::set(page, &self.login.open_session(request, credential, self.oidc.session_lifetime))
    }
}

async fn start(State(flow): State<Arc<Flow>>, request: Parts) -> Response {
    let to = destination(&base_path(&request), query(&request).get("to").filter(|to| to.len() <= MAX_DESTINATION));
    let attempt = flow.oidc.attempts.start(to);
    match flow.oidc.authorization_url(&attempt).await {
        Ok(url) => cookies::set(Redirect::to(url.as_str()), &flow.cookie(&attempt, TIME_LIMIT)),
        Err(reason) => {
            flow.login.login_page(&request, Some(&attempt.to), Some(&flow.provider_failure(&request, &reason)))
        }
    }
}

async fn callback(State(flow): State<Arc<Flow>>, request: Parts) -> Response {
    let query = query(&request);
    let state = query.get("state").unwrap_or_default();
    let cookie = cookies::get(&request.headers, &cookie_name(state));
    let Some(attempt) = cookie.and_then(|cookie| flow.oidc.attempts.resume(cookie, state)) else {
        flow.login.log_refusal(&request, METHOD, "the attempt has expired, or belongs to another browser");
        let denied = Denied::forbidden("This login has expired, or was started in another browser. Log in again.");
        return flow.login.login_page(&request, None, Some(&denied));
    };
    cookies::set(flow.finish(&request, &query, &attempt).await, &flow.cookie(&attempt, Duration::ZERO))
}
