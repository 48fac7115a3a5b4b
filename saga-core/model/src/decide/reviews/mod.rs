//! Opens a review, which stops the whole run until a person decides.

pub(crate) mod actions;
pub(crate) mod step_rules;

use crate::contract::{Class, StepContract};
use crate::decide::attempts::key_expiry;
use crate::decide::{Next, Situation, summary};
use crate::exchange::{Code, FailureReport, cut};
use crate::journal::{Action, Cause, Entry, Reason, RunPhase, StepState};
use crate::run::{CallNumber, Timestamp};
use step_rules::StepRules;

impl Situation<'_> {
    /// Opens a review of a call, or of the run as a whole. `last` tells the person what has happened.
    pub(crate) fn review(&self, call: Option<CallNumber>, reason: Reason, last: FailureReport) -> Next {
        let mut last = self.without_own_code(call, last);
        if let Some((expiry, step)) = self.next_undo_expiry() {
            last.message =
                cut(&format!("{} (decide before {expiry}: `{step}` can be undone until then)", last.message));
        }
        let step = call.and_then(|call| self.run.step(call));
        let contract = step.and_then(|step| self.definition.step(&step.step));
        let owner = contract.and_then(|contract| contract.owner).unwrap_or(self.definition.owner);
        Next::Write(vec![Entry::ReviewOpened {
            review: u32::try_from(self.run.reviews.len()).unwrap_or(u32::MAX - 1) + 1,
            call,
            reason,
            owner: owner.to_owned(),
            first: self.original_failure(call, &last),
            last,
            actions: self.actions_to_offer(call, reason, step, contract),
        }])
    }

    /// Opens a review of a body that has panicked, or has requested something that cannot be journaled.
    pub(crate) fn review_stuck_body(&self, reason: &str) -> Next {
        self.review(None, Reason::ForwardExhausted, Code::BodyStuck.report(Class::Unknown, reason))
    }

    /// Returns what the trouble began with. For example, a review of a failed refund also shows the declined shipment
    /// that made the run unwind.
    fn original_failure(&self, call: Option<CallNumber>, last: &FailureReport) -> Option<FailureReport> {
        if let RunPhase::Unwinding(cause) = &self.run.phase {
            return Some(report_of(cause));
        }
        let first = self.run.step(call?)?.first_unknown.as_deref()?;
        let first = self.without_own_code(call, first.clone());
        if first == *last { None } else { Some(first) }
    }

    /// A step fails with its own `once_conflict`, for example, and every reader of the review would take that for the
    /// engine's code. Such a code therefore moves into the message.
    fn without_own_code(&self, call: Option<CallNumber>, mut failure: FailureReport) -> FailureReport {
        if call.is_some_and(|call| self.run.has_own_code(call, &failure))
            && let Some(code) = failure.code.take()
        {
            failure.message = cut(&format!("{code}: {}", failure.message));
        }
        failure
    }

    fn actions_to_offer(
        &self,
        call: Option<CallNumber>,
        reason: Reason,
        step: Option<&StepState>,
        contract: Option<&StepContract>,
    ) -> Vec<Action> {
        let key_has_expired = match (call, step, contract) {
            (Some(call), Some(step), Some(contract)) => key_expiry::has_key_expired(self, call, step, contract),
            _ => false,
        };
        let mut actions = actions::available_actions(reason, self.run, call, contract, key_has_expired);
        if let Some(call) = call
            && let Some(step) = step
            && StepRules::of(self.definition, &step.step).must_not_fail(self.run, call)
        {
            let was_denied_its_claim = self.run.denied_by(call).is_some();
            let failing = if was_denied_its_claim { Action::MarkNotApplied } else { Action::Compensate };
            actions.retain(|action| *action != failing);
        }
        actions
    }

    /// Returns the time at which the next undo window closes, and the name of its step.
    pub(crate) fn next_undo_expiry(&self) -> Option<(Timestamp, &str)> {
        if self.run.past_pivot() {
            return None;
        }
        let mut expiries = Vec::new();
        for (_, step) in self.run.unsettled_steps() {
            if let Some(contract) = self.definition.step(&step.step)
                && let Some(expiry) = step.undo_expiry(contract)
                && expiry > self.now
            {
                expiries.push((expiry, step.step.as_str()));
            }
        }
        expiries.into_iter().min()
    }
}

/// Converts the cause of an unwind into a failure report, so that a review can show it next to the undo's failure.
fn report_of(cause: &Cause) -> FailureReport {
    let code = match cause {
        Cause::Refused { .. } => Code::Refused,
        Cause::Cancelled { .. } => Code::Cancelled,
        Cause::DeadlineExceeded => Code::Deadline,
        Cause::Decided { .. } => Code::Decided,
    };
    code.report(Class::Refused, summary::describe_cause(cause))
}
