//! Finds the actions that the store accepted, but that a worker then could not carry out.

use super::journal::journal;
use crate::Operator;
use crate::role::joint_name;
use saga_engine::ClientError;
use saga_engine::encoding::Encoding;
use saga_engine::storage::codec;
use saga_model::journal::{Action, Entry, describe};
use saga_store::StoredEntry;
use saga_store::audit::{AuditFilter, Recorded};
use std::collections::BTreeSet;

impl Operator {
    /// Marks the decisions and signals among `records` that a worker could not carry out as refused.
    #[doc(hidden)]
    pub async fn mark_failed_actions(&self, records: &mut [Recorded]) -> Result<(), ClientError> {
        let can_fail = |record: &&Recorded| {
            let action = record.deed.action.as_str();
            let is_for_worker =
                matches!(action, "send" | "ask" | "answer" | "approve") || Action::named(action).is_some();
            is_for_worker && record.refused.is_none()
        };
        for run in BTreeSet::from_iter(records.iter().filter(can_fail).filter_map(|record| record.deed.run)) {
            let entries = match journal(&*self.client.store, run).await {
                Err(ClientError::Refused(_)) => continue,
                entries => entries?,
            };
            if !entries.iter().any(is_failure) {
                continue;
            }
            // `records` may be only one page of the log, so match the failures against all records of the run.
            let of_run = AuditFilter { run: Some(run), ..AuditFilter::default() };
            let mut all = self.client.scan_accepted(of_run, 0, usize::MAX).await?;
            mark_failed(&mut all, &entries, self.encoding());
            for failed in all.into_iter().filter(|record| record.refused.is_some()) {
                for shown in records.iter_mut().filter(|shown| shown.number == failed.number) {
                    shown.clone_from(&failed);
                }
            }
        }
        Ok(())
    }
}

fn is_failure(stored: &StoredEntry) -> bool {
    matches!(stored.kind.as_str(), "decision_refused" | "signal_discarded")
}

/// Marks the records of a run's failed decisions and unreadable signals as refused. The audit log cannot say so itself:
/// its records never change, and they are written before a worker sees the action.
pub(super) fn mark_failed(records: &mut [Recorded], entries: &[StoredEntry], encoding: &Encoding) {
    for stored in entries.iter().filter(|stored| is_failure(stored)) {
        let mut earlier = records.iter_mut().rev().filter(|record| record.refused.is_none() && record.at <= stored.at);
        let failed = match codec::decode(stored, encoding) {
            // A review has at most one pending decision, so the latest one is the one that failed.
            Ok(Entry::DecisionRefused { review, by, why, .. }) => {
                earlier.find(|record| is_decision(record, review, &by)).map(|record| (record, why))
            }
            // A store may read its clock separately for the signal and for its record, so take the closest record.
            Ok(Entry::SignalDiscarded { signal, by, sent, .. }) => earlier
                .filter(|record| is_signal(record, &signal, &by))
                .min_by_key(|record| sent.0.abs_diff(record.at.0))
                .map(|record| (record, describe::UNREADABLE_VALUE.to_owned())),
            _ => None,
        };
        if let Some((record, why)) = failed {
            record.refused = Some(why);
        }
    }
}

fn is_signal(Recorded { deed, .. }: &Recorded, signal: &str, by: &str) -> bool {
    matches!(deed.action.as_str(), "send" | "ask") && deed.detail == signal && deed.actor.id == by
}

fn is_decision(Recorded { deed, .. }: &Recorded, review: u32, by: &str) -> bool {
    if deed.review != Some(review) {
        return false;
    }
    let action = deed.action.as_str();
    if action == "approve" {
        // The journal names both people of an approved proposal, as in `ann and bob`.
        return by.ends_with(&joint_name("", &deed.actor.id));
    }
    let is_answer_or_decision = action == "answer" || Action::named(action).is_some();
    is_answer_or_decision && by == deed.actor.id
}
