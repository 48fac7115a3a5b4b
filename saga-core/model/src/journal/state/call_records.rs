//! The private state of calls: everything about a call that its public [`StepState`](super::StepState) does not hold.
//!
//! Most calls have no record. A call gets one when it fails, is undone or requests a `once` claim, for example.

use super::by_phase::ByPhase;
use super::history::{Postponements, ReportedFailure};
use super::{CallFailures, ConvertedValues, Delayed, Leftover, OnceClaim, RequestsInFlight, Run};
use crate::exchange::FailureReport;
use crate::payload::Payload;
use crate::run::{CallNumber, Timestamp};
use crate::sorted::Sorted;
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// The private state of one call. The large parts are boxed, because a record usually has only a few of them.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct CallRecord {
    // Attempts.
    /// The start of the latest attempt of the step itself, if that was not its first.
    pub(crate) last_retry: Option<Timestamp>,
    /// The failures since the call's latest success.
    pub(crate) failures: Option<Box<CallFailures>>,
    /// The latest failure of each phase for which the application has chosen a code that the engine reserves.
    pub(crate) own_failures: Option<Box<ByPhase<Option<FailureReport>>>>,
    /// Set while the call only waits at a breaker, or fails without using up its attempts.
    pub(crate) delayed: Option<Box<Delayed>>,
    /// The delays that the remote service has requested for the check and for the undo.
    pub(crate) postponements: Option<Box<ByPhase<Postponements>>>,
    /// The values that the latest attempt of each phase received, once a changed type has converted any.
    pub(crate) conversions: Option<Box<ByPhase<ConvertedValues>>>,
    /// The last checkpoint of the step's ended attempts.
    pub(crate) checkpoint: Option<Box<Payload>>,
    /// Whether an operator has skipped the step after its refusal.
    pub(crate) is_skipped: bool,

    // Unknown outcomes.
    /// The requests that were never answered, and may still arrive.
    pub(crate) in_flight: Option<Box<RequestsInFlight>>,
    /// Whether the step was retried in doubt with other values than an earlier attempt had.
    pub(crate) was_converted_in_doubt: bool,
    /// Whether the step has returned an error although its effect may exist, as a `no_undo` step can.
    pub(crate) has_failed_in_doubt: bool,
    /// The failures that the remote service has reported, so that a duplicate report is recognised.
    pub(crate) reported_failures: Vec<ReportedFailure>,

    // The undo.
    /// The start of each undo attempt that may have taken effect, oldest first. If an operator has marked the step as
    /// undone, only the time of that.
    pub(crate) undo_starts: Vec<Timestamp>,
    /// The length of `undo_starts` when a review last warned that a key of this call may be forgotten.
    pub(crate) undos_at_key_warning: Option<usize>,
    /// If the step was undone while the run went forward: the number of the first call that started after that.
    pub(crate) undone_before: Option<CallNumber>,
    /// An operator's decision about the effect, if the body has succeeded although the effect must not remain.
    pub(crate) leftover: Option<Leftover>,

    // `once`.
    /// The claim, if the call has requested one.
    pub(crate) claim: Option<Box<OnceClaim>>,
    /// The time of that request. A run that a restore has lost may have had the same claim. It is `None` if a person has
    /// ruled that out in a `restored_once` review, or if the step's effect was found, so that it is never sent.
    pub(crate) unreviewed_claim: Option<Timestamp>,
}

/// The records of a run's calls.
///
/// No empty record is kept, so a run whose record was emptied equals a run that never had that record.
///
/// A run can have 10,000 records, so a decision must not scan them. The sets name the calls that a decision looks for,
/// and [`CallRecords::update`] keeps them current.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct CallRecords {
    records: BTreeMap<CallNumber, Box<CallRecord>>,
    delayed: Sorted<CallNumber>,
    in_flight: Sorted<CallNumber>,
    leftovers_to_undo: Sorted<CallNumber>,
}

static EMPTY: LazyLock<CallRecord> = LazyLock::new(CallRecord::default);

impl Run {
    /// Returns whether an operator has skipped this step. It has then failed, but the body has continued after it.
    pub fn is_skipped(&self, call: CallNumber) -> bool {
        self.record(call).is_skipped
    }

    /// Returns whether the body went on after this step as after `Ok`: the step has completed, or was skipped.
    ///
    /// Ask this about the body's path or its pivot. Only the step's output tells whether it has had an effect.
    #[doc(hidden)]
    pub fn has_passed(&self, call: CallNumber) -> bool {
        self.step(call).is_some_and(|step| step.output().is_some()) || self.is_skipped(call)
    }

    /// Returns the record of a call, or an empty one.
    pub(in crate::journal) fn record(&self, call: CallNumber) -> &CallRecord {
        match self.optional().calls.get(call) {
            Some(record) => record,
            None => &EMPTY,
        }
    }
}

impl CallRecords {
    pub(crate) fn get(&self, call: CallNumber) -> Option<&CallRecord> {
        self.records.get(&call).map(Box::as_ref)
    }

    /// Changes the record of a call. Creates the record if there is none, and removes it if it is empty afterwards.
    pub(crate) fn update(&mut self, call: CallNumber, change: impl FnOnce(&mut CallRecord)) {
        let record = self.records.entry(call).or_default();
        change(record);
        self.delayed.set(call, record.delayed.is_some());
        self.in_flight.set(call, record.in_flight.is_some());
        self.leftovers_to_undo.set(call, record.leftover == Some(Leftover::Undo));
        if **record == *EMPTY {
            self.records.remove(&call);
        }
    }

    /// Returns all records, in call order. This is too slow for a decision.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (CallNumber, &CallRecord)> {
        self.records.iter().map(|(call, record)| (*call, record.as_ref()))
    }

    /// Returns the calls whose record has `delayed`, in call order.
    pub(crate) fn delayed(&self) -> impl DoubleEndedIterator<Item = CallNumber> {
        self.delayed.iter()
    }

    /// Returns the calls whose record has `in_flight`, in call order.
    pub(crate) fn in_flight(&self) -> impl Iterator<Item = CallNumber> {
        self.in_flight.iter()
    }

    /// Returns the leftovers that an operator has chosen to undo, in call order.
    pub(crate) fn leftovers_to_undo(&self) -> impl Iterator<Item = CallNumber> {
        self.leftovers_to_undo.iter()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_emptied_record_equals_no_record() {
        let mut records = CallRecords::default();
        records.update(CallNumber(3), |record| record.leftover = Some(Leftover::Undo));
        assert_eq!(Vec::from_iter(records.leftovers_to_undo()), [CallNumber(3)]);

        records.update(CallNumber(3), |record| record.leftover = None);
        assert_eq!(records, CallRecords::default());
    }
}
