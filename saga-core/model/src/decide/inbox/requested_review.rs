//! The review that an operator requests by taking over a retrying run.
//!
//! The request stays in the inbox, where it keeps new attempts from starting. The review opens when no attempt is in
//! flight, and no unanswered request of the call can still take effect. The request is dismissed if another review
//! opens first, or if the run is no longer retrying any of the calls that it names.
//!
//! The review is an ordinary one, so the journal needs no entry of its own, and any worker can carry out the decision.

use crate::contract::{Class, QuietPeriod, StepContract};
use crate::decide::attempts::failures::last_failure;
use crate::decide::inputs::directive::Directive;
use crate::decide::undo::undo;
use crate::decide::{Next, Situation};
use crate::exchange::FailureReport;
use crate::journal::{Entry, Phase, Reason, Run, RunPhase, StepState};
use crate::run::CallNumber;

/// Opens the requested review, or waits until it can open. Returns `None` if there is no request.
pub(crate) fn next(at: &Situation<'_>) -> Option<Next> {
    // Like any other pending directive, the request lets the attempts in flight end.
    if at.run.is_attempting() {
        return None;
    }
    let (item, by, calls) = at.inbox.iter().find_map(|item| match item.directive()? {
        Directive::OpenReview { by, calls } => Some((item.number, by, calls)),
        _ => None,
    })?;
    let (call, step, reason) = first_retrying(at.run, &calls)?;
    let contract = match at.contract(step) {
        Ok(contract) => contract,
        Err(diverged) => return Some(diverged),
    };
    // A refund has timed out, and the operator sends it by hand as soon as the review is open. The engine's request
    // could still take effect then, so the review waits for its quiet time.
    let quiet_time = at.run.in_progress_until(call, QuietPeriod::of(contract));
    if quiet_time.is_some_and(|until| until > at.now) {
        return Some(Next::Suspend { until: quiet_time });
    }
    let mut next = review(at, call, step, contract, reason);
    if let Next::Write(entries) = &mut next {
        // The call's wait at a breaker may have just become overdue. This review must not close by itself.
        entries.retain(|entry| !matches!(entry, Entry::BreakerOverdue(_)));
        entries.insert(0, Entry::Dismissed { item, why: format!("{by} takes the run over") });
    }
    Some(next)
}

/// Returns the entry that consumes a request that has come too late. Any other request is left to [`next`].
pub(crate) fn dismiss_if_late(at: &Situation<'_>, item: u64, by: &str, calls: &[CallNumber]) -> Option<Entry> {
    let obstacle = if at.run.open_review().is_some() {
        "a review is open already"
    } else if first_retrying(at.run, calls).is_none() {
        "it is no longer retrying that call"
    } else {
        return None;
    };
    Some(Entry::Dismissed { item, why: format!("{by} asked to take the run over, but {obstacle}") })
}

/// Returns the calls that the run is retrying or has in doubt, starting with the one that it works on first.
pub fn retrying_calls(run: &Run) -> Vec<CallNumber> {
    let mut calls = Vec::new();
    for (call, step) in run.unsettled_steps() {
        if review_reason(run, call, step).is_some() {
            calls.push(call);
        }
    }
    if run.phase != RunPhase::Forward {
        calls.reverse();
    }
    calls
}

/// Returns the first of the requested calls that the run is still retrying.
fn first_retrying<'a>(run: &'a Run, calls: &[CallNumber]) -> Option<(CallNumber, &'a StepState, Reason)> {
    calls.iter().find_map(|&call| {
        let step = run.step(call)?;
        Some((call, step, review_reason(run, call, step)?))
    })
}

/// Returns the reason of the review about a call, or `None` if the call is not being retried.
fn review_reason(run: &Run, call: CallNumber, step: &StepState) -> Option<Reason> {
    let needs_no_attempt = !step.is_unsettled() || step.undone.is_some() || step.child.is_some();
    if needs_no_attempt {
        return None;
    }
    let phase_at_breaker = run.breaker_wait(call).map(|wait| wait.hold.phase);
    let is_open = step.output().is_none();
    let is_undoing = step.undo.last.is_some() || phase_at_breaker == Some(Phase::Undo) || (is_open && step.neutralise);
    // A refusal is an answer for the body, and is not retried.
    let has_failed = step.forward.last.as_deref().is_some_and(|(report, _)| report.class != Class::Refused);
    let reason = if is_undoing {
        Reason::UndoFailed
    } else if is_open && step.doubt.is_some() {
        Reason::UnknownOutcome
    } else if is_open && run.goes_forward(call) && (has_failed || phase_at_breaker.is_some()) {
        Reason::ForwardExhausted
    } else {
        return None;
    };
    // The steps of a branch that has lost a race are undone one at a time. The run is not working on the later ones.
    if run.waits_for_other_undos(call) { None } else { Some(reason) }
}

fn review(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract, reason: Reason) -> Next {
    // The undo may need a review anyway, for example because its window has closed during the backoff. The operator
    // must get that warning, because a `retry` overrides it.
    if reason == Reason::UndoFailed {
        let usual = undo(at, call, step, contract);
        if usual.opens_review() {
            return usual;
        }
    }
    let last = latest_failure(at.run, call, step, reason);
    // A read-only lookup has timed out. It is in doubt, but it has no effect that the operator should look for.
    if reason == Reason::UnknownOutcome && contract.is_read_only() {
        return at.review(Some(call), Reason::ForwardExhausted, last);
    }
    at.review(Some(call), reason, last)
}

/// Returns the failure that the review shows. A call that has only waited at its breaker shows the breaker's report.
fn latest_failure(run: &Run, call: CallNumber, step: &StepState, reason: Reason) -> FailureReport {
    let own = match reason {
        Reason::UndoFailed => step.undo.last.as_deref(),
        Reason::UnknownOutcome => step.check.last.as_deref().or(step.forward.last.as_deref()),
        _ => step.forward.last.as_deref(),
    };
    if let Some((report, _)) = own {
        report.clone()
    } else if let Some(wait) = run.breaker_wait(call) {
        wait.hold.report.clone()
    } else {
        last_failure(step)
    }
}
