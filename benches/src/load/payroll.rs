//! One run makes many irreversible payments, 500 at a time. It must make all of them.

use super::figure::{Count, per};
use super::sagas::payroll;
use super::trial::Trial;
use crate::Result;
use saga_core::contract::Retry;
use std::time::Duration;

/// The failed attempts of each payment during the outage. [`RETRY`] allows many more.
const OUTAGE: u32 = 12;

/// The policy for long outages, with shortened delays.
const RETRY: Retry = Retry { base: Duration::from_millis(100), cap: Duration::from_millis(400), ..Retry::PATIENT };

pub(super) async fn with_outage(trial: &Trial) -> Result<Vec<Count>> {
    trial.remote.set_outage(OUTAGE);
    let (share, _) = pay(trial, &format!("share paid after {OUTAGE} failed attempts each")).await?;
    Ok(vec![share])
}

pub(super) async fn without_outage(trial: &Trial) -> Result<Vec<Count>> {
    let (share, statements) = pay(trial, "share paid").await?;
    Ok(vec![share, Count::new("statements per payment made", statements).independent_of_size()])
}

/// Runs the payroll until it ends or needs a review. Returns the share paid, and the statements per payment.
async fn pay(trial: &Trial, what: &str) -> Result<(Count, f64)> {
    let worker = trial.counted_worker().await?.saga::<payroll>().default_retry(RETRY).start().await?;
    let before = trial.site.statements().await?;
    let run = worker.start(payroll(trial.size)).await?;
    let timed_out = tokio::time::timeout(trial.timeout, run.outcome_or_review()).await.ok().transpose()?.is_none();
    let (statements, paid) = (trial.site.statements().await? - before, trial.remote.paid());
    worker.stop(Duration::ZERO).await;
    let share = Count::new(what, per(paid.into(), trial.size)).at_least(1).timed_out_if(timed_out);
    Ok((share, per(statements as f64, paid)))
}
