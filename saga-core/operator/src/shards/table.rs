//! The mapping from tenants to shards.
//!
//! Unlisted tenants are on the first shard, because hashing would move tenants whenever a shard is added.

use saga_store::limits;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::fmt;

/// The list of shards, and the tenants on each.
///
/// Parse it with [`ShardTable::from_json`], or deserialize it as part of your own configuration. Its `Debug` output
/// omits the addresses, which may contain passwords.
#[derive(Clone, Deserialize)]
#[serde(try_from = "UncheckedTable")]
pub struct ShardTable {
    shards: Vec<Shard>,
    by_tenant: BTreeMap<String, usize>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = r#"{"shards": [..]}"#)]
struct UncheckedTable {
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

/// The error for an invalid [`ShardTable`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct BadShardTable(String);

impl TryFrom<UncheckedTable> for ShardTable {
    type Error = BadShardTable;

    fn try_from(UncheckedTable { shards }: UncheckedTable) -> Result<ShardTable, BadShardTable> {
        let invalid = |message: String| Err(BadShardTable(message));
        if shards.is_empty() {
            return invalid("the table has no shards: at least one is required".to_owned());
        }
        let mut by_tenant = BTreeMap::new();
        for (index, Shard { name, address, tenants }) in shards.iter().enumerate() {
            let is_plain = |character: char| character.is_alphanumeric() || "-_.".contains(character);
            if name.is_empty() || !name.chars().all(is_plain) {
                return invalid(format!(
                    "shard {} needs a name of alphanumeric characters, `-`, `_` or `.`",
                    index + 1
                ));
            }
            if address.trim().is_empty() {
                return invalid(format!("the shard `{name}` has no connection URL or path"));
            }
            if shards[..index].iter().any(|other| other.name == *name) {
                return invalid(format!("two shards are called `{name}`: give each its own name"));
            }
            if let Some(other) = shards[..index].iter().find(|other| other.address == *address) {
                return invalid(format!("the shards `{}` and `{name}` have the same URL or path", other.name));
            }
            for tenant in tenants {
                if limits::name("a tenant", tenant).is_err() || tenant.trim() != tenant {
                    return invalid(format!(
                        "{tenant:?} on the shard `{name}` is not a valid tenant: expected 1 to 255 bytes without surrounding spaces"
                    ));
                }
                if let Some(other) = by_tenant.insert(tenant.clone(), index)
                    && other != index
                {
                    let other = &shards[other].name;
                    return invalid(format!(
                        "the tenant `{tenant}` is on the shards `{other}` and `{name}`: keep the one that has its runs"
                    ));
                }
            }
        }
        Ok(ShardTable { shards, by_tenant })
    }
}

impl ShardTable {
    /// Parses a table such as `{"shards": [{"name": "eu", "address": "postgres://..", "tenants": ["acme"]}]}`.
    /// `tenants` is optional.
    ///
    /// # Errors
    /// Fails if the JSON is malformed, a name is invalid, or two shards share a name, an address or a tenant.
    pub fn from_json(text: &str) -> Result<ShardTable, BadShardTable> {
        serde_json::from_str(text.trim_start_matches('\u{feff}')).map_err(|error| {
            let message = error.to_string();
            // serde quotes a misplaced string in its error, and that string may be a URL with a password.
            BadShardTable(match message.rsplit_once(", expected ") {
                Some((_, expected)) if message.contains("://") => {
                    format!("found a connection URL in the wrong position: expected {expected}")
                }
                _ => message,
            })
        })
    }

    /// Returns the name of this tenant's shard. Unlisted tenants and runs without a tenant are on the first shard.
    pub fn shard_of(&self, tenant: &str) -> &str {
        self.name(self.index_of(tenant))
    }

    /// Iterates over the shards' names and addresses, in table order.
    pub fn addresses(&self) -> impl Iterator<Item = (&str, &str)> {
        self.shards.iter().map(|shard| (shard.name.as_str(), shard.address.as_str()))
    }

    pub(super) fn index_of(&self, tenant: &str) -> usize {
        self.by_tenant.get(tenant).copied().unwrap_or(0)
    }

    pub(super) fn name(&self, index: usize) -> &str {
        &self.shards[index].name
    }

    pub(super) fn tenants(&self) -> impl Iterator<Item = &str> {
        self.by_tenant.keys().map(String::as_str)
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
    fn unlisted_tenants_are_on_the_first_shard() {
        let table = table(r#"{"name": "a", "address": "URL1"}, {"name": "b", "address": "URL2", "tenants": ["acme"]}"#)
            .unwrap();
        assert_eq!(["acme", "Acme", ""].map(|tenant| table.shard_of(tenant)), ["b", "a", "a"]);
        assert!(!format!("{table:?}").contains("hunter2"));
    }

    #[test]
    fn errors_give_the_reason_and_hide_passwords() {
        for (shards, fragment) in [
            ("", "no shard"),
            (r#""URL""#, r#"expected {"name""#),
            (r#"{"name": "URL", "address": "a"}"#, "shard 1 needs a name"),
            (r#"{"name": "a", "address": "URL", "tenant": ["x"]}"#, "unknown field `tenant`"),
            (r#"{"name": "a", "address": "URL", "tenants": ["x "]}"#, "is not a valid tenant"),
            (r#"{"name": "a", "address": "URL"}, {"name": "b", "address": "URL"}"#, "the same URL or path"),
            (
                r#"{"name": "a", "address": "1", "tenants": ["x"]}, {"name": "b", "address": "2", "tenants": ["x"]}"#,
                "`a` and `b`",
            ),
        ] {
            let error = table(shards).unwrap_err().to_string();
            assert!(error.contains(fragment) && !error.contains("hunter2"), "{shards}: {error}");
        }
    }
}
