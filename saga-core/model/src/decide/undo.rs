//! The undo of one effect.

use super::failures::{crash_loop, last_failure, undo_expired, undo_key_expired};
use super::key_expiry::risk_of_undo;
use super::late_requests::arrival;
use super::retries::allows_retry;
use super::takeover::after_lost_request;
use super::{CRASH_LIMIT, Next, Situation, changed_types, early_undo, start};
use crate::contract::{Class, StepContract};
use crate::journal::{Phase, Reason, RetryCause, StepState};
use crate::run::{CallNumber, Timestamp};

pub(super) fn undo(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    let last_report = step.undo.last.as_deref().map(|(report, _)| report.clone());
    if !can_undo(step, contract) {
        let report = last_report.unwrap_or_else(|| last_failure(step));
        return at.review(Some(call), Reason::UnknownOutcome, report);
    }
    // An operator may ask for a late undo, but one that was asked for in time can become late at its breaker.
    if let Some(expiry) = undo_expiry(step, contract).filter(|expiry| *expiry <= at.now)
        && (step.undo.urge != RetryCause::Asked || at.run.delayed_since(call).is_some_and(|since| since < expiry))
    {
        return at.review(Some(call), Reason::UndoFailed, undo_expired(step, expiry));
    }
    if let Some(report) = early_undo::report(step) {
        return at.review(Some(call), Reason::UndoFailed, report);
    }
    let start_undo = || match risk_of_undo(at, call, step, contract) {
        Some(risk) => {
            let last = step.undo.last.as_deref().map_or_else(|| last_failure(step), |(report, _)| report.clone());
            at.review(Some(call), Reason::UndoFailed, undo_key_expired(risk, &last))
        }
        None if let Some(risk) = changed_types::risk_of_undo(at, call, step, contract) => {
            after_lost_request(at, call, || at.review(Some(call), Reason::UndoFailed, risk))
        }
        None => after_lost_request(at, call, || {
            let quiet_time = arrival(at.run, call, Phase::Forward, contract);
            at.not_before(quiet_time, || start(at, call, Phase::Undo, step))
        }),
    };
    let may_retry = allows_retry(at.run, at.retries.policy(contract, Phase::Undo), call, Phase::Undo);
    match (step.undo.urge, last_report) {
        (RetryCause::Repeat, Some(_)) if step.undo.lost >= CRASH_LIMIT => {
            at.review(Some(call), Reason::CrashLoop, crash_loop(at, step, Phase::Undo))
        }
        (RetryCause::Asked | RetryCause::Repeat | RetryCause::Resend, _) | (RetryCause::None, None) => start_undo(),
        (RetryCause::None, Some(report)) if report.class == Class::Refused => {
            at.review(Some(call), Reason::UndoRefused, report)
        }
        (RetryCause::None, Some(_)) if may_retry => at.not_before(step.undo.again, start_undo),
        (RetryCause::None, Some(report)) => at.review(Some(call), Reason::UndoFailed, report),
    }
}

/// Returns whether the step has an undo that can be called. An undo that needs the output requires a known output.
pub(super) fn can_undo(step: &StepState, contract: &StepContract) -> bool {
    contract.undo_is_safe_when_absent() || contract.is_compensable() && step.output().is_some()
}

/// Returns when the step's undo window closes, if it has one. It counts from the intent, which precedes the effect.
pub(super) fn undo_expiry(step: &StepState, contract: &StepContract) -> Option<Timestamp> {
    contract.undone_within().map(|within| step.intended.plus(within))
}
