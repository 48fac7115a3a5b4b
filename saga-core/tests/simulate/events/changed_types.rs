//! Rolling deploys and rollbacks that change the type of an input, a signal or an output.
#![allow(dead_code, reason = "each release has all sagas, and a test uses only some")]

use super::{assert_simulated, observe};
use saga_core::simulate::{End, Explore, World, explore};
use saga_core::time::hours;
use saga_core::{
    PlainFailure, RunsOn, Saga, Signal, StepCx, UndoCx, child, continue_as_new, saga, signal, sleep, step,
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Mutex;

/// What the offer of each release comes to.
const TOTAL: u64 = 80;

/// The amounts that the service has received.
type Amounts = Mutex<BTreeSet<u64>>;

fn receive(world: &World, cents: u64) {
    world.state::<Amounts>().lock().unwrap().insert(cents);
}

fn amounts(end: &End) -> BTreeSet<u64> {
    end.world.state::<Amounts>().lock().unwrap().clone()
}

macro_rules! release {
    ($name:ident, $price:item, offer = $offer:expr, total = $total:expr) => {
        mod $name {
            use super::*;

            #[derive(Debug, Clone, Serialize, Deserialize)]
            $price

            pub fn offer() -> Price {
                $offer
            }

            fn total(price: &Price) -> u64 {
                let total: fn(&Price) -> u64 = $total;
                total(price)
            }

            #[derive(Debug, Serialize, Deserialize, Signal)]
            pub struct Offer(pub Price);

            #[step(no_undo, idempotent(key))]
            pub async fn bill(cx: &StepCx<World>, cents: u64) -> Result<(), PlainFailure> {
                receive(cx.env(), cents);
                cx.env().apply(cx.key());
                Ok(())
            }

            #[step(read_only, idempotent)]
            pub async fn quote(_cx: &StepCx<World>) -> Result<Price, PlainFailure> {
                Ok(offer())
            }

            #[step(compensable(undo = unhold), idempotent(key))]
            pub async fn hold(cx: &StepCx<World>, price: &Price) -> Result<Price, PlainFailure> {
                receive(cx.env(), total(price));
                cx.env().apply(cx.key());
                Ok(price.clone())
            }

            async fn unhold(cx: &UndoCx<World>, price: &Price, _: Option<&Price>) -> Result<(), PlainFailure> {
                receive(cx.env(), total(price));
                cx.env().revert(cx.effect_key());
                Ok(())
            }

            #[saga(version = 1, owner = "shop")]
            pub async fn purchase(cx: &mut Saga, price: Price) -> Result<(), PlainFailure> {
                bill(cx, total(&price)).await?;
                Ok(())
            }

            #[saga(version = 1, owner = "shop")]
            pub async fn order(cx: &mut Saga, price: Price) -> Result<(), PlainFailure> {
                hold(cx, &price).await?;
                sleep(cx, hours(1)).await;
                Err(PlainFailure::refused("sold out"))
            }

            #[saga(version = 1, owner = "shop")]
            pub async fn quotation(cx: &mut Saga) -> Result<Price, PlainFailure> {
                let price = quote(cx).await?.into_inner();
                sleep(cx, hours(1)).await;
                Ok(price)
            }

            /// Passes a step's output through the output of one child and the input of another.
            #[saga(version = 1, owner = "shop")]
            pub async fn checkout(cx: &mut Saga) -> Result<(), PlainFailure> {
                let price = child(cx, quotation()).await?;
                child(cx, purchase(price)).await?;
                Ok(())
            }

            /// Passes a signal to the input of its next turn.
            #[saga(version = 1, owner = "shop")]
            pub async fn renewal(cx: &mut Saga, due: Option<Price>) -> Result<(), PlainFailure> {
                if let Some(price) = due {
                    bill(cx, total(&price)).await?;
                    return Ok(());
                }
                let Offer(price) = signal::<Offer>(cx).forever().await;
                continue_as_new(cx, renewal(Some(price))).await
            }
        }
    };
}

release!(
    plain,
    pub struct Price {
        cents: u64,
    },
    offer = Price { cents: TOTAL },
    total = |price| price.cents
);
release!(
    discounted,
    pub struct Price {
        cents: u64,
        discount: Option<u64>,
    },
    offer = Price { cents: TOTAL + 20, discount: Some(20) },
    total = |price| price.cents - price.discount.unwrap_or(0)
);
// It reads the discount, so only a check of the amounts shows that it does not apply it.
release!(
    careless,
    pub struct Price {
        cents: u64,
        discount: Option<u64>,
    },
    offer = Price { cents: TOTAL, discount: None },
    total = |price| price.cents
);
release!(
    retiring,
    pub struct Price {
        cents: u64,
        discount: Option<u64>,
    },
    offer = Price { cents: TOTAL, discount: None },
    total = |price| price.cents - price.discount.unwrap_or(0)
);
release!(
    taxed,
    pub struct Price {
        cents: u64,
        tax: u64,
    },
    offer = Price { cents: TOTAL - 10, tax: 10 },
    total = |price| price.cents + price.tax
);
release!(
    fixed,
    pub enum Price {
        Fixed(u64),
    },
    offer = Price::Fixed(TOTAL),
    total = |Price::Fixed(cents)| *cents
);
release!(
    reduced,
    pub enum Price {
        Fixed(u64),
        Halved(u64),
    },
    offer = Price::Halved(TOTAL * 2),
    total = |price| match price {
        Price::Fixed(cents) => *cents,
        Price::Halved(cents) => cents / 2,
    }
);
release!(
    renamed,
    pub enum Price {
        #[serde(alias = "Fixed")]
        Net(u64),
    },
    offer = Price::Net(TOTAL),
    total = |Price::Net(cents)| *cents
);

macro_rules! deploy {
    ($saga:ident, $old:ident => $new:ident) => {
        explore(|| $new::$saga($new::offer())).environment(World::clone).deploy_from(|| $old::$saga($old::offer()))
    };
}

fn has_no_review(end: &End) -> bool {
    end.review.is_none() && end.run.reviews.is_empty() && end.children.iter().all(has_no_review)
}

/// The simulator itself fails if an unreadable value reaches a person before a rollback.
#[track_caller]
fn assert_right_amounts<S: RunsOn<World>>(deploy: Explore<S, World>) {
    let (summary, received) = observe(deploy.faults(0), |end| Some(amounts(end)));
    assert_simulated(&summary, &["start-old", "overlap", "rollback"]);
    assert_eq!(BTreeSet::from_iter(received.into_iter().flatten()), [TOTAL].into());
}

macro_rules! rolling_deploys {
    ($($change:ident: $old:ident => $new:ident;)*) => {$(
        mod $change {
            use super::*;

            #[test]
            fn in_an_input() {
                assert_right_amounts(deploy!(order, $old => $new));
            }

            #[test]
            fn in_outputs_and_children() {
                let new = explore($new::checkout).environment(World::clone).with_children();
                let deploy = new.deploy_from($old::checkout).old_child::<$old::quotation>();
                assert_right_amounts(deploy.old_child::<$old::purchase>());
            }

            #[test]
            fn in_a_signal_and_a_later_turn() {
                let new = explore(|| $new::renewal(None)).environment(World::clone).signal($new::Offer($new::offer()));
                assert_right_amounts(new.deploy_from(|| $old::renewal(None)));
            }

            #[test]
            fn reaches_an_old_worker_first_and_needs_no_review() {
                let deploy = deploy!(purchase, $old => $new).check("no review", has_no_review);
                deploy.check("it is billed", |end| amounts(end) == BTreeSet::from([TOTAL])).replay("0=overlap").unwrap();
            }
        }
    )*};
}

rolling_deploys! {
    a_new_field: plain => discounted;
    a_new_variant: fixed => reduced;
}

#[test]
fn a_check_finds_the_wrong_amount_of_an_old_worker_that_claims_a_new_run() {
    let deploy = deploy!(purchase, careless => discounted).faults(0);
    let found = deploy.check("the amount is right", |end| amounts(end).iter().all(|cents| *cents == TOTAL)).run();
    let found = found.unwrap_err();
    assert_eq!((&*found.fault, &*found.schedule), ("not so: the amount is right", "0=overlap"));
}

#[test]
fn a_call_in_doubt_is_retried_under_its_key_after_a_deploy() {
    let is_warned =
        |end: &End| end.run.reviews.iter().any(|review| review.last.code.as_deref() == Some("type_changed"));
    let (summary, warned) =
        observe(deploy!(order, plain => discounted).faults(1).events(0), move |end| Some(is_warned(end)));
    assert_simulated(&summary, &["deploy"]);
    assert_eq!(warned, [false].into());
}

#[test]
fn a_variant_can_be_renamed_with_an_alias() {
    assert_right_amounts(deploy!(order, fixed => renamed));
}

#[test]
fn a_field_that_is_no_longer_written_is_still_read() {
    let deploy = deploy!(order, discounted => retiring).faults(0).events(0);
    let (summary, received) = observe(deploy, |end| amounts(end).into_iter().find(|cents| *cents != TOTAL));
    assert_simulated(&summary, &["deploy"]);
    assert!(received.is_empty(), "{received:?}");
}

#[test]
fn a_run_that_the_new_release_cannot_read_is_a_finding_with_a_remedy() {
    let removed = deploy!(order, discounted => plain).faults(0).run().unwrap_err();
    let required = deploy!(order, plain => taxed).faults(0).run().unwrap_err();
    for (found, field, remedy) in [(removed, "discount", "no longer set"), (required, "tax", "a default")] {
        for expected in ["the new release cannot read it", field, remedy] {
            assert!(found.fault.contains(expected), "{found}");
        }
        assert_eq!(format!("{found:?}"), found.to_string(), "`unwrap` shows the trace");
    }
}
