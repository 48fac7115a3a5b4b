//! Updates the `saga_amount` gauges, using only a small share of the store's time however many runs are open.

use crate::client::amounts::{Sums, total};
use crate::runtime::shared::Shared;
use saga_store::RunFilter;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The minimum time between two counts.
const PAUSE: Duration = Duration::from_secs(30);

/// The pause between two counts is at least this multiple of a count's duration.
const PAUSE_FACTOR: u32 = 100;

pub(crate) async fn amounts_loop(shared: Arc<Shared>, saga: &'static str) {
    let filter = RunFilter { saga: Some(saga.to_owned()), ..RunFilter::default() };
    let mut gauges: BTreeMap<String, Sums> = BTreeMap::new();
    loop {
        let started = Instant::now();
        match total(&*shared.store, &shared.encoding, filter.clone().into()).await {
            Ok(amounts) => {
                // Reset the currencies that no longer occur.
                gauges.values_mut().for_each(|sums| *sums = Sums::default());
                gauges.extend(amounts.by_currency().map(|(currency, sums)| (currency.to_owned(), sums)));
            }
            Err(error) => warn!(saga, %error, "could not add up the amounts; the worker tries again"),
        }
        for (currency, sums) in &gauges {
            for (state, units) in [("held", sums.held), ("in_doubt", sums.in_doubt), ("left_behind", sums.left_behind)]
            {
                metrics::gauge!("saga_amount", "saga" => saga, "currency" => currency.clone(), "state" => state)
                    .set(units as f64);
            }
        }
        shared.paused_time.sleep(PAUSE.max(started.elapsed() * PAUSE_FACTOR)).await;
    }
}
