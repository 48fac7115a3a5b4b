//! The gauge `saga_limit_waiting`. Each worker adds the attempts that wait in its memory, and one worker adds the runs in
//! the stored queues. The sum over all workers is therefore the total.

use super::figures::{Audience, Figure};
use super::scheduler::{Context, Spawner, Ticker};
use crate::runtime::limit_waiters::prefixes_of_limit;
use crate::runtime::shared::Shared;
use crate::telemetry::metrics::count_store_error;
use crate::worker::limits::waiting_gauge;
use saga_store::StoreError;
use saga_store::registers::RegisterPage;
use std::time::Duration;

/// The maximum time between two counts.
const MAX_PAUSE: Duration = Duration::from_secs(300);

pub(super) fn start(spawner: &mut Spawner<'_>) {
    for limit in spawner.cx.shared.limits.names() {
        spawner.spawn(|cx, ticker| run(cx, ticker, limit));
    }
}

/// Adds the runs in a limit's stored queues to the gauge, while it is this worker's turn to count them.
async fn run(Context { shared, .. }: Context, mut ticker: Ticker, limit: &'static str) {
    let mut gauge = waiting_gauge(limit);
    let mut figure = Figure::new(&format!("limit {limit}"), MAX_PAUSE);
    while ticker.tick().await {
        // The count is not shared through the figure. It stays 0 unless this worker counts, so only one worker adds it.
        let mut stored = 0;
        let count = async { count_stored(&shared, limit).await.map(|count| stored = count) };
        if let Err(error) = figure.update(&shared, Audience::AllWorkers, count).await {
            count_store_error("count");
            warn!(limit, %error, "could not count the runs that wait at a limit; the worker tries again");
        }
        // After a failure, another worker takes over.
        gauge.set(stored);
        ticker.reset_after(figure.pause);
    }
}

async fn count_stored(shared: &Shared, limit: &str) -> Result<usize, StoreError> {
    let Some(registers) = shared.store.registers() else { return Ok(0) };
    let mut count = 0;
    for prefix in prefixes_of_limit(limit) {
        count += RegisterPage::read_queue(registers, &prefix).await?.entries.len();
    }
    Ok(count)
}
