//! The audit log: a record of each operator action, with its actor, time, reason, origin and result.
//!
//! Each record's hash covers its text and the previous record's hash, so a later change or deletion can be detected. A
//! store must keep the text byte for byte.

use super::error::{Refused, StoreError};
use saga_model::run::{RunId, Timestamp};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use uuid::Uuid;

/// The person or program that performs an action.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Actor {
    /// A stable identifier, such as a login name.
    pub id: String,
    /// The display name.
    pub name: String,
    /// Whether it is a person or a program.
    pub kind: ActorKind,
}

/// The kinds of actors.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ActorKind {
    /// A person who logged in.
    Person,
    /// An external program with its own credentials, such as a service that sends webhooks.
    Key,
    /// This library, or the application that embeds it.
    System,
}

/// A record of one action, whether it was accepted or refused. It commits together with the action.
///
/// The values of answers and signals are not recorded. A record says that an action was *accepted*, not that a worker
/// has carried it out. If a worker later rejects a value that the operator entered, the run's page shows that, but the
/// record does not change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditRecord {
    /// The person or program that acted.
    pub actor: Actor,
    /// The actor's role at the time.
    pub role: String,
    /// The source of the request: a network address, or the name of a program.
    pub origin: String,
    /// The name of the action, such as `cancel`, `retry` or `note`.
    pub action: String,
    /// The affected run, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run: Option<RunId>,
    /// The number of the affected review, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub review: Option<u32>,
    /// The name of the affected saga, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub saga: Option<String>,
    /// The journal length that the actor saw when deciding.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seen: Option<u64>,
    /// The reason that the actor gave.
    pub why: String,
    /// Further details, such as the assignee of a review or the effects that remain.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub detail: String,
    /// The batch that the action belongs to, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub batch: Option<Uuid>,
}

impl AuditRecord {
    /// Returns whether this action ended a proposal by `person`: it rejected, withdrew or overruled that proposal.
    pub fn gave_up_proposal_of(&self, person: &str) -> bool {
        self.detail.contains(&format!("what {person} proposed"))
    }

    /// Returns a readable description of the action, such as `cancel` or `escalate to legal`. It is empty for a note,
    /// which consists only of its reason.
    pub fn in_words(&self) -> String {
        let action = self.action.replace('_', " ");
        let detail = &self.detail;
        match action.as_str() {
            "note" => String::new(),
            "withdraw" if detail.starts_with(&format!("what {} proposed", self.actor.id)) => {
                format!("took back {detail}")
            }
            "withdraw" if !detail.is_empty() => format!("turned down {detail}"),
            // A decision's `detail` already begins with the action's name.
            _ if detail.starts_with(&action) => detail.clone(),
            _ => format!("{action} {detail}").trim_end().to_owned(),
        }
    }
}

/// An audit record with its number, its time and its result.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recorded {
    /// The position in the audit log, starting at 1 and without gaps.
    pub number: u64,
    /// The time on the store's clock. It is serialized in RFC 3339 format.
    #[serde(with = "saga_model::run::text")]
    pub at: Timestamp,
    /// The action and its actor.
    pub deed: AuditRecord,
    /// The reason for the refusal, or `None` if the action was performed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refused: Option<String>,
}

/// A stored audit record: its content, its exact text, and its hash.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AuditEntry {
    /// The deserialized record.
    pub recorded: Recorded,
    /// The exact text that is stored, a line of JSON.
    pub text: String,
    /// The hexadecimal SHA-256 of the previous record's hash followed by `text`. For the first record, it covers only
    /// `text`.
    pub hash: String,
}

impl AuditEntry {
    /// Creates the entry that follows `last`, which is the number and hash of the newest entry.
    pub fn after(
        last: Option<(u64, &str)>,
        at: Timestamp,
        record: AuditRecord,
        refused: Option<String>,
    ) -> Result<AuditEntry, serde_json::Error> {
        let (number, before) = last.unwrap_or((0, ""));
        let recorded = Recorded { number: number + 1, at, deed: record, refused };
        // An export prints the text byte for byte, so it must be safe for a terminal as it is stored.
        let text = saga_model::escape::escape_json(&serde_json::to_string(&recorded)?);
        let hash = chained(before, &text);
        Ok(AuditEntry { recorded, text, hash })
    }

    /// Deserializes a stored entry, without verifying its hash.
    pub fn kept(text: String, hash: String) -> Result<AuditEntry, serde_json::Error> {
        Ok(AuditEntry { recorded: serde_json::from_str(&text)?, text, hash })
    }

    /// Decodes a row of the audit log. Returns [`StoreError::NotAStore`] if the row is damaged, or if its indexed
    /// columns (number, actor ID, action, run and batch) do not match its text.
    pub fn from_row(
        text: String,
        hash: String,
        columns: (u64, &str, &str, Option<RunId>, Option<Uuid>),
    ) -> Result<AuditEntry, StoreError> {
        let cause = match AuditEntry::kept(text, hash) {
            Ok(entry) if entry.is_found_by(columns) => return Ok(entry),
            Ok(entry) => format!("the columns of entry {} do not match its text", entry.recorded.number),
            Err(error) => error.to_string(),
        };
        Err(StoreError::NotAStore(format!("the audit records are damaged: {cause}")))
    }

    /// Returns the recorded result of the action. A request that repeats the action gets this result.
    pub fn answered(&self) -> Result<Changed, Refused> {
        match &self.recorded.refused {
            Some(reason) => Err(Refused::Rejected(reason.clone())),
            None => Ok(Changed::Done { at: self.recorded.at }),
        }
    }

    /// Returns whether the indexed columns (number, actor ID, action, run and batch) match the text.
    pub fn is_found_by(&self, columns: (u64, &str, &str, Option<RunId>, Option<Uuid>)) -> bool {
        let Recorded { number, deed: record, .. } = &self.recorded;
        columns == (*number, record.actor.id.as_str(), record.action.as_str(), record.run, record.batch)
    }

    /// Returns whether this entry is unmodified and follows the entry with the hash `before` (`""` for the first).
    pub fn follows(&self, before: &str) -> bool {
        self.hash == chained(before, &self.text)
    }
}

fn chained(before: &str, text: &str) -> String {
    saga_model::payload::hex(&Sha256::new().chain_update(before).chain_update(text).finalize())
}

/// The result of an accepted operator action.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Changed {
    /// The action was performed.
    Done {
        /// The time of the action, on the store's clock.
        at: Timestamp,
    },
    /// These runs were deleted.
    Purged(Vec<RunId>),
}

/// A filter for audit records. All conditions that are set must match.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AuditFilter {
    /// Only records about this run.
    pub run: Option<RunId>,
    /// Only records of this batch.
    pub batch: Option<Uuid>,
    /// Only records of the actor with this ID.
    pub actor: Option<String>,
    /// Only records with this action name.
    pub action: Option<String>,
    /// Lists the newest first. The cursor `after` then selects older records, and 0 starts at the newest.
    pub newest_first: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(reason: &str) -> AuditRecord {
        AuditRecord {
            actor: Actor { id: "u1".to_owned(), name: "Anna".to_owned(), kind: ActorKind::Person },
            role: "operator".to_owned(),
            origin: "test".to_owned(),
            action: "note".to_owned(),
            run: None,
            review: None,
            saga: None,
            seen: None,
            why: reason.to_owned(),
            detail: String::new(),
            batch: None,
        }
    }

    #[test]
    fn a_modified_or_deleted_entry_breaks_the_chain() {
        let first = AuditEntry::after(None, Timestamp(1), record("a"), None).unwrap();
        let second = AuditEntry::after(Some((1, &first.hash)), Timestamp(2), record("b"), None).unwrap();
        assert!(first.follows("") && second.follows(&first.hash) && !second.follows(""));
        let changed = AuditEntry::kept(second.text.replace("\"b\"", "\"c\""), second.hash.clone()).unwrap();
        assert!(!changed.follows(&first.hash));
        assert_eq!(AuditEntry::kept(second.text.clone(), second.hash.clone()).unwrap(), second);
    }
}
