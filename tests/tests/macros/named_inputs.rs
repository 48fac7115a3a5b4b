//! An undo or a check takes the inputs that the step's attribute names, in that order.

use crate::fixtures::{Act, FakeRemote, RemoteError};
use crate::harness::{Failed, Harness, outcome, ship};
use saga_core::simulate::explore;
use saga_core::testing::TestCx;
use saga_core::{CheckResult, Done, RunOutcome, Saga, StepCx, StepOutput, UndoCx, saga, step};
use saga_sqlite::{SqliteStore, SqliteTransaction};

async fn send(cx: &UndoCx<FakeRemote>, request: &str) -> Result<(), RemoteError> {
    cx.env().act(request.to_owned().leak(), cx.undo_key(), -1).await.map(drop)
}

#[step(compensable(undo = move_back(to, from)), idempotent(key), redact(card))]
pub async fn transfer(cx: &StepCx<FakeRemote>, card: &str, from: u32, to: u32) -> Result<u64, RemoteError> {
    let _ = (card, from, to);
    cx.env().act("transfer", cx.key(), 1).await
}

async fn move_back(cx: &UndoCx<FakeRemote>, payer: u32, payee: u32) -> Result<(), RemoteError> {
    send(cx, &format!("move from {payer} to {payee}")).await
}

#[step(compensable(undo = release(output, row)), idempotent(key))]
pub async fn seat(cx: &StepCx<FakeRemote>, #[name = "line"] row: u32, _wing: u32) -> Result<u64, RemoteError> {
    let _ = row;
    cx.env().act("seat", cx.key(), 1).await
}

async fn release(cx: &UndoCx<FakeRemote>, seat: StepOutput<'_, u64>, row: u32) -> Result<(), RemoteError> {
    send(cx, &format!("release {seat:?} in row {row}")).await
}

/// The input and the output have the same type, so only the attribute tells which one `refund` gets.
#[step(compensable(undo = refund(booking), needs = output), verifiable(check = find(booking)), not_idempotent)]
pub async fn pay(cx: &StepCx<FakeRemote>, _seat: &Done<seat>, booking: &str) -> Result<String, RemoteError> {
    cx.env().act("pay", cx.key(), 1).await.map(|_| format!("paid {booking}"))
}

async fn refund(cx: &UndoCx<FakeRemote>, booking: &str) -> Result<(), RemoteError> {
    send(cx, &format!("refund {booking}")).await
}

async fn find(_cx: &StepCx<FakeRemote>, booking: &str) -> Result<CheckResult<String>, RemoteError> {
    Ok(CheckResult::Applied(format!("found {booking}")))
}

#[step(compensable(undo = void(output, held), needs = output), unknown = review, idempotent(key))]
pub async fn issue(cx: &StepCx<FakeRemote>, held: Done<pay>, _copies: u8) -> Result<String, RemoteError> {
    let _ = held;
    cx.env().act("issue", cx.key(), 1).await.map(|_| "ticket".to_owned())
}

async fn void(cx: &UndoCx<FakeRemote>, ticket: &str, payment: Done<pay>) -> Result<(), RemoteError> {
    send(cx, &format!("void {ticket}, {payment}")).await
}

#[step(wraps = transfer, timeout = "5s")]
pub async fn quick_transfer(cx: &StepCx<FakeRemote>, card: &str, from: u32, to: u32) -> Result<u64, RemoteError>;

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga) -> Result<u64, Failed> {
    transfer(cx, "visa", 1, 2).await?;
    quick_transfer(cx, "visa", 3, 4).await?;
    let seat = seat(cx, 5, 6).await?;
    let paid = pay(cx, &seat, "B-1").await?;
    issue(cx, paid, 1).await?;
    Ok(*ship(cx).await?)
}

#[tokio::test(start_paused = true)]
async fn each_function_gets_the_named_values_in_the_named_order() {
    let harness = Harness::new();
    harness.remote.script("pay", &[Act::LoseReply]);
    harness.remote.script("ship", &[Act::Refuse]);
    let engine = harness.worker().saga::<order>().start().await.unwrap();
    assert!(matches!(outcome!(engine.start(order()).await.unwrap()), RunOutcome::Refused(_)));
    let sent = harness.remote.sent();
    assert_eq!(sent[..6], ["transfer", "transfer", "seat", "pay", "issue", "ship"]);
    assert_eq!(
        sent[6..],
        ["void ticket, found B-1", "refund B-1", "release Known(7) in row 5", "move from 4 to 3", "move from 2 to 1"]
    );
}

#[test]
fn a_simulation_accepts_named_inputs() {
    explore(order)
        .environment(|_| FakeRemote::default())
        .output::<transfer>(|| 1)
        .output::<quick_transfer>(|| 1)
        .output::<seat>(|| 1)
        .output::<pay>(String::new)
        .output::<issue>(String::new)
        .output::<ship>(|| 1)
        .faults(1)
        .prove();
}

#[tokio::test]
async fn a_unit_test_passes_the_named_values() {
    let remote = FakeRemote::default();
    TestCx::new(remote.clone()).call(|cx| seat(cx, 5, 6)).undo(StepOutput::Unknown).await.unwrap();
    assert_eq!(remote.sent(), ["release Unknown in row 5"]);
}

type Db = SqliteStore;
type Tx = SqliteTransaction;

#[step(transactional, compensable(undo = restock(output, item)))]
pub async fn deduct(_cx: &StepCx<Db>, tx: &mut Tx, count: u32, item: &str) -> Result<u32, RemoteError> {
    tx.execute("SELECT ?1 WHERE false", [item]).map(|_| count + 1).map_err(|_| RemoteError::Busy)
}

async fn restock(_cx: &UndoCx<Db>, _tx: &mut Tx, count: &u32, item: &str) -> Result<(), RemoteError> {
    assert_eq!((*count, item), (3, "pen"));
    Ok(())
}

#[step(transactional, compensable(undo = delete(item)))]
pub async fn insert(_cx: &StepCx<Db>, tx: &mut Tx, item: &str) -> Result<String, RemoteError> {
    tx.execute("SELECT ?1 WHERE false", [item]).map(|_| "id".to_owned()).map_err(|_| RemoteError::Busy)
}

async fn delete(_cx: &UndoCx<Db>, _tx: &mut Tx, item: &str) -> Result<(), RemoteError> {
    assert_eq!(item, "pen");
    Ok(())
}

#[tokio::test]
async fn a_transactional_undo_gets_the_named_values_after_the_transaction() {
    let folder = tempfile::tempdir().unwrap();
    let test = TestCx::new(SqliteStore::open(folder.path().join("shop.db")).unwrap());
    test.call(|cx| deduct(cx, 2, "pen")).undo(StepOutput::Known(&3)).await.unwrap();
    test.call(|cx| insert(cx, "pen")).undo(StepOutput::Known(&"id".to_owned())).await.unwrap();
}
