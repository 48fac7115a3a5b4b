//! State that actions keep for an open run, such as its rewind proposals.
//!
//! All states of a run share one [`OperatorState`], so a single cleanup removes every kind after the run has ended.

use crate::Operator;
use saga_model::run::RunId;
use saga_store::audit::{Actor, ActorKind, AuditRecord};
use saga_store::limits::LONGEST_BATCH;
use saga_store::{Change, OperatorState, Refused, StateChange, StoreError, StoredState};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::value::{RawValue, to_raw_value};
use std::collections::BTreeMap;

/// The audit action that removes the states of a run that has ended.
const EXPIRE: &str = "expire_run_state";

/// A value that an action keeps for a run until the run ends. Its JSON is a stored format.
pub(crate) trait PerRunState: Serialize + DeserializeOwned {
    /// The name under which the value is stored. It must never change.
    const NAME: &'static str;
}

/// The states of one run by name, stored under the run's ID. As raw JSON, states from newer releases survive a write.
#[derive(Serialize, Deserialize)]
struct RunStates {
    run: RunId,
    states: BTreeMap<String, Box<RawValue>>,
}

impl OperatorState for RunStates {
    const KIND: &'static str = "run";
}

impl RunStates {
    fn get<T: PerRunState>(&self) -> Result<Option<T>, StoreError> {
        let Some(json) = self.states.get(T::NAME) else { return Ok(None) };
        serde_json::from_str::<T>(json.get()).map(Some).map_err(|error| {
            StoreError::NotAStore(format!("cannot deserialize `{}` of run {}: {error}", T::NAME, self.run))
        })
    }
}

/// A snapshot of one state of a run, for a later compare-and-swap.
pub(crate) struct StateSlot<T> {
    /// `None` if the run has no state of this type.
    pub(crate) value: Option<T>,
    run: RunId,
    stored: Option<StoredState<RunStates>>,
}

impl<T: PerRunState> StateSlot<T> {
    /// Returns the change that stores or removes the value, or `None` if there is nothing to remove. The store refuses
    /// the change if any state of the run has changed since it was read.
    pub(crate) fn set(&self, value: Option<&T>) -> Result<Option<StateChange>, Refused> {
        let mut states = self.stored.as_ref().map(|stored| stored.value.states.clone()).unwrap_or_default();
        states.remove(T::NAME);
        if let Some(value) = value {
            let json = to_raw_value(value)
                .map_err(|error| Refused::Rejected(format!("cannot serialize `{}`: {error}", T::NAME)))?;
            states.insert(T::NAME.to_owned(), json);
        }
        if states.is_empty() {
            return Ok(self.stored.as_ref().map(StateChange::delete));
        }
        let value = RunStates { run: self.run, states };
        match &self.stored {
            Some(stored) => StateChange::replace(stored, &value).map(Some),
            None => StateChange::create(&self.run.to_string(), &value).map(Some),
        }
    }
}

impl Operator {
    /// Reads one state of a run. Returns `None` if the store cannot keep operator state.
    pub(crate) async fn run_state<T: PerRunState>(&self, run: RunId) -> Result<Option<StateSlot<T>>, StoreError> {
        let Some(store) = self.client.unrestricted().store.operator_state() else { return Ok(None) };
        let stored = store.get_for_run::<RunStates>(run).await?;
        let value = match &stored {
            Some(stored) => stored.value.get()?,
            None => None,
        };
        Ok(Some(StateSlot { value, run, stored }))
    }

    /// Returns every run's state of type `T`. Some of the runs may have ended, or be outside the access.
    pub(crate) async fn run_states<T: PerRunState>(&self) -> Result<Vec<(RunId, T)>, StoreError> {
        let Some(store) = self.client.unrestricted().store.operator_state() else { return Ok(Vec::new()) };
        let mut found = Vec::new();
        for stored in store.list::<RunStates>().await? {
            if let Some(value) = stored.value.get()? {
                found.push((stored.value.run, value));
            }
        }
        Ok(found)
    }

    /// Removes the states of runs that have ended or were purged. A failure is only logged, because the next call
    /// removes them.
    pub(crate) async fn expire_run_states(&self) {
        if let Err(error) = self.try_expire_run_states().await {
            tracing::warn!(target: "saga_core::operator", %error, "could not remove the operator state of ended runs");
        }
    }

    async fn try_expire_run_states(&self) -> Result<(), StoreError> {
        let Some(store) = self.client.store.operator_state() else { return Ok(()) };
        let actor = Actor { id: "typed-sagas".to_owned(), name: "typed-sagas".to_owned(), kind: ActorKind::System };
        for page in store.list::<RunStates>().await?.chunks(LONGEST_BATCH as usize) {
            let ended = self.client.store.ended(page.iter().map(|stored| stored.value.run).collect()).await?;
            for stored in page.iter().filter(|stored| ended.contains(&stored.value.run)) {
                let record = self.principal.audit_record(EXPIRE, Some(stored.value.run), "the run has ended");
                let record = AuditRecord { actor: actor.clone(), ..record };
                // A refusal means that another operator has just removed it.
                drop(store.act_with_state(Change::Record, StateChange::delete(stored), record).await?);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{OperatorClient, Principal, Role};
    use saga_model::decide::State;
    use saga_store::{MemoryStore, NewRun, Write};
    use saga_store_suite::requests::{head_in, new_run};
    use std::sync::Arc;

    impl PerRunState for u32 {
        const NAME: &'static str = "count";
    }

    impl PerRunState for String {
        const NAME: &'static str = "text";
    }

    async fn write<T: PerRunState>(operator: &Operator, slot: &StateSlot<T>, value: Option<T>) -> bool {
        let change = slot.set(value.as_ref()).unwrap().unwrap();
        let record = operator.principal.audit_record("test", Some(slot.run), "");
        let store = operator.client.store.operator_state().unwrap();
        store.act_with_state(Change::Record, change, record).await.unwrap().is_ok()
    }

    async fn read<T: PerRunState>(operator: &Operator, run: RunId) -> StateSlot<T> {
        operator.run_state(run).await.unwrap().unwrap()
    }

    fn admin() -> Operator {
        let actor = Actor { id: "anna".to_owned(), name: "Anna".to_owned(), kind: ActorKind::Person };
        let principal = Principal { actor, role: Role::Admin, payloads: true, origin: "test".to_owned() };
        OperatorClient::new(Arc::new(MemoryStore::new())).operator(principal)
    }

    #[tokio::test]
    async fn the_cleanup_keeps_only_the_states_of_open_runs() {
        let (anna, open, ended) = (admin(), new_run("a"), NewRun { head: head_in(State::Completed), ..new_run("b") });
        let runs = [open.run, ended.run, RunId::fresh()];
        anna.client.store.commit(vec![Write::Create(open), Write::Create(ended)]).await.unwrap();
        for run in runs {
            assert!(write(&anna, &read(&anna, run).await, Some(7_u32)).await);
        }
        anna.expire_run_states().await;
        assert_eq!(anna.run_states::<u32>().await.unwrap(), [(runs[0], 7)]);
    }

    #[tokio::test]
    async fn the_states_of_a_run_are_independent_and_a_stale_write_is_refused() {
        let (anna, run) = (admin(), RunId::fresh());
        let stale = read::<String>(&anna, run).await;
        assert!(write(&anna, &read(&anna, run).await, Some(7_u32)).await);
        assert!(!write(&anna, &stale, Some("lost".to_owned())).await);
        assert!(write(&anna, &read(&anna, run).await, Some("kept".to_owned())).await);
        assert_eq!(anna.run_states::<u32>().await.unwrap(), [(run, 7)]);

        assert!(write::<u32>(&anna, &read(&anna, run).await, None).await);
        assert_eq!(anna.run_states::<u32>().await.unwrap(), []);
        assert_eq!(read::<String>(&anna, run).await.value.as_deref(), Some("kept"));
    }
}
