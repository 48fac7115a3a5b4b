//! The default class of each HTTP status, and the headers and body fields that describe an error.

use crate::encoding;
use http::header::{DATE, RETRY_AFTER};
use http::{HeaderMap, StatusCode};
use saga_model::contract::Class;
use serde_json::Value;
use std::time::{Duration, SystemTime};

/// The most characters of a response's own explanation that an error message quotes.
const MAX_REASON: usize = 200;

/// The headers with which Stripe and Adyen ask for a retry under the same key.
const RETRY_HINTS: [&str; 2] = ["stripe-should-retry", "transient-error"];

/// The errors of RFC 6749, section 5.2, that concern our credentials or settings.
const OAUTH_ERRORS: [&str; 5] =
    ["invalid_client", "invalid_grant", "invalid_scope", "unauthorized_client", "unsupported_grant_type"];

/// The codes with which AWS throttles a request.
const AWS_THROTTLING: [&str; 8] = [
    "ProvisionedThroughputExceededException",
    "RequestLimitExceeded",
    "RequestThrottled",
    "RequestThrottledException",
    "ThrottledException",
    "Throttling",
    "ThrottlingException",
    "TooManyRequestsException",
];

/// The codes with which AWS reports that an earlier request is still in progress.
const AWS_IN_PROGRESS: [&str; 2] = ["PriorRequestNotComplete", "TransactionInProgressException"];

/// The headers that identify a request at the remote service.
const REFERENCES: [&str; 3] = ["request-id", "x-request-id", "pspreference"];

/// The JSON pointers to the explanation in an error body. The last one matches a body that is a single string.
const MESSAGE_FIELDS: [&str; 9] =
    ["/error/message", "/message", "/detail", "/title", "/error", "/errors/0/message", "/resultCode", "/status", ""];

/// Returns the class of a failed response, or `None` for a success.
pub(crate) fn classify(status: StatusCode, headers: &HeaderMap, body: &[u8]) -> Option<Class> {
    Some(match status.as_u16() {
        200..=299 => return None,
        _ if is_unauthorized(status, body) => Class::Transient,
        421 | 425 | 429 => Class::Transient,
        400 if has_aws_code(&AWS_THROTTLING, headers, body) => Class::Transient,
        _ if is_in_progress(status, headers, body) => Class::Unknown,
        // A gateway timed out (408, 499), or the service's own request to a third party failed (424).
        408 | 424 | 499 => Class::Unknown,
        400..=498 if !is_inconclusive(headers, body) => Class::Refused,
        // This includes redirects, with which some services answer a request that they have processed.
        _ => Class::Unknown,
    })
}

/// Whether a response can mean that an earlier request with the same key is still in progress.
pub(crate) fn is_in_progress(status: StatusCode, headers: &HeaderMap, body: &[u8]) -> bool {
    match status.as_u16() {
        409 | 423 => true,
        400 if has_aws_code(&AWS_IN_PROGRESS, headers, body) => true,
        // Adyen's "request already processed or in progress".
        _ => encoding::json::<Value>(body).is_ok_and(|json| json["errorCode"] == "704"),
    }
}

/// Whether a provider has marked a 4xx response as temporary, or as caused by an earlier request with the same key.
fn is_inconclusive(headers: &HeaderMap, body: &[u8]) -> bool {
    let json = encoding::json::<Value>(body).unwrap_or_default();
    RETRY_HINTS.iter().any(|name| text(headers, name) == Some("true")) || json["error"]["type"] == "idempotency_error"
}

/// Whether a body starts like a web page.
pub(crate) fn is_html(body: &[u8]) -> bool {
    body.trim_ascii_start().starts_with(b"<") && body.windows(5).take(512).any(|tag| tag.eq_ignore_ascii_case(b"<html"))
}

/// Whether a body is an error of GraphQL or JSON-RPC, both of which send it with `200 OK`.
pub(crate) fn is_rpc_error(body: &[u8]) -> bool {
    // Most responses need not be parsed.
    if !str::from_utf8(body).is_ok_and(|text| text.contains("\"error")) {
        return false;
    }
    let json = encoding::json::<Value>(body).unwrap_or_default();
    let is_graphql = json
        .as_object()
        .is_some_and(|fields| fields.keys().all(|name| matches!(name.as_str(), "data" | "errors" | "extensions")));
    let is_graphql_error = is_graphql && json["errors"][0]["message"].is_string();
    let is_json_rpc_error = json["jsonrpc"].is_string() && json["error"].is_object();
    is_graphql_error || is_json_rpc_error
}

/// Whether the remote service or a proxy rejected our credentials.
pub(crate) fn is_unauthorized(status: StatusCode, body: &[u8]) -> bool {
    match status.as_u16() {
        400 => encoding::json::<Value>(body).is_ok_and(|json| OAUTH_ERRORS.iter().any(|code| json["error"] == *code)),
        status => matches!(status, 401 | 403 | 407),
    }
}

/// AWS puts an error's code into a header, JSON or XML. It can have the form `namespace#code:details`.
fn has_aws_code(codes: &[&str], headers: &HeaderMap, body: &[u8]) -> bool {
    let json = encoding::json::<Value>(body).unwrap_or_default();
    let is_listed = |code: &str| code.split(['#', ':']).any(|part| codes.contains(&part));
    if let Some(code) = text(headers, "x-amzn-errortype") {
        is_listed(code)
    } else if let Some(code) = json["__type"].as_str() {
        is_listed(code)
    } else {
        code_in_xml(body).is_some_and(is_listed)
    }
}

fn code_in_xml(body: &[u8]) -> Option<&str> {
    let (_, rest) = str::from_utf8(body).ok()?.split_once("<Code>")?;
    rest.split('<').next()
}

/// Returns the delay that a 429 or 503 response requests. A date is compared with the response's own `Date`, so that a
/// difference between the two clocks does not matter.
pub(crate) fn retry_after(status: StatusCode, headers: &HeaderMap, now: SystemTime) -> Option<Duration> {
    if !matches!(status.as_u16(), 429 | 503) {
        return None;
    }
    let value = text(headers, RETRY_AFTER.as_str())?;
    if !value.is_empty() && value.bytes().all(|byte| byte.is_ascii_digit()) {
        // The engine caps the delay.
        return Some(Duration::from_secs(value.parse::<u32>().unwrap_or(u32::MAX).into()));
    }
    let sent = text(headers, DATE.as_str()).and_then(|date| httpdate::parse_http_date(date).ok()).unwrap_or(now);
    Some(httpdate::parse_http_date(value).ok()?.duration_since(sent).unwrap_or_default())
}

pub(crate) fn reference(headers: &HeaderMap) -> Option<String> {
    REFERENCES.iter().find_map(|name| text(headers, name)).map(str::to_owned)
}

/// Extracts a one-line explanation from an error body. Error messages are logged and stored unencrypted, so it quotes
/// only a well-known message field of a JSON body, or plain text.
pub(crate) fn reason(body: &[u8]) -> Option<String> {
    let explanation = match encoding::json::<Value>(body) {
        Ok(json) => MESSAGE_FIELDS.iter().find_map(|field| json.pointer(field)?.as_str())?.to_owned(),
        Err(_) => {
            let text = str::from_utf8(body).ok()?;
            let is_markup_or_broken_json = text.trim_start().starts_with(['<', '{', '[']);
            if is_markup_or_broken_json {
                return None;
            }
            text.to_owned()
        }
    };
    let printable = explanation.trim().chars().map(|character| if character.is_control() { ' ' } else { character });
    let line: String = printable.take(MAX_REASON).collect();
    if line.is_empty() { None } else { Some(line) }
}

fn text<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    Some(headers.get(name)?.to_str().ok()?.trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(pairs: &[(&'static str, &str)]) -> HeaderMap {
        pairs.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect()
    }

    #[test]
    fn only_a_final_client_error_is_a_refusal() {
        let class = |status| classify(StatusCode::from_u16(status).unwrap(), &HeaderMap::new(), &[]);
        let rows: [(&[u16], _); 4] = [
            (&[200, 201, 202, 204], None),
            (&[400, 402, 404, 410, 412, 422], Some(Class::Refused)),
            (&[401, 403, 407, 421, 425, 429], Some(Class::Transient)),
            (&[101, 301, 303, 307, 408, 409, 423, 424, 499, 500, 502, 503, 504, 999], Some(Class::Unknown)),
        ];
        for (statuses, expected) in rows {
            statuses.iter().for_each(|status| assert_eq!(class(*status), expected, "{status}"));
        }
    }

    #[test]
    fn a_provider_can_mark_a_client_error_as_temporary() {
        for (name, value, expected) in [
            ("transient-error", "true", Class::Unknown),
            ("stripe-should-retry", "true", Class::Unknown),
            ("stripe-should-retry", "false", Class::Refused),
        ] {
            assert_eq!(classify(StatusCode::UNPROCESSABLE_ENTITY, &headers(&[(name, value)]), &[]), Some(expected));
        }
    }

    #[test]
    fn a_conflict_with_an_earlier_request_is_unknown() {
        for (body, expected) in [
            (r#"{"error":{"type":"idempotency_error"}}"#, Class::Unknown),
            (r#"{"status":422,"errorCode":"704"}"#, Class::Unknown),
            (r#"{"status":422,"errorCode":"101"}"#, Class::Refused),
        ] {
            assert_eq!(classify(StatusCode::UNPROCESSABLE_ENTITY, &HeaderMap::new(), body.as_bytes()), Some(expected));
        }
    }

    #[test]
    fn retry_after_is_read_in_both_forms() {
        let now = httpdate::parse_http_date("Sun, 06 Nov 1994 08:49:00 GMT").unwrap();
        let seconds = |status, pairs: &[(&'static str, &str)]| {
            retry_after(StatusCode::from_u16(status).unwrap(), &headers(pairs), now).map(|delay| delay.as_secs())
        };
        let date = ("retry-after", "Sun, 06 Nov 1994 08:49:37 GMT");
        assert_eq!(seconds(429, &[("retry-after", "120")]), Some(120));
        assert_eq!(seconds(503, &[date]), Some(37));
        assert_eq!(seconds(503, &[("retry-after", "Sunday, 06-Nov-94 08:49:37 GMT")]), Some(37));
        assert_eq!(seconds(503, &[date, ("date", "Sun, 06 Nov 1994 08:49:30 GMT")]), Some(7));
        assert_eq!(seconds(503, &[date, ("date", "Sun, 06 Nov 1994 09:00:00 GMT")]), Some(0));
        assert_eq!(seconds(429, &[("retry-after", &"9".repeat(30))]), Some(u32::MAX.into()));
        for invalid in ["", "-5", "soon"] {
            assert_eq!(seconds(429, &[("retry-after", invalid)]), None, "{invalid}");
        }
        assert_eq!(seconds(500, &[("retry-after", "120")]), None);
    }

    #[test]
    fn a_reason_is_one_line_without_the_rest_of_the_body() {
        let reason = |body: &str| reason(body.as_bytes());
        assert_eq!(reason(r#"{"error":{"message":"declined","card":"4242"}}"#).as_deref(), Some("declined"));
        assert_eq!(reason("out of\nstock\n").as_deref(), Some("out of stock"));
        assert_eq!(reason(&"é".repeat(500)).unwrap().chars().count(), MAX_REASON);
        assert_eq!([reason(r#"{"card":"4242"}"#), reason("<html>"), reason("")], [None, None, None]);
    }
}
