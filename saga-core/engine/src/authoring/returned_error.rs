//! Converts the error that a step, a check or an undo returns to the [`Failure`] that the engine stores.
//!
//! A *dynamic error* is one that dereferences to `dyn Error + Send + Sync`, such as `anyhow::Error` or a `Box`. It
//! becomes a [`PlainFailure`]. The parameter `Form` keeps the two impls of a trait apart, and the compiler infers it.

use super::plain_failure::PlainFailure;
use saga_model::contract::Class;
use saga_model::exchange::{Basis, Failure, FailureReport};
use std::error::Error;
use std::ops::Deref;

/// Recognizes an error type that this crate cannot name, such as `HttpFailure`, and converts it with its class.
pub type Downcast = fn(&(dyn Error + 'static)) -> Option<PlainFailure>;

/// The form of an error that is stored as it is.
#[derive(Debug)]
pub enum Unchanged {}

/// The form of a dynamic error.
#[derive(Debug)]
pub enum Dynamic {}

/// The error of a step's own function. It needs no `Failure` bound, because `Step::Error` already reports that mistake.
pub trait IntoFailure<F, Form> {
    /// Converts the error.
    fn into_failure(self, downcast: Downcast) -> F;
}

impl<E> IntoFailure<E, Unchanged> for E {
    fn into_failure(self, _: Downcast) -> E {
        self
    }
}

impl<E: Deref<Target = dyn Error + Send + Sync>> IntoFailure<PlainFailure, Dynamic> for E {
    fn into_failure(self, downcast: Downcast) -> PlainFailure {
        classify(&*self, downcast)
    }
}

/// The error of a check or an undo.
#[diagnostic::on_unimplemented(
    message = "`{Self}` does not say what its failures prove",
    label = "add `#[derive(typed_sagas::Failure)]` to it and mark every variant `#[failure(transient)]`, `#[failure(refused)]` or `#[failure(unknown)]`",
    note = "if `{Self}` is not your own type, return `anyhow::Result<T>` or `Result<T, Box<dyn Error + Send + Sync>>`, in which `?` accepts any error"
)]
pub trait ReturnedError<Form> {
    /// The type that the error becomes.
    type Failure: Failure;
    /// Converts the error.
    fn stored(self, downcast: Downcast) -> Self::Failure;
}

#[diagnostic::do_not_recommend]
impl<E: Failure> ReturnedError<Unchanged> for E {
    type Failure = E;
    fn stored(self, _: Downcast) -> E {
        self
    }
}

#[diagnostic::do_not_recommend]
impl<E: Deref<Target = dyn Error + Send + Sync>> ReturnedError<Dynamic> for E {
    type Failure = PlainFailure;
    fn stored(self, downcast: Downcast) -> PlainFailure {
        classify(&*self, downcast)
    }
}

/// Only the outermost error can keep its class. A failure among its causes may describe just one of several operations.
fn classify(error: &(dyn Error + 'static), downcast: Downcast) -> PlainFailure {
    if let Some(failure) = error.downcast_ref::<PlainFailure>() {
        return PlainFailure::of(failure);
    }
    downcast(error).unwrap_or_else(|| PlainFailure::unknown(FailureReport::message_of(error)))
}

/// The `Step::Error` of a step that returns `E`. An associated type cannot have an inferred `Form`.
pub type StoredError<E, const IS_DYNAMIC: bool> = <E as StoredAs<IS_DYNAMIC>>::Failure;

/// See [`StoredError`].
pub trait StoredAs<const IS_DYNAMIC: bool> {
    /// The type that the error becomes.
    type Failure;
}

impl<E> StoredAs<false> for E {
    type Failure = E;
}

impl<E> StoredAs<true> for E {
    type Failure = PlainFailure;
}

/// The error inside a variant of a `#[derive(Failure)]` enum, such as `#[failure(transient)] Http(HttpFailure)`.
///
/// The derive calls `Wrapped(error).basis()` to learn whether the variant can rule out the step's effect: see
/// [`Basis`]. Method resolution tries the inherent method before [`Foreign`].
#[derive(Debug)]
pub struct Wrapped<'a, E: ?Sized>(pub &'a E);

impl<E: Failure> Wrapped<'_, E> {
    /// Returns the variant's basis. If the inner failure rules out the effect, as a request that was not sent does, the
    /// variant does too.
    pub fn basis(self) -> Basis {
        let leaves_doubt = self.0.class() == Class::Unknown || self.0.__basis() == Basis::Converted;
        if leaves_doubt { Basis::Converted } else { Basis::Inherited }
    }
}

/// The fallback for an inner error that is not a [`Failure`].
pub trait Foreign: Sized {
    /// Returns the variant's basis.
    fn basis(self) -> Basis {
        Basis::Converted
    }
}

impl<E: ?Sized> Foreign for Wrapped<'_, E> {}
