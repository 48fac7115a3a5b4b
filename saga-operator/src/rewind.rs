//! Previews and requests a rewind of a run to a step. The run's worker carries it out between two attempts.
//!
//! If two people are needed, the first request is kept in the audit records, and the same request of an approver
//! carries it out.

use super::family::{Descendants, Member};
use super::second_person::{may_need_approval, needs_two_for};
use super::{Answer, Operator, Right};
use saga_engine::ClientError;
use saga_model::decide::directive::Directive;
use saga_model::decide::rewind::{self, UndoRules};
use saga_model::decide::{Plan, Planned};
use saga_model::journal::Amount;
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::Change;
use saga_store::audit::{AuditFilter, AuditRecord, Recorded};
use serde::Serialize;

/// What going back to a step would do.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[non_exhaustive]
pub struct RewindPreview {
    /// The run.
    pub run: RunId,
    /// The call that is made again first.
    pub to: CallNumber,
    /// Its step.
    pub step: String,
    /// How many calls the run has made. It goes back only if it has made no more by then.
    pub calls: u32,
    /// What happens to the effects from that call on, in its order. An effect that stays in a child, and that the new
    /// child will repeat, is listed under the call of that child; of a running child, also one that it may still make.
    pub plan: Vec<Planned>,
    /// The value of the effects that are undone in the run and its descendants: one sum for each currency.
    pub amounts: Vec<Amount>,
    /// Whether a second person has to agree.
    pub two_people: bool,
    /// The request that waits for a second person.
    pub proposed: Option<RewindProposal>,
    /// Why the run cannot go back there, if it cannot.
    pub refused: Option<String>,
}

/// Somebody's request to go back, which waits for a second person.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct RewindProposal {
    /// Who asked.
    pub by: String,
    /// When.
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub at: Timestamp,
    /// Why.
    pub why: String,
}

const PROPOSE: &str = "propose_going_back";
const WITHDRAW: &str = "withdraw_going_back";

/// So many of the newest proposals are looked at for a list.
const NEWEST: u32 = 100;

impl RewindPreview {
    /// What the audit records say of it. Two requests with the same words mean the same.
    fn detail(&self) -> String {
        format!("to call {} ({}), of {} calls", self.to, self.step, self.calls)
    }
}

/// The reason why a family cannot be rewound to this call of its topmost run, if there is one.
fn refusal(top: &Member, to: CallNumber, descendants: &Descendants) -> Option<String> {
    let rules = |member: &Member| Some(UndoRules::described(member.blueprint.as_deref()?, &member.values));
    let unknown = |member: &Member| format!("no worker has registered the definition of `{}`", member.run.saga);
    let Some(own) = rules(top) else {
        return Some("no worker has registered the definition of its saga".to_owned());
    };
    rewind::refusal(&top.run, to, &own).or_else(|| {
        descendants.members.iter().find_map(|(_, child)| {
            rules(child).map_or_else(|| Some(unknown(child)), |rules| rewind::refusal_for_child(&child.run, &rules))
        })
    })
}

/// Adds up what the plan of a run, and the plans of these descendants, undo.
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
    pub async fn way_back(&self, run: RunId, to: CallNumber) -> Result<RewindPreview, ClientError> {
        let member = self.desk.member(run).await?;
        let folded = &member.run;
        let descendants = self.desk.descendants(folded, |call| call >= to).await?;
        let mut plan = member.plan();
        plan.retain(|planned| planned.call >= to);
        let affected: Vec<CallNumber> = plan.iter().map(|planned| planned.call).collect();
        let amounts = undone_amounts(&member, &plan, &descendants);
        plan.extend(member.already_kept().filter(|planned| planned.call >= to));
        descendants.add_what_stays(&mut plan);
        let is_cancelled = self.desk.store.run(run).await?.is_some_and(|row| row.cancel_requested);
        let refused =
            refusal(&member, to, &descendants).or_else(|| is_cancelled.then(|| "a cancel was accepted".into()));
        // A child that is still running may reach its step before it is recalled.
        let may_grow = folded
            .open_steps()
            .any(|(call, step)| call >= to && step.child.is_some() && may_need_approval(&member, call));
        let mut way = RewindPreview {
            run,
            to,
            step: folded.step(to).map(|step| step.step.clone()).unwrap_or_default(),
            calls: u32::try_from(folded.calls.len()).unwrap_or(u32::MAX),
            plan,
            amounts,
            two_people: may_grow || needs_two_for(&member, &affected, &descendants),
            proposed: None,
            refused: refused.map(|why| format!("the run cannot go back there: {why}")),
        };
        let proposal =
            self.proposals(Some(run)).await?.into_iter().find(|recorded| recorded.deed.detail == way.detail());
        way.proposed = proposal
            .filter(|_| way.two_people && way.refused.is_none())
            .map(|Recorded { at, deed, .. }| RewindProposal { by: deed.actor.id, at, why: deed.why });
        Ok(way)
    }

    /// Takes a run back: it undoes its effects from the last one to [`RewindPreview::to`], and then makes these calls again, under new keys.
    ///
    /// Where [`RewindPreview::two_people`] says so, the answer to the first person is [`Answer::Proposed`], and the same request of an approver carries it out.
    ///
    /// # Errors
    /// When the run cannot be read, or the store does not answer; then nothing was done.
    pub async fn go_back(&self, seen: &RewindPreview, why: &str) -> Result<Answer, ClientError> {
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
        self.direct(run, &Directive::Rewind { to: way.to, calls: way.calls, by, why }, deed).await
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
    pub fn withdrawal_refused(&self, way: &RewindPreview) -> Option<String> {
        match &way.proposed {
            Some(first) => self.may_not(if first.by == self.id() { Right::Arrange } else { Right::Approve }),
            None => self.may_not(Right::Arrange).or(Some("nobody proposes to go back there".to_owned())),
        }
    }

    /// Lists the ways back that somebody else has proposed, and that still wait for a second person; of the last 100 proposals.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn ways_back_awaiting_agreement(&self) -> Result<Vec<RewindPreview>, ClientError> {
        let mut ways: Vec<RewindPreview> = Vec::new();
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
