//! What the journal shows about undos and checks that keep failing.

use super::entry_fields::Phase;
use super::state::{Postponements, Run};
use crate::run::{CallNumber, Timestamp};
use std::time::Duration;

impl Run {
    /// Returns how often the remote service has postponed an undo or a check, and the sum of the delays that are over.
    pub(crate) fn postponements(&self, call: CallNumber, phase: Phase) -> (u32, Duration) {
        let mut all = self.rare.iter().flat_map(|rare| &rare.postponements);
        let own = all.find(|known| (known.call, known.phase) == (call, phase));
        own.map_or((0, Duration::ZERO), |own| (own.count, own.waited))
    }

    pub(super) fn note_postponement(&mut self, call: CallNumber, phase: Phase, delay: Duration) {
        if phase == Phase::Forward {
            return;
        }
        let all = &mut self.rare().postponements;
        match all.iter_mut().find(|known| (known.call, known.phase) == (call, phase)) {
            Some(own) => {
                (own.count, own.waited, own.latest) = (own.count + 1, own.waited.saturating_add(own.latest), delay);
            }
            None => all.push(Postponements { call, phase, count: 1, waited: Duration::ZERO, latest: delay }),
        }
    }

    pub(super) fn forget_postponements(&mut self, call: CallNumber) {
        if let Some(rare) = &mut self.rare {
            rare.postponements.retain(|known| known.call != call);
        }
    }

    /// Returns whether a review has warned that a key of this call may be forgotten.
    pub(crate) fn has_key_warning(&self, call: CallNumber) -> bool {
        self.rare.as_ref().is_some_and(|rare| rare.key_warnings.contains_key(&call))
    }

    pub(super) fn note_key_warning(&mut self, call: CallNumber) {
        let rare = self.rare();
        rare.key_warnings.insert(call, rare.undos.iter().filter(|(undone, _)| *undone == call).count());
    }

    /// Returns the start of the first undo attempt that may have taken effect, and that no review has warned about.
    pub(crate) fn undo_in_doubt_since(&self, call: CallNumber) -> Option<Timestamp> {
        let rare = self.rare.as_ref()?;
        let mut attempts = rare.undos.iter().filter(|(undone, _)| *undone == call);
        attempts.nth(rare.key_warnings.get(&call).copied().unwrap_or(0)).map(|(_, at)| *at)
    }
}
