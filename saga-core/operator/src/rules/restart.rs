//! The rule for restarting a run with its stored input.
//!
//! The new run has new idempotency keys, so no service can recognize a repeated request. The journals must therefore
//! show that nothing of the old run exists, and that nothing can still arrive.

use super::family::Member;
use crate::OperatorClient;
use crate::client::if_readable;
use saga_engine::{ClientError, storage::codec};
use saga_model::contract::{DEFAULT_MEMORY, QuietPeriod, Reversibility};
use saga_model::decide::State;
use saga_model::journal::{Reason, Run};
use saga_model::run::{CallNumber, Timestamp};
use saga_store::{ReviewFilter, RunRow};
use std::time::Duration;

impl Member {
    /// Returns the reason to wait, if an unanswered request of this call may still take effect.
    pub(crate) fn pending_request(&self, call: CallNumber, now: Timestamp) -> Option<String> {
        let step = &self.run.step(call).filter(|_| !self.is_read_only(call))?.step;
        // Workers of earlier releases register no periods.
        let unknown = QuietPeriod { timeout: DEFAULT_MEMORY, settle: Duration::ZERO };
        let period = self.values.quiet_periods.get(step).copied().unwrap_or(unknown);
        let seconds = period.length().as_millis().div_ceil(1_000);
        (self.run.unanswered_until(call, period)? > now).then(|| {
            format!(
                "an unanswered request of `{step}` may still take effect: try again {seconds} s after it has failed"
            )
        })
    }

    fn is_read_only(&self, call: CallNumber) -> bool {
        let promise = self.run.step(call).and_then(|step| self.definition.as_ref()?.step(&step.step));
        promise.is_some_and(|promise| promise.reversibility == Reversibility::ReadOnly)
    }

    fn remaining_effect(&self, now: Timestamp) -> Option<String> {
        let mut writes = self.run.steps().filter(|(call, step)| step.child.is_none() && !self.is_read_only(*call));
        writes.find_map(|(call, step)| {
            let is_confirmed = step.output().is_some() && step.undone.is_none();
            match is_confirmed || step.may_have_an_effect() || self.run.has_failed_in_doubt(call) {
                true => Some(format!("the effect of `{}` may still exist, and a new run would repeat it", step.step)),
                false => self.pending_request(call, now),
            }
        })
    }
}

/// Returns the reason why no run in this state can be restarted.
pub(crate) fn state_refusal(state: State) -> Option<&'static str> {
    match state {
        State::Refused | State::Cancelled => None,
        State::Completed => Some("the run has completed, and a new run would repeat its effects"),
        State::Abandoned => Some("the run was abandoned, so its effects may still exist"),
        _ => Some("the run has not ended"),
    }
}

/// Returns the reason that prevents a restart however the run ends. `is_target` is false for the target's descendants.
pub(crate) fn origin_refusal(run: &Run, is_target: bool) -> Option<&'static str> {
    if is_target && run.parent.is_some() {
        return Some("it is a child, whose parent acts on its failure");
    }
    (run.turn > 1).then_some("it is a later turn of an endless saga, whose earlier turns keep their effects")
}

impl OperatorClient {
    /// Returns the reason why restarting this run is not safe. It names no run and no time, so previews can group by it.
    pub(crate) async fn restart_refusal(&self, row: &RunRow) -> Result<Option<String>, ClientError> {
        let refuse = |reason: &str| Ok(Some(reason.to_owned()));
        if let Some(reason) = state_refusal(row.state) {
            return refuse(reason);
        }
        let (now, mut pending) = (self.now().await?, vec![row.run]);
        while let Some(id) = pending.pop() {
            let Some((member, stored)) = if_readable(self.member(id).await)?.zip(self.store.run(id).await?) else {
                return refuse("its journal, or that of a child, is unreadable or removed, so its effects are unknown");
            };
            let run = &member.run;
            if let Some(reason) = origin_refusal(run, id == row.run) {
                return refuse(reason);
            }
            if run.delayed_until.is_some_and(|until| until > now) {
                return refuse("it was to start later, and a new run would start at once");
            }
            if run.ended().is_none() {
                return refuse("one of its children has not ended");
            }
            if id != row.run && !self.accepted_records(id, "start_again").await?.is_empty() {
                return refuse("one of its children was started again, and a new run would repeat that work");
            }
            if let Some(reason) = member.remaining_effect(now) {
                return refuse(&reason);
            }
            // The fold does not keep the run that `after_undo` starts.
            if codec::journals(&*self.store, &[stored]).await?.iter().flatten().any(|entry| entry.kind == "detached") {
                return refuse("it has started a detached run, which a new run could start again");
            }
            // Settling a discrepancy does not say whether the effect was removed or accepted.
            let reason = Some(Reason::Discrepancy);
            let disputes = ReviewFilter { run: Some(id), reason, settled: true, ..ReviewFilter::default() };
            if !self.review_rows(disputes).await?.is_empty() {
                return refuse("a remote service has contradicted its journal, so an effect may exist");
            }
            pending.extend(run.steps().filter_map(|(_, step)| Some(step.child?.run)));
        }
        Ok(None)
    }
}
