//! A module that two programs include, so that each has the saga and its environment under another crate name.

use typed_sagas::prelude::*;

pub(crate) struct Ledger;

#[step(irreversible, idempotent)]
async fn book(_cx: &StepCx<Ledger>) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "billing")]
pub(crate) async fn invoice(cx: &mut Saga) -> Result<(), PlainFailure> {
    book(cx).await?;
    Ok(())
}
