//! The JSON of the key in an intent: a string if it is from another system, and otherwise `{"positional":<key>}`.
//!
//! A worker that knows no positions must refuse the entry, because it would send other short keys and undo keys.

use crate::key::{CallId, KeyTarget, ParsedKey};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum StoredKey<T> {
    Adopted(T),
    Positional { positional: T },
}

pub(super) fn serialize<S: Serializer>(key: &Option<String>, serializer: S) -> Result<S::Ok, S::Error> {
    let stored = key.as_ref().map(|key| match ParsedKey::of(key) {
        Some(ParsedKey::Long(KeyTarget { call: CallId::Position(_), .. }, _)) => {
            StoredKey::Positional { positional: key }
        }
        _ => StoredKey::Adopted(key),
    });
    stored.serialize(serializer)
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    match Option::deserialize(deserializer)? {
        Some(StoredKey::Adopted(key) | StoredKey::Positional { positional: key }) => Ok(Some(key)),
        None => Ok(None),
    }
}
