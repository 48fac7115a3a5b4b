//! Consumes cancels, directives and review decisions from a run's inbox.

use super::directive::Directive;
use super::rewind::{self, UndoRules};
use super::{Command, Item, Next, Situation, answers, breakers, effect_reports, pauses, requested_review, retry_now};
use crate::contract::Idempotency;
use crate::exchange::StepErrorRecord;
use crate::journal::{
    Action, By, Cause, Decision, End, Entry, PauseCause, RecoveryEvent, Review, ReviewKind, Run, WaitKind, WaitName,
    WaitState,
};
use crate::recovery::Concern;
use crate::run::CallNumber;

const NOT_OFFERED: &str = "this review does not allow that action";

/// Consumes the first pending cancel, decision, directive or release. Skips signals and child reports.
pub(super) fn take(at: &Situation<'_>) -> Option<Next> {
    if let Some(entries) = cancel_conflict(at) {
        return Some(Next::Write(entries));
    }
    at.inbox.iter().find_map(|item| match &item.command {
        _ if item.is_directive() => take_directive(at, item.number, item.directive()).map(Next::Write),
        Command::Signal { .. } | Command::ChildReported { .. } => None,
        Command::Release => Some(Next::Write(vec![Entry::Released { request: item.number }])),
        Command::Cancel { by, reason } => Some(Next::Write(pauses::cancel(at.run, item.number, by, reason))),
        Command::Decide { .. } if answers::is_left_to_its_wait(at, item) => None,
        Command::Decide { review, .. } if let ReviewKind::Signal(call) = ReviewKind::of(*review) => {
            Some(Next::Write(take_answer(at, call, item)))
        }
        Command::Decide { review, decision, by, note } => {
            Some(Next::Write(decide(at, item.number, *review, decision, by, note)))
        }
    })
}

/// Returns the entries that consume a directive, or `None` if it has to wait. Pass `None` for an undecodable directive.
fn take_directive(at: &Situation<'_>, item: u64, directive: Option<Directive>) -> Option<Vec<Entry>> {
    let dismissed = |why: String| Entry::Dismissed { item, why };
    let moved = |calls: u32| (at.run.calls.len() != calls as usize).then(|| "it has moved on since the preview".into());
    Some(vec![match directive {
        Some(Directive::Pause { by, why }) => {
            let cause = PauseCause::Operator { run: at.run.id, item };
            return Some(pauses::begin(at, item, cause, Entry::Paused { item, by, why }));
        }
        Some(Directive::Resume { by }) => Entry::Resumed { item, by },
        Some(Directive::PauseWithFamily { cause, by, why, from }) => {
            match pauses::join(at.run, item, cause, &by, &why, from) {
                Some(paused) => return Some(pauses::begin(at, item, cause, paused)),
                None => dismissed(format!("the pause by {by} changes nothing more in this run")),
            }
        }
        Some(Directive::EndPauses { causes, by, from }) => match pauses::end(at.run, item, &causes, &by, from) {
            ends if ends.is_empty() => dismissed(format!("{by} ended a pause that had already ended in this run")),
            ends => return Some(ends),
        },
        Some(Directive::CancelPaused { by, reason }) => return Some(pauses::cancel(at.run, item, &by, &reason)),
        Some(Directive::Rewind { to, calls, by, why }) => {
            match rewind::refusal(at.run, to, &UndoRules::of(at.definition)).or_else(|| moved(calls)) {
                Some(reason) => {
                    dismissed(format!("{by} asked to rewind to call {to}, but the run cannot be rewound: {reason}"))
                }
                None => Entry::WentBack { call: CallNumber(calls), to, item, by, why },
            }
        }
        Some(Directive::RetryNow { by, backoffs }) => return Some(retry_now::entries(at, item, &by, &backoffs)),
        Some(Directive::OpenReview { by, calls }) => requested_review::dismiss_if_late(at, item, &by, &calls)?,
        Some(Directive::Report(report)) => return effect_reports::take(at, item, report),
        Some(Directive::Continued { version }) => dismissed(format!("version {version} continues the run")),
        Some(Directive::Recover) => dismissed("is woken by a recovery".to_owned()),
        Some(Directive::Wake) => dismissed("is next in the queue for its key".to_owned()),
        Some(Directive::PassBreaker { breaker, passes, issued }) => {
            breakers::take_passes(at, item, &breaker, passes, issued)
        }
        Some(Directive::PermitGranted) => dismissed("is next in the queue at its limit".to_owned()),
        Some(Directive::ChildCaughtUp { call, until, was_idle }) => match at.run.lost_period() {
            Some(lost) if lost.until == until => Entry::Recovery(RecoveryEvent::ChildCaughtUp { call, item, was_idle }),
            _ => dismissed(format!("the child of call {call} has caught up with another lost period")),
        },
        Some(Directive::DiscardSignal { signal, by, at }) => Entry::SignalDiscarded { item, signal, by, sent: at },
        None => dismissed("a newer version of the library wrote a request that this worker cannot read".to_owned()),
    }])
}

/// Returns the entries that consume a decision about the review of the wait `call`.
fn take_answer(at: &Situation<'_>, call: CallNumber, item: &Item) -> Vec<Entry> {
    let Command::Decide { review, decision, by, .. } = &item.command else { return Vec::new() };
    let is_overtaken = || answers::wait_of(item).is_some() && another_wait_ended_before(at, call, item.number);
    let reason = match (answers::refusal(at, call, item), decision) {
        (Some(reason), _) => reason,
        (None, _) if is_overtaken() => "another branch was first, while the run was paused or about to stop",
        (None, Decision::MarkApplied { .. } | Decision::Escalate { .. }) => return answers::accept(call, item),
        (None, _) => NOT_OFFERED,
    };
    vec![Entry::DecisionRefused { review: *review, request: item.number, by: by.clone(), why: reason.to_owned() }]
}

/// Returns whether, in a saga with races, another wait timed out or got its signal before `item` arrived.
fn another_wait_ended_before(at: &Situation<'_>, call: CallNumber, item: u64) -> bool {
    let arrived = at.arrival_of(item).unwrap_or(at.now);
    let has_signal = |wait: &str| {
        let mut earlier = at.inbox.iter().take_while(|earlier| earlier.number < item);
        earlier.any(|earlier| earlier.signal().is_some_and(|(name, _)| WaitName(wait).is_for(name)))
    };
    let has_ended = |wait: &WaitState| {
        wait.until.is_some_and(|until| until <= arrived)
            || matches!(&wait.kind, WaitKind::Signal { name, .. } if has_signal(name))
    };
    at.definition.has_races() && at.run.open_waits().any(|(other, wait)| other != call && has_ended(wait))
}

fn decide(at: &Situation<'_>, request: u64, review: u32, decision: &Decision, by: &str, note: &str) -> Vec<Entry> {
    let refused = |why: &str| vec![Entry::DecisionRefused { review, request, by: by.to_owned(), why: why.to_owned() }];
    if ReviewKind::of(review).is_discrepancy() {
        return refused("a discrepancy is settled with `Operator::decide`");
    }
    let Some(open) = at.run.open_review().filter(|open| open.number == review) else {
        return refused("the review is not open");
    };
    if !open.actions.contains(&decision.action()) {
        return refused(NOT_OFFERED);
    }
    if at.run.lost_period().zip(at.arrival_of(request)).is_some_and(|(lost, arrived)| arrived < lost.until) {
        return refused(
            "the store has lost commits, and the decision may have been carried out: check, and decide again",
        );
    }
    let needs_evidence = matches!(
        decision.action(),
        Action::MarkApplied | Action::MarkNotApplied | Action::MarkUndone | Action::Abandon
    );
    if needs_evidence && note.trim().is_empty() {
        return refused("a note with the evidence is required");
    }
    if let Decision::MarkApplied { output } = decision
        && let Some(step) = open.call.and_then(|call| at.run.step(call))
        && let Some(recorded) = step.output()
        && output.bytes() != b"null"
        && !at.types.is_same_output(step, output, recorded)
    {
        return refused("the step has another result already: to keep its effect, give that result or `null`");
    }
    if let Some(entries) = (*decision == Decision::Abandon).then(|| take_before_abandoning(at)).flatten() {
        return entries;
    }
    let settled =
        Entry::ReviewSettled { review, request, decision: decision.clone(), by: by.to_owned(), note: note.to_owned() };
    let mut entries = vec![settled];
    entries.extend(consequence(at, open, decision, by));
    entries
}

/// Lets a cancel settle the review of a call that its `once` claim holds back. Nothing was sent, so nothing is left to
/// decide. The cancel overtakes a pending decision, which could take the run past its pivot.
fn cancel_conflict(at: &Situation<'_>) -> Option<Vec<Entry>> {
    let review = at.run.open_review().filter(|_| !at.run.past_pivot())?;
    at.run.reviewed_conflict(review.call?, review.reason)?;
    let (request, by, reason) = at.inbox.iter().find_map(|item| match &item.command {
        Command::Cancel { by, reason } => Some((item.number, by, reason)),
        _ => None,
    })?;
    let decision =
        if review.actions.contains(&Action::MarkNotApplied) { Decision::MarkNotApplied } else { Decision::Retry };
    let note = "the run was cancelled before the step was sent".to_owned();
    let mut entries = pauses::cancel(at.run, request, by, reason);
    entries.push(Entry::ReviewSettled { review: review.number, request, decision, by: by.clone(), note });
    Some(entries)
}

/// Consumes the next inbox item that must not be lost when the run is abandoned. Otherwise a report would never be
/// judged, and a descendant that is already paused would never be told that its pause has ended.
fn take_before_abandoning(at: &Situation<'_>) -> Option<Vec<Entry>> {
    at.inbox.iter().find_map(|item| match item.directive()? {
        Directive::Report(report) => effect_reports::take_before_abandoning(at, item.number, report),
        pause @ (Directive::Pause { .. } | Directive::PauseWithFamily { .. } | Directive::EndPauses { .. }) => {
            take_directive(at, item.number, Some(pause))
        }
        _ => None,
    })
}

/// Returns the calls whose confirmed or possible effects would remain if the run were abandoned.
pub fn left(run: &Run) -> Vec<CallNumber> {
    run.steps().filter(|(_, step)| step.may_have_an_effect()).map(|(call, _)| call).collect()
}

/// Returns the entry that follows `ReviewSettled`, if any. The fold itself schedules retries, checks and undos.
fn consequence(at: &Situation<'_>, review: &Review, decision: &Decision, by: &str) -> Option<Entry> {
    match (decision, review.call) {
        (Decision::Abandon, _) => Some(Entry::Ended { end: End::Abandoned { by: by.to_owned(), left: left(at.run) } }),
        (Decision::Compensate, None) => Some(Entry::UnwindStarted { cause: Cause::Decided { by: by.to_owned() } }),
        (Decision::MarkApplied { output }, Some(call)) if !at.run.reviews_a_leftover() => {
            Some(Entry::StepDone { call, output: output.clone(), by: By::Person })
        }
        // The mark is about the holder's effect.
        (Decision::MarkUndone, Some(call)) if at.run.reviewed_conflict(call, review.reason).is_some() => None,
        (Decision::MarkUndone, Some(call)) => Some(Entry::Undone { call, by: By::Person }),
        // The step is now sent for the first time.
        (Decision::MarkNotApplied, _) if Concern::of(&review.last) == Some(Concern::Step) => None,
        (Decision::MarkNotApplied, Some(call)) if at.must_not_fail(call) => {
            let is_keyed = at.definition.step(&at.run.step(call)?.step)?.idempotency == Idempotency::ByKey;
            // A pending report is about to complete the step under its current key.
            let is_reported = at.inbox.iter().filter_map(Item::directive).any(|directive| {
                matches!(directive, Directive::Report(report) if report.call == call && report.applied.is_some())
            });
            (is_keyed && !is_reported && at.run.renewed_key(call).is_some()).then_some(Entry::KeyRenewed { call })
        }
        (Decision::MarkNotApplied, Some(call)) => Some(Entry::StepFailed {
            call,
            error: StepErrorRecord::Unanswered(format!("{by} found that the step was not applied")),
        }),
        _ => None,
    }
}
