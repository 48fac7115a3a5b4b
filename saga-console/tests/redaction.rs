//! The parameters that operators see of a saga that redacts a value.
#![allow(clippy::too_many_arguments, reason = "each parameter of `routes` takes another route")]

use crate::shapes::{Failed, Go, NoTrip, settings, shapes};
use crate::shop::{FakeRemote, RemoteError, principal};
use saga_core::operator::Role;
use saga_core::{Engine, Saga, StepCx, child, join, part, saga, signal, step};
use saga_faults::wait_for;
use serde::{Deserialize, Serialize};

const SECRET: &str = "4111-SECRET";

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Wallet {
    owner: String,
    number: String,
}

#[step(read_only, idempotent, redact(pin))]
pub async fn check_pin(_cx: &StepCx<FakeRemote>, customer: &str, pin: &str) -> Result<(), RemoteError> {
    let _ = (customer, pin);
    Ok(())
}

#[part]
pub async fn verify(cx: &mut Saga, code: &str) -> Result<(), Failed> {
    check_pin(cx, "", code).await?;
    Ok(())
}

#[saga(version = 1, owner = "tests")]
pub async fn verification(cx: &mut Saga, code: String, remark: String, pin: u32) -> Result<(), Failed> {
    let _ = remark;
    let _ = pin;
    check_pin(cx, "", &code).await?;
    Ok(())
}

/// Passes a secret to a redacted input in every way. Only the first two parameters never reach one.
#[saga(version = 1, owner = "tests", parts(verify))]
pub async fn routes(
    cx: &mut Saga,
    customer: String,
    mode: String,
    whole: String,
    wallet: Wallet,
    copied: String,
    pushed: String,
    formatted: String,
    listed: Vec<String>,
    for_part: String,
    for_child: String,
    in_branch: String,
    compared: String,
) -> Result<(), NoTrip> {
    let name = customer.trim();
    if mode != "quick" {
        check_pin(cx, name, &whole).await?;
    }
    check_pin(cx, &wallet.owner, &wallet.number).await?;
    let copy = copied.clone();
    let again = copy.as_str();
    check_pin(cx, "", again).await?;
    let mut buffer = String::new();
    buffer.push_str(&pushed);
    check_pin(cx, "", &buffer).await?;
    check_pin(cx, "", &format!("{formatted}!")).await?;
    for code in &listed {
        check_pin(cx, "", code).await?;
    }
    verify(cx, &for_part).await?;
    child(cx, verification(for_child, whole.clone(), 0)).await?;
    join!(
        cx,
        {
            check_pin(cx, "a", &in_branch).await?;
            Ok(())
        },
        { Ok(()) },
    )
    .await?;
    if compared == whole {
        signal::<Go>(cx).forever().await;
    }
    Ok(())
}

#[tokio::test]
async fn only_parameters_that_cannot_reach_a_redacted_value_are_shown() {
    let shapes = shapes().await;
    let builder = Engine::builder(shapes.store.clone(), shapes.remote.clone()).settings(settings());
    let engine = builder.saga::<routes>().saga::<verification>().start().await.unwrap();
    let s = || SECRET.to_owned();
    let wallet = Wallet { owner: "Lind".to_owned(), number: s() };
    let (customer, mode) = ("C-17".to_owned(), "slow".to_owned());
    let start = routes(customer, mode, s(), wallet, s(), s(), s(), vec![s()], s(), s(), s(), s());
    let run = engine.start(start).await.unwrap().id();
    shapes.until(run, "waits for the signal Go").await;

    let details = shapes.admin.run_details(run, true).await.unwrap();
    let input = details.page.inputs.as_deref().unwrap();
    let shown = r#"{"customer":"C-17","mode":"slow","whole":"[redacted]","#;
    assert!(input.starts_with(shown) && input.matches("[redacted]").count() == 10, "{input}");
    assert!(!details.shows_input, "a restart must not copy the masks");

    // The child does not use `remark`, but its parent redacts that value.
    let child = wait_for!(details.page.steps.iter().find_map(|step| step.view.child), seconds = 1);
    for run in [run, child] {
        let all = serde_json::to_string(&shapes.admin.run_view(run, true).await.unwrap().details).unwrap();
        assert!(!all.contains(SECRET), "{all}");
    }
    let alone = engine.start(verification(s(), "urgent".to_owned(), 1234)).await.unwrap().id();
    let input = shapes.admin.run_details(alone, true).await.unwrap().page.inputs.unwrap();
    assert_eq!(input, r#"{"code":"[redacted]","remark":"urgent","pin":"[redacted]"}"#, "`pin` has a redacted name");
    let viewer = shapes.client.operator(principal("vera", Role::Viewer));
    assert_eq!(viewer.run_details(run, true).await.unwrap().page.inputs.unwrap(), "[not shown]");
}

mod before {
    use super::*;

    #[saga(version = 1, owner = "tests")]
    pub async fn pay(cx: &mut Saga, customer: String, number: String, token: String, age: u8) -> Result<(), Failed> {
        let _ = token;
        let is_minor = age < 18;
        check_pin(cx, "", &is_minor.to_string()).await?;
        check_pin(cx, &customer, &number).await?;
        Ok(())
    }
}

mod after {
    use super::*;

    #[saga(version = 1, owner = "tests")]
    pub async fn pay(cx: &mut Saga, customer: String, number: String, token: String, age: u8) -> Result<(), Failed> {
        let _ = number;
        let is_minor = age < 18;
        check_pin(cx, "", &is_minor.to_string()).await?;
        check_pin(cx, &customer, &token).await?;
        Ok(())
    }
}

#[tokio::test]
async fn an_edit_within_a_version_does_not_reveal_the_secrets_of_earlier_runs() {
    let shapes = shapes().await;
    let builder = || Engine::builder(shapes.store.clone(), shapes.remote.clone()).settings(settings());
    let old = builder().saga::<before::pay>().start().await.unwrap();
    let run = old.start(before::pay("C-17".to_owned(), SECRET.to_owned(), String::new(), 17)).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), saga_core::RunOutcome::Completed(()));
    let _new = builder().saga::<after::pay>().start().await.unwrap();
    let input = shapes.admin.run_details(run.id(), true).await.unwrap().page.inputs.unwrap();
    assert_eq!(input, r#"{"customer":"C-17","number":"[redacted]","token":"[redacted]","age":"[redacted]"}"#);
}
