//! Watching a run until it ends or a person must decide. Knows no step and no gateway of its own.

use crate::{Gateway, Told};
use std::error::Error;
use std::sync::Arc;
use std::time::Duration;
use typed_sagas::decide::State;
use typed_sagas::{Engine, Handle, OutcomeOrReview, RunsOn, SagaType, Settings, Start, Status, store::MemoryStore};

// ANCHOR: settings
/// Settings under which a snippet does not wait for long.
pub fn settings() -> Settings {
    let mut settings = Settings::default();
    settings.poll = Duration::from_millis(10);
    settings
}
// ANCHOR_END: settings

/// Waits until a run is in this state.
///
/// # Errors
/// When it ends in another one, or the store does not answer.
pub async fn until<S: SagaType>(run: &Handle<S>, wanted: State) -> Result<(), Box<dyn Error>> {
    loop {
        match run.status().await?.state {
            state if state == wanted => return Ok(()),
            state if state.is_terminal() => return Err(format!("the run has ended as {}", state.name()).into()),
            _ => tokio::time::sleep(Duration::from_millis(5)).await,
        }
    }
}

/// How a run went.
#[derive(Debug)]
pub struct Watched {
    /// Where it came to rest.
    pub status: Status,
    /// What was sent to the gateway, in order.
    pub sent: Vec<&'static str>,
    /// The effects that are there.
    pub effects: Vec<&'static str>,
}

/// Runs a saga on a fresh store, with a gateway that was told how to fail, until the run ends or is in review.
///
/// # Errors
/// When the engine cannot be built or the run cannot be started.
pub async fn watch<S: RunsOn<Gateway>>(
    start: Start<S>,
    told: &[(&'static str, &[Told])],
) -> Result<Watched, Box<dyn Error>> {
    let gateway = Gateway::default();
    for (operation, told) in told {
        gateway.tell(operation, told);
    }
    let engine = Engine::builder(Arc::new(MemoryStore::new()), gateway.clone()).saga::<S>().settings(settings());
    let engine = engine.start().await?;
    let run = engine.start(start).await?;
    let status = match run.outcome_or_review().await? {
        OutcomeOrReview::Outcome(_) => run.status().await?,
        OutcomeOrReview::Review(status) => status,
    };
    Ok(Watched { status, sent: gateway.sent(), effects: gateway.effects() })
}
