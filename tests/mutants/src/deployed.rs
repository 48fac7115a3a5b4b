//! Two releases of correct sagas. The new one adds a discount to a price, which an old worker must not ignore.
#![allow(missing_docs, unreachable_pub, reason = "the names and attributes of these items describe them")]

use saga_core::simulate::{End, World};
use saga_core::time::hours;
use saga_core::{PlainFailure, Saga, Signal, StepCx, UndoCx, child, continue_as_new, saga, signal, sleep, step};
use serde::{Deserialize, Serialize};

/// What each release's offer comes to.
const TOTAL: u64 = 80;

/// Whether each run of the family has billed only the right amount.
pub fn has_right_amounts(end: &End) -> bool {
    let mut bills = end.run.steps().filter(|(_, step)| step.step == "bill");
    bills.all(|(_, step)| step.inputs.read::<Bill>().is_ok_and(|bill| bill.cents == TOTAL))
        && end.children.iter().all(has_right_amounts)
}

/// The inputs of `bill`.
#[derive(Serialize, Deserialize)]
struct Bill {
    cents: u64,
}

macro_rules! sagas {
    () => {
        #[derive(Debug, Serialize, Deserialize, Signal)]
        pub struct Offer(pub Price);

        #[step(no_undo, idempotent(key))]
        pub async fn bill(cx: &StepCx<World>, cents: u64) -> Result<u64, PlainFailure> {
            cx.env().apply(cx.key());
            Ok(cents)
        }

        #[step(read_only, idempotent)]
        pub async fn quote(_cx: &StepCx<World>) -> Result<Price, PlainFailure> {
            Ok(Price::offer())
        }

        #[step(
                    compensable(undo = repay, retry(max_attempts = 3, initial_interval = "1h", max_interval = "1h")),
                    idempotent(key)
                )]
        pub async fn collect(cx: &StepCx<World>, price: &Price) -> Result<u64, PlainFailure> {
            cx.env().apply(cx.key());
            Ok(price.total())
        }

        /// Its retry needs no replay of the body. A wrong amount leaves the effect in place.
        async fn repay(cx: &UndoCx<World>, price: &Price, _: Option<&u64>) -> Result<(), PlainFailure> {
            if cx.attempt() == 1 {
                return Err(PlainFailure::transient("busy"));
            }
            cx.env().revert(if price.total() == TOTAL { cx.effect_key() } else { "another amount" });
            Ok(())
        }

        #[saga(version = 1, owner = "shop")]
        pub async fn purchase(cx: &mut Saga, price: Price) -> Result<(), PlainFailure> {
            bill(cx, price.total()).await?;
            Ok(())
        }

        #[saga(version = 1, owner = "shop")]
        pub async fn quoted(cx: &mut Saga) -> Result<(), PlainFailure> {
            let price = quote(cx).await?.into_inner();
            sleep(cx, hours(1)).await;
            bill(cx, price.total()).await?;
            Ok(())
        }

        #[saga(version = 1, owner = "shop")]
        pub async fn quotation(cx: &mut Saga) -> Result<Price, PlainFailure> {
            sleep(cx, hours(1)).await;
            Ok(quote(cx).await?.into_inner())
        }

        #[saga(version = 1, owner = "shop")]
        pub async fn brokered(cx: &mut Saga) -> Result<(), PlainFailure> {
            let price = child(cx, quotation()).await?;
            bill(cx, price.total()).await?;
            Ok(())
        }

        #[saga(version = 1, owner = "shop")]
        pub async fn basket(cx: &mut Saga, price: Price) -> Result<(), PlainFailure> {
            child(cx, purchase(price)).await?;
            Ok(())
        }

        #[saga(version = 1, owner = "shop")]
        pub async fn renewal(cx: &mut Saga, is_due: bool) -> Result<(), PlainFailure> {
            if is_due {
                let Offer(price) = signal::<Offer>(cx).forever().await;
                bill(cx, price.total()).await?;
                return Ok(());
            }
            sleep(cx, hours(1)).await;
            continue_as_new(cx, renewal(true)).await
        }

        #[saga(version = 1, owner = "shop")]
        pub async fn repaid(cx: &mut Saga, price: Price) -> Result<(), PlainFailure> {
            collect(cx, &price).await?;
            Err(PlainFailure::refused("sold out"))
        }
    };
}

pub mod old {
    use super::*;

    #[derive(Debug, Clone, Serialize, Deserialize)]
    pub struct Price {
        cents: u64,
    }

    impl Price {
        pub fn offer() -> Price {
            Price { cents: TOTAL }
        }

        fn total(&self) -> u64 {
            self.cents
        }
    }

    sagas!();
}

pub mod new {
    use super::*;

    #[derive(Debug, Clone, Serialize, Deserialize)]
    pub struct Price {
        cents: u64,
        discount: Option<u64>,
    }

    impl Price {
        pub fn offer() -> Price {
            Price { cents: TOTAL + 20, discount: Some(20) }
        }

        fn total(&self) -> u64 {
            self.cents - self.discount.unwrap_or(0)
        }
    }

    sagas!();
}
