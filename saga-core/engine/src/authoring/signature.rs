//! Lets an undo or a check leave out parameters. Used by generated code.
//!
//! A macro cannot see a function of another module, so trait selection counts its parameters. A function with all
//! parameters is returned unchanged, which keeps the compiler's coercions and its messages about their types.
//!
//! `Head` is a tuple of the context and any transaction, and `Inputs` a tuple of the step's inputs.
//!
//! `Form` is an inferred marker for the parameters that the function takes. It keeps the impls from overlapping.

/// The form of a function that takes only the context and any transaction.
#[derive(Debug)]
pub enum OnlyContext {}

/// The form of an undo that also takes the output.
#[derive(Debug)]
pub enum OnlyOutput {}

/// The form of a function that leaves out nothing.
#[derive(Debug)]
pub enum Complete {}

/// A function with as many parameters as an undo may have. If it omits the output, it is passed an `Unused`.
#[diagnostic::on_unimplemented(
    message = "this undo has the wrong number of parameters",
    label = "expected `(cx)`, `(cx, output)`, or `(cx, all inputs of the step, output)`",
    note = "the undo of a `transactional` step also takes the transaction, after `cx`"
)]
pub trait Undo<Head, Inputs, Unused, Form> {
    /// A function that takes all parameters.
    type Completed;
    /// Adds the missing parameters.
    fn completed(self) -> Self::Completed;
}

/// A function with as many parameters as a check may have.
#[diagnostic::on_unimplemented(
    message = "this check has the wrong number of parameters",
    label = "expected `(cx)`, or `(cx, all inputs of the step)`"
)]
pub trait Check<Inputs, Form> {
    /// A function that takes all parameters.
    type Completed;
    /// Adds the missing parameters.
    fn completed(self) -> Self::Completed;
}

/// Returns an undo as a function that takes all parameters.
pub fn complete_undo<Head, Inputs, Unused, Form, F: Undo<Head, Inputs, Unused, Form>>(undo: F) -> F::Completed {
    undo.completed()
}

/// Returns a check as a function that takes all parameters.
pub fn complete_check<Inputs, Form, F: Check<Inputs, Form>>(check: F) -> F::Completed {
    check.completed()
}

// The boxes below allocate nothing, because a function item has no size.

macro_rules! undos {
    (($($head:ident: $Head:ident),*) $($Input:ident)*) => {
        #[diagnostic::do_not_recommend]
        impl<F, R, U, O, $($Head,)* $($Input),*> Undo<($($Head,)*), ($($Input,)*), U, (Complete, O)> for F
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
        impl<$($generics)*, F, R, U, $($Input),*> Undo<($($Head,)*), ($($Input,)*), U, OnlyContext> for F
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

macro_rules! undos_with_inputs {
    (($($head:ident: $Head:ident),*) $($Input:ident)*) => {
        undos!(($($head: $Head),*) $($Input)*);

        #[diagnostic::do_not_recommend]
        impl<F, R, U, O, $($Head,)* $($Input),*> Undo<($($Head,)*), ($($Input,)*), U, (OnlyOutput, O)> for F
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
    ($First:ident $($Input:ident)*) => {
        undos_with_inputs!((cx: Cx) $First $($Input)*);
        undos_with_inputs!((cx: Cx, tx: Tx) $First $($Input)*);
        undos_with_only_context!($First $($Input)*);
        checks!($First $($Input)*);
        up_to!($($Input)*);
    };
}

up_to!(I1 I2 I3 I4 I5 I6 I7 I8 I9 I10 I11 I12);
