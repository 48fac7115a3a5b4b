//! Decides which runs of a provably dead worker may be claimed before their leases expire.
//!
//! A request can outlive the worker that sent it, and the rest of the lease gives it time to arrive. A run may skip
//! that time only if the next worker would just repeat the request. A check or an undo could overtake it instead, miss
//! its effect, and so double the effect or leave it behind.

use saga_model::contract::{Idempotency, Reversibility};
use saga_model::definition::{Promise, StoredDefinition};
use saga_model::journal::Entry;
use saga_model::run::{CallNumber, Timestamp};
use std::collections::{BTreeSet, HashMap};

/// The number of consecutive losses of a run's worker that are followed by an early takeover. After that, leases space
/// the retries out, so that a few seconds of rapid restarts do not open a crash loop review for every run.
const EARLY_TAKEOVERS: u32 = 2;

/// The attempts that a run had in flight, derived from its first entry and from the columns of its journal.
#[derive(Debug, Default)]
pub struct OpenAttempts {
    calls: HashMap<CallNumber, Call>,
    /// The calls that have started and are not known to have ended.
    open: BTreeSet<CallNumber>,
    /// Whether the run may start to unwind without any message in its inbox yet.
    may_unwind: bool,
}

#[derive(Debug, Default)]
struct Call {
    /// The name of the step, while an attempt is in flight.
    in_flight: Option<String>,
    /// Whether the step has completed. Later attempts are then undos, which are always safe to repeat.
    is_done: bool,
    /// Whether another call was open at the same time. That branch may win a race or fail, and this call is then
    /// checked or undone instead of repeated.
    has_rival: bool,
    /// The number of consecutive attempts that lost their worker.
    lost: u32,
}

impl OpenAttempts {
    /// Starts with the body of a run's first entry. `created` is the run's creation time.
    pub fn new(first_entry: &[u8], created: Timestamp, lease_end: Timestamp) -> OpenAttempts {
        let may_unwind = match Entry::from_stored(first_entry) {
            // A parent can recall its child at any time.
            Ok(Entry::Started { deadline, parent: None, .. }) => {
                deadline.is_some_and(|deadline| created.plus(deadline) <= lease_end)
            }
            _ => true,
        };
        OpenAttempts { may_unwind, ..OpenAttempts::default() }
    }

    /// Applies the next journal entry.
    pub fn add(&mut self, kind: &str, call: Option<CallNumber>, step: &str) {
        match (kind, call) {
            ("deadline_set", _) => self.may_unwind = true,
            ("branches_lost", _) => self.calls.values_mut().for_each(|call| call.has_rival = true),
            (_, Some(number)) => self.add_to_call(kind, number, step),
            _ => {}
        }
    }

    fn add_to_call(&mut self, kind: &str, number: CallNumber, step: &str) {
        match kind {
            "step_intended" | "wait_started" | "wait_started_until" => {
                // If several calls are open, all of them are already marked.
                if let Some(other) = self.open.first().copied() {
                    [other, number].into_iter().for_each(|call| self.calls.entry(call).or_default().has_rival = true);
                }
                self.open.insert(number);
            }
            "step_done" | "step_failed" | "child_reported" | "signal_received" | "wait_elapsed" => {
                self.open.remove(&number);
            }
            _ => {}
        }
        let call = self.calls.entry(number).or_default();
        match kind {
            "step_intended" | "attempt_started" => call.in_flight = Some(step.to_owned()),
            "attempt_lost" => (call.in_flight, call.lost) = (None, call.lost.saturating_add(1)),
            "step_done" => (call.in_flight, call.lost, call.is_done) = (None, 0, true),
            "step_queued" | "attempt_failed" | "attempt_interrupted" | "looked" | "step_failed" | "undone" => {
                (call.in_flight, call.lost) = (None, 0);
            }
            _ => {}
        }
    }

    /// Returns whether the run may be claimed at once.
    ///
    /// `claims` counts its claims since its last append. `may_unwind` says whether its inbox holds anything but
    /// signals for its body and messages from its children. `definition` is its stored description, if that is readable.
    pub fn allow_takeover(&self, claims: u32, may_unwind: bool, definition: Option<&StoredDefinition>) -> bool {
        let allows = |call: &Call| {
            let Some(step) = &call.in_flight else { return true };
            let is_safe = |promise: &Promise| {
                let is_repeated = promise.idempotency != Idempotency::NotIdempotent;
                !has_remote_effect(promise) || is_repeated && !may_unwind && !self.may_unwind && !call.has_rival
            };
            call.lost < EARLY_TAKEOVERS
                && (call.is_done || definition.and_then(|definition| definition.step(step)).is_some_and(is_safe))
        };
        claims <= EARLY_TAKEOVERS && self.calls.values().all(allows)
    }
}

fn has_remote_effect(promise: &Promise) -> bool {
    !promise.child
        && promise.reversibility != Reversibility::ReadOnly
        && promise.idempotency != Idempotency::Transactional
}

#[cfg(test)]
mod tests {
    use super::*;
    use saga_model::definition::Fingerprint;
    use saga_model::journal::Parent;
    use saga_model::payload::Payload;
    use saga_model::run::RunId;
    use std::time::Duration;

    fn definition() -> StoredDefinition {
        let promise = |step: &str, reversibility, idempotency| Promise {
            step: step.to_owned(),
            reversibility,
            idempotency,
            verifiable: false,
            retriable: false,
            child: step == "child",
            two_people: false,
            owner: None,
            redacted: Vec::new(),
            masked: false,
        };
        let steps = vec![
            promise("keyed", Reversibility::Kept, Idempotency::ByKey),
            promise("once", Reversibility::Kept, Idempotency::NotIdempotent),
            promise("read", Reversibility::ReadOnly, Idempotency::NotIdempotent),
            promise("local", Reversibility::Kept, Idempotency::Transactional),
            promise("child", Reversibility::Kept, Idempotency::NotIdempotent),
        ];
        let (saga, owner, mermaid) = Default::default();
        StoredDefinition {
            saga,
            version: 1,
            owner,
            nodes: Vec::new(),
            edges: Vec::new(),
            steps,
            redacts: false,
            mermaid,
        }
    }

    /// Builds a journal from one list of entry kinds for each call.
    fn journal(calls: &[(&str, &str)]) -> OpenAttempts {
        let mut attempts = OpenAttempts::default();
        for (call, (step, kinds)) in (0..).zip(calls) {
            kinds.split(' ').for_each(|kind| attempts.add(kind, Some(CallNumber(call)), step));
        }
        attempts
    }

    fn allows(calls: &[(&str, &str)]) -> bool {
        journal(calls).allow_takeover(0, false, Some(&definition()))
    }

    #[test]
    fn only_a_request_that_cannot_be_repeated_keeps_the_lease() {
        for step in ["keyed", "read", "local", "child"] {
            assert!(allows(&[(step, "step_intended")]), "{step}");
        }
        for kinds in ["step_intended", "step_intended valued", "step_intended attempt_failed attempt_started"] {
            assert!(!allows(&[("once", kinds), ("keyed", "step_intended")]), "{kinds}");
        }
        for kinds in ["step_intended step_queued", "step_intended step_done", "step_intended step_done attempt_started"]
        {
            assert!(allows(&[("once", kinds)]), "{kinds}");
        }
    }

    #[test]
    fn a_request_that_would_be_undone_keeps_the_lease() {
        let unwinding = |step| journal(&[(step, "step_intended")]).allow_takeover(0, true, Some(&definition()));
        assert_eq!((unwinding("keyed"), unwinding("local")), (false, true));
        assert!(!allows(&[("keyed", "step_intended"), ("", "branches_lost")]));
        assert!(allows(&[("", "branches_lost"), ("keyed", "step_intended")]));
    }

    #[test]
    fn a_request_keeps_the_lease_if_another_branch_can_end_its_block() {
        assert!(allows(&[("", "wait_started wait_elapsed"), ("keyed", "step_intended")]));
        assert!(!allows(&[("", "wait_started"), ("keyed", "step_intended")]));
        assert!(!allows(&[("keyed", "step_intended"), ("", "wait_started signal_received")]));
        assert!(!allows(&[("keyed", "step_intended"), ("keyed", "step_intended step_failed")]));
    }

    #[test]
    fn a_request_keeps_the_lease_in_a_child_or_near_the_deadline() {
        let second = |seconds| Timestamp(0).plus(Duration::from_secs(seconds));
        let allows = |deadline: Option<u64>, parent: Option<Parent>, kind: &str| {
            let (saga, tenant, deadline) = ("pay".to_owned(), String::new(), deadline.map(Duration::from_secs));
            let (fingerprint, inputs) = (Fingerprint(1), Payload::from_bytes(*b"{}"));
            let first = Entry::Started { saga, version: 1, fingerprint, tenant, inputs, deadline, parent };
            let mut attempts = OpenAttempts::new(&serde_json::to_vec(&first).unwrap(), second(100), second(130));
            attempts.add(kind, None, "");
            attempts.add("step_intended", Some(CallNumber(0)), "keyed");
            attempts.allow_takeover(0, false, Some(&definition()))
        };
        assert_eq!([None, Some(31), Some(30)].map(|deadline| allows(deadline, None, "labelled")), [true, true, false]);
        assert!(!allows(None, None, "deadline_set"));
        assert!(!allows(None, Some(Parent { run: RunId::fresh(), call: CallNumber(0), holds: true }), "labelled"));
    }

    #[test]
    fn a_step_without_a_known_contract_keeps_the_lease() {
        assert!(!allows(&[("unknown", "step_intended")]));
        assert!(!journal(&[("keyed", "step_intended")]).allow_takeover(0, false, None));
        assert!(journal(&[("keyed", "step_intended step_done")]).allow_takeover(0, false, None));
    }

    #[test]
    fn the_third_consecutive_loss_keeps_the_lease() {
        assert!(allows(&[("keyed", "step_intended attempt_lost attempt_started")]));
        assert!(!allows(&[("keyed", "step_intended attempt_lost attempt_started attempt_lost attempt_started")]));
        assert_eq!([2, 3].map(|claims| journal(&[]).allow_takeover(claims, false, None)), [true, false]);
    }
}
