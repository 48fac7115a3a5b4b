//! The state that many runs never need. It is boxed to keep [`Run`] small.

use super::call_records::CallRecords;
use super::family::Inherited;
use super::keys::Identities;
use super::length::LimitState;
use super::recovery::RecoveryState;
use super::rewinds::Rewinds;
use super::{Pause, Run};
use crate::journal::entries::{Amount, LargePayloads};
use crate::run::{CallNumber, Timestamp};
use crate::sorted::Sorted;
use std::collections::BTreeSet;
use std::sync::LazyLock;

/// The state of failures and of optional features. A run whose steps simply succeed has none of it.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct OptionalState {
    // Single calls.
    /// The private record of each call that needs one.
    pub(crate) calls: CallRecords,
    /// The calls that have failed, and that the run is still retrying.
    pub(crate) retried_calls: Sorted<CallNumber>,
    /// The calls whose `once` claim has to be taken or released.
    pub(crate) pending_claims: BTreeSet<CallNumber>,
    /// The amounts of the effects, sorted by call. They are not in the records, because every step of a long run can
    /// have an amount, and a record is several times as large.
    pub(crate) amounts: Vec<(CallNumber, Amount)>,
    pub(crate) identities: Identities,
    pub(crate) rewinds: Rewinds,

    // The run as a whole.
    pub(crate) inherited: Inherited,
    /// All pauses that have reached the run, including those that have ended.
    pub(crate) pauses: Vec<Pause>,
    /// The search for a worker that can read the run, while one is under way.
    pub(crate) handover: Option<Handover>,
    pub(crate) recovery: RecoveryState,
    /// The time at which the latest blocking review was opened.
    pub(crate) review_opened: Option<Timestamp>,
    /// The number of the latest blocking review that a person has escalated.
    pub(crate) escalated_review: Option<u32>,

    // The journal itself.
    pub(crate) limit: LimitState,
    pub(crate) large_payloads: LargePayloads,
}

/// The workers that have left a run since its last other entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Handover {
    /// The time at which the first one left it.
    pub(crate) since: Timestamp,
    pub(crate) workers: Vec<String>,
}

static EMPTY: LazyLock<OptionalState> = LazyLock::new(OptionalState::default);

impl Run {
    /// Returns the optional state, which is empty if the run has never needed it.
    pub(in crate::journal) fn optional(&self) -> &OptionalState {
        match &self.optional {
            Some(optional) => optional,
            None => &EMPTY,
        }
    }

    /// Returns the amount of a call's effect, if its step declares one.
    pub fn amount(&self, call: CallNumber) -> Option<&Amount> {
        let amounts = &self.optional().amounts;
        let position = amounts.binary_search_by_key(&call, |(call, _)| *call).ok()?;
        Some(&amounts[position].1)
    }

    /// Returns the search for a worker that can read the run, if one is under way.
    pub(crate) fn handover(&self) -> Option<&Handover> {
        self.optional().handover.as_ref()
    }

    /// Returns the time at which the latest blocking review was opened.
    pub(crate) fn review_opened(&self) -> Option<Timestamp> {
        self.optional().review_opened
    }

    /// Returns whether a person has passed this open review to another owner.
    pub(crate) fn is_escalated(&self, review: u32) -> bool {
        self.optional().escalated_review == Some(review)
    }

    /// Returns the large payloads of the journal so far.
    #[doc(hidden)]
    pub fn large_payloads(&self) -> &LargePayloads {
        &self.optional().large_payloads
    }
}
