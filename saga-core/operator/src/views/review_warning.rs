//! The warning that a step under review may have more of an effect than a person finds.

use super::ReviewView;
use crate::Operator;
use crate::client::if_readable;
use saga_engine::ClientError;
use saga_model::journal::Run;
use saga_model::run::CallNumber;

const STALE: &str =
    "The store has lost commits since this review opened, perhaps with a decision. Look up the effect first.";

const PENDING: &str = "The service has answered that it is still working on the request, and has given no result. Look \
                       that up before you mark the step as not applied, undo it, or do its work by hand.";

const PARTLY_DONE: &str = "The step has saved a checkpoint, so a part of its work exists. Marking the step as not applied \
                           leaves that part in place: undo the step instead, or first remove the part by hand.";

impl Operator {
    /// Returns a warning if a request of the step under review, or of its undo, may still be in progress, if the
    /// step has done a part of its work, or if the store may have lost a decision.
    ///
    /// # Errors
    /// Fails if the store is unavailable.
    pub async fn review_warning(&self, view: &ReviewView) -> Result<Option<String>, ClientError> {
        let is_open = view.is_blocking() && !view.offers.is_empty();
        if !is_open {
            return Ok(None);
        }
        let (Some(call), Some(step)) = (view.call, &view.step) else { return Ok(None) };
        let mut warnings = Vec::new();
        if self.has_lost_commits(view.run, view.opened).await? {
            warnings.push(STALE.to_owned());
        }
        if let Some(run) = if_readable(self.client.client.inspect(view.run).await)? {
            warnings.extend(self.request_warning(&run, call, step).await?);
            if run.is_partly_done(call) {
                warnings.push(PARTLY_DONE.to_owned());
            }
        }
        Ok(if warnings.is_empty() { None } else { Some(warnings.join(" ")) })
    }

    async fn request_warning(&self, run: &Run, call: CallNumber, step: &str) -> Result<Option<String>, ClientError> {
        if run.is_still_pending(call) {
            return Ok(Some(PENDING.to_owned()));
        }
        let values = self.client.values(&self.client.definition_row(run.id).await?).await?.unwrap_or_default();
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
