//! Fixture sagas for the shop's events: signals that ask a person, and steps with amounts and links.
#![allow(dead_code, unreachable_pub, missing_docs, reason = "each test file uses its own part")]

use super::shop::{FakeRemote, RemoteError};
use saga_core::store::Store;
use saga_core::time::days;
use saga_core::{Engine, Saga, Settings, Signal, StepCx, StepError, UndoCx, saga, signal, step};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

/// Can the kitchen cook for this party?
#[derive(Debug, PartialEq, Serialize, Deserialize, Signal)]
#[signal(ask = "kitchen")]
pub enum Verdict {
    /// The kitchen takes it on.
    Accepted {
        /// How many cooks it takes.
        cooks: u8,
        /// Whether we have to rent ovens.
        rents_ovens: bool,
        /// What the guests should know.
        remark: Option<String>,
    },
    /// The deposit is paid back.
    Declined(String),
}

/// May the guests have a discount?
#[derive(Debug, PartialEq, Serialize, Deserialize, Signal)]
#[signal(ask = "owners", approval = "two")]
pub struct Discount {
    /// Of the whole bill.
    pub percent: u8,
}

/// Which table do the guests get?
#[derive(Debug, PartialEq, Serialize, Deserialize, Signal)]
#[signal(ask = "hosts")]
#[serde(try_from = "u8")]
pub struct Table(pub u8);

impl TryFrom<u8> for Table {
    type Error = &'static str;
    fn try_from(number: u8) -> Result<Table, Self::Error> {
        if number == 0 { Err("tables are numbered from 1") } else { Ok(Table(number)) }
    }
}

#[saga(version = 1, owner = "events")]
pub async fn seat(cx: &mut Saga) -> Result<Option<Table>, StepError<RemoteError>> {
    Ok(signal::<Table>(cx).within(days(1)).await)
}

#[step(compensable(undo = free_room), idempotent(key), timeout = "30s")]
pub async fn book_room(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("book_room", cx.key(), 1).await
}
pub async fn free_room(cx: &UndoCx<FakeRemote>, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("free_room", cx.undo_key(), -1).await.map(drop)
}

#[step(
    compensable(undo = pay_back),
    idempotent(key),
    unknown = review,
    amount(value = cents, currency = "EUR"),
    approval(above = 100_000),
    link = "https://bank.example/payments?key={key}&id={short_key}",
    timeout = "30s"
)]
pub async fn take_deposit(cx: &StepCx<FakeRemote>, cents: u64) -> Result<u64, RemoteError> {
    let _ = cents;
    cx.env().act("take_deposit", cx.key(), 1).await
}
pub async fn pay_back(cx: &UndoCx<FakeRemote>, _cents: u64, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("pay_back", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "events", labels(customer: String = customer))]
pub async fn party(cx: &mut Saga, customer: String, cents: u64) -> Result<Option<Verdict>, StepError<RemoteError>> {
    let _ = customer;
    book_room(cx).await?;
    take_deposit(cx, cents).await?;
    Ok(signal::<Verdict>(cx).within(days(7)).await)
}

#[saga(version = 1, owner = "events")]
pub async fn haggle(cx: &mut Saga) -> Result<Option<Discount>, StepError<RemoteError>> {
    Ok(signal::<Discount>(cx).within(days(7)).await)
}

/// Starts a worker for these sagas.
pub async fn engine(store: Arc<dyn Store>, remote: &FakeRemote) -> Engine<FakeRemote> {
    let mut settings = Settings::default();
    settings.poll = Duration::from_millis(20);
    Engine::builder(store, remote.clone())
        .saga::<party>()
        .saga::<haggle>()
        .saga::<seat>()
        .settings(settings)
        .start()
        .await
        .unwrap()
}
