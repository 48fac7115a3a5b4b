//! The gauge `saga_limit_waiting`. Each worker adds the attempts that wait in its memory, and one worker adds the runs in
//! the stored queues. The sum over all workers is therefore the total.

use crate::runtime::limit_waiters::prefix_of_limit;
use crate::runtime::shared::Shared;
use crate::telemetry::metrics::count_store_error;
use crate::worker::figures::Figure;
use saga_store::registers::RegisterPage;
use saga_store::{GaugeShare, StoreError};
use std::sync::Arc;
use std::time::Duration;

/// The maximum time between two counts.
const MAX_PAUSE: Duration = Duration::from_secs(300);

pub(super) fn waiting_gauge(limit: &'static str) -> GaugeShare {
    GaugeShare::of(metrics::gauge!("saga_limit_waiting", "limit" => limit))
}

/// Adds the runs in a limit's stored queues to the gauge, while it is this worker's turn to count them.
pub(crate) async fn stored_gauge_loop(shared: Arc<Shared>, limit: &'static str) {
    let (mut gauge, mut figure) = (waiting_gauge(limit), Figure::new(&format!("limit {limit}"), MAX_PAUSE));
    loop {
        shared.paused_time.sleep(figure.pause).await;
        let mut stored = 0;
        let count = async { count_stored(&shared, limit).await.map(|count| stored = count) };
        if let Err(error) = figure.update(&shared, false, count).await {
            count_store_error("count");
            warn!(limit, %error, "could not count the runs that wait at a limit; the worker tries again");
        }
        // After a failure, another worker takes over.
        gauge.set(stored);
    }
}

async fn count_stored(shared: &Shared, limit: &str) -> Result<usize, StoreError> {
    let Some(registers) = shared.store.registers() else { return Ok(0) };
    Ok(RegisterPage::read_queue(registers, &prefix_of_limit(limit)).await?.entries.len())
}
