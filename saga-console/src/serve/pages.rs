//! The pages for users who are not logged in.

use crate::fields::Fields;
use crate::layout;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use maud::{Html, html};

/// The reason why a user is not let in. The user may read the message.
#[derive(Debug)]
pub(super) struct Denied {
    pub(super) status: StatusCode,
    pub(super) message: String,
}

impl Denied {
    pub(super) fn forbidden(message: impl Into<String>) -> Denied {
        Denied { status: StatusCode::FORBIDDEN, message: message.into() }
    }

    pub(super) fn unavailable(message: impl Into<String>) -> Denied {
        Denied { status: StatusCode::SERVICE_UNAVAILABLE, message: message.into() }
    }

    /// Renders the reason as a page of its own.
    pub(super) fn page(&self, base_path: &str) -> Response {
        let content = html! { p.notice.bad role="alert" { (self.message) } };
        (self.status, layout::bare(base_path, "No access", &content)).into_response()
    }
}

/// The ways to log in that the login page offers.
pub(super) struct Methods {
    pub(super) has_tokens: bool,
    /// The URL that starts a login with OpenID Connect.
    pub(super) oidc_url: Option<String>,
}

/// Renders the login page. `to` is the page to return to.
pub(super) fn login(base_path: &str, methods: &Methods, to: Option<&str>, error: Option<&str>) -> Html {
    let content = html! {
        @if let Some(error) = error { p.notice.bad role="alert" { (error) } }
        @if let Some(url) = &methods.oidc_url {
            // A link, because `form-action 'self'` would block a form's redirect to the provider.
            p { a.button.sso href={ (url) (Fields::default().with("to", to).query_string()) } { "Log in with single sign-on" } }
        }
        @if methods.has_tokens {
            form.sheet method="post" action={ (base_path) "/login" } {
                input type="hidden" name="to" value=[to];
                label.wide {
                    span { "Your token, from your administrator or from " code { "saga token" } }
                    input type="password" name="token" required autofocus[methods.oidc_url.is_none()] autocomplete="current-password";
                }
                button type="submit" { "Log in" }
            }
        } @else if methods.oidc_url.is_none() {
            p.notice { "This console has no login of its own. Open it through your organization\u{2019}s login proxy." }
        }
    };
    layout::bare(base_path, "Log in", &content)
}

/// Renders the refusal of a user whom a provider or a proxy has named. `logout_url` lets them switch accounts.
pub(super) fn no_access(base_path: &str, reason: &str, logout_url: Option<&str>) -> Response {
    let content = html! {
        p.notice.bad role="alert" { (reason) }
        p { "Ask your administrator for access." }
        p.buttons {
            a.button href={ (base_path) "/" } { "Try again" }
            @if let Some(url) = logout_url { a.button href=(url) { "Use another account" } }
        }
    };
    (StatusCode::FORBIDDEN, layout::bare(base_path, "No access", &content)).into_response()
}

/// Renders the page after a logout that leaves the session at the identity provider open.
pub(super) fn logged_out(base_path: &str, logout_url: &str) -> Html {
    let content = html! {
        p.notice { "You are logged out of the console, but your identity provider may still let this browser in." }
        p.buttons {
            a.button href=(logout_url) { "Log out there too" }
            a.button href={ (base_path) "/login" } { "Log in again" }
        }
    };
    layout::bare(base_path, "Logged out", &content)
}

/// Renders the page after a logout that only the proxy can perform.
pub(super) fn still_logged_in(base_path: &str) -> Html {
    let content = html! {
        p.notice.warn { "Your organization\u{2019}s login proxy has logged you in, so you have to log out there." }
        p { a.button href={ (base_path) "/" } { "Back to the console" } }
    };
    layout::bare(base_path, "Still logged in", &content)
}

/// Renders a page that opens `url` at once. Unlike a redirect, this starts a new navigation from the console's origin.
pub(super) fn forward(base_path: &str, title: &str, url: &str) -> Response {
    let page = layout::bare(base_path, title, &html! { p { a.button href=(url) { "Continue" } } });
    ([(header::REFRESH, format!("0; url={url}"))], page).into_response()
}
