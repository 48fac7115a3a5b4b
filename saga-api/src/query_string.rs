//! Parses a query string into the type that documents it.

use crate::limits::MAX_QUERY;
use crate::problem::{Kind, Problem};
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

/// `parameters` maps each name to its JSON Schema, which tells whether a text is a number, a flag or a list item.
///
/// An unknown or repeated parameter is an error, and an empty one is kept. Ignoring either would widen a list.
pub(crate) fn parse<T: DeserializeOwned>(query: &str, parameters: &Map<String, Value>) -> Result<T, Problem> {
    if query.len() > MAX_QUERY {
        return Err(Problem::new(Kind::QUERY_TOO_LONG, format!("the limit is {MAX_QUERY} bytes")));
    }
    let malformed = |detail: String| Problem::new(Kind::MALFORMED, detail);
    let mut values = Map::new();
    for (name, text) in form_urlencoded::parse(query.as_bytes()).into_owned() {
        let Some(schema) = parameters.get(&name) else {
            let known = Vec::from_iter(parameters.keys().map(String::as_str)).join(", ");
            return Err(malformed(format!("unknown parameter `{name}`: expected one of [{known}]")));
        };
        // A text that does not parse stays a string, so that deserializing `T` reports the error.
        let value = match schema["type"].as_str() {
            Some("integer") => text.parse::<u64>().map_or_else(|_| text.as_str().into(), Value::from),
            Some("boolean") => text.parse::<bool>().map_or_else(|_| text.as_str().into(), Value::from),
            Some("array") => {
                let mut items = if let Some(Value::Array(items)) = values.remove(&name) { items } else { Vec::new() };
                items.push(text.into());
                items.into()
            }
            _ => text.into(),
        };
        if values.insert(name.clone(), value).is_some() {
            return Err(malformed(format!("the parameter `{name}` is given more than once")));
        }
    }
    serde_json::from_value(Value::Object(values.clone())).map_err(|error| match culprit::<T>(values, &error) {
        Some(name) => malformed(format!("`{name}`: {error}")),
        None => malformed(error.to_string()),
    })
}

/// Returns the parameter that has caused an error. serde's message does not name it, so this looks for one that fails
/// by itself in the same way.
fn culprit<T: DeserializeOwned>(values: Map<String, Value>, error: &serde_json::Error) -> Option<String> {
    let fails_alone = |(name, value): &(String, Value)| {
        let alone = Map::from_iter([(name.clone(), value.clone())]);
        serde_json::from_value::<T>(alone.into()).is_err_and(|other| other.to_string() == error.to_string())
    };
    values.into_iter().find(fails_alone).map(|(name, _)| name)
}
