//! Evidence may be kept in any container. If the compiler cannot follow it, the engine checks the rules.

use super::steps::{charge, hold};
use super::unseen::deliver;
use crate::harness::{Failed, Harness, outcome};
use saga_core::time::{days, hours};
use saga_core::{Done, RunOutcome, Saga, continue_as_new, part, saga, sleep, undo};
use std::collections::BTreeMap;

struct Held(Done<hold>);

pub enum State {
    Held { held: Done<hold> },
    Free,
}

#[derive(Default)]
struct Cart {
    holds: Vec<Done<hold>>,
}

impl Cart {
    fn push(&mut self, held: Done<hold>) {
        self.holds.push(held);
    }
}

struct Order {
    held: Done<hold>,
}

impl Order {
    fn take(self) -> Done<hold> {
        self.held
    }
}

#[part]
async fn place(cx: &mut Saga) -> Result<Order, Failed> {
    Ok(Order { held: hold(cx).await? })
}

#[part]
async fn cancel(cx: &mut Saga, order: Order) -> Result<(), Failed> {
    undo(cx, order.held).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn tuple_struct(cx: &mut Saga) -> Result<(), Failed> {
    let held = Held(hold(cx).await?);
    undo(cx, held.0).await?;
    sleep(cx, days(1)).await;
    continue_as_new(cx, tuple_struct()).await
}

#[saga(version = 1, owner = "shop")]
pub async fn variant(cx: &mut Saga) -> Result<(), Failed> {
    let state = State::Held { held: hold(cx).await? };
    if let State::Held { held } = state {
        undo(cx, held).await?;
    }
    sleep(cx, days(1)).await;
    continue_as_new(cx, variant()).await
}

#[saga(version = 1, owner = "shop")]
pub async fn list_in_a_field(cx: &mut Saga) -> Result<(), Failed> {
    let mut cart = Cart::default();
    cart.holds.push(hold(cx).await?);
    for held in cart.holds {
        undo(cx, held).await?;
    }
    sleep(cx, days(1)).await;
    continue_as_new(cx, list_in_a_field()).await
}

#[saga(version = 1, owner = "shop")]
pub async fn own_push(cx: &mut Saga) -> Result<(), Failed> {
    let mut cart = Cart::default();
    cart.push(hold(cx).await?);
    for held in cart.holds {
        undo(cx, held).await?;
    }
    sleep(cx, days(1)).await;
    continue_as_new(cx, own_push()).await
}

#[saga(version = 1, owner = "shop")]
pub async fn own_method(cx: &mut Saga) -> Result<(), Failed> {
    let order = Order { held: hold(cx).await? };
    undo(cx, order.take()).await?;
    sleep(cx, days(1)).await;
    continue_as_new(cx, own_method()).await
}

#[saga(version = 1, owner = "shop")]
pub async fn assigned_field(cx: &mut Saga) -> Result<(), Failed> {
    let mut pair = (1, None);
    if pair.0 > 0 {
        pair.1 = Some(hold(cx).await?);
    }
    if let Some(held) = pair.1 {
        undo(cx, held).await?;
    }
    sleep(cx, days(1)).await;
    continue_as_new(cx, assigned_field()).await
}

#[saga(version = 1, owner = "shop")]
pub async fn list_macro(cx: &mut Saga) -> Result<(), Failed> {
    let mut holds = vec![hold(cx).await?];
    holds.push(hold(cx).await?);
    for (number, held) in holds.into_iter().enumerate() {
        tracing::info!(number);
        undo(cx, held).await?;
    }
    sleep(cx, days(1)).await;
    continue_as_new(cx, list_macro()).await
}

#[saga(version = 1, owner = "shop")]
pub async fn map(cx: &mut Saga) -> Result<(), Failed> {
    let mut holds = BTreeMap::new();
    holds.insert(1, hold(cx).await?);
    for held in holds.into_values() {
        undo(cx, held).await?;
    }
    sleep(cx, days(1)).await;
    continue_as_new(cx, map()).await
}

#[saga(version = 1, owner = "shop", parts(place, cancel))]
pub async fn through_parts(cx: &mut Saga) -> Result<(), Failed> {
    let order = place(cx).await?;
    cancel(cx, order).await?;
    sleep(cx, days(1)).await;
    continue_as_new(cx, through_parts()).await
}

#[saga(version = 1, owner = "shop")]
pub async fn half_of_a_cart(cx: &mut Saga) -> Result<(), Failed> {
    let mut cart = Cart::default();
    for _ in 0..2 {
        cart.holds.push(hold(cx).await?);
    }
    if let Some(held) = cart.holds.pop() {
        undo(cx, held).await?;
    }
    sleep(cx, days(1)).await;
    continue_as_new(cx, half_of_a_cart()).await
}

#[tokio::test(start_paused = true)]
async fn a_turn_that_undoes_all_of_its_effects_starts_the_next() {
    macro_rules! check {
        ($($saga:ident: $holds:literal),*) => {$(
            let harness = Harness::new();
            let engine = harness.worker().saga::<$saga>().start().await.unwrap();
            engine.start($saga()).await.unwrap();
            tokio::time::sleep(hours(25)).await;
            let turn = [["hold"; $holds], ["void"; $holds]].concat();
            assert_eq!(harness.remote.sent(), turn.repeat(2), stringify!($saga));
            drop(engine);
        )*};
    }
    check!(tuple_struct: 1, variant: 1, list_in_a_field: 1, own_push: 1, own_method: 1, assigned_field: 1);
    check!(list_macro: 2, map: 1, through_parts: 1);
}

#[tokio::test(start_paused = true)]
async fn an_effect_that_stays_in_a_container_opens_a_review() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<half_of_a_cart>().start().await.unwrap();
    let run = engine.start(half_of_a_cart()).await.unwrap().id();
    tokio::time::sleep(hours(25)).await;
    harness.violation(run, "effect_left_over").await;
}

struct Both(Done<hold>, Done<charge>);

#[saga(version = 1, owner = "shop", keeps(hold))]
pub async fn one_of_two(cx: &mut Saga, refunds: bool) -> Result<u64, Failed> {
    let both = Both(hold(cx).await?, charge(cx, 1).await?);
    if refunds {
        undo(cx, both.1).await?;
    } else {
        undo(cx, both.0).await?;
    }
    Ok(*deliver(cx).await?)
}

#[tokio::test(start_paused = true)]
async fn only_the_undo_of_the_required_step_stops_a_run() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<one_of_two>().start().await.unwrap();
    assert_eq!(outcome!(engine.start(one_of_two(true)).await.unwrap()), RunOutcome::Completed(7));
    harness.violation(engine.start(one_of_two(false)).await.unwrap().id(), "requirement_unmet").await;
}
