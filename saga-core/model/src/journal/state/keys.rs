//! The idempotency key under which a step is sent, the forms of that key, and the other identities of a run's calls.

use super::{Run, StepStatus};
use crate::identity;
use crate::journal::entries::{By, Phase};
use crate::key::{CallId, FormSet, KeyForm, KeyTarget, UsedForms};
use crate::run::CallNumber;
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// The identities that a run has given out, and must not give out again.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct Identities {
    /// The keys that name their call by its position in a branch, by the digest of that position.
    pub(crate) positions: BTreeMap<u64, PositionalKey>,
    /// See [`Run::has_issued`].
    pub(crate) issued: BTreeSet<Uuid>,
}

/// The facts that a key with a position does not show.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct PositionalKey {
    pub(crate) call: CallNumber,
    /// The number of the call's earlier keys.
    pub(crate) renewals: u8,
}

impl Run {
    /// Returns the target of the step's current key, or `None` if that key is from another system.
    #[doc(hidden)]
    pub fn key_target(&self, call: CallNumber) -> Option<KeyTarget> {
        let first = KeyTarget::effect(self.id, call);
        match &self.step(call)?.key {
            Some(key) => first.parse_own(key),
            None => Some(first),
        }
    }

    /// Returns the long key of a phase of a step, or an empty string for any other call. A check has the key of its
    /// step.
    #[doc(hidden)]
    pub fn key(&self, call: CallNumber, phase: Phase) -> String {
        let Some(step) = self.step(call) else { return String::new() };
        match (&step.key, phase) {
            (_, Phase::Undo) => KeyTarget::undo(self.id, call, step.key.as_deref()).long_key(&step.step),
            (Some(key), _) => key.clone(),
            (None, _) => KeyTarget::effect(self.id, call).long_key(&step.step),
        }
    }

    /// Returns the step's next key, if it may have one. No attempt may be in doubt, because the service cannot
    /// deduplicate across keys.
    pub(crate) fn renewed_key(&self, call: CallNumber) -> Option<String> {
        let step = self.step(call)?;
        if step.status != StepStatus::Open || step.may_have_an_effect() {
            return None;
        }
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
        match self.key_forms.binary_search_by_key(&(call, phase == Phase::Undo), |(owner, _)| *owner) {
            Ok(position) => self.key_forms[position].1.clone(),
            Err(_) => UsedForms::default(),
        }
    }

    /// Returns whether the step's last attempt was lost, and may have sent another form through another client.
    #[doc(hidden)]
    pub fn may_have_unrecorded_key_form(&self, call: CallNumber) -> bool {
        let Some(step) = self.step(call) else { return false };
        let has_replied = matches!(step.status, StepStatus::Done { by: By::Reply, .. });
        if step.forward.lost == 0 || has_replied {
            return false;
        }
        let used = self.key_forms(call, Phase::Forward);
        // An earlier attempt may have only logged its key before it timed out.
        let only_read = UsedForms { read: FormSet::default().with(KeyForm::Long), ..UsedForms::default() };
        // A step with items keeps its recorded form, because the HTTP client cannot recognize a wrong one in their
        // keys.
        used.answered() == only_read || (used.has_gaps && !used.items)
    }

    /// Returns the number of the call that a key names, if the journal has that call.
    #[doc(hidden)]
    pub fn call_number(&self, call: CallId) -> Option<CallNumber> {
        match call {
            CallId::Number(number) if (number.0 as usize) < self.calls.len() => Some(number),
            CallId::Number(_) => None,
            CallId::Position(digest) => self.optional().identities.positions.get(&digest).map(|key| key.call),
        }
    }

    /// Returns how often the step's key had been renewed when this request was sent.
    #[doc(hidden)]
    pub fn renewals(&self, request: KeyTarget) -> u8 {
        let CallId::Position(digest) = request.call else { return request.renewals };
        self.optional().identities.positions.get(&digest).map_or(0, |key| key.renewals)
    }

    /// Returns the first of these digests that no key of the run has.
    pub(crate) fn unused_position(&self, digests: impl Iterator<Item = u128>) -> Option<CallId> {
        digests.map(CallId::position).find(|call| self.call_number(*call).is_none())
    }

    /// Returns whether this is the ID of a child or a detached run, or a result of `new_uuid`.
    pub(crate) fn has_issued(&self, id: Uuid) -> bool {
        self.optional().identities.issued.contains(&id)
    }
}
