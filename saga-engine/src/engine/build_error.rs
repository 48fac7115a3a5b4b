//! The reasons why an engine does not start.

use crate::authoring::NameClash;
use saga_store::{Capability, StoreError};
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

/// An error returned by [`EngineBuilder::start`](crate::EngineBuilder::start).
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum BuildError {
    /// The store failed or is unavailable.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// A saga's body changed without a new version, and runs of the old body are still open.
    #[error(
        "the body of `{saga}` v{version} was changed, and {open} runs of the old body are open: give the new body a higher \
         version, and register the old one beside it until those runs have ended"
    )]
    ChangedDefinition {
        /// The name of the saga.
        saga: String,
        /// The version that both bodies declare.
        version: u32,
        /// The number of open runs with another fingerprint.
        open: u64,
    },
    /// Two sagas have the same name and version, and different bodies.
    #[error("`{saga}` v{version} is registered twice with different bodies{}", duplicate_paths(saga, *version))]
    RegisteredTwice {
        /// The name of the saga.
        saga: &'static str,
        /// The version that both bodies declare.
        version: u32,
    },
    /// A saga has two steps or signals of one name, or starts a namesake of a registered saga.
    #[error(transparent)]
    NameClash(#[from] NameClash),
    /// A live worker of the store executes this saga's runs with the code of another saga.
    #[error(
        "`{path}` and another worker's `{other}` are both called `{saga}`, but act on different environments: give one of \
         them another name with `#[saga(name = \"..\")]`, or, if the saga has only moved, add `.moved_from(\"{other}\")`"
    )]
    #[non_exhaustive]
    NameInUse {
        /// The name that both sagas have.
        saga: &'static str,
        /// The path of this worker's saga.
        path: &'static str,
        /// The path of the other worker's saga.
        other: String,
    },
    /// A registered saga starts a child whose saga is not registered.
    #[error(
        "`{parent}` starts `{child}` v{version} as a child, but that saga is not registered: add `.saga::<{child}>()`"
    )]
    ChildMissing {
        /// The name of the registered saga.
        parent: &'static str,
        /// The name of the missing saga.
        child: &'static str,
        /// The version of the child that the parent starts.
        version: u32,
    },
    /// A parent was compiled against one version of its child, and a later version that `continues` it is incompatible.
    #[error(
        "`{child}` v{version} would run the children of `{parent}`, but it {why}: register the version of `{child}` that \
         `{parent}` starts too, or give `{parent}` a new version that starts v{version}"
    )]
    #[non_exhaustive]
    ChildUnfit {
        /// The saga that starts an earlier version of the child.
        parent: &'static str,
        /// The name of the child saga.
        child: &'static str,
        /// The version that continues the earlier one.
        version: u32,
        /// The difference that is incompatible with the parent.
        why: &'static str,
    },
    /// A registered saga needs an optional capability that the store lacks.
    #[error("`{saga}` v{version} needs a store with the capability `{capability:?}`: implement `{}`", capability.method())]
    #[non_exhaustive]
    CapabilityMissing {
        /// The name of the saga.
        saga: &'static str,
        /// The version of the saga.
        version: u32,
        /// The capability that the store lacks.
        capability: Capability,
    },
    /// A setting is out of range.
    #[error("{setting} must be {range}")]
    Setting {
        /// The name of the setting.
        setting: &'static str,
        /// A description of the allowed values.
        range: &'static str,
    },
}

/// The paths for the message of `RegisteredTwice`, by name and version. That released variant cannot take a new field.
static DUPLICATES: Mutex<BTreeMap<(&str, u32), [&str; 2]>> = Mutex::new(BTreeMap::new());

impl BuildError {
    pub(super) fn registered_twice(saga: &'static str, version: u32, paths: [&'static str; 2]) -> BuildError {
        DUPLICATES.lock().unwrap_or_else(PoisonError::into_inner).insert((saga, version), paths);
        BuildError::RegisteredTwice { saga, version }
    }
}

fn duplicate_paths(saga: &'static str, version: u32) -> String {
    let paths = DUPLICATES.lock().unwrap_or_else(PoisonError::into_inner).get(&(saga, version)).copied();
    paths.map_or_else(String::new, |[one, other]| {
        format!(", `{one}` and `{other}`: give one of them another `name` or `version`")
    })
}
