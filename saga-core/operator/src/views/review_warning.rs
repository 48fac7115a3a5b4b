//! The warning that it is too early to look for an effect.

use super::ReviewView;
use crate::Operator;
use crate::client::if_readable;
use saga_engine::ClientError;
use saga_model::run::CallNumber;

const STALE: &str =
    "The store has lost commits since this review opened, perhaps with a decision. Look up the effect first.";

const PENDING: &str = "The service has answered that it is still working on the request, and has given no result. Look \
                       that up before you mark the step as not applied, undo it, or do its work by hand.";

impl Operator {
    /// Returns a warning if a request of the step under review, or of its undo, may still be in progress, or if
    /// the store may have lost a decision.
    ///
    /// # Errors
    /// Fails if the store is unavailable.
    pub async fn review_warning(&self, view: &ReviewView) -> Result<Option<String>, ClientError> {
        let is_open = view.is_blocking() && !view.offers.is_empty();
        let Some((call, step)) = view.call.zip(view.step.as_ref()).filter(|_| is_open) else { return Ok(None) };
        let is_stale = self.has_lost_commits(view.run, view.opened).await?;
        let warnings = [is_stale.then(|| STALE.to_owned()), self.request_warning(view, call, step).await?];
        Ok(warnings.into_iter().flatten().reduce(|first, second| format!("{first} {second}")))
    }

    async fn request_warning(
        &self,
        view: &ReviewView,
        call: CallNumber,
        step: &str,
    ) -> Result<Option<String>, ClientError> {
        let Some(run) = if_readable(self.client.client.inspect(view.run).await)? else { return Ok(None) };
        if run.is_still_pending(call) {
            return Ok(Some(PENDING.to_owned()));
        }
        let values = self.client.values(&self.client.definition_row(view.run).await?).await?.unwrap_or_default();
        let until = values.quiet_periods.get(step).and_then(|period| run.in_progress_until(call, *period));
        let now = self.client.now().await?;
        Ok(until.filter(|until| *until > now).map(|until| {
            format!(
                "An unanswered request may still take effect until {until}. Until then, do not conclude that it has \
                 failed, and do not do its work by hand."
            )
        }))
    }
}
