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
    if let Ok(flat) = serde_urlencoded::to_string(fields) {
        return Ok(flat);
    }
    nested_form(&serde_json::to_value(fields).map_err(|error| error.to_string())?)
}

fn nested_form(fields: &Value) -> Result<String, String> {
    let mut flat = Vec::new();
    match fields {
        Value::Object(fields) => {
            for (name, value) in fields {
                flatten(name.clone(), value, &mut flat);
            }
        }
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
        Value::Object(fields) => {
            for (field, value) in fields {
                flatten(format!("{name}[{field}]"), value, flat);
            }
        }
        Value::Array(values) => {
            for (index, value) in values.iter().enumerate() {
                flatten(format!("{name}[{index}]"), value, flat);
            }
        }
        _ => flat.push((name, value)),
    }
}
