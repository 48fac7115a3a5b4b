//! Tables of failure handling: the gateway's behaviour, the requests that the engine sends, and the final state.

use book_snippets::Act::{Apply, Busy, Hang, LoseReply, LoseRequest, Refuse};
use book_snippets::{Act, Gateway, GatewayError, run_scripted};
use serde::{Deserialize, Serialize};
use std::error::Error;
use typed_sagas::{Found, Made, Saga, StepCx, StepError, UndoCx, saga, step};

#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
#[error(transparent)]
pub struct Refusal(#[from] StepError<GatewayError>);

async fn found(cx: &StepCx<Gateway>) -> Result<Found<u64>, GatewayError> {
    let number = cx.env().query("find").await?;
    Ok(if cx.env().has(cx.effect_key()) { Found::Applied(number) } else { Found::NotApplied })
}

// ANCHOR: steps
/// Idempotent, with an undo that is safe if the effect does not exist.
#[step(compensable(undo = release), idempotent(key), retry(times = 3, base = "1ms"), timeout = "100ms")]
pub async fn reserve(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("send", cx.key()).await
}

/// Not idempotent, but verifiable.
#[step(irreversible, verifiable(check = find, settle = "0s"), not_idempotent, retry(times = 3, base = "1ms"))]
pub async fn charge(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("send", cx.key()).await
}

/// Neither idempotent nor verifiable.
#[step(irreversible, not_idempotent, unknown = review, retry(times = 3, base = "1ms"))]
pub async fn print(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("send", cx.key()).await
}

/// Retriable. The tests call it after a pivot.
#[step(verifiable(check = find), idempotent(key), retriable, retry(times = 3, base = "1ms"))]
pub async fn notify(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("send", cx.key()).await
}
// ANCHOR_END: steps

pub async fn release(cx: &UndoCx<Gateway>, _made: Made<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("undo", cx.effect_key()).await
}
pub async fn find(cx: &StepCx<Gateway>) -> Result<Found<u64>, GatewayError> {
    found(cx).await
}

#[step(irreversible, idempotent(key))]
pub async fn pivot(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("pivot", cx.key()).await
}

#[saga(version = 1, owner = "support")]
pub async fn reserving(cx: &mut Saga) -> Result<(), Refusal> {
    reserve(cx).await?;
    Ok(())
}
#[saga(version = 1, owner = "support")]
pub async fn charging(cx: &mut Saga) -> Result<(), Refusal> {
    charge(cx).await?;
    Ok(())
}
#[saga(version = 1, owner = "support")]
pub async fn printing(cx: &mut Saga) -> Result<(), Refusal> {
    print(cx).await?;
    Ok(())
}
#[saga(version = 1, owner = "support")]
pub async fn notifying(cx: &mut Saga) -> Result<(), Refusal> {
    pivot(cx).await?;
    notify(cx).await?;
    Ok(())
}

/// The gateway's script, the requests that the step under test causes, and the final state.
type Row = (&'static [Act], &'static [&'static str], &'static str);

// ANCHOR: rows
const RESERVE: &[Row] = &[
    (&[Apply], &["send"], "completed"),
    (&[Busy, Apply], &["send", "send"], "completed"),
    (&[Busy, Busy, Busy], &["send", "send", "send"], "refused"),
    (&[Refuse], &["send"], "refused"),
    (&[LoseReply, Apply], &["send", "send"], "completed"),
    (&[Hang, Apply], &["send", "send"], "completed"),
    (&[LoseReply, LoseReply, LoseReply], &["send", "send", "send", "undo"], "refused"),
    // A later refusal does not resolve the doubt: the first attempt may have taken effect.
    (&[LoseReply, Refuse], &["send", "send", "undo"], "refused"),
    (&[LoseRequest, Busy, Busy], &["send", "send", "send", "undo"], "refused"),
];

const CHARGE: &[Row] = &[
    (&[LoseReply], &["send", "find"], "completed"),
    (&[LoseRequest, Apply], &["send", "find", "send"], "completed"),
    (&[LoseRequest, Refuse], &["send", "find", "send"], "refused"),
];
const PRINT: &[Row] = &[(&[Refuse], &["send"], "refused"), (&[LoseReply], &["send"], "review")];

const NOTIFY: &[Row] = &[
    (&[Busy, Apply], &["send", "send"], "completed"),
    (&[Busy, Busy, Busy], &["send", "send", "send"], "review"),
    (&[Refuse], &["send"], "review"),
    (&[LoseReply, LoseReply, LoseReply], &["send", "send", "send", "find"], "completed"),
];
// ANCHOR_END: rows

async fn check_row(saga: &str, (acts, sent, state): Row) -> Result<(), Box<dyn Error>> {
    let script = &[("send", acts)];
    let run = match saga {
        "reserve" => run_scripted(reserving(), script).await?,
        "charge" => run_scripted(charging(), script).await?,
        "print" => run_scripted(printing(), script).await?,
        _ => run_scripted(notifying(), script).await?,
    };
    let requests: Vec<&str> = run.sent.into_iter().filter(|operation| *operation != "pivot").collect();
    assert_eq!((requests.as_slice(), run.status.state.name()), (sent, state), "{saga} {script:?}");
    if state == "refused" {
        assert!(run.effects.is_empty(), "{saga} {script:?} left {:?}", run.effects);
    }
    Ok(())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    for (saga, rows) in [("reserve", RESERVE), ("charge", CHARGE), ("print", PRINT), ("notify", NOTIFY)] {
        for row in rows {
            check_row(saga, *row).await?;
        }
    }
    Ok(())
}

#[test]
fn each_row_ends_as_listed() -> Result<(), Box<dyn Error>> {
    main()
}
