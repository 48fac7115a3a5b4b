//! The key policy of a store: how long it remembers the keys of purged runs, and whether keys determine run IDs.
//!
//! The store enforces the policy, so no client needs a setting. A store without the policy's register remembers no key,
//! so a start there needs only that one lookup. PostgreSQL's `015_start_keys.sql` repeats these rules.

use crate::error::{Refused, StoreError};
use crate::operator_state::OperatorState;
use crate::registers::families::{KEY_POLICY, PURGED_START_KEY, RUN_ID_SEED};
use crate::registers::{self, Listed, RegisterStore};
use crate::writes::NewRun;
use crate::{Capability, Store};
use saga_model::identity;
use saga_model::run::{RunId, Timestamp};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;
use uuid::Uuid;

/// The register with the store's [`KeyPolicy`]. If it is absent, a backend need not check the key of a start.
pub const KEY_POLICY_REGISTER: &str = KEY_POLICY.prefix;

const SEED: &str = RUN_ID_SEED.prefix;

/// The time for which a store remembers purged keys under `Defaults::V1`. It covers a job that runs once a year.
const DEFAULT_REMEMBER_FOR: Duration = Duration::from_secs(400 * 86_400);

/// The way in which a store treats the keys of starts. Without a policy, a purge frees a key, and run IDs are random.
///
/// An engine with `Defaults::V1` gives such a store a policy that derives run IDs, and remembers other keys for 400 days.
/// It never changes a policy that an operator has set.
///
#[doc = include_str!("docs/key_policy.md")]
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct KeyPolicy {
    /// The time after a purge for which a start with the run's key fails with [`Refused::KeyPurged`].
    pub remember_for: Duration,
    /// Whether a run's ID follows from the store, the tenant, the saga and the key, so that a start which is repeated
    /// after a restore sends the same step keys. The key of such a run is remembered permanently.
    pub derive_run_ids: bool,
}

impl KeyPolicy {
    /// Sets the time for which purged keys are remembered, at most 36,500 days.
    #[must_use]
    pub fn remember_for(self, remember_for: Duration) -> KeyPolicy {
        KeyPolicy { remember_for, ..self }
    }

    /// Sets whether run IDs are derived from keys.
    #[must_use]
    pub fn derive_run_ids(self, derive_run_ids: bool) -> KeyPolicy {
        KeyPolicy { derive_run_ids, ..self }
    }
}

/// The value of [`KEY_POLICY_REGISTER`].
#[derive(Debug, Serialize, Deserialize)]
pub struct StoredKeyPolicy {
    /// The policy.
    #[serde(flatten)]
    pub policy: KeyPolicy,
    /// The time at which an operator set it. `None` if no operator did.
    pub at: Option<Timestamp>,
}

impl StoredKeyPolicy {
    /// The ID of this operator state.
    pub const ID: &str = "store";
}

impl OperatorState for StoredKeyPolicy {
    const KIND: &'static str = "key-policy";
    const IS_ON_EVERY_SHARD: bool = true;
}

/// The value of a remembered key's register.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct PurgedKey {
    pub(crate) run: RunId,
    /// `None` if the key stays taken.
    pub(crate) until: Option<Timestamp>,
}

impl PurgedKey {
    pub(crate) fn register(tenant: &str, key: &str) -> String {
        PURGED_START_KEY.name(format_args!("{:032x}", identity::start_key(tenant, key)))
    }

    fn has_expired(&self, now: Timestamp) -> bool {
        self.until.is_some_and(|until| until <= now)
    }
}

/// Returns whether a run was given a key. Otherwise, its key is its ID.
pub fn has_key(run: RunId, key: &str) -> bool {
    key != run.0.as_hyphenated().encode_lower(&mut Uuid::encode_buffer())
}

/// The registers that decide whether some keys may start runs. Read them after finding that no run has those keys: in
/// the other order, a purge in between would go unnoticed.
#[derive(Debug, Default)]
pub struct KeyRegisters(pub(crate) BTreeMap<String, String>);

impl From<Vec<(String, String)>> for KeyRegisters {
    fn from(registers: Vec<(String, String)>) -> KeyRegisters {
        KeyRegisters(registers.into_iter().collect())
    }
}

impl KeyRegisters {
    /// Returns the names to read for these tenants and keys. The policy is the first.
    pub fn names<'a>(keys: impl IntoIterator<Item = (&'a str, &'a str)>) -> Vec<String> {
        let purged = keys.into_iter().map(|(tenant, key)| PurgedKey::register(tenant, key));
        [KEY_POLICY_REGISTER, SEED].map(str::to_owned).into_iter().chain(purged).collect()
    }

    /// Reads the policy of one shard, and the register of a tenant's key if one is given.
    pub async fn read<S: Store + ?Sized>(store: &S, key: Option<(&str, &str)>) -> Result<KeyRegisters, StoreError> {
        let mut found = BTreeMap::new();
        let Some(store) = registers::of(store).await? else { return Ok(KeyRegisters(found)) };
        for name in KeyRegisters::names(key) {
            found.extend(registers::read(store, &name).await?.map(|value| (name, value)));
            // The policy is read first. Without one, the other registers do not matter.
            if found.is_empty() {
                break;
            }
        }
        Ok(KeyRegisters(found))
    }

    pub(crate) fn get<T: DeserializeOwned>(&self, name: &str) -> Result<Option<T>, Refused> {
        let value = self.0.get(name).map(|text| serde_json::from_str(text)).transpose();
        value.map_err(|error| Refused::Rejected(format!("cannot deserialize the register `{name}`: {error}")))
    }

    /// Returns the store's policy.
    pub fn policy(&self) -> Result<KeyPolicy, Refused> {
        Ok(self.get(KEY_POLICY_REGISTER)?.unwrap_or_default())
    }

    /// Returns the seed of run IDs, if the policy derives them.
    pub fn seed(&self) -> Result<Option<Uuid>, Refused> {
        if !self.policy()?.derive_run_ids {
            return Ok(None);
        }
        match self.0.get(SEED).and_then(|seed| seed.parse().ok()) {
            Some(seed) => Ok(Some(seed)),
            None => Err(Refused::Rejected(format!("expected a UUID in the register `{SEED}`"))),
        }
    }

    /// Refuses a key that the store remembers.
    pub fn check_key(&self, tenant: &str, key: &str, now: Timestamp) -> Result<(), Refused> {
        match self.get::<PurgedKey>(&PurgedKey::register(tenant, key))?.filter(|purged| !purged.has_expired(now)) {
            Some(PurgedKey { run, until }) => Err(Refused::KeyPurged { key: key.to_owned(), run, until }),
            None => Ok(()),
        }
    }

    /// Checks the key and the ID of a client's start. No stored run may have its key.
    pub fn check_start(&self, new: &NewRun, now: Timestamp) -> Result<(), Refused> {
        if !self.0.contains_key(KEY_POLICY_REGISTER) {
            return Ok(());
        }
        self.check_key(&new.tenant, &new.key, now)?;
        let seed = self.seed()?;
        let expected = seed.map(|seed| identity::keyed_run(seed, &new.tenant, &new.definition.saga, &new.key));
        let derived = if identity::is_keyed_run(new.run) { Some(new.run) } else { None };
        if derived == expected { Ok(()) } else { Err(Refused::WrongRunId { seed }) }
    }
}

/// Returns the ID for a start. `seed` comes from [`KeyRegisters::seed`].
pub fn run_id(seed: Option<Uuid>, tenant: &str, saga: &str, key: Option<&str>) -> RunId {
    match (seed, key) {
        (Some(seed), Some(start_key)) => identity::keyed_run(seed, tenant, saga, start_key),
        _ => RunId::fresh(),
    }
}

/// Stores the seed of run IDs. It follows from the store's ID, so it is the same if a restore has lost it.
pub async fn create_seed(store: &dyn RegisterStore) -> Result<(), StoreError> {
    let seed = identity::run_id_seed(registers::store_id(store).await?);
    RUN_ID_SEED.single::<Uuid>(store).swap_text(None, Some(seed.to_string())).await?;
    Ok(())
}

/// Gives all later starts other IDs than those of the lost period that ended at `until`.
///
/// For example, an order was charged and refunded in that period, and its start is repeated a day after the recovery.
/// With its former ID, the provider would replay the successful charge, and the order would ship unpaid.
pub async fn replace_seed(store: &dyn RegisterStore, until: Timestamp) -> Result<(), StoreError> {
    let register = RUN_ID_SEED.single::<Uuid>(store);
    // The seed is stored even without a policy, because the lost commits may have had one, which an operator sets again.
    let seed = identity::run_id_seed_after(registers::store_id(store).await?, until).to_string();
    while !register.swap_text(register.read_text().await?, Some(seed.clone())).await? {}
    Ok(())
}

/// Makes one shard remember purged keys and derive run IDs, unless it has a policy. Returns `false` if it cannot enforce any.
pub async fn set_default_policy(shard: &dyn Store) -> Result<bool, StoreError> {
    let Some(table) = shard.registers() else { return Ok(false) };
    if !shard.supports(Capability::KeyPolicy).await? {
        return Ok(false);
    }
    let register = KEY_POLICY.single(table);
    let current = register.read_text().await?;
    // After a restore has lost the policy, the purge of a run with a derived ID writes an empty one. Nobody chose that.
    if current.as_deref().is_none_or(|text| text == "{}") {
        let policy = KeyPolicy::default().remember_for(DEFAULT_REMEMBER_FOR).derive_run_ids(true);
        create_seed(table).await?;
        // If the swap fails, an operator or another engine has just set a policy.
        register.swap(current, Some(&StoredKeyPolicy { policy, at: None })).await?;
    }
    Ok(true)
}

/// Deletes the expired digests of one page. The page starts at a random digest, so workers need not coordinate.
pub async fn sweep(store: &dyn Store) -> Result<(), StoreError> {
    let Some(table) = store.registers() else { return Ok(()) };
    if !store.supports(Capability::KeyPolicy).await? || !PURGED_START_KEY.has_any(table).await? {
        return Ok(());
    }
    let from = PURGED_START_KEY.name(Uuid::new_v4().simple());
    let now = store.now().await?;
    let mut page = PURGED_START_KEY.page(table, Some(&from)).await?;
    // The page has reached the last digest, so it wraps around to the first.
    if page.next.is_none() {
        let first = PURGED_START_KEY.page(table, None).await?;
        page.entries.extend(first.entries.into_iter().filter(|(name, _)| *name < from));
    }
    for Listed { name, text, value } in PURGED_START_KEY.decode_all::<PurgedKey>(table, page.entries).await? {
        if value.has_expired(now) {
            table.swap_register(&name, Some(text), None).await?;
        }
    }
    Ok(())
}
