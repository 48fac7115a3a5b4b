//! Queries about the audit log, and verification of its hash chain.

use super::reviews::ReviewView;
use super::run::RunPage;
use crate::shards::ShardedStore;
use crate::{Operator, OperatorClient};
use saga_engine::ClientError;
use saga_model::run::RunId;
use saga_store::audit::{AuditEntry, AuditFilter, Recorded};

impl OperatorClient {
    /// Returns the records of an action on a run, oldest first and without refused attempts.
    pub(crate) async fn accepted_records(&self, run: RunId, action: &str) -> Result<Vec<Recorded>, ClientError> {
        let filter = AuditFilter { run: Some(run), action: Some(action.to_owned()), ..AuditFilter::default() };
        self.scan_accepted(filter, 0, usize::MAX).await
    }
}

impl RunPage {
    /// Returns the record of the latest accepted cancel.
    #[doc(hidden)]
    pub fn cancellation(&self) -> Option<&Recorded> {
        self.deeds.iter().rfind(|recorded| recorded.deed.action == "cancel" && recorded.refused.is_none())
    }
}

impl Operator {
    /// Returns the notes on a review and on its run, oldest first. The reason for taking the run over counts as one.
    #[doc(hidden)]
    pub async fn notes(&self, review: &ReviewView) -> Result<Vec<Recorded>, ClientError> {
        let mut notes = self.client.accepted_records(review.run, "note").await?;
        notes.extend(self.client.accepted_records(review.run, "take_over").await?);
        notes.sort_by_key(|note| (note.at, note.number));
        notes.retain(|note| note.deed.review.is_none_or(|number| number == review.review));
        Ok(notes)
    }

    /// Returns the record in which another person rejected or overrode this operator's latest proposal about a review.
    #[doc(hidden)]
    pub fn proposal_rejection<'a>(&self, page: &'a RunPage, review: u32) -> Option<&'a Recorded> {
        let is_own = |recorded: &Recorded| self.is_self(&recorded.deed.actor.id);
        let mut records =
            page.deeds.iter().filter(|recorded| recorded.refused.is_none() && recorded.deed.review == Some(review));
        let proposal = records.clone().rfind(|recorded| recorded.deed.action == "propose" && is_own(recorded))?;
        let end = records.find(|recorded| {
            recorded.number > proposal.number && recorded.deed.gave_up_proposal_of(&proposal.deed.actor.id)
        })?;
        if is_own(end) { None } else { Some(end) }
    }
}

/// Verifies that no audit record was changed or removed. Each shard has its own hash chain.
#[derive(Debug)]
pub struct AuditVerifier {
    is_sharded: bool,
    last_number: u64,
    last_hash: String,
    /// The last hash of each earlier shard.
    shard_hashes: Vec<String>,
}

impl AuditVerifier {
    /// Creates a verifier that expects the first record.
    pub fn new(is_sharded: bool) -> AuditVerifier {
        AuditVerifier { is_sharded, last_number: 0, last_hash: String::new(), shard_hashes: Vec::new() }
    }

    /// Checks the next record. Returns a message if it does not follow the previous one.
    pub fn check(&mut self, entry: &AuditEntry) -> Result<(), String> {
        let number = entry.recorded.number;
        let shard_start = number - number % ShardedStore::AUDIT_NUMBERS;
        // The first record of a later shard starts a new hash chain.
        if self.is_sharded && shard_start > self.last_number {
            self.shard_hashes.push(std::mem::take(&mut self.last_hash));
            self.last_number = shard_start;
        }
        let last = self.last_number;
        if number != last + 1 || !entry.follows(&self.last_hash) {
            return Err(format!(
                "an audit record was changed or removed: record {number} does not follow record {last}"
            ));
        }
        self.last_number = number;
        self.last_hash.clone_from(&entry.hash);
        Ok(())
    }

    /// Returns the last hash of each chain, separated by spaces.
    pub fn finish(mut self) -> String {
        self.shard_hashes.push(self.last_hash);
        self.shard_hashes.join(" ").trim_start().to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Principal, Role};
    use saga_model::run::Timestamp;
    use saga_store::audit::{Actor, ActorKind};

    fn entry(previous: Option<&AuditEntry>) -> AuditEntry {
        let actor = Actor { id: "anna".to_owned(), name: "Anna".to_owned(), kind: ActorKind::Person };
        let anna = Principal { actor, role: Role::Admin, payloads: false, origin: "test".to_owned() };
        let last = previous.map(|previous| (previous.recorded.number, previous.hash.as_str()));
        AuditEntry::after(last, Timestamp(1), anna.audit_record("note", None, "seen"), None).unwrap()
    }

    fn verify(is_sharded: bool, entries: &[&AuditEntry]) -> Result<String, String> {
        let mut verifier = AuditVerifier::new(is_sharded);
        entries.iter().try_for_each(|entry| verifier.check(entry))?;
        Ok(verifier.finish())
    }

    #[test]
    fn a_missing_or_changed_record_breaks_the_chain() {
        let first = entry(None);
        let mut second = entry(Some(&first));
        assert_eq!(verify(false, &[&first, &second]), Ok(second.hash.clone()));
        assert!(verify(false, &[&second]).unwrap_err().ends_with("record 2 does not follow record 0"));
        second.text.push(' ');
        assert!(verify(false, &[&first, &second]).is_err());
    }

    #[test]
    fn only_a_shard_starts_a_new_chain() {
        let (first, mut other) = (entry(None), entry(None));
        other.recorded.number += ShardedStore::AUDIT_NUMBERS;
        assert_eq!(verify(true, &[&first, &other]), Ok(format!("{} {}", first.hash, other.hash)));
        assert!(verify(false, &[&first, &other]).is_err());
    }
}
