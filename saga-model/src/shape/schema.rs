//! Converts a shape to a JSON Schema (draft 2020-12) of the values that operators may enter.

use super::form::{Docs, help};
use super::{Fields, JsonShape};
use serde_json::{Map, Value, json};

impl JsonShape {
    /// Returns a self-contained schema. `docs` supplies the descriptions.
    pub fn schema(&self, docs: Docs<'_>) -> Value {
        self.schema_at("", docs)
    }

    fn schema_at(&self, path: &str, docs: Docs<'_>) -> Value {
        let inner = |name: &str, shape: &JsonShape| {
            shape.schema_at(&if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") }, docs)
        };
        let mut schema = match self {
            JsonShape::Any => json!({}),
            JsonShape::Null => json!({"type": "null"}),
            JsonShape::Bool => json!({"type": "boolean"}),
            JsonShape::Number => json!({"type": "number"}),
            JsonShape::Integer(min, max) => json!({"type": "integer", "minimum": min, "maximum": max}),
            JsonShape::Text(_) => json!({"type": "string"}),
            JsonShape::Maybe(shape) => json!({"anyOf": [shape.schema_at(path, docs), {"type": "null"}]}),
            JsonShape::List(shape) => json!({"type": "array", "items": shape.schema(&[])}),
            JsonShape::Tuple(shapes) => {
                json!({"type": "array", "prefixItems": Vec::from_iter(shapes.iter().map(|shape| shape.schema(&[])))})
            }
            JsonShape::Map(shape) => json!({"type": "object", "additionalProperties": shape.schema(&[])}),
            JsonShape::Object(Fields { known, required }) => json!({
                "type": "object",
                "properties": Map::from_iter(known.iter().map(|(name, shape)| (name.clone(), inner(name, shape)))),
                "required": Vec::from_iter(required.iter().filter_map(|names| names.first())),
                "additionalProperties": known.is_empty(),
            }),
            JsonShape::OneOf(variants) => {
                let variant = |(name, shape): (&String, &Option<JsonShape>)| match shape {
                    None => json!({"type": "string", "enum": [name]}),
                    Some(shape) => json!({
                        "type": "object",
                        "properties": {name: inner(name, shape)},
                        "required": [name],
                        "additionalProperties": false,
                    }),
                };
                json!({"oneOf": Vec::from_iter(variants.iter().map(variant))})
            }
        };
        if let Some(text) = help(docs, path) {
            schema["description"] = text.into();
        }
        schema
    }
}
