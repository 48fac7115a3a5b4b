//! Consumes the commands in a run's inbox: cancels, review decisions, directives and a parent's release.
//!
//! Commands are consumed one at a time, oldest first, and only while no attempt is in flight (but see `retry_now`). A
//! command that has to wait does not hold up later ones. Signals and the reports of children are left to the calls that
//! wait for them.
//!
//! # When a cancel takes effect
//!
//! 1. The store accepts the cancel, unless the run has ended, is unwinding or is past its pivot.
//! 2. The attempts in flight run to their end, and no new one starts.
//! 3. This module consumes the cancel, which only records it in the journal.
//! 4. The next decision starts the unwind, even if the run is paused. There are three exceptions:
//!    - The run has passed its pivot in the meantime. It ignores the cancel, and goes on.
//!    - A blocking review is open. The unwind waits for its decision, unless [`cancel_denied_call`] applies.
//!    - The run is recovering from a restore, and may have got further than its journal shows. See `recovery`.

pub(crate) mod answers;
pub(crate) mod bound_signals;
pub mod effect_reports;
pub(crate) mod late_items;
pub(crate) mod pauses;
pub(crate) mod requested_review;
pub(crate) mod retry_now;
pub(crate) mod review_decisions;
pub mod rewind;
pub mod skip;

use crate::decide::attempts::breakers;
use crate::decide::inbox::rewind::UndoRules;
use crate::decide::inputs::directive::Directive;
use crate::decide::{Command, Item, Next, Situation};
use crate::journal::{Action, Decision, Entry, RecoveryEvent, ReviewKind};
use crate::run::CallNumber;

/// Consumes the first command that need not wait. Returns `None` if there is none.
pub(crate) fn take(at: &Situation<'_>) -> Option<Next> {
    if let Some(entries) = cancel_denied_call(at) {
        return Some(Next::Write(entries));
    }
    at.inbox.iter().find_map(|item| take_item(at, item)).map(Next::Write)
}

/// Lets a cancel settle the review of a call whose `once` claim was denied.
///
/// A second run for the same invoice stops at such a review, and its caller cancels it. The step was not sent, so
/// nothing is left to decide. The cancel overtakes an older decision in the inbox, because that decision could send the
/// step and take the run past its pivot.
fn cancel_denied_call(at: &Situation<'_>) -> Option<Vec<Entry>> {
    let review = at.run.open_review()?;
    let is_about_denied_claim = at.run.reviewed_conflict(review.call?, review.reason).is_some();
    if !is_about_denied_claim || at.run.past_pivot() {
        return None;
    }
    let (request, by, reason) = at.inbox.iter().find_map(|item| match &item.command {
        Command::Cancel { by, reason } => Some((item.number, by, reason)),
        _ => None,
    })?;
    // The review of a step that must not fail offers no such mark. `Retry` closes it too, and the unwind starts before
    // the step could be sent.
    let decision =
        if review.actions.contains(&Action::MarkNotApplied) { Decision::MarkNotApplied } else { Decision::Retry };
    let note = "the run was cancelled before the step was sent".to_owned();
    let mut entries = pauses::cancel(at.run, request, by, reason);
    entries.push(Entry::ReviewSettled { review: review.number, request, decision, by: by.clone(), note });
    Some(entries)
}

/// Returns the entries that consume an item, or `None` if it stays in the inbox.
fn take_item(at: &Situation<'_>, item: &Item) -> Option<Vec<Entry>> {
    match &item.command {
        // A directive is stored as a signal with a reserved name.
        Command::Signal { .. } if item.is_directive() => match item.directive() {
            Some(directive) => take_directive(at, item.number, directive),
            None => {
                let why = "a newer version of the library wrote a request that this worker cannot read".to_owned();
                Some(vec![Entry::Dismissed { item: item.number, why }])
            }
        },
        Command::Signal { .. } | Command::ChildReported { .. } => None,
        Command::Release => Some(vec![Entry::Released { request: item.number }]),
        Command::Cancel { by, reason } => Some(pauses::cancel(at.run, item.number, by, reason)),
        Command::Decide { review, decision, by, note } => match ReviewKind::of(*review) {
            ReviewKind::Signal(wait) => answers::take(at, wait, item),
            ReviewKind::Blocking | ReviewKind::Quarantine | ReviewKind::Discrepancy => {
                Some(review_decisions::take(at, item.number, *review, decision, by, note))
            }
        },
    }
}

/// Returns the entries that consume a directive. Returns `None` for a report or a request for a review that has to
/// wait.
fn take_directive(at: &Situation<'_>, item: u64, directive: Directive) -> Option<Vec<Entry>> {
    let dismissed = |why: String| vec![Entry::Dismissed { item, why }];
    let entries = match directive {
        Directive::Pause { by, why } => pauses::take_own_pause(at, item, by, why),
        Directive::PauseWithFamily { cause, by, why, from } => {
            pauses::take_family_pause(at, item, cause, &by, &why, from)
        }
        Directive::EndPauses { causes, by, from } => pauses::take_ends(at.run, item, &causes, &by, from),
        Directive::Resume { by } => vec![Entry::Resumed { item, by }],
        Directive::CancelPaused { by, reason } => pauses::cancel(at.run, item, &by, &reason),
        Directive::Rewind { to, calls, by, why } => vec![take_rewind(at, item, to, calls, by, why)],
        Directive::RetryNow { by, backoffs } => retry_now::entries(at, item, &by, &backoffs),
        Directive::OpenReview { by, calls } => vec![requested_review::dismiss_if_late(at, item, &by, &calls)?],
        Directive::Skip { review, by, note } => skip::take(at, item, review, by, note),
        Directive::Report(report) => effect_reports::take(at, item, report)?,
        Directive::PassBreaker { breaker, passes, issued } => {
            vec![breakers::take_passes(at, item, &breaker, passes, issued)]
        }
        Directive::DiscardSignal { signal, by, at: sent } => vec![Entry::SignalDiscarded { item, signal, by, sent }],
        Directive::ChildCaughtUp { call, until, .. } | Directive::ChildHasSameOutcome { call, until, .. }
            if at.run.lost_period().is_none_or(|lost| lost.until != until) =>
        {
            dismissed(format!("the child of call {call} has recovered from a loss that does not concern this run"))
        }
        Directive::ChildCaughtUp { call, was_idle, .. } => {
            vec![Entry::Recovery(RecoveryEvent::ChildCaughtUp { call, item, was_idle })]
        }
        Directive::ChildHasSameOutcome { call, completes, .. } => {
            vec![Entry::Recovery(RecoveryEvent::ChildHasSameOutcome { call, item, completes })]
        }
        // These have done their work by making the run due.
        Directive::Continued { version } => dismissed(format!("version {version} continues the run")),
        Directive::Recover => dismissed("is woken by a recovery".to_owned()),
        Directive::Wake => dismissed("is next in the queue for its key".to_owned()),
        Directive::PermitGranted => dismissed("is next in the queue at its limit".to_owned()),
    };
    Some(entries)
}

/// Starts a rewind, unless it is unsafe, or would undo a call that the operator's preview did not show.
fn take_rewind(at: &Situation<'_>, item: u64, to: CallNumber, previewed_calls: u32, by: String, why: String) -> Entry {
    let reason = if let Some(reason) = rewind::refusal(at.run, to, &UndoRules::of(at.definition)) {
        reason
    } else if at.run.calls.len() != previewed_calls as usize {
        "it has moved on since the preview".to_owned()
    } else {
        return Entry::WentBack { call: CallNumber(previewed_calls), to, item, by, why };
    };
    Entry::Dismissed {
        item,
        why: format!("{by} asked to rewind to call {to}, but the run cannot be rewound: {reason}"),
    }
}
