//! Standard names, constants and renamed parameters give the same contract and definition as the earlier forms.
#![deny(deprecated)]

use crate::fixtures::{FakeRemote, RemoteError};
use crate::harness::{Failed, Go, Harness, let_workers_run, outcome};
use saga_core::contract::StepContract;
use saga_core::time::{days, hours, seconds};
use saga_core::{
    CheckResult, RunOutcome, Saga, SagaType, Signal, Step, StepCx, UndoCx, saga, signal, since, sleep, step,
};
use std::time::Duration;

async fn void(_cx: &UndoCx<FakeRemote>) -> Result<(), RemoteError> {
    Ok(())
}

async fn find(_cx: &StepCx<FakeRemote>) -> Result<CheckResult<u64>, RemoteError> {
    Ok(CheckResult::NotApplied)
}

pub mod before {
    use super::*;
    use saga_core::{again, show_state};

    #[step(
        compensable(undo = void, until = "7d"),
        verifiable(check = find, settle = "0s"),
        idempotent(key, remembered = "1h"),
        retry(times = 4, base = "1s", factor = 1.5, cap = "10s", jitter = false),
        timeout = "10s",
        within = "1h",
        owner = "payments",
        worth(amount = cents, currency = "EUR"),
        approval(above = 100),
        once(cents, remembered = "7d"),
        redact(card)
    )]
    pub async fn hold(cx: &StepCx<FakeRemote>, card: &str, cents: u64) -> Result<u64, RemoteError> {
        cx.env().act("hold", cx.key(), 1).await.map(|_| cents + card.len() as u64)
    }

    #[step(may_stay, idempotent)]
    pub async fn mail(_cx: &StepCx) -> Result<(), RemoteError> {
        Ok(())
    }

    #[saga(version = 2, owner = "payments", deadline = "1d", alone(cents), labels(total: u64 = cents))]
    pub async fn order(cx: &mut Saga, cents: u64) -> Result<u64, Failed> {
        let held = hold(cx, "card", cents).await?;
        let _go = signal::<Go>(cx).within(hours(1)).await;
        mail(cx).await?;
        Ok(*held)
    }

    #[saga(version = 1, owner = "shop", deadline = "1h")]
    pub async fn count(cx: &mut Saga, turn: u64) -> Result<(), Failed> {
        show_state::<u64>(cx, turn).await;
        sleep(cx, seconds(1)).await;
        again(cx, count(turn + 1)).await
    }
}

const TEAM: &str = "payments";
const WEEK: Duration = days(7);
const TWO: u32 = 2;
const FACTOR: f64 = 1.5;
const JITTER: bool = false;
const LARGE: u64 = 100;

pub mod after {
    use super::*;
    use saga_core::{continue_as_new, publish_state};

    #[step(
        compensable(undo = void, expires_after = WEEK),
        verifiable(check = find, settle = Duration::ZERO),
        idempotent(key, ttl = hours(1)),
        retry(max_attempts = 2 * TWO, initial_interval = seconds(1), factor = FACTOR, max_interval = "10s", jitter = JITTER),
        timeout = seconds(10),
        total_timeout = hours(1),
        owner = TEAM,
        amount(value = ttl, currency = "EUR"),
        approval(above = LARGE),
        once(ttl, ttl = WEEK),
        redact(number)
    )]
    pub async fn hold(
        cx: &StepCx<FakeRemote>,
        #[name = "card"] number: &str,
        #[name = "cents"] ttl: u64,
    ) -> Result<u64, RemoteError> {
        cx.env().act("hold", cx.key(), 1).await.map(|_| ttl + number.len() as u64)
    }

    #[step(no_undo, idempotent)]
    pub async fn mail(_cx: &StepCx) -> Result<(), RemoteError> {
        Ok(())
    }

    #[saga(version = TWO, owner = TEAM, deadline = days(1), exclusive(sum), labels(total: u64 = sum))]
    pub async fn order(cx: &mut Saga, #[name = "cents"] sum: u64) -> Result<u64, Failed> {
        let held = hold(cx, "card", sum).await?;
        let _go = signal::<Go>(cx).within(hours(1)).await;
        mail(cx).await?;
        Ok(*held)
    }

    #[saga(version = 1, owner = "shop", deadline = "1h")]
    pub async fn count(cx: &mut Saga, turn: u64) -> Result<(), Failed> {
        publish_state::<u64>(cx, turn).await;
        sleep(cx, seconds(1)).await;
        continue_as_new(cx, count(turn + 1)).await
    }
}

#[test]
fn the_contracts_are_equal() {
    let (old, new) = (before::hold::CONTRACT, after::hold::CONTRACT.with_redacted_parameters(&[]));
    assert_eq!(StepContract { module: old.module, ..new }, old);
    let extras = after::hold::EXTRAS.unwrap();
    assert_eq!(extras.once.map(|once| (once.name, once.remembered)), Some(("cents", Some(WEEK))));
    assert_eq!(extras.two_people_above, Some(100));
}

#[test]
fn the_definitions_are_equal() {
    let (old, new) = (before::order::DEFINITION, after::order::DEFINITION);
    assert_eq!(new.fingerprint(), old.fingerprint());
    assert_eq!((new.version, new.owner, new.deadline), (old.version, old.owner, old.deadline));
    assert_eq!(after::order::ALONE.unwrap().0, "cents");
    assert_eq!(after::order::INPUT_USES, before::order::INPUT_USES);
    assert_eq!(after::count::DEFINITION.fingerprint(), before::count::DEFINITION.fingerprint());
}

#[tokio::test(start_paused = true)]
async fn an_open_run_survives_the_renaming() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<before::order>().start().await.unwrap();
    let run = engine.start(before::order(5)).await.unwrap().id();
    let_workers_run().await;
    engine.stop(seconds(1)).await;
    let engine = harness.worker().saga::<after::order>().start().await.unwrap();
    let run = engine.run::<after::order>(run).await.unwrap();
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(9));
    assert_eq!(harness.remote.sent(), ["hold"]);
}

#[derive(Debug, serde::Serialize, serde::Deserialize, Signal)]
#[signal(ask = TEAM, remind = days(1))]
pub struct Approved;

#[test]
fn a_signal_takes_constants() {
    assert_eq!((Approved::FORM.ask, Approved::FORM.remind), (Some(TEAM), Some(days(1))));
}

/// Steps that have the names of built-in calls.
pub mod own {
    use super::*;

    #[step(no_undo, idempotent)]
    pub async fn publish_state(_cx: &StepCx) -> Result<(), RemoteError> {
        Ok(())
    }

    #[step(no_undo, idempotent)]
    pub async fn continue_as_new(_cx: &StepCx, _name: String) -> Result<(), RemoteError> {
        Ok(())
    }

    #[saga(version = 1, owner = "shop")]
    pub async fn publish(cx: &mut Saga, name: String) -> Result<(), Failed> {
        publish_state(cx).await?;
        continue_as_new(cx, std::convert::identity(name)).await?;
        Ok(())
    }
}

#[saga(version = TWO, owner = "shop", continues = own::publish)]
pub async fn publish(cx: &mut Saga, #[name = "name"] title: String) -> Result<(), Failed> {
    if since(cx, 2).await {
        sleep(cx, seconds(1)).await;
    }
    own::publish_state(cx).await?;
    own::continue_as_new(cx, title).await?;
    Ok(())
}

#[test]
fn a_step_may_have_the_name_of_a_built_in_call() {
    let definition = own::publish::DEFINITION;
    assert!(definition.step("publish_state").is_some() && definition.step("continue_as_new").is_some());
}
