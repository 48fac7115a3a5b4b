//! A crate that depends on both `typed-sagas` and `saga-core`.

#[path = "../../program.rs"]
pub mod program;

use typed_sagas as sagas;

/// A step that is declared with the macro of `saga-core` and the types of `typed-sagas`.
#[saga_core::step(read_only, idempotent)]
pub async fn look(_: &typed_sagas::StepCx) -> Result<u32, typed_sagas::PlainFailure> {
    Ok(1)
}

/// A saga that is declared with the macro of `typed-sagas` and the types of `saga-core`.
#[typed_sagas::saga(version = 1, owner = "travel")]
pub async fn lookup(cx: &mut saga_core::Saga) -> Result<u32, saga_core::StepError<saga_core::PlainFailure>> {
    Ok(*look(cx).await?)
}
