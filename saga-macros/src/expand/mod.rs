//! The last pass: generates code from the model. It finds no new errors in steps and sagas.

mod broken;
mod children;
mod continues;
mod conversions;
mod docs;
mod hooks;
mod input_uses;
mod inputs;
mod main;
mod notes;
mod outline;
mod own_connection;
mod part;
mod part_function;
mod saga;
mod state;
mod step;
mod step_calls;
mod step_function;
mod text;
mod wrapper;

pub(crate) use docs::{document_saga, document_step};
pub(crate) use main::expand as expand_main;
pub(crate) use part::expand as expand_part;
pub(crate) use text::option;

use crate::errors::Errors;
use crate::model::{SagaModel, StepModel};
use proc_macro2::TokenStream;

/// Expands a saga, even one with errors.
pub(crate) fn expand_saga(saga: &SagaModel, errors: &mut Errors) -> TokenStream {
    saga::expand(saga, errors).unwrap_or_else(|| broken::saga(saga, errors))
}

/// Expands a step. A step with errors is expanded as far as possible, so that its callers get no follow-up errors.
pub(crate) fn expand_step(step: &StepModel, errors: &mut Errors) -> TokenStream {
    step::expand(step).unwrap_or_else(|| broken::step(step, errors))
}
