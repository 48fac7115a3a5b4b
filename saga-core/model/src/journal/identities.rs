//! The identities that a run has given to its calls.

use super::entry::Entry;
use super::state::{CallState, Run, ValueKind};
use crate::key::{CallId, KeyTarget};
use crate::run::CallNumber;
use uuid::Uuid;

impl Run {
    /// Returns the number of the call that a key names, if the journal has that call.
    #[doc(hidden)]
    pub fn call_number(&self, call: CallId) -> Option<CallNumber> {
        match call {
            CallId::Number(number) => ((number.0 as usize) < self.calls.len()).then_some(number),
            CallId::Position(digest) => self.rare.as_ref()?.positions.get(&digest).map(|(call, _)| *call),
        }
    }

    /// Returns how often the step's key had been renewed when this request was sent.
    #[doc(hidden)]
    pub fn renewals(&self, request: KeyTarget) -> u8 {
        let CallId::Position(digest) = request.call else { return request.renewals };
        self.rare.as_ref().and_then(|rare| rare.positions.get(&digest)).map_or(0, |(_, renewals)| *renewals)
    }

    /// Returns the first of these digests that no key of the run has.
    pub(crate) fn unused_position(&self, digests: impl Iterator<Item = u128>) -> Option<CallId> {
        digests.map(CallId::position).find(|call| self.call_number(*call).is_none())
    }

    /// Returns whether this is the ID of a child or a detached run, or a result of `new_uuid`.
    pub(crate) fn has_issued(&self, id: Uuid) -> bool {
        self.rare.as_ref().is_some_and(|rare| rare.issued.contains(&id))
    }

    /// Indexes the identity in an entry that was just folded.
    pub(super) fn index_identity(&mut self, entry: &Entry) {
        match entry {
            Entry::StepIntended { child: Some(run), .. } | Entry::Detached { run, .. } => {
                self.rare().issued.insert(run.0);
            }
            Entry::StepIntended { call, key: Some(_), .. }
                if let Some(CallId::Position(digest)) = self.key_target(*call).map(|target| target.call) =>
            {
                self.rare().positions.insert(digest, (*call, 0));
            }
            Entry::ValueDrawn { .. }
                if let Some(CallState::Value(drawn)) = self.calls.last()
                    && drawn.kind() == ValueKind::Uuid
                    && let Ok(id) = drawn.value.read() =>
            {
                self.rare().issued.insert(id);
            }
            _ => {}
        }
    }
}
