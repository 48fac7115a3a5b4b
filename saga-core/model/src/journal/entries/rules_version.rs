//! The version of the engine's defaults, which a run keeps until it ends.

use serde::{Deserialize, Serialize};

/// The version of the engine's defaults that a run started with. An upgrade does not change the behaviour of open runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RulesVersion(u32);

impl RulesVersion {
    /// An idempotency key is trusted forever, unless its step declares `ttl`.
    pub const ORIGINAL: RulesVersion = RulesVersion(0);
    /// Without `ttl`, a key is trusted for [`DEFAULT_MEMORY`](crate::contract::DEFAULT_MEMORY).
    pub const EXPIRING_KEYS: RulesVersion = RulesVersion(1);
    /// In a part, `since` with a version above the saga's own is false.
    pub const SINCE_IN_PARTS: RulesVersion = RulesVersion(2);
    /// If a step's call number depends on the order of replies, its key has its position instead.
    pub const POSITIONAL_KEYS: RulesVersion = RulesVersion(3);
    /// The body receives no recorded value that has an unknown field or variant.
    pub const VALUES_IN_FULL: RulesVersion = RulesVersion(4);
    /// The version of new runs.
    pub const CURRENT: RulesVersion = RulesVersion::VALUES_IN_FULL;
}
