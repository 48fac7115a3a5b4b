//! Failure classes, retry policies, and how a saga handles a failed step.

use book_snippets::{Act, ApiError, ReservationId, Shop, TrackingNumber, run_in_shop, ship};
use std::error::Error;
use typed_sagas::{Step, contract::Class, prelude::*};

#[step(compensable(undo = release), idempotent(key), retry(max_attempts = 2, initial_interval = "1ms"), timeout = "1s")]
pub async fn reserve(cx: &StepCx<Shop>, item: &str) -> Result<ReservationId, ApiError> {
    cx.env().warehouse.reserve(cx.key(), item).await
}

async fn release(cx: &UndoCx<Shop>) -> Result<(), ApiError> {
    cx.env().warehouse.release(cx.effect_key()).await
}

// ANCHOR: policy
const CARRIER: Retry = Retry::PATIENT.max_attempts(10);

#[step(compensable(undo = cancel_label), idempotent(key), retry = CARRIER, timeout = "2m")]
pub async fn buy_label(cx: &StepCx<Shop>, order: &str) -> Result<TrackingNumber, ApiError> {
    cx.env().carrier.buy_label(cx.key(), order).await
}
// ANCHOR_END: policy

async fn cancel_label(cx: &UndoCx<Shop>) -> Result<(), ApiError> {
    cx.env().carrier.cancel_label(cx.effect_key()).await
}

/// `Err` means that the effect does not exist, so the saga can safely try an alternative.
#[saga(version = 1, owner = "shop")]
pub async fn either(cx: &mut Saga, order: String) -> Result<String, StepError<ApiError>> {
    let reason = match reserve(cx, "book").await {
        Ok(stock) => return Ok(format!("reservation {}", stock.0)),
        Err(StepError::Failed(error)) => error.to_string(),
        Err(StepError::Unanswered(unanswered)) => unanswered.message,
    };
    ship(cx, &order).await?;
    Ok(format!("shipped by the supplier, because {reason}"))
}

/// Releases the first choice before it ships a substitute.
#[saga(version = 1, owner = "shop")]
pub async fn substitute(cx: &mut Saga, order: String) -> Result<(), StepError<ApiError>> {
    let stock = reserve(cx, "book").await?;
    undo(cx, stock).await?;
    ship(cx, &order).await?;
    Ok(())
}

/// `ship` is the pivot. The next step may fail, because the saga completes without it.
#[saga(version = 1, owner = "shop")]
pub async fn best_effort(cx: &mut Saga, order: String) -> Result<bool, StepError<ApiError>> {
    ship(cx, &order).await?;
    Ok(reserve(cx, "gift").await.is_ok())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let refused = ApiError::Refused { request: 7 };
    assert_eq!(ApiError::Busy.class(), Class::Transient);
    assert_eq!(
        (refused.class(), refused.code(), refused.reference()),
        (Class::Refused, Some("declined"), Some("7".into()))
    );
    assert_eq!(ApiError::NoReply.class(), Class::Unknown);

    let order = || "order-1".to_owned();
    let run = run_in_shop(either(order()), &[("reserve", &[Act::Refuse])]).await?;
    assert_eq!(run.sent, ["reserve", "ship"]);
    // The outcome of the reservation is unknown, so the engine undoes it before the body sees the error.
    let run = run_in_shop(either(order()), &[("reserve", &[Act::LoseReply, Act::LoseReply])]).await?;
    assert_eq!(run.sent, ["reserve", "reserve", "release", "ship"]);
    assert_eq!((run.status.state, run.effects), (RunState::Completed, vec!["ship"]));

    let run = run_in_shop(substitute(order()), &[("release", &[Act::LoseReply])]).await?;
    assert_eq!(run.sent, ["reserve", "release", "release", "ship"]);
    assert_eq!((run.status.state, run.effects), (RunState::Completed, vec!["ship"]));

    let run = run_in_shop(best_effort(order()), &[("reserve", &[Act::Refuse])]).await?;
    assert_eq!((run.status.state, run.effects), (RunState::Completed, vec!["ship"]));
    let run = run_in_shop(best_effort(order()), &[("reserve", &[Act::LoseReply, Act::LoseReply])]).await?;
    assert_eq!(run.sent, ["ship", "reserve", "reserve", "release"]);
    assert_eq!((run.status.state, run.effects), (RunState::Completed, vec!["ship"]));
    Ok(())
}

#[test]
fn a_failed_step_leaves_no_effect() -> Result<(), Box<dyn Error>> {
    main()
}

#[test]
fn the_carriers_policy_lasts_four_to_nine_minutes() {
    assert_eq!(buy_label::CONTRACT.retry, CARRIER);
    assert_eq!(CARRIER.total_delay(), millis(255_500)..=seconds(511));
}
