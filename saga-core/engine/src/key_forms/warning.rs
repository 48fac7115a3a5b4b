//! Warns if an attempt may use its key in another form than the service has seen.

use saga_model::journal::{Phase, Run};
use saga_model::key::{FormSet, KeyForm, UsedForms};
use saga_model::run::{CallNumber, RunId};

#[derive(Debug)]
pub(super) struct FormWarning {
    run: RunId,
    call: CallNumber,
    /// The forms of the step's key that are safe to ask for. `None` if any is, because a wrong one is caught.
    step: Option<FormSet>,
    /// The same for the undo's key.
    undo: Option<FormSet>,
}

impl FormWarning {
    pub(super) fn new(run: &Run, call: CallNumber, phase: Phase) -> FormWarning {
        let (step, undo) = (run.key_forms(call, Phase::Forward), run.key_forms(call, Phase::Undo));
        let is_undo_in_doubt = phase == Phase::Undo && run.unanswered().any(|attempt| attempt == (call, phase));
        FormWarning {
            run: run.id,
            call,
            // A key from another system has only one form.
            step: safe_forms(&step, run.may_have_unrecorded_key_form(call)).filter(|_| run.key_target(call).is_some()),
            undo: safe_forms(&undo, false).filter(|_| is_undo_in_doubt),
        }
    }

    pub(super) fn applies_to(&self, is_undo: bool, requested: KeyForm) -> bool {
        let safe = if is_undo { self.undo } else { self.step };
        safe.is_some_and(|forms| !forms.contains(requested))
    }

    pub(super) fn log(self) {
        warn!(
            run = %self.run, call = self.call.0,
            "this attempt may use another form of the key than the service has seen: if so, look for a repeated or \
             remaining effect there. Use one form throughout a step, its check and its undo"
        );
    }
}

/// A wrong form is replaced if only one was used, and withheld if the HTTP client has seen which was sent.
fn safe_forms(used: &UsedForms, is_partial: bool) -> Option<FormSet> {
    if (is_partial || !used.all().is_single()) && used.sent == FormSet::default() {
        return Some(used.header);
    }
    // A lost attempt may have used more forms than it has stored.
    used.has_gaps.then(|| used.all())
}
