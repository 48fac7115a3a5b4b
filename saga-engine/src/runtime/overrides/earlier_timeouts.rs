//! Allows for the attempts that workers with an earlier configuration have sent under a longer timeout.

use super::rewrite::Rewrite;
use super::target::steps_of;
use crate::runtime::registry::Registry;
use saga_model::contract::StepContract;
use saga_model::definition::Values;
use saga_store::{Store, StoreError};
use std::sync::Arc;

impl Registry {
    /// Reads the raised timeouts from the stored descriptions. Call it before this worker replaces them.
    pub(crate) async fn inherit_timeouts(&mut self, store: &dyn Store) -> Result<(), StoreError> {
        for (row, saga) in &mut self.sagas {
            let stored = store.described(row).await?.and_then(|text| Values::read(&text));
            for (name, raised) in stored.map(|values| values.raised_timeouts).unwrap_or_default() {
                let Some(step) = steps_of(saga.definition).find(|step| step.name == name) else { continue };
                let Some(raised) = raised.outlasting(step.longest_timeout(), store.now().await?) else { continue };
                let contract = |other: &StepContract| {
                    if other == step { other.with_earlier_timeout(raised.timeout) } else { *other }
                };
                let saga = Arc::make_mut(saga);
                Rewrite { contract: &contract, owner: &|saga| saga.owner }.saga(saga);
                saga.raised_timeouts.insert(name, raised);
            }
        }
        Ok(())
    }
}
