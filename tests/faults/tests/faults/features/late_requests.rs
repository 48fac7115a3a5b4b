//! Requests that take effect after their attempt has ended, as they do after a gateway's timeout.

use crate::harness::{TestStore, row, until, until_ended, until_sent, with_one_worker};
use crate::steps::*;
use saga_core::time::{millis, seconds};
use saga_core::{CheckResult, EngineBuilder, Saga, SagaType, Start, StepCx, StepError, child, join, saga, sleep, step};

/// Well within the timeout of each step here.
const LATE: Act = Act::Late(millis(700));

step_with_undo! {
    hold(), compensable(undo = unhold), verifiable(check = find), idempotent(key), retry(max_attempts = 1), timeout = "2s"
}

step_with_undo! {
    insist(), compensable(undo = uninsist), verifiable(check = find), idempotent(key), retry(max_attempts = 2, initial_interval = "1h", max_interval = "1h"),
    timeout = "2s"
}

step_with_undo! {
    flag(), compensable(undo = unflag), verifiable(check = find, settle = "1s"), idempotent, retry(max_attempts = 2, initial_interval = "1ms"),
    timeout = "2s"
}

#[step(irreversible, verifiable(check = find), idempotent(key), retry(max_attempts = 1), timeout = "2s")]
pub async fn transfer(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("transfer", cx.key(), 1).await
}

pub async fn find(cx: &StepCx<FakeRemote>) -> Result<CheckResult<u64>, RemoteError> {
    cx.env().look("any", cx.effect_key()).await
}

#[saga(version = 1, owner = "support")]
pub async fn holding(cx: &mut Saga) -> Result<u64, Failed> {
    Ok(hold(cx).await?.into_inner())
}

#[saga(version = 1, owner = "support")]
pub async fn insisting(cx: &mut Saga) -> Result<u64, Failed> {
    Ok(insist(cx).await?.into_inner())
}

#[saga(version = 1, owner = "support")]
pub async fn transferring(cx: &mut Saga) -> Result<u64, Failed> {
    Ok(transfer(cx).await?.into_inner())
}

#[saga(version = 1, owner = "support")]
pub async fn flagging(cx: &mut Saga) -> Result<u64, Failed> {
    flag(cx).await?;
    Ok(close(cx, "order").await?.into_inner())
}

/// Overwrites a value, so no key deduplicates it.
#[step(irreversible, idempotent, retry(max_attempts = 2, initial_interval = "1ms"), timeout = "2s")]
pub async fn overwrite(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().note(format!("after {} writes", cx.env().made("overwrite")));
    cx.env().act("overwrite", cx.key(), 1).await
}

#[saga(version = 1, owner = "support", exclusive(account))]
pub async fn exclusive(cx: &mut Saga, account: String) -> Result<String, Failed> {
    overwrite(cx).await?;
    Ok(account)
}

#[saga(version = 1, owner = "support")]
pub async fn writing(cx: &mut Saga) -> Result<u64, Failed> {
    Ok(overwrite(cx).await?.into_inner())
}

#[saga(version = 1, owner = "support", exclusive(account))]
pub async fn exclusive_parent(cx: &mut Saga, account: String) -> Result<String, StepError<Failed>> {
    child(cx, writing()).await?;
    Ok(account)
}

#[saga(version = 1, owner = "support", exclusive(account))]
pub async fn exclusive_branch(cx: &mut Saga, account: String) -> Result<String, Failed> {
    join!(
        cx,
        {
            flag(cx).await?;
            Ok(pay(cx, "fee").await?.into_inner())
        },
        {
            sleep(cx, seconds(3_600)).await;
            Ok(())
        }
    )
    .await?;
    Ok(account)
}

#[saga(version = 1, owner = "support")]
pub async fn writing_later(cx: &mut Saga) -> Result<u64, Failed> {
    sleep(cx, seconds(2)).await;
    Ok(overwrite(cx).await?.into_inner())
}

#[saga(version = 1, owner = "support", exclusive(account))]
pub async fn exclusive_waiter(cx: &mut Saga, account: String) -> Result<String, StepError<Failed>> {
    child(cx, writing_later()).await?;
    Ok(account)
}

#[saga(version = 1, owner = "support")]
pub async fn waiter(cx: &mut Saga) -> Result<(), StepError<Failed>> {
    child(cx, writing_later()).await?;
    Ok(())
}

fn sagas(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    let builder = builder.saga::<holding>().saga::<insisting>().saga::<transferring>().saga::<flagging>();
    builder.saga::<exclusive>().saga::<writing>().saga::<exclusive_parent>()
}

async fn final_state<S: SagaType>(store: &TestStore, remote: &FakeRemote, start: Start<S>) -> &'static str {
    let (_worker, client) = (store.worker(remote, sagas).await, store.client());
    until_ended(&client, client.start(start).await.unwrap().id()).await
}

#[test]
fn a_check_without_settle_waits_for_a_request_in_progress() {
    with_one_worker(|store, remote| async move {
        remote.script("transfer", &[LATE]);
        assert_eq!(final_state(&store, &remote, transferring()).await, "completed");
        assert_eq!(remote.sent(), ["transfer"]);
    });
}

#[test]
fn a_step_that_was_in_doubt_is_undone_before_it_fails() {
    with_one_worker(|store, remote| async move {
        remote.script("hold", &[Act::Late(seconds(3_600))]);
        assert_eq!(final_state(&store, &remote, holding()).await, "refused");
        assert_eq!(remote.sent(), ["hold", "unhold"]);
    });
}

#[test]
fn a_cancel_undoes_a_step_that_its_check_did_not_find() {
    with_one_worker(|store, remote| async move {
        remote.script("insist", &[Act::Late(seconds(3_600))]);
        remote.script("uninsist", &[Act::Busy]);
        let (_worker, client) = (store.worker(&remote, sagas).await, store.client());
        let run = client.start(insisting()).await.unwrap();
        until_sent(&remote, "insist", 1).await;
        let _ = run.cancel("anna", "too slow").await.unwrap();
        assert_eq!(until_ended(&client, run.id()).await, "cancelled");
        assert_eq!(remote.sent(), ["insist", "uninsist", "uninsist"]);
    });
}

#[test]
fn an_undo_waits_for_settle_after_a_retry_has_overtaken_the_first_request() {
    with_one_worker(|store, remote| async move {
        remote.counts_every_send("flag");
        remote.script("flag", &[LATE]);
        remote.always("close", Act::Refuse);
        assert_eq!(final_state(&store, &remote, flagging()).await, "refused");
        assert_eq!((remote.made("flag"), remote.standing("flag")), (2, 0));
    });
}

async fn assert_writes_are_ordered<S: SagaType>(store: TestStore, remote: FakeRemote, start: fn(String) -> Start<S>) {
    remote.counts_every_send("overwrite");
    remote.script("overwrite", &[LATE]);
    let (_worker, client) = (store.worker(&remote, sagas).await, store.client());
    client.start(start(item())).await.unwrap();
    until_sent(&remote, "overwrite", 1).await;
    assert_eq!(until_ended(&client, client.start(start(item())).await.unwrap().id()).await, "completed");
    assert_eq!(remote.notes().last().unwrap(), "after 2 writes");
}

#[test]
fn an_exclusive_key_is_held_until_no_request_can_arrive() {
    with_one_worker(|store, remote| assert_writes_are_ordered(store, remote, exclusive));
}

#[test]
fn an_exclusive_key_is_held_until_no_request_of_a_child_can_arrive() {
    with_one_worker(|store, remote| assert_writes_are_ordered(store, remote, exclusive_parent));
}

#[test]
fn the_status_explains_why_an_exclusive_run_waits() {
    with_one_worker(|store, remote| async move {
        remote.script("overwrite", &[Act::LoseRequest]);
        let (_worker, client) = (store.worker(&remote, sagas).await, store.client());
        let run = client.start(exclusive(item())).await.unwrap().id();
        until("the reason", async || row(&client, run).await.why.filter(|why| why.contains("may still arrive"))).await;
    });
}

#[test]
fn the_steps_of_an_exclusive_branch_stay_in_order_while_another_branch_waits() {
    with_one_worker(|store, remote| async move {
        remote.counts_every_send("flag");
        remote.script("flag", &[LATE]);
        let _worker = store.worker(&remote, |builder| builder.saga::<exclusive_branch>()).await;
        store.client().start(exclusive_branch(item())).await.unwrap();
        until_sent(&remote, "pay", 1).await;
        assert_eq!(remote.made("flag"), 2);
    });
}

/// Returns the child's status while it waits for a lost request on a worker that lacks its parent, if it does wait.
async fn wait_of_a_lone_child<S: SagaType>(store: TestStore, remote: FakeRemote, start: Start<S>) -> Option<String> {
    remote.script("overwrite", &[Act::LoseRequest]);
    let first = store
        .worker(&remote, |builder| builder.saga::<exclusive_waiter>().saga::<waiter>().saga::<writing_later>())
        .await;
    let client = store.client();
    let parent = client.start(start).await.unwrap().id();
    let child = until("the child", async || client.inspect(parent).await.unwrap().steps().next()?.1.child).await.run;
    first.engine().stop(seconds(1)).await;
    let _second = store.worker(&remote, |builder| builder.saga::<writing_later>()).await;
    until("the child's wait or result", async || {
        let why = row(&client, child).await.why.filter(|why| why.contains("may still arrive"));
        (why.is_some() || client.inspect(child).await.unwrap().ended().is_some()).then_some(why)
    })
    .await
}

#[test]
fn a_child_waits_although_its_worker_does_not_know_the_exclusive_parent() {
    with_one_worker(|store, remote| async move {
        assert!(wait_of_a_lone_child(store, remote, exclusive_waiter(item())).await.is_some());
    });
}

#[test]
fn a_child_does_not_wait_for_an_unknown_parent_without_a_key() {
    with_one_worker(|store, remote| async move {
        assert_eq!(wait_of_a_lone_child(store, remote, waiter()).await, None);
    });
}
