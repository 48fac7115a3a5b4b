//! Tables of failure handling: the service's behaviour, the requests that the engine sends, and the final state.

use book_snippets::Act::{Apply, Busy, Hang, LoseReply, LoseRequest, Refuse};
use book_snippets::{Act, ApiError, Shop, run_in_shop};
use serde::{Deserialize, Serialize};
use std::error::Error;
use typed_sagas::{CheckResult, Saga, StepCx, StepError, StepOutput, UndoCx, saga, step};

#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
#[error(transparent)]
pub struct Refusal(#[from] StepError<ApiError>);

async fn found(cx: &StepCx<Shop>) -> Result<CheckResult<u64>, ApiError> {
    let number = cx.env().mock.query("find").await?;
    Ok(if cx.env().mock.has(cx.effect_key()) { CheckResult::Applied(number) } else { CheckResult::NotApplied })
}

/// Idempotent, with an undo that is safe if the effect does not exist.
#[step(compensable(undo = release), idempotent(key), retry(max_attempts = 3, initial_interval = "1ms"), timeout = "100ms")]
pub async fn reserve(cx: &StepCx<Shop>) -> Result<u64, ApiError> {
    cx.env().mock.post("send", cx.key(), "").await
}

/// Not idempotent, but verifiable.
#[step(irreversible, verifiable(check = find), not_idempotent, retry(max_attempts = 3, initial_interval = "1ms"), timeout = "100ms")]
pub async fn charge(cx: &StepCx<Shop>) -> Result<u64, ApiError> {
    cx.env().mock.post("send", cx.key(), "").await
}

/// Neither idempotent nor verifiable.
#[step(irreversible, not_idempotent, unknown = review, retry(max_attempts = 3, initial_interval = "1ms"))]
pub async fn print(cx: &StepCx<Shop>) -> Result<u64, ApiError> {
    cx.env().mock.post("send", cx.key(), "").await
}

/// Retriable. The tests call it after a pivot.
#[step(verifiable(check = find), idempotent(key), retriable, retry(max_attempts = 3, initial_interval = "1ms"))]
pub async fn notify(cx: &StepCx<Shop>) -> Result<u64, ApiError> {
    cx.env().mock.post("send", cx.key(), "").await
}

pub async fn release(cx: &UndoCx<Shop>, _made: StepOutput<'_, u64>) -> Result<(), ApiError> {
    cx.env().mock.revert("undo", cx.effect_key()).await
}
pub async fn find(cx: &StepCx<Shop>) -> Result<CheckResult<u64>, ApiError> {
    found(cx).await
}

#[step(irreversible, idempotent(key))]
pub async fn pivot(cx: &StepCx<Shop>) -> Result<u64, ApiError> {
    cx.env().mock.post("pivot", cx.key(), "").await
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

/// The mock's script, the requests that the step under test causes, and the final state.
type Row = (&'static [Act], &'static [&'static str], &'static str);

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

const TABLES: [(&str, &[Row]); 4] = [("reserve", RESERVE), ("charge", CHARGE), ("print", PRINT), ("notify", NOTIFY)];

async fn check_row(saga: &str, (acts, sent, state): Row) -> Result<(), Box<dyn Error>> {
    let script = &[("send", acts)];
    let run = match saga {
        "reserve" => run_in_shop(reserving(), script).await?,
        "charge" => run_in_shop(charging(), script).await?,
        "print" => run_in_shop(printing(), script).await?,
        _ => run_in_shop(notifying(), script).await?,
    };
    let mut requests: Vec<&str> = run.sent.into_iter().filter(|operation| *operation != "pivot").collect();
    // A check that finds nothing before the quiet time is repeated.
    requests.dedup_by(|next, previous| *next == "find" && *previous == "find");
    assert_eq!((requests.as_slice(), run.status.state.name()), (sent, state), "{saga} {script:?}");
    if state == "refused" {
        assert!(run.effects.is_empty(), "{saga} {script:?} left {:?}", run.effects);
    }
    Ok(())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    for (saga, rows) in TABLES {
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

#[test]
fn the_documentation_shows_these_rows() {
    let describe = |act: &Act| match act {
        Apply => "succeeds",
        Busy => "busy",
        Refuse => "refused",
        LoseRequest => "request lost",
        LoseReply => "reply lost",
        Hang => "times out",
    };
    let mut lines = Vec::new();
    for (step, rows) in TABLES {
        for (acts, sent, state) in rows {
            let attempts: Vec<&str> = acts.iter().map(describe).collect();
            lines.push(format!("| `{step}` | {} | {} | `{state}` |", attempts.join(", "), sent.join(", ")));
        }
    }
    let table = format!("| --- |\n{}\n\n", lines.join("\n"));
    assert!(include_str!("../../../typed-sagas/src/docs/step/failure_examples.md").contains(&table), "{table}");
}
