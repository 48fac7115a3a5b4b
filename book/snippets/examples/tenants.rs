//! Several tenants on one store, with separate keys and concurrency limits.

use book_snippets::{ApiError, PaymentId, Shop};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{
    Engine, RunOutcome, Saga, Settings, StepCx, StepError, UndoCx, saga, step,
    store::{MemoryStore, TenantLimits},
};

#[step(compensable(undo = cancel_payment), idempotent(key))]
pub async fn charge(cx: &StepCx<Shop>, cents: u64) -> Result<PaymentId, ApiError> {
    assert!(["acme", "globex"].contains(&cx.tenant()));
    cx.env().payments.charge(cx.key(), "an order", cents).await
}

pub async fn cancel_payment(cx: &UndoCx<Shop>) -> Result<(), ApiError> {
    cx.env().payments.cancel_payment(cx.effect_key()).await
}

#[saga(version = 1, owner = "accounting")]
pub async fn payment(cx: &mut Saga, cents: u64) -> Result<PaymentId, StepError<ApiError>> {
    Ok(charge(cx, cents).await?.into_inner())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let shop = Shop::default();
    // ANCHOR: limits
    let mut settings = Settings::default();
    settings.tenants = TenantLimits::each(20).and("globex", 100).and("late payer", 0);
    // ANCHOR_END: limits
    let engine = Engine::builder(Arc::new(MemoryStore::new()), shop.clone());
    let engine = engine.saga::<payment>().settings(settings).start().await?;
    // ANCHOR: start
    let acme = engine.start(payment(9_900)).tenant("acme").key("order-1").await?;
    let found = engine.find::<payment>("order-1").tenant("acme").await?;
    // ANCHOR_END: start
    assert_eq!(found.map(|run| run.id()), Some(acme.id()));
    let globex = engine.start(payment(1_200)).tenant("globex").key("order-1").await?;
    assert_ne!(acme.id(), globex.id());
    for run in [&acme, &globex] {
        assert!(matches!(run.outcome().await?, RunOutcome::Completed(_)));
    }
    let suspended = engine.start(payment(1)).tenant("late payer").await?;
    let why = suspended.status().await?.why.unwrap_or_default();
    assert!(why.ends_with("late payer has as many runs under way as it may"), "{why}");
    Ok(())
}

#[test]
fn tenants_have_their_own_keys_and_limits() -> Result<(), Box<dyn Error>> {
    main()
}
