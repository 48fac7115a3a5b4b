//! The registers that the writes of one transaction add and delete.
//!
//! A *register* is a named value that is stored apart from the runs. The changes are collected here, and written last.

use super::load;
use crate::backend::{Load, Mutation, Transaction};
use crate::{Refused, RegisterChange, Written};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
pub(super) struct RegisterChanges {
    /// The names that cannot be added, because a register's name starts with them.
    used: BTreeSet<String>,
    added: BTreeMap<String, String>,
    deleted: BTreeSet<(String, String)>,
}

impl RegisterChanges {
    pub(super) async fn load<T: Transaction>(tx: &mut T, changes: &[&RegisterChange]) -> Result<Self, T::Error> {
        let added = |change: &&RegisterChange| match change {
            RegisterChange::Add { name, .. } => Some(name.clone()),
            RegisterChange::Delete { .. } => None,
        };
        let names: Vec<String> = changes.iter().filter_map(added).collect();
        let used = if names.is_empty() { Vec::new() } else { load(tx, Load::UsedRegisterPrefixes(names)).await? };
        Ok(RegisterChanges { used: used.into_iter().collect(), ..RegisterChanges::default() })
    }

    pub(super) fn check(&self, change: &RegisterChange) -> Result<(), Refused> {
        match change {
            RegisterChange::Add { name, .. } if self.used.contains(name) || self.added.contains_key(name) => {
                Err(Refused::Rejected(format!("the register `{name}` is in use")))
            }
            _ => Ok(()),
        }
    }

    /// Records the change of a write that was accepted.
    pub(super) fn apply(&mut self, change: &RegisterChange, written: &Written) {
        match (change.clone(), written) {
            (RegisterChange::Add { name, value }, Written::Created { .. } | Written::Appended { .. }) => {
                drop(self.added.insert(name, value))
            }
            // The write neither created a run nor appended to one, as with a repeated start, so it adds no register.
            (RegisterChange::Add { .. }, _) => {}
            // An earlier write of this transaction added the register, so the two changes cancel out.
            (RegisterChange::Delete { name, value }, _) if self.added.get(&name) == Some(&value) => {
                self.added.remove(&name);
            }
            (RegisterChange::Delete { name, value }, _) => drop(self.deleted.insert((name, value))),
        }
    }

    pub(super) async fn store<T: Transaction>(self, tx: &mut T) -> Result<(), T::Error> {
        if !self.added.is_empty() || !self.deleted.is_empty() {
            let add = self.added.into_iter().collect();
            let delete = self.deleted.into_iter().collect();
            tx.apply(&Mutation::ChangeRegisters { add, delete }).await?;
        }
        Ok(())
    }
}
