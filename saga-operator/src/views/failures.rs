//! Finds the actions that the store accepted, but that a worker then could not carry out.

use crate::role::joint_name;
use saga_engine::storage::codec;
use saga_engine::storage::encoding::Encoding;
use saga_model::journal::{Action, Entry, describe};
use saga_model::run::Timestamp;
use saga_store::StoredEntry;
use saga_store::audit::Recorded;

/// Marks the records of a run's failed decisions and unreadable signals as refused. The audit log cannot say so itself:
/// its records never change, and they are written before a worker sees the action.
pub(super) fn mark_failed(records: &mut [Recorded], entries: &[StoredEntry], encoding: &Encoding) {
    for stored in entries.iter().filter(|stored| matches!(stored.kind.as_str(), "decision_refused" | "dismissed")) {
        let mut earlier = records.iter_mut().rev().filter(|record| record.refused.is_none() && record.at <= stored.at);
        let failed = match codec::decode(stored, encoding) {
            // A review has at most one pending decision, so the latest one is the one that failed.
            Ok(Entry::DecisionRefused { review, by, why, .. }) => {
                earlier.find(|record| is_decision(record, review, &by)).map(|record| (record, why))
            }
            // A store may read its clock separately for the signal and for its record, so take the closest record.
            Ok(Entry::Dismissed { why, .. }) => earlier
                .filter_map(|record| Some((sent_at(record, &why)?.0.abs_diff(record.at.0), record)))
                .min_by_key(|(distance, _)| *distance)
                .map(|(_, record)| (record, describe::UNREADABLE_VALUE.to_owned())),
            _ => None,
        };
        if let Some((record, why)) = failed {
            record.refused = Some(why);
        }
    }
}

/// Returns when a discarded signal was sent, if `why` describes one with the record's sender and name. The entry has
/// no other link to the record.
fn sent_at(Recorded { deed, .. }: &Recorded, why: &str) -> Option<Timestamp> {
    let mut times = why.split(' ').filter(|_| deed.action == "send").filter_map(|word| word.parse().ok());
    times.find(|at| why == describe::unreadable_signal(&deed.actor.id, &deed.detail, *at))
}

fn is_decision(Recorded { deed, .. }: &Recorded, review: u32, by: &str) -> bool {
    deed.review == Some(review)
        && match deed.action.as_str() {
            "approve" => by.ends_with(&joint_name("", &deed.actor.id)),
            action => by == deed.actor.id && (action == "answer" || Action::named(action).is_some()),
        }
}
