//! The typed inputs of a stub, which are inferred from the function that a body calls.
//!
//! A step's marker type does not name its inputs, because every associated item costs the user compile time. The
//! function of the same name does, so a test passes that function. A borrowed input must outlive the test's closures,
//! so it is leaked.

use super::part::StubbedPart;
use super::target::Target;
use saga_engine::authoring::generated::{PartCall, pack_stub};
use saga_engine::authoring::{Call, Done, SagaType, Start, Step, test_hooks};
use saga_model::decide::{AuthoredOutcome, Outcome};
use saga_model::exchange::{Author, Saga};
use saga_model::journal::ChildReport;
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId};
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;
use std::any::Any;
use std::fmt;
use std::marker::PhantomData;

/// One serialized input.
#[derive(Debug, Clone)]
pub struct RawInput {
    json: String,
    /// The call and output that the JSON refers to if it is evidence. A value can look the same, so the input's type
    /// decides.
    evidence: Option<(RunId, CallNumber, Payload)>,
}

impl RawInput {
    fn text(&self) -> String {
        self.evidence.as_ref().map_or_else(|| self.json.clone(), |(.., output)| output.text())
    }
}

/// Splits the inputs of a call, in the order of the parameters. `evidence` has the outputs that they refer to.
pub(super) fn split(
    run: RunId,
    inputs: &Payload,
    evidence: &[(CallNumber, &Payload)],
) -> Result<Vec<RawInput>, String> {
    struct Values;
    impl<'de> Visitor<'de> for Values {
        type Value = Vec<&'de RawValue>;
        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("an object")
        }
        fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
            let mut values = Vec::new();
            while let Some((_, value)) = map.next_entry::<String, _>()? {
                values.push(value);
            }
            Ok(values)
        }
    }

    // Evidence is serialized as a reference to the call of its step, such as `{"done":1}`.
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Reference {
        done: CallNumber,
    }

    let input = |value: &RawValue| {
        // serde would also read an array such as `[1]` as a `Reference`.
        let is_object = value.get().starts_with('{');
        let reference = if is_object { serde_json::from_str(value.get()).ok() } else { None };
        let known = reference.and_then(|Reference { done }| evidence.iter().find(|(call, _)| *call == done));
        RawInput { json: value.get().to_owned(), evidence: known.map(|&(call, output)| (run, call, output.clone())) }
    };
    let values = serde_json::Deserializer::from_slice(inputs.bytes()).deserialize_map(Values);
    Ok(values.map_err(|error| error.to_string())?.into_iter().map(input).collect())
}

/// Formats a call as `name(first, second)`, with each input as JSON.
pub(super) fn describe(name: &str, inputs: &[RawInput]) -> String {
    format!("{name}({})", inputs.iter().map(RawInput::text).collect::<Vec<_>>().join(", "))
}

/// A type that a stub can receive as an input. `Form` only keeps the implementations apart, and is inferred.
pub trait StubInput<Form>: Sized {
    /// Deserializes the input.
    fn read(input: &RawInput) -> Result<Self, String>;
}

/// The form of an owned value or a `&str`.
#[derive(Debug)]
pub enum Value {}

/// The form of a `Done<S>`.
#[derive(Debug)]
pub enum Evidence {}

/// The form of a `&[T]`.
#[derive(Debug)]
pub enum Slice {}

/// The form of a `&T`.
#[derive(Debug)]
pub struct Borrowed<Form>(PhantomData<Form>);

impl<T: Deserialize<'static>> StubInput<Value> for T {
    fn read(input: &RawInput) -> Result<T, String> {
        let json: &'static str = input.json.clone().leak();
        if let Ok(value) = serde_json::from_str::<T>(json) {
            return Ok(value);
        }
        // A `&str` cannot borrow from JSON text that has escapes, but it can borrow from the parsed value.
        let parsed: serde_json::Value = serde_json::from_str(json).map_err(|error| error.to_string())?;
        let parsed: &'static serde_json::Value = Box::leak(Box::new(parsed));
        T::deserialize(parsed).map_err(|error| error.to_string())
    }
}

impl<S: Step> StubInput<Evidence> for Done<S> {
    fn read(input: &RawInput) -> Result<Done<S>, String> {
        let (run, call, output) = input.evidence.as_ref().ok_or("expected evidence")?;
        Ok(test_hooks::evidence(*run, *call, output.read().map_err(|error| error.to_string())?))
    }
}

impl<T: Deserialize<'static>> StubInput<Slice> for &'static [T] {
    fn read(input: &RawInput) -> Result<Self, String> {
        <Vec<T> as StubInput<Value>>::read(input).map(|items| &*items.leak())
    }
}

impl<T: StubInput<Form>, Form> StubInput<Borrowed<Form>> for &'static T {
    fn read(input: &RawInput) -> Result<Self, String> {
        T::read(input).map(|value| &*Box::leak(Box::new(value)))
    }
}

/// The serialized result of a stub.
#[derive(Debug, Clone)]
pub enum Reply {
    /// The outcome of a step's attempt.
    Step(AuthoredOutcome),
    /// The report of a child.
    Child(ChildReport),
}

pub(super) fn step_reply<S: Step>(result: Result<S::Output, S::Error>) -> Result<Reply, String> {
    Ok(Reply::Step(match result {
        Ok(output) => Outcome::Done(Payload::round_tripped(&output).map_err(|error| error.to_string())?).into(),
        Err(error) => AuthoredOutcome { outcome: test_hooks::step_failed::<S>(&error), author: Author::of(&error) },
    }))
}

fn child_reply<S: SagaType>(result: Result<S::Output, S::Error>) -> Result<Reply, String> {
    let report = match result {
        Ok(output) => Payload::round_tripped(&output).map(|output| ChildReport::Completed { output }),
        Err(error) => Payload::round_tripped(&error).map(|error| ChildReport::Refused { error }),
    };
    report.map(Reply::Child).map_err(|error| error.to_string())
}

type RespondToCall<'a> = Box<dyn FnMut(&[RawInput]) -> Result<Reply, String> + 'a>;

/// The closure of a stub, with its types erased.
pub enum Respond<'a> {
    /// Replaces a step, a check or a child.
    Call(RespondToCall<'a>),
    /// Replaces a part.
    Part(Box<dyn FnMut(StubbedPart) -> Box<dyn Any + Send> + 'a>),
}

pub(super) const NOT_A_CALL: &str = "expected a step or a saga: a part has no check and no recorded inputs";

/// The function that `#[step]`, `#[saga]` or `#[part]` generates. `Signature` is inferred.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a step, a saga or a part that can be stubbed",
    label = "pass the name of a function that is declared with `#[step]`, `#[saga]` or `#[part]`",
    note = "a part with a generic or borrowed result cannot be stubbed: stub its steps, or run them with `.environment(..)`"
)]
pub trait Callable<Signature> {
    /// The name of the step or saga; empty for a part.
    const NAME: &'static str;
    /// The inputs: `()` for none, the value itself for one, and a tuple for several.
    type Inputs;
    /// The output of the step or saga.
    type Output;
    /// The error of the step or saga.
    type Error;

    /// Deserializes the inputs of a call.
    fn read(inputs: &[RawInput]) -> Result<Self::Inputs, String>;

    /// Serializes the result of a stub.
    fn reply(result: Result<Self::Output, Self::Error>) -> Result<Reply, String>;

    /// Returns the type behind the function.
    fn target() -> Target;

    /// Erases the types of a stub.
    fn respond<'a>(mut stub: impl FnMut(Self::Inputs) -> Result<Self::Output, Self::Error> + 'a) -> Respond<'a> {
        Respond::Call(Box::new(move |inputs| Self::reply(stub(Self::read(inputs)?))))
    }
}

// Implements `Callable` for the functions of steps, sagas and parts, once for each list of inputs. Each input has two
// type parameters: its type, and its form for `StubInput`.
macro_rules! callable {
    ($(($($Input:ident $Form:ident),*))*) => {$(
        callable!(@impl Step, S::CONTRACT.name, step_reply, Call<'static, S>, $($Input $Form),*;
            for<'a> Fn(&'a mut Saga $(, $Input)*) -> Call<'a, S>);
        callable!(@impl SagaType, S::DEFINITION.name, child_reply, Start<S>, $($Input $Form),*;
            Fn($($Input),*) -> Start<S>);

        impl<Function, P: 'static, Body, T: Send + 'static, Error: Send + 'static $(, $Input)*>
            Callable<(PartCall<P, Body>, $($Input,)*)> for Function
        where
            Function: Fn(&'static mut Saga $(, $Input)*) -> PartCall<P, Body>,
            Body: Future<Output = Result<T, Error>>,
        {
            const NAME: &'static str = "";
            type Inputs = StubbedPart;
            type Output = T;
            type Error = Error;

            fn read(_: &[RawInput]) -> Result<StubbedPart, String> {
                Err(NOT_A_CALL.to_owned())
            }

            fn reply(_: Result<T, Error>) -> Result<Reply, String> {
                Err(NOT_A_CALL.to_owned())
            }

            fn target() -> Target {
                Target::of::<P>(None)
            }

            fn respond<'a>(mut stub: impl FnMut(StubbedPart) -> Result<T, Error> + 'a) -> Respond<'a> {
                Respond::Part(Box::new(move |part| pack_stub(stub(part))))
            }
        }
    )*};
    (@impl $Kind:ident, $name:expr, $reply:ident, $Marker:ty, $($Input:ident $Form:ident),*; $($Function:tt)*) => {
        #[allow(unused_parens, clippy::needless_question_mark, reason = "a single input is not wrapped in a tuple")]
        impl<Function, S: $Kind $(, $Input: StubInput<$Form>, $Form)*> Callable<($Marker, $(($Input, $Form),)*)>
            for Function
        where
            Function: $($Function)*,
        {
            const NAME: &'static str = $name;
            type Inputs = ($($Input),*);
            type Output = S::Output;
            type Error = S::Error;

            fn read(inputs: &[RawInput]) -> Result<Self::Inputs, String> {
                let _inputs = &mut inputs.iter();
                Ok(($($Input::read(_inputs.next().ok_or("an input is missing")?)?),*))
            }

            fn reply(result: Result<S::Output, S::Error>) -> Result<Reply, String> {
                $reply::<S>(result)
            }

            fn target() -> Target {
                Target::of::<S>(Some($name))
            }
        }
    };
}

callable! {
    ()
    (A FA)
    (A FA, B FB)
    (A FA, B FB, C FC)
    (A FA, B FB, C FC, D FD)
    (A FA, B FB, C FC, D FD, E FE)
    (A FA, B FB, C FC, D FD, E FE, F FF)
    (A FA, B FB, C FC, D FD, E FE, F FF, G FG)
    (A FA, B FB, C FC, D FD, E FE, F FF, G FG, H FH)
    (A FA, B FB, C FC, D FD, E FE, F FF, G FG, H FH, I FI)
    (A FA, B FB, C FC, D FD, E FE, F FF, G FG, H FH, I FI, J FJ)
    (A FA, B FB, C FC, D FD, E FE, F FF, G FG, H FH, I FI, J FJ, K FK)
    (A FA, B FB, C FC, D FD, E FE, F FF, G FG, H FH, I FI, J FJ, K FK, L FL)
}
