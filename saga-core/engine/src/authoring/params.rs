//! The ways to pass an input, and how each is serialized and deserialized. Used by generated code.
//!
//! Each constructor checks the trait bounds once, on the user's own type, and stores function pointers. The `Input`
//! impls therefore need no bounds of their own.

use super::evidence::Done;
use super::inputs::{Input, InputReader, InputWriter};
use super::step::Step;
use saga_model::exchange::DecodeError;
use saga_model::journaled::Journaled;
use saga_model::payload::{Payload, PayloadError, decoded};
use saga_model::shape::{JsonShape, ShapeOf};
use std::marker::PhantomData;

/// An input passed by value.
pub struct Owned<T> {
    name: &'static str,
    write: fn(&T) -> Result<Payload, PayloadError>,
    read: fn(&InputReader<'_>, &'static str) -> Result<T, DecodeError>,
    shape: ShapeOf,
}

/// An input passed by reference or as a slice.
pub struct Lent<T: ?Sized> {
    name: &'static str,
    write: fn(&T) -> Result<Payload, PayloadError>,
    read: for<'r> fn(&'r InputReader<'r>, &'static str) -> Result<&'r T, DecodeError>,
    shape: ShapeOf,
}

/// Borrowed evidence: a `&Done<S>`, which proves that the step `S` has completed. The string is the parameter's name.
pub struct Needed<S>(&'static str, PhantomData<fn() -> S>);

/// Consumed evidence: a `Done<S>` that is passed by value. The string is the parameter's name.
pub struct Consumed<S>(&'static str, PhantomData<fn() -> S>);

/// An input passed as a `&str`.
pub struct Text(&'static str);

/// Describes a parameter of type `T`.
pub const fn owned<T: Journaled>(name: &'static str) -> Owned<T> {
    Owned { name, write: T::journal, read: |inputs, name| inputs.value(name), shape: T::shape }
}

/// Describes a parameter of type `&T`.
pub const fn lent<T: Journaled + Send + Sync + 'static>(name: &'static str) -> Lent<T> {
    Lent { name, write: T::journal, read: |inputs, name| inputs.lend(name, inputs.value(name)?), shape: T::shape }
}

/// Describes a parameter of type `&[T]`.
pub const fn items<T: Journaled + Send + Sync + 'static>(name: &'static str) -> Lent<[T]> {
    Lent {
        name,
        write: T::journal_items,
        read: |inputs, name| inputs.lend(name, inputs.items(name)?).map(Vec::as_slice),
        shape: |schemas| JsonShape::List(Box::new(T::shape(schemas))),
    }
}

/// Describes a parameter of type `&str`.
pub const fn text(name: &'static str) -> Text {
    Text(name)
}

/// Describes a parameter of type `&Done<S>`.
pub const fn needed<S: Step>(name: &'static str) -> Needed<S> {
    Needed(name, PhantomData)
}

/// Describes a parameter of type `Done<S>`.
pub const fn consumed<S: Step>(name: &'static str) -> Consumed<S> {
    Consumed(name, PhantomData)
}

impl<T> Input<'_> for Owned<T> {
    type Given = T;
    fn write(self, inputs: &mut InputWriter, given: T) {
        inputs.payload(self.name, (self.write)(&given));
    }
    fn read(self, inputs: &InputReader<'_>) -> Result<T, DecodeError> {
        (self.read)(inputs, self.name)
    }
    fn shape(&self) -> (&'static str, ShapeOf) {
        (self.name, self.shape)
    }
}

impl<'a, T: ?Sized + 'static> Input<'a> for Lent<T> {
    type Given = &'a T;
    fn write(self, inputs: &mut InputWriter, given: &T) {
        inputs.payload(self.name, (self.write)(given));
    }
    fn read(self, inputs: &'a InputReader<'a>) -> Result<&'a T, DecodeError> {
        (self.read)(inputs, self.name)
    }
    fn shape(&self) -> (&'static str, ShapeOf) {
        (self.name, self.shape)
    }
}

impl<'a> Input<'a> for Text {
    type Given = &'a str;
    fn write(self, inputs: &mut InputWriter, given: &str) {
        inputs.value(self.0, given);
    }
    fn read(self, inputs: &'a InputReader<'a>) -> Result<&'a str, DecodeError> {
        inputs.lend(self.0, inputs.deserialize(self.0, decoded::<String>)?).map(String::as_str)
    }
    fn shape(&self) -> (&'static str, ShapeOf) {
        (self.0, |_| JsonShape::Text(None))
    }
}

impl<'a, S: Step> Input<'a> for Needed<S> {
    type Given = &'a Done<S>;
    fn write(self, inputs: &mut InputWriter, given: &Done<S>) {
        inputs.needs(self.0, given);
    }
    fn read(self, inputs: &'a InputReader<'a>) -> Result<&'a Done<S>, DecodeError> {
        inputs.lend(self.0, inputs.done(self.0)?)
    }
    fn shape(&self) -> (&'static str, ShapeOf) {
        (self.0, |_| JsonShape::Any)
    }
}

impl<S: Step> Input<'_> for Consumed<S> {
    type Given = Done<S>;
    fn write(self, inputs: &mut InputWriter, given: Done<S>) {
        inputs.consumes(self.0, &given);
    }
    fn read(self, inputs: &InputReader<'_>) -> Result<Done<S>, DecodeError> {
        inputs.done(self.0)
    }
    fn shape(&self) -> (&'static str, ShapeOf) {
        (self.0, |_| JsonShape::Any)
    }
}
