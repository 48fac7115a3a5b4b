//! Finds the part of a stored value that a type does not read.
//!
//! A type reads a value in full if it writes the same JSON again. If it writes other JSON, the values alone do not tell
//! why: a field may be unknown, or have a new name. So each part that is gone is replaced with something else, and it is
//! unread if the type does not notice. Unlike a deserializer that reports unknown fields, this also works through
//! `flatten` and tagged enums.
//!
//! A type can declare that it accepts what it does not know, with a flattened map or with `#[serde(other)]`. Programs
//! rely on both to take values from other services, so neither counts as unread.
//!
//! A *leaf* is an innermost value of the JSON, and a *place* is a path in it. A *suspect* is the place of a stored leaf
//! that the type has not written again.

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "test code")]
mod tests;

use super::failure::catch_panic;
use super::reread::Evidence;
use crate::journaled::Journaled;
use crate::payload::{Payload, PayloadError};
use crate::run::CallNumber;
use crate::value_tree::{Segment, ValueTree};
use std::collections::BTreeMap;
use std::fmt::Display;

/// Each probe deserializes the whole value, so their number is limited.
const MAX_SUSPECTS: usize = 64;

/// The items of a list have the same fields, so a few of them stand for all.
const MAX_SUSPECTS_PER_NAME: usize = 8;

/// JSON that a type either rejects, or reads as another value.
const OTHER_VALUE: &str = r#"[[{"":0}]]"#;

/// Deserializes JSON as some type, and serializes the result.
pub type Rewrite = fn(&[u8]) -> Result<Payload, PayloadError>;

/// Returns what a type does not read of a payload. Only the inputs of a step have evidence.
#[derive(Debug, Clone, Copy)]
pub struct FullReader(pub fn(&Payload, &Evidence) -> Option<Unread>);

impl FullReader {
    /// Reads every value in full.
    pub const ANY: FullReader = FullReader(|_, _| None);

    /// Returns the reader for a `T`.
    pub const fn of<T: Journaled>() -> FullReader {
        FullReader(|payload, _| match payload.plain() {
            Ok(json) => Unread::find("", json, |json| T::recall(json)?.journal()),
            Err(error) => Some(Unread::Invalid(error.to_string())),
        })
    }
}

/// The readers for the recorded values of a step or a child.
#[derive(Debug, Clone, Copy)]
pub struct CallReaders {
    /// Reads its inputs and evidence.
    pub inputs: FullReader,
    /// Finds a parameter that a saga does not have. Those of a step are part of the fingerprint.
    pub parameters: FullReader,
    /// Reads its output.
    pub output: FullReader,
    /// Reads its error.
    pub error: FullReader,
}

/// What a type does not read of a stored value. `input` is empty unless the value is one of several inputs.
#[derive(Debug, Clone, PartialEq, Eq)]
#[allow(missing_docs, reason = "the variants describe their fields")]
pub enum Unread {
    /// The value cannot be deserialized, for this reason.
    Invalid(String),
    /// The type ignores a field that is not `null`. Even `0` or `[]` may have been `Some`.
    Field { input: &'static str, name: String },
}

impl Unread {
    /// Returns what `rewrite` does not read of `json`. A panic is left to the code that uses the value, which reports it.
    pub fn find(input: &'static str, json: &[u8], rewrite: Rewrite) -> Option<Unread> {
        let written = match catch_panic(|| rewrite(json))? {
            Ok(written) if written.bytes() == json => return None,
            Ok(written) => ValueTree::untyped(written.bytes()),
            Err(error @ PayloadError::Decode { .. }) => return Some(Unread::Invalid(error.to_string())),
            Err(_) => return None,
        };
        let probe = Probe { stored: ValueTree::untyped(json), unordered: written.without_order(), written, rewrite };
        probe.suspects().iter().find_map(|place| probe.examine(input, place))
    }

    /// Describes the problem. A field of a redacted value is not named, because the writer may have used it as a map key.
    pub fn describe(&self, is_redacted: bool) -> String {
        let subject = |input: &str| if input.is_empty() { "it".to_owned() } else { format!("`{input}`") };
        match self {
            Unread::Invalid(reason) => reason.clone(),
            Unread::Field { input, .. } if is_redacted => format!("{} has an unknown field", subject(input)),
            Unread::Field { input, name } => format!("{} has the unknown field `{name}`", subject(input)),
        }
    }
}

/// Returns the message for a recorded value of a call that the current types do not read.
pub(crate) fn unreadable_call(call: CallNumber, problem: &dyn Display) -> String {
    format!("what call {call} recorded cannot be read by this code: {problem}")
}

/// A stored value, and what its type makes of it.
struct Probe {
    stored: ValueTree,
    written: ValueTree,
    /// `written`, without the order of lists: a hash set has another one each time.
    unordered: ValueTree,
    rewrite: Rewrite,
}

/// The place of a stored leaf that the type has not written again.
struct Suspect<'a> {
    place: Vec<Segment<'a>>,
    /// Whether the type has written some value at the place of the leaf.
    is_written: bool,
    /// Numbers the suspects that have the same name and the same `is_written`, from 1.
    ordinal: usize,
}

impl Probe {
    /// Returns the places of the stored leaves that the type has not written under the same name, the likeliest first.
    fn suspects(&self) -> Vec<Vec<Segment<'_>>> {
        // For each name and leaf, count how much more often it is stored than written.
        let mut surplus = BTreeMap::<(&str, &str), isize>::new();
        self.stored.for_each_leaf(&mut |place, leaf| *surplus.entry((name_at(place), leaf)).or_default() += 1);
        self.written.for_each_leaf(&mut |place, leaf| *surplus.entry((name_at(place), leaf)).or_default() -= 1);

        let mut counts = BTreeMap::<(&str, bool), usize>::new();
        let mut suspects: Vec<Suspect<'_>> = Vec::new();
        self.stored.for_each_leaf(&mut |place, leaf| {
            let name = name_at(place);
            if surplus.get(&(name, leaf)).is_none_or(|surplus| *surplus <= 0) {
                return;
            }
            let is_written = self.written.at(place).is_some();
            let count = counts.entry((name, is_written)).or_default();
            if *count == MAX_SUSPECTS_PER_NAME {
                return;
            }
            *count += 1;
            // In `{"seats":{"12A":null}}`, the leaf is no value, but `seats` has one.
            let value = &place[..place.len().saturating_sub(usize::from(leaf == "null"))];
            suspects.push(Suspect { place: value.to_vec(), is_written, ordinal: *count });
        });
        suspects.sort_by_key(|suspect| (suspect.ordinal, suspect.is_written));
        suspects.into_iter().take(MAX_SUSPECTS).map(|suspect| suspect.place).collect()
    }

    /// Returns the unknown field if the type ignores this place. That is the outermost field that it ignores.
    fn examine(&self, input: &'static str, place: &[Segment<'_>]) -> Option<Unread> {
        if self.notices(place, OTHER_VALUE) {
            return None;
        }
        let mut outer_places = (1..=place.len()).map(|length| &place[..length]);
        let field = outer_places.find(|outer| !self.notices(outer, OTHER_VALUE))?;
        // A field with `skip_deserializing` is ignored on purpose. The type still writes it.
        let is_known = self.written.at(field).is_some();
        if is_known { None } else { Some(Unread::Field { input, name: name_at(field).to_owned() }) }
    }

    /// Returns whether the type reads another value, or none, if the stored one has `replacement` at this place.
    fn notices(&self, place: &[Segment<'_>], replacement: &str) -> bool {
        let json = self.stored.json(Some((place, replacement)));
        match catch_panic(|| (self.rewrite)(json.as_bytes())) {
            Some(Ok(written)) => ValueTree::untyped(written.bytes()).without_order() != self.unordered,
            _ => true,
        }
    }
}

/// Returns the innermost key above a place.
fn name_at<'a>(place: &[Segment<'a>]) -> &'a str {
    for segment in place.iter().rev() {
        if let Segment::Key(name) = segment {
            return name;
        }
    }
    ""
}
