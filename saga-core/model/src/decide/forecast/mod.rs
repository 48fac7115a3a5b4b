//! What a decision about a review would do to its run.
//!
//! An operator's tool has the journal and the stored definition, but not the saga's code, so it cannot call
//! [`next`](super::next). It folds the entries that a worker would write for the decision into a copy of the run, and
//! reads the next action from the result. The tests compare that with `next`.
//!
//! A forecast ends where the code takes over: it cannot tell what the body does with a step's error. A worker may also
//! find a reason to open another review instead of sending a request, such as a changed type or a closed undo window.

#[cfg(test)]
#[allow(clippy::unwrap_used, clippy::panic)]
mod tests;

use crate::contract::Reversibility;
use crate::decide::attempts::key_expiry::{is_key_expired, risk_of_undo_at};
use crate::decide::inbox::{review_decisions, skip};
use crate::decide::preview::{Planned, preview};
use crate::decide::reviews::step_rules::StepRules;
use crate::decide::situation::stop_cause;
use crate::definition::{StoredDefinition, Values};
use crate::journal::{
    Action, ClaimStatus, Decision, Entry, Phase, RetryCause, Review, Run, RunPhase, StepState, StepStatus,
};
use crate::payload::Payload;
use crate::run::{CallNumber, Timestamp};

/// The consequences of one decision for one run.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Forecast {
    /// What happens to the step under review. `None` if the review has no step, or the decision does nothing to it.
    pub step: Option<StepFate>,
    /// What the run does then.
    pub run: RunFate,
    /// The effects that the run has after the decision, in the order in which an unwind would undo them.
    pub effects: Vec<Planned>,
    /// Whether the run is paused, so that it sends nothing until it is resumed.
    pub is_paused: bool,
    /// Whether the run is recovering from a restore, so that it may first check its effects or open another review.
    pub is_recovering: bool,
}

/// What a decision does to the step under review.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum StepFate {
    /// The step is sent under the key that it has.
    Sent,
    /// The step is sent under a new key, which the service cannot match with the earlier requests.
    SentUnderNewKey,
    /// The step requests its `once` claim again, and is sent only if that is free.
    SentIfClaimIsFree,
    /// The step takes the `once` claim from its holder, and is sent.
    SentWithReleasedClaim,
    /// The step goes on waiting at its circuit breaker.
    WaitsAtBreaker,
    /// The step's check runs.
    Checked,
    /// The step's undo is sent. A child is told to undo its effects.
    UndoSent,
    /// The step counts as applied, and nothing is sent.
    Applied,
    /// The step counts as not applied, and nothing is sent.
    NotApplied,
    /// The step counts as undone, and nothing is sent.
    Undone,
    /// Nothing is sent, and another review of the step opens.
    ReviewedAgain,
}

/// What a run does after a decision.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum RunFate {
    /// The review stays open.
    StaysInReview,
    /// The run goes forward.
    Continues,
    /// The body gets an error from the step. If it returns an error in turn, the run unwinds.
    GetsError,
    /// The body gets an error from the step, but the run is past its pivot and cannot unwind.
    GetsErrorAfterPivot,
    /// The run undoes its effects, and ends.
    Unwinds,
    /// The run ends, and leaves its effects.
    Abandoned,
}

/// The inputs of the forecasts for a run's open review.
#[derive(Debug, Clone, Copy)]
pub struct Forecaster<'a> {
    /// The run, folded from its journal.
    pub run: &'a Run,
    /// The stored definition that the run follows.
    pub definition: &'a StoredDefinition,
    /// The metadata of that definition.
    pub values: &'a Values,
    /// Whether the store has accepted a cancel, which may still be in the run's inbox.
    pub is_cancelled: bool,
    /// The current time by the store's clock.
    pub now: Timestamp,
}

/// The inbox numbers of the imagined cancel and decision.
const CANCEL: u64 = u64::MAX - 1;
const DECISION: u64 = u64::MAX;

impl Forecaster<'_> {
    /// Returns the forecast for a decision, or `None` if no open review offers it.
    pub fn decision(&self, action: Action) -> Option<Forecast> {
        let review = self.run.open_review()?;
        let decision = with_placeholders(action);
        let rules = |step: &str| StepRules::stored(self.definition, self.values, step);
        let consequence = review_decisions::consequence(self.run, review, &decision, "", rules);
        self.forecast(review, &decision, consequence.as_slice())
    }

    /// Returns the forecast for a skip. [`skip::check`] says whether there can be one.
    pub fn skip(&self) -> Option<Forecast> {
        let review = self.run.open_review()?;
        self.forecast(review, &Decision::MarkNotApplied, &skip::consequences(review.call?, ""))
    }

    fn forecast(&self, review: &Review, decision: &Decision, consequences: &[Entry]) -> Option<Forecast> {
        let after = self.run_after(review, decision, consequences)?;
        let goes_on = after.open_review().is_none() && after.ended().is_none();
        let step = match review.call {
            Some(call) if goes_on => self.step_fate(&after, call, decision),
            _ => None,
        };
        Some(Forecast {
            step,
            run: self.run_fate(&after, review.call),
            effects: preview(&after, |step| self.reversibility(step)),
            is_paused: goes_on && after.paused().is_some(),
            is_recovering: goes_on && after.active_recovery().is_some(),
        })
    }

    /// Returns the run as it is when a worker has carried out the decision, and is about to act on it.
    fn run_after(&self, review: &Review, decision: &Decision, consequences: &[Entry]) -> Option<Run> {
        let mut run = self.run.clone();
        if self.is_cancelled && run.cancel.is_none() {
            let cancel = Entry::CancelTaken { request: CANCEL, by: String::new(), reason: String::new() };
            run.apply(&cancel, self.now).ok()?;
        }
        let settled = Entry::ReviewSettled {
            review: review.number,
            request: DECISION,
            decision: decision.clone(),
            by: String::new(),
            note: String::new(),
        };
        run.apply(&settled, self.now).ok()?;
        for entry in consequences {
            run.apply(entry, self.now).ok()?;
        }
        // A run is cancelled, or passes its deadline, while its review is open. It then unwinds before anything else.
        let would_go_forward = run.phase == RunPhase::Forward && run.open_review().is_none();
        if would_go_forward && let Some(cause) = stop_cause(&run, self.now) {
            run.apply(&Entry::UnwindStarted { cause }, self.now).ok()?;
        }
        Some(run)
    }

    fn step_fate(&self, after: &Run, call: CallNumber, decision: &Decision) -> Option<StepFate> {
        let step = after.step(call)?;
        if step.undone.is_some() {
            return Some(StepFate::Undone);
        }
        let keeps_direction = after.phase == self.run.phase;
        if keeps_direction && self.run.decision_to_go_on(call).as_ref() == Some(decision) {
            return Some(StepFate::WaitsAtBreaker);
        }
        match step.status {
            StepStatus::Failed { .. } => Some(StepFate::NotApplied),
            StepStatus::Done { .. } => Some(self.fate_of_applied_step(after, call, step)),
            StepStatus::Open => self.fate_of_open_step(after, call, step),
        }
    }

    fn fate_of_applied_step(&self, after: &Run, call: CallNumber, step: &StepState) -> StepFate {
        let is_to_be_undone = !after.goes_forward(call) || after.open_undos().any(|(next, _)| next == call);
        if !is_to_be_undone {
            return StepFate::Applied;
        }
        match self.reversibility(&step.step) {
            Some(Reversibility::Compensable { .. }) => self.fate_of_undo(after, call, step),
            Some(Reversibility::Kept | Reversibility::ReadOnly) => StepFate::Applied,
            Some(Reversibility::Irreversible) | None => StepFate::ReviewedAgain,
        }
    }

    fn fate_of_open_step(&self, after: &Run, call: CallNumber, step: &StepState) -> Option<StepFate> {
        // A child that a person has abandoned cannot be sent again.
        if step.child.is_some() {
            return Some(StepFate::ReviewedAgain);
        }
        let is_read_only = self.reversibility(&step.step) == Some(Reversibility::ReadOnly);
        let has_no_effect = step.doubt.is_none() || is_read_only;
        if has_no_effect && !after.goes_forward(call) {
            return Some(StepFate::NotApplied);
        }
        if step.neutralise {
            return Some(self.fate_of_undo(after, call, step));
        }
        if step.check.urge == RetryCause::Asked {
            return Some(StepFate::Checked);
        }
        // A step in doubt is retried after its run's deadline. The unwind deals with it like any other possible effect.
        if !after.goes_forward(call) {
            return None;
        }
        if let Some(claim) = after.missing_claim(call) {
            let is_released = matches!(claim.status, ClaimStatus::Requested { released: Some(_) });
            return Some(if is_released { StepFate::SentWithReleasedClaim } else { StepFate::SentIfClaimIsFree });
        }
        if let Some(memory) = self.values.keys.get(&step.step)
            && is_key_expired(after, call, step, *memory, self.now)
        {
            return Some(StepFate::ReviewedAgain);
        }
        let has_new_key = after.key(call, Phase::Forward) != self.run.key(call, Phase::Forward);
        Some(if has_new_key { StepFate::SentUnderNewKey } else { StepFate::Sent })
    }

    fn fate_of_undo(&self, after: &Run, call: CallNumber, step: &StepState) -> StepFate {
        let is_ended_child = step.child.is_some_and(|child| child.gone);
        let has_risky_key = match self.values.keys.get(&step.step) {
            Some(memory) => risk_of_undo_at(after, call, step, *memory, self.now).is_some(),
            None => false,
        };
        if is_ended_child || has_risky_key { StepFate::ReviewedAgain } else { StepFate::UndoSent }
    }

    fn run_fate(&self, after: &Run, call: Option<CallNumber>) -> RunFate {
        if after.open_review().is_some() {
            return RunFate::StaysInReview;
        }
        match after.phase {
            RunPhase::Ended(_) => RunFate::Abandoned,
            RunPhase::Unwinding(_) => RunFate::Unwinds,
            RunPhase::Forward => match call {
                Some(call) if returns_error(after, call) && after.past_pivot_besides(call) => {
                    RunFate::GetsErrorAfterPivot
                }
                Some(call) if returns_error(after, call) => RunFate::GetsError,
                _ => RunFate::Continues,
            },
        }
    }

    fn reversibility(&self, step: &str) -> Option<Reversibility> {
        self.definition.step(step).map(|promise| promise.reversibility)
    }
}

/// Returns whether the body waits for this call, and gets an error from it.
fn returns_error(run: &Run, call: CallNumber) -> bool {
    let Some(step) = run.step(call) else { return false };
    let has_failed = matches!(step.status, StepStatus::Failed { .. }) && !run.is_skipped(call);
    run.goes_forward(call) && (has_failed || step.is_being_neutralised())
}

/// Returns the decision for an action. No forecast depends on the values that a person enters.
fn with_placeholders(action: Action) -> Decision {
    match action {
        Action::Retry => Decision::Retry,
        Action::Verify => Decision::Verify,
        Action::Compensate => Decision::Compensate,
        Action::MarkApplied => Decision::MarkApplied { output: Payload::from_bytes(*b"null") },
        Action::MarkNotApplied => Decision::MarkNotApplied,
        Action::MarkUndone => Decision::MarkUndone,
        Action::Escalate => Decision::Escalate { owner: String::new() },
        Action::Abandon => Decision::Abandon,
    }
}
