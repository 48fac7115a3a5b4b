//! The last pass: from what the user meant to code. Decides the shape of the expansion; reports nothing.

mod broken;
mod continues;
mod hooks;
mod inputs;
mod main;
mod notes;
mod outline;
mod part;
mod saga;
mod step;
mod text;

pub(crate) use main::expand as expand_main;
pub(crate) use part::expand as expand_part;

use crate::errors::Errors;
use crate::model::{SagaModel, StepModel};
use proc_macro2::TokenStream;

/// The code of a saga.
pub(crate) fn expand_saga(saga: &SagaModel, errors: &mut Errors) -> TokenStream {
    saga::expand(saga, errors).unwrap_or_else(|| broken::saga(saga, errors))
}

/// The code of a step. Also for one with mistakes, as far as it can be understood: its users must not fail because of it.
pub(crate) fn expand_step(step: &StepModel, errors: &mut Errors) -> TokenStream {
    step::expand(step).unwrap_or_else(|| broken::step(step, errors))
}
