//! Contract tests of a step, and of a step that needs an earlier one.

use book_snippets::{ApiError, Mock};
use typed_sagas::prelude::*;

/// A payment provider's sandbox. It ignores a request under a key that was cancelled.
#[derive(Clone, Default)]
pub struct Payments {
    mock: Mock,
    cancelled: Mock,
}

impl Payments {
    fn sandbox() -> Payments {
        Payments::default()
    }

    async fn create(&self, operation: &'static str, key: &str, cents: u64) -> Result<(), ApiError> {
        if self.cancelled.has(key) {
            return Err(ApiError::Refused { request: 0 });
        }
        self.mock.post(operation, key, &cents.to_string()).await.map(drop)
    }

    async fn count(&self, operation: &str) -> Result<usize, ApiError> {
        self.mock.query("list").await?;
        Ok(self.mock.effects().into_iter().filter(|effect| *effect == operation).count())
    }

    async fn count_live_holds(&self) -> Result<usize, ApiError> {
        self.count("authorize").await
    }

    async fn count_captures(&self) -> Result<usize, ApiError> {
        self.count("capture").await
    }
}

#[step(compensable(undo = void), idempotent(key))]
pub async fn authorize(cx: &StepCx<Payments>, cents: u64) -> Result<u64, ApiError> {
    cx.env().create("authorize", cx.key(), cents).await?;
    Ok(cents)
}

async fn void(cx: &UndoCx<Payments>) -> Result<(), ApiError> {
    cx.env().cancelled.apply("cancel", cx.effect_key()).await?;
    cx.env().mock.revert("void", cx.effect_key()).await
}

#[step(irreversible, idempotent(key))]
pub async fn capture(cx: &StepCx<Payments>, hold: Done<authorize>) -> Result<(), ApiError> {
    cx.env().create("capture", cx.key(), *hold).await
}

// ANCHOR: contract
use typed_sagas::testing::{contract, contract_with};

#[tokio::test]
async fn authorize_keeps_its_contract() {
    contract(Payments::sandbox(), |cx| authorize(cx, 1500))
        .effects(async |cx| Ok(cx.env().count_live_holds().await?))
        .prove()
        .await;
}
// ANCHOR_END: contract

#[tokio::test(start_paused = true)]
async fn capture_keeps_its_contract() {
    // ANCHOR: with
    let test = contract_with(Payments::sandbox(), async |test| {
        let hold = test.call(|cx| authorize(cx, 1500)).run().await?;
        Ok(test.call(|cx| capture(cx, hold)))
    });
    test.effects(async |cx| Ok(cx.env().count_captures().await?)).prove().await;
    // ANCHOR_END: with
}
