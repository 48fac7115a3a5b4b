//! Checks that the variants of a saga's state type have distinct names.

use crate::errors::Errors;
use crate::messages;
use crate::model::{SagaModel, Variants};

pub(super) fn check(saga: &SagaModel, errors: &mut Errors) {
    let Some(state) = saga.state_type() else { return };
    let variants = Variants::of(&saga.graph);
    for (index, variant) in variants.all.iter().enumerate() {
        if variants.is_name_taken(index) {
            errors.at(&saga.graph.nodes[variant.nodes[0]].at, messages::variant_taken(state, &variant.name));
        }
    }
}
