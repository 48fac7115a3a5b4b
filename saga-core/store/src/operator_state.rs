//! Typed state of operator actions, stored as JSON in registers.
//!
//! A *register* is a named text value in the store, which is changed by compare-and-swap.

use crate::error::{Refused, StoreError};
use crate::registers::families::OPERATOR_STATE;
use crate::{Store, limits, registers};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// A value that an operator action keeps between requests, such as a proposal that awaits approval.
///
/// It stays until an action deletes it, even if the run that it refers to is purged.
pub trait OperatorState: Serialize + DeserializeOwned {
    /// The name under which values of this type are stored. It has no spaces, and must never change.
    const KIND: &'static str;
    /// Whether each shard has its own copy, because its workers read it.
    #[doc(hidden)]
    const IS_ON_EVERY_SHARD: bool = false;
}

/// An [`OperatorState`] that was read from the store.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct StoredState<T> {
    /// The ID that it was created with, such as the ID of a run.
    pub id: String,
    /// The deserialized value.
    pub value: T,
    /// The stored text. Serializing the value again might not reproduce it.
    pub(crate) text: String,
}

/// A compare-and-set on one [`OperatorState`].
#[derive(Debug, Clone)]
pub struct StateChange {
    /// `None` if the change is only a condition.
    pub(crate) swap: Option<Swap>,
    /// An action of which the audit log must have no record after this number.
    pub(crate) unless_recorded: Option<(&'static str, u64)>,
}

/// Sets the register `name` to `value` if it holds `expected`. `None` stands for an absent register.
#[derive(Debug, Clone)]
pub(crate) struct Swap {
    pub(crate) name: String,
    pub(crate) expected: Option<String>,
    pub(crate) value: Option<String>,
    is_on_every_shard: bool,
}

pub(crate) fn register_name<T: OperatorState>(id: &str) -> String {
    OPERATOR_STATE.name(format_args!("{} {id}", T::KIND))
}

impl<T: OperatorState> StoredState<T> {
    pub(crate) fn find(registers: Vec<(String, String)>, name: &str) -> Result<Option<StoredState<T>>, StoreError> {
        registers.into_iter().find(|(found, _)| found == name).and_then(StoredState::decode).transpose()
    }

    /// Returns `None` if the register holds anything other than a `T`.
    pub(crate) fn decode((name, text): (String, String)) -> Option<Result<StoredState<T>, StoreError>> {
        let id = name.strip_prefix(&register_name::<T>(""))?.to_owned();
        Some(match serde_json::from_str(&text) {
            Ok(value) => Ok(StoredState { id, value, text }),
            Err(error) => Err(StoreError::NotAStore(format!("cannot deserialize the register `{name}`: {error}"))),
        })
    }
}

impl StateChange {
    /// Stores `value` under an ID that has no state of this type yet.
    ///
    /// # Errors
    /// Fails if the ID is too long or has control characters, or if the value cannot be serialized.
    pub fn create<T: OperatorState>(id: &str, value: &T) -> Result<StateChange, Refused> {
        limits::name("the name of an operator state", &register_name::<T>(id))?;
        Ok(StateChange::swap::<T>(id, None, Some(serialize(value)?)))
    }

    /// Replaces a state that has not changed since it was read.
    pub fn replace<T: OperatorState>(stored: &StoredState<T>, value: &T) -> Result<StateChange, Refused> {
        Ok(StateChange::swap::<T>(&stored.id, Some(stored.text.clone()), Some(serialize(value)?)))
    }

    /// Deletes a state that has not changed since it was read.
    pub fn delete<T: OperatorState>(stored: &StoredState<T>) -> StateChange {
        StateChange::swap::<T>(&stored.id, Some(stored.text.clone()), None)
    }

    fn swap<T: OperatorState>(id: &str, expected: Option<String>, value: Option<String>) -> StateChange {
        let swap = Swap { name: register_name::<T>(id), expected, value, is_on_every_shard: T::IS_ON_EVERY_SHARD };
        StateChange { swap: Some(swap), unless_recorded: None }
    }

    /// Adds a condition to a post: the audit log has no record of `action` after the record `after`.
    #[doc(hidden)]
    pub fn unless_recorded(change: Option<StateChange>, action: &'static str, after: u64) -> StateChange {
        StateChange { swap: change.and_then(|change| change.swap), unless_recorded: Some((action, after)) }
    }

    /// Returns whether the change applies to a copy on each shard.
    #[doc(hidden)]
    pub fn is_on_every_shard(&self) -> bool {
        self.swap.as_ref().is_some_and(|swap| swap.is_on_every_shard)
    }

    /// Returns the change that gives a shard's copy the result of this one, unless the shard already has that result.
    #[doc(hidden)]
    pub async fn for_shard(&self, shard: &dyn Store) -> Result<Option<StateChange>, StoreError> {
        let Some(swap) = &self.swap else { return Ok(None) };
        let unsupported = || StoreError::NotAStore("a shard has no registers".to_owned());
        let expected = registers::read(shard.registers().ok_or_else(unsupported)?, &swap.name).await?;
        if expected == swap.value {
            return Ok(None);
        }
        Ok(Some(StateChange { swap: Some(Swap { expected, ..swap.clone() }), ..*self }))
    }
}

/// Reads up to `limit` states of type `T` from each shard, starting at the ID `from`, and deletes the expired ones. It
/// writes no audit record, so use it only for states that no longer affect any action.
pub async fn forget_states<T: OperatorState>(
    store: &dyn Store,
    from: &str,
    limit: u32,
    is_expired: impl Fn(&T) -> bool,
) -> Result<(), StoreError> {
    for shard in store.shards().into_iter().chain([store]) {
        let Some(registers) = shard.registers() else { continue };
        for (name, text) in registers.registers_from(&register_name::<T>(from), limit).await? {
            let is_obsolete = match StoredState::decode((name.clone(), text.clone())) {
                Some(Ok(state)) => is_expired(&state.value),
                // The register is unreadable, or the page has run past the states of this type.
                Some(Err(_)) | None => false,
            };
            if is_obsolete {
                registers.swap_register(&name, Some(text), None).await?;
            }
        }
    }
    Ok(())
}

fn serialize(value: &impl Serialize) -> Result<String, Refused> {
    serde_json::to_string(value).map_err(|error| Refused::Rejected(format!("cannot serialize the state: {error}")))
}

#[cfg(test)]
mod tests {
    use super::register_name;
    use crate::breakers::Maintenance;
    use crate::known_server::{self, KnownServer};
    use crate::registers::families;
    use crate::start_keys::StoredKeyPolicy;
    use crate::{LimitSetting, recovery};
    use saga_model::recovery::Recovery;

    #[test]
    fn workers_read_the_registers_that_operator_actions_write() {
        assert_eq!(register_name::<Maintenance>(""), families::MAINTENANCE.prefix);
        assert_eq!(register_name::<LimitSetting>(""), families::LIMIT_SETTING.prefix);
        assert_eq!(register_name::<KnownServer>(known_server::ID), families::KNOWN_SERVER.prefix);
        assert_eq!(register_name::<Recovery>(recovery::ID), families::RECOVERY.prefix);
        assert_eq!(register_name::<StoredKeyPolicy>(StoredKeyPolicy::ID), families::KEY_POLICY.prefix);
    }
}
