//! The shapes that every release and the SQL functions can read. They have no formats, and no order of fields.

use super::{Format, JsonShape, Member, Presence};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A less exact form of a [`JsonShape`]. A new variant would make a whole description unreadable for old releases.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum BasicShape {
    Any,
    Null,
    Bool,
    Number,
    Integer(i64, u64),
    Text(Option<String>),
    Maybe(Box<BasicShape>),
    List(Box<BasicShape>),
    Tuple(Vec<BasicShape>),
    Map(Box<BasicShape>),
    Object {
        known: BTreeMap<String, BasicShape>,
        /// Each required field's name, followed by the names that may be its aliases.
        required: Vec<Vec<String>>,
    },
    OneOf(BTreeMap<String, Option<BasicShape>>),
}

impl From<&JsonShape> for BasicShape {
    fn from(shape: &JsonShape) -> BasicShape {
        let boxed = |shape: &JsonShape| Box::new(BasicShape::from(shape));
        match shape {
            JsonShape::Any | JsonShape::OpenObject(_) | JsonShape::ObjectWithMap(..) | JsonShape::AnyOf(_) => {
                BasicShape::Any
            }
            JsonShape::Null => BasicShape::Null,
            JsonShape::Bool => BasicShape::Bool,
            JsonShape::Number => BasicShape::Number,
            JsonShape::Integer(min, max) => BasicShape::Integer(0.min(*min), *max),
            JsonShape::Text(example) => BasicShape::Text(example.clone()),
            JsonShape::Formatted(format) => BasicShape::of_format(*format),
            JsonShape::Maybe(shape) => match BasicShape::from(&**shape) {
                BasicShape::Any => BasicShape::Any,
                shape => BasicShape::Maybe(Box::new(shape)),
            },
            JsonShape::List(shape) => BasicShape::List(boxed(shape)),
            JsonShape::Tuple(shapes) if shapes.len() > 4 && shapes.iter().all(|shape| *shape == shapes[0]) => {
                BasicShape::List(boxed(&shapes[0]))
            }
            JsonShape::Prefix(shapes) | JsonShape::Tuple(shapes) => {
                BasicShape::Tuple(shapes.iter().map(BasicShape::from).collect())
            }
            JsonShape::Map(_, value) => BasicShape::Map(boxed(value)),
            JsonShape::Object(members) => {
                let known = members.iter().flat_map(|member| member.names().map(|name| (name.clone(), &member.shape)));
                let required = members.iter().filter(|member| member.is_required());
                BasicShape::Object {
                    known: known.map(|(name, shape)| (name, shape.into())).collect(),
                    required: required.map(|member| member.names().cloned().collect()).collect(),
                }
            }
            JsonShape::OneOf(variants) => BasicShape::OneOf(
                variants.iter().map(|(name, shape)| (name.clone(), shape.as_ref().map(BasicShape::from))).collect(),
            ),
        }
    }
}

impl BasicShape {
    fn of_format(format: Format) -> BasicShape {
        match format {
            Format::Whole { bits: bits @ 1..=64, is_signed: true, .. } => {
                BasicShape::Integer(i64::MIN >> (64 - bits), i64::MAX.unsigned_abs() >> (64 - bits))
            }
            Format::Whole { .. } | Format::F32 => BasicShape::Number,
            Format::Nanoseconds => BasicShape::Integer(0, u32::MAX.into()),
            _ if format.is_only_text() => BasicShape::Text(Some(format.example())),
            _ => BasicShape::Any,
        }
    }
}

impl From<BasicShape> for JsonShape {
    fn from(shape: BasicShape) -> JsonShape {
        let boxed = |shape: Box<BasicShape>| Box::new(JsonShape::from(*shape));
        match shape {
            BasicShape::Any => JsonShape::Any,
            BasicShape::Null => JsonShape::Null,
            BasicShape::Bool => JsonShape::Bool,
            BasicShape::Number => JsonShape::Number,
            BasicShape::Integer(min, max) => JsonShape::Integer(min, max),
            BasicShape::Text(example) => JsonShape::Text(example),
            BasicShape::Maybe(shape) => JsonShape::Maybe(boxed(shape)),
            BasicShape::List(shape) => JsonShape::List(boxed(shape)),
            BasicShape::Tuple(shapes) => JsonShape::Prefix(shapes.into_iter().map(JsonShape::from).collect()),
            BasicShape::Map(value) => JsonShape::Map(Box::default(), boxed(value)),
            BasicShape::Object { known, required } => JsonShape::Object(members(known, required)),
            BasicShape::OneOf(variants) => {
                JsonShape::OneOf(variants.into_iter().map(|(name, shape)| (name, shape.map(JsonShape::from))).collect())
            }
        }
    }
}

fn members(mut known: BTreeMap<String, BasicShape>, required: Vec<Vec<String>>) -> Vec<Member> {
    let mut members = Vec::new();
    for mut names in required.into_iter().map(Vec::into_iter) {
        let Some(name) = names.next() else { continue };
        let shape = known.remove(&name).unwrap_or(BasicShape::Any);
        // A name with another shape cannot be an alias.
        let aliases: Vec<String> = names.filter(|alias| known.get(alias) == Some(&shape)).collect();
        known.retain(|name, _| !aliases.contains(name));
        members.push(Member { aliases, ..Member::required(name, shape.into()) });
    }
    let optional = |(name, shape): (String, BasicShape)| Member {
        presence: Presence::Optional,
        ..Member::required(name, shape.into())
    };
    members.extend(known.into_iter().map(optional));
    members
}
