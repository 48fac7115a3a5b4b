//! Simulates the rolling deploy of a release that adds a discount.

use serde::{Deserialize, Serialize};
use std::sync::Mutex;
use typed_sagas::simulate::{World, explore};
use typed_sagas::{PlainFailure, Saga, StepCx, saga, step};

/// The amounts that the provider has received.
type Charged = Mutex<Vec<u64>>;

#[step(irreversible, idempotent(key))]
pub async fn charge(cx: &StepCx<World>, cents: u64) -> Result<(), PlainFailure> {
    cx.env().state::<Charged>().lock().unwrap().push(cents);
    cx.env().apply(cx.key());
    Ok(())
}

#[derive(Serialize, Deserialize)]
pub struct Cart {
    pub cents: u64,
    pub discount: Option<u64>,
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, cart: Cart) -> Result<(), PlainFailure> {
    charge(cx, cart.cents - cart.discount.unwrap_or(0)).await?;
    Ok(())
}

// ANCHOR: deploy
/// A copy of the release that is in production.
mod previous {
    use super::*;

    #[derive(Serialize, Deserialize)]
    pub struct Cart {
        pub cents: u64,
    }

    #[saga(version = 1, owner = "shop")]
    pub async fn order(cx: &mut Saga, cart: Cart) -> Result<(), PlainFailure> {
        charge(cx, cart.cents).await?;
        Ok(())
    }
}

#[test]
fn no_worker_ignores_a_discount() {
    explore(|| order(Cart { cents: 100, discount: Some(20) }))
        .environment(World::clone)
        .deploy_from(|| previous::order(previous::Cart { cents: 80 }))
        .check("the amount is right", |end| end.world.state::<Charged>().lock().unwrap().iter().all(|&it| it == 80))
        .faults(0)
        .prove();
}
// ANCHOR_END: deploy
