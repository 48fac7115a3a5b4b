//! Updates the `saga_amount` gauges, using only a small share of the store's time however many runs are open.

use super::figures::{Audience, Figure};
use super::scheduler::{Context, Spawner, Ticker};
use crate::client::amounts::{Sums, total};
use saga_store::RunFilter;
use saga_store::metrics;
use std::collections::BTreeMap;
use std::time::Duration;

/// The maximum time between two counts.
const MAX_PAUSE: Duration = Duration::from_hours(24);

pub(super) fn start(spawner: &mut Spawner<'_>) {
    for saga in spawner.cx.shared.registry.with_amounts() {
        spawner.spawn(|cx, ticker| run(cx, ticker, saga));
    }
}

async fn run(Context { shared, .. }: Context, mut ticker: Ticker, saga: &'static str) {
    let filter = RunFilter { saga: Some(saga.to_owned()), ..RunFilter::default() };
    let mut gauges: BTreeMap<String, Sums> = BTreeMap::new();
    let mut figure = Figure::new(&format!("amounts {saga}"), MAX_PAUSE);
    while ticker.tick().await {
        let count = async {
            let amounts = total(&*shared.store, &shared.encoding, filter.clone().into()).await?;
            Ok(BTreeMap::from_iter(amounts.by_currency().map(|(currency, sums)| (currency.to_owned(), sums))))
        };
        match figure.update(&shared, Audience::AllWorkers, count).await {
            Ok(Some(amounts)) => {
                // Reset the currencies that no longer occur.
                gauges.values_mut().for_each(|sums| *sums = Sums::default());
                gauges.extend(amounts);
            }
            Ok(None) => {}
            Err(error) => warn!(saga, %error, "could not add up the amounts; the worker tries again"),
        }
        for (currency, sums) in &gauges {
            for (state, units) in [("held", sums.held), ("in_doubt", sums.in_doubt), ("left_behind", sums.left_behind)]
            {
                metrics::gauge!("saga_amount", "saga" => saga, "currency" => currency.clone(), "state" => state)
                    .set(units as f64);
            }
        }
        ticker.reset_after(figure.pause);
    }
}
