//! The session cookie.

use axum::http::{HeaderMap, HeaderValue, header};
use axum::response::{IntoResponse, Response};

/// The base name of the session cookie. The port is appended, because browsers share cookies across a host's ports.
const COOKIE: &str = "saga_console";

/// Returns the cookie name for the host and port in the request.
fn cookie_name(headers: &HeaderMap) -> String {
    let host = headers.get(header::HOST).and_then(|host| host.to_str().ok()).unwrap_or_default();
    let port = host.rsplit_once(':').and_then(|(_, port)| port.parse::<u16>().ok());
    port.map_or_else(|| COOKIE.to_owned(), |port| format!("{COOKIE}_{port}"))
}

/// Returns the value of the request's cookie with this name.
pub(super) fn get<'a>(headers: &'a HeaderMap, wanted: &str) -> Option<&'a str> {
    // Another application on the host may have set a cookie that is not UTF-8.
    let cookies = headers.get_all(header::COOKIE).iter().flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    let mut cookies = cookies.filter_map(|cookie| std::str::from_utf8(cookie).ok()?.trim().split_once('='));
    cookies.find(|(name, _)| *name == wanted).map(|(_, value)| value)
}

pub(super) fn session(headers: &HeaderMap) -> Option<&str> {
    get(headers, &cookie_name(headers))
}

/// Returns the `Set-Cookie` value for a session. An empty `session` deletes the cookie. If the request's origin is
/// HTTPS, the cookie is `Secure` even without `is_secure`.
pub(super) fn for_session(headers: &HeaderMap, session: &str, is_secure: bool) -> String {
    let is_encrypted = headers.get(header::ORIGIN).is_some_and(|origin| origin.as_bytes().starts_with(b"https://"));
    let secure = if is_secure || is_encrypted { "; Secure" } else { "" };
    let expiry = if session.is_empty() { "; Max-Age=0" } else { "" };
    format!("{}={session}; Path=/; HttpOnly; SameSite=Strict{secure}{expiry}", cookie_name(headers))
}

/// Adds a `Set-Cookie` header to a response.
pub(super) fn set(response: impl IntoResponse, cookie: &str) -> Response {
    let mut response = response.into_response();
    if let Ok(value) = HeaderValue::from_str(cookie) {
        response.headers_mut().append(header::SET_COOKIE, value);
    }
    response
}
