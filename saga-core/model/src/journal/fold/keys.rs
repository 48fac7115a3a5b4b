//! Folds new idempotency keys, and tracks the forms of keys and the identities that a run has given out.

use super::Rejection;
use crate::journal::entries::{Entry, Phase};
use crate::journal::state::{CallState, PositionalKey, Run, ValueKind};
use crate::key::{CallId, UsedForms};
use crate::run::CallNumber;

impl Run {
    pub(super) fn renew_key(&mut self, call: CallNumber) -> Result<(), Rejection> {
        let key = self.renewed_key(call).ok_or("only a step without an effect can get a new key")?;
        let earlier_renewals = self.key_target(call).map_or(0, |replaced| self.renewals(replaced));
        self.step_mut(call)?.key = Some(key);
        self.index_position(call, earlier_renewals + 1);
        if let Some((_, used)) = self.key_forms.iter_mut().find(|(owner, _)| *owner == (call, false)) {
            *used = used.answered();
        }
        Ok(())
    }

    /// Indexes the identity in an entry that was just folded.
    pub(super) fn track_identities(&mut self, entry: &Entry) {
        match entry {
            Entry::StepIntended { child: Some(run), .. } | Entry::Detached { run, .. } => {
                self.optional_mut().identities.issued.insert(run.0);
            }
            Entry::StepIntended { call, key: Some(_), .. } => self.index_position(*call, 0),
            Entry::ValueDrawn { .. } => self.index_drawn_uuid(),
            _ => {}
        }
    }

    /// Indexes the result of the latest call, if that is a call of `new_uuid`.
    fn index_drawn_uuid(&mut self) {
        if let Some(CallState::Value(drawn)) = self.calls.last()
            && drawn.kind() == ValueKind::Uuid
            && let Ok(id) = drawn.value.read()
        {
            self.optional_mut().identities.issued.insert(id);
        }
    }

    /// Indexes the step's current key, if that has a position instead of the call number.
    fn index_position(&mut self, call: CallNumber, renewals: u8) {
        if let Some(target) = self.key_target(call)
            && let CallId::Position(digest) = target.call
        {
            self.optional_mut().identities.positions.insert(digest, PositionalKey { call, renewals });
        }
    }

    /// Adds the forms that an attempt has used. They are stored with the entry that ends the attempt.
    #[doc(hidden)]
    pub fn note_key_forms(&mut self, call: CallNumber, phase: Phase, used: &UsedForms) {
        let owner = (call, phase == Phase::Undo);
        match self.key_forms.binary_search_by_key(&owner, |(known, _)| *known) {
            Ok(position) => self.key_forms[position].1 = self.key_forms[position].1.union(used),
            Err(_) if used.is_empty() => {}
            Err(position) => self.key_forms.insert(position, (owner, UsedForms::default().union(used))),
        }
    }

    /// Takes over the key forms of `other`, an in-memory state of this run whose entries may not all be stored.
    #[doc(hidden)]
    pub fn keep_key_forms(&mut self, other: &Run) {
        for &((call, is_undo), ref used) in &other.key_forms {
            self.note_key_forms(call, if is_undo { Phase::Undo } else { Phase::Forward }, used);
        }
    }
}
