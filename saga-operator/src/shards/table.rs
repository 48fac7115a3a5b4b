//! The table from tenant to shard. Decides that a tenant that it does not name is on the first shard: a hash would move tenants when a shard is added.

use saga_store::limits;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::fmt;

/// Says which shards there are, and on which of them each tenant has its runs.
///
/// Read it with [`ShardTable::from_json`], or with serde as a part of your own configuration. It never prints an address, which may have a password.
#[derive(Clone, Deserialize)]
#[serde(try_from = "Written")]
pub struct ShardTable {
    shards: Vec<Shard>,
    places: BTreeMap<String, usize>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = r#"{"shards": [..]}"#)]
struct Written {
    shards: Vec<Shard>,
}

#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields, expecting = r#"{"name": .., "address": .., "tenants": [..]}"#)]
struct Shard {
    name: String,
    address: String,
    #[serde(default)]
    tenants: Vec<String>,
}

/// What is wrong with a table of shards.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct BadShardTable(String);

impl TryFrom<Written> for ShardTable {
    type Error = BadShardTable;

    fn try_from(Written { shards }: Written) -> Result<ShardTable, BadShardTable> {
        let wrong = |words: String| Err(BadShardTable(words));
        if shards.is_empty() {
            return wrong("the table has no shard: it needs at least one".to_owned());
        }
        let mut places = BTreeMap::new();
        for (place, Shard { name, address, tenants }) in shards.iter().enumerate() {
            let is_plain = |letter: char| letter.is_alphanumeric() || "-_.".contains(letter);
            if name.is_empty() || !name.chars().all(is_plain) {
                return wrong(format!("shard {} needs a name of letters, digits, `-`, `_` and `.`", place + 1));
            }
            if address.trim().is_empty() {
                return wrong(format!("the shard `{name}` has no address"));
            }
            if shards[..place].iter().any(|other| other.name == *name) {
                return wrong(format!("two shards are called `{name}`: give each its own name"));
            }
            if let Some(other) = shards[..place].iter().find(|other| other.address == *address) {
                return wrong(format!("the shards `{}` and `{name}` have the same address", other.name));
            }
            for tenant in tenants {
                if limits::name("a tenant", tenant).is_err() || tenant.trim() != tenant {
                    return wrong(format!(
                        "{tenant:?} on the shard `{name}` is no tenant: write 1 to 255 bytes without spaces around them"
                    ));
                }
                if let Some(other) = places.insert(tenant.clone(), place).filter(|other| *other != place) {
                    let other = &shards[other].name;
                    return wrong(format!(
                        "the tenant `{tenant}` is on the shards `{other}` and `{name}`: keep the one that has its runs"
                    ));
                }
            }
        }
        Ok(ShardTable { shards, places })
    }
}

impl ShardTable {
    /// Reads `{"shards": [{"name": "one", "address": "postgres://.."}, {"name": "two", "address": "postgres://..", "tenants": ["acme"]}]}`.
    ///
    /// # Errors
    /// When the text has another form, or names a shard, an address or a tenant twice.
    pub fn from_json(text: &str) -> Result<ShardTable, BadShardTable> {
        serde_json::from_str(text.trim_start_matches('\u{feff}')).map_err(|error| {
            let words = error.to_string();
            // serde quotes a text that stands in a wrong place, and that may be an address.
            BadShardTable(match words.rsplit_once(", expected ").filter(|_| words.contains("://")) {
                Some((_, expected)) => format!("an address stands in a wrong place: expected {expected}"),
                None => words,
            })
        })
    }

    /// The name of the shard that has the runs of this tenant. The first shard has all tenants that the table does not name, and the runs without a tenant.
    pub fn shard_of(&self, tenant: &str) -> &str {
        self.name(self.place_of(tenant))
    }

    /// The names of the shards with their addresses, in the order of the table.
    pub fn addresses(&self) -> impl Iterator<Item = (&str, &str)> {
        self.shards.iter().map(|shard| (shard.name.as_str(), shard.address.as_str()))
    }

    pub(super) fn place_of(&self, tenant: &str) -> usize {
        self.places.get(tenant).copied().unwrap_or(0)
    }

    pub(super) fn name(&self, place: usize) -> &str {
        &self.shards[place].name
    }

    pub(super) fn tenants(&self) -> impl Iterator<Item = &str> {
        self.places.keys().map(String::as_str)
    }
}

impl fmt::Debug for ShardTable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.shards.iter().map(|shard| (&shard.name, &shard.tenants))).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(shards: &str) -> Result<ShardTable, BadShardTable> {
        ShardTable::from_json(
            &format!("\u{feff}{{\"shards\": [{shards}]}}\r\n").replace("URL", "postgres://ann:hunter2@db"),
        )
    }

    #[test]
    fn tenants_that_are_not_named_are_on_the_first_shard() {
        let table = table(r#"{"name": "a", "address": "URL1"}, {"name": "b", "address": "URL2", "tenants": ["acme"]}"#)
            .unwrap();
        assert_eq!(["acme", "Acme", ""].map(|tenant| table.shard_of(tenant)), ["b", "a", "a"]);
        assert!(!format!("{table:?}").contains("hunter2"));
    }

    #[test]
    fn a_wrong_table_says_why_and_keeps_its_passwords() {
        for (shards, words) in [
            ("", "no shard"),
            (r#""URL""#, r#"expected {"name""#),
            (r#"{"name": "URL", "address": "a"}"#, "shard 1 needs a name"),
            (r#"{"name": "a", "address": "URL", "tenant": ["x"]}"#, "unknown field `tenant`"),
            (r#"{"name": "a", "address": "URL", "tenants": ["x "]}"#, "is no tenant"),
            (r#"{"name": "a", "address": "URL"}, {"name": "b", "address": "URL"}"#, "the same address"),
            (
                r#"{"name": "a", "address": "1", "tenants": ["x"]}, {"name": "b", "address": "2", "tenants": ["x"]}"#,
                "`a` and `b`",
            ),
        ] {
            let error = table(shards).unwrap_err().to_string();
            assert!(error.contains(words) && !error.contains("hunter2"), "{shards}: {error}");
        }
    }
}
