//! Delivers the messages that are due, and then returns.

use super::{InFlight, Relay, RelaySettings, RelayTask};
use crate::outbox::{Outbox, Publish};
use crate::{Budget, DueReport, StoreError};
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// An error returned by [`Relay::deliver_due`].
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RelayError {
    /// The store failed or is unavailable.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The budget has no room for a delivery that takes its whole timeout.
    #[error("the budget must be at least {minimum:?}: raise it, or lower `RelaySettings::within`")]
    #[non_exhaustive]
    BudgetTooShort {
        /// The shortest budget that these settings allow.
        minimum: Duration,
    },
}

impl Relay {
    /// Delivers the messages that are due, and returns as soon as none is left, or else within `budget`. Use it instead of
    /// [`Relay::start`] in a process that does not stay up.
    ///
    /// A delivery starts only while the budget has room for its timeout, so the end of the budget interrupts none. While
    /// undelivered messages remain, such as those that have failed, the report asks for another call in 30 seconds.
    ///
    /// # Errors
    /// Fails if the store does, or if `budget` is less than [`RelaySettings::within`] plus 5 seconds.
    pub async fn deliver_due(
        outbox: impl Outbox,
        publisher: impl Publish,
        settings: RelaySettings,
        budget: Duration,
    ) -> Result<DueReport, RelayError> {
        let Some(budget) = Budget::start(budget, settings.within) else {
            return Err(RelayError::BudgetTooShort { minimum: Budget::minimum(settings.within) });
        };
        let task = RelayTask::new(outbox, publisher, settings);
        match timeout_at(budget.end, task.deliver_due(budget.last_start)).await {
            Ok(report) => Ok(report?),
            Err(_) => Err(StoreError::Unavailable("no response within the budget".to_owned()).into()),
        }
    }
}

impl<O: Outbox, P: Publish> RelayTask<O, P> {
    async fn deliver_due(&self, last_start: Instant) -> Result<DueReport, StoreError> {
        let mut in_flight = InFlight::default();
        let mut delivered = Vec::new();
        let mut after = String::new();
        loop {
            let acknowledged = self.acknowledge(&mut delivered).await;
            let has_time = Instant::now() < last_start;
            let taken = if has_time { self.start_deliveries(&mut in_flight, &mut after).await } else { Ok(()) };
            // While deliveries are in flight, the next iteration repeats a request that has failed.
            if let Some(first) = in_flight.tasks.join_next_with_id().await {
                self.collect(first, &mut in_flight, &mut delivered).await;
                continue;
            }
            acknowledged.and(taken)?;
            return self.report(has_time).await;
        }
    }

    async fn report(&self, has_time: bool) -> Result<DueReport, StoreError> {
        // An outbox that cannot count its messages may have some.
        let counts = self.outbox.count_stuck(Duration::ZERO, 1).await?;
        let has_messages = counts.is_none_or(|counts| counts.overdue > 0);
        let pause = if has_time { DueReport::RECHECK } else { Duration::ZERO };
        let next_call = if has_messages { Some(pause) } else { None };
        Ok(DueReport::new(next_call))
    }
}
