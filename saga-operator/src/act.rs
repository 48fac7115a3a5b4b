//! The actions of operators. Each function writes exactly one audit record, whether the action succeeds or not.

use super::answer::{Answer, CarriedOut};
use super::family::Member;
use super::offers::{CANCELLED, hinders_sending, sends_forward};
use super::role::{Right, is_sensitive};
use super::{Operator, OperatorClient};
use saga_engine::{ClientError, client::quarantine, storage::codec};
use saga_model::decide::{Command, State};
use saga_model::journal::{Action, Decision, Entry, QUARANTINE_REVIEW, ReviewKind, Run, Settlement};
use saga_model::run::{RunId, Timestamp};
use saga_store::audit::AuditRecord;
use saga_store::{
    Change, Changed, InboxKind, InboxPost, ListedReview, Proposal, Refused, ReviewChange, ReviewFilter, limits,
};
use std::time::Duration;
use uuid::Uuid;

/// How often a decision about a quarantined run is computed again because the run moved meanwhile.
const TRIES: u32 = 5;

/// Why a value is not taken from somebody who has no codec.
pub(crate) const NO_CODEC: &str = "the payloads of this run are encoded, and the codec is not set here: a value would lie in the store for everybody to read";

/// What the store says of a change, for the person who asked for it.
pub(crate) fn answered(changed: Result<Changed, Refused>) -> Answer {
    match changed {
        Ok(Changed::Done { at }) => Answer::Done { at },
        Ok(Changed::Purged(runs)) => Answer::Refused { why: format!("{} runs were removed", runs.len()) },
        Err(Refused::AlreadyRequested { by, at, .. }) => Answer::Already { by, at, what: "a decision".to_owned() },
        Err(refused) => Answer::Refused { why: refused.to_string() },
    }
}

/// What is decided about a review, and by whom.
pub(crate) struct Decided<'a> {
    pub(crate) decision: Decision,
    pub(crate) why: &'a str,
    /// The length of the journal that was seen.
    pub(crate) seen: Option<u64>,
    pub(crate) batch: Option<Uuid>,
}

/// The refusal of an action on an earlier turn of an endless saga.
pub(crate) fn ended_turn(refused: &Refused, current: RunId) -> String {
    format!("{refused}, and its saga goes on as run {current}")
}

impl Operator {
    /// Cancels a run: it stops, and undoes its effects. `why` must not be empty.
    ///
    /// # Errors
    /// When the store does not answer; then nothing was done.
    pub async fn cancel(&self, run: RunId, why: &str) -> Result<Answer, ClientError> {
        self.cancel_in(run, why, None).await
    }

    pub(crate) async fn cancel_in(&self, run: RunId, why: &str, batch: Option<Uuid>) -> Result<Answer, ClientError> {
        let deed = AuditRecord { batch, ..self.deed("cancel", Some(run), why) };
        if let Some(why) = self.hindrance(Right::Act, why) {
            return self.refuse(deed, why).await;
        }
        let row = self.desk.store.run(run).await?;
        if let Some(row) = &row {
            if row.state == State::Completed
                && let Some(current) = self.desk.current_turn(run).await?
            {
                let ended = Refused::AlreadyEnded { run, state: row.state };
                return self.refuse(deed, ended_turn(&ended, current)).await;
            }
            if let Some(post) = self.desk.client.cancel_for_paused_unwind(row, &self.id(), why).await? {
                return self.act(Change::Post(post), deed).await;
            }
            if row.cancel_requested && !row.state.is_terminal() {
                let (by, at) = self.desk.first_to("cancel", run).await?.unwrap_or(("somebody".to_owned(), row.updated));
                self.refuse(deed, format!("{by} cancelled it at {at}")).await?;
                return Ok(Answer::Already { by, at, what: "cancel".to_owned() });
            }
            // A head in review does not say what was under way before it; the journal does.
            let is_unwinding = row.state == State::Review
                && self.desk.client.inspect(run).await.is_ok_and(|folded| folded.cause.is_some());
            if is_unwinding {
                return self.refuse(deed, Refused::AlreadyUnwinding(run).to_string()).await;
            }
        }
        let mut command = Command::Cancel { by: self.id(), reason: why.to_owned() };
        let post = self.post(run, InboxKind::Cancel, &mut command, why, batch)?;
        self.act(Change::Post(post), deed).await
    }

    /// Decides a review. `Question::offers` has the possible decisions. `why` is the reason, or the evidence if you mark an
    /// effect; it must not be empty if the decision cannot be taken back. `seen` is the `Question::length` that the
    /// decision is based on: if the run has moved since then, the decision is refused.
    ///
    /// # Errors
    /// When the store does not answer; then nothing was done.
    pub async fn decide(
        &self,
        run: RunId,
        review: u32,
        decision: Decision,
        why: &str,
        seen: Option<u64>,
    ) -> Result<Answer, ClientError> {
        self.decide_in(run, review, Decided { decision, why, seen, batch: None }).await
    }

    pub(crate) async fn decide_in(&self, run: RunId, review: u32, decided: Decided<'_>) -> Result<Answer, ClientError> {
        let Decided { decision, why, seen, batch } = decided;
        let action = decision.action();
        let deed = AuditRecord { batch, seen, review: Some(review), ..self.deed(name(review, action), Some(run), why) };
        let deed = AuditRecord { detail: words(review, &decision), ..deed };
        let needs_why = if is_sensitive(action) { why } else { "none needed" };
        if let Some(why) = self.hindrance(Right::of(action), needs_why) {
            return self.refuse(deed, why).await;
        }
        let Some(question) = self.desk.question(run, review).await? else {
            return self.refuse(deed, Refused::ReviewNotOpen { run, review }.to_string()).await;
        };
        if let Some(already) = already(&question) {
            self.refuse(deed, already.to_string()).await?;
            return Ok(already);
        }
        if !question.review.actions.contains(&action) {
            return self.refuse(deed, Refused::NotOffered { run, review, action }.to_string()).await;
        }
        if let Some(why) = self.desk.stands_against(&question, &decision).await? {
            return self.refuse(deed, why).await;
        }
        let mut deed = deed;
        if action == Action::Abandon {
            deed.detail.push_str(&self.desk.left(run).await?);
        }
        if self.desk.needs_two(&question, action).await? {
            if let Some(own) = question.proposal.as_ref().filter(|proposal| proposal.by == self.id()) {
                let why =
                    format!("you have proposed {} already: withdraw that first, to propose something else", own.action);
                return self.refuse(deed, why).await;
            }
            let mut command = Command::Decide { review, decision, by: self.id(), note: why.to_owned() };
            let body = codec::encode_command(&mut command, self.desk.client.encoding())?;
            let proposal = Proposal { by: self.id(), at: Timestamp(0), action, note: why.to_owned(), body };
            let change = Change::Propose { run, review, proposal };
            return Ok(match self.act(change, AuditRecord { action: "propose".to_owned(), ..deed }).await? {
                Answer::Done { at } => Answer::Proposed { at },
                other => other,
            });
        }
        if let Some(proposal) = &question.proposal {
            deed.detail.push_str(&format!("; what {} proposed ({}) is given up", proposal.by, proposal.action));
        }
        let passed_on = match &decision {
            Decision::Escalate { owner } if question.assignee.is_some() => {
                Some(format!("to nobody: it went to {owner}"))
            }
            _ => None,
        };
        let answer = self.hand_in(run, review, decision, &self.id(), why, deed.clone()).await?;
        if let Some(detail) = passed_on.filter(|_| answer.is_accepted()) {
            // Whoever had it is not of the new owner's team. If it ended meanwhile, nobody has it anyway.
            let deed = AuditRecord { action: "assign".to_owned(), detail, seen: None, batch: None, ..deed };
            self.act(Change::Assign { run, review, to: None }, deed).await?;
        }
        Ok(answer)
    }

    /// Approves the decision that another person proposed, and has it carried out. `proposed` is the [`Proposed::at`](super::Proposed::at) of the
    /// proposal that you saw: if there is a newer one, the approval is refused.
    ///
    /// # Errors
    /// When the store does not answer; then nothing was done.
    pub async fn approve(
        &self,
        run: RunId,
        review: u32,
        proposed: Timestamp,
        why: &str,
        seen: Option<u64>,
    ) -> Result<Answer, ClientError> {
        let deed = AuditRecord { seen, review: Some(review), ..self.deed("approve", Some(run), why) };
        if let Some(why) = self.hindrance(Right::Approve, "none needed") {
            return self.refuse(deed, why).await;
        }
        let question = self.desk.question(run, review).await?;
        if let Some(already) = question.as_ref().and_then(already) {
            self.refuse(deed, already.to_string()).await?;
            return Ok(already);
        }
        let proposal = question.as_ref().and_then(|question| question.proposal.clone());
        let (Some(question), Some(Proposal { by, at, body, note, .. })) = (question, proposal) else {
            return self.refuse(deed, Refused::NothingProposed { run, review }.to_string()).await;
        };
        if at != proposed {
            let why = format!("{by} has proposed something else since you looked: look at it first");
            return self.refuse(deed, why).await;
        }
        if by.trim().eq_ignore_ascii_case(self.id().trim()) {
            return self.refuse(deed, "you proposed it: a second person has to agree".to_owned()).await;
        }
        let Ok(Command::Decide { decision, .. }) = serde_json::from_slice(&body) else {
            return self
                .refuse(deed, "what was proposed cannot be read: withdraw it and propose it again".to_owned())
                .await;
        };
        if matches!(decision, Decision::MarkApplied { .. }) && !self.who.payloads {
            let why = "you may not read values, and so not agree to a result: somebody who may read them has to";
            return self.refuse(deed, why.to_owned()).await;
        }
        // An earlier version of this library may have taken the proposal.
        if let Some(why) = self.desk.output_refused(&question, &decision).await? {
            return self.refuse(deed, format!("{why}: withdraw what {by} proposed, and propose it again")).await;
        }
        let deed =
            AuditRecord { detail: format!("{}, proposed by {by} at {at}: {note}", words(review, &decision)), ..deed };
        let both = format!("{by} and {}", self.id());
        self.hand_in(run, review, decision, &both, &note, deed).await
    }

    /// Withdraws a proposed decision that waits for a second person: your own, or, as an approver, anybody's.
    ///
    /// # Errors
    /// When the store does not answer; then nothing was done.
    pub async fn withdraw(&self, run: RunId, review: u32, why: &str) -> Result<Answer, ClientError> {
        let deed = AuditRecord { review: Some(review), ..self.deed("withdraw", Some(run), why) };
        let question = self.desk.question(run, review).await?;
        let proposal = question.and_then(|question| question.proposal);
        let own = proposal.as_ref().is_some_and(|proposal| proposal.by == self.id());
        let detail = proposal.map_or_else(String::new, |Proposal { by, action, .. }| {
            format!("what {by} proposed: {}", name(review, action).replace('_', " "))
        });
        let deed = AuditRecord { detail, ..deed };
        let right = if own { Right::Arrange } else { Right::Approve };
        if let Some(why) = self.hindrance(right, "none needed") {
            return self.refuse(deed, why).await;
        }
        self.act(Change::Withdraw { run, review }, deed).await
    }

    /// Assigns an open review, or to nobody. Its owner stays the same.
    ///
    /// # Errors
    /// When the store does not answer; then nothing was done.
    pub async fn assign(&self, run: RunId, review: u32, to: Option<&str>) -> Result<Answer, ClientError> {
        let deed = AuditRecord { review: Some(review), ..self.deed("assign", Some(run), "") };
        let deed = AuditRecord { detail: to.map_or_else(|| "to nobody".to_owned(), |to| format!("to {to}")), ..deed };
        if let Some(why) = self.hindrance(Right::Arrange, "none needed") {
            return self.refuse(deed, why).await;
        }
        if let Some(Err(refused)) = to.map(|to| limits::name("who looks after it", to)) {
            return self.refuse(deed, refused.to_string()).await;
        }
        self.act(Change::Assign { run, review, to: to.map(str::to_owned) }, deed).await
    }

    /// Adds a note to a run, or to one of its reviews. Notes are kept for good.
    ///
    /// # Errors
    /// When the store does not answer; then nothing was done.
    pub async fn note(&self, run: RunId, review: Option<u32>, text: &str) -> Result<Answer, ClientError> {
        let deed = AuditRecord { review, ..self.deed("note", Some(run), text) };
        if let Some(why) = self.hindrance(Right::Arrange, text) {
            return self.refuse(deed, why).await;
        }
        if self.desk.store.run(run).await?.is_none() {
            return self.refuse(deed, Refused::NoSuchRun(run).to_string()).await;
        }
        self.act(Change::Record, deed).await
    }

    /// Pauses one version of a saga: workers take up none of its runs until somebody resumes it. Runs that a worker has already go on until they
    /// wait for something.
    ///
    /// # Errors
    /// When the store does not answer; then nothing was done.
    pub async fn pause(&self, saga: &str, version: u32, why: &str) -> Result<Answer, ClientError> {
        let deed = self.about(saga, version, "pause", why);
        if let Some(why) = self.hindrance(Right::Pause, why) {
            return self.refuse(deed, why).await;
        }
        let there = self.desk.store.paused().await?;
        if let Some(there) = there.into_iter().find(|there| there.saga == saga && there.version == version) {
            let already = Answer::Already { by: there.by, at: there.at, what: "pause".to_owned() };
            self.refuse(deed, already.to_string()).await?;
            return Ok(already);
        }
        let known = self.desk.store.machines().await?;
        if !known.iter().any(|known| known.definition.saga == saga && known.definition.version == version) {
            return self.refuse(deed, format!("no worker ever had {saga} v{version}")).await;
        }
        self.act(Change::Pause { saga: saga.to_owned(), version }, deed).await
    }

    /// Resumes one version of a saga: workers take up its runs again.
    ///
    /// # Errors
    /// When the store does not answer; then nothing was done.
    pub async fn resume(&self, saga: &str, version: u32, why: &str) -> Result<Answer, ClientError> {
        let deed = self.about(saga, version, "resume", why);
        if let Some(why) = self.hindrance(Right::Pause, "none needed") {
            return self.refuse(deed, why).await;
        }
        let there = self.desk.store.paused().await?;
        if !there.iter().any(|there| there.saga == saga && there.version == version) {
            return self.refuse(deed, format!("{saga} v{version} is not paused")).await;
        }
        self.act(Change::Resume { saga: saga.to_owned(), version }, deed).await
    }

    /// Removes runs that ended longer than `ended_for` ago and that nothing needs any more, with their journals and keys. Removes the oldest first, at
    /// most 1000 in one call, and returns which. The audit records about them stay.
    ///
    /// # Errors
    /// When the store does not answer; then nothing was done.
    pub async fn purge(&self, ended_for: Duration, why: &str) -> Result<Result<Vec<RunId>, Answer>, ClientError> {
        let deed = AuditRecord { detail: format!("ended for {ended_for:?}"), ..self.deed("purge", None, why) };
        if let Some(why) = self.hindrance(Right::Purge, why) {
            return self.refuse(deed, why).await.map(Err);
        }
        let change = Change::Purge { ended_for, limit: limits::LONGEST_BATCH };
        Ok(match self.desk.store.act(change, deed).await? {
            Ok(Changed::Purged(runs)) => Ok(runs),
            Ok(Changed::Done { at }) => Err(Answer::Done { at }),
            Err(refused) => Err(Answer::Refused { why: refused.to_string() }),
        })
    }

    /// Returns what became of a decision that was accepted when the journal had the length `seen`.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn carried_out(&self, run: RunId, review: u32, seen: u64) -> Result<CarriedOut, ClientError> {
        for stored in self.desk.store.journal(run, seen, limits::LONGEST_BATCH).await? {
            match codec::decode(&stored, self.desk.client.encoding()) {
                Ok(Entry::ReviewSettled { review: settled, decision, .. }) if settled == review => {
                    return Ok(CarriedOut::Yes { action: decision.action() });
                }
                Ok(Entry::DecisionRefused { review: refused, why, .. }) if refused == review => {
                    return Ok(CarriedOut::No { why });
                }
                _ => {}
            }
        }
        let settled = self.desk.question(run, review).await?.and_then(|question| question.review.settled);
        let action = match settled.as_ref().map(|(decision, ..)| decision.as_str()) {
            Some(name) if name == Settlement::Corrected.name() => Some(Action::MarkUndone),
            // The store has escalated it at once.
            None if ReviewKind::of(review).is_discrepancy() => Some(Action::Escalate),
            decision => decision.and_then(Action::named),
        };
        Ok(action.map_or(CarriedOut::NotYet, |action| CarriedOut::Yes { action }))
    }

    /// Hands a decision in: to the run's inbox, or, for a quarantined run, to the store.
    async fn hand_in(
        &self,
        run: RunId,
        review: u32,
        decision: Decision,
        by: &str,
        why: &str,
        deed: AuditRecord,
    ) -> Result<Answer, ClientError> {
        if ReviewKind::of(review).is_discrepancy() {
            let change = match decision {
                Decision::Escalate { owner } => ReviewChange::Escalate { review, owner },
                _ => ReviewChange::Settle {
                    review,
                    decision: Settlement::Corrected.name().to_owned(),
                    by: by.to_owned(),
                },
            };
            if let ReviewChange::Escalate { owner, .. } = &change
                && let Err(refused) = limits::name("the new owner", owner)
            {
                return self.refuse(deed, refused.to_string()).await;
            }
            return self.told(self.desk.store.change_review(run, change, deed).await?, run, review).await;
        }
        // What other branches do meanwhile changes nothing about what a wait asks.
        let deed = AuditRecord { seen: deed.seen.filter(|_| !ReviewKind::of(review).is_non_blocking()), ..deed };
        let mut tries = 1;
        loop {
            let kind = if review == QUARANTINE_REVIEW {
                match quarantine::prepare(&self.desk.client, run, &decision, by, why).await {
                    Ok((_, decision)) => InboxKind::Aside(decision),
                    Err(ClientError::Refused(refused)) => return self.refuse(deed, refused.to_string()).await,
                    Err(error) => return Err(error),
                }
            } else {
                InboxKind::Decision { review }
            };
            let mut command =
                Command::Decide { review, decision: decision.clone(), by: by.to_owned(), note: why.to_owned() };
            let post = self.post(run, kind, &mut command, why, deed.batch)?;
            match self.desk.store.act(Change::Post(post), deed.clone()).await? {
                // Something arrived for a quarantined run while its end was computed.
                Err(Refused::InboxMoved { .. }) if tries < TRIES => tries += 1,
                changed => return self.told(changed, run, review).await,
            }
        }
    }

    pub(crate) fn post(
        &self,
        run: RunId,
        kind: InboxKind,
        command: &mut Command,
        why: &str,
        batch: Option<Uuid>,
    ) -> Result<InboxPost, ClientError> {
        let body = codec::encode_command(command, self.desk.client.encoding())?;
        // Worked off twice, an item of a batch is in the inbox once.
        let once = batch.map(|batch| format!("batch {batch}"));
        Ok(InboxPost { run, kind, body, by: self.id(), note: why.to_owned(), once })
    }

    /// What the store made of a decision. Who was first is named.
    async fn told(&self, changed: Result<Changed, Refused>, run: RunId, review: u32) -> Result<Answer, ClientError> {
        let refused = match changed {
            Ok(Changed::Done { at }) => return Ok(Answer::Done { at }),
            Ok(Changed::Purged(_)) => return Ok(Answer::Refused { why: "the store did something else".to_owned() }),
            Err(refused) => refused,
        };
        if let Some(already) = self.desk.question(run, review).await?.as_ref().and_then(already) {
            return Ok(already);
        }
        let why = match refused {
            Refused::WrongLength { .. } => {
                let now = self.desk.store.run(run).await?;
                let now = now
                    .map_or_else(|| "gone".to_owned(), |row| format!("{}: {}", row.state, row.why.unwrap_or_default()));
                format!("the run has moved on since you looked; it is now {now}")
            }
            other => other.to_string(),
        };
        Ok(Answer::Refused { why })
    }

    pub(crate) async fn act(&self, change: Change, deed: AuditRecord) -> Result<Answer, ClientError> {
        Ok(answered(self.desk.store.act(change, deed).await?))
    }

    /// Writes down that it was refused, and why.
    pub(crate) async fn refuse(&self, deed: AuditRecord, why: String) -> Result<Answer, ClientError> {
        if let Err(refused) = self.desk.store.act(Change::Refuse(why.clone()), deed).await? {
            return Ok(Answer::Refused { why: refused.to_string() });
        }
        Ok(Answer::Refused { why })
    }

    /// Returns the reason why this person may not do something, or `None` if they may. Show it beside an action that you do not offer.
    pub fn may_not(&self, right: Right) -> Option<String> {
        self.hindrance(right, "none needed")
    }

    /// Why somebody may not do something, if they may not.
    pub(crate) fn hindrance(&self, right: Right, why: &str) -> Option<String> {
        if !self.who.role.has(right) {
            let (role, least) = (self.who.role, right.least());
            return Some(format!("as {role} you may not {}: that takes the role {least}", right.description()));
        }
        why.trim().is_empty().then(|| "say why: the reason is empty".to_owned())
    }

    pub(crate) fn deed(&self, action: &str, run: Option<RunId>, why: &str) -> AuditRecord {
        AuditRecord {
            actor: self.who.actor.clone(),
            role: self.who.role.name().to_owned(),
            origin: self.who.origin.clone(),
            action: action.to_owned(),
            run,
            review: None,
            saga: None,
            seen: None,
            why: why.to_owned(),
            detail: String::new(),
            batch: None,
        }
    }

    fn about(&self, saga: &str, version: u32, action: &str, why: &str) -> AuditRecord {
        AuditRecord { saga: Some(saga.to_owned()), detail: format!("v{version}"), ..self.deed(action, None, why) }
    }

    pub(crate) fn id(&self) -> String {
        self.who.actor.id.clone()
    }
}

impl OperatorClient {
    pub(crate) async fn question(&self, run: RunId, review: u32) -> Result<Option<ListedReview>, ClientError> {
        let filter = ReviewFilter { settled: true, run: Some(run), ..ReviewFilter::default() };
        let page = saga_store::Page::first(limits::LONGEST_BATCH);
        Ok(self.store.questions(filter, page).await?.into_iter().find(|question| question.review.review == review))
    }

    /// Why a decision that the review offers would not do what it says, if so.
    async fn stands_against(
        &self,
        question: &ListedReview,
        decision: &Decision,
    ) -> Result<Option<String>, ClientError> {
        let review = &question.review;
        if sends_forward(decision.action(), review.call, review.reason) {
            if self.store.run(review.run).await?.is_some_and(|row| row.cancel_requested) {
                return Ok(Some(CANCELLED.to_owned()));
            }
            let (Some(call), Ok(run)) = (review.call, self.client.inspect(review.run).await) else { return Ok(None) };
            let values = self.values(&question.definition).await?;
            return Ok(hinders_sending(&run, call, values.as_ref(), self.now().await?));
        }
        let has_payload = matches!(decision, Decision::MarkApplied { .. });
        if has_payload && self.lacks_codec(review.run).await? {
            return Ok(Some(NO_CODEC.to_owned()));
        }
        self.output_refused(question, decision).await
    }

    /// The effects that a run leaves if it is given up now, in words.
    async fn left(&self, run: RunId) -> Result<String, ClientError> {
        Ok(match self.client.inspect(run).await {
            Ok(folded) => {
                let left = saga_model::decide::left(&folded);
                let descendants = self.descendants(&folded, |call| left.contains(&call)).await?;
                let name = |run: &Run, call| Some(format!("{call} {}", run.step(call)?.step));
                let below = descendants.members.iter().flat_map(|(_, Member { run, .. })| {
                    let left = saga_model::decide::left(run).into_iter();
                    left.filter_map(move |call| Some(format!("{} of run {}", name(run, call)?, run.id)))
                });
                let own = left.iter().filter_map(|call| name(&folded, *call));
                // An audit record has room for these.
                let named: Vec<String> = own.take(100).chain(below.take(40)).collect();
                let words = if named.is_empty() { "none".to_owned() } else { named.join(", ") };
                format!("; effects left: {words}")
            }
            Err(ClientError::Store(error)) => return Err(error.into()),
            Err(_) => "; which effects are left cannot be read".to_owned(),
        })
    }

    /// Who did something to a run first, as the record has it.
    async fn first_to(&self, action: &str, run: RunId) -> Result<Option<(String, Timestamp)>, ClientError> {
        let filter =
            saga_store::audit::AuditFilter { run: Some(run), action: Some(action.to_owned()), ..Default::default() };
        let entries = self.store.audit(filter, 0, limits::LONGEST_BATCH).await?;
        let first = entries.into_iter().map(|entry| entry.recorded).find(|recorded| recorded.refused.is_none());
        Ok(first.map(|recorded| (recorded.deed.actor.id, recorded.at)))
    }
}

/// Who was first, if a review is decided.
fn already(question: &ListedReview) -> Option<Answer> {
    let review = &question.review;
    if let Some((what, by, at)) = review.settled.clone() {
        return Some(Answer::Already { by, at, what });
    }
    let (by, at) = review.requested.clone()?;
    Some(Answer::Already { by, at, what: "a decision".to_owned() })
}

/// What the audit records call a decision.
fn name(review: u32, action: Action) -> &'static str {
    match action {
        Action::MarkApplied if ReviewKind::of(review).is_non_blocking() => "answer",
        Action::MarkUndone if ReviewKind::of(review).is_non_blocking() => "mark_corrected",
        action => action.name(),
    }
}

/// A decision in words, without what it says about payloads.
fn words(review: u32, decision: &Decision) -> String {
    match decision {
        Decision::Escalate { owner } => format!("escalate to {owner}"),
        other => name(review, other.action()).replace('_', " "),
    }
}
