//! Looks up claims by name or by path.

use crate::serve::mapping::Attributes;
use serde_json::{Map, Value};

/// The claims of the ID token, optionally followed by those of the userinfo endpoint. The first match counts.
pub(super) struct Claims(pub(super) Vec<Map<String, Value>>);

/// Finds a claim such as `realm_access.roles`. A name can itself contain dots, as a URL does, so an exact match comes
/// first.
fn find<'a>(object: &'a Map<String, Value>, path: &str) -> Option<&'a Value> {
    let nested = |(at, _)| find(object.get(&path[..at])?.as_object()?, &path[at + 1..]);
    object.get(path).filter(|value| !value.is_null()).or_else(|| path.rmatch_indices('.').find_map(nested))
}

fn text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        // Larger numbers have lost digits, so that two IDs could become equal.
        Value::Number(number) if !number.is_f64() => Some(number.to_string()),
        _ => None,
    }
}

impl Claims {
    fn get(&self, path: &str) -> Option<&Value> {
        self.0.iter().find_map(|claims| find(claims, path))
    }
}

impl Attributes for Claims {
    const NOUN: &'static str = "claim";

    fn one(&self, name: &str) -> Result<Option<String>, String> {
        self.get(name)
            .map(|value| text(value).ok_or_else(|| format!("The claim \u{201c}{name}\u{201d} must be a string.")))
            .transpose()
    }

    fn all(&self, name: &str) -> Result<Vec<String>, String> {
        let values = match self.get(name) {
            Some(Value::Array(values)) => values.iter().map(text).collect(),
            value => value.into_iter().map(text).collect::<Option<_>>(),
        };
        values.ok_or_else(|| format!("The claim \u{201c}{name}\u{201d} must be a string or a list of strings."))
    }
}
