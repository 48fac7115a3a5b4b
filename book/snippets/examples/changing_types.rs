//! Removing a field, rolling back a release that has added one, and accepting the fields of another program.

use book_snippets::{ApiError, PaymentId, Shop, export_open_runs, settings, wait_for_state};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{
    Engine, EngineBuilder, Handle, RunOutcome, Saga, Signal, StepCx, StepError,
    decide::State,
    replay, saga, signal, step,
    store::{MemoryStore, Page},
    time::seconds,
};

#[step(irreversible, idempotent(key))]
pub async fn charge(cx: &StepCx<Shop>, cents: u64) -> Result<PaymentId, ApiError> {
    cx.env().payments.charge(cx.key(), "order-1", cents).await
}

#[derive(Serialize, Deserialize, Signal)]
pub struct Packed;

/// Defines the saga of one release, which returns the amount that it has charged.
macro_rules! release {
    ($total:expr) => {
        #[saga(version = 1, owner = "shop")]
        pub async fn purchase(cx: &mut Saga, order: Order) -> Result<u64, StepError<ApiError>> {
            signal::<Packed>(cx).forever().await;
            let cents = total(&order);
            charge(cx, cents).await?;
            Ok(cents)
        }

        fn total(order: &Order) -> u64 {
            let total: fn(&Order) -> u64 = $total;
            total(order)
        }
    };
}

pub mod with_discount {
    use super::*;

    #[derive(Serialize, Deserialize)]
    pub struct Order {
        pub cents: u64,
        pub discount: Option<u64>,
    }

    release!(|order| order.cents - order.discount.unwrap_or(0));
}

pub mod removed {
    use super::*;

    #[derive(Serialize, Deserialize)]
    pub struct Order {
        pub cents: u64,
    }

    release!(|order| order.cents);
}

pub mod retired {
    use super::*;

    #[derive(Serialize, Deserialize)]
    pub struct Order {
        pub cents: u64,
        pub discount: Option<u64>,
    }

    // ANCHOR: retired
    impl Order {
        pub fn new(cents: u64) -> Order {
            Order { cents, discount: None } // new orders get no discount
        }

        pub fn total(&self) -> u64 {
            self.cents - self.discount.unwrap_or(0) // open runs still have one
        }
    }
    // ANCHOR_END: retired

    release!(Order::total);
}

pub mod extensible {
    use super::*;

    // ANCHOR: extensible
    #[derive(Serialize, Deserialize)]
    pub struct Order {
        pub cents: u64,
        #[serde(flatten)]
        pub other_fields: BTreeMap<String, serde_json::Value>,
    }
    // ANCHOR_END: extensible

    release!(|order| order.cents);
}

fn builder(store: &Arc<MemoryStore>) -> EngineBuilder<Shop> {
    Engine::builder(store.clone(), Shop::default()).settings(settings())
}

/// Leaves an open run of 100 cents with a discount of 30.
async fn open_discounted_run(store: &Arc<MemoryStore>) -> Result<Handle<with_discount::purchase>, Box<dyn Error>> {
    let engine = builder(store).saga::<with_discount::purchase>().start().await?;
    let run = engine.start(with_discount::purchase(with_discount::Order { cents: 100, discount: Some(30) })).await?;
    wait_for_state(&run, State::Waiting).await?;
    assert!(engine.stop(seconds(10)).await);
    Ok(run)
}

#[tokio::test]
async fn a_field_is_removed_in_two_releases() -> Result<(), Box<dyn Error>> {
    let store = Arc::new(MemoryStore::new());
    let old = open_discounted_run(&store).await?;

    let engine = builder(&store).saga::<retired::purchase>().start().await?;
    let new = engine.start(retired::purchase(retired::Order::new(200))).await?;
    wait_for_state(&new, State::Waiting).await?;
    let too_early =
        replay::<removed::purchase>(&export_open_runs(&store).await?).run().err().ok_or("the replay should fail")?;
    assert!(too_early.to_string().contains("the unknown field `discount`"), "{too_early}");
    old.send(Packed).await?;
    assert_eq!(old.outcome().await?, RunOutcome::Completed(70));
    assert_eq!(replay::<removed::purchase>(&export_open_runs(&store).await?).run()?, 1);
    assert!(engine.stop(seconds(10)).await);

    let _engine = builder(&store).saga::<removed::purchase>().start().await?;
    new.send(Packed).await?;
    assert_eq!(new.outcome().await?, RunOutcome::Completed(200));
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn the_runs_that_a_rollback_has_stopped_continue_with_their_discounts() -> Result<(), Box<dyn Error>> {
    let store = Arc::new(MemoryStore::new());
    let run = open_discounted_run(&store).await?;
    let rolled_back = builder(&store).saga::<removed::purchase>().start().await?;
    run.send(Packed).await?;
    tokio::time::sleep(seconds(120)).await;
    assert_eq!(rolled_back.reviews(Page::first(9)).await?.len(), 1);
    assert!(rolled_back.stop(seconds(10)).await);

    let engine = builder(&store).saga::<retired::purchase>().start().await?;
    assert_eq!(run.outcome().await?, RunOutcome::Completed(70));
    assert_eq!(engine.reviews(Page::first(9)).await?, []);
    Ok(())
}

#[tokio::test]
async fn a_flattened_map_accepts_other_fields() -> Result<(), Box<dyn Error>> {
    let store = Arc::new(MemoryStore::new());
    let run = open_discounted_run(&store).await?;
    let _engine = builder(&store).saga::<extensible::purchase>().start().await?;
    run.send(Packed).await?;
    assert_eq!(run.outcome().await?, RunOutcome::Completed(100));
    Ok(())
}
