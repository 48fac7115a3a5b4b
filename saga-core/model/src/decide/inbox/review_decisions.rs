//! Carries out an operator's decision about a blocking review. `actions` chooses the decisions that a review offers.
//!
//! A decision is refused unless all of these hold. The review stays open after a refusal.
//!
//! 1. The review is open, and offers the action.
//! 2. The decision did not arrive before the end of a loss of commits.
//! 3. A mark or an `abandon` has a note with the evidence.
//! 4. A `mark_applied` does not contradict a result that the step already has.

use crate::decide::inbox::{effect_reports, pauses};
use crate::decide::inputs::directive::Directive;
use crate::decide::reviews::step_rules::StepRules;
use crate::decide::{Item, Situation};
use crate::exchange::StepErrorRecord;
use crate::journal::{Action, By, Cause, Decision, End, Entry, Review, ReviewKind, Run};
use crate::recovery::Concern;
use crate::run::CallNumber;

pub(crate) const NOT_OFFERED: &str = "this review does not allow that action";

/// Returns the entries that carry out or refuse the decision in the inbox item `request`.
///
/// For an `abandon`, they may consume another item instead. The decision then stays in the inbox, and comes next.
pub(crate) fn take(
    at: &Situation<'_>,
    request: u64,
    review: u32,
    decision: &Decision,
    by: &str,
    note: &str,
) -> Vec<Entry> {
    let open_review = match check(at, request, review, decision, note) {
        Ok(open_review) => open_review,
        Err(why) => return vec![Entry::DecisionRefused { review, request, by: by.to_owned(), why: why.to_owned() }],
    };
    if *decision == Decision::Abandon
        && let Some(entries) = take_before_abandoning(at)
    {
        return entries;
    }
    let settled =
        Entry::ReviewSettled { review, request, decision: decision.clone(), by: by.to_owned(), note: note.to_owned() };
    let mut entries = vec![settled];
    let rules = |step: &str| StepRules::of(at.definition, step);
    match consequence(at.run, open_review, decision, by, rules) {
        // A service has just reported the effect, and that report will complete the step under its current key.
        Some(Entry::KeyRenewed { call }) if is_reported_as_applied(at, call) => {}
        entry => entries.extend(entry),
    }
    entries
}

/// Returns the review that the decision is about, or the reason to refuse the decision.
pub(super) fn check<'a>(
    at: &Situation<'a>,
    request: u64,
    number: u32,
    decision: &Decision,
    note: &str,
) -> Result<&'a Review, &'static str> {
    if ReviewKind::of(number).is_discrepancy() {
        return Err("a discrepancy is settled with `Operator::decide`");
    }
    let Some(review) = at.run.open_review().filter(|open| open.number == number) else {
        return Err("the review is not open");
    };
    if !review.actions.contains(&decision.action()) {
        return Err(NOT_OFFERED);
    }
    if may_have_been_carried_out(at, request) {
        return Err("the store has lost commits, and the decision may have been carried out: check, and decide again");
    }
    if needs_evidence(decision.action()) && note.trim().is_empty() {
        return Err("a note with the evidence is required");
    }
    if contradicts_recorded_result(at, review, decision) {
        return Err("the step has another result already: to keep its effect, give that result or `null`");
    }
    Ok(review)
}

/// A backup has a `retry` in the inbox, and the restore loses the commits in which a worker sent that retry. Carrying
/// the decision out again could double the effect.
fn may_have_been_carried_out(at: &Situation<'_>, request: u64) -> bool {
    let Some(lost) = at.run.lost_period() else { return false };
    at.arrival_of(request).is_some_and(|arrived| arrived < lost.until)
}

fn needs_evidence(action: Action) -> bool {
    match action {
        Action::MarkApplied | Action::MarkNotApplied | Action::MarkUndone | Action::Abandon => true,
        Action::Retry | Action::Verify | Action::Compensate | Action::Escalate => false,
    }
}

/// An operator keeps a leftover, such as a reservation that the body never confirmed, by marking it as applied. That
/// step has its result already, so the mark must give the same result, or `null`.
fn contradicts_recorded_result(at: &Situation<'_>, review: &Review, decision: &Decision) -> bool {
    if let Decision::MarkApplied { output } = decision
        && let Some(call) = review.call
        && let Some(step) = at.run.step(call)
        && let Some(recorded) = step.output()
    {
        return output.bytes() != b"null" && !at.types.is_same_output(step, output, recorded);
    }
    false
}

/// Consumes the next inbox item that must not be lost when the run is abandoned.
///
/// An operator abandons a run while a service's report, or the start or the end of a pause, is still in its inbox. An
/// ended run consumes nothing. The report would never be judged, and a descendant that is already paused would never be
/// told that its pause has ended.
fn take_before_abandoning(at: &Situation<'_>) -> Option<Vec<Entry>> {
    at.inbox.iter().find_map(|item| match item.directive()? {
        Directive::Report(report) => effect_reports::take_before_abandoning(at, item.number, report),
        Directive::Pause { by, why } => Some(pauses::take_own_pause(at, item.number, by, why)),
        Directive::PauseWithFamily { cause, by, why, from } => {
            Some(pauses::take_family_pause(at, item.number, cause, &by, &why, from))
        }
        Directive::EndPauses { causes, by, from } => Some(pauses::take_ends(at.run, item.number, &causes, &by, from)),
        _ => None,
    })
}

/// Returns the entry that follows `ReviewSettled`, if any. The fold of `ReviewSettled` itself makes the retry, the
/// check or the undo of a step due, and changes the owner after an escalation.
///
/// `forecast` calls this without the saga's code, so it depends only on the journal and on the step's `rules`.
pub(crate) fn consequence(
    run: &Run,
    review: &Review,
    decision: &Decision,
    by: &str,
    rules: impl FnOnce(&str) -> StepRules,
) -> Option<Entry> {
    match decision {
        Decision::Retry | Decision::Verify | Decision::Escalate { .. } => None,
        Decision::Abandon => Some(Entry::Ended { end: End::Abandoned { by: by.to_owned(), left: left(run) } }),
        // Without a step under review, the whole run is undone.
        Decision::Compensate if review.call.is_none() => {
            Some(Entry::UnwindStarted { cause: Cause::Decided { by: by.to_owned() } })
        }
        Decision::Compensate => None,
        // A leftover is recorded as applied already. The mark only lets it stay.
        Decision::MarkApplied { .. } if run.reviews_a_leftover() => None,
        Decision::MarkApplied { output } => {
            Some(Entry::StepDone { call: review.call?, output: output.clone(), by: By::Person })
        }
        Decision::MarkUndone => after_mark_undone(run, review),
        Decision::MarkNotApplied => after_mark_not_applied(run, review, by, rules(&run.step(review.call?)?.step)),
    }
}

fn after_mark_undone(run: &Run, review: &Review) -> Option<Entry> {
    let call = review.call?;
    // A payment is not sent because another run holds its `once` claim, and an operator refunds the other payment by
    // hand. The mark is about that effect, and lets this call request the claim again.
    if run.reviewed_conflict(call, review.reason).is_some() {
        return None;
    }
    Some(Entry::Undone { call, by: By::Person })
}

/// The step usually fails, so that the body gets an error. In two cases it stays open, and is sent.
fn after_mark_not_applied(run: &Run, review: &Review, by: &str, rules: StepRules) -> Option<Entry> {
    // After a restore, a review asks whether a step was sent in the lost period. It was not, so it is now sent for the
    // first time.
    if Concern::of(&review.last) == Some(Concern::Step) {
        return None;
    }
    let call = review.call?;
    // A `retriable` step follows the pivot, so the body could do nothing with its error.
    if rules.must_not_fail(run, call) {
        return renew_key(run, call, rules);
    }
    let error = StepErrorRecord::Unanswered(format!("{by} found that the step was not applied"));
    Some(Entry::StepFailed { call, error })
}

/// Gives a step a new key for its next attempt, if it needs one and that is safe.
///
/// A bank refuses a payout for lack of funds, and stores that refusal under the key. The operator funds the account,
/// and marks the step as not applied. Under the old key, the bank would only repeat its refusal.
fn renew_key(run: &Run, call: CallNumber, rules: StepRules) -> Option<Entry> {
    // There is no next key while the step may have an effect, because the service cannot deduplicate across keys.
    if rules.is_keyed && run.renewed_key(call).is_some() {
        return Some(Entry::KeyRenewed { call });
    }
    None
}

/// Returns whether a report in the inbox is about to complete the step under its current key.
fn is_reported_as_applied(at: &Situation<'_>, call: CallNumber) -> bool {
    at.inbox.iter().filter_map(Item::directive).any(|directive| match directive {
        Directive::Report(report) => report.call == call && report.applied.is_some(),
        _ => false,
    })
}

/// Returns the calls whose confirmed or possible effects would remain if the run were abandoned.
pub fn left(run: &Run) -> Vec<CallNumber> {
    run.steps().filter(|(_, step)| step.may_have_an_effect()).map(|(call, _)| call).collect()
}
