//! The register with the store's latest [`Recovery`].

use crate::operator_state::OperatorState;
use crate::registers::families::RECOVERY;
use crate::{RegisterStore, Store, StoreError, registers};
use saga_model::recovery::Recovery;

/// The ID of the only [`Recovery`] among the operator states.
pub const ID: &str = "latest";

impl OperatorState for Recovery {
    const KIND: &'static str = "recovery";
}

/// Returns the name of the register.
pub fn register() -> String {
    RECOVERY.prefix.to_owned()
}

/// Returns the latest recovery, which may be finished.
pub async fn read(store: &dyn RegisterStore) -> Result<Option<Recovery>, StoreError> {
    Ok(RECOVERY.single(store).read().await?.value)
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
    let register = RECOVERY.single(store);
    loop {
        let stored = register.read().await?;
        let recovery = change(stored.value.as_ref());
        let text = Some(register.encode(&recovery)?);
        if text == stored.text || register.swap_text(stored.text, text).await? {
            return Ok(recovery);
        }
    }
}
