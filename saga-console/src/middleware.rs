//! Who comes in, and on which terms: nothing without somebody's name, no change that another site asks for, and headers that keep a page to
//! itself. Decides nothing about what somebody may do.

use crate::context::{RequestContext, home};
use crate::error::PageError;
use crate::fields::Fields;
use crate::layout;
use crate::state::ConsoleState;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use maud::{Markup, html};
use std::sync::Arc;

/// Lets those in who are known, and gives whatever went wrong a page.
pub(crate) async fn authenticated(State(state): State<ConsoleState>, request: Request, next: Next) -> Response {
    let (mut parts, body) = request.into_parts();
    let home = home(&parts);
    let Some(who) = (state.who)(&parts) else {
        let login = state.logs_out.then(|| format!("{home}/login"));
        let words = html! {
            p { "You are not logged in, so nothing was done." }
            @if let Some(login) = login { p { a href=(login) target="_blank" { "Log in" } " in another tab, then reload this page: your browser sends the form again." } }
        };
        return (StatusCode::UNAUTHORIZED, layout::bare(&home, "Not logged in", &words)).into_response();
    };
    let context = RequestContext {
        operator: state.client.operator(who),
        home: home.into(),
        path: parts.uri.path().into(),
        query: Arc::new(Fields::of(parts.uri.query().unwrap_or_default().as_bytes())),
        state,
    };
    parts.extensions.insert(context.clone());
    let response = next.run(Request::from_parts(parts, body)).await;
    match response.extensions().get::<PageError>() {
        Some(error) => (error.status, failed(&context, error)).into_response(),
        None => response,
    }
}

/// The page for a request that failed.
fn failed(context: &RequestContext, error: &PageError) -> Markup {
    let title = match error.status {
        StatusCode::NOT_FOUND => "Not found",
        StatusCode::FORBIDDEN => "Not allowed",
        StatusCode::SERVICE_UNAVAILABLE => "The store does not answer",
        _ => "Nothing was done",
    };
    let back = context.to("/questions");
    let content = html! { h1 { (title) } p.notice.bad role="alert" { (error.words) } p { a href=(back) { "Back to the reviews" } } };
    layout::page(context, title, &content)
}

pub(crate) async fn nothing_here() -> PageError {
    PageError::new(StatusCode::NOT_FOUND, "There is no such page.")
}

/// Everything comes from here and goes nowhere else; no page is kept, and none stands in another one's frame.
const HEADERS: [(header::HeaderName, &str); 5] = [
    (
        header::CONTENT_SECURITY_POLICY,
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; \
         base-uri 'none'; frame-ancestors 'none'",
    ),
    (header::X_FRAME_OPTIONS, "DENY"),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    // Not `no-referrer`: with it, browsers hide where a form comes from, and so it would be refused.
    (header::REFERRER_POLICY, "same-origin"),
    (header::CACHE_CONTROL, "no-store"),
];

const ELSEWHERE: &str = "refused: this request did not come from a page of the console\n\
    If a proxy stands before the console, it has to pass the `Host` header on; in nginx: proxy_set_header Host $host;\n";

/// Refuses what another site asks for, and sets the headers.
pub(crate) async fn guarded(request: Request, next: Next) -> Response {
    let is_reading = matches!(*request.method(), Method::GET | Method::HEAD);
    let mut response = if is_reading || is_from_here(request.headers()) {
        next.run(request).await
    } else {
        (StatusCode::FORBIDDEN, ELSEWHERE).into_response()
    };
    for (name, value) in HEADERS {
        response.headers_mut().entry(name).or_insert(HeaderValue::from_static(value));
    }
    response
}

/// Whether a page of the same origin sends this. Browsers say so themselves; where they say nothing, it is refused.
fn is_from_here(headers: &HeaderMap) -> bool {
    let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    match (text("sec-fetch-site"), text("origin"), text("host")) {
        (Some(site), ..) => site == "same-origin",
        (None, Some(origin), Some(host)) => origin.split_once("://").is_some_and(|(_, origin)| origin == host),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn from(headers: &[(&'static str, &'static str)]) -> bool {
        is_from_here(&headers.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect())
    }

    #[test]
    fn a_change_comes_from_a_page_of_the_same_origin_or_not_at_all() {
        assert!(from(&[("sec-fetch-site", "same-origin"), ("origin", "https://behind.a.proxy"), ("host", "inner")]));
        assert!(from(&[("origin", "http://ops.example"), ("host", "ops.example")]));
        assert!(!from(&[("sec-fetch-site", "same-site"), ("origin", "http://ops.example"), ("host", "ops.example")]));
        assert!(!from(&[("sec-fetch-site", "cross-site")]));
        assert!(!from(&[("origin", "http://ops.example.evil"), ("host", "ops.example")]));
        assert!(!from(&[("origin", "null"), ("host", "ops.example")]));
        assert!(!from(&[("host", "ops.example")]));
    }
}
