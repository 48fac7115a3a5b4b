//! The sizes with which operators replace those of declared limits, at run time.

use crate::operator_state::{OperatorState, StoredState};
use crate::registers::families::LIMIT_SETTING;
use crate::registers::next_page;
use crate::{RegisterStore, StoreError, limits};
use saga_model::contract::LimitSize;
use saga_model::payload::Payload;
use saga_model::run::Timestamp;
use serde::{Deserialize, Serialize};

/// An operator's setting for a limit, or for one of its keys.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LimitSetting {
    /// The name of the limit.
    pub limit: String,
    /// The key, or `None` for all keys that have no setting of their own.
    pub key: Option<String>,
    /// The size that replaces the declared one.
    pub size: LimitSize,
    /// The ID of the operator.
    pub by: String,
    /// The time of the change.
    pub at: Timestamp,
}

impl OperatorState for LimitSetting {
    const KIND: &'static str = "limit";
    const IS_ON_EVERY_SHARD: bool = true;
}

impl LimitSetting {
    /// The most settings in one store. Workers read all of them every few seconds.
    pub const MAX: usize = limits::LONGEST_BATCH as usize;

    /// Returns the ID under which a setting is stored.
    pub fn id(limit: &str, key: Option<&str>) -> String {
        Payload::from_bytes(serde_json::json!([limit, key]).to_string().into_bytes()).digest()
    }

    /// Returns all valid settings. It skips a damaged one, which must not stop the workers.
    pub async fn read_all(registers: &dyn RegisterStore) -> Result<Vec<LimitSetting>, StoreError> {
        // The registers that follow can be many, so a store without settings is not read in full pages.
        let mut page_size = 4;
        let mut from = LIMIT_SETTING.prefix.to_owned();
        let mut settings = Vec::new();
        loop {
            let mut found = registers.registers_from(&from, page_size).await?;
            found.retain(|(name, _)| name.starts_with(LIMIT_SETTING.prefix));
            let next = next_page(&found, page_size);
            for stored in found.into_iter().filter_map(StoredState::<LimitSetting>::decode) {
                match stored.map(|stored| stored.value) {
                    Ok(setting) if setting.size.flaw().is_none() => settings.push(setting),
                    Ok(LimitSetting { limit, .. }) => {
                        tracing::warn!(target: "saga_core::store", limit, "ignoring an invalid setting of a limit");
                    }
                    Err(error) => tracing::warn!(target: "saga_core::store", %error, "cannot read a limit's setting"),
                }
            }
            let Some(next) = next else { return Ok(settings) };
            from = next;
            page_size = (page_size * 16).min(limits::LONGEST_BATCH);
        }
    }
}
