//! The audit records: who did what, when, why, from where, and with which result.
//!
//! Each record has a hash over its text and the hash of the record before it, so that a later change or removal is found. Knows no store: each
//! store keeps the text exactly as it is made here.

use super::error::{Refused, StoreError};
use saga_model::run::{RunId, Timestamp};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use uuid::Uuid;

/// A person or a program that acts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Actor {
    /// The ID, which never changes.
    pub id: String,
    /// The name, for people.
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
    /// A program with its own key.
    Key,
    /// This library, or what runs it.
    System,
}

/// One action of a person or a program, also if it was refused.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditRecord {
    /// The person or the program.
    pub actor: Actor,
    /// Its role.
    pub role: String,
    /// Where the request came from: an address, or the name of a program.
    pub origin: String,
    /// The action, in a word: `cancel`, `retry`, `note`.
    pub action: String,
    /// The run that it is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run: Option<RunId>,
    /// The review that it is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub review: Option<u32>,
    /// The saga that it is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub saga: Option<String>,
    /// The length of the journal that the person had seen.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seen: Option<u64>,
    /// The reason, in the actor's words.
    pub why: String,
    /// More about the action, for example the person that a review was assigned to, or the effects that are left.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub detail: String,
    /// The batch that it is part of.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub batch: Option<Uuid>,
}

impl AuditRecord {
    /// Whether this ended what somebody had proposed: turned it down, took it back, or decided something else.
    pub fn gave_up_proposal_of(&self, person: &str) -> bool {
        self.detail.contains(&format!("what {person} proposed"))
    }

    /// What was done, in words for people: `cancel`, `escalate to legal`, `turned down what anna proposed: abandon`. Empty for a note: its reason is all
    /// of it.
    pub fn in_words(&self) -> String {
        let (action, detail) = (self.action.replace('_', " "), &self.detail);
        match action.as_str() {
            "note" => String::new(),
            "withdraw" if detail.starts_with(&format!("what {} proposed", self.actor.id)) => {
                format!("took back {detail}")
            }
            "withdraw" if !detail.is_empty() => format!("turned down {detail}"),
            // The details of a decision begin with its name.
            _ if detail.starts_with(&action) => detail.clone(),
            _ => format!("{action} {detail}").trim_end().to_owned(),
        }
    }
}

/// An audit record with its number, its time and its result.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recorded {
    /// Its number in the store: 1 for the first, without gaps.
    pub number: u64,
    /// The time on the store's clock, as text in RFC 3339.
    #[serde(with = "saga_model::run::text")]
    pub at: Timestamp,
    /// The action.
    pub deed: AuditRecord,
    /// Why it was refused; nothing if it was done.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refused: Option<String>,
}

/// A stored audit record: its content, its exact text, and its hash.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AuditEntry {
    /// The content.
    pub recorded: Recorded,
    /// The exact text that is stored, a line of JSON.
    pub text: String,
    /// The SHA-256 of the previous record's hash followed by this text, in hexadecimal digits. For the first record, of its text alone.
    pub hash: String,
}

impl AuditEntry {
    /// Makes the record that follows `last`, the number and the hash of the newest record.
    ///
    /// # Errors
    /// When it cannot be written as JSON.
    pub fn after(
        last: Option<(u64, &str)>,
        at: Timestamp,
        deed: AuditRecord,
        refused: Option<String>,
    ) -> Result<AuditEntry, serde_json::Error> {
        let (number, before) = last.unwrap_or((0, ""));
        let recorded = Recorded { number: number + 1, at, deed, refused };
        let text = serde_json::to_string(&recorded)?;
        let hash = chained(before, &text);
        Ok(AuditEntry { recorded, text, hash })
    }

    /// Reads a stored record.
    ///
    /// # Errors
    /// When the text is not an audit record.
    pub fn kept(text: String, hash: String) -> Result<AuditEntry, serde_json::Error> {
        Ok(AuditEntry { recorded: serde_json::from_str(&text)?, text, hash })
    }

    /// Decodes a row of the audit log, and checks its indexed columns against its text. They are the number, actor ID,
    /// action, run and batch.
    ///
    /// # Errors
    /// Returns [`StoreError::NotAStore`] if the row is damaged.
    pub fn from_row(
        text: String,
        hash: String,
        columns: (u64, &str, &str, Option<RunId>, Option<Uuid>),
    ) -> Result<AuditEntry, StoreError> {
        let cause = match AuditEntry::kept(text, hash) {
            Ok(entry) if entry.is_found_by(columns) => return Ok(entry),
            Ok(entry) => format!("what stands beside entry {} is not what it says", entry.recorded.number),
            Err(error) => error.to_string(),
        };
        Err(StoreError::NotAStore(format!("the audit records are damaged: {cause}")))
    }

    /// The answer that was given then, for a repeated request.
    pub fn answered(&self) -> Result<Changed, Refused> {
        match &self.recorded.refused {
            Some(why) => Err(Refused::Rejected(why.clone())),
            None => Ok(Changed::Done { at: self.recorded.at }),
        }
    }

    /// Whether what stands beside the text, so that entries can be found by it, is what the text says: number, actor, action, run and batch.
    pub fn is_found_by(&self, beside: (u64, &str, &str, Option<RunId>, Option<Uuid>)) -> bool {
        let Recorded { number, deed, .. } = &self.recorded;
        beside == (*number, deed.actor.id.as_str(), deed.action.as_str(), deed.run, deed.batch)
    }

    /// Whether this record is unchanged and follows the record with the hash `before`. The first record follows `""`.
    pub fn follows(&self, before: &str) -> bool {
        self.hash == chained(before, &self.text)
    }
}

fn chained(before: &str, text: &str) -> String {
    saga_model::payload::hex(&Sha256::new().chain_update(before).chain_update(text).finalize())
}

/// What became of a change that was not refused.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Changed {
    /// It is done.
    Done {
        /// When.
        at: Timestamp,
    },
    /// These runs are removed.
    Purged(Vec<RunId>),
}

/// Selects audit records.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AuditFilter {
    /// Only about this run.
    pub run: Option<RunId>,
    /// Only of this batch.
    pub batch: Option<Uuid>,
    /// Only by this actor.
    pub actor: Option<String>,
    /// Only this action.
    pub action: Option<String>,
    /// Lists the newest first. "After a record" then means the records that were written before it, and after 0 comes the newest.
    pub newest_first: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn deed(why: &str) -> AuditRecord {
        AuditRecord {
            actor: Actor { id: "u1".to_owned(), name: "Anna".to_owned(), kind: ActorKind::Person },
            role: "operator".to_owned(),
            origin: "test".to_owned(),
            action: "note".to_owned(),
            run: None,
            review: None,
            saga: None,
            seen: None,
            why: why.to_owned(),
            detail: String::new(),
            batch: None,
        }
    }

    #[test]
    fn an_entry_that_was_changed_or_taken_out_breaks_the_chain() {
        let first = AuditEntry::after(None, Timestamp(1), deed("a"), None).unwrap();
        let second = AuditEntry::after(Some((1, &first.hash)), Timestamp(2), deed("b"), None).unwrap();
        assert!(first.follows("") && second.follows(&first.hash) && !second.follows(""));
        let changed = AuditEntry::kept(second.text.replace("\"b\"", "\"c\""), second.hash.clone()).unwrap();
        assert!(!changed.follows(&first.hash));
        assert_eq!(AuditEntry::kept(second.text.clone(), second.hash.clone()).unwrap(), second);
    }
}
