//! Reads JSON, and writes forms and query strings.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

const EXPECTED_FIELDS: &str = "expected a struct, a map or a list of pairs";

/// Deserializes JSON. Some services start it with a byte-order mark.
pub(crate) fn json<T: DeserializeOwned>(body: &[u8]) -> serde_json::Result<T> {
    serde_json::from_slice(body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body))
}

/// Encodes fields, and names nested ones as in `metadata[key]` and `items[0]`.
pub(crate) fn form(fields: &(impl Serialize + ?Sized)) -> Result<String, String> {
    // Flat fields keep their order, which a `Value` would lose.
    serde_urlencoded::to_string(fields)
        .or_else(|_| nested_form(&serde_json::to_value(fields).map_err(|error| error.to_string())?))
}

fn nested_form(fields: &Value) -> Result<String, String> {
    let mut flat = Vec::new();
    match fields {
        Value::Object(fields) => fields.iter().for_each(|(name, value)| flatten(name.clone(), value, &mut flat)),
        Value::Array(pairs) => {
            for pair in pairs {
                let Some([Value::String(name), value]) = pair.as_array().map(Vec::as_slice) else {
                    return Err(EXPECTED_FIELDS.to_owned());
                };
                flatten(name.clone(), value, &mut flat);
            }
        }
        _ => return Err(EXPECTED_FIELDS.to_owned()),
    }
    serde_urlencoded::to_string(flat).map_err(|error| error.to_string())
}

fn flatten<'a>(name: String, value: &'a Value, flat: &mut Vec<(String, &'a Value)>) {
    match value {
        Value::Null => {}
        Value::Object(fields) => fields.iter().for_each(|(key, value)| flatten(format!("{name}[{key}]"), value, flat)),
        Value::Array(values) => {
            values.iter().enumerate().for_each(|(index, value)| flatten(format!("{name}[{index}]"), value, flat));
        }
        _ => flat.push((name, value)),
    }
}
