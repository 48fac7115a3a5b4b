//! Former names of [`ReviewKind`] and [`Settlement`], until the stores and the operator use those.
#![allow(missing_docs, reason = "to be removed")]

use super::{ReviewKind, Settlement};
use crate::run::CallNumber;

pub const CORRECTED: &str = Settlement::Corrected.name();

pub fn recurrence_after(used: impl Iterator<Item = u32>) -> u32 {
    ReviewKind::number_for_recurrence(used)
}

pub fn asked_by(review: u32) -> Option<CallNumber> {
    ReviewKind::of(review).wait()
}

pub fn is_side(review: u32) -> bool {
    ReviewKind::of(review).is_non_blocking()
}

pub fn is_discrepancy(review: u32) -> bool {
    ReviewKind::of(review).is_discrepancy()
}
