//! Failure classes, and how a saga handles a failed step.

use book_snippets::{Act, Gateway, GatewayError, run_scripted};
use serde::{Deserialize, Serialize};
use std::error::Error;
use typed_sagas::{Failure, Made, Saga, StepCx, StepError, UndoCx, contract::Class, decide::State, saga, step, undo};

#[step(compensable(undo = cancel_first), idempotent(key), retry(times = 2, base = "1ms"))]
pub async fn first_choice(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("first_choice", cx.key()).await
}
pub async fn cancel_first(cx: &UndoCx<Gateway>, _made: Made<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("cancel_first", cx.effect_key()).await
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
/// `Err` means that the effect does not exist, so the saga can safely try an alternative.
#[saga(version = 1, owner = "support")]
pub async fn either(cx: &mut Saga) -> Result<String, Refusal> {
    let reason = match first_choice(cx).await {
        Ok(number) => return Ok(format!("first choice, {}", *number)),
        Err(StepError::Failed(error)) => error.to_string(), // the step's own error
        Err(StepError::Unanswered(unanswered)) => unanswered.message, // for example a timeout
    };
    second_choice(cx).await?;
    Ok(format!("second choice, because {reason}"))
}
// ANCHOR_END: body

// ANCHOR: undo
/// Undoes the first choice before it takes the second.
#[saga(version = 1, owner = "support")]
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
/// `second_choice` is the pivot. The next step may fail, because the saga completes without it.
#[saga(version = 1, owner = "support")]
pub async fn best_effort(cx: &mut Saga) -> Result<bool, Refusal> {
    second_choice(cx).await?;
    Ok(first_choice(cx).await.is_ok())
}
// ANCHOR_END: best_effort

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let refused = GatewayError::Refused { request: 7 };
    assert_eq!(GatewayError::Busy.class(), Class::Transient);
    assert_eq!(
        (refused.class(), refused.code(), refused.reference()),
        (Class::Refused, Some("no_slot"), Some("7".into()))
    );
    assert_eq!(GatewayError::NoReply.class(), Class::Unknown);

    let run = run_scripted(either(), &[("first_choice", &[Act::Refuse])]).await?;
    assert_eq!(run.sent, ["first_choice", "second_choice"]);
    // The outcome of the first choice is unknown, so the engine undoes it before the body sees the error.
    let run = run_scripted(either(), &[("first_choice", &[Act::LoseReply, Act::LoseReply])]).await?;
    assert_eq!(run.sent, ["first_choice", "first_choice", "cancel_first", "second_choice"]);
    assert_eq!((run.status.state, run.effects), (State::Completed, vec!["second_choice"]));

    let run = run_scripted(plan_b(), &[("cancel_first", &[Act::LoseReply])]).await?;
    assert_eq!(run.sent, ["first_choice", "cancel_first", "cancel_first", "second_choice"]);
    assert_eq!((run.status.state, run.effects), (State::Completed, vec!["second_choice"]));

    let run = run_scripted(best_effort(), &[("first_choice", &[Act::Refuse])]).await?;
    assert_eq!((run.status.state, run.effects), (State::Completed, vec!["second_choice"]));
    let run = run_scripted(best_effort(), &[("first_choice", &[Act::LoseReply, Act::LoseReply])]).await?;
    assert_eq!(run.sent, ["second_choice", "first_choice", "first_choice", "cancel_first"]);
    assert_eq!((run.status.state, run.effects), (State::Completed, vec!["second_choice"]));
    Ok(())
}

#[test]
fn a_failed_step_leaves_no_effect() -> Result<(), Box<dyn Error>> {
    main()
}
