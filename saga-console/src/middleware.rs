//! Authentication, error pages, CSRF protection and security headers. Authorization is left to the operator API.

use crate::context::{RequestContext, base_path};
use crate::display;
use crate::error::PageError;
use crate::fields::Fields;
use crate::layout;
use crate::state::{ConsoleState, Logout};
use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, Uri, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Html, html};
use std::sync::Arc;

/// Rejects unauthenticated requests, adds the [`RequestContext`], and renders any [`PageError`] as a page.
pub(crate) async fn authenticate(State(state): State<ConsoleState>, request: Request, next: Next) -> Response {
    let (mut parts, body) = request.into_parts();
    let base_path = base_path(&parts);
    let Some(identity) = (state.authenticate)(&parts) else {
        let has_login_page = matches!(state.logout, Some(Logout::BuiltIn));
        let content = html! {
            p { "You are not logged in, so nothing was done." }
            @if has_login_page { p { a href={ (base_path) "/login" } target="_blank" { "Log in" } " in another tab, then reload this page: your browser will resubmit the form." } }
        };
        return (StatusCode::UNAUTHORIZED, layout::bare(&base_path, "Not logged in", &content)).into_response();
    };
    let context = RequestContext {
        operator: state.client.operator_for(identity),
        base_path: base_path.into(),
        path: parts.uri.path().into(),
        query: Arc::new(Fields::parse(parts.uri.query().unwrap_or_default().as_bytes())),
        state,
    };
    parts.extensions.insert(context.clone());
    let response = next.run(Request::from_parts(parts, body)).await;
    match response.extensions().get::<PageError>() {
        Some(error) => (error.status, error_page(&context, error)).into_response(),
        None => response,
    }
}

fn error_page(context: &RequestContext, error: &PageError) -> Html {
    let title = match error.status {
        StatusCode::NOT_FOUND => "Not found",
        StatusCode::FORBIDDEN => "Not allowed",
        StatusCode::SERVICE_UNAVAILABLE => "The store is unavailable",
        _ => "Nothing was done",
    };
    let back = context.reviews_url();
    let content = html! {
        h1 { (title) }
        p.notice.bad role="alert" { (display::message(&error.message)) }
        @for (text, url) in &error.links { p { a href=(url) { (text) } } }
        p { a href=(back) { "Back to the reviews" } }
    };
    layout::page(context, title, &content)
}

/// Redirects a page load with a trailing slash to the path without it. Responds to anything else with a 404.
pub(crate) async fn not_found(context: RequestContext, method: Method, uri: Uri) -> Result<Redirect, PageError> {
    let path = context.url(uri.path().trim_end_matches('/'));
    // A browser reads `//host` and `/\host` as URLs on another host.
    let is_local = path.starts_with('/') && !path.starts_with("//") && !path.contains('\\');
    let has_trailing_slash = uri.path().ends_with('/') && uri.path() != "/";
    let is_page_load = matches!(method, Method::GET | Method::HEAD);
    if is_page_load && has_trailing_slash && is_local {
        let target = match uri.query() {
            Some(query) => format!("{path}?{query}"),
            None => path,
        };
        return Ok(Redirect::temporary(&target));
    }
    Err(PageError::new(StatusCode::NOT_FOUND, "There is no such page."))
}

/// Security headers: pages use only same-origin resources, and are never cached or framed.
const HEADERS: [(header::HeaderName, &str); 5] = [
    (
        header::CONTENT_SECURITY_POLICY,
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; \
         base-uri 'none'; frame-ancestors 'none'",
    ),
    (header::X_FRAME_OPTIONS, "DENY"),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    // With `no-referrer`, browsers would hide a form's origin, and the CSRF check would reject it.
    (header::REFERRER_POLICY, "same-origin"),
    (header::CACHE_CONTROL, "no-store"),
];

const CROSS_ORIGIN_MESSAGE: &str = "refused: this request did not come from a console page\n\
    A reverse proxy must forward the `Host` header. For nginx: proxy_set_header Host $host;\n";

/// Rejects cross-origin requests other than GET and HEAD, and sets the security headers.
pub(crate) async fn protect(request: Request, next: Next) -> Response {
    let is_safe = matches!(*request.method(), Method::GET | Method::HEAD);
    let mut response = if is_safe || is_same_origin(request.headers()) {
        next.run(request).await
    } else {
        (StatusCode::FORBIDDEN, CROSS_ORIGIN_MESSAGE).into_response()
    };
    for (name, value) in HEADERS {
        response.headers_mut().entry(name).or_insert(HeaderValue::from_static(value));
    }
    response
}

/// Returns whether the browser reports a same-origin request. A request without origin headers is not trusted.
fn is_same_origin(headers: &HeaderMap) -> bool {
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

    fn accepts(headers: &[(&'static str, &'static str)]) -> bool {
        is_same_origin(&headers.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect())
    }

    #[test]
    fn only_same_origin_requests_pass_the_csrf_check() {
        assert!(accepts(&[("sec-fetch-site", "same-origin"), ("origin", "https://behind.a.proxy"), ("host", "inner")]));
        assert!(accepts(&[("origin", "http://ops.example"), ("host", "ops.example")]));
        assert!(!accepts(&[
            ("sec-fetch-site", "same-site"),
            ("origin", "http://ops.example"),
            ("host", "ops.example")
        ]));
        assert!(!accepts(&[("sec-fetch-site", "cross-site")]));
        assert!(!accepts(&[("origin", "http://ops.example.evil"), ("host", "ops.example")]));
        assert!(!accepts(&[("origin", "null"), ("host", "ops.example")]));
        assert!(!accepts(&[("host", "ops.example")]));
    }
}
