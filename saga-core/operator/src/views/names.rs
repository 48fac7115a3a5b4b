//! The names under which people see runs.
//!
//! A run's name is its key. A run that another one started has a generated key, so it is named after that run, its
//! saga and the number of the call: `order-7/shipment#3`.

use crate::Operator;
use saga_engine::ClientError;
use saga_model::run::{CallNumber, RunId};
use saga_store::{Page, RunFilter, RunRow};
use std::collections::BTreeMap;

/// The number of ancestors that a name includes. A chain of detached runs can have any length.
const MAX_ANCESTORS: usize = 8;

/// The names of some runs. See [`Operator::run_names`].
#[derive(Debug, Clone, Default)]
pub struct RunNames {
    /// `None` if the run was purged, or the principal may not see it.
    ancestors: BTreeMap<RunId, Option<RunRow>>,
}

impl RunNames {
    /// Returns the name of the run with this key. That is the key itself unless the principal can see its parent.
    pub fn of<'a>(&'a self, tenant: &str, mut key: &'a str) -> String {
        let mut path = String::new();
        for _ in 0..MAX_ANCESTORS {
            let Some((parent, call, saga)) = origin(key) else { break };
            match self.ancestors.get(&parent) {
                Some(Some(parent)) if parent.tenant == tenant => key = &parent.key,
                _ => break,
            }
            path = format!("/{}{path}", call_name(saga, call));
        }
        format!("{key}{path}")
    }
}

/// Names one call of a step or child within its run, as in `shipment#3`.
pub fn call_name(step: &str, call: impl std::fmt::Display) -> String {
    format!("{step}#{call}")
}

/// Returns the run that has started the run with this key, as a child or as a detached run.
pub fn started_by(key: &str) -> Option<RunId> {
    Some(origin(key)?.0)
}

/// Splits a generated key, such as `<run ID>:3:shipment`, into the starting run, its call and the started saga.
fn origin(key: &str) -> Option<(RunId, &str, &str)> {
    let (parent, rest) = key.split_once(':')?;
    let (call, saga) = rest.split_once(':')?;
    let is_call = call == "after_undo" || call.parse().map(CallNumber).is_ok();
    if !is_call {
        return None;
    }
    Some((parent.parse().ok()?, call, saga))
}

/// Splits a child's name into that of its parent, and its saga and call.
fn split_name(name: &str) -> Option<(&str, (&str, &str))> {
    let (parent, child) = name.rsplit_once('/')?;
    Some((parent, child.rsplit_once('#')?))
}

impl Operator {
    /// Loads the names of the runs with these keys, with one read for each distinct ancestor.
    #[doc(hidden)]
    pub async fn run_names(&self, keys: Vec<&str>) -> Result<RunNames, ClientError> {
        let mut names = RunNames::default();
        let mut parents = Vec::from_iter(keys.into_iter().filter_map(|key| Some(origin(key)?.0)));
        for _ in 0..MAX_ANCESTORS {
            for parent in std::mem::take(&mut parents) {
                if let std::collections::btree_map::Entry::Vacant(unread) = names.ancestors.entry(parent) {
                    let row = unread.insert(self.client.store.run(parent).await?);
                    parents.extend(row.as_ref().and_then(|row| Some(origin(&row.key)?.0)));
                }
            }
        }
        Ok(names)
    }

    /// Returns the name of a run, or its ID if it was purged or the principal may not see it.
    #[doc(hidden)]
    pub async fn run_name(&self, run: RunId) -> Result<String, ClientError> {
        let Some(row) = self.client.store.run(run).await? else { return Ok(run.to_string()) };
        Ok(self.run_names(vec![&row.key]).await?.of(&row.tenant, &row.key))
    }

    /// Replaces the ID in the first `(run <ID>)` of a text, such as a stall reason, with that run's name.
    #[doc(hidden)]
    pub async fn with_run_name(&self, text: &str) -> Result<String, ClientError> {
        if let Some((before, rest)) = text.split_once("(run ")
            && let Some((run, after)) = rest.split_once(')')
            && let Ok(run) = run.parse()
        {
            return Ok(format!("{before}(run {}){after}", self.run_name(run).await?));
        }
        Ok(text.to_owned())
    }

    /// Looks up a run by its key, by `tenant/key`, or by its name.
    pub(super) async fn find_by_name(&self, tenant: &str, mut name: &str) -> Result<Option<RunRow>, ClientError> {
        // Strip children from the name until the rest is a key: `order-7/shipment#3` becomes `order-7`.
        let mut path = Vec::new();
        let mut found = self.find_by_key(tenant, name).await?;
        while found.is_none()
            && path.len() < MAX_ANCESTORS
            && let Some((parent, child)) = split_name(name)
        {
            path.push(child);
            name = parent;
            found = self.find_by_key(tenant, name).await?;
        }
        // Then descend again, by the generated key of each stripped child.
        while let (Some(parent), Some((saga, call))) = (&found, path.pop()) {
            found = self.client.store.find(&parent.tenant, &format!("{}:{call}:{saga}", parent.run)).await?;
        }
        Ok(found)
    }

    /// Returns the children with this name, in any tenant.
    pub(super) async fn children_named(&self, name: &str, page: Page) -> Result<Vec<RunRow>, ClientError> {
        let mut found = Vec::new();
        let mut key = name;
        for _ in 0..MAX_ANCESTORS {
            let Some((parent, _)) = split_name(key) else { break };
            key = parent;
            let filter = RunFilter { key: Some(key.to_owned()), ..RunFilter::default() };
            for root in self.client.store.list(filter, page).await? {
                found.extend(self.find_by_name(&root.tenant, name).await?);
            }
        }
        Ok(found)
    }

    async fn find_by_key(&self, tenant: &str, name: &str) -> Result<Option<RunRow>, ClientError> {
        let store = &self.client.store;
        let mut found = store.find(tenant, name).await?;
        // A principal with only one tenant need not name it.
        if found.is_none()
            && tenant.is_empty()
            && let Some(only) = self.only_tenant()
        {
            found = store.find(only, name).await?;
        }
        // Lists print keys as `tenant/key`.
        if found.is_none()
            && tenant.is_empty()
            && let Some((tenant, key)) = name.split_once('/')
        {
            found = store.find(tenant, key).await?;
        }
        Ok(found)
    }
}
