//! Deploys and rollbacks that change the type of a step's input and output.

use super::observe;
use crate::sampling::is_short;
use saga_core::simulate::{End, Explore, World, explore};
use saga_core::{PlainFailure, RunsOn, Saga, StepCx, UndoCx, child, continue_as_new, saga, sleep, step, time::hours};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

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

            #[saga(version = 1, owner = "shop")]
            pub async fn reservation(cx: &mut Saga, cart: Cart) -> Result<Cart, PlainFailure> {
                Ok(hold(cx, &cart).await?.into_inner())
            }

            #[saga(version = 1, owner = "shop")]
            pub async fn checkout(cx: &mut Saga) -> Result<(), PlainFailure> {
                child(cx, reservation(Cart::default())).await?;
                sleep(cx, hours(1)).await;
                Err(PlainFailure::refused("sold out"))
            }

            #[saga(version = 1, owner = "shop")]
            pub async fn preorder(cx: &mut Saga, cart: Cart, is_due: bool) -> Result<(), PlainFailure> {
                if is_due {
                    hold(cx, &cart).await?;
                    sleep(cx, hours(1)).await;
                    return Err(PlainFailure::refused("sold out"));
                }
                sleep(cx, hours(1)).await;
                continue_as_new(cx, preorder(cart, true)).await
            }
        }
    };
}

release!(old { cents: u64 });
release!(new { cents: u64, coupon: Option<String> });
release!(routed { route: Route });
release!(merged { route: MergedRoute });

#[derive(Clone, Serialize, Deserialize)]
pub enum Route {
    Uk(u8),
}

impl Default for Route {
    fn default() -> Route {
        Route::Uk(1)
    }
}

/// Reads `Uk(1)` without an error, but loses its name.
#[derive(Clone, Serialize, Deserialize)]
pub enum MergedRoute {
    #[serde(alias = "Uk")]
    Eu(u8),
}

impl Default for MergedRoute {
    fn default() -> MergedRoute {
        MergedRoute::Eu(1)
    }
}

/// Returns the saga and turn of the first run with a `type_changed` review, and the review's reason.
fn warning(end: &End) -> Option<(String, u64, &'static str)> {
    let review = end.run.reviews.iter().find(|review| review.last.code.as_deref() == Some("type_changed"));
    let own = review.map(|review| (end.run.saga.to_string(), end.run.turn, review.reason.name()));
    own.or_else(|| end.children.iter().find_map(warning))
}

/// Also asserts that a deploy came between two attempts of this run's step, and between two of its undo.
#[track_caller]
fn assert_no_silent_change<S: RunsOn<World>>(deploy: Explore<S, World>, saga: &str, turn: u64) {
    let deploy = deploy.faults(1).check("a key has one request", |end| {
        warning(end).is_some() || end.world.state::<Bodies>().lock().unwrap().values().all(|sent| sent.len() == 1)
    });
    let expected = ["unknown_outcome", "undo_failed"].map(|reason| (saga.to_owned(), turn, reason));
    assert_eq!(observe(deploy, warning).1, expected.into());
}

#[test]
fn no_deploy_changes_a_request_under_its_key_unless_an_operator_was_warned() {
    let order = explore(|| new::order(new::Cart::default())).environment(World::clone);
    let order = order.events(if is_short() { 0 } else { 1 });
    assert_no_silent_change(order.deploy_from(|| old::order(old::Cart::default())), "order", 1);
}

#[test]
fn no_deploy_silently_changes_a_request_of_a_child() {
    let checkout = explore(new::checkout).environment(World::clone).child::<new::reservation>().events(0);
    assert_no_silent_change(checkout.deploy_from(old::checkout).old_child::<old::reservation>(), "reservation", 1);
}

#[test]
fn no_deploy_silently_changes_a_request_of_a_later_turn() {
    let preorder = explore(|| new::preorder(new::Cart::default(), false)).environment(World::clone).events(0);
    assert_no_silent_change(preorder.deploy_from(|| old::preorder(old::Cart::default(), false)), "preorder", 2);
}

#[track_caller]
fn assert_loss_is_found<S: RunsOn<World>>(deploy: Explore<S, World>) {
    let found = deploy.run().unwrap_err();
    assert!(found.fault.contains("a changed type drops the recorded value of `cart.route`"), "{found}");
    assert_eq!(format!("{found:?}"), found.to_string(), "`unwrap` shows the trace");
}

#[test]
fn a_deploy_that_loses_the_name_of_a_variant_is_a_finding() {
    let order = explore(|| merged::order(merged::Cart::default())).environment(World::clone).events(0);
    assert_loss_is_found(order.deploy_from(|| routed::order(routed::Cart::default())));
}

#[test]
fn a_variant_that_loses_its_name_in_a_child_is_a_finding() {
    let checkout = explore(merged::checkout).environment(World::clone).child::<merged::reservation>().events(0);
    assert_loss_is_found(checkout.deploy_from(routed::checkout).old_child::<routed::reservation>());
}

#[test]
fn a_variant_that_loses_its_name_in_a_later_turn_is_a_finding() {
    let preorder = explore(|| merged::preorder(merged::Cart::default(), false)).environment(World::clone).events(0);
    assert_loss_is_found(preorder.deploy_from(|| routed::preorder(routed::Cart::default(), false)));
}
