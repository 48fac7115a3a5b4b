//! Tells a service's own "not found" from that of a proxy without a route to the service.
//!
//! No standard marks the difference, and many services answer with an empty body or plain text. The default therefore
//! recognizes the proxies. `RemoteBuilder::not_found` recognizes the service instead. Where a wrong guess would
//! send a `not_idempotent` step twice, `Defaults::V1` does not guess.

use http::{HeaderMap, StatusCode};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

/// Texts in the responses of proxies, in lower case.
const PROXY_TEXTS: [&str; 7] = [
    "<html",
    "<!doctype html",
    "default backend",            // ingress-nginx
    "backend notfound",           // GKE
    "no route matched",           // Kong
    "404 route not found",        // APISIX
    "failed to match any routes", // older versions of APISIX
];

/// The words with which a plain text blames the routing instead of the requested object.
const ROUTING_WORDS: [&str; 10] =
    ["backend", "endpoint", "gateway", "host", "page", "proxy", "route", "server", "site", "upstream"];

/// The most bytes of a body that are searched for these texts.
const MAX_SEARCHED: usize = 1_024;

/// Bounds the memory of a process that calls its customers' hosts.
const MAX_WARNED_HOSTS: usize = 1_024;

/// Warns, once for each host, that a response counts as the service's own only because no known proxy sends it.
pub(crate) fn warn_of_guess(host: &str) {
    static WARNED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    let mut warned = WARNED.lock().unwrap_or_else(PoisonError::into_inner);
    if warned.len() < MAX_WARNED_HOSTS && warned.insert(host.to_owned()) {
        tracing::warn!(
            target: "saga_core::http",
            host,
            "a 404 or 410 is trusted although a proxy may have sent it, which would leave an effect behind: describe \
             the service's own response with `RemoteBuilder::not_found`"
        );
    }
}

pub(crate) fn has_status(status: StatusCode) -> bool {
    matches!(status, StatusCode::NOT_FOUND | StatusCode::GONE)
}

/// Whether a 404 or 410 response looks like that of a proxy or a web server.
pub(crate) fn is_from_proxy(headers: &HeaderMap, body: &[u8]) -> bool {
    let start = String::from_utf8_lossy(body.get(..MAX_SEARCHED).unwrap_or(body));
    let lower_case = start.to_lowercase();
    // Cloud Foundry's router names its errors in a header.
    if headers.contains_key("x-cf-routererror") || PROXY_TEXTS.iter().any(|known| lower_case.contains(known)) {
        return true;
    }
    let text = start.trim();
    if text.is_empty() {
        is_empty_response_of_proxy(headers)
    } else if let Ok(json) = serde_json::from_str(text) {
        is_json_of_gateway(headers, &json)
    } else if text.starts_with('<') {
        header(headers, "content-type").starts_with("text/html")
    } else {
        blames_routing(&lower_case) || is_bare_status_of_proxy(headers, text)
    }
}

fn is_empty_response_of_proxy(headers: &HeaderMap) -> bool {
    // Envoy adds the upstream's time to each response that it only passes on.
    let is_envoy =
        header(headers, "server").ends_with("envoy") && !headers.contains_key("x-envoy-upstream-service-time");
    // The response to `HEAD` omits the page that would give a proxy away.
    let omits_page = header(headers, "content-type").starts_with("text/") && header(headers, "content-length") != "0";
    is_envoy || omits_page
}

fn is_json_of_gateway(headers: &HeaderMap, json: &Value) -> bool {
    let is_aws = headers.contains_key("apigw-requestid") && *json == json!({ "message": "Not Found" });
    let is_azure = *json == json!({ "statusCode": 404, "message": "Resource not found" });
    is_aws || is_azure
}

fn blames_routing(lower_case: &str) -> bool {
    lower_case.split([' ', ':', ',', '.', '\n']).any(|word| ROUTING_WORDS.contains(&word))
}

/// Traefik's text only repeats the status. So does that of a service built on Express, which names itself in a header.
fn is_bare_status_of_proxy(headers: &HeaderMap, text: &str) -> bool {
    let repeats_status =
        matches!(text, "Not Found" | "Gone") || matches!(text.get(..4), Some("404 " | "404:" | "410 "));
    repeats_status && !headers.contains_key("x-powered-by")
}

/// Returns an empty text for a missing header.
fn header<'a>(headers: &'a HeaderMap, name: &str) -> &'a str {
    headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
}
