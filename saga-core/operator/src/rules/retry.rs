//! The cases in which a step must not be retried: its run is cancelled, or its idempotency key may have expired.

use crate::refusal::Checked;
use crate::{OperatorClient, Refusal};
use saga_model::decide::is_key_expired;
use saga_model::journal::Reason;
use saga_model::run::{CallNumber, RunId};

impl OperatorClient {
    /// Checks whether the call under review may be retried. An undo or a whole run always may: the engine
    /// itself warns before it repeats an undo whose key has expired.
    pub(crate) async fn check_retry(&self, run: RunId, call: Option<CallNumber>, reason: Reason) -> Checked<()> {
        let refuse =
            |cause: &str| Ok(Err(Refusal::InvalidState(format!("{cause}: mark the outcome of the step instead"))));
        let Some(call) = call.filter(|_| !matches!(reason, Reason::UndoFailed | Reason::UndoRefused)) else {
            return Ok(Ok(()));
        };
        let Some(row) = self.store.run(run).await? else { return Ok(Ok(())) };
        if row.cancel_requested {
            return refuse("a cancel was accepted, so nothing is sent again");
        }
        let keys = self.values(&row.definition).await?.unwrap_or_default().keys;
        if !keys.is_empty()
            && let Ok(run) = self.client.inspect(run).await
            && let Some(step) = run.step(call)
            && let Some(retention) = keys.get(&step.step)
            && is_key_expired(&run, step, *retention, self.now().await?)
        {
            return refuse("the remote service may have forgotten the key, so a retry could repeat the effect");
        }
        Ok(Ok(()))
    }
}
