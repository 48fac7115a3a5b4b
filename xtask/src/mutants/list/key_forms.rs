//! Mutants of the record of how a call has used its key.

use super::Mutant;

pub(super) const MUTANTS: &[Mutant] = &[
    Mutant {
        name: "retry_changes_key_form",
        saga: "reformatted",
        breaks: "a retry gets another form of its key than the service has seen",
        file: "saga-core/engine/src/key_forms/mod.rs",
        right: "= earlier.choose(requested, *taken);",
        wrong: "= if MUTANT { requested } else { earlier.choose(requested, *taken) };",
    },
    Mutant {
        name: "undo_changes_key_form",
        saga: "returned",
        breaks: "an undo names its effect by a form of the key that the step has not used",
        file: "saga-core/engine/src/key_forms/mod.rs",
        right: "if self.may_lack_step_forms &&",
        wrong: "if (MUTANT || self.may_lack_step_forms) &&",
    },
    Mutant {
        name: "unsent_key_form_unnoticed",
        saga: "logged",
        breaks: "an undo is sent with a form of the key that the service has never seen",
        file: "saga-core/engine/src/key_forms/mod.rs",
        right: "!self.sent_earlier.contradicts(sent)",
        wrong: "MUTANT || !self.sent_earlier.contradicts(sent)",
    },
    Mutant {
        name: "conflict_taken_for_unrelated",
        saga: "queue",
        breaks: "a 409 after an unanswered request does not show that the request is in progress",
        file: "saga-core/engine/src/key_forms/mod.rs",
        right: "if self.has_unanswered_request {",
        wrong: "if self.has_unanswered_request && !MUTANT {",
    },
    Mutant {
        name: "first_write_not_stored",
        saga: "onboarding",
        breaks: "the retry of a lost attempt does not know which write has used the key",
        file: "saga-core/engine/src/key_forms/mod.rs",
        right: "may_be_skipped && self",
        wrong: "may_be_skipped && !MUTANT && self",
    },
];
