//! Sample values that together have every field and variant of a shape.
//!
//! Lock files store the keys that are computed from them. Other samples would make those files report a changed key.

use super::{JsonShape, Member, Presence};
use serde_json::Value;

impl JsonShape {
    /// Returns samples that together have every field and variant.
    pub fn samples(&self) -> Vec<Value> {
        match self {
            // The same digits as the sample of an integer, because a key may equate the two.
            JsonShape::Text(None) => vec![Value::from("17")],
            JsonShape::Any
            | JsonShape::Null
            | JsonShape::Bool
            | JsonShape::Number
            | JsonShape::Integer(..)
            | JsonShape::Text(Some(_))
            | JsonShape::Formatted(_) => vec![self.example()],
            JsonShape::Maybe(shape) => [Value::Null].into_iter().chain(shape.samples()).collect(),
            JsonShape::List(shape) => shape.samples().into_iter().map(|item| Value::Array(vec![item])).collect(),
            JsonShape::Prefix(shapes) | JsonShape::Tuple(shapes) => {
                rows(shapes.iter()).into_iter().map(Value::Array).collect()
            }
            JsonShape::Map(key, value) => {
                let entry = |row: Vec<Value>| {
                    let name = row[0].as_str().map_or_else(|| row[0].to_string(), str::to_owned);
                    object(&name, row[1].clone())
                };
                rows([&**key, &**value].into_iter()).into_iter().map(entry).collect()
            }
            JsonShape::Object(members) | JsonShape::OpenObject(members) | JsonShape::ObjectWithMap(members, _) => {
                objects(members)
            }
            JsonShape::OneOf(variants) => {
                variants.iter().flat_map(|(name, content)| variant_samples(name, content.as_ref())).collect()
            }
            JsonShape::AnyOf(shapes) => shapes.iter().flat_map(JsonShape::samples).collect(),
        }
    }
}

fn object(name: &str, value: Value) -> Value {
    Value::Object([(name.to_owned(), value)].into_iter().collect())
}

fn variant_samples(name: &str, content: Option<&JsonShape>) -> Vec<Value> {
    match content {
        Some(shape) => shape.samples().into_iter().map(|content| object(name, content)).collect(),
        None => vec![Value::from(name)],
    }
}

fn objects(members: &[Member]) -> Vec<Value> {
    // A field with a default is still given, because the default may be random. No sample may fit an unknown shape.
    let is_omitted = |member: &Member| member.shape == JsonShape::Any && member.presence != Presence::Required;
    let given = Vec::from_iter(members.iter().filter(|member| !is_omitted(member)));
    let named = |row: Vec<Value>| Value::Object(given.iter().map(|member| member.name.clone()).zip(row).collect());
    rows(given.iter().map(|member| &member.shape)).into_iter().map(named).collect()
}

/// Returns rows with one value for each shape: the first samples, and then each other sample in place of the first.
fn rows<'a>(shapes: impl Iterator<Item = &'a JsonShape>) -> Vec<Vec<Value>> {
    let columns = Vec::from_iter(shapes.map(JsonShape::samples));
    let first: Option<Vec<Value>> = columns.iter().map(|samples| samples.first().cloned()).collect();
    let Some(first) = first else { return Vec::new() };
    let mut all = vec![first.clone()];
    for (index, samples) in columns.into_iter().enumerate() {
        for sample in samples.into_iter().skip(1) {
            let mut row = first.clone();
            row[index] = sample;
            all.push(row);
        }
    }
    all
}
