//! JSON Schemas that an application declares for its types. They fill the parts of a shape that inference leaves open.
//!
//! A shape keeps the structure of a schema: types, fields, variants and the ranges of integers.

use super::probe::Request;
use super::{Format, JsonShape, Member, Presence};
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The maximum number of references to follow in one schema. The shapes of any further ones stay unknown.
const MAX_REFERENCES: usize = 500;

/// The declared schemas, by the name of their type.
#[derive(Debug, Clone, Default)]
pub struct Schemas {
    declared: BTreeMap<&'static str, Arc<Declared>>,
    pub(super) skips_tags: bool,
}

#[derive(Debug)]
struct Declared {
    shape: JsonShape,
    is_used: AtomicBool,
}

impl Schemas {
    /// Limits inference to the shapes that the format of lock files has.
    pub const FOR_LOCK_FILES: &Schemas = &Schemas { declared: BTreeMap::new(), skips_tags: true };

    /// Declares the JSON Schema (draft 2020-12) of the type with this name.
    pub fn declare(&mut self, type_name: &'static str, schema: &Value) {
        let shape = Converter { root: schema, ancestors: vec!["#"], remaining: MAX_REFERENCES }.convert(schema);
        self.declared.insert(type_name, Arc::new(Declared { shape, is_used: AtomicBool::new(false) }));
    }

    /// Returns the declared types that inference has not come across.
    pub fn unused(&self) -> impl Iterator<Item = &'static str> {
        self.declared.iter().filter(|(_, declared)| !declared.is_used.load(Ordering::Relaxed)).map(|(name, _)| *name)
    }

    /// Completes the shape that was inferred from a request, if its type has a schema.
    pub(super) fn complete(&self, mut inferred: JsonShape, request: &Request) -> JsonShape {
        // Inside a newtype, only the name of the visitor tells the type.
        let is_type = |name: &str| {
            if name == request.declared_type {
                return true;
            }
            request.is_internally_tagged() && request.visitor.contains(&format!(" for {name}>::deserialize"))
        };
        for (name, declared) in &self.declared {
            if !is_type(name) {
                continue;
            }
            declared.is_used.store(true, Ordering::Relaxed);
            let declared_shape = if request.maybe.is_some() { declared.shape.without_null() } else { &declared.shape };
            fill(&mut inferred, declared_shape);
        }
        inferred
    }
}

/// Replaces the open parts of `shape`. Elsewhere, inference knows more than a schema: aliases and exact formats.
fn fill(shape: &mut JsonShape, declared: &JsonShape) {
    use JsonShape::{Any, AnyOf, List, Map, Maybe, Object, OneOf, OpenObject, Prefix, Tuple};
    match (&mut *shape, declared) {
        (_, Any) => {}
        (OpenObject(tag), AnyOf(variants)) if tag.len() == 1 => *shape = with_all_tags(&tag[0], variants),
        (OpenObject(tag), variant) if tag.len() == 1 => *shape = with_all_tags(&tag[0], std::slice::from_ref(variant)),
        (open, _) if open.is_opaque() => *shape = declared.clone(),
        (Maybe(shape), _) => fill(shape, declared.without_null()),
        (List(shape), List(declared)) | (Map(_, shape), Map(_, declared)) => fill(shape, declared),
        (Tuple(shapes) | Prefix(shapes), Tuple(declared) | Prefix(declared)) => {
            shapes.iter_mut().zip(declared).for_each(|(shape, declared)| fill(shape, declared));
        }
        (Object(members), Object(declared)) => {
            for member in members {
                let Some(declared) = declared.iter().find(|declared| member.has_name(&declared.name)) else { continue };
                fill(&mut member.shape, &declared.shape);
                if member.presence == Presence::Unknown {
                    member.presence = declared.presence;
                }
            }
        }
        (OneOf(_), AnyOf(variants)) => variants.iter().for_each(|variant| fill(shape, variant)),
        (OneOf(variants), Object(_)) => {
            let contents = variants.iter_mut().filter_map(|(name, content)| content.as_mut().zip(declared.entry(name)));
            contents.for_each(|(content, declared)| fill(content, declared));
        }
        _ => {}
    }
}

/// Returns the declared variants of a tagged enum. A schema omits aliases and the effect of `#[serde(other)]`, so this
/// adds a variant for the other tags that the type accepts.
fn with_all_tags(tag: &Member, declared: &[JsonShape]) -> JsonShape {
    let mut others = tag.clone();
    if let JsonShape::OneOf(names) = &mut others.shape {
        let tags = || declared.iter().filter_map(|variant| variant.entry(&tag.name));
        names.retain(|(name, _)| tags().all(|tag| tag.entry(name).is_none()));
    }
    let are_all_declared = others.shape == JsonShape::OneOf(Vec::new());
    let others = if are_all_declared { None } else { Some(JsonShape::OpenObject(vec![others])) };
    any_of(declared.iter().cloned().chain(others))
}

/// Converts a JSON Schema to a shape.
struct Converter<'a> {
    root: &'a Value,
    /// The references that are being followed, to detect recursive types.
    ancestors: Vec<&'a str>,
    remaining: usize,
}

impl<'a> Converter<'a> {
    fn convert(&mut self, schema: &'a Value) -> JsonShape {
        let base = match &schema["type"] {
            _ if let Some(constants) = constants(schema) => constants,
            Value::Array(names) => any_of(names.iter().map(|name| self.of_type(name, schema))),
            name => self.of_type(name, schema),
        };
        // A value must also match the reference, all of `allOf`, and an alternative of each of `oneOf` and `anyOf`.
        let mut parts = Vec::new();
        if let Some(reference) = schema["$ref"].as_str() {
            parts.push(self.follow(reference));
        }
        parts.extend(self.each(&schema["allOf"]).unwrap_or_default());
        for keyword in ["oneOf", "anyOf"] {
            if let Some(alternatives) = self.each(&schema[keyword]) {
                parts.push(any_of(alternatives));
            }
        }
        parts.iter().fold(base, |shape, part| both(&shape, part))
    }

    fn each(&mut self, schemas: &'a Value) -> Option<Vec<JsonShape>> {
        Some(schemas.as_array()?.iter().map(|schema| self.convert(schema)).collect())
    }

    fn follow(&mut self, reference: &'a str) -> JsonShape {
        if self.ancestors.contains(&reference) || self.remaining == 0 {
            return JsonShape::Any;
        }
        let target = reference.strip_prefix('#').and_then(|pointer| self.root.pointer(pointer));
        let Some(target) = target else { return JsonShape::Any };
        self.remaining -= 1;
        self.ancestors.push(reference);
        let shape = self.convert(target);
        self.ancestors.pop();
        shape
    }

    fn of_type(&mut self, name: &Value, schema: &'a Value) -> JsonShape {
        match name.as_str().unwrap_or_default() {
            "null" => JsonShape::Null,
            "boolean" => JsonShape::Bool,
            "number" => JsonShape::Number,
            "integer" => integer(schema),
            "string" if schema["format"] == "uuid" => JsonShape::Formatted(Format::Uuid),
            "string" => JsonShape::Text(None),
            "array" => match self.each(&schema["prefixItems"]) {
                Some(items) if schema["minItems"] == items.len() && schema["maxItems"] == items.len() => {
                    JsonShape::Tuple(items)
                }
                Some(items) => JsonShape::Prefix(items),
                None => JsonShape::List(Box::new(self.convert(&schema["items"]))),
            },
            "object" => self.object(schema),
            _ => JsonShape::Any,
        }
    }

    fn object(&mut self, schema: &'a Value) -> JsonShape {
        let is_required = |name: &str| schema["required"].as_array().is_some_and(|names| names.contains(&name.into()));
        let mut members = Vec::new();
        for (name, property) in schema["properties"].as_object().into_iter().flatten() {
            let presence = if is_required(name) { Presence::Required } else { Presence::Optional };
            members.push(Member { presence, ..Member::required(name, self.convert(property)) });
        }
        // Collect the schemas of the fields that `properties` does not list. The schema `false` allows no such field.
        let patterns = schema["patternProperties"].as_object().into_iter().flat_map(serde_json::Map::values);
        let others =
            ["additionalProperties", "unevaluatedProperties"].into_iter().filter_map(|keyword| schema.get(keyword));
        let others = Vec::from_iter(others.chain(patterns).filter(|schema| schema.as_bool() != Some(false)));
        if others.is_empty() {
            return JsonShape::Object(members);
        }
        with_map(members, any_of(others.into_iter().map(|schema| self.convert(schema))))
    }
}

/// Returns the shape of an object whose other fields have the shape `rest`.
fn with_map(members: Vec<Member>, rest: JsonShape) -> JsonShape {
    match rest {
        _ if members.is_empty() => JsonShape::Map(Box::default(), Box::new(rest)),
        JsonShape::Any => JsonShape::OpenObject(members),
        _ => JsonShape::ObjectWithMap(members, Box::new(rest)),
    }
}

/// Returns the shape of a schema that lists its values, if they are strings or `null`.
fn constants(schema: &Value) -> Option<JsonShape> {
    let values = match schema.get("const") {
        Some(value) => std::slice::from_ref(value),
        None => schema["enum"].as_array()?.as_slice(),
    };
    let names = values.iter().filter(|value| !value.is_null()).map(|value| Some((value.as_str()?.to_owned(), None)));
    let shape = JsonShape::OneOf(names.collect::<Option<_>>()?);
    Some(if values.contains(&Value::Null) { shape.or_null() } else { shape })
}

fn integer(schema: &Value) -> JsonShape {
    let (min, max) = match schema["format"].as_str().unwrap_or_default() {
        format @ ("int128" | "uint128") => {
            return JsonShape::Formatted(Format::Whole {
                bits: 128,
                is_signed: format == "int128",
                is_non_zero: false,
            });
        }
        "int32" => (i32::MIN.into(), i32::MAX.unsigned_abs().into()),
        "uint32" => (0, u32::MAX.into()),
        "int64" | "int" => (i64::MIN, i64::MAX.unsigned_abs()),
        _ => (i64::MIN, u64::MAX),
    };
    JsonShape::Integer(schema["minimum"].as_i64().unwrap_or(min), schema["maximum"].as_u64().unwrap_or(max))
}

fn any_of(shapes: impl IntoIterator<Item = JsonShape>) -> JsonShape {
    let flat =
        shapes.into_iter().flat_map(|shape| if let JsonShape::AnyOf(inner) = shape { inner } else { vec![shape] });
    let (nulls, mut others): (Vec<_>, Vec<_>) = flat.partition(|shape| *shape == JsonShape::Null);
    let shape = match others.len() {
        0 if !nulls.is_empty() => return JsonShape::Null,
        1 => others.remove(0),
        _ => JsonShape::AnyOf(others),
    };
    if nulls.is_empty() { shape } else { shape.or_null() }
}

/// Returns the shape of the values that have both shapes. `flatten` and tagged newtype variants combine objects so.
fn both(one: &JsonShape, other: &JsonShape) -> JsonShape {
    use JsonShape::{Any, AnyOf, Map, Maybe, Object, ObjectWithMap, OpenObject};
    match (one, other) {
        (Any, _) => other.clone(),
        (Maybe(one), Maybe(other)) => both(one, other).or_null(),
        (Maybe(one), Any) => both(one, other).or_null(),
        (Maybe(one), other) | (other, Maybe(one)) => both(other, one),
        (AnyOf(shapes), shape) | (shape, AnyOf(shapes)) => any_of(shapes.iter().map(|variant| both(shape, variant))),
        (Object(one), Object(other)) => Object([&one[..], other].concat()),
        (Object(members), Map(_, rest)) | (Map(_, rest), Object(members)) => {
            with_map(members.clone(), (**rest).clone())
        }
        (Object(one), ObjectWithMap(other, rest)) | (ObjectWithMap(one, rest), Object(other)) => {
            ObjectWithMap([&one[..], other].concat(), rest.clone())
        }
        (
            Object(one) | OpenObject(one) | ObjectWithMap(one, _),
            Object(other) | OpenObject(other) | ObjectWithMap(other, _),
        ) => OpenObject([&one[..], other].concat()),
        (Object(members) | ObjectWithMap(members, _), Any)
        | (Map(..), OpenObject(members) | ObjectWithMap(members, _)) => OpenObject(members.clone()),
        _ => one.clone(),
    }
}
