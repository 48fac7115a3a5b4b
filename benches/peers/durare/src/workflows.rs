//! The shapes as durare workflows. Each returns the number that it was given or sent.

use durare::{DurableContext, Error, Result, WorkflowHandle, WorkflowOptions, is_terminal};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// The name of the one queue, which is configured for the current shape.
pub const QUEUE: &str = "benches";

pub const TOPIC: &str = "approval";

/// The duration of a realistic step.
const STEP_TIME: Duration = Duration::from_millis(20);

/// The milliseconds between two polls for the result of a queued workflow.
pub static RESULT_POLL: AtomicU64 = AtomicU64::new(0);

/// A workflow's input: a number, and 64 bytes of data.
pub type Input = (u64, String);

/// Returns a step's output: 62 characters, which are 64 bytes as JSON.
pub fn payload() -> String {
    "x".repeat(62)
}

/// Waits for a queued workflow or a child. `result` alone would poll only every 100 ms, and has no setting for that.
pub async fn queued_result(handle: WorkflowHandle<u64>) -> Result<u64> {
    loop {
        tokio::time::sleep(Duration::from_millis(RESULT_POLL.load(Ordering::Relaxed))).await;
        if is_terminal(&handle.get_status().await?.status) {
            return handle.result().await;
        }
    }
}

async fn approval(ctx: &DurableContext) -> Result<u64> {
    ctx.recv(TOPIC, Duration::from_secs(3_600)).await?.ok_or_else(|| Error::app("the signal did not arrive"))
}

#[durare::step]
async fn step(ctx: &DurableContext) -> Result<String> {
    Ok(payload())
}

#[durare::step]
async fn slow_step(ctx: &DurableContext) -> Result<String> {
    tokio::time::sleep(STEP_TIME).await;
    Ok(payload())
}

#[durare::workflow]
async fn three_steps(ctx: DurableContext, input: Input) -> Result<u64> {
    for _ in 0..3 {
        step(&ctx).await?;
    }
    Ok(input.0)
}

#[durare::workflow]
async fn with_signal(ctx: DurableContext, _input: Input) -> Result<u64> {
    step(&ctx).await?;
    let number = approval(&ctx).await?;
    step(&ctx).await?;
    step(&ctx).await?;
    Ok(number)
}

#[durare::workflow]
async fn one_step(ctx: DurableContext, number: u64) -> Result<u64> {
    step(&ctx).await?;
    Ok(number)
}

#[durare::workflow]
async fn with_child(ctx: DurableContext, input: Input) -> Result<u64> {
    step(&ctx).await?;
    let number = queued_result(ctx.start_workflow("one_step", input.0, WorkflowOptions::default()).await?).await?;
    step(&ctx).await?;
    Ok(number)
}

/// Limits belong to queues, and only workflows can be queued. The limited step is therefore a child.
#[durare::workflow]
async fn with_limit(ctx: DurableContext, input: Input) -> Result<u64> {
    step(&ctx).await?;
    let child = ctx.start_workflow("one_step", input.0, WorkflowOptions::default().queue(QUEUE)).await?;
    let number = queued_result(child).await?;
    step(&ctx).await?;
    Ok(number)
}

#[durare::workflow]
async fn one_slow_step(ctx: DurableContext, number: u64) -> Result<u64> {
    slow_step(&ctx).await?;
    Ok(number)
}

#[durare::workflow]
async fn realistic(ctx: DurableContext, _input: Input) -> Result<u64> {
    slow_step(&ctx).await?;
    let number = approval(&ctx).await?;
    let number = ctx.start_workflow("one_slow_step", number, WorkflowOptions::default()).await?.await?;
    slow_step(&ctx).await?;
    Ok(number)
}
