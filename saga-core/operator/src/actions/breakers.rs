//! Opening a circuit breaker for a maintenance window, and ending that window.

use super::attempt::{Attempt, Step, refuse};
use crate::views::BreakerState;
use crate::{Operator, Refusal};
use saga_model::contract::duration::days;
use saga_model::exchange::cut;
use saga_store::breakers::Maintenance;
use std::time::Duration;

/// No review opens for a call that waits during a window, so a window must end by itself.
const MAX_WINDOW: Duration = days(7);

impl Operator {
    pub(super) async fn set_maintenance(
        &self,
        attempt: &mut Attempt<'_>,
        breaker: &str,
        duration: Option<Duration>,
    ) -> Step {
        let Some(current) = self.breakers().await?.into_iter().find(|view| view.name == breaker) else {
            return refuse(Refusal::NotFound(format!("no worker has a circuit breaker named `{breaker}`")));
        };
        attempt.cover(&current.maintenance_until);
        match duration {
            Some(duration) if duration.is_zero() || duration > MAX_WINDOW => refuse(Refusal::InvalidInput(
                "a maintenance window must be longer than zero and at most 7 days".to_owned(),
            )),
            None if current.state == BreakerState::Closed => {
                refuse(Refusal::InvalidState(format!("the circuit breaker `{breaker}` is already closed")))
            }
            _ => {
                let until = self.client.now().await?.plus(duration.unwrap_or_default());
                let window = Maintenance { until, by: self.id(), reason: Some(cut(attempt.reason())) };
                self.write_setting(attempt, breaker, Some(window)).await
            }
        }
    }
}
