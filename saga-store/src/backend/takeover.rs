//! Decides which runs of a provably dead worker may be claimed before their leases expire.
//!
//! A request can outlive the worker that sent it, and the rest of the lease gives it time to arrive. A run may skip
//! that time only if the next worker would just repeat the request. A check or an undo could overtake it instead, miss
//! its effect, and so double the effect or leave it behind.

use saga_model::contract::{Idempotency, Reversibility};
use saga_model::definition::{Promise, StoredDefinition};
use saga_model::run::CallNumber;
use std::collections::HashMap;

/// The number of consecutive losses of a run's worker that are followed by an early takeover. After that, leases space
/// the retries out, so that a few seconds of rapid restarts do not open a crash loop review for every run.
const EARLY_TAKEOVERS: u32 = 2;

/// The attempts that a run had in flight, derived from the columns of its journal without decoding any entry.
#[derive(Debug, Default)]
pub struct OpenAttempts(HashMap<CallNumber, Call>);

#[derive(Debug, Default)]
struct Call {
    /// The name of the step, while an attempt is in flight.
    in_flight: Option<String>,
    /// Whether the step has completed. Later attempts are then undos, which are always safe to repeat.
    is_done: bool,
    /// Whether the call may have lost a race, in which case it is undone instead of repeated.
    may_be_withdrawn: bool,
    /// The number of consecutive attempts that lost their worker.
    lost: u32,
}

impl OpenAttempts {
    /// Applies the next journal entry that refers to a call.
    pub fn add(&mut self, kind: &str, call: CallNumber, step: &str) {
        if kind == "branches_lost" {
            return self.0.values_mut().for_each(|call| call.may_be_withdrawn = true);
        }
        let call = self.0.entry(call).or_default();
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
                !has_remote_effect(promise) || is_repeated && !may_unwind && !call.may_be_withdrawn
            };
            call.lost < EARLY_TAKEOVERS
                && (call.is_done || definition.and_then(|definition| definition.step(step)).is_some_and(is_safe))
        };
        claims <= EARLY_TAKEOVERS && self.0.values().all(allows)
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
            kinds.split(' ').for_each(|kind| attempts.add(kind, CallNumber(call), step));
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
