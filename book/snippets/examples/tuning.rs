//! An application registers a library's sagas, and tunes them from its configuration.

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;
use typed_sagas::prelude::*;
use typed_sagas::simulate::explore;
use typed_sagas::{Breaker, Defaults, EngineBuilder, Limit, MemoryStore};

pub mod payments {
    use typed_sagas::prelude::*;
    use typed_sagas::{Limit, Provides, Registrar};

    pub struct Bank;

    const PROVIDER: Limit = Limit::named("payments").rate(100, seconds(1));

    #[step(no_undo, idempotent, timeout = "10s", limit = PROVIDER)]
    pub async fn authorize(_cx: &StepCx<Bank>) -> Result<(), PlainFailure> {
        Ok(())
    }

    #[saga(version = 1, owner = "payments")]
    pub async fn payment(cx: &mut Saga) -> Result<(), PlainFailure> {
        authorize(cx).await?;
        Ok(())
    }

    pub fn register<P: Provides<Bank>, B: Registrar<P>>(builder: B) -> B {
        builder.saga_with_children::<payment>()
    }
}

use payments::Bank;

struct Config {
    timeout: Duration,
    per_second: u32,
    team: String,
}

// ANCHOR: tune
fn configure(builder: EngineBuilder<Bank>, config: &Config) -> EngineBuilder<Bank> {
    payments::register(builder)
        .defaults(Defaults::V1)
        .step_policy::<payments::authorize>(|policy| policy.timeout(config.timeout).breaker(Breaker::named("payments")))
        .limit(Limit::named("payments").rate(config.per_second, seconds(1)))
        .owner::<payments::payment>(&config.team)
}
// ANCHOR_END: tune

fn config() -> Config {
    Config { timeout: seconds(20), per_second: 25, team: "finance".to_owned() }
}

#[tokio::test]
async fn the_tuned_saga_runs() -> Result<(), Box<dyn Error>> {
    let engine = configure(Engine::builder(Arc::new(MemoryStore::new()), Bank), &config()).start().await?;
    assert_eq!(engine.start(payments::payment()).await?.outcome().await?, RunOutcome::Completed(()));
    Ok(())
}

#[test]
fn the_tuned_saga_is_simulated() {
    // ANCHOR: simulate
    explore(payments::payment).environment(|_| Bank).configure(|builder| configure(builder, &config())).prove();
    // ANCHOR_END: simulate
}
