//! What a failure proves, and what a body sees of it.
#![allow(missing_docs)]

use book_snippets::{Gateway, GatewayError, Told, watch};
use serde::{Deserialize, Serialize};
use std::error::Error;
use typed_sagas::{Failure, Made, Saga, StepCx, StepError, UndoCx, contract::Class, decide::State, saga, step, undo};

#[step(compensable(undo = leave_first), idempotent(key), retry(times = 2, base = "1ms"))]
pub async fn first_choice(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("first_choice", cx.key()).await
}
pub async fn leave_first(cx: &UndoCx<Gateway>, _made: Made<'_, u64>) -> Result<(), GatewayError> {
    cx.env().take_back("leave_first", cx.effect_key()).await
}

#[step(irreversible, idempotent(key))]
pub async fn second_choice(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("second_choice", cx.key()).await
}

#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
pub enum Refusal {
    #[error(transparent)]
    Gateway(#[from] StepError<GatewayError>),
}

// ANCHOR: body
/// `Err` means that the effect is not there, so the body may simply go another way.
#[saga(version = 1, owner = "me")]
pub async fn either(cx: &mut Saga) -> Result<String, Refusal> {
    let why = match first_choice(cx).await {
        Ok(number) => return Ok(format!("first choice, {}", *number)),
        Err(StepError::Failed(error)) => error.to_string(), // the step's own error
        Err(StepError::Unanswered(unanswered)) => unanswered.message, // a timeout, a panic, a lost worker, a person
    };
    second_choice(cx).await?;
    Ok(format!("second choice, because {why}"))
}
// ANCHOR_END: body

// ANCHOR: undo
/// Plan B follows plan A, and nothing of plan A stays.
#[saga(version = 1, owner = "me")]
pub async fn plan_b(cx: &mut Saga) -> Result<String, Refusal> {
    let first = first_choice(cx).await?;
    if *first % 2 == 1 {
        undo(cx, first).await?;
        second_choice(cx).await?;
        return Ok("second choice".to_owned());
    }
    Ok("first choice".to_owned())
}
// ANCHOR_END: undo

// ANCHOR: best_effort
/// The second choice is the pivot. What follows may be refused, because the saga ends well without it.
#[saga(version = 1, owner = "me")]
pub async fn best_effort(cx: &mut Saga) -> Result<bool, Refusal> {
    second_choice(cx).await?;
    Ok(first_choice(cx).await.is_ok())
}
// ANCHOR_END: best_effort

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    // ANCHOR: classes
    let refused = GatewayError::Refused { request: 7 };
    assert_eq!(GatewayError::Busy.class(), Class::Transient);
    assert_eq!(
        (refused.class(), refused.code(), refused.reference()),
        (Class::Refused, Some("no_slot"), Some("7".into()))
    );
    assert_eq!(GatewayError::NoReply.class(), Class::Unknown);
    // ANCHOR_END: classes

    let run = watch(either(), &[("first_choice", &[Told::Refuse])]).await?;
    assert_eq!(run.sent, ["first_choice", "second_choice"]);
    // Nobody knows whether the first choice was taken, so it is left before the body is told that it failed.
    let run = watch(either(), &[("first_choice", &[Told::LoseReply, Told::LoseReply])]).await?;
    assert_eq!(run.sent, ["first_choice", "first_choice", "leave_first", "second_choice"]);
    assert_eq!((run.status.state, run.effects), (State::Completed, vec!["second_choice"]));

    let run = watch(plan_b(), &[("leave_first", &[Told::LoseReply])]).await?;
    assert_eq!(run.sent, ["first_choice", "leave_first", "leave_first", "second_choice"]);
    assert_eq!((run.status.state, run.effects), (State::Completed, vec!["second_choice"]));

    let run = watch(best_effort(), &[("first_choice", &[Told::Refuse])]).await?;
    assert_eq!((run.status.state, run.effects), (State::Completed, vec!["second_choice"]));
    let run = watch(best_effort(), &[("first_choice", &[Told::LoseReply, Told::LoseReply])]).await?;
    assert_eq!(run.sent, ["second_choice", "first_choice", "first_choice", "leave_first"]);
    assert_eq!((run.status.state, run.effects), (State::Completed, vec!["second_choice"]));
    Ok(())
}

#[test]
fn it_runs() -> Result<(), Box<dyn Error>> {
    main()
}
