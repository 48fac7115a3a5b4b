//! The saga of the stored runs. It waits for an answer before it ends.

use saga_core::{Limit, Made, PlainFailure, Saga, Signal, StepCx, UndoCx, saga, signal, step};
use serde::{Deserialize, Serialize};

/// May it be paid out?
#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(ask = "desk", remind = "1h")]
pub struct Verdict(pub bool);

/// The charge of this amount takes its time.
pub const SLOW: u64 = 600_000;

pub const BANK: Limit = Limit::named("bank").rate(100, saga_core::time::hours(1));

#[step(compensable(undo = refund), idempotent, worth(amount = cents, currency = "EUR"), limit = BANK)]
pub async fn charge(_cx: &StepCx, cents: u64) -> Result<u64, PlainFailure> {
    if cents == SLOW {
        tokio::time::sleep(saga_core::time::seconds(5)).await;
    }
    Ok(cents)
}

pub async fn refund(_cx: &UndoCx, _cents: u64, _made: Made<'_, u64>) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "desk", alone(account))]
pub async fn payment(cx: &mut Saga, account: u32, cents: u64) -> Result<(u32, bool), PlainFailure> {
    charge(cx, cents).await?;
    Ok((account, signal::<Verdict>(cx).forever().await.0))
}
