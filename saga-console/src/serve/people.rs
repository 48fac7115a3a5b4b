//! The users who can log in. The list holds only token digests, so reading it does not let anyone log in.

use saga_core::operator::Role;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;
use uuid::Uuid;

/// A person who may log in.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Person {
    /// The SHA-256 digest of the person's token, in lower-case hexadecimal. See [`fresh_token`].
    pub token: String,
    /// The person's permanent ID, as written to audit records.
    pub id: String,
    /// The name that the console shows.
    pub name: String,
    /// The role that determines which actions the person may perform.
    pub role: Role,
    /// Whether the person may read the inputs and results of runs.
    #[serde(default)]
    pub payloads: bool,
}

/// The people who may log in.
#[derive(Debug, Clone, Default)]
pub struct People(Vec<Person>);

/// The error for an invalid list of people.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum NotPeople {
    /// The text is not a JSON array of people.
    #[error("the list of people cannot be read: {0}")]
    Unreadable(#[from] serde_json::Error),
    /// A token is not a SHA-256 digest.
    #[error(
        "the token of {0} is not 64 lower-case hexadecimal digits: expected the token's SHA-256 digest, as printed by `saga token`, and not the token itself"
    )]
    NoDigest(String),
    /// Two people have the same ID or the same token.
    #[error("the ID or the token of {0} is in the list twice")]
    Twice(String),
}

impl fmt::Debug for Person {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Person").field("id", &self.id).field("role", &self.role).finish_non_exhaustive()
    }
}

impl People {
    /// Validates a list of people.
    ///
    /// IDs are compared exactly here. Avoid IDs that differ only in case, such as `anna` and `Anna`: the operator API
    /// treats them as one person, so they cannot approve each other's proposals.
    ///
    /// # Errors
    /// Returns an error if a token is not a digest, or if two people have the same ID or token.
    pub fn new(people: Vec<Person>) -> Result<People, NotPeople> {
        let (mut ids, mut tokens) = (BTreeSet::new(), BTreeSet::new());
        for person in &people {
            if person.token.len() != 64 || !person.token.bytes().all(|digit| matches!(digit, b'0'..=b'9' | b'a'..=b'f'))
            {
                return Err(NotPeople::NoDigest(person.id.clone()));
            }
            if !ids.insert(&person.id) || !tokens.insert(&person.token) {
                return Err(NotPeople::Twice(person.id.clone()));
            }
        }
        Ok(People(people))
    }

    /// Parses a JSON array of [`Person`] objects, or a single object as printed by `saga token`. A leading byte order
    /// mark is ignored.
    ///
    /// # Errors
    /// Returns an error if the JSON has another shape, or if [`People::new`] rejects the list.
    pub fn read(json: &str) -> Result<People, NotPeople> {
        let json = json.trim_start_matches('\u{feff}').trim_start();
        let is_single = json.starts_with('{');
        People::new(if is_single { vec![serde_json::from_str(json)?] } else { serde_json::from_str(json)? })
    }

    pub(super) fn with_token(&self, token: &str) -> Option<&Person> {
        // Only digests are compared, so the timing reveals nothing about a token.
        let digest = digest(token);
        self.0.iter().find(|person| person.token == digest)
    }

    /// Returns each person's ID and name.
    pub(super) fn names(&self) -> Arc<[(String, String)]> {
        self.0.iter().map(|person| (person.id.clone(), person.name.clone())).collect()
    }

    pub(super) fn with_id(&self, id: &str) -> Option<&Person> {
        self.0.iter().find(|person| person.id == id)
    }
}

/// Generates a token, and returns it with its digest for [`Person::token`].
///
/// Give the token only to its owner. It has more than 240 random bits, so it cannot be guessed and needs no slow
/// password hash.
pub fn fresh_token() -> (String, String) {
    let token = format!("{}{}", Uuid::new_v4().simple(), Uuid::new_v4().simple());
    let digest = digest(&token);
    (token, digest)
}

pub(super) fn digest(text: &str) -> String {
    Sha256::digest(text.as_bytes()).iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_tokens_and_duplicate_ids_are_rejected() {
        let (token, digest) = fresh_token();
        let anna = |token: &str| format!(r#"{{"token":"{token}","id":"anna","name":"Anna","role":"operator"}}"#);
        let people = People::read(&format!("\u{feff}[{}]", anna(&digest))).unwrap();
        assert!(people.with_token(&token).is_some_and(|person| person.id == "anna" && !person.payloads));
        assert!(people.with_token(&digest).is_none(), "a digest must not work as a token");
        assert!(matches!(People::read(&format!("[{}]", anna("secret"))), Err(NotPeople::NoDigest(_))));
        let twice = format!("[{},{}]", anna(&digest), anna(&fresh_token().1));
        assert!(matches!(People::read(&twice), Err(NotPeople::Twice(_))));
        assert!(matches!(People::read("{}"), Err(NotPeople::Unreadable(_))));
    }
}
