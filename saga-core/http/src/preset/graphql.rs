//! The failures in a GraphQL response.

use saga_model::contract::Class;
use serde_json::Value;

/// Returns `None` for a success.
pub(super) fn classify(body: &Value, is_mutation: bool) -> Option<Class> {
    match body.get("data") {
        Some(Value::Object(results)) => {
            let has_failed = has_entries(&body["errors"]) || (is_mutation && results.values().any(is_failure));
            // Other fields of the same request may have succeeded, so a failure does not rule out an effect.
            if has_failed { Some(Class::Unknown) } else { None }
        }
        // Without `data`, the execution has not begun.
        None if body["errors"][0]["extensions"]["code"] == "THROTTLED" => Some(Class::Transient),
        _ => Some(Class::Unknown),
    }
}

/// Whether the result of a mutation reports a failure.
fn is_failure(result: &Value) -> bool {
    let lists_errors = |name: &str| matches!(name, "errors" | "userErrors") || name.ends_with("UserErrors");
    match result {
        Value::Null | Value::Bool(false) => true,
        Value::Object(fields) => fields.iter().any(|(name, value)| lists_errors(name) && has_entries(value)),
        _ => false,
    }
}

fn has_entries(errors: &Value) -> bool {
    !errors.is_null() && !errors.as_array().is_some_and(Vec::is_empty)
}
