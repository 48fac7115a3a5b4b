//! Updates the gauge of open reviews from the store. The gauge therefore includes reviews opened by programs that
//! export no metrics, such as `saga reconcile`. The same scan finds reviews with an outdated owner.

use super::figures::{Audience, Figure};
use super::scheduler::{Context, Spawner, Ticker, warn_if_failed};
use crate::client::Client;
use crate::runtime::shared::Shared;
use crate::telemetry::metrics::count_store_error;
use crate::worker::owners;
use saga_model::journal::Reason;
use saga_store::metrics;
use saga_store::{GaugeShare, Page, StoreError, limits};
use std::collections::HashMap;
use std::time::Duration;

/// The maximum time between two counts, so that one slow count does not freeze the gauge.
const MAX_PAUSE: Duration = Duration::from_secs(300);

type Counts = HashMap<Reason, u32>;

pub(super) fn start(spawner: &mut Spawner<'_>) {
    spawner.spawn(run);
}

async fn run(Context { shared, client }: Context, mut ticker: Ticker) {
    let mut shares = HashMap::new();
    let mut figure = Figure::new("open reviews", MAX_PAUSE);
    // The count also moves reviews to their configured owners, so a worker that knows any cannot leave it to others.
    let audience = if has_owners(&shared) { Audience::ThisWorker } else { Audience::AllWorkers };
    while ticker.tick().await {
        match figure.update(&shared, audience, count(&shared, &client)).await {
            Ok(Some(counts)) => {
                for reason in Reason::every() {
                    let register = || GaugeShare::of(metrics::gauge!("saga_reviews_open", "reason" => reason.name()));
                    let open = counts.get(&reason).copied().unwrap_or(0);
                    shares.entry(reason).or_insert_with(register).set(open);
                }
                metrics::counter!("saga_review_counts_total").increment(1);
            }
            Ok(None) => {}
            Err(error) => {
                count_store_error("count");
                warn!(%error, "could not count the open reviews; the worker tries again");
            }
        }
        ticker.reset_after(figure.pause);
    }
}

/// Only a worker that knows the configured owner can move a review to it.
fn has_owners(shared: &Shared) -> bool {
    shared.registry.sagas.values().any(|saga| saga.has_configured_owner)
}

/// Does the pass of an invocation: moves the reviews with an outdated owner, without updating the gauge.
pub(super) async fn reassign_all(Context { shared, client }: &Context) {
    if has_owners(shared) {
        warn_if_failed("move reviews to their owners", count(shared, client).await.map(drop));
    }
}

async fn count(shared: &Shared, client: &Client) -> Result<Counts, StoreError> {
    let mut counts = Counts::new();
    let mut page = Page::first(limits::LONGEST_BATCH);
    loop {
        let reviews = shared.store.reviews(true, page).await?;
        for review in &reviews {
            *counts.entry(review.reason).or_default() += 1;
        }
        // Level 0 means that the review has never been escalated.
        for row in reviews.iter().filter(|row| row.level == 0) {
            owners::reassign(shared, client, row.run, row.review, &row.saga, &row.owner).await;
        }
        if reviews.len() < page.limit as usize {
            return Ok(counts);
        }
        page.skip += u64::from(page.limit);
    }
}
