//! A checkout whose steps use the database and an SDK. Its input selects a planted bug.

use super::provider::{Sdk, SdkError};
use crate::database::{Database, StepTransaction, Store, execute, publish};
use saga_core::{
    CheckResult, Defaults, EngineBuilder, Environment, PlainFailure, Saga, StepCx, UndoCx, join, saga, step,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

pub(crate) const ORDER: &str = "order-1";

#[derive(Environment)]
pub(crate) struct Services {
    pub(crate) store: Store,
    pub(crate) db: Arc<Database>,
    pub(crate) payments: Sdk,
}

pub(crate) fn register(builder: EngineBuilder<Services>) -> EngineBuilder<Services> {
    builder.defaults(Defaults::V1).saga::<checkout>().saga_with_children::<prepaid_checkout>()
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub enum Bug {
    None,
    KeyNotSent,
    LostReplyIsRefused,
    UndoSwallowsItsError,
    UndoNeedsTheOutput,
    SqlIsNotIdempotent,
    UndoRestocksTwice,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct Cart {
    /// Whether the order takes a book and a bag from the stock, and earns points.
    pub has_goods: bool,
    pub has_price: bool,
}

fn unknown(error: SdkError) -> PlainFailure {
    PlainFailure::unknown(error.to_string())
}

#[step(transactional, compensable(undo = restock))]
pub(crate) async fn take_item(_cx: &StepCx<Store>, tx: &mut StepTransaction, _bug: Bug) -> Result<(), PlainFailure> {
    execute(tx, "UPDATE stock SET amount = amount - 1").await;
    Ok(())
}

async fn restock(_cx: &UndoCx<Store>, tx: &mut StepTransaction, bug: Bug, _: Option<&()>) -> Result<(), PlainFailure> {
    execute(tx, "UPDATE stock SET amount = amount + 1").await;
    if bug == Bug::UndoRestocksTwice {
        execute(tx, "UPDATE stock SET amount = amount + 1").await;
    }
    Ok(())
}

#[step(compensable(undo = refund), idempotent(key))]
pub(crate) async fn charge(cx: &StepCx<Sdk>, bug: Bug) -> Result<String, PlainFailure> {
    let key = if bug == Bug::KeyNotSent { None } else { Some(cx.key()) };
    match cx.env().charge(ORDER, key).await {
        Ok(id) => Ok(id),
        Err(SdkError::Connection(_)) if bug == Bug::LostReplyIsRefused => Err(PlainFailure::refused("no answer")),
        Err(error) => Err(unknown(error)),
    }
}

async fn refund(cx: &UndoCx<Sdk>, bug: Bug, id: Option<&String>) -> Result<(), PlainFailure> {
    let id = match id {
        Some(id) => Some(id.clone()),
        None if bug == Bug::UndoNeedsTheOutput => None,
        None => cx.env().find(ORDER).await.map_err(unknown)?,
    };
    let Some(id) = id else { return Ok(()) };
    match cx.env().refund(&id).await {
        Err(error) if bug != Bug::UndoSwallowsItsError => Err(unknown(error)),
        _ => Ok(()),
    }
}

#[step(transactional, irreversible)]
pub(crate) async fn place_order(_cx: &StepCx<Store>, tx: &mut StepTransaction) -> Result<(), PlainFailure> {
    execute(tx, "INSERT INTO orders VALUES (1)").await;
    publish(tx, "orders", ORDER, "placed").await.unwrap();
    Ok(())
}

/// Uses the application's own connection.
#[step(irreversible, idempotent, retriable)]
pub(crate) async fn award_points(cx: &StepCx<Arc<Database>>, bug: Bug) -> Result<(), PlainFailure> {
    if bug == Bug::SqlIsNotIdempotent {
        cx.env().change("INSERT INTO points VALUES (5)").await;
    } else {
        cx.env().change("INSERT INTO points SELECT 5 WHERE NOT EXISTS (SELECT * FROM points)").await;
    }
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub(crate) async fn checkout(cx: &mut Saga, cart: Cart, bug: Bug) -> Result<(), PlainFailure> {
    if cart.has_goods {
        // Both branches lock the same row.
        join!(cx, { take_item(cx, bug).await }, { take_item(cx, bug).await }).await?;
    }
    if cart.has_price {
        charge(cx, bug).await?;
    }
    place_order(cx).await?;
    if cart.has_goods {
        award_points(cx, bug).await?;
    }
    Ok(())
}

/// Finds the payment that the customer has made before the run.
#[step(compensable(undo = refund_accepted), verifiable(check = find_payment), not_idempotent, allow(check_with_effect))]
pub(crate) async fn accept_payment(cx: &StepCx<Sdk>) -> Result<String, PlainFailure> {
    cx.env().find(ORDER).await.map_err(unknown)?.ok_or_else(|| PlainFailure::refused("not paid"))
}

async fn find_payment(cx: &StepCx<Sdk>) -> Result<CheckResult<String>, PlainFailure> {
    Ok(cx.env().find(ORDER).await.map_err(unknown)?.map_or(CheckResult::NotApplied, CheckResult::Applied))
}

async fn refund_accepted(cx: &UndoCx<Sdk>, _: Option<&String>) -> Result<(), PlainFailure> {
    refund_order(cx.env()).await
}

/// Sends the same requests as that undo.
#[step(irreversible, idempotent, retriable)]
pub(crate) async fn refund_prepaid(cx: &StepCx<Sdk>) -> Result<(), PlainFailure> {
    refund_order(cx.env()).await
}

async fn refund_order(sdk: &Sdk) -> Result<(), PlainFailure> {
    match sdk.find(ORDER).await.map_err(unknown)? {
        Some(id) => sdk.refund(&id).await.map_err(unknown),
        None => Ok(()),
    }
}

#[saga(version = 1, owner = "shop", after_undo = |_reason, _error| return_prepayment())]
pub(crate) async fn prepaid_checkout(cx: &mut Saga) -> Result<String, PlainFailure> {
    let payment = accept_payment(cx).await?;
    place_order(cx).await?;
    Ok(payment.into_inner())
}

#[saga(version = 1, owner = "shop")]
pub(crate) async fn return_prepayment(cx: &mut Saga) -> Result<(), PlainFailure> {
    refund_prepaid(cx).await?;
    Ok(())
}
