//! Runs the code, check and undo of one step for another that declares `wraps`. Used by generated code.
//!
//! The wrapped step reads the wrapper's journaled inputs. It therefore also reads the evidence of other wrappers.

use super::arity::by_number_of_inputs;
use super::call::Call;
use super::environment::FindsEnvironment;
use super::extras::Extras;
use super::step::{Attempt, Operation, Step};
use super::step_table::missing;
use saga_model::contract::{Breaker, Limit};
use saga_model::exchange::Saga;
use saga_model::journal::Phase;

impl<S: Step> Attempt<'_, S> {
    /// Passes an attempt of the step, its check or its undo to the step `W`.
    #[doc(hidden)]
    pub fn wrap<W>(self) -> Self
    where
        W: Step<Lookup: FindsEnvironment<W::Env, S::Env>>,
        Result<S::Output, S::Error>: SameResult<S::Output, W::Output, W::Error>,
    {
        let (phase, cx, output) = match self.act {
            Operation::Run(cx) => (Phase::Forward, cx, None),
            Operation::Check(cx) => (Phase::Check, cx, None),
            Operation::Undo(cx, output) => (Phase::Undo, cx, output.map(<Result<S::Output, S::Error>>::output)),
            _ => return self,
        };
        let cx = cx.projected(W::Lookup::find);
        self.found(|inputs| {
            Ok(Some(Box::pin(async move {
                let operation = match phase {
                    Phase::Forward => Operation::Run(&cx),
                    Phase::Check => Operation::Check(&cx),
                    Phase::Undo => Operation::Undo(&cx, output),
                };
                match Attempt::<W>::prepared(inputs, operation)? {
                    Some(attempt) => attempt.await,
                    None => Ok(missing(phase).into()),
                }
            })))
        })
    }
}

/// Holds only if the wrapper's result is `Result<T, E>`, that of the wrapped step. It lets the wrapper's output `Own`
/// be passed to the wrapped undo as a `T`.
#[diagnostic::on_unimplemented(
    message = "a wrapper returns the same types as the wrapped step",
    label = "this step returns `Result<{T}, {E}>`"
)]
pub trait SameResult<Own, T, E> {
    /// Returns its argument.
    fn output(own: &Own) -> &T;
}

#[diagnostic::do_not_recommend]
impl<T, E> SameResult<T, T, E> for Result<T, E> {
    fn output(own: &T) -> &T {
        own
    }
}

/// The step `S`, or a step that wraps it.
#[diagnostic::on_unimplemented(
    message = "`{Self}` does not wrap `{S}`",
    label = "this step takes the evidence of `{S}`, or of a step that wraps it"
)]
pub trait StandsFor<S> {}

#[diagnostic::do_not_recommend]
impl<S> StandsFor<S> for S {}

/// Returns the wrapped step's declarations, with the wrapper's limit, breaker and link if it has any.
pub const fn inherited_extras(
    wrapped: Option<Extras>,
    limit: Option<Limit>,
    limit_key: Option<super::extras::KeyOf>,
    breaker: Option<Breaker>,
    link: Option<&'static str>,
) -> Option<Extras> {
    let mut extras = match wrapped {
        Some(extras) => extras,
        None if limit.is_none() && breaker.is_none() && link.is_none() => return None,
        None => Extras {
            amount: None,
            two_people_above: None,
            limit: None,
            limit_key: None,
            breaker: None,
            link: None,
            once: None,
            heartbeat: None,
            checkpoint: None,
        },
    };
    if limit.is_some() {
        extras.limit = limit;
        extras.limit_key = limit_key;
    }
    if breaker.is_some() {
        extras.breaker = breaker;
    }
    if link.is_some() {
        extras.link = link;
    }
    Some(extras)
}

/// A function to which a step passes its context. Method resolution tries [`IsAStep`] before [`IsAFunction`].
#[derive(Debug)]
pub struct Callee<F>(pub F);

/// Never implemented. The bound produces a helpful error when a step calls a step.
#[diagnostic::on_unimplemented(
    message = "a step cannot call another step",
    label = "only a saga or a part can call `{Self}`",
    note = "to run it under another name, policy or environment, declare `#[step(wraps = {Self}, ..)]` without reversibility and idempotency, and write `;` instead of the body"
)]
pub trait CalledByAStep<F> {
    /// Would return the function. Its type stays unknown, which suppresses errors about the call.
    fn function() -> F;
}

/// The function of the step `S`.
pub trait IsAStep<S, Inputs>: Sized {
    /// Fails to compile.
    fn __callable<F>(self) -> F
    where
        S: CalledByAStep<F>,
    {
        S::function()
    }
}

macro_rules! step_function {
    ($_:ident ($($input:ident: $Input:ident),*)) => {
        impl<'a, S: Step, Function, $($Input),*> IsAStep<S, ($($Input,)*)> for Callee<Function>
        where
            Function: FnOnce(&'a mut Saga, $($Input),*) -> Call<'a, S>,
        {
        }
    };
}

by_number_of_inputs! { step_function! n0 n1 n2 n3 n4 n5 n6 n7 n8 n9 n10 n11 n12 }

/// Any other function.
pub trait IsAFunction<F> {
    /// Returns the function.
    fn __callable(&self) -> F;
}

impl<F: Copy> IsAFunction<F> for Callee<F> {
    fn __callable(&self) -> F {
        self.0
    }
}
