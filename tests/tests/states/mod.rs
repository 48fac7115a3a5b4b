//! The state type that `#[saga(state = ..)]` generates, and the handles that its variants carry.

pub mod actions;
pub mod lists;
pub mod reading;
mod visibility;

use crate::fixtures::{Decision, Refusal};
use crate::harness::{charge, ship};
use saga_core::time::days;
use saga_core::{Saga, saga, signal, sleep};

/// Takes the payment, waits for a decision, ships, and lets a day pass.
#[saga(version = 1, owner = "shop", state = OrderState, labels(cents: u64 = cents))]
pub async fn order(cx: &mut Saga, cents: u64) -> Result<u64, Refusal> {
    charge(cx, cents).await?;
    match signal::<Decision>(cx).within(days(3)).await {
        Some(Decision::Approve) => {}
        Some(Decision::Reject) => return Err(Refusal::Rejected),
        None => return Err(Refusal::Expired),
    }
    ship(cx).await?;
    sleep(cx, days(1)).await;
    Ok(cents)
}

/// Reads the state of a run, and returns the data of the expected variant.
macro_rules! expect_state {
    ($run:expr, $variant:path) => {
        match $run.state().await.unwrap() {
            $variant(data) => data,
            other => panic!("expected {}, but the run is in {other:?}", stringify!($variant)),
        }
    };
}
use expect_state;
