//! The inputs of a call, as they stand in the journal: a JSON object by parameter name; evidence is a reference to its call.
//!
//! Decides that form and nothing else. An output that served as evidence is not copied: it is looked up where it was recorded.

use saga_model::exchange::{DecodeError, EncodeError, WrittenInputs};
use saga_model::journaled::Journaled;
use saga_model::payload::{Payload, PayloadError, decoded, encoded, unreadable};
use saga_model::run::{CallNumber, RunId};
use saga_model::shape::JsonShape;
use serde::{Deserialize, Deserializer, Serialize, de};
use serde_json::value::RawValue;
use std::any::Any;
use std::borrow::Cow;
use std::fmt;
use std::sync::{Mutex, OnceLock, PoisonError};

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
    /// Begins the inputs of a call in this run.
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
        Ok(WrittenInputs { payload: Payload::from_bytes(self.text), needs: self.needs, consumes: self.consumes })
    }
}

/// One input, and the value that was read from it and is lent out: the step's functions take references.
#[derive(Debug)]
struct Member<'a> {
    name: Cow<'a, str>,
    text: &'a RawValue,
    lent: OnceLock<Box<dyn Any + Send + Sync>>,
}

/// The members of an object: a step has a handful of inputs.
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

/// Reads the journaled inputs of one call back. Used by generated code.
#[derive(Debug)]
pub struct InputReader<'a> {
    pub(super) run: RunId,
    members: Vec<Member<'a>>,
    pub(super) evidence: &'a [(CallNumber, Payload)],
    /// Where nothing is read, and only the shapes of the inputs are asked for.
    shapes: Option<Shapes>,
}

/// The shapes of inputs, by name.
#[derive(Debug, Default)]
pub(super) struct Shapes(Mutex<Vec<(&'static str, JsonShape)>>);

impl Shapes {
    pub(super) fn add(&self, shape: (&'static str, JsonShape)) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push(shape);
    }
}

impl<'a> InputReader<'a> {
    /// Parses the inputs of a call. `evidence` has the outputs of the calls that they refer to.
    pub fn new(run: RunId, payload: &'a Payload, evidence: &'a [(CallNumber, Payload)]) -> Result<Self, DecodeError> {
        let text = payload.plain().map_err(|source| DecodeError::Input { name: "the inputs", source })?;
        let Members(members) =
            serde_json::from_slice(text).map_err(|error| DecodeError::NotAnObject(unreadable(&error)))?;
        Ok(InputReader { run, members, evidence, shapes: None })
    }

    /// One that has no inputs, and collects their shapes.
    pub(super) fn asking() -> Self {
        InputReader {
            run: RunId(uuid::Uuid::nil()),
            members: Vec::new(),
            evidence: &[],
            shapes: Some(Shapes::default()),
        }
    }

    pub(super) fn shapes(&self) -> Option<&Shapes> {
        self.shapes.as_ref()
    }

    pub(super) fn into_shapes(self) -> Vec<(&'static str, JsonShape)> {
        self.shapes.map_or_else(Vec::new, |shapes| shapes.0.into_inner().unwrap_or_else(PoisonError::into_inner))
    }

    fn member(&self, name: &'static str) -> Result<&Member<'a>, DecodeError> {
        self.members.iter().rev().find(|member| member.name == name).ok_or(DecodeError::Missing(name))
    }

    pub(super) fn lend<T: Send + Sync + 'static>(&self, name: &'static str, value: T) -> Result<&T, DecodeError> {
        let lent = self.member(name)?.lent.get_or_init(|| Box::new(value));
        // Parameters have distinct names: nobody has lent another type under this one.
        lent.downcast_ref().ok_or(DecodeError::Missing(name))
    }

    /// Reads an input.
    pub(super) fn recalled<T>(
        &self,
        name: &'static str,
        read: impl FnOnce(&[u8]) -> Result<T, PayloadError>,
    ) -> Result<T, DecodeError> {
        read(self.member(name)?.text.get().as_bytes()).map_err(|source| DecodeError::Input { name, source })
    }

    /// Lends a text.
    pub(super) fn lent_text(&self, name: &'static str) -> Result<&str, DecodeError> {
        self.lend(name, self.recalled(name, decoded::<String>)?).map(String::as_str)
    }

    /// Lends an input.
    pub(super) fn lent<T: Journaled + Send + Sync + 'static>(&self, name: &'static str) -> Result<&T, DecodeError> {
        self.lend(name, self.recalled(name, T::recall)?)
    }

    /// Lends an input that is a slice.
    pub(super) fn lent_items<T>(&self, name: &'static str) -> Result<&[T], DecodeError>
    where
        T: Journaled + Send + Sync + 'static,
    {
        self.lend(name, self.recalled(name, T::recall_items)?).map(Vec::as_slice)
    }
}

/// A way in which an input is taken.
pub trait Input<'a> {
    /// What the user's function is given.
    type Given;

    /// Writes it.
    fn write(self, inputs: &mut InputWriter, given: Self::Given);

    /// Reads it back.
    ///
    /// # Errors
    /// When the journal was written by other code.
    fn read(self, inputs: &'a InputReader<'a>) -> Result<Self::Given, DecodeError>;

    /// Its name, and the shape of what a person may write in its place.
    fn shape(&self) -> (&'static str, JsonShape);
}
