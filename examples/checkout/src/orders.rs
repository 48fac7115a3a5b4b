//! The steps that write to the service's own tables.

// ANCHOR: create
use crate::schema::{articles, carts, orders};
use diesel::{ExpressionMethods, QueryDsl, Queryable};
use diesel_async::RunQueryDsl;
use saga_diesel_async::{Database, Transaction};
use serde::{Deserialize, Serialize};
use typed_sagas::{PlainFailure, StepCx, UndoCx, step};

#[derive(Debug, Clone, Serialize, Deserialize, Queryable)]
pub struct Order {
    pub stripe_customer: String,
    pub article: i64,
    pub quantity: i32,
    pub unit_cents: i64,
}

/// `orders.cart` is unique, so this is refused if the cart has an order.
#[step(transactional(own_connection), compensable(undo = delete_order(cart)))]
pub async fn create_order(cx: &StepCx<Database>, tx: &mut Transaction, cart: i64) -> anyhow::Result<Order> {
    let columns = (carts::stripe_customer, carts::article, carts::quantity, articles::cents);
    let order = carts::table.find(cart).inner_join(articles::table).select(columns).get_result(&mut **tx).await?;
    let row = (orders::cart.eq(cart), orders::placed_by.eq(cx.context().get("user")));
    diesel::insert_into(orders::table).values(row).execute(&mut **tx).await?;
    Ok(order)
}

async fn delete_order(_cx: &UndoCx<Database>, tx: &mut Transaction, cart: i64) -> anyhow::Result<()> {
    diesel::delete(orders::table.find(cart)).execute(&mut **tx).await?;
    Ok(())
}
// ANCHOR_END: create

/// A constraint keeps the stock from going below zero, so this is refused if too little is left.
#[step(transactional(own_connection), compensable(undo = restock(order)))]
pub async fn reserve_stock(_cx: &StepCx<Database>, tx: &mut Transaction, order: &Order) -> anyhow::Result<()> {
    let stock = articles::stock.eq(articles::stock - order.quantity);
    diesel::update(articles::table.find(order.article)).set(stock).execute(&mut **tx).await?;
    Ok(())
}

async fn restock(_cx: &UndoCx<Database>, tx: &mut Transaction, order: &Order) -> anyhow::Result<()> {
    let stock = articles::stock.eq(articles::stock + order.quantity);
    diesel::update(articles::table.find(order.article)).set(stock).execute(&mut **tx).await?;
    Ok(())
}

#[step(transactional(own_connection), irreversible)]
pub async fn confirm(_cx: &StepCx<Database>, tx: &mut Transaction, cart: i64, payment: &str) -> anyhow::Result<()> {
    let update = diesel::update(orders::table.find(cart)).set(orders::payment.eq(payment));
    if update.execute(&mut **tx).await? == 0 {
        return Err(PlainFailure::refused("the order has been deleted").into());
    }
    Ok(())
}
