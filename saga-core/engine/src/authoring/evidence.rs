//! Evidence that a step completed in this run. It can only be created from a journaled outcome.

use super::inputs::{InputReader, InputWriter};
use super::step::Step;
use saga_model::exchange::{DecodeError, EncodeError};
use saga_model::payload::decoded;
use saga_model::run::{CallNumber, RunId};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::ops::Deref;

/// Proof that the step `S` completed in *this* run, with its output.
///
/// Take it as a parameter of a later step, and the compiler checks the order of the steps:
/// - A step with a `&Done<S>` parameter can only run after `S`.
/// - A step with a `Done<S>` parameter also **consumes** the evidence.
///
/// Only the engine can create a `Done`: it has no constructor, is not `Clone`, and cannot be serialized. Rust's
/// ownership rules therefore enforce the order of steps, across branches too, and prevent use after consumption.
///
/// # Consumed evidence in an unwind
///
/// If the consuming step has an undo, an unwind undoes that step first and then `S`. The consumer's undo must therefore
/// not undo `S` too.
///
/// If the consuming step has no undo, `S` becomes permanent once that step completes. For a consumer that is only
/// `verifiable`, the compiler warns about this. Add `no_undo` to confirm it, as `hand_over` does here:
///
#[doc = include_str!("../docs/evidence.md")]
pub struct Done<S: Step> {
    run: RunId,
    pub(super) call: CallNumber,
    /// `None` if an operator has skipped the step. Only a body that drops the evidence at once gets that.
    output: Option<S::Output>,
}

/// Creates evidence from a recorded output. It is a free function so that the compiler never suggests it to users.
pub(crate) fn recorded<S: Step>(run: RunId, call: CallNumber, output: S::Output) -> Done<S> {
    Done { run, call, output: Some(output) }
}

/// Creates the value that the call of a skipped step returns.
pub(super) fn skipped<S: Step>(run: RunId, call: CallNumber) -> Done<S> {
    Done { run, call, output: None }
}

/// Passes on the output of a step. A worker whose code uses that output leaves a run that has skipped the step.
fn present<T>(output: Option<T>) -> T {
    let Some(output) = output else { unreachable!("the body uses the output of a step that an operator has skipped") };
    output
}

impl<S: Step> Done<S> {
    /// Returns the output and gives up the proof. The engine still undoes the step if the run is undone.
    pub fn into_inner(self) -> S::Output {
        present(self.output)
    }
}

/// Never implemented. The bound produces a helpful error when a type that contains evidence derives serde's traits.
#[doc(hidden)]
#[diagnostic::on_unimplemented(
    message = "evidence cannot be part of another type",
    label = "this type contains evidence",
    note = "a step takes evidence as a separate input, as in `hotel: Done<reserve>`, and a saga keeps it in a variable; to keep only the data, call `.into_inner()`"
)]
pub trait Kept {}

impl<S: Step + Kept> Serialize for Done<S> {
    fn serialize<W: serde::Serializer>(&self, _writer: W) -> Result<W::Ok, W::Error> {
        Err(serde::ser::Error::custom("evidence cannot be serialized"))
    }
}

impl<'de, S: Step + Kept> Deserialize<'de> for Done<S> {
    fn deserialize<R: serde::Deserializer<'de>>(_reader: R) -> Result<Self, R::Error> {
        Err(serde::de::Error::custom("evidence cannot be deserialized"))
    }
}

impl<S: Step> Deref for Done<S> {
    type Target = S::Output;
    fn deref(&self) -> &S::Output {
        present(self.output.as_ref())
    }
}

/// Compares the output.
impl<S: Step, T: ?Sized> PartialEq<T> for Done<S>
where
    S::Output: PartialEq<T>,
{
    fn eq(&self, other: &T) -> bool {
        **self == *other
    }
}

/// Formats the output.
impl<S: Step> fmt::Display for Done<S>
where
    S::Output: fmt::Display,
{
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&**self, f)
    }
}

impl<S: Step> fmt::Debug for Done<S> {
    /// Omits the output, to keep payloads out of logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Done<{}>(call {} of {})", S::CONTRACT.name, self.call, self.run)
    }
}

/// The serialized form of evidence in a call's inputs.
#[derive(Serialize, Deserialize)]
struct Reference {
    done: CallNumber,
}

impl InputWriter {
    pub(super) fn needs<S: Step>(&mut self, name: &'static str, done: &Done<S>) {
        self.evidence(name, done);
        self.needs.push(done.call);
    }

    /// Writes consumed evidence. The consumed step is undone only after this call has been undone.
    pub(super) fn consumes<S: Step>(&mut self, name: &'static str, done: &Done<S>) {
        self.evidence(name, done);
        self.consumes.push(done.call);
    }

    fn evidence<S: Step>(&mut self, name: &'static str, done: &Done<S>) {
        if done.run != self.run {
            return self.fail(EncodeError::ForeignEvidence { name, other: done.run });
        }
        self.value(name, &Reference { done: done.call });
    }
}

impl InputReader<'_> {
    pub(super) fn done<S: Step>(&self, name: &'static str) -> Result<Done<S>, DecodeError> {
        let Reference { done: call } = self.deserialize(name, decoded)?;
        let (_, payload) =
            self.evidence.iter().find(|(known, _)| *known == call).ok_or(DecodeError::NoEvidence { name, call })?;
        match payload.plain().and_then(|json| self.recall(name, json)) {
            Ok(output) => Ok(recorded(self.run, call, output)),
            Err(source) => Err(DecodeError::Input { name, source }),
        }
    }
}
