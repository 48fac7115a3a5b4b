//! Stricter validation for operator input, which rejects mistakes that serde would silently accept.
//!
//! These are duplicate keys, unknown fields, an array in place of an object, and digits that a type would drop.

use super::decimal::Digits;
use super::node::{Node, valid_json};
use super::{Format, JsonShape, Member};
use serde::de::{Deserialize, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use std::collections::BTreeSet;
use std::fmt;

/// The notations that are accepted for an integer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Integers {
    /// Only digits. A person who types `12.00` for a number of cents has probably made a mistake.
    Plain,
    /// Also `5.0` and `0.5e1`, as in JSON Schema, and quoted digits for a value that JavaScript would round.
    Schema,
    /// Also quoted digits for any value of a type with 64 bits or more. A value that JavaScript would round needs them.
    Quoted,
}

/// Returns whether a JavaScript number holds this integer exactly, as `Number.isSafeInteger` does.
pub fn is_safe_integer(digits: &str) -> bool {
    digits.parse::<i64>().is_ok_and(|number| number.unsigned_abs() < 1 << 53)
}

impl JsonShape {
    /// Describes a likely mistake in hand-written JSON, even if the type would accept it. The message never quotes the
    /// text. `whole` is the name to use for the whole value.
    pub fn mistake(&self, text: &[u8], whole: &str) -> Option<String> {
        match serde_json::from_slice::<Strict>(text) {
            Ok(Strict) => self.find_mistake(valid_json(text)?, whole),
            Err(error) if error.to_string().starts_with(DUPLICATE_KEY) => {
                Some(format!("{whole} has a duplicate key at line {} column {}", error.line(), error.column()))
            }
            Err(error) if error.to_string().starts_with("number out of range") => Some(format!(
                "{whole} has a number that is too large at line {} column {}",
                error.line(),
                error.column()
            )),
            Err(error) => Some(format!("{whole} cannot be parsed: {}", crate::payload::unreadable(&error))),
        }
    }

    fn find_mistake(&self, json: &str, subject: &str) -> Option<String> {
        let shape = self.without_null();
        let node = Node::parse(json)?;
        let problem_here = match (shape, &node) {
            (JsonShape::Formatted(format), node) => format.mistake(node),
            (JsonShape::AnyOf(_), node) => {
                let fitting = shape.candidates(node).into_iter().filter(|shape| shape.fits(json, "").is_ok());
                // The value has a mistake only if it has one under every alternative that it fits.
                let mistakes: Option<Vec<String>> = fitting.map(|shape| shape.find_mistake(json, subject)).collect();
                return mistakes?.into_iter().next();
            }
            (JsonShape::Object(_) | JsonShape::OpenObject(_), Node::List(_)) => {
                Some(format!("must be {shape}, not a list"))
            }
            (JsonShape::Object(members), Node::Object(entries)) if !members.is_empty() => wrong_names(members, entries),
            _ => None,
        };
        if let Some(problem) = problem_here {
            return Some(format!("{subject} {problem}"));
        }
        let is_field = |name: &str| matches!(node, Node::Object(_)) && !shape.is_map_key(name);
        shape.children(&node).into_iter().find_map(|(name, shape, json)| {
            let subject = if is_field(&name) { format!("`{name}` in {subject}") } else { subject.to_owned() };
            shape.find_mistake(json, &subject)
        })
    }

    /// Returns the JSON with quotes around each number that is given for a decimal. The type would otherwise read such
    /// a number as an `f64`, and lose digits. Everything else stays as it is.
    pub fn with_exact_decimals(&self, text: &str) -> String {
        let is_decimal = |shape: &JsonShape| matches!(shape, JsonShape::Formatted(Format::Decimal { .. }));
        self.with_numbers(text, &|shape, number| {
            if is_decimal(shape) && !number.starts_with('"') { Some(format!("\"{number}\"")) } else { None }
        })
    }

    /// Returns the JSON with plain digits in place of each accepted notation of an integer. serde reads no other.
    pub fn with_plain_integers(&self, text: &str, accepted: Integers) -> String {
        if accepted == Integers::Plain {
            return text.to_owned();
        }
        let is_integer = |shape: &JsonShape| {
            matches!(shape, JsonShape::Integer(..) | JsonShape::Formatted(Format::Whole { .. } | Format::Nanoseconds))
        };
        self.with_numbers(text, &|shape, number| {
            if !is_integer(shape) {
                return None;
            }
            let digits = number.trim_matches('"');
            let plain = Digits::parse(digits)?.integer()?;
            let may_be_quoted = shape.is_wide_integer() && (accepted == Integers::Quoted || !is_safe_integer(&plain));
            let is_unquoted = digits == number;
            let is_accepted_in_quotes = may_be_quoted && digits == plain;
            if is_unquoted || is_accepted_in_quotes { Some(plain) } else { None }
        })
    }

    /// Describes the mistake of a caller that quotes large integers, but has sent one as a number.
    pub fn rounded_integer(&self, text: &str, accepted: Integers, whole: &str) -> Option<String> {
        if accepted != Integers::Quoted {
            return None;
        }
        // Replace each such number. If the text stays the same, it has none.
        let remove_unsafe = |shape: &JsonShape, number: &str| {
            if !shape.is_wide_integer() {
                return None;
            }
            let plain = Digits::parse(number)?.integer()?;
            if is_safe_integer(&plain) { None } else { Some("0".to_owned()) }
        };
        if self.with_numbers(text, &remove_unsafe) == text {
            return None;
        }
        Some(format!(
            "{whole} has an integer that JavaScript may have rounded: expected a string of digits from 2^53 on"
        ))
    }

    /// Replaces each number or string for which `replace` returns a text.
    fn with_numbers(&self, text: &str, replace: Replace<'_>) -> String {
        let mut numbers = Vec::new();
        if let Some(json) = valid_json(text.as_bytes()) {
            self.find_numbers(json, replace, &mut numbers);
        }
        let mut changed = String::new();
        let mut copied = 0;
        for (number, replacement) in numbers {
            // `number` is a slice of `text`, so the distance between their addresses is its offset.
            let start = number.as_ptr().addr() - text.as_ptr().addr();
            changed.extend([&text[copied..start], &replacement]);
            copied = start + number.len();
        }
        changed + &text[copied..]
    }

    /// Collects the slices of `json` that are numbers to replace, in order and with their replacements.
    fn find_numbers<'a>(&self, json: &'a str, replace: Replace<'_>, found: &mut Vec<(&'a str, String)>) {
        match (self.without_null(), Node::parse(json)) {
            (shape @ JsonShape::AnyOf(shapes), Some(node)) => {
                // A replacement must not turn one valid variant into another.
                let candidates = shape.candidates(&node);
                let as_given = candidates.iter().copied().find(|shape| shape.fits(json, "").is_ok());
                let replaced =
                    || shapes.iter().find(|shape| shape.fits(&shape.with_numbers(json, replace), "").is_ok());
                if let Some(shape) = as_given.or_else(replaced).or(candidates.first().copied()) {
                    shape.find_numbers(json, replace, found);
                }
            }
            (shape, Some(Node::Number(_) | Node::Text(_))) => {
                found.extend(replace(shape, json).map(|text| (json, text)))
            }
            (shape, Some(node)) => {
                shape.children(&node).into_iter().for_each(|(_, shape, json)| shape.find_numbers(json, replace, found));
            }
            (_, None) => {}
        }
    }
}

/// Returns the replacement for the JSON of a number or string that is given for a shape, if it needs one.
type Replace<'a> = &'a dyn Fn(&JsonShape, &str) -> Option<String>;

fn wrong_names(members: &[Member], entries: &[(String, &str)]) -> Option<String> {
    if !entries.iter().all(|(name, _)| members.iter().any(|member| member.has_name(name))) {
        let mut names: Vec<String> = members.iter().flat_map(Member::names).map(|name| format!("`{name}`")).collect();
        names.sort();
        return Some(format!("has an unknown field: the known fields are {}", names.join(", ")));
    }
    let is_repeated = |member: &&Member| entries.iter().filter(|(name, _)| member.has_name(name)).count() > 1;
    members.iter().find(is_repeated).map(|member| format!("has the field `{}` under two names", member.name))
}

const DUPLICATE_KEY: &str = "duplicate key";

/// A JSON value that fails to deserialize if it has a duplicate key.
struct Strict;

impl<'de> Deserialize<'de> for Strict {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Strict, D::Error> {
        deserializer.deserialize_any(Strict)
    }
}

impl<'de> Visitor<'de> for Strict {
    type Value = Strict;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_bool<E>(self, _: bool) -> Result<Strict, E> {
        Ok(Strict)
    }

    fn visit_i64<E>(self, _: i64) -> Result<Strict, E> {
        Ok(Strict)
    }

    fn visit_u64<E>(self, _: u64) -> Result<Strict, E> {
        Ok(Strict)
    }

    fn visit_f64<E>(self, _: f64) -> Result<Strict, E> {
        Ok(Strict)
    }

    fn visit_str<E>(self, _: &str) -> Result<Strict, E> {
        Ok(Strict)
    }

    fn visit_unit<E>(self) -> Result<Strict, E> {
        Ok(Strict)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Strict, A::Error> {
        while let Some(Strict) = list.next_element()? {}
        Ok(Strict)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Strict, A::Error> {
        let mut names = BTreeSet::new();
        while let Some(name) = map.next_key::<String>()? {
            if !names.insert(name) {
                return Err(A::Error::custom(DUPLICATE_KEY));
            }
            let Strict = map.next_value()?;
        }
        Ok(Strict)
    }
}
