//! Helpers that run a saga until it ends or needs a review.

use crate::{Act, Shop};
use std::error::Error;
use std::sync::Arc;
use std::time::Duration;
use typed_sagas::decide::State;
use typed_sagas::{Engine, Handle, OutcomeOrReview, RunsOn, SagaType, Settings, Start, Status, store::MemoryStore};

/// Returns settings with a short poll interval, which keeps tests fast.
pub fn settings() -> Settings {
    let mut settings = Settings::default();
    settings.poll = Duration::from_millis(10);
    settings
}

/// Waits until a run is in this state.
///
/// # Errors
/// Fails if the run ends in another state, or the store is unavailable.
pub async fn wait_for_state<S: SagaType>(run: &Handle<S>, wanted: State) -> Result<(), Box<dyn Error>> {
    loop {
        match run.status().await?.state {
            state if state == wanted => return Ok(()),
            state if state.is_terminal() => return Err(format!("the run has ended as {}", state.name()).into()),
            _ => tokio::time::sleep(Duration::from_millis(5)).await,
        }
    }
}

/// The result of [`run_in_shop`].
#[derive(Debug)]
pub struct RunReport {
    /// The status in which the run stopped.
    pub status: Status,
    /// The operations that the services received, in order.
    pub sent: Vec<&'static str>,
    /// The effects that exist at the services.
    pub effects: Vec<&'static str>,
}

/// Runs a saga on a fresh store, with scripted services, until the run ends or opens a review.
///
/// # Errors
/// Fails if the engine or the run cannot be started.
pub async fn run_in_shop<S: RunsOn<Shop>>(
    start: Start<S>,
    scripts: &[(&'static str, &[Act])],
) -> Result<RunReport, Box<dyn Error>> {
    let shop = Shop::default();
    for (operation, acts) in scripts {
        shop.mock.script(operation, acts);
    }
    let engine = Engine::builder(Arc::new(MemoryStore::new()), shop.clone()).saga::<S>().settings(settings());
    let engine = engine.start().await?;
    let run = engine.start(start).await?;
    let status = match run.outcome_or_review().await? {
        OutcomeOrReview::Outcome(_) => run.status().await?,
        OutcomeOrReview::Review(status) => status,
    };
    Ok(RunReport { status, sent: shop.mock.sent(), effects: shop.mock.effects() })
}
