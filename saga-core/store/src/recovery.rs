//! The register with the store's latest [`Recovery`].

use crate::operator_state::{OperatorState, StoredState, register_name};
use crate::{RegisterStore, Store, StoreError, registers};
use saga_model::recovery::Recovery;

/// The ID of the only [`Recovery`] among the operator states.
pub const ID: &str = "latest";

impl OperatorState for Recovery {
    const KIND: &'static str = "recovery";
}

/// Returns the name of the register.
pub fn register() -> String {
    register_name::<Recovery>(ID)
}

async fn read_stored(store: &dyn RegisterStore) -> Result<Option<StoredState<Recovery>>, StoreError> {
    StoredState::find(store.registers_from(&register(), 1).await?, &register())
}

/// Returns the latest recovery, which may be finished.
pub async fn read(store: &dyn RegisterStore) -> Result<Option<Recovery>, StoreError> {
    Ok(read_stored(store).await?.map(|stored| stored.value))
}

/// Returns the latest recovery of a store. A store without registers has none.
pub async fn of<S: Store + ?Sized>(store: &S) -> Result<Option<Recovery>, StoreError> {
    match registers::of(store).await? {
        Some(registers) => read(registers).await,
        None => Ok(None),
    }
}

/// Replaces the recovery with the result of `change`, and returns that. It writes no audit record.
pub async fn update(
    store: &dyn RegisterStore,
    change: impl Fn(Option<&Recovery>) -> Recovery,
) -> Result<Recovery, StoreError> {
    loop {
        let stored = read_stored(store).await?;
        let recovery = change(stored.as_ref().map(|stored| &stored.value));
        let text = serde_json::json!(recovery).to_string();
        let expected = stored.map(|stored| stored.text);
        if expected.as_ref() == Some(&text) || store.swap_register(&register(), expected, Some(text)).await? {
            return Ok(recovery);
        }
    }
}
