//! Stores a large value once, however many steps receive it. Since journal format 11.
//!
//! The inputs of a step are then stored as a list of *pieces*: literal text, and ranges in the payloads of earlier
//! entries. Only the stored form differs. A run in memory always has the whole inputs.

use super::{ChildReport, Entry};
use crate::payload::{Payload, hex};
use crate::run::CallNumber;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use sha2::{Digest, Sha256};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Range;

/// The size of the smallest value that is shared. It is part of the format: readers keep no smaller payload.
const MIN_SIZE: usize = 4_096;

/// A value is searched for in the first large payload, which is usually the run's input, and in this many latest ones.
const MAX_SEARCHED: usize = 16;

/// A payload is searched only if it is at most this many times as large as the value, which keeps a fan-out over a
/// large list linear.
const MAX_RATIO: usize = 16;

/// How deep inside the inputs a shared value may be. A parameter is at depth 1.
const MAX_DEPTH: u32 = 4;

/// The large payloads of a journal that later inputs can refer to, in the order of their entries.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct LargePayloads(Vec<Source>);

#[derive(Debug, Clone, PartialEq)]
struct Source {
    sequence: u64,
    /// The call, if the entry is its intent.
    intent_of: Option<CallNumber>,
    payload: Payload,
}

#[derive(Serialize, Deserialize)]
struct Pieces<'a> {
    list: Vec<Piece<'a>>,
    /// The digest of the whole inputs. It keeps a changed source from giving an undo other inputs than its step had.
    sha256: String,
}

#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum Piece<'a> {
    Text(Cow<'a, str>),
    Copy { entry: u64, start: usize, length: usize },
}

impl Source {
    fn of(sequence: u64, entry: &Entry) -> Option<Source> {
        let (payload, intent_of) = match entry {
            Entry::StepIntended { call, inputs, .. } => (inputs, Some(*call)),
            Entry::Started { inputs: payload, .. }
            | Entry::StepDone { output: payload, .. }
            | Entry::SignalReceived { payload, .. }
            | Entry::ChildReported { report: ChildReport::Completed { output: payload }, .. } => (payload, None),
            _ => return None,
        };
        if payload.bytes().len() < MIN_SIZE {
            return None;
        }
        Some(Source { sequence, intent_of, payload: payload.clone() })
    }
}

impl LargePayloads {
    /// Returns whether the entry has a large payload, which [`LargePayloads::note`] would keep.
    pub(in crate::journal) fn would_note(entry: &Entry) -> bool {
        Source::of(0, entry).is_some()
    }

    /// Keeps the payload of the journal's next entry if it is large.
    pub fn note(&mut self, sequence: u64, entry: &Entry) {
        self.0.extend(Source::of(sequence, entry));
    }

    /// Returns the pieces of an intent's inputs, or `None` if earlier entries contain no large part of them. Inputs
    /// above `max_size` are never split.
    pub fn split(&self, entry: &Entry, max_size: usize) -> Option<Payload> {
        let Entry::StepIntended { call, inputs, .. } = entry else { return None };
        if !(MIN_SIZE..=max_size).contains(&inputs.bytes().len()) {
            return None;
        }
        let sources = self.sources_before(*call)?;
        let text = std::str::from_utf8(inputs.bytes()).ok()?;
        let mut copies = Vec::new();
        find_copies(&sources, text, text, 0, &mut copies);
        if copies.is_empty() {
            return None;
        }
        let pieces = Pieces { list: fill_gaps(text, copies)?, sha256: hex(&Sha256::digest(text)) };
        let stored = serde_json::to_vec(&pieces).ok()?;
        if stored.len() < text.len() { Some(Payload::from_bytes(stored)) } else { None }
    }

    /// Returns the payloads in which the inputs of this call are searched for, or `None` if there are none.
    fn sources_before(&self, call: CallNumber) -> Option<Vec<&Source>> {
        // The list already has the call's own intent. If the intent is encoded again after a failed commit, the list
        // can have later entries too. A reader has neither when it joins the pieces.
        let own_position = self.0.iter().rposition(|source| source.intent_of == Some(call))?;
        let (first, rest) = self.0[..own_position].split_first()?;
        let latest = rest.iter().rev().take(MAX_SEARCHED);
        Some(std::iter::once(first).chain(latest).collect())
    }

    /// Rebuilds inputs from their pieces. Fails if a piece is invalid, or if the result would exceed `max_size`.
    pub fn join(&self, pieces: &[u8], max_size: usize) -> Result<Payload, &'static str> {
        let pieces: Pieces<'_> = serde_json::from_slice(pieces).map_err(|_| "its inputs are not a list of pieces")?;
        let mut inputs = Vec::new();
        for piece in &pieces.list {
            let bytes = match piece {
                Piece::Text(text) => text.as_bytes(),
                &Piece::Copy { entry, start, length } => self
                    .copied_bytes(entry, start, length)
                    .ok_or("its inputs refer to a value that no earlier entry has")?,
            };
            if inputs.len() + bytes.len() > max_size {
                return Err("its inputs are too large");
            }
            inputs.extend_from_slice(bytes);
        }
        if hex(&Sha256::digest(&inputs)) != pieces.sha256 {
            return Err("its inputs refer to a value that has changed");
        }
        Ok(Payload::from_bytes(inputs))
    }

    fn copied_bytes(&self, sequence: u64, start: usize, length: usize) -> Option<&[u8]> {
        let position = self.0.binary_search_by_key(&sequence, |source| source.sequence).ok()?;
        self.0[position].payload.bytes().get(start..)?.get(..length)
    }

    /// Returns inputs for display, with a note in the place of each shared value. Use it if they cannot be joined.
    pub fn outline(pieces: &[u8]) -> Option<Payload> {
        let text = |piece| match piece {
            Piece::Text(text) => text,
            Piece::Copy { entry, .. } => format!("\"[large, and stored with entry {entry}]\"").into(),
        };
        let pieces: Pieces<'_> = serde_json::from_slice(pieces).ok()?;
        Some(Payload::from_bytes(pieces.list.into_iter().map(text).collect::<String>().into_bytes()))
    }
}

/// Returns the copies in the order of their ranges, with the literal text of `inputs` around each.
fn fill_gaps<'a>(inputs: &'a str, mut copies: Vec<(Range<usize>, Piece<'static>)>) -> Option<Vec<Piece<'a>>> {
    copies.sort_by_key(|(range, _)| range.start);
    let mut pieces = Vec::new();
    let mut end = 0;
    for (range, copy) in copies {
        pieces.push(Piece::Text(inputs.get(end..range.start)?.into()));
        pieces.push(copy);
        end = range.end;
    }
    pieces.push(Piece::Text(inputs.get(end..)?.into()));
    Some(pieces)
}

/// Adds the largest parts of `value` that occur in a source, each with its range in `inputs`. `value` is a JSON value
/// within `inputs`.
fn find_copies(
    sources: &[&Source],
    inputs: &str,
    value: &str,
    depth: u32,
    copies: &mut Vec<(Range<usize>, Piece<'static>)>,
) {
    let length = value.len();
    if length < MIN_SIZE {
        return;
    }
    let finder = memchr::memmem::Finder::new(value);
    for source in sources {
        let is_too_large = source.payload.bytes().len() / MAX_RATIO > length;
        if !is_too_large && let Some(start) = finder.find(source.payload.bytes()) {
            let offset = value.as_ptr().addr() - inputs.as_ptr().addr();
            copies.push((offset..offset + length, Piece::Copy { entry: source.sequence, start, length }));
            return;
        }
    }
    if depth == MAX_DEPTH {
        return;
    }
    let members: Result<Vec<&RawValue>, _> = match value.as_bytes().first() {
        Some(b'{') => serde_json::from_str::<BTreeMap<String, _>>(value).map(|object| object.into_values().collect()),
        Some(b'[') => serde_json::from_str(value),
        _ => return,
    };
    for member in members.unwrap_or_default() {
        find_copies(sources, inputs, member.get(), depth + 1, copies);
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "tests")]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use serde_json::{Value, json};

    fn intent(call: u32, inputs: &Value) -> Entry {
        serde_json::from_value(json!({ "step_intended": { "call": call, "step": "a", "inputs": inputs.to_string() } }))
            .unwrap()
    }

    /// Returns the pieces of the last inputs, after checking that the earlier entries alone restore them.
    fn pieces_of_last(inputs: &[Value]) -> Option<Payload> {
        let (mut writer, mut reader, mut pieces) = (LargePayloads::default(), LargePayloads::default(), None);
        let entries = Vec::from_iter((0..).zip(inputs).map(|(call, inputs)| intent(call, inputs)));
        (1..).zip(&entries).for_each(|(sequence, entry)| writer.note(sequence, entry));
        for ((sequence, entry), inputs) in (1..).zip(&entries).zip(inputs) {
            pieces = writer.split(entry, usize::MAX);
            if let Some(pieces) = &pieces {
                assert_eq!(reader.join(pieces.bytes(), usize::MAX).unwrap().text(), inputs.to_string());
            }
            reader.note(sequence, entry);
        }
        pieces
    }

    #[test]
    fn value_is_shared_under_another_name_and_inside_another_value() {
        let text = "é\"".repeat(MIN_SIZE);
        let pieces = pieces_of_last(&[json!({ "a": text }), json!({ "n": 1, "request": { "files": [text, 2] } })]);
        let copy = json!({ "entry": 1, "start": 5, "length": 4 * MIN_SIZE + 2 });
        let pieces: Value = serde_json::from_slice(pieces.unwrap().bytes()).unwrap();
        assert_eq!(pieces["list"], json!([r#"{"n":1,"request":{"files":["#, copy, ",2]}}"]));
    }

    #[test]
    fn small_and_changed_values_are_stored_whole() {
        let (small, large) = ("x".repeat(MIN_SIZE - 3), "x".repeat(MIN_SIZE));
        assert_eq!(pieces_of_last(&[json!({ "a": small, "n": 1 }), json!({ "a": small, "n": 2 })]), None);
        assert_eq!(pieces_of_last(&[json!({ "a": large }), json!({ "a": large + "y" })]), None);
    }

    #[test]
    fn damaged_pieces_are_rejected() {
        let mut known = LargePayloads::default();
        known.note(1, &intent(0, &json!("x".repeat(MIN_SIZE))));
        let sha256 = hex(&Sha256::digest("x".repeat(2 * MIN_SIZE)));
        let pieces = |list: Value| json!({ "list": list, "sha256": sha256 }).to_string();
        let join = |list: Value| known.join(pieces(list).as_bytes(), 2 * MIN_SIZE).map(|_| ());
        let copy =
            |entry: u64, start: usize, length: usize| json!({ "entry": entry, "start": start, "length": length });
        assert_eq!(join(json!([copy(1, 1, MIN_SIZE), copy(1, 1, MIN_SIZE)])), Ok(()));
        let changed = json!([copy(1, 1, MIN_SIZE), copy(1, 2, MIN_SIZE)]);
        assert_eq!(join(changed), Err("its inputs refer to a value that has changed"));
        for pieces in [copy(2, 0, 1), copy(1, 3, MIN_SIZE), copy(1, usize::MAX, usize::MAX)] {
            assert_eq!(join(json!([pieces])), Err("its inputs refer to a value that no earlier entry has"));
        }
        assert_eq!(join(json!([copy(1, 0, MIN_SIZE), copy(1, 0, MIN_SIZE), "x"])), Err("its inputs are too large"));
        assert_eq!(join(json!([7])), Err("its inputs are not a list of pieces"));
    }

    #[test]
    fn inputs_that_could_not_be_joined_are_not_split() {
        let (mut known, inputs) = (LargePayloads::default(), json!("x".repeat(MIN_SIZE)));
        (0..2).for_each(|call| known.note(u64::from(call) + 1, &intent(call, &inputs)));
        let is_split = |max_size| known.split(&intent(1, &inputs), max_size).is_some();
        assert_eq!([MIN_SIZE + 1, MIN_SIZE + 2].map(is_split), [false, true]);
    }

    fn value() -> impl Strategy<Value = Value> {
        let text = ("[aé\"\\\\]", 0..3_usize).prop_map(|(text, size)| json!(text.repeat(size * MIN_SIZE / 2)));
        text.prop_recursive(5, 12, 3, |inner| {
            let object = proptest::collection::btree_map("[ab\"]", inner.clone(), 0..3).prop_map(|map| json!(map));
            prop_oneof![object, proptest::collection::vec(inner, 0..3).prop_map(Value::Array)]
        })
    }

    proptest! {
        #[test]
        fn inputs_are_restored_byte_for_byte(inputs in proptest::collection::vec(value(), 1..5)) {
            pieces_of_last(&inputs);
        }
    }
}
