//! Lets an undo or a check leave out parameters. Used by generated code.
//!
//! A macro cannot see a function of another module, so trait selection counts its parameters. A function with all
//! parameters is returned unchanged, which keeps the compiler's coercions and its messages about their types. If the
//! attribute names the arguments, as in `undo = refund(booking)`, the macro calls the function without this module.
//!
//! `Head` is a tuple of the context and any transaction, and `Inputs` a tuple of the step's inputs.
//!
//! `Form` is an inferred marker for the parameters that the function takes. It keeps the impls from overlapping.
//!
//! `MAY_OMIT_OUTPUT` is true only for a step that returns `()`. Any other output can have the type of an input, so
//! `(cx, a, b)` could be either all inputs, or some inputs and the output.

use super::context::StepOutput;

/// The form of a function that takes only the context and any transaction.
#[derive(Debug)]
pub enum OnlyContext {}

/// The form of an undo that also takes the output.
#[derive(Debug)]
pub enum OnlyOutput {}

/// The form of an undo that takes the inputs, but not the output.
#[derive(Debug)]
pub enum OnlyInputs {}

/// The form of a function that leaves out nothing.
#[derive(Debug)]
pub enum Complete {}

/// A function with as many parameters as an undo may have. If it omits the output, it is passed an `Unused`.
#[diagnostic::on_unimplemented(
    message = "this undo has the wrong number of parameters",
    label = "expected `(cx)`, `(cx, output)`, or `(cx, all inputs of the step, output)`",
    note = "to take only some of these, name them in the step's attribute, as in `undo = refund(booking, output)`",
    note = "the undo of a `transactional` step also takes the transaction, after `cx`"
)]
pub trait Undo<Head, Inputs, Unused, const MAY_OMIT_OUTPUT: bool, Form> {
    /// A function that takes all parameters.
    type Completed;
    /// Adds the missing parameters.
    fn completed(self) -> Self::Completed;
}

/// A function with as many parameters as a check may have.
#[diagnostic::on_unimplemented(
    message = "this check has the wrong number of parameters",
    label = "expected `(cx)`, or `(cx, all inputs of the step)`",
    note = "to take only some inputs, name them in the step's attribute, as in `check = find(booking)`"
)]
pub trait Check<Inputs, Form> {
    /// A function that takes all parameters.
    type Completed;
    /// Adds the missing parameters.
    fn completed(self) -> Self::Completed;
}

/// Returns an undo as a function that takes all parameters.
pub fn complete_undo<Head, Inputs, Unused, const MAY_OMIT_OUTPUT: bool, Form, F>(undo: F) -> F::Completed
where
    F: Undo<Head, Inputs, Unused, MAY_OMIT_OUTPUT, Form>,
{
    undo.completed()
}

/// Returns a check as a function that takes all parameters.
pub fn complete_check<Inputs, Form, F: Check<Inputs, Form>>(check: F) -> F::Completed {
    check.completed()
}

/// The only parameter of an undo whose step has one input and returns `()`. Its type tells which of the two it is.
pub trait InputOrOutput<Input, Unused, Form> {
    /// The type as which the output is passed.
    type Output;
    /// Returns the value that the undo takes.
    fn select(input: Input, output: Self::Output) -> Self;
}

impl<Input, Unused> InputOrOutput<Input, Unused, OnlyInputs> for Input {
    type Output = Unused;
    fn select(input: Input, _: Unused) -> Input {
        input
    }
}

macro_rules! unit_outputs {
    ($($Output:ty),*) => {$(
        impl<Input, Unused> InputOrOutput<Input, Unused, OnlyOutput> for $Output {
            type Output = Self;
            fn select(_: Input, output: Self) -> Self {
                output
            }
        }
    )*};
}

unit_outputs!(&(), Option<&()>, StepOutput<'_, ()>);

// The boxes below allocate nothing, because a function item has no size.

macro_rules! undos {
    (($($head:ident: $Head:ident),*) $($Input:ident)*) => {
        #[diagnostic::do_not_recommend]
        impl<F, R, U, O, const M: bool, $($Head,)* $($Input),*> Undo<($($Head,)*), ($($Input,)*), U, M, (Complete, O)> for F
        where
            F: FnOnce($($Head,)* $($Input,)* O) -> R,
        {
            type Completed = F;
            fn completed(self) -> F {
                self
            }
        }
    };
}

/// The transaction must be a `&mut`, so that an undo that takes `(cx, output)` is not mistaken for this form.
macro_rules! undos_with_only_context {
    ([$($generics:tt)*] ($($head:ident: $Head:ty),*) $($Input:ident)*) => {
        #[diagnostic::do_not_recommend]
        impl<$($generics)*, F, R, U, const M: bool, $($Input),*> Undo<($($Head,)*), ($($Input,)*), U, M, OnlyContext> for F
        where
            F: FnOnce($($Head),*) -> R + Send + 'static,
        {
            type Completed = Box<dyn FnOnce($($Head,)* $($Input,)* U) -> R + Send>;
            fn completed(self) -> Self::Completed {
                Box::new(|$($head,)* $(_: $Input,)* _| self($($head),*))
            }
        }
    };
    ($($Input:ident)*) => {
        undos_with_only_context!([Cx] (cx: Cx) $($Input)*);
        undos_with_only_context!(['t, Cx, Tx: ?Sized] (cx: Cx, tx: &'t mut Tx) $($Input)*);
    };
}

macro_rules! undos_with_only_output {
    ([$($generics:tt)*] $may_omit_output:tt ($($head:ident: $Head:ident),*) $($Input:ident)*) => {
        #[diagnostic::do_not_recommend]
        impl<F, R, U, O, $($Head,)* $($Input,)* $($generics)*>
            Undo<($($Head,)*), ($($Input,)*), U, $may_omit_output, (OnlyOutput, O)> for F
        where
            F: FnOnce($($Head,)* O) -> R + Send + 'static,
        {
            type Completed = Box<dyn FnOnce($($Head,)* $($Input,)* O) -> R + Send>;
            fn completed(self) -> Self::Completed {
                Box::new(|$($head,)* $(_: $Input,)* output| self($($head,)* output))
            }
        }
    };
}

macro_rules! undos_with_inputs {
    // With one input, the number of parameters does not tell `OnlyInputs` from `OnlyOutput`.
    (($($head:ident: $Head:ident),*) $input:ident: $Input:ident) => {
        undos!(($($head: $Head),*) $Input);
        undos_with_only_output!([] false ($($head: $Head),*) $Input);

        #[diagnostic::do_not_recommend]
        impl<F, R, U, P, Form, $($Head,)* $Input> Undo<($($Head,)*), ($Input,), U, true, (Form, P, $Input)> for F
        where
            F: FnOnce($($Head,)* P) -> R + Send + 'static,
            P: InputOrOutput<$Input, U, Form>,
        {
            type Completed = Box<dyn FnOnce($($Head,)* $Input, P::Output) -> R + Send>;
            fn completed(self) -> Self::Completed {
                Box::new(|$($head,)* $input, output| self($($head,)* P::select($input, output)))
            }
        }
    };
    (($($head:ident: $Head:ident),*) $($input:ident: $Input:ident)*) => {
        undos!(($($head: $Head),*) $($Input)*);
        undos_with_only_output!([const M: bool] M ($($head: $Head),*) $($Input)*);

        #[diagnostic::do_not_recommend]
        impl<F, R, U, $($Head,)* $($Input),*> Undo<($($Head,)*), ($($Input,)*), U, true, OnlyInputs> for F
        where
            F: FnOnce($($Head,)* $($Input),*) -> R + Send + 'static,
        {
            type Completed = Box<dyn FnOnce($($Head,)* $($Input,)* U) -> R + Send>;
            fn completed(self) -> Self::Completed {
                Box::new(|$($head,)* $($input,)* _| self($($head,)* $($input),*))
            }
        }
    };
}

macro_rules! checks {
    ($($Input:ident)*) => {
        #[diagnostic::do_not_recommend]
        impl<F: FnOnce(Cx, $($Input),*) -> R, R, Cx, $($Input),*> Check<($($Input,)*), (Complete, Cx)> for F {
            type Completed = F;
            fn completed(self) -> F {
                self
            }
        }

        #[diagnostic::do_not_recommend]
        impl<F: FnOnce(Cx) -> R + 'static, R, Cx, $($Input),*> Check<($($Input,)*), (OnlyContext, Cx)> for F {
            type Completed = Box<dyn FnOnce(Cx, $($Input),*) -> R>;
            fn completed(self) -> Self::Completed {
                Box::new(|cx, $(_: $Input),*| self(cx))
            }
        }
    };
}

/// Implements the traits for these inputs, and for each smaller number.
macro_rules! up_to {
    () => {
        undos_with_only_context!();
        undos!((cx: Cx));
        undos!((cx: Cx, tx: Tx));
    };
    ($first:ident: $First:ident $($input:ident: $Input:ident)*) => {
        undos_with_inputs!((cx: Cx) $first: $First $($input: $Input)*);
        undos_with_inputs!((cx: Cx, tx: Tx) $first: $First $($input: $Input)*);
        undos_with_only_context!($First $($Input)*);
        checks!($First $($Input)*);
        up_to!($($input: $Input)*);
    };
}

up_to!(i1: I1 i2: I2 i3: I3 i4: I4 i5: I5 i6: I6 i7: I7 i8: I8 i9: I9 i10: I10 i11: I11 i12: I12);
