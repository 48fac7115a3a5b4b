//! Opening a circuit breaker for a maintenance window, and ending that window.

use super::execution::{ActionResult, Execution, refuse};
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
        execution: &mut Execution<'_>,
        breaker: &str,
        duration: Option<Duration>,
    ) -> ActionResult {
        let Some(current) = self.breakers().await?.into_iter().find(|view| view.name == breaker) else {
            return refuse(Refusal::NotFound(format!("no worker has a circuit breaker named `{breaker}`")));
        };
        execution.add_to_token(&current.maintenance_until);
        match duration {
            Some(duration) if duration.is_zero() || duration > MAX_WINDOW => refuse(Refusal::InvalidInput(
                "a maintenance window must be longer than zero and at most 7 days".to_owned(),
            )),
            None if current.state == BreakerState::Closed => {
                refuse(Refusal::InvalidState(format!("the circuit breaker `{breaker}` is already closed")))
            }
            _ => {
                let until = self.client.now().await?.plus(duration.unwrap_or_default());
                let window = Maintenance { until, by: self.id(), reason: Some(cut(execution.reason())) };
                self.write_setting(execution, breaker, Some(window)).await
            }
        }
    }
}
