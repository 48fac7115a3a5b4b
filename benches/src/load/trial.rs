//! One scenario at one size: its database, its mock remote service, and bounded waits.

use super::remote::Remote;
use super::site::Site;
use crate::Result;
use crate::harness::copies::Template;
use crate::harness::database::StoreKind;
use saga_core::decide::State;
use saga_core::store::limits::LONGEST_BATCH;
use saga_core::store::{Due, OperatorStore, Page, RunFilter};
use saga_core::{Client, Engine, EngineBuilder, RunId};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The fields drop in order, so the connections close before their database.
pub(super) struct Trial {
    kind: StoreKind,
    pub(super) size: u32,
    /// The longest wait for something that should happen.
    pub(super) timeout: Duration,
    /// The value of `--seconds`.
    longest_period: Option<Duration>,
    pub(super) remote: Arc<Remote>,
    /// The store for setup and inspection, which no worker shares.
    pub(super) store: Arc<dyn OperatorStore>,
    pub(super) client: Client,
    pub(super) site: Site,
}

/// Totals over all runs of a store. They come from the store API, so they mean the same on every database.
#[derive(Debug, Default)]
pub(super) struct Census {
    /// The sum of the fences, each of which grows by one with every claim.
    pub(super) claims: f64,
    pub(super) leased: u32,
    /// Due runs that no worker has claimed yet.
    pub(super) unseen: u32,
}

impl Trial {
    pub(super) async fn new(
        kind: StoreKind,
        size: u32,
        timeout: Duration,
        longest_period: Option<Duration>,
    ) -> Result<Trial> {
        let site = Site::new(kind).await?;
        let store = site.open().await?;
        let client = Client::new(store.clone());
        Ok(Trial { kind, size, timeout, longest_period, remote: Arc::default(), store, client, site })
    }

    /// Creates a trial like this one, with its own database and remote service.
    pub(super) async fn another(&self) -> Result<Trial> {
        Trial::new(self.kind, self.size, self.timeout, self.longest_period).await
    }

    /// Returns the length of a period of observation, which `--seconds` can shorten.
    pub(super) fn period(&self, default: Duration) -> Duration {
        self.longest_period.map_or(default, |longest| longest.min(default))
    }

    /// Returns the builder of a worker with its own connections.
    pub(super) async fn worker(&self) -> Result<EngineBuilder<Arc<Remote>>> {
        Ok(Engine::builder(self.site.open().await?, self.remote.clone()))
    }

    /// Like [`Trial::worker`], but connects to a server through its proxy.
    pub(super) async fn counted_worker(&self) -> Result<EngineBuilder<Arc<Remote>>> {
        Ok(Engine::builder(self.site.open_counted().await?, self.remote.clone()))
    }

    /// Copies a run that no worker has claimed, so that `total` such runs are due.
    pub(super) async fn multiply(&self, run: RunId, total: u32) -> Result<()> {
        Template::record(&*self.store, run).await?.copy(&*self.store, total.saturating_sub(1), Due::Now).await?;
        self.site.analyze().await
    }

    /// Waits until a run is suspended. This is part of a scenario's setup, so a timeout is an error.
    pub(super) async fn wait_until_suspended(&self, run: RunId) -> Result<()> {
        let is_suspended = async || Ok(self.store.run(run).await?.is_some_and(|row| row.state == State::Waiting));
        if poll(self.timeout, Duration::from_millis(20), is_suspended).await? {
            return Ok(());
        }
        Err(format!("a run was not suspended within {:?}", self.timeout).into())
    }

    pub(super) async fn census(&self) -> Result<Census> {
        let (mut census, mut page, now) = (Census::default(), Page::first(LONGEST_BATCH), self.store.now().await?);
        // No runs are added or removed meanwhile, so the offsets are stable.
        while let rows = self.store.list(RunFilter::default(), page).await?
            && !rows.is_empty()
        {
            page.skip += rows.len() as u64;
            for row in rows {
                census.claims += row.fence as f64;
                census.leased += u32::from(row.worker.is_some());
                census.unseen += u32::from(row.fence == 0 && row.due.is_some_and(|due| due <= now));
            }
        }
        Ok(census)
    }

    /// Waits for a census that meets the condition, for at most half the timeout. Returns the last census.
    pub(super) async fn settle(&self, condition: impl Fn(&Census) -> bool) -> Result<Census> {
        poll(self.timeout / 2, Duration::from_secs(1), async || Ok(condition(&self.census().await?))).await?;
        self.census().await
    }
}

/// Waits until the condition holds, and returns whether it did before the timeout.
pub(super) async fn wait_until(timeout: Duration, condition: impl Fn() -> bool) -> bool {
    poll(timeout, Duration::from_millis(10), async || Ok(condition())).await.unwrap_or(false)
}

/// Like [`wait_until`], for a condition that is expensive or can fail.
pub(super) async fn poll(
    timeout: Duration,
    interval: Duration,
    mut condition: impl AsyncFnMut() -> Result<bool>,
) -> Result<bool> {
    let deadline = Instant::now() + timeout;
    while !condition().await? {
        if Instant::now() >= deadline {
            return Ok(false);
        }
        tokio::time::sleep(interval).await;
    }
    Ok(true)
}
