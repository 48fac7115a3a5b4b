//! An application overrides the timeouts, retries, limits and owners that a library declares.

use crate::fixtures::{Act, FakeRemote, RemoteError};
use crate::harness::{Failed, Harness, outcome, to_refusal};
use saga_core::contract::Retry;
use saga_core::definition::StoredDefinition;
use saga_core::journal::Reason;
use saga_core::store::{QuarantineRequest, Store};
use saga_core::time::{days, hours, minutes, seconds};
use saga_core::{
    BuildError, CheckResult, Client, EngineBuilder, Limit, Notice, Notifier, NotifyError, PlainFailure, RunOutcome,
    Saga, Signal, StepCx, StepOutput, StepPolicy, UndoCx, child, continue_as_new, part, saga, signal, step,
};
use saga_faults::{Look, wait_for};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

const BANK: Limit = Limit::named("bank").rate(100, seconds(1));

#[step(compensable(undo = void, expires_after = "3h"), idempotent(key, ttl = "5h"), limit = BANK)]
async fn hold(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("hold", cx.key(), 1).await
}

async fn void(cx: &UndoCx<FakeRemote>, _made: StepOutput<'_, u64>) -> Result<(), RemoteError> {
    cx.env().act("void", cx.undo_key(), -1).await.map(drop)
}

#[step(name = "bank.pay", irreversible, verifiable(check = find), idempotent(key), timeout = "1m", total_timeout = "10m", retry(max_attempts = 1))]
async fn pay(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("pay", cx.key(), 1).await
}

async fn find(cx: &StepCx<FakeRemote>) -> Result<CheckResult<u64>, RemoteError> {
    cx.env().look("pay", cx.effect_key()).await
}

#[part]
async fn secure(cx: &mut Saga) -> Result<u64, Failed> {
    Ok(*hold(cx).await?)
}

#[saga(version = 1, owner = "library", deadline = "1h", parts(secure))]
async fn deposit(cx: &mut Saga) -> Result<u64, Failed> {
    secure(cx).await
}

#[saga(name = "deposit", version = 2, owner = "library", deadline = "1h", parts(secure), continues = deposit)]
async fn new_deposit(cx: &mut Saga) -> Result<u64, Failed> {
    secure(cx).await
}

#[saga(version = 1, owner = "shop", deadline = "2h")]
async fn order(cx: &mut Saga) -> Result<u64, PlainFailure> {
    child(cx, deposit()).await.map_err(to_refusal)?;
    Ok(*pay(cx).await.map_err(to_refusal)?)
}

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(ask = "library")]
struct Renewed;

#[saga(version = 1, owner = "library")]
async fn plan(cx: &mut Saga, turn: u32) -> Result<(), Failed> {
    if turn > 0 {
        signal::<Renewed>(cx).forever().await;
    }
    pay(cx).await?;
    continue_as_new(cx, plan(turn + 1)).await
}

#[step(name = "hold", no_undo, idempotent)]
async fn hold_seat(_cx: &StepCx) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "cinema")]
async fn seat(cx: &mut Saga) -> Result<(), PlainFailure> {
    hold_seat(cx).await?;
    Ok(())
}

fn worker(harness: &Harness) -> EngineBuilder<FakeRemote> {
    harness.worker().saga_with_children::<order>().saga::<plan>()
}

#[tokio::test(start_paused = true)]
async fn overrides_reach_a_part_in_a_continued_child() {
    let harness = Harness::new();
    harness.remote.always("hold", Act::Hang);
    harness.remote.always("void", Act::Busy);
    let builder = harness.worker().default_retry(Retry::PATIENT).owner::<deposit>(String::from("finance"));
    let builder = builder.step_policy::<hold>(|policy| policy.timeout(seconds(1)).max_attempts(9));
    let builder = builder.saga::<order>().saga::<new_deposit>();
    let builder = builder.step_policy_named("hold", |policy| policy.retry(Retry::DEFAULT).undo_retry(Retry::ONCE));
    let engine = builder.start().await.unwrap();
    let parent = engine.start(order()).await.unwrap().id();
    sleep(minutes(1)).await;
    assert_eq!((harness.remote.count("hold"), harness.remote.count("void")), (5, 1));
    let row = harness.store.find("", &format!("{parent}:0:deposit")).await.unwrap().unwrap();
    let described = harness.store.described(&row.definition).await.unwrap().unwrap();
    let described: StoredDefinition = serde_json::from_str(&described).unwrap();
    assert_eq!([harness.review(row.run).await.owner, described.owner, row.owner], ["finance"; 3]);
}

#[tokio::test(start_paused = true)]
async fn a_step_gets_the_configured_checks_and_owner_in_the_run_of_a_plain_client() {
    let harness = Harness::new();
    harness.remote.always("pay", Act::LoseReply);
    harness.remote.looks("pay", &[Look::Busy]);
    let run = Client::new(harness.store.clone()).start(order()).await.unwrap();
    let builder =
        worker(&harness).step_policy_named("bank.pay", |policy| policy.check_retry(Retry::ONCE).owner("cards"));
    let _engine = builder.start().await.unwrap();
    assert_eq!(harness.review(run.id()).await.owner, "cards");
}

#[tokio::test(start_paused = true)]
async fn a_later_turn_asks_the_configured_owner() {
    let harness = Harness::new();
    let engine =
        worker(&harness).signal_owner::<Renewed>("sales").owner_named("plan", "billing").start().await.unwrap();
    let first = engine.start(plan(0)).key("plan").await.unwrap().id();
    sleep(seconds(15)).await;
    let turn = harness.store.find("", "plan").await.unwrap().unwrap();
    assert_eq!(harness.review(turn.run).await.owner, "sales");
    assert_eq!([harness.store.run(first).await.unwrap().unwrap().owner, turn.owner], ["billing"; 2]);
}

struct Pager(FakeRemote);

impl Notifier for Pager {
    async fn notify(&self, notice: &Notice) -> Result<(), NotifyError> {
        self.0.note(&notice.owner);
        Ok(())
    }
}

#[tokio::test(start_paused = true)]
async fn the_quarantine_of_a_plain_clients_run_goes_to_the_configured_owner() {
    for notified in [vec![], vec!["finance"]] {
        let harness = Harness::new();
        let run = Client::new(harness.store.clone()).start(deposit()).await.unwrap().id();
        let request = QuarantineRequest { run, fence: None, reason: Reason::CrashLoop, cause: "crashes".to_owned() };
        harness.store.quarantine(request, days(1)).await.unwrap().unwrap();
        let builder = worker(&harness).owner::<deposit>("finance");
        let builder = if notified.is_empty() { builder } else { builder.notify(Pager(harness.remote.clone())) };
        let _engine = builder.start().await.unwrap();
        sleep(minutes(2)).await;
        assert_eq!(harness.review(run).await.owner, "finance");
        assert_eq!(harness.remote.notes(), notified);
    }
}

#[tokio::test(start_paused = true)]
async fn a_limit_is_replaced_and_extended_to_another_step() {
    let (harness, started) = (Harness::new(), Instant::now());
    let builder = worker(&harness).limit(BANK.rate(1, minutes(1))).step_policy::<pay>(|policy| policy.limit(BANK));
    let engine = builder.start().await.unwrap();
    assert!(matches!(outcome!(engine.start(order()).await.unwrap()), RunOutcome::Completed(_)));
    assert!(started.elapsed() >= minutes(1));
}

#[tokio::test(start_paused = true)]
async fn a_shorter_timeout_still_finds_a_request_that_takes_the_declared_time() {
    let harness = Harness::new();
    harness.remote.always("pay", Act::Late(seconds(50)));
    let engine = worker(&harness).step_policy::<pay>(|policy| policy.timeout(seconds(1))).start().await.unwrap();
    assert!(matches!(outcome!(engine.start(order()).await.unwrap()), RunOutcome::Completed(_)));
}

#[tokio::test(start_paused = true)]
async fn a_removed_timeout_counts_until_its_requests_have_ended() {
    let harness = Harness::new();
    harness.remote.script("pay", &[Act::Late(minutes(4)), Act::LoseRequest]);
    let old = worker(&harness).step_policy::<pay>(|policy| policy.timeout(minutes(5))).start().await.unwrap();
    let run = old.start(order()).await.unwrap();
    wait_for!(harness.remote.keys("pay").pop());
    old.stop(seconds(1)).await;
    // The first new worker replaces the stored description.
    worker(&harness).start().await.unwrap().stop(seconds(1)).await;
    let new = worker(&harness).start().await.unwrap();
    assert!(matches!(outcome!(run), RunOutcome::Completed(_)));
    new.stop(seconds(1)).await;
    sleep(days(2)).await;
    let (later, started) = (worker(&harness).start().await.unwrap(), Instant::now());
    assert!(matches!(outcome!(later.start(order()).await.unwrap()), RunOutcome::Refused(_)));
    assert!(started.elapsed() < minutes(3));
}

#[tokio::test(start_paused = true)]
async fn a_running_worker_allows_for_a_timeout_that_a_later_worker_has_raised() {
    let harness = Harness::new();
    harness.remote.script("pay", &[Act::Late(minutes(4)), Act::LoseRequest]);
    let _old = worker(&harness).start().await.unwrap();
    let new = worker(&harness).step_policy::<pay>(|policy| policy.timeout(minutes(5))).start().await.unwrap();
    new.start(plan(0)).key("plan").await.unwrap();
    wait_for!(harness.remote.keys("pay").pop());
    new.stop(seconds(1)).await;
    sleep(minutes(10)).await;
    // The payment was found, so the next turn has begun.
    let turn = harness.store.find("", "plan").await.unwrap().unwrap();
    assert!(!turn.state.is_terminal(), "{:?}", turn.state);
}

#[step(name = "bank.pay", irreversible, verifiable(check = find), idempotent(key), timeout = "5m", retry(max_attempts = 1))]
async fn pay_slowly(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("pay", cx.key(), 1).await
}

#[saga(name = "payment", version = 1, owner = "library")]
async fn slow_payment(cx: &mut Saga) -> Result<u64, Failed> {
    Ok(*pay_slowly(cx).await?)
}

#[saga(version = 1, owner = "library")]
async fn payment(cx: &mut Saga) -> Result<u64, Failed> {
    Ok(*pay(cx).await?)
}

#[tokio::test(start_paused = true)]
async fn a_worker_allows_for_the_longer_timeout_of_another_release() {
    for starts_first in [true, false] {
        let harness = Harness::new();
        harness.remote.script("pay", &[Act::Late(minutes(4)), Act::LoseRequest]);
        let start = async || harness.worker().saga::<payment>().start().await.unwrap();
        let _earlier = if starts_first { Some(start().await) } else { None };
        let slow = harness.worker().saga::<slow_payment>().start().await.unwrap();
        let run = slow.start(slow_payment()).await.unwrap();
        wait_for!(harness.remote.keys("pay").pop());
        slow.stop(seconds(1)).await;
        let _later = if starts_first { None } else { Some(start().await) };
        assert!(matches!(outcome!(run), RunOutcome::Completed(_)));
    }
}

#[tokio::test(start_paused = true)]
async fn an_invalid_override_is_rejected_and_its_remedy_works() {
    let plain = || worker(&Harness::new());
    let step = |name: &str, policy: fn(StepPolicy) -> StepPolicy| plain().step_policy_named(name, policy);
    for (builder, expected) in [
        (step("pay", |policy| policy), "it has `bank.pay`, `hold`"),
        (plain().step_policy::<hold_seat>(|policy| policy), "no such step"),
        (step("hold", |policy| policy).saga::<seat>(), "ambiguous"),
        (step("hold", |policy| policy.timeout(seconds(0))), "must be 1us to 36500d"),
        (step("hold", |policy| policy.total_timeout(days(40_000))), "must be 1us to 36500d"),
        (step("hold", |policy| policy.total_timeout(seconds(29))), "shorter than its `timeout` of 30s"),
        (step("bank.pay", |policy| policy.timeout(minutes(11))), "`total_timeout` of 600s"),
        (step("hold", |policy| policy.timeout(hours(5))), "`ttl`"),
        (step("hold", |policy| policy.timeout(minutes(121))), "`deadline` of `deposit`"),
        (step("hold", |policy| policy.timeout(minutes(61))).saga::<new_deposit>(), "at most 3600s"),
        (step("hold", |policy| policy.max_attempts(0)), "at least 1"),
        (step("hold", |policy| policy.undo_retry(Retry::DEFAULT.factor(f64::NAN))), "`factor`"),
        (step("hold", |policy| policy.check_retry(Retry::ONCE)), "no check"),
        (step("bank.pay", |policy| policy.undo_retry(Retry::ONCE)), "no undo"),
        (step("hold", |policy| policy.limit(Limit::named("idle"))), "no effect"),
        (step("hold", |policy| policy.owner("a\nb")), "an owner"),
        (plain().limit(Limit::named("bnak").max_concurrent(1)), "it has `bank`"),
        (plain().limit(BANK.max_concurrent(0)), "allows no attempts"),
        (plain().owner::<order>(" "), "an owner"),
        (plain().owner_named("seat", "sales"), "it has `deposit`, `order`, `plan`"),
        (plain().signal_owner_named("Go", "sales"), "it has `Renewed`"),
    ] {
        let error = builder.start().await.expect_err(expected);
        assert!(matches!(error, BuildError::InvalidOverride { .. }) && error.to_string().contains(expected), "{error}");
    }
    for builder in [
        step("hold", |policy| policy.timeout(hours(1))),
        step("bank.pay", |policy| policy.timeout(minutes(11)))
            .step_policy::<pay>(|policy| policy.total_timeout(hours(1))),
        step(concat!(module_path!(), "::hold_seat"), |policy| policy.timeout(days(1))).saga::<seat>(),
    ] {
        builder.start().await.unwrap();
    }
}
