//! The header with which a client exchanges large integers as strings, because JavaScript would round them.

use crate::problem::{Kind, Problem};
use axum::http::HeaderMap;
use saga_operator::json::{Integers, is_safe_integer, replace_scalars};
use serde_json::{Value, json};

pub(crate) const HEADER: &str = "Large-Integers";

/// Returns the notation that a request asks for.
pub(crate) fn notation(headers: &HeaderMap) -> Result<Integers, Problem> {
    match Vec::from_iter(headers.get_all(HEADER))[..] {
        [] => Ok(Integers::Schema),
        [value] if value == "string" => Ok(Integers::Quoted),
        _ => Err(Problem::new(Kind::MALFORMED, format!("expected `{HEADER}: string`, or no such header"))),
    }
}

/// Puts quotes around each integer that JavaScript would round.
pub(crate) fn quote(json: &str) -> String {
    replace_scalars(json, |scalar| {
        let is_integer = scalar.bytes().all(|byte| matches!(byte, b'-' | b'0'..=b'9'));
        if is_integer && !is_safe_integer(scalar) { Some(format!("\"{scalar}\"")) } else { None }
    })
}

/// Lets the wide integers of an OpenAPI document also be strings.
pub(crate) fn allow_strings(document: &mut Value) {
    if document["type"] == "integer" && matches!(document["format"].as_str(), Some("int64" | "uint64" | "int128")) {
        document["type"] = json!(["integer", "string"]);
        document["pattern"] = "^(0|-?[1-9][0-9]*)$".into();
    }
    match document {
        Value::Array(items) => items.iter_mut().for_each(allow_strings),
        Value::Object(fields) => fields.values_mut().for_each(allow_strings),
        _ => {}
    }
}
