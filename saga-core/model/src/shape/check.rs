//! Checks JSON against a shape. It rejects only what the type would reject too.

use super::node::{Node, valid_json};
use super::{JsonShape, Member, join, quoted};

/// A mismatch between a JSON text and a shape. It never quotes a value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Misfit {
    /// The path of the field; empty for the whole value.
    path: String,
    problem: Problem,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Problem {
    Missing,
    /// The value is not as described here.
    Value(String),
    /// A key of the map is not as described here.
    Key(String),
}

impl Misfit {
    /// Returns the error message. `whole` is the name to use for the whole value.
    pub fn words(&self, whole: &str) -> String {
        let subject = if self.path.is_empty() { whole.to_owned() } else { format!("`{}`", self.path) };
        match &self.problem {
            Problem::Missing => format!("{subject} is missing"),
            Problem::Value(expected) => format!("{subject} must be {expected}"),
            Problem::Key(expected) => format!("each key of {subject} must be {expected}"),
        }
    }
}

impl JsonShape {
    /// Validates a JSON text against the shape.
    pub fn misfit(&self, text: &[u8]) -> Result<(), Misfit> {
        // Invalid JSON is left for the caller to reject.
        valid_json(text).map_or(Ok(()), |json| self.fits(json, ""))
    }

    /// Returns the message for a mismatch, with a description of the whole value. `whole` is that value's name.
    pub fn refusal(&self, text: &[u8], whole: &str) -> Option<String> {
        let misfit = self.misfit(text).err()?;
        let message = misfit.words(whole);
        let is_whole = misfit.path.is_empty();
        Some(if is_whole { message } else { format!("{message} in {whole}, which must be {self}") })
    }

    pub(super) fn fits(&self, json: &str, path: &str) -> Result<(), Misfit> {
        let Some(node) = Node::parse(json) else { return Ok(()) };
        if !self.fits_outside(&node) {
            return Err(Misfit { path: path.to_owned(), problem: Problem::Value(self.to_string()) });
        }
        // The value has the right kind. Check its alternatives, required fields or keys, and then its elements.
        match (self.without_null(), &node) {
            (JsonShape::AnyOf(_), Node::Null) => {}
            (shape @ JsonShape::AnyOf(_), _) => {
                return match shape.candidates(&node)[..] {
                    [only] => only.fits(json, path),
                    ref several if several.iter().any(|shape| shape.fits(json, path).is_ok()) => Ok(()),
                    _ => Err(Misfit { path: path.to_owned(), problem: Problem::Value(self.to_string()) }),
                };
            }
            (
                JsonShape::Object(members) | JsonShape::OpenObject(members) | JsonShape::ObjectWithMap(members, _),
                Node::Object(entries),
            ) => {
                let mut required = members.iter().filter(|member| member.is_required());
                if let Some(member) = required.find(|member| !entries.iter().any(|(name, _)| member.has_name(name))) {
                    return Err(Misfit { path: join(path, &member.name), problem: Problem::Missing });
                }
            }
            (JsonShape::Map(key, _), Node::Object(entries)) if !entries.iter().all(|(name, _)| key.fits_key(name)) => {
                let expected = key.to_string().replace(", without quotes", "");
                return Err(Misfit { path: path.to_owned(), problem: Problem::Key(expected) });
            }
            _ => {}
        }
        // The path reaches the audit log, so it names an entry of a map by its position.
        for (position, (name, shape, json)) in self.children(&node).into_iter().enumerate() {
            let child_path = if self.is_map_key(&name) { join(path, position) } else { join(path, name) };
            shape.fits(json, &child_path)?;
        }
        Ok(())
    }

    /// Returns the alternatives that have the kind and the tag of a value. If only one is left, a message can name the
    /// field that is wrong.
    pub(super) fn candidates(&self, node: &Node<'_>) -> Vec<&JsonShape> {
        let JsonShape::AnyOf(shapes) = self else { return Vec::new() };
        let mut found =
            Vec::from_iter(shapes.iter().filter(|shape| shape.fits_outside(node) && shape.has_tags_of(node)));
        // The variant for `#[serde(other)]` has only a tag. It does not take the values of a known variant.
        if let [known, JsonShape::OpenObject(other)] = found[..]
            && let [tag] = &other[..]
            && matches!(known.entry(&tag.name), Some(JsonShape::OneOf(_)))
        {
            found.pop();
        }
        found
    }

    /// Returns whether the value has all tags of this shape. A tag is a required field with only one possible name.
    fn has_tags_of(&self, node: &Node<'_>) -> bool {
        let (
            JsonShape::Object(members) | JsonShape::OpenObject(members) | JsonShape::ObjectWithMap(members, _),
            Node::Object(entries),
        ) = (self, node)
        else {
            return true;
        };
        let is_tag = |member: &&Member| {
            member.is_required() && matches!(&member.shape, JsonShape::OneOf(names) if matches!(names[..], [(_, None)]))
        };
        let is_given =
            |tag: &Member| entries.iter().any(|(name, json)| tag.has_name(name) && tag.shape.fits(json, "").is_ok());
        members.iter().filter(is_tag).all(is_given)
    }

    pub(super) fn without_null(&self) -> &JsonShape {
        if let JsonShape::Maybe(shape) = self { shape.without_null() } else { self }
    }

    /// Checks a value, but not its elements.
    fn fits_outside(&self, node: &Node<'_>) -> bool {
        match (self, node) {
            (JsonShape::Any, _)
            | (JsonShape::Null | JsonShape::Maybe(_), Node::Null)
            | (JsonShape::Bool, Node::Bool)
            | (JsonShape::Number, Node::Number(_))
            | (JsonShape::Text(_), Node::Text(_))
            // serde also accepts an array for a struct.
            | (JsonShape::List(_) | JsonShape::Prefix(_) | JsonShape::Object(_) | JsonShape::OpenObject(_), Node::List(_))
            | (JsonShape::Map(..) | JsonShape::Object(_) | JsonShape::OpenObject(_), Node::Object(_))
            | (JsonShape::ObjectWithMap(..), Node::Object(_)) => true,
            (JsonShape::AnyOf(shapes), node) => shapes.iter().any(|shape| shape.fits_outside(node)),
            // serde_json reads `-0` as a float.
            (JsonShape::Integer(min, max), Node::Number(number)) => {
                *number != "-0" && number.parse().is_ok_and(|number| (i128::from(*min)..=(*max).into()).contains(&number))
            }
            (JsonShape::Formatted(format), node) => format.accepts(node),
            (JsonShape::Maybe(shape), node) => shape.fits_outside(node),
            (JsonShape::Tuple(shapes), Node::List(list)) => shapes.len() == list.len(),
            (JsonShape::OneOf(variants), Node::Text(name)) => {
                variants.iter().any(|(known, content)| known == name && matches!(content, None | Some(JsonShape::Any)))
            }
            (JsonShape::OneOf(_), Node::Object(entries)) => matches!(&entries[..], [(name, _)] if self.entry(name).is_some()),
            _ => false,
        }
    }

    /// Checks the key of a map. serde_json reads numbers and booleans from inside the key's quotes.
    fn fits_key(&self, key: &str) -> bool {
        let fits = |json: &str| valid_json(json.as_bytes()) == Some(json) && self.fits(json, "").is_ok();
        if fits(&quoted(key)) {
            return true;
        }
        let may_be_number_or_bool = !key.starts_with(['"', '[', '{', 'n']);
        may_be_number_or_bool && fits(key)
    }
}
