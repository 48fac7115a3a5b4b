//! Side reviews: those that do not stop their run, and have no entry that opens them.
//!
//! Decides their numbers. A number follows from the call and the topic, so whoever finds the same thing twice opens one review.

use crate::run::CallNumber;
use serde::{Deserialize, Serialize};

/// The number of the first side review. No journal has room for so many reviews of its own.
const FIRST: u32 = 1_000_000;

/// So many numbers belong to each call.
const TOPICS: u32 = 10;

/// How the other side's books differ from a journal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Discrepancy {
    /// The other side has the effect, and the journal says that it is undone or never took place.
    OnlyThere,
    /// The journal has the effect, and the other side has not.
    OnlyHere,
    /// Both have the effect, with different amounts; or the other side has it more than once.
    AmountDiffers,
}

impl Discrepancy {
    /// Its name, which is the code of its review.
    pub fn name(self) -> &'static str {
        match self {
            Discrepancy::OnlyThere => "only_there",
            Discrepancy::OnlyHere => "only_here",
            Discrepancy::AmountDiffers => "amount_differs",
        }
    }

    /// The number of its review.
    #[doc(hidden)]
    pub fn review(self, call: CallNumber) -> u32 {
        asking(call).saturating_add(self as u32 + 1)
    }
}

/// The number of the review that asks a person for the signal of this wait.
pub fn asking(call: CallNumber) -> u32 {
    call.0.saturating_mul(TOPICS).saturating_add(FIRST)
}

/// An unused number for the review about a discrepancy that has come back after its review was settled. Such numbers
/// are higher than those of any call.
pub fn recurrence_after(used: impl Iterator<Item = u32>) -> u32 {
    used.fold(1_000 * FIRST + 1, u32::max).saturating_add(TOPICS)
}

/// The wait that a review asks for, if it is such a review.
pub fn asked_by(review: u32) -> Option<CallNumber> {
    review.checked_sub(FIRST).filter(|place| place % TOPICS == 0).map(|place| CallNumber(place / TOPICS))
}

pub fn is_side(review: u32) -> bool {
    review >= FIRST
}

/// Whether the review is about a [`Discrepancy`]. It may stay open, and be opened, after its run has ended.
pub fn is_discrepancy(review: u32) -> bool {
    is_side(review) && asked_by(review).is_none()
}

/// How a store names the decision that has settled a side review.
pub const ANSWERED: &str = "answered";
pub const CORRECTED: &str = "corrected";
