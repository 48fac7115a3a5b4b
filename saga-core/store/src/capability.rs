//! The optional parts of a store.

/// An optional part of a store: see [`Store::supports`](crate::Store::supports).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Capability {
    /// Starting the next turn of an endless saga.
    EndlessSagas,
    /// Registers, which sagas with `limit`, `exclusive` or `once` need.
    Registers,
    /// Stored schedules.
    Schedules,
    /// Looking up a message by its deduplication ID.
    Deduplication,
    /// Enforcing a key policy, which remembers purged keys and derives run IDs.
    KeyPolicy,
}

impl Capability {
    /// Returns the name of the method that provides the capability, for error messages.
    pub fn method(self) -> &'static str {
        match self {
            Capability::EndlessSagas => "Store::begin_again",
            Capability::Registers => "Store::registers",
            Capability::Schedules => "Store::schedules",
            Capability::KeyPolicy => "Backend::enforces_key_policy",
            Capability::Deduplication => "Store::deduplication",
        }
    }
}
