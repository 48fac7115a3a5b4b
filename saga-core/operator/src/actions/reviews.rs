//! Deciding and assigning reviews, and the proposals of decisions that need two people.

use super::action::decision_detail;
use super::execution::{ActionResult, Execution, Mode, Stop, refuse};
use super::plan::ActionOutcome;
use super::receipts::Accepted;
use crate::client::if_readable;
use crate::role::joint_name;
use crate::rules::family::Member;
use crate::rules::validation::check_owner;
use crate::views::{SKIP, is_skip, may_be_skipped, open_proposal, proposal_name, shows_proposed_output};
use crate::{Operator, Refusal, Right, is_sensitive};
use saga_engine::{ClientError, client::quarantine, storage::codec};
use saga_model::decide::Command;
use saga_model::decide::directive::Directive;
use saga_model::journal::{Action, Decision, QUARANTINE_REVIEW, ReviewKind, Run, Settlement, Violation};
use saga_model::payload::Payload;
use saga_model::run::{RunId, Timestamp};
use saga_store::audit::AuditRecord;
use saga_store::{Change, InboxKind, ListedReview, Proposal, Refused, ReviewChange, limits};

/// The maximum number of tries to submit a decision about a quarantined run whose inbox keeps changing.
const MAX_TRIES: u32 = 5;

impl Operator {
    pub(super) async fn decide_review(
        &self,
        execution: &mut Execution<'_>,
        run: RunId,
        review: u32,
        decision: Decision,
    ) -> ActionResult {
        let Some(row) = self.client.review(run, review).await? else {
            return refuse(Refused::ReviewNotOpen { run, review });
        };
        check_undecided(&row)?;
        self.check_no_pending_skip(&row).await?;
        let action = decision.action();
        if !row.review.actions.contains(&action) {
            return refuse(Refused::NotOffered { run, review, action });
        }
        self.cover_review(execution, &row, action).await?;
        execution.details.proposes = self.client.needs_two(&row, action).await?;
        check_owner(&decision)?;
        if action == Action::Retry {
            self.client.check_retry(run, row.review.call, row.review.reason).await??;
        }
        if action == Action::MarkApplied && self.client.lacks_codec(run).await? {
            return refuse(Refusal::CodecRequired);
        }
        let decision = self.client.check_output(&row, &decision).await??;
        if action == Action::Abandon {
            execution.record.detail.push_str(&self.describe_effects_left(run).await?);
        }
        if action == Action::MarkUndone && Violation::of(&row.review.last) == Some(Violation::Duplicate) {
            execution.record.detail += &format!("; releases the holder's claim ({})", row.review.last.message);
        }
        // The checks have passed. Store a proposal if two people are needed, and otherwise submit the decision.
        if execution.details.proposes {
            let command = Command::Decide { review, decision, by: self.id(), note: execution.record.why.clone() };
            return self.propose_decision(execution, &row, action, command).await;
        }
        note_overridden_proposal(execution, &row);
        let outcome = self.submit_decision(execution, &row, &decision, &self.id(), execution.reason()).await?;
        if let (Decision::Escalate { owner }, Some(_)) = (decision, &row.assignee) {
            // Clear the assignee, who belongs to the previous owner's team. Ignore a refusal, which only means that the
            // review has ended.
            let action = "assign".to_owned();
            let detail = format!("to nobody: it went to {owner}");
            let record = AuditRecord { action, detail, seen: None, batch: None, ..execution.record.clone() };
            drop(self.write(Change::Assign { run, review, to: None }, record).await?);
        }
        Ok(outcome)
    }

    pub(super) async fn skip_step(&self, execution: &mut Execution<'_>, run: RunId, review: u32) -> ActionResult {
        let Some(row) = self.client.review(run, review).await? else {
            return refuse(Refused::ReviewNotOpen { run, review });
        };
        self.check_skip(execution, &row).await?;
        execution.details.proposes = self.client.needs_two(&row, Action::MarkNotApplied).await?;
        if execution.details.proposes {
            let command = skip_command(review, &self.id(), execution.reason())?;
            return self.propose_decision(execution, &row, Action::MarkNotApplied, command).await;
        }
        note_overridden_proposal(execution, &row);
        self.submit_skip(execution, &row, &self.id(), execution.reason()).await
    }

    /// Runs the checks that the proposal of a skip and its approval share.
    async fn check_skip(&self, execution: &mut Execution<'_>, row: &ListedReview) -> ActionResult<()> {
        check_undecided(row)?;
        self.check_no_pending_skip(row).await?;
        if let Some(reason) = self.client.skip_refusal(row.review.run, row.review.review).await? {
            return refuse(Refusal::InvalidState(reason.to_owned()));
        }
        self.cover_review(execution, row, Action::MarkNotApplied).await
    }

    /// Refuses a review whose skip waits for a worker. The row of the review does not show that: see `submit_skip`.
    async fn check_no_pending_skip(&self, row: &ListedReview) -> ActionResult<()> {
        if !may_be_skipped(row.review.reason, &row.review.last) {
            return Ok(());
        }
        for (_, directive) in self.engine().directives(row.review.run).await? {
            if let Directive::Skip { review, by, .. } = directive
                && review == row.review.review
            {
                let message = format!("{by} has skipped the step already, and a worker will carry that out");
                return refuse(Refusal::InvalidState(message));
            }
        }
        Ok(())
    }

    /// Posts a skip as a signal, not as a decision. The store accepts no further decision until a worker has settled or
    /// refused the last one, and a worker of an earlier release would do neither.
    async fn submit_skip(&self, execution: &Execution<'_>, row: &ListedReview, by: &str, note: &str) -> ActionResult {
        let run = row.review.run;
        let review = row.review.review;
        if execution.record.seen.is_some_and(|seen| seen != row.length) {
            return refuse(self.moved_on(run).await?);
        }
        let record = execution.proceed()?;
        let kind = InboxKind::Signal { name: Directive::SIGNAL_NAME.to_owned() };
        let post = Change::Post(self.inbox_post(execution, run, kind, skip_command(review, by, note)?, note)?);
        let outcome = Accepted::Decided { run, review, seen: row.length };
        let written = self.write_decisive(execution, post, record, outcome).await?;
        self.explain(written, run, review).await
    }

    /// Adds the state that a decision about this review depends on to the plan.
    async fn cover_review(
        &self,
        execution: &mut Execution<'_>,
        row: &ListedReview,
        action: Action,
    ) -> ActionResult<()> {
        let run = row.review.run;
        let is_blocking = !ReviewKind::of(row.review.review).is_non_blocking();
        execution.details.journal_length = if is_blocking { Some(row.length) } else { None };
        execution.details.proposal = row.proposal.as_ref().map(|proposal| proposal.at);
        // After a rewind, another review can have the same number.
        execution.add_to_token(&row.review.opened.0);
        if execution.needs_token() && is_blocking && is_sensitive(action) {
            execution.add_to_token(&self.client.store.run(run).await?.map(|row| row.cancel_requested));
            self.cover_effects(execution, run).await?;
        }
        Ok(())
    }

    /// Checks that the approver has seen the proposed output, or has entered the same one.
    async fn confirm_output(
        &self,
        execution: &Execution<'_>,
        row: &ListedReview,
        proposed: &Payload,
        entered: Option<&str>,
    ) -> ActionResult<()> {
        if !self.principal.payloads {
            return refuse(Refusal::PayloadAccessRequired);
        }
        let mut proposed = proposed.clone();
        if self.encoding().decode(&mut proposed).is_err() || proposed.plain().is_err() {
            return refuse(Refusal::InvalidState(
                "the proposed value is encoded, and cannot be shown because the codec is not set here".to_owned(),
            ));
        }
        let definition = self.client.definition(&row.definition).await?;
        let Some(entered) = entered else {
            let is_shown = shows_proposed_output(definition.as_deref(), row.review.step.as_deref());
            return if is_shown { Ok(()) } else { refuse(Refusal::OutputRequired) };
        };
        let entered = Decision::MarkApplied { output: Payload::from_bytes(entered.trim().as_bytes()) };
        match self.client.check_output(row, &entered).await?? {
            // A plan is not audited, so it must not tell whether a guess is right.
            _ if matches!(execution.mode, Mode::Plan) => Ok(()),
            Decision::MarkApplied { output } if output.same_value(&proposed) => Ok(()),
            _ => refuse(Refusal::InvalidInput("the result that you entered differs from the proposed one".to_owned())),
        }
    }

    async fn propose_decision(
        &self,
        execution: &Execution<'_>,
        row: &ListedReview,
        action: Action,
        mut command: Command,
    ) -> ActionResult {
        let run = row.review.run;
        let review = row.review.review;
        if let Some(earlier) = row.proposal.as_ref().filter(|proposal| self.is_self(&proposal.by)) {
            let name = proposal_name(review, earlier);
            let message = format!("you have proposed {name} already: withdraw that first, to propose something else");
            return refuse(Refusal::InvalidState(message));
        }
        if let Some(earlier) = &row.proposal {
            let decision = proposal_name(review, earlier).replace('_', " ");
            return refuse(Refusal::AlreadyProposed { by: earlier.by.clone(), at: earlier.at, decision });
        }
        let record = AuditRecord { action: "propose".to_owned(), ..execution.proceed()? };
        let body = codec::encode_command(&mut command, self.encoding()).map_err(ClientError::from)?;
        // The store sets the time.
        let proposal = Proposal { by: self.id(), at: Timestamp(0), action, note: record.why.clone(), body };
        let written = self
            .write_decisive(execution, Change::Propose { run, review, proposal }, record, Accepted::Proposed)
            .await?;
        Ok(ActionOutcome::Proposed { at: written.map_err(Stop::by_store)? })
    }

    pub(super) async fn answer_review(
        &self,
        execution: &mut Execution<'_>,
        run: RunId,
        review: u32,
        value: &str,
    ) -> ActionResult {
        if ReviewKind::of(review).wait().is_none() {
            return refuse(Refusal::InvalidInput("the review asks for a decision, not for a signal".to_owned()));
        }
        let output = Payload::from_bytes(value.trim().as_bytes());
        self.decide_review(execution, run, review, Decision::MarkApplied { output }).await
    }

    pub(super) async fn approve_proposal(
        &self,
        execution: &mut Execution<'_>,
        run: RunId,
        review: u32,
        proposed_at: Timestamp,
        entered: Option<&str>,
    ) -> ActionResult {
        let row = self.client.review(run, review).await?;
        row.iter().try_for_each(check_undecided)?;
        let Some(row @ ListedReview { proposal: Some(Proposal { by, at, body, note, .. }), .. }) = &row else {
            return refuse(Refused::NothingProposed { run, review });
        };
        if *at != proposed_at {
            return refuse(Refusal::Stale(format!(
                "{by} has proposed something else since you looked: check it first"
            )));
        }
        if self.is_self(by) {
            return refuse(Refusal::OwnProposal);
        }
        if row.proposal.as_ref().is_some_and(is_skip) {
            self.check_skip(execution, row).await?;
            execution.record.detail = format!("{SKIP}, proposed by {by} at {at}: {note}");
            return self.submit_skip(execution, row, &joint_name(by, &self.id()), note).await;
        }
        self.check_no_pending_skip(row).await?;
        let Ok(Command::Decide { decision, .. }) = serde_json::from_slice(body) else {
            return refuse(Refusal::InvalidState(
                "the proposal cannot be read: withdraw it and propose it again".to_owned(),
            ));
        };
        self.cover_review(execution, row, decision.action()).await?;
        if let Decision::MarkApplied { output } = &decision {
            self.confirm_output(execution, row, output, entered).await?;
        }
        // An earlier version of this library may have stored the proposal without this check.
        if let Err(invalid) = self.client.for_stored_values().check_output(row, &decision).await? {
            return refuse(Refusal::InvalidInput(format!(
                "{invalid}: withdraw what {by} proposed, and propose it again"
            )));
        }
        execution.record.detail = format!("{}, proposed by {by} at {at}: {note}", decision_detail(review, &decision));
        self.submit_decision(execution, row, &decision, &joint_name(by, &self.id()), note).await
    }

    pub(super) async fn withdraw_proposal(
        &self,
        execution: &mut Execution<'_>,
        run: RunId,
        review: u32,
        seen: Option<Timestamp>,
    ) -> ActionResult {
        let row = self.client.review(run, review).await?;
        check_seen_proposal(seen, row.as_ref().and_then(open_proposal).map(|proposal| proposal.at))?;
        let Some(proposal @ Proposal { by, at, .. }) = &row.and_then(|row| row.proposal) else {
            return refuse(Refused::NothingProposed { run, review });
        };
        // Keep the words "what … proposed": `AuditRecord::in_words` searches for them.
        execution.record.detail = format!("what {by} proposed: {}", proposal_name(review, proposal).replace('_', " "));
        execution.details.proposal = Some(*at);
        self.authorize_withdrawal(by)?;
        self.finish(execution, Change::Withdraw { run, review }).await
    }

    pub(super) fn authorize_withdrawal(&self, proposer: &str) -> Result<(), Refusal> {
        self.require(if self.is_self(proposer) { Right::Arrange } else { Right::Approve })
    }

    pub(super) async fn assign_review(
        &self,
        execution: &Execution<'_>,
        run: RunId,
        review: u32,
        to: Option<String>,
        seen: Option<&Option<String>>,
    ) -> ActionResult {
        let row = self.client.review(run, review).await?;
        let assignee = row.as_ref().and_then(|row| row.assignee.as_deref());
        if seen.is_some_and(|seen| seen.as_deref() != assignee) {
            let name = assignee.map_or_else(|| "nobody".to_owned(), |name| format!("\u{201c}{name}\u{201d}"));
            return Err(Stop::outdated(format!("the assignment has changed. The review is now assigned to {name}")));
        }
        to.iter().try_for_each(|to| limits::name("the assignee", to)).or_else(refuse)?;
        if row.is_none_or(|row| row.review.settled.is_some()) {
            return refuse(Refused::ReviewNotOpen { run, review });
        }
        self.finish(execution, Change::Assign { run, review, to }).await
    }

    /// Posts a decision to the run's inbox. For a discrepancy or a quarantine, the store applies the decision directly.
    async fn submit_decision(
        &self,
        execution: &Execution<'_>,
        row: &ListedReview,
        decision: &Decision,
        by: &str,
        note: &str,
    ) -> ActionResult {
        let run = row.review.run;
        let review = row.review.review;
        if ReviewKind::of(review).is_discrepancy() {
            let change = match decision {
                Decision::Escalate { owner } => {
                    limits::name("the new owner", owner).or_else(refuse)?;
                    ReviewChange::Escalate { review, owner: owner.clone() }
                }
                _ => ReviewChange::Settle {
                    review,
                    decision: Settlement::Corrected.name().to_owned(),
                    by: by.to_owned(),
                },
            };
            let written = self.write_review(execution, run, change, execution.proceed()?).await?;
            return self.explain(written, run, review).await;
        }
        // A customer approves through the handle of a typed state while no worker runs, so the review is still open.
        if let (Some(wait), Decision::MarkApplied { .. }) = (ReviewKind::of(review).wait(), decision)
            && if_readable(self.engine().has_bound_signal(run, wait).await)? == Some(true)
        {
            let message = "the wait has already got its signal, and a worker will close the review";
            return refuse(Refusal::InvalidState(message.to_owned()));
        }
        // Progress in other branches does not affect a non-blocking review, so it ignores `seen`.
        let is_blocking = !ReviewKind::of(review).is_non_blocking();
        if is_blocking && execution.record.seen.is_some_and(|seen| seen != row.length) {
            return refuse(self.moved_on(run).await?);
        }
        let mut record = execution.proceed()?;
        if !is_blocking {
            record.seen = None;
        }
        let mut tries = 1;
        loop {
            let kind = if review == QUARANTINE_REVIEW {
                match quarantine::prepare(self.engine(), run, decision, by, note).await {
                    Ok((_, decision)) => InboxKind::Aside(decision),
                    Err(ClientError::Refused(refused)) => return refuse(refused),
                    Err(error) => return Err(error.into()),
                }
            } else {
                InboxKind::Decision { review }
            };
            let command =
                Command::Decide { review, decision: decision.clone(), by: by.to_owned(), note: note.to_owned() };
            let post = Change::Post(self.inbox_post(execution, run, kind, command, note)?);
            let outcome = Accepted::Decided { run, review, seen: row.length };
            match self.write_decisive(execution, post, record.clone(), outcome).await? {
                // The quarantined run received an inbox item while the decision was being prepared. Prepare it again.
                Err(Refused::InboxMoved { .. }) if tries < MAX_TRIES => tries += 1,
                written => {
                    let abandons_quarantined_run = review == QUARANTINE_REVIEW && *decision == Decision::Abandon;
                    if written.is_ok() && abandons_quarantined_run {
                        saga_engine::telemetry::run_log::log_abandoned(run, &row.definition.saga, by);
                    }
                    return self.explain(written, run, review).await;
                }
            }
        }
    }

    /// Interprets the store's reply. If another person decided the review first, the refusal names that person.
    async fn explain(&self, written: Result<Timestamp, Refused>, run: RunId, review: u32) -> ActionResult {
        let refused = match written {
            Ok(at) => return Ok(ActionOutcome::Done { at }),
            Err(refused) => refused,
        };
        self.client.review(run, review).await?.iter().try_for_each(check_undecided).map_err(Stop::Final)?;
        Err(Stop::Final(match refused {
            Refused::WrongLength { .. } => self.moved_on(run).await?,
            other => Refusal::Store(other),
        }))
    }

    /// Returns the refusal for a run whose journal has grown since the operator looked at it.
    async fn moved_on(&self, run: RunId) -> Result<Refusal, ClientError> {
        let row = self.client.store.run(run).await?;
        let state =
            row.map_or_else(|| "gone".to_owned(), |row| format!("{}: {}", row.state, row.why.unwrap_or_default()));
        Ok(Refusal::Stale(format!("the run has moved on since you looked; it is now {state}")))
    }

    /// Lists the effects that abandoning a run would leave, for the audit record.
    async fn describe_effects_left(&self, run: RunId) -> Result<String, ClientError> {
        let Some(folded) = if_readable(self.engine().inspect(run).await)? else {
            return Ok("; which effects are left cannot be read".to_owned());
        };
        let left = saga_model::decide::left(&folded);
        let descendants = self.client.descendants(&folded, |call| left.contains(&call)).await?;
        let name = |run: &Run, call| Some(format!("{call} {}", run.step(call)?.step));
        let below = descendants.members.iter().flat_map(|(_, Member { run, .. })| {
            let left = saga_model::decide::left(run).into_iter();
            left.filter_map(move |call| Some(format!("{} of run {}", name(run, call)?, run.id)))
        });
        // These limits keep the audit record within its maximum size.
        let names: Vec<String> =
            left.iter().filter_map(|call| name(&folded, *call)).take(100).chain(below.take(40)).collect();
        Ok(format!("; effects left: {}", if names.is_empty() { "none".to_owned() } else { names.join(", ") }))
    }
}

fn skip_command(review: u32, by: &str, note: &str) -> Result<Command, ClientError> {
    Ok(Directive::Skip { review, by: by.to_owned(), note: note.to_owned() }.to_command()?)
}

fn note_overridden_proposal(execution: &mut Execution<'_>, row: &ListedReview) {
    if let Some(proposal) = &row.proposal {
        let name = proposal_name(row.review.review, proposal);
        // Keep the words "what … proposed": `AuditRecord::gave_up_proposal_of` searches for them.
        execution.record.detail += &format!("; what {} proposed ({name}) is given up", proposal.by);
    }
}

/// Refuses a withdrawal if the proposal that the person saw is no longer open. A proposal is identified by its time.
pub(super) fn check_seen_proposal(seen: Option<Timestamp>, open: Option<Timestamp>) -> ActionResult<()> {
    if seen.is_some() && seen != open { Err(Stop::outdated("that proposal is no longer open")) } else { Ok(()) }
}

/// Refuses a review that is settled, or whose decision waits for a worker to carry it out.
fn check_undecided(row: &ListedReview) -> Result<(), Refusal> {
    if let Some((what, by, at)) = row.review.settled.clone() {
        return Err(Refusal::AlreadyDone { by, at, what });
    }
    if let Some((by, at)) = row.review.requested.clone() {
        return Err(Refusal::AlreadyDone { by, at, what: "a decision".to_owned() });
    }
    Ok(())
}
