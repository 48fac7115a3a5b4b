//! The buffers that routine work reads in a store with many ended runs. They should not depend on that number.

use super::figure::Count;
use super::remote::BULK;
use super::sagas::{deposit, newsletter, order};
use super::site::administrator;
use super::trial::{Trial, poll};
use crate::Result;
use crate::harness::copies::Template;
use crate::workload::sagas::expect_completed;
use saga_core::operator::open_states;
use saga_core::store::{Due, Page, RunFilter, RunQuery};
use std::time::Duration;

const OPEN_RUNS: u32 = 20;

const PAGE: Page = Page::first(50);

/// The time that a new worker gets to begin the first update of each gauge.
const GAUGE_PERIOD: Duration = Duration::from_secs(3);

pub(super) async fn count(trial: &Trial) -> Result<Vec<Count>> {
    fill(trial).await?;
    let operator = administrator(trial.site.open().await?);
    // These two make the same calls as the console's pages.
    let run_list = async {
        operator.bounded_counts(RunQuery::default()).await?;
        operator.query_runs(RunFilter { states: open_states(), ..RunFilter::default() }.into(), PAGE).await?;
        Ok(())
    };
    let health = async {
        operator.bounded_overview().await?;
        operator.quarantined(PAGE).await?;
        operator.definitions().await?;
        operator.warnings().await?;
        Ok(())
    };
    let start = async {
        let worker = trial.worker().await?.saga::<newsletter>().saga::<deposit>().start().await?;
        expect_completed(worker.start(newsletter(BULK.to_owned(), false)).await?.outcome().await?, ())?;
        expect_completed(worker.start(deposit(2, BULK.to_owned(), false)).await?.outcome().await?, ())?;
        worker.stop(trial.timeout).await;
        Ok(())
    };
    let gauges = async {
        let worker = trial.worker().await?.saga::<order>().start().await?;
        tokio::time::sleep(GAUGE_PERIOD).await;
        wait_for_statements(trial).await?;
        worker.stop(trial.timeout).await;
        Ok(())
    };
    Ok(vec![
        buffers(trial, "the run list with its counts", run_list).await?,
        buffers(trial, "the health page", health).await?,
        buffers(trial, "a worker's start, with a plain and an exclusive run", start).await?,
        buffers(trial, "a worker's first update of its gauges", gauges).await?,
    ])
}

/// Stores the ended runs, half of them with an amount and half with an exclusive key, and a few open ones.
async fn fill(trial: &Trial) -> Result<()> {
    let worker = trial.worker().await?.saga::<order>().saga::<deposit>().start().await?;
    let (with_amount, with_key) =
        (worker.start(order(false)).await?, worker.start(deposit(1, BULK.to_owned(), false)).await?);
    expect_completed(with_amount.outcome().await?, ())?;
    expect_completed(with_key.outcome().await?, ())?;
    for _ in 0..OPEN_RUNS {
        trial.wait_until_suspended(worker.start(order(true)).await?.id()).await?;
    }
    worker.stop(trial.timeout).await;
    for run in [with_amount.id(), with_key.id()] {
        let template = Template::record(&*trial.store, run).await?.without_steps();
        template.copy(&*trial.store, (trial.size / 2).saturating_sub(1), Due::Never).await?;
    }
    trial.site.analyze().await
}

async fn buffers(trial: &Trial, what: &str, operation: impl Future<Output = Result<()>>) -> Result<Count> {
    let server = trial.site.postgres()?;
    server.reset_work().await?;
    // A scan can outlast the store's own timeout. That is a result of the scenario, like the timeout here.
    let ended = tokio::time::timeout(trial.timeout, operation).await.unwrap_or_else(|elapsed| Err(elapsed.into()));
    if let Err(error) = &ended {
        eprintln!("history: {what} did not finish: {error}");
    }
    wait_for_statements(trial).await?;
    let count = Count::new(format!("buffers of {what}"), server.work().await?.buffers);
    Ok(count.independent_of_size().timed_out_if(ended.is_err()))
}

/// Waits until no slow statement is running. Several samples bridge the gaps between consecutive statements.
async fn wait_for_statements(trial: &Trial) -> Result<()> {
    let (server, mut quiet_samples) = (trial.site.postgres()?, 0);
    let is_quiet = async || {
        quiet_samples = if server.is_busy().await? { 0 } else { quiet_samples + 1 };
        Ok(quiet_samples >= 5)
    };
    poll(trial.timeout, Duration::from_millis(30), is_quiet).await.map(drop)
}
