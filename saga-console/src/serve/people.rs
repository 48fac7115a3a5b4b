//! The users who can log in. The list holds only token digests, so reading it does not let anyone log in.

use saga_core::operator::{Access, Identity, Principal, Role};
use saga_core::store::audit::{Actor, ActorKind};
use saga_operator::{AnyRole, is_same_person};
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use sha2::{Digest, Sha256};
use std::collections::BTreeSet;
use std::fmt;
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
#[doc(alias = "People")]
pub struct Users(Vec<Entry>);

/// A person, with the settings that the released [`Person`] has no fields for.
#[derive(Debug, Clone)]
pub(super) struct Entry {
    pub(super) person: Person,
    access: Access,
    is_program: bool,
    role: AnyRole,
}

/// The JSON form of an [`Entry`].
#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object as printed by `saga token`")]
struct EntryJson {
    token: String,
    id: String,
    name: String,
    role: AnyRole,
    #[serde(default)]
    payloads: bool,
    #[serde(default, deserialize_with = "not_null")]
    tenants: Option<Vec<String>>,
    #[serde(default, deserialize_with = "not_null")]
    owners: Option<Vec<String>>,
    #[serde(default)]
    program: bool,
}

/// Reads an entry or an array of entries. An untagged enum would lose the cause and the position of an error.
struct OneOrMany;

impl<'de> Visitor<'de> for OneOrMany {
    type Value = Vec<EntryJson>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object as printed by `saga token`, or an array of them")
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Self::Value, A::Error> {
        Ok(vec![EntryJson::deserialize(MapAccessDeserializer::new(map))?])
    }

    fn visit_seq<A: SeqAccess<'de>>(self, seq: A) -> Result<Self::Value, A::Error> {
        Vec::deserialize(SeqAccessDeserializer::new(seq))
    }
}

/// Rejects `null` for a limit. A template with a missing value would otherwise grant full access.
pub(super) fn not_null<'de, D: Deserializer<'de>, T: Deserialize<'de>>(json: D) -> Result<Option<T>, D::Error> {
    T::deserialize(json).map(Some)
}

/// Returns the access with these limits. `None` means no limit.
pub(super) fn access(tenants: Option<Vec<String>>, owners: Option<Vec<String>>) -> Access {
    let mut access = Access::all();
    if let Some(tenants) = tenants {
        access = access.with_tenants(tenants);
    }
    if let Some(owners) = owners {
        access = access.with_owners(owners);
    }
    access
}

impl From<EntryJson> for Entry {
    fn from(EntryJson { token, id, name, role, payloads, tenants, owners, program }: EntryJson) -> Entry {
        let person = Person { token, id, name, role: role.base(), payloads };
        Entry { person, access: access(tenants, owners), is_program: program, role }
    }
}

impl Entry {
    pub(super) fn identity(&self, origin: &str) -> Identity {
        let Person { id, name, role, payloads, .. } = self.person.clone();
        let actor = Actor { id, name, kind: if self.is_program { ActorKind::Key } else { ActorKind::Person } };
        Identity::new(Principal { actor, role, payloads, origin: origin.to_owned() }, self.access.clone())
            .with_role(self.role)
    }
}

/// The error for an invalid list of people.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[doc(alias = "NotPeople")]
pub enum ParseUsersError {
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
    /// No person has this ID.
    #[error("nobody in the list has the ID {0}")]
    Unknown(String),
}

impl fmt::Debug for Person {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Person").field("id", &self.id).field("role", &self.role).finish_non_exhaustive()
    }
}

impl Users {
    /// Validates a list of people, who get access to all tenants and owners.
    ///
    /// IDs are compared exactly here. Avoid IDs that differ only in case, Unicode normalization or invisible
    /// characters, such as `anna` and `Anna`: the operator API treats them as one person, so they cannot approve each
    /// other's proposals. A warning is logged for each such pair.
    ///
    /// # Errors
    /// Returns an error if a token is not a digest, or if two people have the same ID or token.
    pub fn new(people: Vec<Person>) -> Result<Users, ParseUsersError> {
        let entries = people.into_iter().map(|person| Entry {
            role: AnyRole::Ranked(person.role),
            person,
            access: Access::all(),
            is_program: false,
        });
        Users::validate(entries.collect())
    }

    fn validate(entries: Vec<Entry>) -> Result<Users, ParseUsersError> {
        let mut ids = BTreeSet::new();
        let mut tokens = BTreeSet::new();
        for Entry { person, .. } in &entries {
            if !is_digest(&person.token) {
                return Err(ParseUsersError::NoDigest(person.id.clone()));
            }
            if !ids.insert(&person.id) || !tokens.insert(&person.token) {
                return Err(ParseUsersError::Twice(person.id.clone()));
            }
        }
        for (one, other) in same_persons(ids) {
            tracing::warn!(
                "the IDs {one:?} and {other:?} count as one person, so neither can approve the other's proposals"
            );
        }
        Ok(Users(entries))
    }

    /// Parses a JSON array of [`Person`] objects, or an object as printed by `saga token`. Several of either can
    /// follow each other, so that an entry can be appended to a file. A leading byte order mark is ignored.
    ///
    /// An object may also have the arrays `tenants` and `owners` (see [`Users::with_access`]), and `"program": true`
    /// (see [`Users::with_program`]). Its `role` may be [`client`](Identity::into_client).
    ///
    /// # Errors
    /// Returns an error if the JSON has another shape, or if [`Users::new`] rejects the list.
    pub fn read(json: &str) -> Result<Users, ParseUsersError> {
        let mut json = serde_json::Deserializer::from_str(json.trim_start_matches('\u{feff}'));
        let mut entries = json.deserialize_any(OneOrMany)?;
        while json.end().is_err() {
            entries.extend(json.deserialize_any(OneOrMany)?);
        }
        Users::validate(entries.into_iter().map(Entry::from).collect())
    }

    /// Limits the person with this ID to tenants or owners.
    ///
    /// # Errors
    /// Returns an error if nobody has this ID.
    pub fn with_access(mut self, id: &str, access: Access) -> Result<Users, ParseUsersError> {
        self.entry_mut(id)?.access = access;
        Ok(self)
    }

    /// Declares that this ID belongs to a program. Its audit records then have [`ActorKind::Key`].
    ///
    /// # Errors
    /// Returns an error if nobody has this ID.
    pub fn with_program(mut self, id: &str) -> Result<Users, ParseUsersError> {
        self.entry_mut(id)?.is_program = true;
        Ok(self)
    }

    fn entry_mut(&mut self, id: &str) -> Result<&mut Entry, ParseUsersError> {
        self.0.iter_mut().find(|entry| entry.person.id == id).ok_or_else(|| ParseUsersError::Unknown(id.to_owned()))
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn with_token(&self, token: &str) -> Option<&Entry> {
        // Only digests are compared, so the timing reveals nothing about a token.
        self.with_digest(&digest(token))
    }

    pub(super) fn with_digest(&self, digest: &str) -> Option<&Entry> {
        self.0.iter().find(|entry| entry.person.token == digest)
    }

    /// Returns the ID and name of each person who shares a tenant with `access`. The staff of one tenant must not learn
    /// the names of another's.
    pub(super) fn colleagues(&self, access: &Access) -> Vec<(String, String)> {
        let shares_tenant = |entry: &Entry| {
            access.tenants().is_none_or(|own| own.iter().any(|tenant| entry.access.allows_tenant(tenant)))
        };
        let colleagues = self.0.iter().filter(|entry| shares_tenant(entry));
        colleagues.map(|entry| (entry.person.id.clone(), entry.person.name.clone())).collect()
    }
}

/// Returns the pairs of IDs that the two-person rule treats as one person.
fn same_persons(ids: BTreeSet<&String>) -> Vec<(&str, &str)> {
    let ids: Vec<&str> = ids.into_iter().map(String::as_str).collect();
    // The number of pairs is quadratic, so most of them must skip the slow Unicode comparison.
    let may_match =
        |one: &str, other: &str| !one.is_ascii() || !other.is_ascii() || one.trim().eq_ignore_ascii_case(other.trim());
    let pairs = ids.iter().enumerate().flat_map(|(at, one)| ids[at + 1..].iter().map(move |other| (*one, *other)));
    pairs.filter(|(one, other)| may_match(one, other) && is_same_person(one, other)).collect()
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

/// Returns whether `text` is a SHA-256 digest in lower-case hexadecimal.
fn is_digest(text: &str) -> bool {
    text.len() == 64 && text.bytes().all(|digit| matches!(digit, b'0'..=b'9' | b'a'..=b'f'))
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
        let people = Users::read(&format!("\u{feff}[{}]", anna(&digest))).unwrap();
        assert!(people.with_token(&token).is_some_and(|entry| entry.person.id == "anna" && !entry.person.payloads));
        assert!(people.with_token(&digest).is_none(), "a digest must not work as a token");
        assert!(matches!(Users::read(&format!("[{}]", anna("secret"))), Err(ParseUsersError::NoDigest(_))));
        let twice = format!("[{},{}]", anna(&digest), anna(&fresh_token().1));
        assert!(matches!(Users::read(&twice), Err(ParseUsersError::Twice(_))));
        assert!(matches!(Users::read("{}"), Err(ParseUsersError::Unreadable(_))));
    }
}
