//! The two-person rule: an irrevocable decision about a step that declares `approval` needs a second person, unless the
//! amount is known and does not exceed the threshold. Steps of descendants count like the run's own.

use super::family::{Descendants, Member};
use crate::client::if_readable;
use crate::{OperatorClient, is_sensitive};
use saga_engine::ClientError;
use saga_model::decide::left;
use saga_model::journal::{Action, Discrepancy, Reason};
use saga_model::recovery::Concern;
use saga_model::run::CallNumber;
use saga_store::ListedReview;
use std::collections::BTreeMap;

/// Returns whether two people are needed to undo or abandon a set of effects: those of `calls` in `top`, and all
/// effects of `descendants`. Each step's amounts are summed over these runs before the threshold is applied.
pub(crate) fn needs_two_for(top: &Member, calls: &[CallNumber], descendants: &Descendants) -> bool {
    // Maps each step to its total amount (`None` if any amount is unknown) and its threshold.
    let mut sums: BTreeMap<&str, (Option<u64>, Option<u64>)> = BTreeMap::new();
    let below = descendants.members.iter().map(|(_, member)| (member, left(&member.run)));
    for (member, calls) in std::iter::once((top, calls.to_vec())).chain(below) {
        for (call, step) in calls.into_iter().filter_map(|call| Some((call, member.run.step(call)?))) {
            let promise = member.definition.as_ref().and_then(|definition| definition.step(&step.step));
            if promise.is_some_and(|promise| promise.two_people) {
                let above = member.values.step_notes.get(&step.step).and_then(|notes| notes.two_people_above);
                let (sum, threshold) = sums.entry(&step.step).or_insert((Some(0), above));
                *sum = sum.zip(member.run.amount(call)).map(|(sum, amount)| sum.saturating_add(amount.units));
                *threshold = above.min(*threshold);
            }
        }
    }
    sums.values().any(|(sum, above)| sum.zip(*above).is_none_or(|(sum, above)| sum > above))
        || descendants.unknown.iter().any(|call| may_need_approval(top, *call))
}

/// Returns whether this call is a step with `approval`, or a child that has such a step itself or in a descendant.
pub(crate) fn may_need_approval(member: &Member, call: CallNumber) -> bool {
    member.run.step(call).is_some_and(|step| member.values.approvals.contains(&step.step))
}

impl OperatorClient {
    /// Returns whether a decision needs a second person, which depends on the step, child or signal under review. A
    /// decision about the whole run needs a second person if any step of the family does.
    pub(crate) async fn needs_two(&self, row: &ListedReview, action: Action) -> Result<bool, ClientError> {
        let review = &row.review;
        // Such a retry states what happened in a lost period, as a mark does.
        let is_statement =
            action == Action::Retry && Concern::of(&review.last).is_some_and(|concern| concern != Concern::Step);
        if !is_sensitive(action) && !is_statement {
            return Ok(false);
        }
        let Some(definition) = self.definition(&row.definition).await? else {
            // A definition that is stored but cannot be parsed may declare `approval`.
            return Ok(self.description(&row.definition).await?.is_some());
        };
        let step = review.step.as_ref().filter(|_| action != Action::Abandon);
        let affected = || definition.steps.iter().filter(|promise| step.is_none_or(|step| *step == promise.step));
        if review.reason != Reason::AnswerWanted && !affected().any(|promise| promise.two_people || promise.child) {
            return Ok(false);
        }
        let values = self.values(&row.definition).await?.unwrap_or_default();
        if review.reason == Reason::AnswerWanted {
            return Ok(step.and_then(|signal| values.signal_notes.get(signal)).is_some_and(|notes| notes.two_people));
        }
        if !affected().any(|promise| promise.two_people || values.approvals.contains(&promise.step)) {
            return Ok(false);
        }
        let has_a_threshold =
            |step: &String| values.step_notes.get(step).is_some_and(|notes| notes.two_people_above.is_some());
        // Ignore the threshold for a disputed amount: the remote service's amount may exceed it even if ours does not.
        let is_disputed = review.last.code.as_deref() == Some(Discrepancy::AmountDiffers.name());
        // The journal also lacks the amounts of lost calls.
        if is_disputed
            || is_statement && step.is_none()
            || affected().any(|promise| promise.two_people && !has_a_threshold(&promise.step))
        {
            return Ok(true);
        }
        let Some(member) = if_readable(self.member(review.run).await)? else { return Ok(true) };
        let calls = review.call.filter(|_| step.is_some()).map_or_else(|| left(&member.run), |call| vec![call]);
        let descendants = self.descendants(&member.run, |call| calls.contains(&call)).await?;
        Ok(needs_two_for(&member, &calls, &descendants))
    }
}
