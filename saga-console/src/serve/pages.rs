//! The pages for users who are not logged in.

use crate::layout;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use maud::{Markup, html};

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

/// Renders the login page. `to` is the page to return to.
pub(super) fn login(base_path: &str, to: Option<&str>, error: Option<&str>) -> Markup {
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
