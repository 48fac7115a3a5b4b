//! Starts an incident for each step that this worker's drivers have noted as failing. A worker without a notifier does
//! so too, because another worker may have one.

use super::scheduler::{Context, Spawner, Ticker};
use crate::worker::incidents::store_failing_steps;

pub(super) fn start(spawner: &mut Spawner<'_>) {
    if spawner.cx.shared.reports_failing_steps() {
        spawner.spawn(run);
    }
}

async fn run(cx: Context, mut ticker: Ticker) {
    while ticker.tick().await {
        store(&cx).await;
    }
}

pub(super) async fn store(cx: &Context) {
    store_failing_steps(&cx.shared).await;
}
