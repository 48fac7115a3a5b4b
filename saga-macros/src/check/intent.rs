//! Checks that `provisional` and `once` fit the other declarations of their step.

use crate::errors::Errors;
use crate::messages;
use crate::model::StepModel;

pub(super) fn check_step(step: &StepModel, errors: &mut Errors) {
    // An invalid step may only seem to lack a property.
    if !errors.is_empty() {
        return;
    }
    if let Some(at) = step.settings.get("provisional").filter(|_| !step.settings.has("compensable")) {
        errors.at(at, messages::PROVISIONAL_WITHOUT_UNDO);
    }
    if let Some(at) = step.settings.get("once").filter(|_| step.settings.has("read_only")) {
        errors.at(at, messages::ONCE_READ_ONLY);
    }
    if let Some((_, key, _)) = step.settings.named("once") {
        // The remedies for a body, such as the journaled time, would still give each run its own key.
        let mut found = Errors::default();
        super::forbidden::check(&step.item.signature, &syn::parse_quote!({ #key }), &mut found);
        if !found.is_empty() {
            errors.at(key, messages::ONCE_KEY_VARIES);
        }
    }
}
