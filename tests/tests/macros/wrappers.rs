//! A step that declares `wraps` runs another step under its own name, policy and environment.
#![deny(deprecated)]

use crate::fixtures::{Act, FakeRemote, RemoteError, settings};
use crate::harness::{Failed, Harness, outcome};
use saga_core::time::{hours, seconds};
use saga_core::{Done, Engine, Environment, Limit, RunOutcome, Saga, Step, StepCx, saga, step, undo};

pub mod payments {
    use super::{FakeRemote, RemoteError};
    use saga_core::{CheckResult, Done, StepCx, UndoCx, step};

    #[step(compensable(undo = void), idempotent(key, ttl = "1h"), amount(value = cents, currency = "EUR"), redact(output))]
    pub async fn authorize(cx: &StepCx<FakeRemote>, cents: u64) -> Result<u64, RemoteError> {
        cx.env().act("authorize", cx.key(), 1).await.map(|_| cents)
    }

    async fn void(cx: &UndoCx<FakeRemote>) -> Result<(), RemoteError> {
        cx.env().act("void", cx.undo_key(), -1).await.map(drop)
    }

    #[step(irreversible, verifiable(check = find), idempotent(key), retry(max_attempts = 1))]
    pub async fn capture(cx: &StepCx<FakeRemote>, hold: Done<authorize>) -> Result<u64, RemoteError> {
        cx.env().act("capture", cx.key(), 1).await.map(|_| *hold)
    }

    async fn find(_cx: &StepCx<FakeRemote>, hold: Done<authorize>) -> Result<CheckResult<u64>, RemoteError> {
        Ok(CheckResult::Applied(*hold + 1))
    }

    #[step(irreversible, idempotent(key), requires(capture), once(cents))]
    pub async fn refund(cx: &StepCx<FakeRemote>, cents: u64) -> Result<u64, RemoteError> {
        cx.env().act("refund", cx.key(), 1).await.map(|_| cents)
    }

    #[step(irreversible, not_idempotent, unknown = review)]
    pub async fn transfer(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
        cx.env().act("transfer", cx.key(), 1).await?;
        cx.mark_possible_effect();
        Err(RemoteError::Busy)
    }
}

// ANCHOR: wraps
/// A second account. The library's steps take `StepCx<FakeRemote>`.
#[derive(Debug, Environment)]
pub struct Us(FakeRemote);

#[step(wraps = payments::authorize)]
pub async fn authorize_us(cx: &StepCx<Us>, cents: u64) -> Result<u64, RemoteError>;

#[step(wraps = payments::capture, timeout = "5s")]
pub async fn capture_us(cx: &StepCx<Us>, hold: Done<authorize_us>) -> Result<u64, RemoteError>;

#[step(wraps = payments::refund, requires(capture_us), retriable)]
pub async fn refund_us(cx: &StepCx<Us>, cents: u64) -> Result<u64, RemoteError>;
// ANCHOR_END: wraps

#[step(wraps = payments::transfer)]
pub async fn transfer_us(cx: &StepCx<Us>) -> Result<u64, RemoteError>;

const SLOW: Limit = Limit::named("slow").rate(1, seconds(1));

#[step(wraps = authorize_us, limit = SLOW, owner = "finance")]
pub async fn authorize_slowly(cx: &StepCx<Us>, cents: u64) -> Result<u64, RemoteError>;

#[step(wraps = payments::capture)]
pub async fn capture_slowly(cx: &StepCx<Us>, hold: Done<authorize_slowly>) -> Result<u64, RemoteError>;

#[step(wraps = steps_elsewhere::send_parcel, name = "post.send")]
pub async fn send_parcel(cx: &StepCx, to: &str) -> Result<u64, steps_elsewhere::PostError>;

#[step(wraps = super::short_undos::insert, retriable)]
pub async fn insert(cx: &StepCx<saga_sqlite::SqliteStore>, item: &str) -> Result<usize, RemoteError>;

/// A wrapper can shadow the step that it wraps.
pub mod shadowing {
    use super::*;

    #[step(wraps = super::authorize_us)]
    pub async fn authorize_us(cx: &StepCx<Us>, cents: u64) -> Result<u64, RemoteError>;

    #[saga(version = 1, owner = "shop")]
    pub async fn verify_cards(cx: &mut Saga) -> Result<(), Failed> {
        for hold in [authorize_us(cx, 1).await?, authorize_us(cx, 2).await?] {
            undo(cx, hold).await?;
        }
        Ok(())
    }
}

#[derive(Environment)]
struct Accounts {
    eu: FakeRemote,
    us: Us,
}

#[derive(Environment)]
struct Application {
    #[environment(provides(FakeRemote, Us))]
    accounts: Accounts,
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga) -> Result<u64, Failed> {
    payments::authorize(cx, 10).await?;
    let hold = authorize_us(cx, 20).await?;
    let captured = capture_us(cx, hold).await?;
    refund_us(cx, 3).await?;
    Ok(*captured)
}

#[saga(version = 1, owner = "shop")]
pub async fn payout(cx: &mut Saga) -> Result<u64, Failed> {
    Ok(*transfer_us(cx).await?)
}

/// Returns a harness whose remote service is the first account, the second account, and an engine for both.
async fn two_accounts() -> (Harness, FakeRemote, Engine<Application>) {
    let (harness, us) = (Harness::new(), FakeRemote::default());
    let accounts = Accounts { eu: harness.remote.clone(), us: Us(us.clone()) };
    let builder = Engine::builder(harness.store.clone(), Application { accounts }).settings(settings());
    (harness, us, builder.saga::<order>().saga::<payout>().start().await.unwrap())
}

#[tokio::test(start_paused = true)]
async fn each_effect_is_undone_in_its_own_account() {
    let (harness, us, engine) = two_accounts().await;
    us.script("capture", &[Act::Refuse]);
    assert!(matches!(outcome!(engine.start(order()).await.unwrap()), RunOutcome::Refused(_)));
    assert_eq!(harness.remote.sent(), ["authorize", "void"]);
    assert_eq!(us.sent(), ["authorize", "capture", "void"]);
}

#[tokio::test(start_paused = true)]
async fn the_wrapped_check_gets_the_evidence_of_another_wrapper() {
    let (_harness, us, engine) = two_accounts().await;
    us.script("capture", &[Act::LoseReply]);
    assert_eq!(outcome!(engine.start(order()).await.unwrap()), RunOutcome::Completed(21));
}

#[tokio::test(start_paused = true)]
async fn a_wrapper_keeps_the_business_key() {
    let (harness, us, engine) = two_accounts().await;
    assert_eq!(outcome!(engine.start(order()).await.unwrap()), RunOutcome::Completed(20));
    harness.review(engine.start(order()).await.unwrap().id()).await;
    assert_eq!(us.sent(), ["authorize", "capture", "refund", "authorize", "capture"]);
}

#[tokio::test(start_paused = true)]
async fn a_possible_effect_of_the_wrapped_step_is_not_repeated() {
    let (harness, us, engine) = two_accounts().await;
    harness.review(engine.start(payout()).await.unwrap().id()).await;
    assert_eq!(us.sent(), ["transfer"]);
}

#[test]
fn a_wrapper_inherits_what_it_does_not_declare() {
    let (contract, extras) = (authorize_slowly::CONTRACT, authorize_slowly::EXTRAS.unwrap());
    assert_eq!((contract.name, contract.owner), ("authorize_slowly", Some("finance")));
    assert_eq!((contract.remembered(), contract.redacted), (Some(hours(1)), &["output"][..]));
    assert!(contract.is_compensable() && extras.amount.is_some() && extras.limit.is_some());
    assert!(insert::CONTRACT.is_transactional());
    assert_eq!(capture_us::CONTRACT.longest_timeout(), payments::capture::CONTRACT.timeout);
}
