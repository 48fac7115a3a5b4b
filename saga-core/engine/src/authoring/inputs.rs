//! The journaled form of a call's inputs: a JSON object keyed by parameter name.
//!
//! Evidence is stored as a reference to its call, so the output is looked up instead of copied.

use crate::sync::Mutex;
use saga_model::exchange::{DecodeError, EncodeError, Evidence, Reread, Rewrite, Unread, WrittenInputs, catch_panic};
use saga_model::journaled::Journaled;
use saga_model::payload::{Payload, PayloadError, encoded, unreadable};
use saga_model::run::{CallNumber, RunId};
use saga_model::shape::ShapeOf;
use saga_model::value_tree::ValueTree;
use serde::{Deserialize, Deserializer, Serialize, de};
use serde_json::value::RawValue;
use std::any::Any;
use std::borrow::Cow;
use std::fmt;
use std::sync::OnceLock;

/// Collects the inputs of one call. Used by generated code.
#[derive(Debug)]
pub struct InputWriter {
    pub(super) run: RunId,
    text: Vec<u8>,
    failed: Option<EncodeError>,
    pub(super) needs: Vec<CallNumber>,
    pub(super) consumes: Vec<CallNumber>,
}

impl InputWriter {
    pub(super) fn new(run: RunId) -> Self {
        let mut text = Vec::with_capacity(128);
        text.push(b'{');
        InputWriter { run, text, failed: None, needs: Vec::new(), consumes: Vec::new() }
    }

    pub(super) fn value<T: Serialize + ?Sized>(&mut self, name: &'static str, value: &T) {
        self.name(name);
        if let Err(source) = encoded(&mut self.text, value) {
            self.fail(EncodeError::Input { name, source });
        }
    }

    pub(super) fn payload(&mut self, name: &'static str, payload: Result<Payload, PayloadError>) {
        self.name(name);
        match payload {
            Ok(payload) => self.text.extend_from_slice(payload.bytes()),
            Err(source) => self.fail(EncodeError::Input { name, source }),
        }
    }

    fn name(&mut self, name: &'static str) {
        if self.text.len() > 1 {
            self.text.push(b',');
        }
        self.text.push(b'"');
        self.text.extend_from_slice(name.as_bytes()); // a Rust identifier: nothing to escape
        self.text.extend_from_slice(b"\":");
    }

    pub(super) fn fail(&mut self, error: EncodeError) {
        self.failed.get_or_insert(error);
    }

    pub(crate) fn finish(mut self) -> Result<WrittenInputs, EncodeError> {
        if let Some(error) = self.failed {
            return Err(error);
        }
        self.text.push(b'}');
        Ok(WrittenInputs {
            payload: Payload::from_bytes(self.text),
            needs: self.needs,
            consumes: self.consumes,
            callee: None,
        })
    }
}

/// One input. `lent` owns the deserialized value, so that step functions can borrow it.
#[derive(Debug)]
struct Member<'a> {
    name: Cow<'a, str>,
    text: &'a RawValue,
    lent: OnceLock<Box<dyn Any + Send + Sync>>,
}

impl Member<'_> {
    /// Keeps the value unless one is kept already, and returns the kept one. Not generic, so it is compiled only once.
    fn keep(&self, value: Box<dyn Any + Send + Sync>) -> &(dyn Any + Send + Sync) {
        &**self.lent.get_or_init(|| value)
    }
}

struct Members<'a>(Vec<Member<'a>>);

impl<'de> Deserialize<'de> for Members<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        /// Borrowed, unless it has escapes.
        #[derive(Deserialize)]
        struct Name<'a>(#[serde(borrow)] Cow<'a, str>);

        struct Visitor;
        impl<'de> de::Visitor<'de> for Visitor {
            type Value = Members<'de>;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object")
            }
            fn visit_map<A: de::MapAccess<'de>>(self, mut map: A) -> Result<Members<'de>, A::Error> {
                let mut members = Vec::new();
                while let Some((Name(name), text)) = map.next_entry()? {
                    members.push(Member { name, text, lent: OnceLock::new() });
                }
                Ok(Members(members))
            }
        }
        deserializer.deserialize_map(Visitor)
    }
}

/// Deserializes the journaled inputs of one call. Used by generated code.
#[derive(Debug)]
pub struct InputReader<'a> {
    pub(super) run: RunId,
    members: Vec<Member<'a>>,
    pub(super) evidence: &'a [(CallNumber, Payload)],
    /// Set if the reader only collects the names and shapes of the inputs.
    pub(super) shapes: Option<Mutex<Vec<(&'static str, ShapeOf)>>>,
    findings: Option<Findings<'a>>,
}

/// What a reader collects about the values that it deserializes.
#[derive(Debug, Clone, Copy)]
enum Findings<'a> {
    /// Each input by name, both as it was recorded and as the current type reads it.
    Values(&'a Mutex<Vec<(String, Reread)>>),
    /// The first stored value that the current type cannot deserialize, or the first field that it ignores.
    Unread(&'a OnceLock<Unread>),
}

/// Deserializes all inputs of a step or a saga.
pub(super) type ReadAll = for<'r> fn(&'r InputReader<'r>) -> Result<(), DecodeError>;

impl<'a> InputReader<'a> {
    /// Parses the inputs of a call. `evidence` has the outputs of the calls that they refer to.
    pub fn new(run: RunId, payload: &'a Payload, evidence: &'a [(CallNumber, Payload)]) -> Result<Self, DecodeError> {
        let text = payload.plain().map_err(|source| DecodeError::Input { name: "the inputs", source })?;
        let Members(members) = match text {
            b"{}" => Members(Vec::new()),
            _ => serde_json::from_slice(text).map_err(|error| DecodeError::NotAnObject(unreadable(&error)))?,
        };
        Ok(InputReader { run, members, evidence, shapes: None, findings: None })
    }

    /// Calls `read` with a reader that has no inputs, and returns the shapes that `read` records in the reader.
    pub(super) fn collect_shapes(read: impl FnOnce(&InputReader<'_>)) -> Vec<(&'static str, ShapeOf)> {
        let run = RunId(uuid::Uuid::nil());
        let reader =
            InputReader { run, members: Vec::new(), evidence: &[], shapes: Some(Mutex::default()), findings: None };
        read(&reader);
        reader.shapes.map_or_else(Vec::new, |shapes| std::mem::take(&mut shapes.lock()))
    }

    /// Returns each input both as it was recorded and as `read` deserializes it, so that inputs can be compared after a
    /// deploy has changed their types. Returns `None` if they cannot be read.
    pub(super) fn reread(payload: &Payload, evidence: &Evidence, read: ReadAll) -> Option<Reread> {
        let values = Mutex::default();
        let reader = InputReader::new(RunId(uuid::Uuid::nil()), payload, evidence).ok()?;
        let reader = InputReader { findings: Some(Findings::Values(&values)), ..reader };
        catch_panic(|| read(&reader))?.ok()?;
        let mut values = std::mem::take(&mut *values.lock());
        // A `&str`, or a parameter that only another version has, is compared as JSON.
        for Member { name, text, .. } in &reader.members {
            if values.iter().all(|(typed, _)| typed != name) {
                let untyped = Reread::new(text.get().as_bytes(), |json| Some(ValueTree::untyped(json)))?;
                values.push((name.to_string(), untyped));
            }
        }
        Some(Reread::named(values))
    }

    /// Returns the first input that `read` cannot deserialize, or the first stored field that it ignores, such as one
    /// that a deploy has removed from a struct.
    pub(super) fn unread(payload: &Payload, evidence: &Evidence, read: ReadAll) -> Option<Unread> {
        let unread = OnceLock::new();
        let read = || {
            let reader = InputReader::new(RunId(uuid::Uuid::nil()), payload, evidence)?;
            read(&InputReader { findings: Some(Findings::Unread(&unread)), ..reader })
        };
        match catch_panic(read)? {
            Ok(()) => unread.into_inner(),
            Err(error) => Some(Unread::Invalid(error.to_string())),
        }
    }

    /// Returns the first input that has a value, but is not among the `known` parameters.
    pub(super) fn unknown_parameter(payload: &Payload, known: &[(&'static str, ShapeOf)]) -> Option<Unread> {
        let reader = InputReader::new(RunId(uuid::Uuid::nil()), payload, &[]).ok()?;
        let is_known = |member: &Member<'_>| known.iter().any(|(name, _)| *name == member.name);
        let member = reader.members.iter().find(|member| !is_known(member) && member.text.get() != "null")?;
        Some(Unread::Field { input: "", name: member.name.to_string() })
    }

    /// Examines an input during [`InputReader::reread`] and [`InputReader::unread`].
    fn note(&self, name: &'static str, json: &[u8], tree: fn(&[u8]) -> Option<ValueTree>, rewrite: Rewrite) {
        match self.findings {
            Some(Findings::Values(values)) => {
                values.lock().extend(Reread::new(json, tree).map(|value| (name.to_owned(), value)));
            }
            Some(Findings::Unread(first)) => {
                if let Some(unread) = Unread::find(name, json, rewrite) {
                    first.get_or_init(|| unread);
                }
            }
            None => {}
        }
    }

    /// Deserializes the JSON of one value, which is an input or the output that an input refers to.
    pub(super) fn recall<T: Journaled>(&self, name: &'static str, json: &[u8]) -> Result<T, PayloadError> {
        self.note(name, json, |json| T::recall(json).ok()?.value_tree(), |json| T::recall(json)?.journal());
        T::recall(json)
    }

    /// Deserializes an input that is one value.
    pub(super) fn value<T: Journaled>(&self, name: &'static str) -> Result<T, DecodeError> {
        self.deserialize(name, |json| self.recall(name, json))
    }

    /// Deserializes an input that is a slice.
    pub(super) fn items<T: Journaled>(&self, name: &'static str) -> Result<Vec<T>, DecodeError> {
        let tree = |json: &[u8]| {
            T::recall_items(json).ok()?.iter().map(T::value_tree).collect::<Option<_>>().map(ValueTree::List)
        };
        self.deserialize(name, |json| {
            self.note(name, json, tree, |json| T::journal_items(&T::recall_items(json)?));
            T::recall_items(json)
        })
    }

    fn member(&self, name: &'static str) -> Result<&Member<'a>, DecodeError> {
        self.members.iter().rev().find(|member| member.name == name).ok_or(DecodeError::Missing(name))
    }

    /// Keeps a deserialized input for as long as the reader, and returns a reference to it.
    pub(super) fn lend<T: Send + Sync + 'static>(&self, name: &'static str, value: T) -> Result<&T, DecodeError> {
        let lent = self.member(name)?.keep(Box::new(value));
        // Each parameter has its own name and a single type, so the downcast cannot fail.
        lent.downcast_ref().ok_or(DecodeError::Missing(name))
    }

    pub(super) fn deserialize<T>(
        &self,
        name: &'static str,
        read: impl FnOnce(&[u8]) -> Result<T, PayloadError>,
    ) -> Result<T, DecodeError> {
        read(self.member(name)?.text.get().as_bytes()).map_err(|source| DecodeError::Input { name, source })
    }
}

/// A way to pass an input: by value, by reference or as evidence.
pub trait Input<'a> {
    /// The type that the user's function receives.
    type Given;

    /// Serializes the input.
    fn write(self, inputs: &mut InputWriter, given: Self::Given);

    /// Deserializes the input. Fails if incompatible code wrote the journal.
    fn read(self, inputs: &'a InputReader<'a>) -> Result<Self::Given, DecodeError>;

    /// Returns the input's name, and the JSON shape that a manually entered value must have.
    fn shape(&self) -> (&'static str, ShapeOf);
}
