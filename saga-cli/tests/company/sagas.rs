//! The sagas of the company.

use saga_core::{
    Saga, Signal, StepCx, StepError, UndoCx, answer_request, child, continue_as_new, request, saga, signal, step,
};
use saga_faults::{FakeRemote, RemoteError};
use saga_sqlite::{SqliteStore, SqliteTransaction};
use serde::{Deserialize, Serialize};

type Failed = StepError<RemoteError>;

/// May the goods go out?
#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(ask = "support")]
pub enum Verdict {
    Ship,
    Hold { days: u8 },
}

/// Lets a waiting run continue.
#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Proceed {
    pub note: String,
}

/// Adds to a tab, and returns its new total.
#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(answer = u64)]
pub struct Add {
    pub cents: u32,
}

#[step(
    compensable(undo = refund),
    idempotent(key),
    unknown = review,
    owner = "payments",
    timeout = "1h",
    amount(value = cents, currency = "EUR"),
    approval(above = 100_000)
)]
pub async fn charge(cx: &StepCx<FakeRemote>, cents: u64) -> Result<u64, RemoteError> {
    let _ = cents;
    cx.env().act("charge", cx.key(), 1).await
}

pub async fn refund(cx: &UndoCx<FakeRemote>, _cents: u64, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("refund", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "shop", labels(customer: String = customer))]
pub async fn order(cx: &mut Saga, customer: String, cents: u64) -> Result<String, Failed> {
    charge(cx, cents).await?;
    let verdict = signal::<Verdict>(cx).forever().await;
    Ok(format!("{customer}: {verdict:?}"))
}

#[saga(version = 1, owner = "payments")]
pub async fn payment(cx: &mut Saga, cents: u64) -> Result<u64, Failed> {
    Ok(charge(cx, cents).await?.into_inner())
}

/// Pays in a child after the first signal, and ends after the second.
#[saga(version = 1, owner = "travel")]
pub async fn trip(cx: &mut Saga, cents: u64) -> Result<String, StepError<Failed>> {
    signal::<Proceed>(cx).forever().await;
    child(cx, payment(cents)).await?;
    Ok(signal::<Proceed>(cx).forever().await.note)
}

#[saga(version = 1, owner = "shop")]
pub async fn tab(cx: &mut Saga) -> Result<u64, Failed> {
    let mut total = 0;
    for _ in 0..2 {
        let (add, reply) = request::<Add>(cx).forever().await;
        total += u64::from(add.cents);
        answer_request(cx, reply, total).await;
    }
    Ok(total)
}

#[step(compensable(undo = block_card), idempotent(key), unknown = review, approval = "two", redact(output), timeout = "1h")]
pub async fn issue_card(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("issue_card", cx.key(), 1).await
}

pub async fn block_card(cx: &UndoCx<FakeRemote>, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("block_card", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "payments")]
pub async fn card(cx: &mut Saga) -> Result<u64, Failed> {
    Ok(issue_card(cx).await?.into_inner())
}

#[step(transactional, irreversible)]
pub async fn announce(cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction, text: &str) -> Result<(), RemoteError> {
    tx.publish("news", &format!("{}-news", cx.tenant()), text).unwrap();
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn newsletter(cx: &mut Saga, text: String) -> Result<(), Failed> {
    announce(cx, &text).await?;
    Ok(())
}

/// A number other than 13. Its shape does not say so, so only a worker can reject it.
#[derive(Debug, Serialize, Deserialize)]
#[serde(try_from = "u32")]
pub struct Lucky(u32);

impl TryFrom<u32> for Lucky {
    type Error = &'static str;
    fn try_from(number: u32) -> Result<Lucky, &'static str> {
        if number == 13 { Err("unlucky") } else { Ok(Lucky(number)) }
    }
}

/// Which seat does the customer get?
#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(ask = "support")]
pub struct Seat(pub Lucky);

/// Moves the customer to another seat, and returns the old one.
#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(answer = u32)]
pub struct Move(pub Lucky);

#[saga(version = 1, owner = "travel")]
pub async fn seating(cx: &mut Saga) -> Result<u32, Failed> {
    let Seat(Lucky(first)) = signal::<Seat>(cx).forever().await;
    let (Move(Lucky(second)), reply) = request::<Move>(cx).forever().await;
    answer_request(cx, reply, first).await;
    Ok(second)
}

/// Takes one request per turn, and answers with the balance.
#[saga(version = 1, owner = "shop")]
pub async fn account(cx: &mut Saga, balance: u64) -> Result<(), Failed> {
    let (add, reply) = request::<Add>(cx).forever().await;
    let balance = balance + u64::from(add.cents);
    answer_request(cx, reply, balance).await;
    continue_as_new(cx, account(balance)).await
}
