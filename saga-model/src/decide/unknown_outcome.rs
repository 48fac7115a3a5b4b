//! Settling what is not known: checks with a settle window, and what remains where evidence runs out.

use super::failures::{crash_loop, forgotten, last_failure, step_error};
use super::undo::undo;
use super::{CRASH_LIMIT, Next, Situation, blob_store, start};
use crate::contract::{Class, KeyMemory, OnUnknown, StepContract};
use crate::journal::{Entry, Look, Phase, Reason, RetryCause, RulesVersion, Run, RunPhase, StepState};
use crate::run::{CallNumber, Timestamp};

/// An effect is possible. Looked up if it can be; else neutralised if that is safe when there is nothing; else a person.
pub(super) fn resolve_doubt(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    let asked_to_look = step.check.urge == RetryCause::Asked || step.check.started > 0 && step.check.failed > 0;
    if contract.unknown == OnUnknown::Review && !asked_to_look {
        return at.review(Some(call), Reason::UnknownOutcome, last_failure(step));
    }
    let Some(verification) = contract.verification else {
        return give_up(at, call, step, contract);
    };
    let check = &step.check;
    let look = || start(at, call, Phase::Check, step);
    match check.urge {
        RetryCause::Repeat if check.lost >= CRASH_LIMIT => {
            return at.review(Some(call), Reason::CrashLoop, crash_loop(at, step, Phase::Check));
        }
        RetryCause::Asked | RetryCause::Repeat | RetryCause::Resend => return look(),
        RetryCause::None => {}
    }
    match (&check.look, check.last.as_deref()) {
        (_, Some((report, _))) => {
            if report.class != Class::Refused && verification.retry.allows_another(check.failed) {
                at.not_before(check.again, look)
            } else {
                give_up(at, call, step, contract)
            }
        }
        (None, None) => look(),
        (Some(Look::NotYet | Look::Pending), None) if check.again.is_some() => at.not_before(check.again, look),
        (Some(_), None) => give_up(at, call, step, contract),
    }
}

/// Whether the effect may be there, and the other side may have forgotten its key: a request with it would be a new one, and an undo would find
/// nothing.
pub(super) fn is_forgotten(at: &Situation<'_>, step: &StepState, contract: &StepContract) -> bool {
    KeyMemory::of(contract).is_some_and(|memory| is_key_expired(at.run, step, memory, at.now))
}

/// The same for whoever has no contract. It is counted from when the step began, before the first request.
pub fn is_key_expired(run: &Run, step: &StepState, memory: KeyMemory, now: Timestamp) -> bool {
    let lasts = memory.lasts(run.rules < RulesVersion::EXPIRING_KEYS);
    step.doubt.is_some() && lasts.is_some_and(|lasts| now > step.intended.plus(lasts))
}

fn give_up(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    let mut failures = [&step.check, &step.forward].into_iter().filter_map(|attempts| attempts.last.as_deref());
    if at.run.goes_forward(call)
        && let Some((report, _)) = failures.find(|(report, _)| blob_store::is_cause_of(report))
    {
        let report = if is_forgotten(at, step, contract) { forgotten(report) } else { report.clone() };
        return at.review(Some(call), Reason::UnknownOutcome, report);
    }
    // Neutralised, the body would be told `Err`; a step that must go on has no such end.
    let must_go_on = at.run.goes_forward(call) && contract.retriable;
    if contract.may_be_left_unknown() && !must_go_on {
        return Next::Write(vec![Entry::StepFailed { call, error: step_error(step) }]);
    }
    if is_forgotten(at, step, contract) {
        return at.review(Some(call), Reason::UnknownOutcome, forgotten(&last_failure(step)));
    }
    if contract.undo_is_safe_when_absent() && !must_go_on {
        // While the effect may still land, there is no undo that could come after it.
        let landed = step.doubt.zip(contract.verification).map(|(doubt, known)| doubt.plus(known.settle));
        at.not_before(landed, || undo(at, call, step, contract))
    } else {
        at.review(
            Some(call),
            Reason::UnknownOutcome,
            step.check.last.as_deref().map_or_else(|| last_failure(step), |(report, _)| report.clone()),
        )
    }
}

/// The step is known not to be applied and will not be tried again.
pub(super) fn exhausted(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    if contract.retriable && at.run.phase == RunPhase::Forward {
        at.review(Some(call), Reason::ForwardExhausted, last_failure(step))
    } else {
        Next::Write(vec![Entry::StepFailed { call, error: step_error(step) }])
    }
}
