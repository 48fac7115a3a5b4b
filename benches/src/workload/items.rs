//! Sagas with many items, whose cost per item should not depend on the number of items.

#![allow(unreachable_pub, reason = "the sagas are written as they would be in a library")]

use super::sagas::{self, Call, Never, expect_completed, gate, many_steps, reserve};
use super::shapes::one_step;
use crate::Result;
use crate::harness::database::Database;
use saga_core::decide::State;
use saga_core::{Engine, PlainFailure, RunId, Saga, StepError, all, child, saga, signal};
use serde::Serialize;
use std::fmt;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::task::JoinSet;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Items {
    /// `all!` with one step per item.
    Steps,
    /// `all!` with one child per item. Each child has one step.
    Children,
    /// A loop with one step per iteration.
    Loop,
    /// A new worker resumes a run that has finished an `all!` of steps.
    Replay,
}

impl fmt::Display for Items {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl Items {
    pub(crate) const ALL: [Items; 4] = [Items::Steps, Items::Children, Items::Loop, Items::Replay];

    /// Returns the time that `runs` runs of `items` items take. They run one after another, except for replay.
    pub(crate) async fn time(self, database: &Database, runs: u32, items: u32) -> Result<Duration> {
        if self == Items::Replay {
            let suspended = suspend(database, runs, items).await?;
            return resume(database, suspended, items).await;
        }
        let engine = warm_engine(database).await?;
        let started = Instant::now();
        for _ in 0..runs {
            match self {
                Items::Steps => {
                    expect_completed(engine.start(all_steps(items)).await?.outcome().await?, items as usize)
                }
                Items::Children => {
                    expect_completed(engine.start(all_children(items)).await?.outcome().await?, items as usize)
                }
                _ => sagas::steps(engine.clone(), items).await,
            }?;
        }
        let elapsed = started.elapsed();
        engine.stop(Duration::ZERO).await;
        Ok(elapsed)
    }
}

/// Starts a worker with default settings. A few short runs open its connections and prepare its statements.
async fn warm_engine(database: &Database) -> Result<Arc<Engine>> {
    let builder = Engine::builder(database.open().await?, ()).saga::<all_steps>().saga::<many_steps>();
    let engine = builder.saga::<all_children>().saga::<one_step>().saga::<all_steps_then_wait>().start().await?;
    for _ in 0..3 {
        expect_completed(engine.start(all_children(8)).await?.outcome().await?, 8)?;
    }
    Ok(Arc::new(engine))
}

/// Runs sagas until they have finished their items and wait for a signal, then stops their worker.
async fn suspend(database: &Database, runs: u32, items: u32) -> Result<Vec<RunId>> {
    let engine = warm_engine(database).await?;
    let mut suspended = Vec::new();
    for _ in 0..runs {
        let run = engine.start(all_steps_then_wait(items)).await?;
        loop {
            match run.status().await?.state {
                State::Waiting => break,
                State::Running => tokio::time::sleep(Duration::from_millis(2)).await,
                other => return Err(format!("expected a run to wait for its signal, but it is {other:?}").into()),
            }
        }
        suspended.push(run.id());
    }
    engine.stop(Duration::from_secs(5)).await;
    Ok(suspended)
}

/// Returns the time that a new worker takes to finish the runs. It resumes all at once, so that they share the commits
/// of the signal and the outcome, which would otherwise hide the cost of a short replay.
async fn resume(database: &Database, runs: Vec<RunId>, items: u32) -> Result<Duration> {
    let engine = warm_engine(database).await?;
    let (started, executed) = (Instant::now(), sagas::passed());
    let mut tasks = JoinSet::new();
    for run in runs {
        let engine = engine.clone();
        tasks.spawn(async move {
            let run = engine.run::<all_steps_then_wait>(run).await?;
            run.send(Call).await?;
            expect_completed(run.outcome().await?, items as usize)
        });
    }
    while let Some(task) = tasks.join_next().await {
        task??;
    }
    let elapsed = started.elapsed();
    engine.stop(Duration::ZERO).await;
    match sagas::passed() - executed {
        0 => Ok(elapsed),
        steps => Err(format!("expected the new worker only to replay, but it executed {steps} steps").into()),
    }
}

#[saga(version = 1, owner = "benches")]
pub async fn all_steps(cx: &mut Saga, items: u32) -> Result<usize, StepError<Never>> {
    let done = all!(cx, _item in 0..items => {
        reserve(cx).await?;
        Ok(())
    })
    .await?;
    Ok(done.len())
}

#[saga(version = 1, owner = "benches")]
pub async fn all_children(cx: &mut Saga, items: u32) -> Result<usize, PlainFailure> {
    let done = all!(cx, item in 0..items => {
        child(cx, one_step(u64::from(item))).await?;
        Ok(())
    })
    .await?;
    Ok(done.len())
}

/// Its step counts its executions, which shows that a replay repeats none.
#[saga(version = 1, owner = "benches")]
pub async fn all_steps_then_wait(cx: &mut Saga, items: u32) -> Result<usize, StepError<Never>> {
    let done = all!(cx, _item in 0..items => {
        gate(cx).await?;
        Ok(())
    })
    .await?;
    signal::<Call>(cx).forever().await;
    Ok(done.len())
}
