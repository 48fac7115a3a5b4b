//! Changing the size of a limit, or of one of its keys, while the workers run.

use super::execution::{ActionResult, Execution, Stop, completed_at, refuse};
use super::plan::ActionOutcome;
use crate::{Operator, Refusal};
use saga_model::contract::LimitSize;
use saga_store::{Change, LimitSetting, OperatorState, StateChange, StoreError, limits};

impl Operator {
    /// Stores a setting, or removes it if `size` is `None`. Each shard has its own limits, and gets its own copy.
    pub(super) async fn set_limit(
        &self,
        execution: &mut Execution<'_>,
        limit: &str,
        key: Option<&str>,
        size: Option<LimitSize>,
    ) -> ActionResult {
        let views = self.limits().await?;
        let current = views.iter().find(|view| view.name == limit && view.key.as_deref() == key);
        let is_set = current.is_some_and(|view| view.changed_by.is_some());
        execution.add_to_token(&current.map(|view| view.size));
        let Some(size) = size else {
            return self.write_setting::<LimitSetting>(execution, &LimitSetting::id(limit, key), None).await;
        };
        let declared = views.iter().find(|view| view.name == limit && view.key.is_none() && view.declared.is_some());
        let Some(declared) = declared else {
            return refuse(Refusal::NotFound(format!("no worker has a limit named `{limit}`")));
        };
        if key.is_some() && !declared.has_keys {
            return refuse(Refusal::InvalidInput(format!(
                "the limit `{limit}` has no keys: its steps have no `limit_key`"
            )));
        }
        if let Some(key) = key {
            limits::name("the key of a limit", key).or_else(refuse)?;
        }
        if let Some(flaw) = size.flaw() {
            return refuse(Refusal::InvalidInput(flaw.to_owned()));
        }
        if !is_set && views.iter().filter(|view| view.changed_by.is_some()).count() >= LimitSetting::MAX {
            let max = LimitSetting::MAX;
            return refuse(Refusal::InvalidState(format!("a store holds at most {max} settings of limits: reset one")));
        }
        let by = self.id();
        let at = self.client.now().await?;
        let setting = LimitSetting { limit: limit.to_owned(), key: key.map(str::to_owned), size, by, at };
        self.write_setting(execution, &LimitSetting::id(limit, key), Some(setting)).await
    }

    /// Stores or removes a setting that workers read.
    pub(super) async fn write_setting<T: OperatorState>(
        &self,
        execution: &Execution<'_>,
        id: &str,
        setting: Option<T>,
    ) -> ActionResult {
        let unsupported = || StoreError::NotAStore("it cannot store the settings of limits and breakers".to_owned());
        let states = self.client.store.operator_state().ok_or_else(unsupported)?;
        let change = match (states.get::<T>(id).await?, &setting) {
            (Some(stored), Some(setting)) => StateChange::replace(&stored, setting),
            (None, Some(setting)) => StateChange::create(id, setting),
            (Some(stored), None) => Ok(StateChange::delete(&stored)),
            (None, None) => return refuse(Refusal::InvalidState("there is no such setting to reset".to_owned())),
        };
        let change = change.or_else(refuse)?;
        let record = execution.proceed()?;
        let written = states.act_with_state(Change::Record, change, record).await?;
        Ok(ActionOutcome::Done { at: completed_at(written).map_err(Stop::by_store)? })
    }
}
