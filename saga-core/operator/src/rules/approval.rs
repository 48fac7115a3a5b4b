//! The two-person rule: an irrevocable decision about a step that declares `approval` needs a second person, unless the
//! amount is known and does not exceed the step's threshold.
//!
//! - Every decision is irrevocable except `verify`, `escalate` and an ordinary `retry`.
//! - A decision affects the step under review. `abandon`, and a decision about the whole run, affect every step.
//! - The steps of a child and of its descendants count like the run's own.
//! - If a definition, a journal or an amount that could require approval is unreadable, two people are needed.

use super::family::{Descendants, Member};
use crate::client::if_readable;
use crate::{OperatorClient, is_sensitive};
use saga_engine::ClientError;
use saga_model::decide::left;
use saga_model::definition::{Promise, StoredDefinition, Values};
use saga_model::exchange::Code;
use saga_model::journal::{Action, Reason};
use saga_model::recovery::Concern;
use saga_model::run::CallNumber;
use saga_store::{ListedReview, ReviewRow};
use std::collections::BTreeMap;

impl OperatorClient {
    /// Returns whether a decision about a review needs a second person.
    pub(crate) async fn needs_two(&self, row: &ListedReview, action: Action) -> Result<bool, ClientError> {
        let is_irrevocable = is_sensitive(action) || confirms_lost_period(&row.review, action);
        if !is_irrevocable {
            return Ok(false);
        }
        let Some(definition) = self.definition(&row.definition).await? else {
            // A definition that is stored but cannot be parsed may declare `approval`.
            return Ok(self.description(&row.definition).await?.is_some());
        };
        if row.review.reason == Reason::AnswerWanted {
            self.answer_needs_two(row, action).await
        } else {
            self.steps_need_two(row, action, &definition).await
        }
    }

    /// Decides for a review that asks a person for a signal. Only the declaration of that signal counts.
    async fn answer_needs_two(&self, row: &ListedReview, action: Action) -> Result<bool, ClientError> {
        let values = self.values(&row.definition).await?.unwrap_or_default();
        let Some(signal) = subject(&row.review, action) else { return Ok(false) };
        Ok(values.signal_notes.get(signal).is_some_and(|notes| notes.two_people))
    }

    /// Decides by the declarations if they suffice, and otherwise by the amounts in the journals.
    async fn steps_need_two(
        &self,
        row: &ListedReview,
        action: Action,
        definition: &StoredDefinition,
    ) -> Result<bool, ClientError> {
        let affected: Vec<&Promise> = match subject(&row.review, action) {
            Some(step) => definition.steps.iter().filter(|promise| promise.step == step).collect(),
            None => definition.steps.iter().collect(),
        };
        // Only the values show whether a child has a step with `approval`. Most decisions need not load them.
        if !affected.iter().any(|promise| promise.two_people || promise.child) {
            return Ok(false);
        }
        let values = self.values(&row.definition).await?.unwrap_or_default();
        let declares_approval =
            affected.iter().any(|promise| promise.two_people || values.approvals.contains(&promise.step));
        if !declares_approval {
            return Ok(false);
        }
        let applies_to_any_amount =
            affected.iter().any(|promise| promise.two_people && threshold(&values, &promise.step).is_none());
        if applies_to_any_amount || may_exceed_recorded_amounts(&row.review, action) {
            return Ok(true);
        }
        self.amounts_need_two(row, action).await
    }

    /// Compares the amounts of the affected calls, and of the children that they have started, with their thresholds.
    async fn amounts_need_two(&self, row: &ListedReview, action: Action) -> Result<bool, ClientError> {
        let Some(member) = if_readable(self.member(row.review.run).await)? else { return Ok(true) };
        // A decision about the whole run affects every call whose effect may still exist, which `left` returns.
        let calls = match row.review.call {
            Some(call) if subject(&row.review, action).is_some() => vec![call],
            _ => left(&member.run),
        };
        let descendants = self.descendants(&member.run, |call| calls.contains(&call)).await?;
        Ok(needs_two_for(&member, &calls, &descendants))
    }
}

/// Returns whether this `retry` vouches for the lost period, the time whose commits a restore has lost. For example, a
/// review asks whether the run took another path in that period, and `retry` answers that it did not. The run then
/// relies on that answer, so it is as irrevocable as `mark_applied`. A review about a step that may have been sent is
/// the exception: there, the operator states the outcome with `mark_applied` or `mark_not_applied`.
fn confirms_lost_period(review: &ReviewRow, action: Action) -> bool {
    action == Action::Retry && Concern::of(&review.last).is_some_and(|concern| concern != Concern::Step)
}

/// Returns the step, child or signal that a decision is about, or `None` if it affects the whole run.
fn subject(review: &ReviewRow, action: Action) -> Option<&str> {
    if action == Action::Abandon { None } else { review.step.as_deref() }
}

/// Returns whether more may be at stake than the journal shows, so that no threshold applies.
fn may_exceed_recorded_amounts(review: &ReviewRow, action: Action) -> bool {
    // The journal has a payout of 10, and the bank's statement has one of 10,000.
    let is_disputed = Code::of(&review.last) == Some(Code::AmountDiffers);
    // A restore may have lost whole calls of the run, together with their amounts.
    let may_concern_lost_calls = confirms_lost_period(review, action) && subject(review, action).is_none();
    is_disputed || may_concern_lost_calls
}

/// Returns the amount up to which one person may decide about a step with `approval`, if it declares one.
fn threshold(values: &Values, step: &str) -> Option<u64> {
    values.step_notes.get(step)?.two_people_above
}

/// Returns whether two people are needed to undo or abandon a set of effects: those of `calls` in `top`, and all
/// effects of `descendants`.
///
/// Each step's amounts are summed over these runs, so ten payouts of 900 exceed a threshold of 1,000.
pub(crate) fn needs_two_for(top: &Member, calls: &[CallNumber], descendants: &Descendants) -> bool {
    let mut totals = BTreeMap::new();
    add_amounts(&mut totals, top, calls);
    for (_, member) in &descendants.members {
        add_amounts(&mut totals, member, &left(&member.run));
    }
    let has_unreadable_approval = descendants.unknown.iter().any(|call| may_need_approval(top, *call));
    has_unreadable_approval || totals.values().any(Total::needs_two)
}

/// Returns whether this call is a step with `approval`, or a child that has such a step itself or in a descendant.
pub(crate) fn may_need_approval(member: &Member, call: CallNumber) -> bool {
    member.run.step(call).is_some_and(|step| member.values.approvals.contains(&step.step))
}

/// Adds the amounts of those `calls` that declare `approval` to the totals, which are by the name of the step.
fn add_amounts<'a>(totals: &mut BTreeMap<&'a str, Total>, member: &'a Member, calls: &[CallNumber]) {
    for &call in calls {
        let Some(step) = member.run.step(call) else { continue };
        if member.promise(&step.step).is_some_and(|promise| promise.two_people) {
            let threshold = threshold(&member.values, &step.step);
            let total = totals.entry(&step.step).or_insert(Total { amount: Some(0), threshold });
            total.add(member.run.amount(call).map(|amount| amount.units), threshold);
        }
    }
}

/// The calls of one step with `approval`, in all runs of a family.
struct Total {
    /// The sum of their amounts, or `None` if any of them is unknown.
    amount: Option<u64>,
    /// The lowest threshold in the definitions of those runs, or `None` if any of them has none.
    threshold: Option<u64>,
}

impl Total {
    fn add(&mut self, amount: Option<u64>, threshold: Option<u64>) {
        self.amount = match (self.amount, amount) {
            (Some(sum), Some(amount)) => Some(sum.saturating_add(amount)),
            _ => None,
        };
        self.threshold = match (self.threshold, threshold) {
            (Some(lowest), Some(threshold)) => Some(lowest.min(threshold)),
            _ => None,
        };
    }

    fn needs_two(&self) -> bool {
        match (self.amount, self.threshold) {
            (Some(amount), Some(threshold)) => amount > threshold,
            _ => true,
        }
    }
}
