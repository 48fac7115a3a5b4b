//! The identities that a run has given to its calls.

use super::entry::Entry;
use super::state::Run;
use crate::key::CallId;
use crate::run::CallNumber;

impl Run {
    /// Returns the number of the call that a key names, if the journal has that call.
    #[doc(hidden)]
    pub fn call_number(&self, call: CallId) -> Option<CallNumber> {
        match call {
            CallId::Number(number) => ((number.0 as usize) < self.calls.len()).then_some(number),
            CallId::Position(digest) => self.rare.as_ref()?.positions.get(&digest).copied(),
        }
    }

    /// Indexes the identity in an entry that was just folded.
    pub(super) fn index_identity(&mut self, entry: &Entry) {
        if let Entry::StepIntended { call, key: Some(_), .. } = entry
            && let Some(CallId::Position(digest)) = self.key_target(*call).map(|target| target.call)
        {
            self.rare().positions.insert(digest, *call);
        }
    }
}
