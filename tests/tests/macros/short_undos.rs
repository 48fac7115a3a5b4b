//! An undo or a check leaves out the step's inputs, and one error type serves steps and sagas.

use crate::fixtures::{Act, FakeRemote, RemoteError};
use crate::harness::{Failed, Harness, outcome, ship};
use saga_core::{Failure, RunOutcome, Saga, StepCx, StepError, StepOutput, UndoCx, saga, step};
use saga_sqlite::{SqliteStore, SqliteTransaction};
use serde::{Deserialize, Serialize};

mod elsewhere {
    use super::{FakeRemote, RemoteError};
    use saga_core::{CheckResult, StepCx, StepOutput, UndoCx};

    pub(super) async fn void(cx: &UndoCx<FakeRemote>) -> Result<(), RemoteError> {
        cx.env().act("void", cx.undo_key(), -1).await.map(drop)
    }

    pub(super) async fn release(cx: &UndoCx<FakeRemote>, seat: StepOutput<'_, u64>) -> Result<(), RemoteError> {
        assert!(matches!(seat, StepOutput::Known(7)));
        cx.env().act("release", cx.undo_key(), -1).await.map(drop)
    }

    pub(super) async fn refund(cx: &UndoCx<FakeRemote>, payment: &str) -> Result<(), RemoteError> {
        assert_eq!(payment, "found");
        cx.env().act("refund", cx.undo_key(), -1).await.map(drop)
    }

    pub(super) async fn find(_cx: &StepCx<FakeRemote>) -> Result<CheckResult<String>, RemoteError> {
        Ok(CheckResult::Applied("found".to_owned()))
    }
}

#[step(compensable(undo = elsewhere::void), idempotent(key))]
pub async fn hold(cx: &StepCx<FakeRemote>, _card: &str, _cents: u64) -> Result<u64, RemoteError> {
    cx.env().act("hold", cx.key(), 1).await
}

#[step(compensable(undo = elsewhere::release), idempotent(key))]
pub async fn seat(cx: &StepCx<FakeRemote>, _row: u64) -> Result<u64, RemoteError> {
    cx.env().act("seat", cx.key(), 1).await
}

#[step(compensable(undo = elsewhere::refund, needs = output), verifiable(check = elsewhere::find, settle = "0s"), not_idempotent)]
pub async fn pay(cx: &StepCx<FakeRemote>, _card: &str) -> Result<String, RemoteError> {
    Ok(cx.env().act("pay", cx.key(), 1).await?.to_string())
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga) -> Result<u64, Failed> {
    hold(cx, "card", 5).await?;
    seat(cx, 1).await?;
    pay(cx, "card").await?;
    Ok(*ship(cx).await?)
}

#[tokio::test(start_paused = true)]
async fn each_short_form_is_called_with_what_it_takes() {
    let harness = Harness::new();
    harness.remote.script("pay", &[Act::LoseReply]);
    harness.remote.script("ship", &[Act::Refuse]);
    let engine = harness.worker().saga::<order>().start().await.unwrap();
    assert!(matches!(outcome!(engine.start(order()).await.unwrap()), RunOutcome::Refused(_)));
    assert_eq!(harness.remote.sent(), ["hold", "seat", "pay", "ship", "refund", "release", "void"]);
}

#[step(compensable(undo = clear), transactional)]
pub async fn insert(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction, item: &str) -> Result<usize, RemoteError> {
    tx.execute("INSERT INTO items VALUES (?1)", [item]).map_err(|_| RemoteError::Busy)
}

#[step(compensable(undo = clear_known), transactional)]
pub async fn update(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction, item: &str) -> Result<usize, RemoteError> {
    tx.execute("UPDATE items SET name = ?1", [item]).map_err(|_| RemoteError::Busy)
}

async fn clear(_cx: &UndoCx<SqliteStore>, tx: &mut SqliteTransaction) -> Result<(), RemoteError> {
    tx.execute("DELETE FROM items", []).map(drop).map_err(|_| RemoteError::Busy)
}

async fn clear_known(
    cx: &UndoCx<SqliteStore>,
    tx: &mut SqliteTransaction,
    _: StepOutput<'_, usize>,
) -> Result<(), RemoteError> {
    clear(cx, tx).await
}

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum Error {
    #[failure(refused)]
    #[error("declined")]
    Declined,
    #[failure(unanswered)]
    #[error("{0}")]
    NoReply(String),
}

#[step(read_only, idempotent, retry(max_attempts = 1))]
pub async fn fee(_cx: &StepCx, hangs: bool) -> Result<u64, Error> {
    if hangs { std::future::pending().await } else { Err(Error::Declined) }
}

#[saga(version = 1, owner = "shop")]
pub async fn quote(cx: &mut Saga, hangs: bool) -> Result<u64, Error> {
    Ok(*fee(cx, hangs).await?)
}

#[tokio::test(start_paused = true)]
async fn one_error_type_serves_a_step_and_its_saga() {
    let engine = Harness::new().worker().saga::<quote>().start().await.unwrap();
    assert_eq!(outcome!(engine.start(quote(false)).await.unwrap()), RunOutcome::Refused(Error::Declined));
    assert!(matches!(outcome!(engine.start(quote(true)).await.unwrap()), RunOutcome::Refused(Error::NoReply(_))));
    assert_eq!(Error::NoReply(String::new()).class(), saga_core::contract::Class::Unknown);
}

/// The derive leaves room for a conversion of the user's.
#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
#[failure(refused)]
#[error("failed")]
pub struct HandWritten;

impl From<StepError<HandWritten>> for HandWritten {
    fn from(_: StepError<HandWritten>) -> Self {
        HandWritten
    }
}

async fn nothing(_cx: &UndoCx) -> Result<(), RemoteError> {
    Ok(())
}

steps_elsewhere::declare_step!(from_a_macro, nothing, u64);
