//! Finds what a run may have done on a restored store before its worker knew of the loss.
//!
//! A run that continues reviews that work itself: see `decide::recovery`. The operator's tools list the other runs.

use super::CatchUp;
use crate::journal::entries::{End, Phase};
use crate::journal::state::Run;
use crate::recovery::{LostPeriod, Recovery};
use crate::run::{CallNumber, Timestamp};

impl Run {
    /// Returns whether the run may have done unguarded work that no review of its own will cover, so that it has to be
    /// listed for an operator.
    #[doc(hidden)]
    pub fn has_unreviewed_work(&self, recovery: &Recovery) -> bool {
        if self.has_unreviewed_claim(recovery) {
            return true;
        }
        let lost = recovery.lost;
        let is_unrecorded = self.unrecorded_loss(recovery).is_some();
        let recorded = self.latest_recovery().filter(|state| state.lost.until == lost.until);
        let is_affected = is_unrecorded || recorded.is_some();
        if !is_affected {
            return false;
        }
        self.was_held_unguarded(lost, recorded)
            || self.is_stopped_with_unreviewed_requests(lost, recorded)
            || (is_unrecorded && self.has_ended_unguarded(lost))
    }

    /// A lost run paid invoice 7, and the restored store has neither that run nor its claim. Another run then takes the
    /// claim without a review, and pays again. That can be any run, even one that is new or has caught up.
    fn has_unreviewed_claim(&self, recovery: &Recovery) -> bool {
        if recovery.trusted_sagas.contains(&self.saga) {
            return false;
        }
        let is_in_question = |time: Timestamp| time > recovery.lost.since && recovery.was_unfinished_at(time);
        let mut records = self.optional().calls.iter();
        records.any(|(call, record)| {
            record.unreviewed_claim.is_some_and(is_in_question) && self.is_sent_by_this_execution(call)
        })
    }

    /// A child completes on the restored store, and waits for its parent. Its path is never reviewed: its release
    /// changes nothing, and its recall only undoes what its journal shows.
    fn was_held_unguarded(&self, lost: LostPeriod, recorded: Option<&CatchUp>) -> bool {
        let Some(hold) = self.index.hold_time else { return false };
        let precedes_the_recovery = recorded.is_none_or(|state| hold.sequence <= state.unguarded_entries);
        hold.time > lost.since && precedes_the_recovery
    }

    /// A run sends a charge on the restored store, and is then paused, abandoned or stopped by another review. The
    /// review of such requests is the first of a recovery, but only a run that continues opens it.
    fn is_stopped_with_unreviewed_requests(&self, lost: LostPeriod, recorded: Option<&CatchUp>) -> bool {
        let is_abandoned = matches!(self.ended(), Some(End::Abandoned { .. }));
        let is_stopped = self.paused().is_some() || self.open_review().is_some() || is_abandoned;
        if !is_stopped {
            return false;
        }
        match recorded {
            Some(state) => {
                let has_opened_a_review = self.reviews.len() != state.earlier_reviews;
                !state.is_over && !has_opened_a_review && !state.unguarded_requests.is_empty()
            }
            None => self.requests_after(lost.since).next().is_some(),
        }
    }

    /// A run ends on the restored store, and so never starts its recovery. A held child that ended by its release is
    /// the exception: it did its work before it was held, which [`Run::was_held_unguarded`] covers.
    fn has_ended_unguarded(&self, lost: LostPeriod) -> bool {
        let was_released = self.held.is_some() && self.cause.is_none();
        self.ended().is_some() && !was_released && self.updated > lost.since
    }

    /// Returns whether the run has changed since the start of the lost period, and has yet to check those changes.
    #[doc(hidden)]
    pub fn has_unchecked_changes(&self, recovery: &Recovery) -> bool {
        recovery.lost.may_have_continued(self.started, self.updated)
            && self.unrecorded_loss(recovery).is_some()
            && self.waits_for_parent().is_none()
    }

    /// Returns the steps and undos that were sent after this time, and when.
    pub(in crate::journal) fn requests_after(
        &self,
        since: Timestamp,
    ) -> impl Iterator<Item = (CallNumber, Phase, Timestamp)> {
        let sent_steps = self.steps().filter(|(_, step)| step.forward.started > 0);
        let requests = sent_steps.flat_map(|(call, step)| {
            let forward = (call, Phase::Forward, self.last_sent(call, step));
            let undo = self.undo_began(call).map(|began| (call, Phase::Undo, began));
            std::iter::once(forward).chain(undo)
        });
        requests.filter(move |(.., sent)| *sent > since)
    }
}
