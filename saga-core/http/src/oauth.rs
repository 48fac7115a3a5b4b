//! Recognizes OAuth tokens, which change between attempts although the operation is the same.

use bytes::Bytes;
use http::header::CONTENT_TYPE;
use serde::de::IgnoredAny;
use std::collections::BTreeMap;

/// A longer response is not parsed to look for a token.
const MAX_TOKEN_RESPONSE: usize = 16 * 1024;

/// Returns whether the request asks for an OAuth token with the client's own credentials, which uses nothing up.
pub(crate) fn is_token_request(request: &http::Request<Bytes>) -> bool {
    let is_form = request.headers().get(CONTENT_TYPE).is_some_and(|value| value == "application/x-www-form-urlencoded");
    is_form && request.body().split(|byte| *byte == b'&').any(|field| field == b"grant_type=client_credentials")
}

/// Returns whether the response grants an OAuth token, which differs each time and says nothing about the work.
pub(crate) fn is_token_response(response: &http::Response<Bytes>) -> bool {
    if response.body().len() > MAX_TOKEN_RESPONSE {
        return false;
    }
    let Ok(fields) = serde_json::from_slice::<BTreeMap<&str, IgnoredAny>>(response.body()) else { return false };
    // A resource, such as an account, may have a token among its fields.
    let is_grant = fields.len() == 1 || fields.contains_key("token_type") || fields.contains_key("expires_in");
    is_grant && fields.contains_key("access_token")
}

pub(crate) fn has_token_in_url(request: &http::Request<Bytes>) -> bool {
    request.uri().query().is_some_and(|query| query.split('&').any(|field| field.starts_with("access_token=")))
}
