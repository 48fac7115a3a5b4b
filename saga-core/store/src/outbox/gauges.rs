//! The gauges of dead letters and overdue messages. They come from the outbox, so they survive a restart of the relay.

use super::Outbox;
use crate::gauge_share::GaugeShare;
use crate::metrics::{counter, describe_counter, describe_gauge, gauge};
use std::convert::Infallible;
use std::time::Duration;

const INTERVAL: Duration = Duration::from_secs(30);

const OVERDUE_AFTER: Duration = Duration::from_secs(60);

/// Every relay counts, so the cost must not grow with the backlog.
const MAX_COUNT: u32 = 1_000;

/// Updates the gauges until the future is dropped.
pub(super) async fn export(outbox: &impl Outbox) -> Infallible {
    describe_gauge!("saga_dead_letters", "Dead letters that wait for an operator.");
    describe_gauge!("saga_messages_overdue", "Messages that have been in the outbox for over a minute.");
    describe_counter!("saga_outbox_counts_total", "Times that a relay counted the dead letters and overdue messages.");
    // An outbox that has not been counted has no gauges, rather than gauges of zero.
    let register = || [gauge!("saga_dead_letters"), gauge!("saga_messages_overdue")].map(GaugeShare::of);
    let mut shares = None;
    loop {
        let counted = outbox.count_stuck(OVERDUE_AFTER, MAX_COUNT).await;
        match counted {
            Ok(Some(counts)) => {
                let [dead, overdue] = shares.get_or_insert_with(register);
                dead.set(counts.dead);
                overdue.set(counts.overdue);
            }
            Ok(None) => std::future::pending().await,
            Err(ref error) => {
                tracing::warn!(target: "saga_core::outbox::relay", %error, "could not count the messages of the outbox");
            }
        }
        // A failure registers the counter too, so that an alert sees a relay that has never reached its store.
        counter!("saga_outbox_counts_total").increment(counted.is_ok().into());
        tokio::time::sleep(INTERVAL).await;
    }
}
