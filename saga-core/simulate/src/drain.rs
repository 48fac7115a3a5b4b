//! The wait between the moment when all runs are idle and the final checks.

use crate::context::Context;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// How long to wait for late requests after all runs are idle.
const DRAIN_TIME: Duration = Duration::from_secs(3_600);

/// Lets all late requests arrive, so that the checks see their effects. Returns `true` if an event ends the wait.
///
/// For example, a frozen worker resumes, and an event at its commit starts a competing run. The execution then has to
/// continue.
pub(crate) async fn is_interrupted(context: &Context) -> bool {
    let chooser = &context.chooser;
    let choice_points = chooser.count();
    let last_arrival = context.record().faults.in_progress().map(|(_, until)| until).max();
    let end = last_arrival.unwrap_or_else(Instant::now) + DRAIN_TIME;
    while timeout_at(end, chooser.wake_driver.notified()).await.is_ok() {
        if chooser.has_had_event_since(choice_points) {
            return true;
        }
    }
    false
}
