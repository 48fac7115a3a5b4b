//! Decides whether the responses to a request and to its repetition describe one effect or two.

use super::exchange::{Exchange, message};
use http::StatusCode;
use http::header::LOCATION;
use serde_json::Value;
use std::collections::BTreeMap;

/// The fields in which APIs wrap the object that they return.
const WRAPPERS: [&str; 2] = ["data", "result"];

/// The endings of the names of fields that identify an object.
const IDENTIFIERS: [&str; 6] = ["_id", "Id", "ID", "uuid", "reference", "Reference"];

/// The words in the names of fields that describe a request or an object's progress, and so may differ in a replay.
const VOLATILE: [&str; 7] = ["request", "trace", "correlation", "status", "state", "time", "updated"];

/// The evidence that is available besides the two responses.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Evidence {
    /// Whether the step has returned different outputs for them.
    pub(super) outputs_differ: bool,
    /// Whether the step declares that the service deduplicates by key, and so replays all identifiers.
    pub(super) is_replayed: bool,
}

/// Whether `second`, a repetition of `first`, has created another effect. Compares the `id` in the two responses, or
/// else their `Location` headers, or else the fields that a replay would leave unchanged.
pub(super) fn is_another(first: &Exchange, second: &Exchange, evidence: Evidence) -> bool {
    if !first.was_accepted() || second.has_idempotent_method() {
        return false;
    }
    let bodies = message(first.response_body()).zip(message(second.response_body()));
    if let Some((first, second)) = bodies.as_ref().and_then(|(first, second)| id(first).zip(id(second))) {
        return first != second;
    }
    if let Some((first, second)) = location(first).zip(location(second)) {
        return first != second;
    }
    let are_creations = [first, second]
        .iter()
        .all(|exchange| matches!(exchange.status(), Some(StatusCode::CREATED | StatusCode::ACCEPTED)));
    let Some((first, second)) = bodies else {
        return evidence.outputs_differ && first.response_body() != second.response_body();
    };
    let first = stable_fields(&first, "");
    let second = stable_fields(&second, "");
    // A creation that returns a single value with digits, as in `{"job": 7}`, returns an identifier.
    let has_digit = |value: &&Value| value.to_string().contains(|character: char| character.is_ascii_digit());
    let is_sole_id = are_creations && first.len() == 1 && first.values().all(has_digit);
    let is_identifier = |path: &str| is_sole_id || IDENTIFIERS.iter().any(|ending| path.ends_with(ending));
    let mut changed = first.iter().filter(|(path, value)| second.get(*path).is_some_and(|other| other != *value));
    if evidence.outputs_differ {
        return changed.next().is_some();
    }
    evidence.is_replayed && changed.any(|(path, _)| is_identifier(path))
}

/// Returns the `id` of the object that a response describes.
fn id(body: &Value) -> Option<&Value> {
    let fields = body.as_object()?;
    let only = || if fields.len() == 1 { fields.values().next() } else { None };
    fields.get("id").or_else(|| id(WRAPPERS.iter().find_map(|name| fields.get(*name)).or_else(only)?))
}

/// Returns the address of a created resource.
fn location(exchange: &Exchange) -> Option<&http::HeaderValue> {
    exchange.response.as_ref().filter(|response| response.status() == StatusCode::CREATED)?.headers().get(LOCATION)
}

/// Returns the strings and numbers that a replay leaves unchanged, by their paths.
fn stable_fields<'a>(value: &'a Value, path: &str) -> BTreeMap<String, &'a Value> {
    let is_stable = |name: &str| !VOLATILE.iter().any(|word| name.to_lowercase().contains(word));
    let inside = |name: &dyn std::fmt::Display, value: &'a Value| stable_fields(value, &format!("{path}/{name}"));
    match value {
        Value::Object(fields) => {
            fields.iter().filter(|(name, _)| is_stable(name)).flat_map(|(name, value)| inside(name, value)).collect()
        }
        Value::Array(values) => values.iter().enumerate().flat_map(|(index, value)| inside(&index, value)).collect(),
        Value::String(_) | Value::Number(_) => BTreeMap::from([(path.to_owned(), value)]),
        Value::Null | Value::Bool(_) => BTreeMap::new(),
    }
}
