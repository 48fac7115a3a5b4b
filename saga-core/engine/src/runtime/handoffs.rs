//! The commits in which a worker has started another run, or sent one a message.
//!
//! A restored run passes its lost period on in such a commit. A worker that has yet to read the recovery cannot do that,
//! so the other run would trust what it gets. The worker finds such commits here afterwards, and extends the period.

use saga_model::run::Timestamp;
use std::time::Duration;

/// One such commit, or several whose times overlap.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Handoff {
    /// The end of the latest lost period that the worker knew of when it decided.
    pub(crate) known_loss: Option<Timestamp>,
    /// A loss that is recorded at this time or later affects the committing run or schedule.
    pub(crate) exposed_since: Timestamp,
    pub(crate) committed: Timestamp,
}

/// A worker's recent handoffs, oldest first.
#[derive(Debug, Default)]
pub(super) struct Handoffs(Vec<Handoff>);

impl Handoffs {
    pub(super) fn push(&mut self, mut new: Handoff) {
        while let Some(last) = self.0.pop_if(|last| {
            last.known_loss == new.known_loss
                && new.exposed_since <= last.committed
                && last.exposed_since <= new.committed
        }) {
            new.exposed_since = new.exposed_since.min(last.exposed_since);
            new.committed = new.committed.max(last.committed);
        }
        self.0.push(new);
    }

    /// Returns the commit time of the latest handoff.
    pub(super) fn latest(&self) -> Option<Timestamp> {
        self.0.last().map(|last| last.committed)
    }

    /// Returns whether a handoff should have passed on the lost period that ends at `until`, but follows that period.
    pub(super) fn have_missed(&self, until: Timestamp) -> bool {
        self.0.iter().any(|old| old.known_loss < Some(until) && (old.exposed_since..old.committed).contains(&until))
    }

    /// Forgets the handoffs that were at least `age` old at the time `now`.
    pub(super) fn forget(&mut self, age: Duration, now: Timestamp) {
        self.0.retain(|old| old.committed.plus(age) > now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn missed(handoffs: &Handoffs) -> Vec<i64> {
        (0..10).filter(|until| handoffs.have_missed(Timestamp(*until))).collect()
    }

    #[test]
    fn merging_keeps_the_gaps_and_the_known_losses() {
        let mut handoffs = Handoffs::default();
        for (known_loss, exposed_since, committed) in [(None, 1, 2), (None, 4, 5), (None, 3, 6), (Some(7), 5, 9)] {
            let (exposed_since, committed) = (Timestamp(exposed_since), Timestamp(committed));
            handoffs.push(Handoff { known_loss: known_loss.map(Timestamp), exposed_since, committed });
        }
        assert_eq!((handoffs.0.len(), missed(&handoffs)), (3, vec![1, 3, 4, 5, 8]));
        handoffs.forget(Duration::from_micros(2), Timestamp(7));
        assert_eq!(missed(&handoffs), [3, 4, 5, 8]);
    }
}
