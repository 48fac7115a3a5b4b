//! The functions that generated code calls, one for each number of inputs.
//!
//! They are free functions, because each call of an associated function makes the compiler check its `Self` type again.

#![allow(missing_docs, reason = "only generated code uses these items")]

use super::arity::by_number_of_inputs;
use super::call::Call;
use super::evidence::Done;
use super::inputs::{Input, InputReader};
use super::requests::Request;
use super::saga_type::{Begun, Body, SagaType, Start};
use super::signals::Signal;
use super::step::Step;
use saga_model::definition::NodeKind;
use saga_model::exchange::{DecodeError, Failure, Saga};
use std::marker::PhantomData;

pub use super::call::DeclaresOnce;
pub use super::definition::PartOn;
pub use super::part_call::{PartCall, pack_stub, part_call, unpack_stub};
pub use super::probes::{IsACell, IsChanged, IsNotACell, never, output_of, probe, stand_in};
pub use super::returned_error::{Downcast, Foreign, StoredError, Wrapped};
pub use super::saga_type::Versions;
pub use super::signature::{complete_check, complete_undo};
pub use super::transaction::{CommittedOutput, NoTransaction};
pub use super::wrapper::{Callee, IsAFunction, IsAStep, StandsFor, inherited_extras};

/// Generates a function that calls a step or starts a saga. Its arguments are the `Input` descriptors, then the values.
macro_rules! with {
    ($name:ident ($($input:ident: $Input:ident),*) $Of:ident: $Kind:ident => $With:ty, $($saga:ident: $Saga:ty)?) => {
        #[allow(clippy::too_many_arguments, non_snake_case, reason = "as many as the user's function has")]
        #[allow(clippy::extra_unused_lifetimes, reason = "there may be no input, and a start borrows no saga")]
        pub fn $name<'a, 'i, $Of: $Kind, $($Input: Input<'i>),*>(
            $($saga: $Saga,)? $($input: $Input,)* $($Input: $Input::Given),*
        ) -> $With {
            <$With>::with($($saga,)? |_inputs| {
                $($input.write(_inputs, $Input);)*
            })
        }
    };
}

by_number_of_inputs! {
    with! call0 call1 call2 call3 call4 call5 call6 call7 call8 call9 call10 call11 call12
    Of: Step => Call<'a, Of>, saga: &'a mut Saga
}

by_number_of_inputs! {
    with! start0 start1 start2 start3 start4 start5 start6 start7 start8 start9 start10 start11 start12
    Of: SagaType => Start<Of>,
}

/// Generates a function that creates the future of a saga's body.
macro_rules! begin {
    ($name:ident ($($input:ident: $Input:ident),*)) => {
        #[allow(clippy::too_many_arguments, reason = "as many as the user's function has")]
        pub fn $name<'a, 'i, Of: SagaType, $($Input: Input<'i>,)* Future: Body<'a, Of::Output, Of::Error>>(
            saga: &'a mut Saga,
            _inputs: &'i InputReader<'i>,
            function: impl FnOnce(&'a mut Saga $(, $Input::Given)*) -> Future
            $(, $input: $Input)*
        ) -> Begun<'a, Of> {
            if let Some(_shapes) = &_inputs.shapes {
                $(_shapes.lock().push($input.shape());)*
                return Begun(Err(DecodeError::NotAnObject("only the shapes were requested".to_owned())));
            }
            let body = || Ok(function(saga $(, $input.read(_inputs)?)*).boxed());
            Begun(body())
        }
    };
}

by_number_of_inputs! {
    begin! begin0 begin1 begin2 begin3 begin4 begin5 begin6 begin7 begin8 begin9 begin10 begin11 begin12
}

/// Extracts the two types of a `Result`, even through a type alias.
#[diagnostic::on_unimplemented(message = "`{Self}` is not a `Result`", label = "write `-> Result<Output, Error>`")]
pub trait Ended {
    type Output;
    type Error;
}

impl<T, E> Ended for Result<T, E> {
    type Output = T;
    type Error = E;
}

/// Tests at compile time whether `T` has a property. If so, an inherent constant shadows the `false` in [`IsNot`].
#[derive(Debug)]
pub struct Is<T>(PhantomData<fn() -> T>);

/// The defaults for types that lack a property.
pub trait IsNot {
    const FAILURE: bool = false;
    const DYNAMIC_ERROR: bool = false;
    const REQUEST: bool = false;
    const READS_AN_ANSWER: bool = false;
    const SIGNAL_CAN_MEAN_NO: bool = false;
}

impl<T> IsNot for Is<T> {}

impl<T: Failure> Is<T> {
    pub const FAILURE: bool = true;
}

impl<T: std::ops::Deref<Target = dyn std::error::Error + Send + Sync>> Is<T> {
    pub const DYNAMIC_ERROR: bool = true;
}

impl<T: Signal> Is<T> {
    pub const SIGNAL_CAN_MEAN_NO: bool = T::CAN_MEAN_NO;
}

impl<T: Request> Is<T> {
    pub const REQUEST: bool = true;
}

impl<S: Step> Is<S> {
    pub const READS_AN_ANSWER: bool = S::CONTRACT.is_read_only() && can_mean_no::<S::Output>();
}

/// Returns whether `T` is a `bool` or an enum, such as `Option` or `Result`. No trait tells that of a user's type, so
/// this goes by its layout. Rust does not guarantee the layout, so only a warning may depend on the result.
pub const fn can_mean_no<T>() -> bool {
    // The discriminant of an enum is an `isize` by default, and that of any other type is a `u8`.
    let is_enum = size_of::<std::mem::Discriminant<T>>() > 1 && size_of::<T>() > 0;
    // A `bool`, a `#[repr(u8)]` enum and a wrapper of either leave some values of their byte unused.
    let is_flag = size_of::<T>() == 1 && size_of::<Option<T>>() == 1;
    is_enum || is_flag
}

/// Returns the largest number, or 0.
pub const fn longest(micros: &[u64]) -> u64 {
    let [first, others @ ..] = micros else { return 0 };
    let others = longest(others);
    if *first > others { *first } else { others }
}

/// A saga that `after_undo` may start. `F` is the function of the same name.
#[diagnostic::on_unimplemented(
    message = "`after_undo` starts a saga, and `{Self}` is not one",
    label = "a step cannot be called here",
    note = "write a saga that calls it, and name that saga here"
)]
pub trait FollowsAnUndo<F, Impl> {
    /// Always `F`. If `Self` is not a saga, the type is unknown, which suppresses errors about the call's arguments.
    type Function;
    fn function(function: F) -> Self::Function;
}

#[diagnostic::do_not_recommend]
impl<S: SagaType, F> FollowsAnUndo<F, ()> for S {
    type Function = F;
    fn function(function: F) -> F {
        function
    }
}

/// A decoy that never applies. If the impl above were the only one, the compiler would take `Function` from it even
/// when its bound is not met.
#[diagnostic::do_not_recommend]
impl<S: SagaType + Iterator, F> FollowsAnUndo<F, bool> for S {
    type Function = ();
    fn function(_: F) {}
}

/// A step that declares an undo, or is `read_only` and needs none.
#[diagnostic::on_unimplemented(
    message = "`{Self}` has no undo",
    label = "this is its evidence",
    note = "declare the step `compensable(undo = ..)`"
)]
pub trait Compensable {}

/// The argument of an `undo` whose step the macro cannot name. The bound is not on `undo`, which generic code calls.
#[derive(Debug)]
pub struct Undone<T>(pub T);

impl<S: Step> Undone<Done<S>> {
    pub fn checked(self) -> Done<S>
    where
        S: Compensable,
    {
        self.0
    }
}

/// The fallback for a value that is not evidence, such as the input of a user's step that is named `undo`.
pub trait NotEvidence<T> {
    fn checked(self) -> T;
}

impl<T> NotEvidence<T> for Undone<T> {
    fn checked(self) -> T {
        self.0
    }
}

/// `From<E>`, with a message that says how to get the conversion. The compiler's message for `?` cannot be changed.
#[diagnostic::on_unimplemented(
    message = "`?` cannot convert the error of this call to `{Self}`",
    label = "the call fails with `{E}`",
    note = "if the step also returns `{Self}`, add `#[failure(unanswered)]` to a variant that holds a `String`, which then stands for timeouts and panics",
    note = "otherwise, add a variant that holds `#[from] {E}`, or return `PlainFailure`"
)]
pub trait FromCall<E> {
    fn convert(error: E) -> Self;
}

#[diagnostic::do_not_recommend]
impl<E, T: From<E>> FromCall<E> for T {
    fn convert(error: E) -> T {
        error.into()
    }
}

/// The error of a call. As a receiver, its type is known before the compiler looks for a conversion.
#[derive(Debug)]
pub struct CallError<E>(pub E);

impl<E> CallError<E> {
    pub fn convert<T: FromCall<E>>(self) -> T {
        T::convert(self.0)
    }
}

/// Returns the Rust name of a step's function.
pub const fn function_name(node: NodeKind) -> &'static str {
    if let NodeKind::Step(contract) = node { contract.function().1 } else { "" }
}
