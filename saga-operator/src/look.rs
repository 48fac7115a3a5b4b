//! What operators see of many runs: counts, lists, and reviews with the decisions that this person may make.

use super::answer::Answer;
use super::history::{MOST_SHOWN, Shown, readable};
use super::offers::{CANCELLED, hinders_sending, sends_forward};
use super::role::{Right, is_sensitive};
use super::{Operator, OperatorClient};
use saga_engine::authoring::FailureReport;
use saga_engine::{ClientError, Status, client::step_view::MASK};
use saga_model::decide::{Command, Plan, Planned, State};
use saga_model::definition::StoredDefinition;
use saga_model::journal::{Action, Decision, Reason, ReviewKind, Run};
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::audit::{AuditEntry, AuditFilter};
use saga_store::{DescriptionRow, Health, ListedReview, Page, PausedRow, Proposal, ReviewFilter, RunFilter, WorkerRow};
use serde::Serialize;
use std::sync::Arc;

/// The state of the store and its workers at a glance.
#[derive(Debug, Clone)]
pub struct Overview {
    /// Counts of runs, reviews and workers.
    pub health: Health,
    /// The oldest open review.
    pub oldest: Option<ReviewView>,
    /// The running workers.
    pub workers: Vec<WorkerRow>,
    /// The paused sagas: workers take up none of their runs.
    pub paused: Vec<PausedRow>,
    /// The time by the store's clock.
    pub now: Timestamp,
}

/// A review: a decision that waits for a person, with its evidence and the decisions that it offers.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ReviewView {
    /// The run.
    pub run: RunId,
    /// Its tenant; empty if no tenant was named.
    pub tenant: String,
    /// Its key.
    pub key: String,
    /// Its saga.
    pub saga: String,
    /// The number of the review in the run.
    pub review: u32,
    /// The call it is about.
    pub call: Option<CallNumber>,
    /// The step it is about.
    pub step: Option<String>,
    /// Why it was opened.
    pub reason: Reason,
    /// Its owner: the team or person that has to decide.
    pub owner: String,
    /// How often it was escalated to another owner.
    pub level: u32,
    /// The person that it is assigned to.
    pub assignee: Option<String>,
    /// The last answer of the other side.
    pub last: FailureReport,
    /// The first error.
    pub first: Option<FailureReport>,
    /// When it was opened.
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub opened: Timestamp,
    /// The length of the run's journal: what a decision is based on.
    pub length: u64,
    /// The decision, also if a worker has yet to carry it out.
    pub decided: Option<Answer>,
    /// The proposed decision that waits for a second person.
    pub proposed: Option<Proposed>,
    /// The possible decisions, in the order in which a person should consider them.
    pub offers: Vec<Offer>,
}

/// What a decision does to the effects of its run.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[non_exhaustive]
pub enum Consequences {
    /// Nothing, or nothing that is known before.
    None,
    /// The run undoes its effects, in this order.
    Undoes(Vec<Planned>),
    /// The saga hears that the step failed, and may then undo these, in this order.
    MayUndo(Vec<Planned>),
    /// These effects, certain or possible, stay, and nobody undoes them.
    Leaves(Vec<Planned>),
}

impl ReviewView {
    /// Returns what a decision does to the effects of the run. `plan` is what an undo of the whole run would do, see [`Operator::preview`].
    pub fn consequences(&self, action: Action, mut plan: Vec<Planned>) -> Consequences {
        match action {
            Action::Compensate => Consequences::Undoes(plan),
            Action::MarkNotApplied => {
                plan.retain(|planned| Some(planned.call) != self.call);
                Consequences::MayUndo(plan)
            }
            Action::Abandon => Consequences::Leaves(plan),
            _ => Consequences::None,
        }
    }
}

/// A proposed decision that waits for a second person.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Proposed {
    /// The decision.
    pub action: Action,
    /// The person who proposed it.
    pub by: String,
    /// When.
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub at: Timestamp,
    /// The reason.
    pub why: String,
    /// With [`Action::MarkApplied`]: the output of the step, as JSON text, as far as it may be shown. A person who agrees confirms this output too.
    pub output: Option<String>,
}

/// One decision that a review offers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Offer {
    /// The decision.
    pub action: Action,
    /// Whether it cannot be taken back. Then it needs a reason.
    pub sensitive: bool,
    /// Whether a second person has to agree.
    pub two_people: bool,
    /// The reason why this person may not make it, if they may not.
    pub refused: Option<String>,
}

impl Operator {
    /// Returns the state of the store and its workers at a glance.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn overview(&self) -> Result<Overview, ClientError> {
        let store = &self.desk.store;
        Ok(Overview {
            health: store.health().await?,
            oldest: self.questions(ReviewFilter::default(), Page::first(1)).await?.pop(),
            workers: store.workers().await?,
            paused: store.paused().await?,
            now: store.now().await?,
        })
    }

    /// Counts the runs that match the filter, by state. States without runs are left out.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn count(&self, filter: RunFilter) -> Result<Vec<(State, u64)>, ClientError> {
        Ok(self.desk.store.count(filter).await?)
    }

    /// Returns what an undo of the whole run would do, in its order, and what it could not undo. An effect that
    /// would stay in a child is listed under the call of that child.
    ///
    /// # Errors
    /// When the store does not answer, there is no such run, or its journal is broken.
    pub async fn preview(&self, run: RunId) -> Result<Vec<Planned>, ClientError> {
        let member = self.desk.member(run).await?;
        let mut plan = member.plan();
        let is_undone = |call| plan.iter().any(|planned| planned.call == call && planned.plan != Plan::CannotUndo);
        self.desk.descendants(&member.run, is_undone).await?.add_what_stays(&mut plan);
        Ok(plan)
    }

    /// Lists the definitions that workers have registered.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn definitions(&self) -> Result<Vec<(DescriptionRow, Option<Arc<StoredDefinition>>)>, ClientError> {
        let mut known = Vec::new();
        for row in self.desk.store.machines().await? {
            let blueprint = self.desk.blueprint(&row.definition).await?;
            known.push((row, blueprint));
        }
        Ok(known)
    }

    /// Returns what people should know about the store itself, such as a file that grows without end, and what to do.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn warnings(&self) -> Result<Vec<String>, ClientError> {
        let trouble = self.desk.store.trouble().await?;
        let warnings = trouble.into_iter().chain(self.desk.store.warnings().await?);
        #[cfg(feature = "schedules")]
        let warnings = warnings.chain(
            self.stuck_schedules().await.unwrap_or_else(|error| vec![format!("cannot read the schedules: {error}")]),
        );
        Ok(warnings.collect())
    }

    /// Lists the audit records after the one with this number, in order. Everybody who may see a run may read the records about it. All others need a
    /// right, and a refusal becomes an audit record itself.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn audit(
        &self,
        filter: AuditFilter,
        after: u64,
        limit: u32,
    ) -> Result<Result<Vec<AuditEntry>, Answer>, ClientError> {
        if filter.run.is_none()
            && let Some(why) = self.hindrance(Right::Audit, "none needed")
        {
            return self.refuse(self.deed("audit", None, ""), why).await.map(Err);
        }
        Ok(Ok(self.desk.store.audit(filter, after, limit).await?))
    }

    pub(crate) async fn question(&self, row: ListedReview) -> Result<ReviewView, ClientError> {
        let (blueprint, mut need_two) = (self.desk.blueprint(&row.definition).await?, Vec::new());
        for action in row.review.actions.iter().filter(|_| row.review.settled.is_none()) {
            need_two.extend(self.desk.needs_two(&row, *action).await?.then_some(*action));
        }
        Ok(self.with_offers(row, blueprint.as_deref(), &need_two))
    }

    fn with_offers(&self, row: ListedReview, blueprint: Option<&StoredDefinition>, need_two: &[Action]) -> ReviewView {
        let ListedReview { review, tenant, key, length, assignee, proposal, .. } = row;
        let decided = match (&review.settled, &review.requested) {
            (Some((what, by, at)), _) => Some(Answer::Already { by: by.clone(), at: *at, what: what.clone() }),
            (None, Some((by, at))) => {
                Some(Answer::Already { by: by.clone(), at: *at, what: "a decision that is on its way".to_owned() })
            }
            (None, None) => None,
        };
        let offer = |action: &Action| Offer {
            action: *action,
            sensitive: is_sensitive(*action),
            two_people: need_two.contains(action),
            refused: decided
                .as_ref()
                .map(Answer::to_string)
                .or_else(|| self.hindrance(Right::of(*action), "none needed")),
        };
        let proposed = proposal
            .filter(|_| review.settled.is_none() || !ReviewKind::of(review.review).is_non_blocking())
            .map(|Proposal { by, at, action, note, body }| {
                let output = self.proposed_output(&body, blueprint, review.step.as_deref());
                Proposed { action, by, at, why: note, output }
            });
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
}

impl Operator {
    fn proposed_output(&self, body: &[u8], blueprint: Option<&StoredDefinition>, step: Option<&str>) -> Option<String> {
        let Ok(Command::Decide { decision: Decision::MarkApplied { mut output }, .. }) = serde_json::from_slice(body)
        else {
            return None;
        };
        // What is no step is a signal: whoever agrees to an answer has to read it.
        let shows = step
            .zip(blueprint)
            .is_some_and(|(step, known)| known.step(step).is_none_or(|promise| promise.shows("output")));
        let shown = Shown { blueprint, payloads: self.who.payloads, most: MOST_SHOWN };
        let is_open = self.desk.client.encoding().decode(&mut output).is_ok();
        Some(shown.text(if shows && is_open { readable(&output) } else { MASK.to_owned() }))
    }
}

impl OperatorClient {
    pub(crate) async fn blueprint_of(&self, run: RunId) -> Result<Option<Arc<StoredDefinition>>, ClientError> {
        match self.store.run(run).await? {
            Some(row) => self.blueprint(&row.definition).await,
            None => Ok(None),
        }
    }
}

impl OperatorClient {
    /// Refuses those offers of a review that would not do what they say: nothing of a cancelled run is sent again, and nothing under a key that may be
    /// forgotten.
    pub(crate) async fn withdraw(
        &self,
        question: &mut ReviewView,
        status: &Status,
        run: Option<&Run>,
    ) -> Result<(), ClientError> {
        let (call, reason) = (question.call, question.reason);
        if !question.offers.iter().any(|offer| sends_forward(offer.action, call, reason)) {
            return Ok(());
        }
        let why = match (run, call) {
            _ if status.cancel_requested => Some(CANCELLED.to_owned()),
            (Some(run), Some(call)) => {
                let definition = self.definition_of(run.id).await?;
                hinders_sending(run, call, self.values(&definition).await?.as_ref(), self.now().await?)
            }
            _ => None,
        };
        for offer in question.offers.iter_mut().filter(|offer| sends_forward(offer.action, call, reason)) {
            offer.refused = offer.refused.take().or_else(|| why.clone());
        }
        Ok(())
    }
}
