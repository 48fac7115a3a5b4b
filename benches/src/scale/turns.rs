//! An endless saga over 100,000 turns: the time and memory of its late turns, relative to its early ones.

use super::Figures;
use crate::Result;
use crate::harness::database::Database;
use crate::harness::memory::resident;
use crate::harness::report::{Spread, Threshold};
use saga_core::{Engine, PlainFailure, Saga, StepCx, continue_as_new, saga, step};
use std::time::Instant;
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

const TURNS: u32 = 100_000;
const LAP: u32 = 5_000;

#[step(irreversible, idempotent)]
async fn charge(cx: &StepCx<UnboundedSender<Instant>>, turn: u32) -> Result<(), PlainFailure> {
    if turn.is_multiple_of(LAP) {
        cx.env().send(Instant::now()).map_err(|_| PlainFailure::refused("the benchmark has stopped"))?;
    }
    Ok(())
}

#[saga(version = 1, owner = "bench")]
async fn subscription(cx: &mut Saga, turn: u32) -> Result<(), PlainFailure> {
    charge(cx, turn).await?;
    if turn == TURNS { Ok(()) } else { continue_as_new(cx, subscription(turn + 1)).await }
}

pub(super) async fn measure(database: &Database) -> Result<Figures> {
    let (sender, mut laps) = unbounded_channel();
    let engine = Engine::builder(database.open().await?, sender).saga::<subscription>().start().await?;
    engine.start(subscription(0)).await?;
    let (mut times, mut memory) = (Vec::new(), Vec::new());
    for _ in 0..=TURNS / LAP {
        times.push(laps.recv().await.ok_or("the engine has stopped")?);
        memory.push(resident()?);
    }
    let seconds: Vec<f64> = times.windows(2).map(|lap| (lap[1] - lap[0]).as_secs_f64()).collect();
    let ratios = seconds.iter().zip(seconds.iter().rev()).take(5).map(|(early, late)| late / early).collect();
    // Skip the first half, in which the store's caches fill up.
    let growth = (memory[memory.len() - 1] - memory[memory.len() / 2]) / f64::from(TURNS / 2);
    Ok(vec![
        (
            "time per turn in the last quarter of 100,000 vs. the first".to_owned(),
            Spread::of(ratios),
            Threshold::AtMost(1.25),
        ),
        ("bytes of memory per turn in the second half".to_owned(), Spread::of(vec![growth]), Threshold::AtMost(16.0)),
    ])
}
