//! The preview of a rewind, and the proposals that wait for a second person.

use crate::Operator;
use crate::client::if_readable;
use crate::rules::approval::{may_need_approval, needs_two_for};
use crate::rules::family::{Descendants, Member};
use saga_engine::ClientError;
use saga_model::decide::rewind::{self, UndoRules};
use saga_model::decide::{Plan, Planned};
use saga_model::journal::Amount;
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::{ReviewFilter, RunRow};
use serde::Serialize;

/// A preview of what rewinding a run to a step would do.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[non_exhaustive]
pub struct RewindPreview {
    /// The run to rewind.
    pub run: RunId,
    /// The first call that is repeated.
    pub to: CallNumber,
    /// The name of that call's step.
    pub step: String,
    /// The number of calls that the run has made. The rewind happens only if this number has not changed by then.
    pub calls: u32,
    /// What happens to each effect from call `to` onwards, in order. A child's `no_undo` effects appear under its
    /// call, even those that it has yet to make. They are not undone, so the new child will repeat them.
    pub plan: Vec<Planned>,
    /// The value of the effects that are undone in the run and its descendants: one sum for each currency.
    pub amounts: Vec<Amount>,
    /// Whether a second person must approve.
    pub two_people: bool,
    /// The proposal of this rewind that waits for a second person.
    pub proposed: Option<RewindProposal>,
    /// The reason why the run cannot be rewound to that call, if any.
    pub refused: Option<String>,
}

/// A request to rewind a run, which waits for a second person.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct RewindProposal {
    /// The ID of the person who proposed the rewind.
    pub by: String,
    /// The time of the proposal.
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub at: Timestamp,
    /// The reason that the proposer gave.
    pub why: String,
}

/// Identifies a rewind. The number of calls is included, so a proposal lapses when the run makes another call.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct RewindTarget {
    pub(crate) run: RunId,
    pub(crate) to: CallNumber,
    pub(crate) step: String,
    pub(crate) calls: u32,
}

/// A stored proposal that has been neither withdrawn nor approved. It may have lapsed.
#[derive(Debug)]
pub(crate) struct PendingRewind {
    pub(crate) target: RewindTarget,
    pub(crate) proposal: RewindProposal,
}

impl RewindPreview {
    pub(crate) fn target(&self) -> RewindTarget {
        RewindTarget { run: self.run, to: self.to, step: self.step.clone(), calls: self.calls }
    }
}

/// The number of latest steps for which [`Operator::possible_rewinds`] simulates a rewind. Each copies the run.
const SIMULATED_REWINDS: usize = 100;

/// Returns a function that gives the reason why a family cannot be rewound to a call of its topmost run, if any.
fn refusals(top: &Member, descendants: &Descendants, is_cancelled: bool) -> impl Fn(CallNumber) -> Option<String> {
    let rules = |member: &Member| Some(UndoRules::described(member.definition.as_deref()?, &member.values));
    let top_rules = rules(top);
    let mut child_refusals = Vec::new();
    for (call, child) in &descendants.members {
        let refusal = match rules(child) {
            Some(rules) => rewind::refusal_for_child(&child.run, &rules),
            None => Some(format!("no worker has registered the definition of `{}`", child.run.saga)),
        };
        if let Some(reason) = refusal {
            child_refusals.push((*call, reason));
        }
    }
    move |to| {
        let Some(top_rules) = &top_rules else {
            return Some("no worker has registered the definition of its saga".to_owned());
        };
        if let Some(reason) = rewind::refusal(&top.run, to, top_rules) {
            return Some(reason);
        }
        if let Some((_, reason)) = child_refusals.iter().find(|(call, _)| *call >= to) {
            return Some(reason.clone());
        }
        if is_cancelled { Some("a cancel was accepted".to_owned()) } else { None }
    }
}

/// Sums the amounts of the effects that would be undone in a run and in these descendants.
fn undone_amounts(top: &Member, plan: &[Planned], descendants: &Descendants) -> Vec<Amount> {
    let below = descendants.members.iter().map(|(_, member)| (member, member.plan()));
    let mut sums: Vec<Amount> = Vec::new();
    for (member, plan) in std::iter::once((top, plan.to_vec())).chain(below) {
        let undone = plan.iter().filter(|planned| planned.plan != Plan::Keep);
        for amount in undone.filter_map(|planned| member.run.amount(planned.call)) {
            match sums.iter_mut().find(|sum| sum.currency == amount.currency) {
                Some(sum) => sum.units = sum.units.saturating_add(amount.units),
                None => sums.push(amount.clone()),
            }
        }
    }
    sums
}

impl Operator {
    /// Returns the calls that a run can be rewound to, each with the name of its step.
    ///
    /// # Errors
    /// Fails if the run does not exist, its journal cannot be read, or the store is unavailable.
    pub async fn rewind_targets(&self, run: RunId) -> Result<Vec<(CallNumber, String)>, ClientError> {
        let run = self.engine().inspect(run).await?;
        Ok(run.steps().filter(|(call, _)| !run.has_lost(*call)).map(|(call, step)| (call, step.step.clone())).collect())
    }

    /// Returns the latest `limit` [targets](Self::rewind_targets) to which a rewind is possible now, in call order, or
    /// the reason why there is none. In a very long run, only the preview may refuse an early target.
    #[doc(hidden)]
    pub async fn possible_rewinds(
        &self,
        run: RunId,
        limit: usize,
    ) -> Result<Result<Vec<(CallNumber, String)>, String>, ClientError> {
        let Some(member) = if_readable(self.client.member(run).await)? else {
            return Ok(Err("its journal cannot be read".to_owned()));
        };
        let descendants = self.client.descendants(&member.run, |_| true).await?;
        let is_cancelled = self.client.store.run(run).await?.is_some_and(|row| row.cancel_requested);
        let refusal = refusals(&member, &descendants, is_cancelled);
        let steps = Vec::from_iter(member.run.steps().filter(|(call, _)| !member.run.has_lost(*call)));
        let (early, late) = steps.split_at(steps.len().saturating_sub(SIMULATED_REWINDS));
        // A reason that applies to both ends of the early steps, such as the pivot, applies to those between.
        let [first, last] = [early.first(), early.last()].map(|step| refusal(step?.0));
        let early = if first.is_some() && first == last { &[] } else { early };
        let possible = early.iter().chain(late.iter().filter(|(call, _)| refusal(*call).is_none()));
        let mut targets = Vec::from_iter(possible.rev().take(limit).map(|(call, step)| (*call, step.step.clone())));
        targets.reverse();
        if targets.is_empty() {
            let reason = steps.first().and_then(|(call, _)| refusal(*call));
            return Ok(Err(reason.unwrap_or_else(|| "it has no step to repeat".to_owned())));
        }
        Ok(Ok(targets))
    }

    /// Returns what rewinding a run to a call would do, and changes nothing.
    ///
    /// # Errors
    /// Fails if the run does not exist, its journal cannot be read, or the store is unavailable.
    pub async fn preview_rewind(&self, run: RunId, to: CallNumber) -> Result<RewindPreview, ClientError> {
        let mut preview = self.describe_rewind(run, to).await?;
        self.load_rewind_proposal(&mut preview).await?;
        Ok(preview)
    }

    /// Returns the preview of a rewind without its proposal.
    pub(crate) async fn describe_rewind(&self, run: RunId, to: CallNumber) -> Result<RewindPreview, ClientError> {
        let member = self.client.member(run).await?;
        let folded = &member.run;
        let descendants = self.client.descendants(folded, |call| call >= to).await?;
        let mut plan = member.plan();
        plan.retain(|planned| planned.call >= to);
        let affected: Vec<CallNumber> = plan.iter().map(|planned| planned.call).collect();
        let amounts = undone_amounts(&member, &plan, &descendants);
        plan.extend(member.already_kept().filter(|planned| planned.call >= to));
        descendants.add_kept_effects(&mut plan);
        let is_cancelled = self.client.store.run(run).await?.is_some_and(|row| row.cancel_requested);
        let refused = refusals(&member, &descendants, is_cancelled)(to);
        // A running child may reach a step with `approval` before the rewind stops it.
        let may_grow = folded
            .open_steps()
            .any(|(call, step)| call >= to && step.child.is_some() && may_need_approval(&member, call));
        Ok(RewindPreview {
            run,
            to,
            step: folded.step(to).map(|step| step.step.clone()).unwrap_or_default(),
            calls: u32::try_from(folded.calls.len()).unwrap_or(u32::MAX),
            plan,
            amounts,
            two_people: may_grow || needs_two_for(&member, &affected, &descendants),
            proposed: None,
            refused: refused.map(|reason| format!("the run cannot be rewound to that step: {reason}")),
        })
    }

    /// Lists the rewinds that other people have proposed, each with its run, newest first. Earlier releases, and stores
    /// without operator state, keep proposals only as audit records. Only the newest 100 of those proposals are
    /// considered.
    ///
    /// The filter's `owner` is compared with the owner of the run. A filter by review reason or assignee matches no
    /// rewind.
    pub async fn rewinds_awaiting_approval(
        &self,
        filter: &ReviewFilter,
    ) -> Result<Vec<(RunRow, RewindPreview)>, ClientError> {
        let mut found = Vec::new();
        if filter.reason.is_some() || filter.assignee.is_some() {
            return Ok(found);
        }
        for target in self.proposed_rewinds(filter.run).await? {
            if let Some(row) = self.client.store.run(target.run).await?
                && !row.state.is_terminal()
                && filter.saga.as_ref().is_none_or(|saga| *saga == row.definition.saga)
                && filter.owner.as_ref().is_none_or(|owner| *owner == row.owner)
                && let Ok(preview) = self.preview_rewind(target.run, target.to).await
                && preview.proposed.as_ref().is_some_and(|proposal| !self.is_self(&proposal.by))
                && preview.target() == target
            {
                found.push((row, preview));
            }
        }
        Ok(found)
    }
}
