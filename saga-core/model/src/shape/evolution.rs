//! Finds the stored values of one shape that a type of another shape cannot read, or reads only in part.

use super::{Format, JsonShape, Member, Presence, join};

/// Something in a stored value that a changed type does not read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Loss {
    /// The change, with the path of the field.
    pub change: String,
    /// The way to keep stored values readable in full.
    pub remedy: &'static str,
}

const ALIAS: &str = "keep the old name with `#[serde(rename)]` or `#[serde(alias)]`, or with `#[name]` on a parameter";

const RETIRE: &str = "keep it and stop setting it, and delete it in a later release, once `replay` shows that no open \
                      run has a value";

impl JsonShape {
    /// Returns what a type of this shape loses of the values of `stored`. An unknown shape is assumed to read itself.
    pub fn losses(&self, stored: &JsonShape) -> Vec<Loss> {
        let mut losses = Losses(Vec::new());
        losses.compare(self, stored, "");
        losses.0
    }

    /// Returns whether inference could not look inside the type. A struct with `flatten` looks like a map of anything.
    pub(super) fn is_opaque(&self) -> bool {
        *self == JsonShape::Any || *self == JsonShape::Map(Box::default(), Box::default())
    }
}

struct Losses(Vec<Loss>);

impl Losses {
    fn add(&mut self, change: String, remedy: &'static str) {
        self.0.push(Loss { change, remedy });
    }

    fn compare(&mut self, reader: &JsonShape, stored: &JsonShape, path: &str) {
        use JsonShape::{Formatted, Integer, List, Map, Maybe, Null, Number, Object, OneOf, Text, Tuple};
        let subject = if path.is_empty() { "the value".to_owned() } else { format!("`{path}`") };
        match (reader, stored) {
            _ if reader == stored => {}
            (Maybe(_), Null) | (Number, Integer(..) | Formatted(Format::F32)) => {}
            (Text(None), Text(_) | Formatted(Format::Uuid | Format::Char)) => {}
            (Integer(min, max), Integer(stored_min, stored_max)) if min <= stored_min && max >= stored_max => {}
            (Maybe(reader), Maybe(stored)) | (List(reader), List(stored)) => self.compare(reader, stored, path),
            (Maybe(reader), _) => self.compare(reader, stored, path),
            (Map(key, value), Map(stored_key, stored_value)) => {
                self.compare(key, stored_key, &join(path, "(key)"));
                self.compare(value, stored_value, path);
            }
            (Tuple(items), Tuple(stored)) if items.len() == stored.len() => {
                for (index, (item, stored)) in items.iter().zip(stored).enumerate() {
                    self.compare(item, stored, &join(path, index));
                }
            }
            (Object(members), Object(stored)) => self.compare_members(members, stored, path),
            (OneOf(variants), OneOf(stored)) => {
                for (name, content) in stored {
                    let path = join(path, name);
                    match (variants.iter().find(|(known, _)| known == name), content) {
                        (Some((_, Some(reader))), Some(stored)) => self.compare(reader, stored, &path),
                        (Some((_, None)), None) => {}
                        (Some(_), _) => {
                            self.add(format!("the variant `{path}` has other content"), "add a new variant instead")
                        }
                        (None, _) => self.add(format!("the variant `{path}` is unknown"), ALIAS),
                    }
                }
            }
            _ if reader.is_opaque() || stored.is_opaque() => self.add(
                format!("{subject} has another type, and one of the two has no known shape"),
                "restore the type, or test it with `replay` on the open runs",
            ),
            _ => self.add(
                format!("{subject} must be {reader}, but is stored as {stored}"),
                "restore the type, and add a new field or step for the new one",
            ),
        }
    }

    fn compare_members(&mut self, members: &[Member], stored: &[Member], path: &str) {
        // Serde does not tell which of a field's names it writes, so any common name counts.
        let is_same = |one: &Member, other: &Member| one.names().any(|name| other.has_name(name));
        let mut added = Vec::from_iter(members.iter().filter(|member| !stored.iter().any(|old| is_same(member, old))));
        for (index, old) in stored.iter().enumerate() {
            let field = join(path, &old.name);
            let counterpart = members.iter().find(|member| is_same(member, old));
            // A new field with the same shape is probably the old one under another name.
            let renamed = added.iter().position(|new| new.shape == old.shape);
            match (counterpart, renamed) {
                (Some(member), _) if stored[..index].iter().any(|other| is_same(member, other)) => self.add(
                    format!("the field `{field}` is now another name of a stored field"),
                    "remove the alias: serde rejects a value that has both names",
                ),
                (Some(member), _) => {
                    self.compare(&member.shape, &old.shape, &field);
                    if let Some(name) = old.names().find(|name| !member.has_name(name)) {
                        self.add(format!("the field name `{}` is unknown", join(path, name)), ALIAS);
                    } else if member.is_required() && old.presence == Presence::Optional {
                        self.add(format!("the field `{field}` has no default"), "keep it optional");
                    }
                }
                (None, Some(new)) => {
                    self.add(format!("the field `{field}` seems to be called `{}`", added.remove(new).name), ALIAS)
                }
                (None, None) => self.add(format!("the field `{field}` is unknown"), RETIRE),
            }
        }
        for member in added.iter().filter(|member| member.presence != Presence::Optional) {
            let field = join(path, &member.name);
            if member.is_required() {
                let remedy = "make it a field of a stored struct that is an `Option` or has `#[serde(default)]`";
                self.add(format!("the field `{field}` is required, but not stored"), remedy);
            } else {
                let remedy = "make it an `Option`, or declare it first in its struct, with `#[serde(default)]`";
                self.add(format!("the field `{field}` is not stored, and a field before it hides its default"), remedy);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde::Deserialize;
    use std::collections::BTreeMap;

    /// Returns the changes that make the stored values of the first type unreadable as the second.
    macro_rules! breaking {
        ($kind:tt $old:tt => $new:tt) => {{
            #[derive(Deserialize)]
            #[allow(dead_code, reason = "only its shape is used")]
            $kind Old $old
            #[derive(Deserialize)]
            #[allow(dead_code, reason = "only its shape is used")]
            $kind New $new
            let losses = JsonShape::of::<Vec<New>>().losses(&JsonShape::of::<Vec<Old>>()).into_iter();
            losses.map(|loss| loss.change).collect::<Vec<_>>().join("; ")
        }};
    }

    #[test]
    fn the_changes_that_serde_can_read_pass() {
        assert_eq!(breaking!(struct { a: u32 } => { a: Option<i64>, #[serde(default)] b: String }), "");
        assert_eq!(breaking!(struct { a: u32 } => { #[serde(alias = "a")] c: u32 }), "");
        assert_eq!(breaking!(struct { a: u32 } => { #[serde(default, skip_serializing)] a: u32 }), "");
        assert_eq!(breaking!(enum { A, B(u8) } => { #[serde(alias = "A")] C, B(u16), D }), "");
    }

    #[test]
    fn other_changes_name_the_field() {
        assert!(
            breaking!(struct { a: BTreeMap<String, (u8, u64)> } => { a: BTreeMap<String, (u8, u32)> })
                .starts_with("`a.1` must")
        );
        assert!(breaking!(struct { a: Option<u8> } => { a: u8 }).starts_with("`a` must"));
        assert_eq!(breaking!(struct { a: Option<u8> } => { b: Option<u8> }), "the field `a` seems to be called `b`");
        assert_eq!(breaking!(struct { #[serde(alias = "a")] b: u8 } => { b: u8 }), "the field name `a` is unknown");
        assert_eq!(breaking!(struct { #[serde(default)] a: u8 } => { a: u8 }), "the field `a` has no default");
        assert_eq!(
            breaking!(struct { a: Option<u8>, b: Option<u8> } => { #[serde(alias = "b")] a: Option<u8> }),
            "the field `b` is now another name of a stored field"
        );
        assert!(
            breaking!(struct { a: u8 } => { #[serde(flatten)] a: BTreeMap<String, u8> }).contains("no known shape")
        );
        assert_eq!(breaking!(struct { a: u8, b: bool } => { a: u8 }), "the field `b` is unknown");
        assert_eq!(breaking!(enum { A, B } => { A }), "the variant `B` is unknown");
        assert_eq!(
            breaking!(enum { A { a: u8 } } => { A { a: u8, b: u8 } }),
            "the field `A.b` is required, but not stored"
        );
    }

    #[test]
    fn a_default_after_a_validated_field_passes_once_it_is_moved() {
        #[derive(Deserialize)]
        #[serde(try_from = "String")]
        struct Address;

        impl TryFrom<String> for Address {
            type Error = &'static str;

            fn try_from(text: String) -> Result<Address, &'static str> {
                if text.contains('@') { Ok(Address) } else { Err("expected an address") }
            }
        }
        assert!(
            breaking!(struct { a: Address } => { a: Address, #[serde(default)] b: u8 }).ends_with("hides its default")
        );
        assert_eq!(breaking!(struct { a: Address } => { #[serde(default)] b: u8, a: Address }), "");
        assert_eq!(breaking!(struct { a: Address } => { a: Address, b: Option<u8> }), "");
    }
}
