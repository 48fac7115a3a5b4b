//! Two sagas that share a part, and two steps that share a retry policy.

use book_snippets::{Gateway, GatewayError};
use serde::{Deserialize, Serialize};
use typed_sagas::time::{days, seconds};
use typed_sagas::{Done, Made, Saga, Signal, StepCx, StepError, UndoCx, contract::Retry, part, saga, signal, step};

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Confirmed;

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize)]
pub enum Refusal {
    #[error("the customer did not confirm")]
    Unconfirmed,
    #[error(transparent)]
    Step(#[from] StepError<GatewayError>),
}

// ANCHOR: part
/// Holds the money. A large amount needs the confirmation of the customer.
#[part]
pub async fn secure_payment(cx: &mut Saga, cents: u64) -> Result<Done<hold>, Refusal> {
    if cents > 10_000 {
        signal::<Confirmed>(cx).within(days(1)).await.ok_or(Refusal::Unconfirmed)?;
    }
    Ok(hold(cx, cents).await?)
}

#[saga(version = 1, owner = "shop", parts(secure_payment))]
pub async fn purchase(cx: &mut Saga, cents: u64) -> Result<u64, Refusal> {
    let held = secure_payment(cx, cents).await?;
    Ok(capture(cx, held).await?.into_inner())
}

#[saga(version = 1, owner = "shop", parts(secure_payment))]
pub async fn rental(cx: &mut Saga, rent: u64, deposit: u64) -> Result<u64, Refusal> {
    let rent = secure_payment(cx, rent).await?;
    secure_payment(cx, deposit).await?;
    Ok(capture(cx, rent).await?.into_inner())
}
// ANCHOR_END: part

// ANCHOR: policy
const BANK: Retry = Retry { times: 3, base: seconds(1), ..Retry::DEFAULT };

#[step(compensable(undo = void, retry = BANK), idempotent(key), retry = BANK)]
pub async fn hold(cx: &StepCx<Gateway>, _cents: u64) -> Result<u64, GatewayError> {
    cx.env().apply("hold", cx.key()).await
}

#[step(irreversible, idempotent(key), retry = BANK)]
pub async fn capture(cx: &StepCx<Gateway>, _held: Done<hold>) -> Result<u64, GatewayError> {
    cx.env().apply("capture", cx.key()).await
}
// ANCHOR_END: policy

pub async fn void(cx: &UndoCx<Gateway>, _cents: u64, _held: Made<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("void", cx.effect_key()).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use book_snippets::Act;
    use std::sync::Arc;
    use typed_sagas::{Engine, MemoryStore, RunOutcome, simulate::explore, store::VirtualClock};

    #[tokio::test(start_paused = true)]
    async fn sagas_share_a_part_and_a_retry_policy() -> Result<(), Box<dyn std::error::Error>> {
        let (store, gateway) = (Arc::new(MemoryStore::with_clock(VirtualClock::start())), Gateway::default());
        let engine = Engine::builder(store, gateway.clone()).saga::<purchase>().saga::<rental>().start().await?;
        let run = engine.start(purchase(20_000)).await?;
        run.send(Confirmed).await?;
        assert!(matches!(run.outcome().await?, RunOutcome::Completed(_)));
        assert_eq!(
            engine.start(rental(900, 50_000)).await?.outcome().await?,
            RunOutcome::Refused(Refusal::Unconfirmed)
        );
        assert_eq!(gateway.sent(), ["hold", "capture", "hold", "void"]);

        gateway.script("capture", &[Act::Busy; 9]);
        assert!(matches!(engine.start(purchase(900)).await?.outcome().await?, RunOutcome::Refused(_)));
        assert_eq!(gateway.sent()[4..], ["hold", "capture", "capture", "capture", "void"]);
        Ok(())
    }

    #[test]
    fn a_part_is_undone_with_its_saga_under_faults() {
        let rental = explore(|| rental(900, 50_000)).environment(|_| Gateway::default());
        let summary = rental.output::<hold>(|| 7).output::<capture>(|| 8).signal(Confirmed).times(1).prove();
        for end in ["completed, there: hold, hold, capture", "refused, there: nothing"] {
            assert!(summary.ends.contains_key(end), "{summary}");
        }
    }
}
