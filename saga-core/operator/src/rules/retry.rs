//! The cases in which a step must not be retried: its run is cancelled, or its idempotency key may have expired.
//!
//! A review's actions are fixed when it opens, and either can happen while it waits for a decision.

use crate::refusal::Checked;
use crate::{OperatorClient, Refusal};
use saga_engine::ClientError;
use saga_model::decide::is_key_expired;
use saga_model::journal::Reason;
use saga_model::run::{CallNumber, RunId};
use saga_store::RunRow;

impl OperatorClient {
    /// Checks whether the call under review may be retried. An undo or a whole run always may: the engine
    /// itself warns before it repeats an undo whose key has expired.
    pub(crate) async fn check_retry(&self, run: RunId, call: Option<CallNumber>, reason: Reason) -> Checked<()> {
        let refuse =
            |cause: &str| Ok(Err(Refusal::InvalidState(format!("{cause}: mark the outcome of the step instead"))));
        let Some(call) = call else { return Ok(Ok(())) };
        if matches!(reason, Reason::UndoFailed | Reason::UndoRefused) {
            return Ok(Ok(()));
        }
        let Some(row) = self.store.run(run).await? else { return Ok(Ok(())) };
        if row.cancel_requested {
            return refuse("a cancel was accepted, so nothing is sent again");
        }
        if self.has_key_expired(&row, call).await? {
            return refuse("the remote service may have forgotten the key, so a retry could repeat the effect");
        }
        Ok(Ok(()))
    }

    /// Returns whether the service may have forgotten the idempotency key. For example, it keeps keys for a day, and a
    /// charge that is in doubt on Friday is reviewed on Monday. If the journal cannot be read here, the check is left
    /// to the worker, which repeats it before the retry.
    async fn has_key_expired(&self, row: &RunRow, call: CallNumber) -> Result<bool, ClientError> {
        let retentions = self.values(&row.definition).await?.unwrap_or_default().keys;
        if !retentions.is_empty()
            && let Ok(run) = self.client.inspect(row.run).await
            && let Some(step) = run.step(call)
            && let Some(retention) = retentions.get(&step.step)
        {
            return Ok(is_key_expired(&run, call, step, *retention, self.now().await?));
        }
        Ok(false)
    }
}
