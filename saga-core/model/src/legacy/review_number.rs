//! The kind of a review, encoded in its number.
//!
//! | number | review |
//! | --- | --- |
//! | 0 | quarantine |
//! | 1 to 999,999 | blocking, in the order of the journal |
//! | 1,000,000 + 10 × call | asks a person for the signal that call number `call` is waiting for |
//! | the same + 1, 2 or 3 | a discrepancy in step `call` |
//! | 1,000,004 + 10 × item | the signal with the inbox number `item` is unreadable |
//! | 1,000,000,001 | `name_reused`, a discrepancy that only release 0.1.3 opens |
//! | 1,000,000,011, 1,000,000,021 and so on | a discrepancy that recurred after its review was settled, or a changed `once` key |
//! | from 2,000,000,000 | no review: these numbers tell apart the notices about calls that keep failing |
//!
//! For a discrepancy, + 1 means that only the remote service has the effect, + 2 that only the journal has it, and + 3
//! that the amounts differ.
//!
//! The number follows from the call and the topic, so finding the same problem twice opens only one review.

use crate::journal::{Discrepancy, QUARANTINE_REVIEW, ReviewKind};
use crate::run::CallNumber;

/// No journal is long enough for this many blocking reviews.
const FIRST_NON_BLOCKING: u32 = 1_000_000;

const NUMBERS_PER_CALL: u32 = 10;

/// The base for recurrences: above the review numbers of any call, and ending in 1 so that it parses as a discrepancy.
const RECURRENCE_BASE: u32 = 1_000 * FIRST_NON_BLOCKING + 1;

/// No run has enough recurrences to reach this number. The 100 million that follow still fit into an `i32`.
const FIRST_WITHOUT_REVIEW: u32 = 2_000_000_000;

impl ReviewKind {
    /// Returns the kind of the review with this number.
    pub fn of(number: u32) -> ReviewKind {
        match number.checked_sub(FIRST_NON_BLOCKING) {
            None if number == QUARANTINE_REVIEW => ReviewKind::Quarantine,
            None => ReviewKind::Blocking,
            Some(offset) if offset % NUMBERS_PER_CALL == 0 => ReviewKind::Signal(CallNumber(offset / NUMBERS_PER_CALL)),
            Some(_) => ReviewKind::Discrepancy,
        }
    }

    /// Returns the number of the review that asks a person for the signal of this wait.
    pub fn number_for_signal(wait: CallNumber) -> u32 {
        wait.0.saturating_mul(NUMBERS_PER_CALL).saturating_add(FIRST_NON_BLOCKING)
    }

    /// Returns the number of the review about the unreadable signal with this inbox number.
    ///
    /// Released stores tell a non-blocking review only by its number, and silently drop a second one with that number.
    /// Operators and older workers assign the numbers of recurrences concurrently, so those are not safe to share.
    pub(crate) fn number_for_unreadable(item: u64) -> u32 {
        // The numbers wrap around, to stay below those of recurrences.
        let item = item % u64::from((RECURRENCE_BASE - FIRST_NON_BLOCKING) / NUMBERS_PER_CALL);
        FIRST_NON_BLOCKING + item as u32 * NUMBERS_PER_CALL + 4
    }

    /// Returns the number of the review about the changed key of a step. `index` counts the saga's `once` steps from 0.
    pub(crate) fn number_for_changed_key(index: u32) -> u32 {
        index.saturating_add(1).saturating_mul(NUMBERS_PER_CALL).saturating_add(RECURRENCE_BASE)
    }

    /// Returns a number that no review has, for a notice about the incident with this ID.
    ///
    /// Released notifiers drop a notice as a duplicate if they have seen its run and review number. With a constant
    /// here, they would hear of a run's failing step, but not of its failing undo.
    #[doc(hidden)]
    pub fn number_without_review(incident: &str) -> u32 {
        let hash = incident.bytes().fold(0_u32, |hash, byte| hash.wrapping_mul(31).wrapping_add(byte.into()));
        FIRST_WITHOUT_REVIEW + hash % 100_000_000
    }

    /// Returns a number for the review of a recurring discrepancy. `used` are the run's earlier discrepancy reviews.
    pub fn number_for_recurrence(used: impl Iterator<Item = u32>) -> u32 {
        used.fold(RECURRENCE_BASE, u32::max).saturating_add(NUMBERS_PER_CALL)
    }
}

impl Discrepancy {
    /// Returns the number of the first review about this discrepancy of a step.
    #[doc(hidden)]
    pub fn review(self, call: CallNumber) -> u32 {
        ReviewKind::number_for_signal(call).saturating_add(match self {
            Discrepancy::OnlyThere => 1,
            Discrepancy::OnlyHere => 2,
            Discrepancy::AmountDiffers => 3,
        })
    }
}
