//! Deploys and rollbacks that change the type of a step's input and output.

use saga_core::journal::Run;
use saga_core::simulate::{World, explore};
use saga_core::{PlainFailure, Saga, StepCx, UndoCx, saga, sleep, step, time::hours};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

/// The distinct bodies that the service has received under each key.
type Bodies = Mutex<BTreeMap<String, BTreeSet<String>>>;

fn receive(world: &World, key: &str, body: &impl Serialize) {
    let body = serde_json::to_string(body).unwrap();
    world.state::<Bodies>().lock().unwrap().entry(key.to_owned()).or_default().insert(body);
}

macro_rules! release {
    ($name:ident { $($fields:tt)* }) => {
        mod $name {
            use super::*;

            #[derive(Clone, Default, Serialize, Deserialize)]
            pub struct Cart { $($fields)* }

            #[step(compensable(undo = unhold), idempotent(key))]
            pub async fn hold(cx: &StepCx<World>, cart: &Cart) -> Result<Cart, PlainFailure> {
                receive(cx.env(), cx.key(), cart);
                cx.env().apply(cx.key());
                Ok(cart.clone())
            }

            async fn unhold(cx: &UndoCx<World>, cart: &Cart, _: Option<&Cart>) -> Result<(), PlainFailure> {
                receive(cx.env(), cx.undo_key(), cart);
                cx.env().revert(cx.effect_key());
                Ok(())
            }

            #[saga(version = 1, owner = "shop")]
            pub async fn order(cx: &mut Saga, cart: Cart) -> Result<(), PlainFailure> {
                hold(cx, &cart).await?;
                sleep(cx, hours(1)).await;
                Err(PlainFailure::refused("sold out"))
            }
        }
    };
}

release!(old { cents: u64 });
release!(new { cents: u64, coupon: Option<String> });

fn has_warned(run: &Run) -> bool {
    run.reviews.iter().any(|review| review.last.code.as_deref() == Some("type_changed"))
}

#[test]
fn no_deploy_changes_a_request_under_its_key_unless_an_operator_was_warned() {
    let was_held = Arc::new(AtomicBool::new(false));
    let seen = was_held.clone();
    explore(|| new::order(new::Cart::default()))
        .environment(World::clone)
        .deploy_from(|| old::order(old::Cart::default()))
        .faults(1)
        .check("a key has one request", move |end| {
            seen.fetch_or(has_warned(&end.run), Ordering::Relaxed);
            has_warned(&end.run) || end.world.state::<Bodies>().lock().unwrap().values().all(|sent| sent.len() == 1)
        })
        .run()
        .unwrap_or_else(|found| panic!("{found}"));
    assert!(was_held.load(Ordering::Relaxed), "no deploy came between two attempts");
}
