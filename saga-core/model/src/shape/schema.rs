//! Converts a shape to a JSON Schema (draft 2020-12) of the values that operators may enter.
//!
//! Operators may enter every value that matches the schema. Of several notations for a value, it has the usual ones.

use super::form::{Docs, help};
use super::format::range;
use super::{Dialect, Format, JsonShape, Member, Temporal, join};
use serde_json::{Map, Value, json};

/// A valid day: one that exists in every year, or a leap day.
const DATE: &str = "([0-9]{4}-((0[1-9]|1[0-2])-(0[1-9]|1[0-9]|2[0-8])|(0[13-9]|1[0-2])-(29|30)|(0[13578]|1[02])-31)\
                    |([0-9]{2}(0[48]|[2468][048]|[13579][26])|([02468][048]|[13579][26])00)-02-29)";
const TIME: &str = r"([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9]";
const FRACTION: &str = r"(\.[0-9]{1,9})";
const OFFSET: &str = "[+-]([01][0-9]|2[0-3]):[0-5][0-9]";
const IPV4: &str = r"((25[0-5]|2[0-4][0-9]|1[0-9]{2}|[1-9]?[0-9])\.){3}(25[0-5]|2[0-4][0-9]|1[0-9]{2}|[1-9]?[0-9])";
const PORT: &str = "([0-9]{1,4}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])";
/// At most 28 digits.
const DECIMAL: &str = r"[+-]?([0-9]{1,28}|[0-9]{1,20}\.[0-9]{1,8}|[0-9]{1,10}\.[0-9]{1,18}|[0-9]\.[0-9]{1,27})";

impl JsonShape {
    /// Returns a self-contained schema. `docs` supplies the descriptions.
    pub fn schema(&self, docs: Docs<'_>) -> Value {
        self.schema_at("", docs)
    }

    fn schema_at(&self, path: &str, docs: Docs<'_>) -> Value {
        let items = |shapes: &[JsonShape]| Vec::from_iter(shapes.iter().map(|shape| shape.schema(&[])));
        let mut schema = match self {
            JsonShape::Any => json!({}),
            JsonShape::Null => json!({"type": "null"}),
            JsonShape::Bool => json!({"type": "boolean"}),
            JsonShape::Number => json!({"type": "number"}),
            JsonShape::Integer(min, max) => integer(*min, *max),
            JsonShape::Text(None) => json!({"type": "string"}),
            JsonShape::Text(Some(example)) => json!({"type": "string", "examples": [example]}),
            JsonShape::Formatted(format) => format.schema(),
            JsonShape::Maybe(shape) => json!({"anyOf": [shape.schema_at(path, docs), {"type": "null"}]}),
            JsonShape::List(shape) => json!({"type": "array", "items": shape.schema(&[])}),
            JsonShape::Prefix(shapes) if shapes.is_empty() => json!({"type": "array", "items": {}}),
            JsonShape::Prefix(shapes) => json!({"type": "array", "prefixItems": items(shapes)}),
            JsonShape::Tuple(shapes) => tuple(items(shapes)),
            JsonShape::Map(key, value) => {
                let mut schema = json!({"type": "object", "additionalProperties": value.schema(&[])});
                if let Some(names) = key.key_schema() {
                    schema["propertyNames"] = names;
                }
                schema
            }
            JsonShape::Object(members) if members.is_empty() => json!({"type": "object"}),
            JsonShape::Object(members) => object(members, path, docs),
            JsonShape::OpenObject(members) => {
                let mut schema = object(members, path, docs);
                schema["additionalProperties"] = true.into();
                schema
            }
            JsonShape::ObjectWithMap(members, rest) => {
                let mut schema = object(members, path, docs);
                schema["additionalProperties"] = rest.schema(&[]);
                schema
            }
            JsonShape::AnyOf(shapes) => json!({"anyOf": items(shapes)}),
            JsonShape::OneOf(variants) => one_of(variants, path, docs),
        };
        if self.is_wide_integer() {
            let format = match self {
                JsonShape::Formatted(Format::Whole { bits: 65.., .. }) => "int128",
                _ if schema["maximum"].is_i64() => "int64",
                _ => "uint64",
            };
            schema["format"] = format.into();
        }
        described(schema, help(docs, path))
    }

    /// Returns the schema for map keys of this shape, which are always strings.
    fn key_schema(&self) -> Option<Value> {
        let non_zero_pattern = |min: i128, max: u128| {
            let negative = if min < 0 { format!("|-({})", up_to(min.unsigned_abs())) } else { String::new() };
            format!("{}{negative}", up_to(max))
        };
        let (has_zero, others) = match self {
            JsonShape::Integer(min, max) => (*min <= 0, non_zero_pattern(i128::from(*min), u128::from(*max))),
            JsonShape::Formatted(Format::Whole { bits, is_signed, is_non_zero }) => {
                let (min, max) = range(*bits, *is_signed);
                (!is_non_zero, non_zero_pattern(min, max))
            }
            JsonShape::Bool => return Some(json!({"type": "string", "enum": ["true", "false"]})),
            JsonShape::Formatted(Format::Decimal { .. }) => return Some(pattern(DECIMAL)),
            JsonShape::Formatted(_) | JsonShape::OneOf(_) => return Some(self.schema(&[])),
            _ => return None,
        };
        Some(pattern(&format!("({}{others})", if has_zero { "0|" } else { "" })))
    }
}

/// Returns the alternatives of a pattern for the numbers from 1 to `max`.
fn up_to(max: u128) -> String {
    let digits = max.to_string();
    // For 255, the alternatives are the shorter numbers, then 100 to 199, 200 to 249, 250 to 254, and 255 itself.
    let mut alternatives = Vec::new();
    if digits.len() > 1 {
        alternatives.push(format!("[1-9][0-9]{{0,{}}}", digits.len() - 2));
    }
    for (index, digit) in digits.bytes().enumerate() {
        // The first digit cannot be 0.
        let lowest = u8::from(index == 0);
        let digit = digit - b'0';
        if digit > lowest {
            let highest = digit - 1;
            let rest = digits.len() - index - 1;
            alternatives.push(format!("{}[{lowest}-{highest}][0-9]{{{rest}}}", &digits[..index]));
        }
    }
    alternatives.push(digits);
    alternatives.join("|")
}

fn described(mut schema: Value, description: Option<&str>) -> Value {
    if let Some(description) = description {
        schema["description"] = description.into();
    }
    schema
}

fn integer(min: i64, max: u64) -> Value {
    json!({"type": "integer", "minimum": min, "maximum": max})
}

fn pattern(pattern: &str) -> Value {
    json!({"type": "string", "pattern": format!("^{pattern}$")})
}

fn tuple(items: Vec<Value>) -> Value {
    let mut schema = json!({"type": "array", "minItems": items.len(), "maxItems": items.len()});
    if items.iter().all(|item| *item == items[0]) {
        schema["items"] = items.into_iter().next().unwrap_or_else(|| json!({}));
    } else {
        schema["prefixItems"] = items.into();
    }
    schema
}

fn object(members: &[Member], path: &str, docs: Docs<'_>) -> Value {
    let property = |member: &Member| (member.name.clone(), member.shape.schema_at(&join(path, &member.name), docs));
    let required = members.iter().filter(|member| member.is_required()).map(|member| &member.name);
    json!({
        "type": "object",
        "properties": Map::from_iter(members.iter().map(property)),
        "required": Vec::from_iter(required),
        "additionalProperties": false,
    })
}

fn one_of(variants: &[(String, Option<JsonShape>)], path: &str, docs: Docs<'_>) -> Value {
    let names = Vec::from_iter(variants.iter().filter(|(_, content)| content.is_none()).map(|(name, _)| name));
    let notes = names.iter().filter_map(|name| Some(format!("`{name}`: {}", help(docs, &join(path, name))?)));
    let notes = Some(Vec::from_iter(notes).join("\n\n")).filter(|notes| !notes.is_empty());
    let mut choices = Vec::new();
    if !names.is_empty() {
        choices.push(described(json!({"type": "string", "enum": names}), notes.as_deref()));
    }
    for (name, content) in variants {
        if let Some(content) = content {
            choices.push(object(&[Member::required(name, content.clone())], path, docs));
        }
    }
    match choices.len() {
        0 => json!({"not": {}}),
        1 => choices.remove(0),
        _ => json!({"oneOf": choices}),
    }
}

impl Format {
    fn schema(self) -> Value {
        let named = |format: &str| json!({"type": "string", "format": format});
        let seconds = r"[0-9]{1,9}(\.[0-9]{1,9})?S";
        let clock = format!("T([0-9]{{1,8}}H([0-9]{{1,9}}M)?({seconds})?|[0-9]{{1,9}}M({seconds})?|{seconds})");
        let ipv6 =
            "(([0-9a-fA-F]{1,4}:){7}[0-9a-fA-F]{1,4}|(G(:G){0,2})?::(G(:G){0,3})?)".replace('G', "[0-9a-fA-F]{1,4}");
        let mut schema = match self {
            Format::Whole { bits, is_signed, is_non_zero } => {
                // A `Value` cannot hold the limits of a 128-bit integer, so only the description has them.
                let (min, max) = range(bits, is_signed);
                let mut schema = json!({"type": "integer"});
                if let Ok(min) = i64::try_from(min) {
                    schema["minimum"] = min.into();
                }
                if let Ok(max) = u64::try_from(max) {
                    schema["maximum"] = max.into();
                }
                if is_non_zero {
                    schema["not"] = json!({"const": 0});
                }
                schema
            }
            Format::F32 => {
                json!({"type": "number", "format": "float", "minimum": -3.4028235e38, "maximum": 3.4028235e38})
            }
            Format::Decimal { takes_numbers: false } => pattern(DECIMAL),
            Format::Decimal { takes_numbers: true } => {
                // Closer to zero, the 17 digits of a float can exceed the 28 decimal places.
                let tiny = json!({"exclusiveMinimum": -1e-11, "exclusiveMaximum": 1e-11, "not": {"const": 0}});
                let limit = 7.922816251426433e28;
                json!({"anyOf": [pattern(DECIMAL), {"type": "number", "minimum": -limit, "maximum": limit, "not": tiny}]})
            }
            Format::Nanoseconds => return integer(0, 999_999_999),
            Format::Temporal(temporal, Dialect::TimeParts) => {
                tuple(temporal.part_ranges().iter().map(|(min, max)| integer(*min, max.unsigned_abs())).collect())
            }
            Format::Temporal(Temporal::Date, _) => return named("date"),
            // The format `time` requires an offset.
            Format::Temporal(Temporal::Time, Dialect::Time) => pattern(&format!("{TIME}{FRACTION}")),
            Format::Temporal(Temporal::Time, _) => pattern(&format!("{TIME}{FRACTION}?")),
            Format::Temporal(Temporal::DateTime, Dialect::Time) => pattern(&format!("{DATE} {TIME}{FRACTION}")),
            Format::Temporal(Temporal::DateTime, _) => pattern(&format!("{DATE}T{TIME}{FRACTION}?")),
            Format::Temporal(Temporal::Timestamp, Dialect::Time) => {
                pattern(&format!("{DATE} {TIME}{FRACTION} {OFFSET}:[0-5][0-9]"))
            }
            Format::Temporal(Temporal::Timestamp, _) => return named("date-time"),
            // No pattern can say which offset belongs to which zone.
            Format::Zoned => pattern(&format!(r"{DATE}T{TIME}{FRACTION}?(Z|{OFFSET})?\[[A-Za-z0-9_/:+-]+\]")),
            // The format `duration` has no sign and no fractions, and allows years where a type does not.
            Format::SignedDuration => pattern(&format!("-?P{clock}")),
            Format::Span => {
                let (days, weeks) = ("[0-9]{1,6}D", "[0-9]{1,6}W");
                let months = format!("[0-9]{{1,5}}M({weeks})?({days})?|{weeks}({days})?|{days}");
                pattern(&format!("-?P(([0-9]{{1,4}}Y({months})?|{months})({clock})?|{clock})"))
            }
            Format::Seconds => pattern(r"-?[0-9]{1,18}\.[0-9]{1,9}"),
            Format::Uuid => return named("uuid"),
            Format::Char => return json!({"type": "string", "minLength": 1, "maxLength": 1}),
            Format::Ip => return json!({"anyOf": [named("ipv4"), named("ipv6")]}),
            Format::Ipv4 => return named("ipv4"),
            Format::Ipv6 => return named("ipv6"),
            Format::Socket => pattern(&format!(r"({IPV4}|\[{ipv6}\]):{PORT}")),
            Format::SocketV4 => pattern(&format!("{IPV4}:{PORT}")),
            Format::SocketV6 => pattern(&format!(r"\[{ipv6}\]:{PORT}")),
        };
        let shape = JsonShape::Formatted(self);
        schema["examples"] = json!([shape.example()]);
        described(schema, Some(&format!("Must be {shape}.")))
    }
}
