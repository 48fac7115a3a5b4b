//! The saga that each release defines once per row, with that row's types.

use super::provider::Provider;
use saga_core::{Client, ClientError, EngineBuilder, PlainFailure, RunId, Signal, StepCx, StepOutput, UndoCx, step};
use serde::{Deserialize, Serialize};
use std::pin::Pin;

/// The types that a row leaves alone. In every release, `of` builds a value whose `total` is the given amount.
pub mod unchanged {
    use super::Cart;
    use saga_core::Signal;
    use serde::{Deserialize, Serialize};

    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub struct Order {
        cents: i64,
    }

    impl Order {
        pub fn of(cart: Cart) -> Order {
            Order { cents: cart.total }
        }

        pub fn total(&self) -> i64 {
            self.cents
        }
    }

    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize, Signal)]
    pub struct Tip {
        cents: i64,
    }

    impl Tip {
        pub fn of(total: i64) -> Tip {
            Tip { cents: total }
        }

        pub fn total(&self) -> i64 {
            self.cents
        }
    }

    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub struct Receipt {
        cents: i64,
    }

    impl Receipt {
        pub fn of(total: i64) -> Receipt {
            Receipt { cents: total }
        }

        pub fn total(&self) -> i64 {
            self.cents
        }
    }
}

/// The data from which a release builds its order.
#[derive(Debug, Clone, Copy)]
pub struct Cart {
    /// The amount that the customer must be charged.
    pub total: i64,
}

/// The customer's last signal. A return refunds the order and the tip.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, Signal)]
pub struct Close {
    pub is_returned: bool,
}

#[step(
    compensable(undo = refund_tip, retry(max_attempts = 20, initial_interval = "100ms", max_interval = "1s")),
    idempotent(key),
    retry(max_attempts = 20, initial_interval = "100ms", max_interval = "1s")
)]
pub async fn charge_tip(cx: &StepCx<Provider>, cents: i64) -> Result<(), PlainFailure> {
    cx.env().transfer(cx.run(), cx.key(), cents).await
}

pub async fn refund_tip(cx: &UndoCx<Provider>, cents: i64, _output: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    cx.env().transfer(cx.run(), cx.effect_key(), -cents).await
}

pub type ClientCall<T> = Pin<Box<dyn Future<Output = Result<T, ClientError>>>>;

/// One row's saga in one release, without its types.
#[derive(Clone, Copy)]
pub struct Checkout {
    pub register: fn(EngineBuilder<Provider>) -> EngineBuilder<Provider>,
    pub start: fn(Client, Cart) -> ClientCall<RunId>,
    pub tip: fn(Client, RunId, i64) -> ClientCall<()>,
    pub close: fn(Client, RunId, Close) -> ClientCall<()>,
}

/// Defines the saga `$saga` and its `CHECKOUT`, with the `Order`, `Tip` and `Receipt` that are in scope.
macro_rules! define_checkout {
    ($saga:ident) => {
        use crate::deploy::checkout::{Checkout, Close, charge_tip};
        use crate::deploy::provider::Provider;
        use saga_core::{ClientError, PlainFailure, Saga, StepCx, StepOutput, UndoCx, saga, signal, step};

        #[step(
            compensable(undo = refund, retry(max_attempts = 20, initial_interval = "100ms", max_interval = "1s")),
            idempotent(key),
            retry(max_attempts = 20, initial_interval = "100ms", max_interval = "1s")
        )]
        pub async fn charge(cx: &StepCx<Provider>, order: &Order) -> Result<Receipt, PlainFailure> {
            cx.env().transfer(cx.run(), cx.key(), order.total()).await?;
            Ok(Receipt::of(order.total()))
        }

        pub async fn refund(
            cx: &UndoCx<Provider>,
            order: &Order,
            receipt: StepOutput<'_, Receipt>,
        ) -> Result<(), PlainFailure> {
            let cents = match receipt {
                StepOutput::Known(receipt) => receipt.total(),
                StepOutput::Unknown => order.total(),
            };
            cx.env().transfer(cx.run(), cx.effect_key(), -cents).await
        }

        #[saga(version = 1, owner = "billing")]
        pub async fn $saga(cx: &mut Saga, order: Order) -> Result<(), PlainFailure> {
            charge(cx, &order).await?;
            let tip = signal::<Tip>(cx).forever().await;
            charge_tip(cx, tip.total()).await?;
            let close = signal::<Close>(cx).forever().await;
            if close.is_returned {
                return Err(PlainFailure::refused("returned"));
            }
            Ok(())
        }

        pub const CHECKOUT: Checkout = Checkout {
            register: |builder| builder.saga::<$saga>(),
            start: |client, cart| {
                Box::pin(async move { Ok::<_, ClientError>(client.start($saga(Order::of(cart))).await?.id()) })
            },
            tip: |client, run, cents| {
                Box::pin(async move { client.run::<$saga>(run).await?.send(Tip::of(cents)).await })
            },
            close: |client, run, close| Box::pin(async move { client.run::<$saga>(run).await?.send(close).await }),
        };
    };
}

pub(super) use define_checkout;
