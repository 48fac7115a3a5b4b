//! Reviews, with the decisions that they offer to a principal and the consequences of each.

use super::history::{PayloadFilter, readable};
use crate::client::if_readable;
use crate::role::decision_operation;
use crate::rules::family::{Descendants, Member};
use crate::{Answer, CarriedOut, Operator, Right, is_sensitive};
use saga_engine::authoring::FailureReport;
use saga_engine::{ClientError, client::step_view::MASK, storage::codec};
use saga_model::decide::{Command, Plan, Planned, skip};
use saga_model::definition::StoredDefinition;
use saga_model::journal::{Action, Amount, Decision, Entry, Reason, ReviewKind, Settlement, Violation};
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::{ListedReview, Proposal, limits};
use serde::Serialize;

/// A review: a request for a person's decision, with its evidence and the decisions that it offers.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ReviewView {
    /// The run under review.
    pub run: RunId,
    /// The tenant of the run; empty for none.
    pub tenant: String,
    /// The key of the run.
    pub key: String,
    /// The name of the run's saga.
    pub saga: String,
    /// The number of the review within the run.
    pub review: u32,
    /// The call under review; `None` if the review is about the whole run.
    pub call: Option<CallNumber>,
    /// The name of the step or signal under review.
    pub step: Option<String>,
    /// The reason why the review was opened.
    pub reason: Reason,
    /// The team or person that has to decide.
    pub owner: String,
    /// The number of times that the review was escalated.
    pub level: u32,
    /// The person that the review is assigned to.
    pub assignee: Option<String>,
    /// The most recent failure. For a review that asks for a signal or reports a discrepancy, the review's message.
    pub last: FailureReport,
    /// The original failure or the cause of the unwind, if it differs from `last`.
    pub first: Option<FailureReport>,
    /// The time when the review was opened.
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub opened: Timestamp,
    /// The length of the run's journal. Pass it as `seen` to refuse a decision if the run has progressed since.
    pub length: u64,
    /// The accepted decision, even if no worker has carried it out yet.
    pub decided: Option<Answer>,
    /// The proposed decision that waits for a second person.
    pub proposed: Option<Proposed>,
    /// The possible decisions, in the order in which a person should consider them.
    pub offers: Vec<Offer>,
}

/// The consequences of a decision for the effects of its run.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[non_exhaustive]
pub enum Consequences {
    /// No consequence is known in advance.
    None,
    /// The run undoes its effects, in this order.
    Undoes(Vec<Planned>),
    /// The saga sees the step as failed, and may then undo these effects in this order.
    MayUndo(Vec<Planned>),
    /// These effects remain and are never undone. The list includes effects that are in doubt.
    Leaves(Vec<Planned>),
}

impl ReviewView {
    /// Returns whether the run waits while this review is open.
    #[doc(hidden)]
    pub fn is_blocking(&self) -> bool {
        !ReviewKind::of(self.review).is_non_blocking()
    }

    /// Returns whether the review is about an effect that may not remain, although the body has succeeded.
    #[doc(hidden)]
    pub fn is_about_a_leftover(&self) -> bool {
        Violation::of(&self.last) == Some(Violation::Leftover)
    }
}

/// A proposed decision that waits for a second person.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Proposed {
    /// The proposed decision. For a skip, it is `MarkNotApplied`: see [`Operator::proposal_name`].
    pub action: Action,
    /// The ID of the person who proposed it.
    pub by: String,
    /// The time of the proposal, which also identifies it.
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub at: Timestamp,
    /// The reason that the proposer gave.
    pub why: String,
    /// For [`Action::MarkApplied`], the step's output as JSON text, masked as needed. An approval confirms this
    /// output too.
    pub output: Option<String>,
}

/// One decision that a review offers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Offer {
    /// The offered decision.
    pub action: Action,
    /// Whether the decision is irrevocable, and therefore needs a reason.
    pub sensitive: bool,
    /// Whether a second person must approve.
    pub two_people: bool,
    /// The message of the refusal, if the principal cannot make this decision.
    pub refused: Option<String>,
}

/// Returns the proposal of a review, unless that is settled. The store removes a proposal only with a posted decision,
/// which neither a skip nor the end of a non-blocking review has.
pub(crate) fn open_proposal(row: &ListedReview) -> Option<&Proposal> {
    if row.review.settled.is_some() { None } else { row.proposal.as_ref() }
}

/// Returns whether an approver is shown the value that a proposal gives for this step or signal.
pub(crate) fn shows_proposed_output(definition: Option<&StoredDefinition>, step: Option<&str>) -> bool {
    let (Some(definition), Some(step)) = (definition, step) else { return false };
    // A name that matches no step is a signal. A signal's value is never masked, because the approver must read it.
    definition.step(step).is_none_or(|promise| promise.shows("output"))
}

/// An effect that undoing a run would affect. See [`Operator::effect_tree`].
#[derive(Debug, Clone, PartialEq, Serialize)]
#[non_exhaustive]
pub struct PlannedEffect {
    /// The call of the run itself that the effect belongs to. For an effect in a descendant, it is the child's call.
    pub under: CallNumber,
    /// Whether the effect is in a descendant.
    pub is_in_child: bool,
    /// The effect, and what undoing would do to it.
    pub planned: Planned,
    /// The value of the effect, if its step declares one.
    pub amount: Option<Amount>,
}

/// Returns the effects of one run. For a descendant, `under` is the call of the top run that leads to it.
fn effects_of(member: &Member, under: Option<CallNumber>) -> Vec<PlannedEffect> {
    let effect = |planned: Planned| PlannedEffect {
        under: under.unwrap_or(planned.call),
        is_in_child: under.is_some(),
        amount: member.run.amount(planned.call).cloned(),
        planned,
    };
    member.plan().into_iter().map(effect).collect()
}

impl Operator {
    /// Like [`Operator::preview`], but with the amounts, and with all effects of the run's descendants.
    ///
    /// # Errors
    /// Fails like [`Operator::preview`].
    pub async fn effect_tree(&self, run: RunId) -> Result<Vec<PlannedEffect>, ClientError> {
        let top = self.client.member(run).await?;
        let plan = top.plan();
        let descendants =
            self.client.descendants(&top.run, |call| plan.iter().any(|planned| planned.call == call)).await?;
        let mut effects = effects_of(&top, None);
        for (call, member) in &descendants.members {
            effects.extend(effects_of(member, Some(*call)));
        }
        Ok(effects)
    }

    /// Returns what undoing the whole run would do to each effect, in order. An effect that a child would keep is
    /// listed under the call of that child.
    ///
    /// # Errors
    /// Fails if the run does not exist, its journal is damaged, or the store is unavailable.
    pub async fn preview(&self, run: RunId) -> Result<Vec<Planned>, ClientError> {
        let member = self.client.member(run).await?;
        let mut plan = member.plan();
        self.descendants_to_undo(&member).await?.add_kept_effects(&mut plan);
        Ok(plan)
    }

    /// Loads the descendants that an unwind of this run would undo.
    pub(super) async fn descendants_to_undo(&self, member: &Member) -> Result<Descendants, ClientError> {
        let plan = member.plan();
        let is_undone = |call| plan.iter().any(|planned| planned.call == call && planned.plan != Plan::CannotUndo);
        self.client.descendants(&member.run, is_undone).await
    }

    /// Returns the run that holds the `once` claim of the step under an open review. That run may have been purged.
    ///
    /// # Errors
    /// Fails if the store is unavailable.
    pub async fn claim_holder(&self, view: &ReviewView) -> Result<Option<RunId>, ClientError> {
        let is_conflict = Violation::of(&view.last) == Some(Violation::Duplicate) && !view.offers.is_empty();
        if !is_conflict {
            return Ok(None);
        }
        let Some(call) = view.call else { return Ok(None) };
        let run = if_readable(self.engine().inspect(view.run).await)?;
        Ok(run.and_then(|run| run.denied_by(call)).map(|(holder, _)| holder.run))
    }

    /// Returns the progress of an accepted decision. `seen` is the journal's length when the decision was accepted.
    pub async fn carried_out(&self, run: RunId, review: u32, seen: u64) -> Result<CarriedOut, ClientError> {
        for stored in self.client.store.journal(run, seen, limits::LONGEST_BATCH).await? {
            match codec::decode(&stored, self.encoding()) {
                Ok(Entry::ReviewSettled { review: settled, decision, .. }) if settled == review => {
                    return Ok(CarriedOut::Yes { action: decision.action() });
                }
                Ok(Entry::DecisionRefused { review: refused, why, .. }) if refused == review => {
                    return Ok(CarriedOut::No { why });
                }
                _ => {}
            }
        }
        // The journal has no entry about the decision, so consult the review's row.
        let settled = self.client.review(run, review).await?.and_then(|row| row.review.settled);
        let action = match settled.as_ref().map(|(decision, ..)| decision.as_str()) {
            Some(name) if name == Settlement::Corrected.name() => Some(Action::MarkUndone),
            Some(skip::NAME) => Some(Action::MarkNotApplied),
            // The store escalates a discrepancy itself, without a worker.
            None if ReviewKind::of(review).is_discrepancy() => Some(Action::Escalate),
            decision => decision.and_then(Action::named),
        };
        Ok(action.map_or(CarriedOut::NotYet, |action| CarriedOut::Yes { action }))
    }

    pub(super) async fn review_view(&self, row: ListedReview) -> Result<ReviewView, ClientError> {
        let definition = self.client.definition(&row.definition).await?;
        let mut need_two = Vec::new();
        if row.review.settled.is_none() {
            for action in &row.review.actions {
                if self.client.needs_two(&row, *action).await? {
                    need_two.push(*action);
                }
            }
        }
        Ok(self.with_offers(row, definition.as_deref(), &need_two))
    }

    fn with_offers(&self, row: ListedReview, definition: Option<&StoredDefinition>, need_two: &[Action]) -> ReviewView {
        let proposed = open_proposal(&row).cloned().map(|Proposal { by, at, action, note, body }| {
            let output = self.proposed_output(&body, definition, row.review.step.as_deref());
            Proposed { action, by, at, why: note, output }
        });
        let ListedReview { review, tenant, key, length, assignee, .. } = row;
        let decided = match (&review.settled, &review.requested) {
            (Some((what, by, at)), _) => Some(Answer::Already { by: by.clone(), at: *at, what: what.clone() }),
            (None, Some((by, at))) => {
                Some(Answer::Already { by: by.clone(), at: *at, what: "a decision that is on its way".to_owned() })
            }
            (None, None) => None,
        };
        let role_refusal = |action| {
            self.role().require(Right::of(action), decision_operation(action)).err().map(|refusal| refusal.to_string())
        };
        let owner_refusal =
            self.require_owner("act on a review", &review.owner).err().map(|refusal| refusal.to_string());
        let offer = |action: &Action| Offer {
            action: *action,
            sensitive: is_sensitive(*action),
            two_people: need_two.contains(action),
            refused: match &decided {
                Some(answer) => Some(answer.to_string()),
                None => role_refusal(*action).or(owner_refusal.clone()),
            },
        };
        let offers = if review.settled.is_some() { Vec::new() } else { review.actions.iter().map(offer).collect() };
        ReviewView {
            run: review.run,
            tenant,
            key,
            saga: review.saga,
            review: review.review,
            call: review.call,
            step: review.step,
            reason: review.reason,
            owner: review.owner,
            level: review.level,
            assignee,
            last: review.last,
            first: review.first,
            opened: review.opened,
            length,
            decided,
            proposed,
            offers,
        }
    }

    fn proposed_output(
        &self,
        body: &[u8],
        definition: Option<&StoredDefinition>,
        step: Option<&str>,
    ) -> Option<String> {
        let Ok(Command::Decide { decision: Decision::MarkApplied { mut output }, .. }) = serde_json::from_slice(body)
        else {
            return None;
        };
        let is_visible = shows_proposed_output(definition, step);
        // The value is not truncated, because an approval confirms all of it.
        let filter = PayloadFilter { definition, payloads: self.principal.payloads, max_bytes: usize::MAX };
        let is_decoded = self.encoding().decode(&mut output).is_ok();
        Some(filter.text(if is_visible && is_decoded { readable(&output) } else { MASK.to_owned() }))
    }

    /// Marks the retry offer as refused if a retry is unsafe. Lists skip this check, because it has to load the run.
    pub(super) async fn disable_unsafe_retry(&self, review: &mut ReviewView) -> Result<(), ClientError> {
        if let Some(offer) =
            review.offers.iter_mut().find(|offer| offer.action == Action::Retry && offer.refused.is_none())
        {
            let checked = self.client.check_retry(review.run, review.call, review.reason).await?;
            offer.refused = checked.err().map(|refusal| refusal.to_string());
        }
        Ok(())
    }
}
