//! The reasons why an engine does not start.

use crate::authoring::NameClash;
use crate::runtime::registry::Registry;
use crate::runtime::revisions::Conflict;
use saga_model::definition::Definition;
use saga_store::{Capability, StoreError};
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

/// An error returned by [`EngineBuilder::start`](crate::EngineBuilder::start) and
/// [`EngineBuilder::run_due`](crate::EngineBuilder::run_due).
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum BuildError {
    /// The store failed or is unavailable.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// A saga's body changed without a new version, and it cannot continue the open runs of the old body.
    #[error(
        "the body of `{saga}` v{version} was changed, and {open} runs of the old body are open: {}",
        detail(saga, *version)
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
    #[error("`{saga}` v{version} is registered twice with different bodies{}", detail(saga, *version))]
    RegisteredTwice {
        /// The name of the saga.
        saga: &'static str,
        /// The version that both bodies declare.
        version: u32,
    },
    /// A saga has two steps or signals of one name, or starts a saga that shares its name with another registered one.
    #[error(transparent)]
    NameClash(#[from] NameClash),
    /// Never returned. It remains for the programs that match on it.
    #[doc(hidden)]
    #[error("`{path}` and another worker's `{other}` are both called `{saga}`")]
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
        "`{parent}` starts `{child}` v{version} as a child, but that saga is not registered: add `.saga::<{}>()`",
        BuildError::type_of_child(parent, child, *version)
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
    /// An override, such as a [`step_policy`](crate::EngineBuilder::step_policy), is invalid or matches nothing.
    #[error("cannot override the {kind} `{target}`: {reason}")]
    #[non_exhaustive]
    InvalidOverride {
        /// The kind of the overridden item, such as `step` or `limit`.
        kind: &'static str,
        /// Its name or Rust path.
        target: String,
        /// The problem and its remedy.
        reason: String,
    },
    /// A setting is out of range.
    #[error("{setting} must be {range}")]
    Setting {
        /// The name of the setting.
        setting: &'static str,
        /// A description of the allowed values.
        range: &'static str,
    },
    /// The budget of [`run_due`](crate::EngineBuilder::run_due) has no room for an attempt that takes its whole timeout.
    #[error("the budget must be at least {minimum:?}{}", budget_advice(*step))]
    #[non_exhaustive]
    BudgetTooShort {
        /// The shortest budget that the registered steps allow.
        minimum: Duration,
        /// The step with the longest timeout among those that cannot resume from a checkpoint, if there is one.
        step: Option<&'static str>,
    },
}

fn budget_advice(step: Option<&str>) -> String {
    match step {
        Some(step) => format!(", so that `{step}` can finish: raise the budget, or give that step a shorter `timeout`"),
        None => String::new(),
    }
}

/// Extra text for the messages of `ChangedDefinition` and `RegisteredTwice`. A new field in those variants would break
/// released programs, so the text is kept here. The key is the address of the error's `saga` string and the version, so
/// that the errors of two engines in one process stay apart.
static DETAILS: Mutex<BTreeMap<(usize, u32), String>> = Mutex::new(BTreeMap::new());

/// The Rust types for the message of `ChildMissing`, which is released too, by parent, child and version.
static MISSING_CHILDREN: Mutex<BTreeMap<(&str, &str, u32), &str>> = Mutex::new(BTreeMap::new());

impl BuildError {
    pub(super) fn child_missing(registry: &Registry, parent: &Definition, child: &Definition) -> BuildError {
        let parent = parent.name;
        let version = child.version;
        let child = child.name;
        let parents = registry.sorted().filter(|saga| saga.definition.name == parent);
        let mut started = parents.flat_map(|saga| &saga.types.children);
        let found = started.find(|(other, _)| (other.name, other.version) == (child, version));
        let entry = found.map(|(_, identity)| ((parent, child, version), identity.in_code()));
        MISSING_CHILDREN.lock().unwrap_or_else(PoisonError::into_inner).extend(entry);
        BuildError::ChildMissing { parent, child, version }
    }

    /// Returns the Rust type of the child in a `ChildMissing` with these fields.
    #[doc(hidden)]
    pub fn type_of_child(parent: &'static str, child: &'static str, version: u32) -> &'static str {
        let types = MISSING_CHILDREN.lock().unwrap_or_else(PoisonError::into_inner);
        types.get(&(parent, child, version)).copied().unwrap_or(child)
    }

    pub(super) fn registered_twice(saga: &'static str, version: u32, [one, other]: [&'static str; 2]) -> BuildError {
        set_detail(saga, version, format!(", `{one}` and `{other}`: give one of them another `name` or `version`"));
        BuildError::RegisteredTwice { saga, version }
    }

    pub(super) fn changed_definition(Conflict { saga, version, open, reason }: Conflict) -> BuildError {
        let unknown = "the store has no record of the old body's calls: if they are unchanged, start a worker with the old \
                       body and this release of typed-sagas once";
        set_detail(
            &saga,
            version,
            format!(
                "{}. If the saga's own body has changed, give the new body a higher version, and register the old one \
             beside it until those runs have ended, or continue it",
                reason.as_deref().unwrap_or(unknown)
            ),
        );
        BuildError::ChangedDefinition { saga, version, open }
    }
}

fn set_detail(saga: &str, version: u32, detail: String) {
    DETAILS.lock().unwrap_or_else(PoisonError::into_inner).insert((saga.as_ptr().addr(), version), detail);
}

fn detail(saga: &str, version: u32) -> String {
    let details = DETAILS.lock().unwrap_or_else(PoisonError::into_inner);
    details.get(&(saga.as_ptr().addr(), version)).cloned().unwrap_or_default()
}
