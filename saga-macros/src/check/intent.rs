//! Checks that `provisional`, `once` and `keeps` fit the other declarations of their step or saga.

use crate::errors::Errors;
use crate::messages;
use crate::model::{SagaModel, StepModel};

pub(super) fn check_saga(saga: &SagaModel, errors: &mut Errors) {
    for keep in saga.settings.keeps("keeps").into_iter().flatten() {
        if let Some(condition) = keep.conditions.iter().find(|condition| **condition == keep.step) {
            errors.at(condition, messages::kept_if_itself(&keep.step));
        }
    }
}

pub(super) fn check_step(step: &StepModel, errors: &mut Errors) {
    // An invalid step may only seem to lack a property.
    if !errors.is_empty() {
        return;
    }
    if let Some(at) = step.settings.get("provisional")
        && !step.settings.has("compensable")
    {
        errors.at(at, messages::PROVISIONAL_WITHOUT_UNDO);
    }
    if let Some(at) = step.settings.get("once")
        && step.settings.has("read_only")
    {
        errors.at(at, messages::ONCE_READ_ONLY);
    }
    if let Some(at) = step.settings.get("limit_key")
        && !step.settings.has("limit")
    {
        errors.at(at, messages::KEY_WITHOUT_LIMIT);
    }
    let once = step.settings.named("once").map(|key| (&key.value, messages::ONCE_KEY_VARIES));
    let limit = step.settings.expression("limit_key").map(|key| (key, messages::LIMIT_KEY_VARIES));
    for (key, message) in once.into_iter().chain(limit) {
        // The errors for a body suggest replacements such as the journaled time, which would still give each run its
        // own key. So discard those errors, and report one about the key.
        let mut found = Errors::default();
        super::forbidden::check(&step.item.signature, &syn::parse_quote!({ #key }), &mut found);
        if !found.is_empty() {
            errors.at(key, message);
        }
    }
}
