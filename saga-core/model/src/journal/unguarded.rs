//! Finds what a run may have done on a restored store before its worker knew of the loss.

use super::entry_fields::{End, Phase};
use super::state::Run;
use crate::recovery::Recovery;
use crate::run::{CallNumber, Timestamp};

impl Run {
    /// Returns whether the run has changed since the start of the lost period, and has yet to check those changes.
    #[doc(hidden)]
    pub fn has_unchecked_changes(&self, recovery: &Recovery) -> bool {
        recovery.lost.may_have_continued(self.started, self.updated)
            && self.unrecorded_loss(recovery).is_some()
            && self.waits_for_parent().is_none()
    }

    /// Returns the steps and undos that were sent after this time, and when.
    pub(super) fn requests_after(&self, since: Timestamp) -> impl Iterator<Item = (CallNumber, Phase, Timestamp)> {
        let requests = self.steps().filter(|(_, step)| step.forward.started > 0).flat_map(|(call, step)| {
            let sent = self.last_retry(call).unwrap_or(step.intended);
            [(call, Phase::Forward, sent)].into_iter().chain(self.undo_began(call).map(|at| (call, Phase::Undo, at)))
        });
        requests.filter(move |(.., sent)| *sent > since)
    }

    /// Returns whether the run may have done something in that time that it may never review. `decide::recovery` covers
    /// the rest.
    #[doc(hidden)]
    pub fn has_escaped(&self, recovery: &Recovery) -> bool {
        let (lost, is_unrecorded) = (recovery.lost, self.unrecorded_loss(recovery).is_some());
        let recorded = self.last_catch_up().filter(|state| state.lost.until == lost.until);
        if self.has_unreviewed_claim(recovery) {
            return true;
        }
        if !is_unrecorded && recorded.is_none() {
            return false;
        }
        // A held child has completed. Its release changes nothing, and its recall does not revisit its path.
        let was_held = self.index.hold_time.is_some_and(|(sequence, time)| {
            time > lost.since && recorded.is_none_or(|state| sequence <= state.unguarded_entries)
        });
        let was_released = self.held.is_some() && self.cause.is_none();
        // The review of the requests is the first of a recovery, but it needs a run that continues.
        let is_stopped = self.paused().is_some()
            || self.open_review().is_some()
            || matches!(self.ended(), Some(End::Abandoned { .. }));
        let has_unreviewed_requests = match recorded {
            Some(state) => {
                !state.is_over && self.reviews.len() == state.earlier_reviews && !state.unguarded_requests.is_empty()
            }
            None => self.requests_after(lost.since).next().is_some(),
        };
        was_held
            || is_stopped && has_unreviewed_requests
            || is_unrecorded && self.ended().is_some() && !was_released && self.updated > lost.since
    }

    /// Even a run that is new or has caught up must not trust a claim, because a missing run may have had it.
    fn has_unreviewed_claim(&self, recovery: &Recovery) -> bool {
        let mut claims = self.rare.iter().flat_map(|rare| &rare.unreviewed_claims);
        claims.any(|time| *time > recovery.lost.since && recovery.was_unfinished_at(*time))
            && !recovery.trusted_sagas.contains(&self.saga)
    }
}
