//! The rule for restarting a run with its stored input.
//!
//! The new run has new idempotency keys, so no service can recognize a repeated request. The journals must therefore
//! show that nothing of the old run exists, and that nothing can still arrive. That applies to its descendants too.

use super::family::Member;
use crate::OperatorClient;
use crate::client::if_readable;
use saga_engine::{ClientError, storage::codec};
use saga_model::contract::{DEFAULT_MEMORY, QuietPeriod, Reversibility};
use saga_model::decide::State;
use saga_model::journal::{Reason, Run};
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::{ReviewFilter, RunRow};
use std::time::Duration;

const UNREADABLE: &str = "its journal, or that of a child, is unreadable or removed, so its effects are unknown";

impl OperatorClient {
    /// Returns the reason why restarting this run is not safe. It names no run and no time, so previews can group by it.
    pub(crate) async fn restart_refusal(&self, target: &RunRow) -> Result<Option<String>, ClientError> {
        if let Some(reason) = state_refusal(target.state) {
            return Ok(Some(reason.to_owned()));
        }
        let now = self.now().await?;
        let mut pending = vec![target.run];
        while let Some(id) = pending.pop() {
            let member = if_readable(self.member(id).await)?;
            let row = self.store.run(id).await?;
            let (Some(member), Some(row)) = (member, row) else { return Ok(Some(UNREADABLE.to_owned())) };
            if let Some(reason) = self.member_refusal(&member, row, id == target.run, now).await? {
                return Ok(Some(reason));
            }
            pending.extend(member.run.steps().filter_map(|(_, step)| Some(step.child?.run)));
        }
        Ok(None)
    }

    /// Returns the reason why one run, the target or a descendant, prevents the restart.
    async fn member_refusal(
        &self,
        member: &Member,
        row: RunRow,
        is_target: bool,
        now: Timestamp,
    ) -> Result<Option<String>, ClientError> {
        let refuse = |reason: &str| Ok(Some(reason.to_owned()));
        let run = &member.run;
        if let Some(reason) = origin_refusal(run, is_target) {
            return refuse(reason);
        }
        if run.delayed_until.is_some_and(|until| until > now) {
            return refuse("it was to start later, and a new run would start at once");
        }
        if run.ended().is_none() {
            return refuse("one of its children has not ended");
        }
        if !is_target && !self.accepted_records(run.id, "start_again").await?.is_empty() {
            return refuse("one of its children was started again, and a new run would repeat that work");
        }
        if let Some(reason) = member.remaining_effect(now) {
            return Ok(Some(reason));
        }
        if self.has_started_detached_run(row).await? {
            return refuse("it has started a detached run, which a new run could start again");
        }
        if self.was_ever_contradicted(run.id).await? {
            return refuse("a remote service has contradicted its journal, so an effect may exist");
        }
        Ok(None)
    }

    /// Reads the stored entries, because the fold does not keep the run that `after_undo` starts.
    async fn has_started_detached_run(&self, row: RunRow) -> Result<bool, ClientError> {
        let journals = codec::journals(&*self.store, &[row]).await?;
        Ok(journals.iter().flatten().any(|entry| entry.kind == "detached"))
    }

    /// Returns whether the run has a review about a discrepancy, even a settled one. For example, a bank reports a
    /// payout that the journal records as not applied, and an operator settles the review. That decision does not say
    /// whether the payout was reversed or accepted.
    async fn was_ever_contradicted(&self, run: RunId) -> Result<bool, ClientError> {
        let reason = Some(Reason::Discrepancy);
        let disputes = ReviewFilter { run: Some(run), reason, settled: true, ..ReviewFilter::default() };
        Ok(!self.review_rows(disputes).await?.is_empty())
    }
}

/// Returns the reason why no run in this state can be restarted.
pub(crate) fn state_refusal(state: State) -> Option<&'static str> {
    match state {
        State::Refused | State::Cancelled => None,
        State::Completed => Some("the run has completed, and a new run would repeat its effects"),
        State::Abandoned => Some("the run was abandoned, so its effects may still exist"),
        State::Running | State::Waiting | State::Unwinding | State::Review => Some("the run has not ended"),
    }
}

/// Returns the reason that prevents a restart however the run ends. `is_target` is false for the target's descendants.
pub(crate) fn origin_refusal(run: &Run, is_target: bool) -> Option<&'static str> {
    if is_target && run.parent.is_some() {
        return Some("it is a child, whose parent acts on its failure");
    }
    if run.turn > 1 {
        return Some("it is a later turn of an endless saga, whose earlier turns keep their effects");
    }
    None
}

impl Member {
    /// Describes the first effect of the run's own steps that may exist, or may still come about.
    fn remaining_effect(&self, now: Timestamp) -> Option<String> {
        for (call, step) in self.run.steps() {
            if step.child.is_some() || self.is_read_only(call) {
                continue;
            }
            // This includes an effect that another step has consumed, which `may_have_an_effect` does not.
            let is_confirmed = step.output().is_some() && step.undone.is_none();
            if is_confirmed || step.may_have_an_effect() || self.run.has_failed_in_doubt(call) {
                return Some(format!("the effect of `{}` may still exist, and a new run would repeat it", step.step));
            }
            if let Some(reason) = self.pending_request(call, now) {
                return Some(reason);
            }
        }
        None
    }

    /// Returns the reason to wait, if an unanswered request of this call may still take effect.
    pub(crate) fn pending_request(&self, call: CallNumber, now: Timestamp) -> Option<String> {
        if self.is_read_only(call) {
            return None;
        }
        let step = &self.run.step(call)?.step;
        // Workers of earlier releases register no periods.
        let unknown = QuietPeriod { timeout: DEFAULT_MEMORY, settle: Duration::ZERO };
        let period = self.values.quiet_periods.get(step).copied().unwrap_or(unknown);
        if self.run.unanswered_until(call, period)? <= now {
            return None;
        }
        let seconds = period.length().as_millis().div_ceil(1_000);
        Some(format!(
            "an unanswered request of `{step}` may still take effect: try again {seconds} s after it has failed"
        ))
    }

    fn is_read_only(&self, call: CallNumber) -> bool {
        let Some(step) = self.run.step(call) else { return false };
        self.promise(&step.step).is_some_and(|promise| promise.reversibility == Reversibility::ReadOnly)
    }
}
