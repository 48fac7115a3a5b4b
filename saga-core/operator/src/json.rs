//! Takes JSON text apart without changing its numbers or the order of its fields.

pub use saga_model::shape::{Integers, is_safe_integer};

use serde::de::{Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;
use std::fmt;

/// Returns the name and the JSON text of each field, or `None` if `json` is not an object.
pub fn fields(json: &str) -> Option<Vec<(String, &str)>> {
    struct Fields;
    impl<'de> Visitor<'de> for Fields {
        type Value = Vec<(String, &'de str)>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("an object")
        }

        fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
            let mut fields = Vec::new();
            while let Some((name, value)) = map.next_entry::<String, &RawValue>()? {
                fields.push((name, value.get()));
            }
            Ok(fields)
        }
    }
    let mut reader = serde_json::Deserializer::from_str(json);
    let fields = reader.deserialize_map(Fields).ok()?;
    // Reject any text after the object.
    reader.end().ok()?;
    Some(fields)
}

/// Returns the JSON text of each item, or `None` if `json` is not an array.
pub fn items(json: &str) -> Option<Vec<&str>> {
    Some(serde_json::from_str::<Vec<&RawValue>>(json).ok()?.into_iter().map(RawValue::get).collect())
}

/// Returns the strings and numbers of valid JSON, each as JSON text and with its offset. Keys count as strings.
pub(crate) fn scalars(json: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut end = 0;
    std::iter::from_fn(move || {
        let start = end + json[end..].find(|character| matches!(character, '"' | '-' | '0'..='9'))?;
        let scalar = serde_json::Deserializer::from_str(&json[start..]).into_iter::<&RawValue>().next()?.ok()?.get();
        end = start + scalar.len();
        Some((start, scalar))
    })
}

/// Replaces each string, key or number of valid JSON for which `replace` returns other JSON.
pub fn replace_scalars(json: &str, replace: impl Fn(&str) -> Option<String>) -> String {
    let mut changed = String::new();
    let mut copied = 0;
    for (start, scalar) in scalars(json) {
        if let Some(replacement) = replace(scalar) {
            changed.extend([&json[copied..start], &replacement]);
            copied = start + scalar.len();
        }
    }
    changed + &json[copied..]
}
