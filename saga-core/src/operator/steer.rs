//! Pauses and resumes one run, and takes it back to a step. The run's worker carries these out between two attempts.
//!
//! Decides how two people take a run back: the first one's request stands in the audit records, and the same request of an approver carries it out.

use super::second_person::is_grave;
use super::{Answer, Operator, Right};
use crate::contract::Reversibility;
use crate::decide::directive::{DIRECTIVE, Directive, hinders_going_back};
use crate::decide::{Planned, preview};
use crate::engine::{ClientError, codec};
use crate::journal::{Discrepancy, Reason};
use crate::run::{CallNumber, RunId, Timestamp};
use crate::store::audit::{AuditFilter, AuditRecord, Recorded};
use crate::store::{Change, InboxKind, InboxPost, Page, QuestionFilter, Refused, limits};
use serde::Serialize;

/// What going back to a step would do.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[non_exhaustive]
pub struct WayBack {
    /// The run.
    pub run: RunId,
    /// The call that is made again first.
    pub to: CallNumber,
    /// Its step.
    pub step: String,
    /// How many calls the run has made. It goes back only if it has made no more by then.
    pub calls: u32,
    /// What happens to the effects from that call on, in its order.
    pub plan: Vec<Planned>,
    /// Whether a second person has to agree.
    pub two_people: bool,
    /// The request that waits for a second person.
    pub proposed: Option<ProposedWayBack>,
    /// Why the run cannot go back there, if it cannot.
    pub refused: Option<String>,
}

/// Somebody's request to go back, which waits for a second person.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct ProposedWayBack {
    /// Who asked.
    pub by: String,
    /// When.
    #[serde(serialize_with = "crate::run::as_text")]
    pub at: Timestamp,
    /// Why.
    pub why: String,
}

const PROPOSE: &str = "propose_going_back";
const WITHDRAW: &str = "withdraw_going_back";

/// So many of the newest proposals are looked at for a list.
const NEWEST: u32 = 100;

impl WayBack {
    /// What the audit records say of it. Two requests with the same words mean the same.
    fn detail(&self) -> String {
        format!("to call {} ({}), of {} calls", self.to, self.step, self.calls)
    }
}

impl Operator {
    /// Pauses a run: attempts that are under way end, and no other begins until somebody resumes it. A cancel or the saga's deadline ends the pause.
    ///
    /// # Errors
    /// When the store does not answer; then nothing was done.
    pub async fn pause_run(&self, run: RunId, why: &str) -> Result<Answer, ClientError> {
        let pause = Directive::Pause { by: self.id(), why: why.to_owned() };
        self.switch(run, self.deed("pause_run", Some(run), why), why, pause).await
    }

    /// Resumes a run that is paused.
    ///
    /// # Errors
    /// When the store does not answer; then nothing was done.
    pub async fn resume_run(&self, run: RunId, why: &str) -> Result<Answer, ClientError> {
        self.switch(run, self.deed("resume_run", Some(run), why), "none needed", Directive::Resume { by: self.id() })
            .await
    }

    /// Whether a run is paused, or will be when its worker has read its inbox.
    ///
    /// # Errors
    /// When there is no such run, its journal cannot be read, or the store does not answer.
    pub async fn is_paused(&self, run: RunId) -> Result<bool, ClientError> {
        // In this order: what a worker takes up in between is then seen twice, and not missed.
        let inbox = self.desk.store.inbox(run, 0, limits::LONGEST_BATCH).await?;
        let folded = self.desk.client.inspect(run).await?;
        let last = inbox.iter().rev().find_map(|stored| {
            match codec::item(stored, &self.desk.client.seal).ok()?.directive()? {
                Directive::Pause { .. } => Some(true),
                Directive::Resume { .. } => Some(false),
                _ => None,
            }
        });
        Ok(folded.ended().is_none() && last.unwrap_or(folded.paused().is_some()))
    }

    /// Returns why a paused run may not be resumed yet: a review is open about an effect that the other side does not have.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn hinders_resuming(&self, run: RunId) -> Result<Option<String>, ClientError> {
        let open = QuestionFilter { run: Some(run), reason: Some(Reason::Discrepancy), ..QuestionFilter::default() };
        let rows = self.desk.store.questions(open, Page::first(limits::LONGEST_BATCH)).await?;
        let missing = rows.iter().find(|row| row.review.last.code.as_deref() == Some(Discrepancy::OnlyHere.name()));
        Ok(missing.map(|row| {
            let review = row.review.review;
            format!("the other side does not have one of its effects: settle review {review} first, or cancel the run")
        }))
    }

    async fn switch(
        &self,
        run: RunId,
        deed: AuditRecord,
        why: &str,
        directive: Directive,
    ) -> Result<Answer, ClientError> {
        let pauses = matches!(directive, Directive::Pause { .. });
        let refused = match (self.hindrance(Right::Act, why), self.desk.store.run(run).await?) {
            (Some(why), _) => Some(why),
            (None, None) => Some(Refused::NoSuchRun(run).to_string()),
            (None, Some(row)) if row.state.is_terminal() => {
                Some(Refused::AlreadyEnded { run, state: row.state }.to_string())
            }
            (None, Some(_)) if self.is_paused(run).await? == pauses => {
                Some(format!("the run is {}", if pauses { "paused already" } else { "not paused" }))
            }
            (None, Some(_)) if pauses => None,
            (None, Some(_)) => self.hinders_resuming(run).await?,
        };
        match refused {
            Some(why) => self.refuse(deed, why).await,
            None => self.direct(run, &directive, None, deed).await,
        }
    }

    /// Puts a directive into the inbox of a run.
    pub(super) async fn direct(
        &self,
        run: RunId,
        directive: &Directive,
        once: Option<String>,
        deed: AuditRecord,
    ) -> Result<Answer, ClientError> {
        let kind = InboxKind::Signal { name: DIRECTIVE.to_owned() };
        let post = InboxPost { once, ..self.post(run, kind, &mut directive.command()?, &deed.why, None)? };
        self.act(Change::Post(post), deed).await
    }

    /// Returns the calls of steps that still count, each with its name: those to which somebody may want to go back.
    ///
    /// # Errors
    /// When there is no such run, its journal cannot be read, or the store does not answer.
    pub async fn steps_to_go_back_to(&self, run: RunId) -> Result<Vec<(CallNumber, String)>, ClientError> {
        let folded = self.desk.client.inspect(run).await?;
        Ok(folded
            .steps()
            .filter(|(call, _)| !folded.has_lost(*call))
            .map(|(call, step)| (call, step.step.clone()))
            .collect())
    }

    /// Returns what going back to a call would do, and changes nothing.
    ///
    /// # Errors
    /// When there is no such run, its journal cannot be read, or the store does not answer.
    pub async fn way_back(&self, run: RunId, to: CallNumber) -> Result<WayBack, ClientError> {
        let (folded, blueprint) = (self.desk.client.inspect(run).await?, self.desk.blueprint_of(run).await?);
        let class = |step: &str| blueprint.as_ref()?.step(step).map(|promise| promise.reversibility);
        let mut plan = preview(&folded, class);
        plan.retain(|planned| planned.call >= to);
        let affected: Vec<CallNumber> = plan.iter().map(|planned| planned.call).collect();
        let values = self.desk.values_of(run).await?;
        let is_cancelled = self.desk.store.run(run).await?.is_some_and(|row| row.cancel_requested);
        let has_undo = |step: &str| matches!(class(step), Some(Reversibility::Compensable { .. }));
        let refused = hinders_going_back(&folded, to, has_undo)
            .or(is_cancelled.then_some("a cancel was accepted"))
            .or(blueprint.is_none().then_some("no worker has registered the definition of its saga"));
        let mut way = WayBack {
            run,
            to,
            step: folded.step(to).map(|step| step.step.clone()).unwrap_or_default(),
            calls: u32::try_from(folded.calls.len()).unwrap_or(u32::MAX),
            plan,
            two_people: blueprint.is_some_and(|known| is_grave(&folded, &affected, &known, &values)),
            proposed: None,
            refused: refused.map(|why| format!("the run cannot go back there: {why}")),
        };
        let proposal =
            self.proposals(Some(run)).await?.into_iter().find(|recorded| recorded.deed.detail == way.detail());
        way.proposed = proposal
            .filter(|_| way.two_people && way.refused.is_none())
            .map(|Recorded { at, deed, .. }| ProposedWayBack { by: deed.actor.id, at, why: deed.why });
        Ok(way)
    }

    /// Takes a run back: it undoes its effects from the last one to [`WayBack::to`], and then makes these calls again, under new keys.
    ///
    /// Where [`WayBack::two_people`] says so, the answer to the first person is [`Answer::Proposed`], and the same request of an approver carries it out.
    ///
    /// # Errors
    /// When the run cannot be read, or the store does not answer; then nothing was done.
    pub async fn go_back(&self, seen: &WayBack, why: &str) -> Result<Answer, ClientError> {
        let (run, deed) =
            (seen.run, AuditRecord { detail: seen.detail(), ..self.deed("go_back", Some(seen.run), why) });
        let way = self.way_back(run, seen.to).await?;
        let moved = || {
            (way.calls != seen.calls)
                .then(|| "the run has moved on since the preview: look again, or pause it first".to_owned())
        };
        if let Some(why) = self.hindrance(Right::Decide, why).or_else(|| way.refused.clone()).or_else(moved) {
            return self.refuse(deed, why).await;
        }
        let (by, why) = match way.proposed {
            None if way.two_people => {
                return Ok(
                    match self.act(Change::Record, AuditRecord { action: PROPOSE.to_owned(), ..deed }).await? {
                        Answer::Done { at } => Answer::Proposed { at },
                        other => other,
                    },
                );
            }
            None => (self.id(), why.to_owned()),
            Some(first) => {
                let is_own = first.by.trim().eq_ignore_ascii_case(self.id().trim());
                if let Some(why) = is_own
                    .then(|| "you proposed it: a second person has to agree".to_owned())
                    .or_else(|| self.may_not(Right::Approve))
                {
                    return self.refuse(deed, why).await;
                }
                (format!("{} and {}", first.by, self.id()), first.why)
            }
        };
        self.direct(run, &Directive::GoBack { to: way.to, calls: way.calls, by, why }, None, deed).await
    }

    /// Withdraws one's own proposal to go back, or, as an approver, turns down that of another.
    ///
    /// # Errors
    /// When the run cannot be read, or the store does not answer; then nothing was done.
    pub async fn withdraw_way_back(&self, run: RunId, to: CallNumber, why: &str) -> Result<Answer, ClientError> {
        let way = self.way_back(run, to).await?;
        let deed = AuditRecord { detail: way.detail(), ..self.deed(WITHDRAW, Some(run), why) };
        match self.withdrawal_refused(&way) {
            Some(why) => self.refuse(deed, why).await,
            None => self.act(Change::Record, deed).await,
        }
    }

    /// Returns why [`Operator::withdraw_way_back`] would refuse, if it would.
    pub fn withdrawal_refused(&self, way: &WayBack) -> Option<String> {
        match &way.proposed {
            Some(first) => self.may_not(if first.by == self.id() { Right::Arrange } else { Right::Approve }),
            None => self.may_not(Right::Arrange).or(Some("nobody proposes to go back there".to_owned())),
        }
    }

    /// Lists the ways back that somebody else has proposed, and that still wait for a second person; of the last 100 proposals.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn ways_back_awaiting_agreement(&self) -> Result<Vec<WayBack>, ClientError> {
        let mut ways: Vec<WayBack> = Vec::new();
        for Recorded { deed, .. } in self.proposals(None).await? {
            let to = deed.detail.split(' ').nth(2).and_then(|call| call.parse().ok()).map(CallNumber);
            let Some((run, to)) = deed.run.zip(to).filter(|_| deed.actor.id != self.id()) else { continue };
            if self.desk.store.run(run).await?.is_some_and(|row| !row.state.is_terminal()) {
                ways.extend(
                    self.way_back(run, to)
                        .await
                        .ok()
                        .filter(|way| way.proposed.is_some() && way.detail() == deed.detail),
                );
            }
        }
        Ok(ways)
    }

    /// The newest proposals that nobody has withdrawn since.
    async fn proposals(&self, run: Option<RunId>) -> Result<Vec<Recorded>, ClientError> {
        let newest = |action: &str| {
            let filter =
                AuditFilter { run, action: Some(action.to_owned()), newest_first: true, ..AuditFilter::default() };
            self.desk.store.audit(filter, 0, NEWEST)
        };
        let (mut proposals, withdrawals) = (newest(PROPOSE).await?, newest(WITHDRAW).await?);
        for later in withdrawals.iter().filter(|later| later.recorded.refused.is_none()) {
            let AuditRecord { run, detail, .. } = &later.recorded.deed;
            let is_meant = |deed: &AuditRecord| deed.run == *run && deed.detail == *detail;
            proposals.retain(|entry| entry.recorded.number > later.recorded.number || !is_meant(&entry.recorded.deed));
        }
        Ok(proposals.into_iter().map(|entry| entry.recorded).collect())
    }
}
