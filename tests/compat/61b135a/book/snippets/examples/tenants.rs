//! Many customers on one store: their keys are their own, and each gets its turn.
#![allow(missing_docs)]

use book_snippets::{Gateway, GatewayError};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{
    Engine, Made, RunOutcome, Saga, Settings, StepCx, StepError, UndoCx, saga, step,
    store::{MemoryStore, TenantLimits},
};

#[step(compensable(undo = give_back), idempotent(key))]
pub async fn charge(cx: &StepCx<Gateway>, _cents: u64) -> Result<u64, GatewayError> {
    assert!(["acme", "globex"].contains(&cx.tenant()));
    cx.env().apply("charge", cx.key()).await
}

pub async fn give_back(cx: &UndoCx<Gateway>, _cents: u64, _made: Made<'_, u64>) -> Result<(), GatewayError> {
    cx.env().take_back("give back", cx.effect_key()).await
}

#[saga(version = 1, owner = "accounting")]
pub async fn payment(cx: &mut Saga, cents: u64) -> Result<u64, StepError<GatewayError>> {
    Ok(charge(cx, cents).await?.into_inner())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let gateway = Gateway::default();
    // ANCHOR: limits
    let mut settings = Settings::default();
    settings.tenants = TenantLimits::each(20).and("globex", 100).and("late payer", 0);
    // ANCHOR_END: limits
    let engine = Engine::builder(Arc::new(MemoryStore::new()), gateway.clone());
    let engine = engine.saga::<payment>().settings(settings).start().await?;
    // ANCHOR: start
    let acme = engine.start(payment(9_900)).tenant("acme").key("order-1").await?;
    let globex = engine.start(payment(1_200)).tenant("globex").key("order-1").await?;
    assert_ne!(acme.run(), globex.run());

    let found = engine.find::<payment>("order-1").tenant("acme").await?;
    assert_eq!(found.map(|run| run.run()), Some(acme.run()));
    // ANCHOR_END: start
    for run in [&acme, &globex] {
        assert!(matches!(run.outcome().await?, RunOutcome::Completed(_)));
    }
    let rests = engine.start(payment(1)).tenant("late payer").await?;
    let why = rests.status().await?.why.unwrap_or_default();
    assert!(why.ends_with("late payer has as many runs under way as it may"), "{why}");
    Ok(())
}

#[test]
fn it_runs() -> Result<(), Box<dyn Error>> {
    main()
}
