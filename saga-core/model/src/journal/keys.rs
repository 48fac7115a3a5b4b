//! The idempotency key under which a step is sent, and the forms of that key.

use super::entry_fields::{By, Phase};
use super::state::{Run, StepState, StepStatus};
use crate::identity;
use crate::key::{CallId, FormSet, KeyForm, KeyTarget, UsedForms};
use crate::run::CallNumber;

impl Run {
    /// Returns the target of the step's current key, or `None` if that key is from another system.
    #[doc(hidden)]
    pub fn key_target(&self, call: CallNumber) -> Option<KeyTarget> {
        let first = KeyTarget::effect(self.id, call);
        self.step(call)?.key.as_ref().map_or(Some(first), |key| first.parse_own(key))
    }

    /// Returns the long key of a phase of a step, or an empty string for any other call. A check has the key of its step.
    #[doc(hidden)]
    pub fn key(&self, call: CallNumber, phase: Phase) -> String {
        let Some(step) = self.step(call) else { return String::new() };
        match (&step.key, phase) {
            (_, Phase::Undo) => KeyTarget::undo(self.id, call, step.key.as_deref()).long_key(&step.step),
            (Some(key), _) => key.clone(),
            (None, _) => KeyTarget::effect(self.id, call).long_key(&step.step),
        }
    }

    /// Returns the step's next key, if it may have one. No attempt may be in doubt, because
    /// the service cannot deduplicate across keys.
    pub(crate) fn renewed_key(&self, call: CallNumber) -> Option<String> {
        let step = self.step(call).filter(|step| step.status == StepStatus::Open && !step.may_have_an_effect())?;
        let current = self.key_target(call).unwrap_or(KeyTarget::effect(self.id, call));
        let renewals = self.renewals(current).checked_add(1)?;
        let next = match current.call {
            CallId::Number(_) => KeyTarget { renewals, ..current },
            CallId::Position(digest) => {
                KeyTarget { call: self.unused_position(identity::renewals(digest))?, ..current }
            }
        };
        Some(next.long_key(&step.step))
    }

    /// Returns the forms in which earlier attempts have used the key of this phase. A check has the key of its step.
    #[doc(hidden)]
    pub fn key_forms(&self, call: CallNumber, phase: Phase) -> UsedForms {
        let found = self.key_forms.binary_search_by_key(&(call, phase == Phase::Undo), |(key, _)| *key);
        found.map(|index| self.key_forms[index].1.clone()).unwrap_or_default()
    }

    /// Returns whether the step's last attempt was lost, and may have sent another form through another client.
    #[doc(hidden)]
    pub fn may_have_unrecorded_key_form(&self, call: CallNumber) -> bool {
        let is_lost =
            |step: &StepState| step.forward.lost > 0 && !matches!(step.status, StepStatus::Done { by: By::Reply, .. });
        if !self.step(call).is_some_and(is_lost) {
            return false;
        }
        let used = self.key_forms(call, Phase::Forward);
        // An earlier attempt may have only logged its key before it timed out.
        let only_read = UsedForms { read: FormSet::default().with(KeyForm::Long), ..UsedForms::default() };
        // A step with items keeps its recorded form, because the HTTP client cannot recognize a wrong one in their keys.
        used.answered() == only_read || used.has_gaps && !used.items
    }

    /// Adds the forms that an attempt has used. They are stored with the entry that ends the attempt.
    #[doc(hidden)]
    pub fn note_key_forms(&mut self, call: CallNumber, phase: Phase, used: &UsedForms) {
        let key = (call, phase == Phase::Undo);
        match self.key_forms.binary_search_by_key(&key, |(key, _)| *key) {
            Ok(index) => self.key_forms[index].1 = self.key_forms[index].1.union(used),
            Err(index) if !used.is_empty() => self.key_forms.insert(index, (key, UsedForms::default().union(used))),
            Err(_) => {}
        }
    }

    /// Takes over the key forms of `other`, an in-memory state of this run whose entries may not all be stored.
    #[doc(hidden)]
    pub fn keep_key_forms(&mut self, other: &Run) {
        for &((call, is_undo), ref used) in &other.key_forms {
            self.note_key_forms(call, if is_undo { Phase::Undo } else { Phase::Forward }, used);
        }
    }

    pub(super) fn renew_key(&mut self, call: CallNumber) -> Result<(), &'static str> {
        let key = self.renewed_key(call).ok_or("only a step without an effect can get a new key")?;
        let renewals = self.key_target(call).map_or(0, |replaced| self.renewals(replaced)) + 1;
        self.step_mut(call)?.key = Some(key);
        if let Some(CallId::Position(digest)) = self.key_target(call).map(|target| target.call) {
            self.rare().positions.insert(digest, (call, renewals));
        }
        if let Some((_, used)) = self.key_forms.iter_mut().find(|(known, _)| *known == (call, false)) {
            *used = used.answered();
        }
        Ok(())
    }
}
