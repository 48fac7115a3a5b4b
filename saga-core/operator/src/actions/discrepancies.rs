//! Reviews about effects that a remote service contradicts.
//!
//! A discrepancy gets one review, however often it is found. After that review is settled, only the report of a new
//! event opens another. An example is a debit that bounces, is collected again, and bounces a second time.
//!
//! An *orphan* is an open child of an abandoned run. A pause of its family does not reach it by itself.

use super::execution::{ActionResult, Execution, Stop, Written, completed_at};
use super::orphans::with_orphans;
use super::plan::ActionOutcome;
use crate::{Effect, Operator, Refusal, Reported};
use saga_engine::{ClientError, storage::reviews, telemetry::metrics::count_reviews};
use saga_model::contract::Class;
use saga_model::decide::directive::EffectReport;
use saga_model::decide::effect_reports::{abandoned_report, contradiction, is_abandoned_in_doubt};
use saga_model::exchange::{Code, FailureReport, cut};
use saga_model::journal::{Discrepancy, Reason, ReviewKind, Run};
use saga_model::run::{CallNumber, Timestamp};
use saga_store::audit::AuditRecord;
use saga_store::{ReviewFilter, ReviewRow, rules};
use std::collections::BTreeSet;

/// The maximum number of tries to open a review about an unknown call, if concurrent reports keep taking its number.
const MAX_TRIES: u32 = 5;

/// A difference between the journal and a remote service about the effect of one call.
struct Finding {
    call: CallNumber,
    kind: Discrepancy,
    message: FailureReport,
    /// Whether the runs that rely on the effect are paused until the review is settled.
    pauses: bool,
}

impl Finding {
    fn is_subject_of(&self, review: &ReviewRow) -> bool {
        review.call == Some(self.call) && review.last.code.as_deref() == Some(self.kind.name())
    }

    /// Returns the number of the review for this finding, and that review if it exists already. `all` are the run's
    /// discrepancy reviews. `has_recurred` gets those about this finding, and is asked only if the latest is settled.
    fn choose_review<'a>(
        &self,
        all: &'a [ReviewRow],
        has_recurred: impl Fn(&[&ReviewRow]) -> bool,
    ) -> (u32, Option<&'a ReviewRow>) {
        let earlier: Vec<&ReviewRow> = all.iter().filter(|review| self.is_subject_of(review)).collect();
        let Some(latest) = earlier.iter().copied().max_by_key(|review| review.review) else {
            return (self.kind.review(self.call), None);
        };
        if latest.settled.is_some() && has_recurred(&earlier) {
            return (ReviewKind::number_for_recurrence(all.iter().map(|review| review.review)), None);
        }
        (latest.review, Some(latest))
    }
}

/// Returns the refusal to open a review that exists already. It names the decision, if the review is settled.
fn already_reviewed(review: &ReviewRow) -> Refusal {
    match review.settled.clone() {
        Some((what, by, at)) => Refusal::AlreadyDone { by, at, what },
        None => Refusal::AlreadyDone { by: "somebody".to_owned(), at: review.opened, what: "a review".to_owned() },
    }
}

impl Operator {
    pub(super) async fn open_dispute(
        &self,
        execution: &Execution<'_>,
        effect: &Effect,
        kind: Discrepancy,
        message: &str,
    ) -> ActionResult {
        let run = self.engine().inspect(effect.run).await?;
        let message = kind.code().report(Class::Unknown, message);
        let finding = Finding { call: effect.call, kind, message, pauses: false };
        let (_, opened) = self.review_finding(&run, &finding, |_| false, execution.proceed()?).await?;
        Ok(ActionOutcome::Done { at: opened.map_err(Stop::Final)? })
    }

    /// Finds or opens the review about a report that contradicts the journal.
    pub(super) async fn review_contradiction(
        &self,
        run: &Run,
        report: &EffectReport,
        kind: Discrepancy,
        record: AuditRecord,
    ) -> Result<Reported, ClientError> {
        let describe = if is_abandoned_in_doubt(run, report.call) { abandoned_report } else { contradiction };
        let mut message = describe(run.step(report.call).map_or("", |step| &step.step), kind, &report.by);
        message.reference = Some(report.evidence.clone()).filter(|evidence| !evidence.is_empty());
        let finding = Finding { call: report.call, kind, message, pauses: kind == Discrepancy::OnlyHere };
        let evidence = &finding.message.reference;
        // A report is about a new event if its evidence is not known yet, and the event follows the latest settlement.
        // If the times do not tell, new evidence alone is enough.
        let is_new_event = |earlier: &[&ReviewRow]| {
            let is_known = evidence.is_some() && earlier.iter().any(|review| review.last.reference == *evidence);
            if is_known {
                return false;
            }
            let settled_at = earlier.iter().filter_map(|review| review.settled.as_ref()).map(|(_, _, at)| *at).max();
            let follows_settlement = settled_at.and_then(|settled_at| report.is_after(settled_at));
            follows_settlement.unwrap_or(evidence.is_some())
        };
        let (review, opened) = self.review_finding(run, &finding, is_new_event, record).await?;
        // Another copy of the report may have opened the review at the same time.
        if let Err(Refusal::Store(refused)) = opened
            && !self.client.review(run.id, review).await?.is_some_and(|known| finding.is_subject_of(&known.review))
        {
            return Ok(Reported::Refused { why: refused.to_string() });
        }
        Ok(Reported::Contradicts { run: run.id, review })
    }

    /// Opens one review for each key of an effect that its run's journal lacks. This suggests lost commits, but a copy of
    /// the store or a wrong report explains it too, so no run is held.
    pub(super) async fn review_unknown_call(
        &self,
        run: &Run,
        step: &str,
        key: &str,
        record: AuditRecord,
    ) -> Result<Reported, ClientError> {
        let message = format!(
            "{} reports that `{step}` was applied, but the run's journal lacks that call. If the store was restored or \
             has failed over, and no recovery is open, run `saga recovery start`",
            self.id()
        );
        let mut message = Code::UnknownCall.report(Class::Unknown, message);
        message.reference = Some(cut(key));
        let is_same = |review: &ReviewRow| {
            review.last.code == message.code
                && review.last.reference.as_ref().is_some_and(|known| known.eq_ignore_ascii_case(key))
        };
        let owner = self.owner_of_step(run, step).await?;
        let mut why = String::new();
        for _ in 0..MAX_TRIES {
            let all = self.discrepancies_of(run).await?;
            if all.iter().any(is_same) {
                return Ok(Reported::UnknownKey);
            }
            let number = ReviewKind::number_for_recurrence(all.iter().map(|review| review.review));
            let change = reviews::discrepancy(run, None, number, &owner, message.clone());
            let record = AuditRecord { review: Some(number), ..record.clone() };
            let Err(refused) = self.client.store.change_review(run.id, change, record).await? else {
                count_reviews(Reason::Discrepancy, 1);
                return Ok(Reported::UnknownKey);
            };
            why = refused.to_string();
        }
        Ok(Reported::Refused { why })
    }

    async fn discrepancies_of(&self, run: &Run) -> Result<Vec<ReviewRow>, ClientError> {
        let of_run = ReviewFilter { settled: true, run: Some(run.id), ..ReviewFilter::default() };
        self.client.review_rows(ReviewFilter { reason: Some(Reason::Discrepancy), ..of_run }).await
    }

    async fn owner_of_step(&self, run: &Run, step: &str) -> Result<String, ClientError> {
        let Some(definition) = self.client.definition_of(run.id).await? else { return Ok(rules::OPERATORS.to_owned()) };
        Ok(definition.step(step).and_then(|promise| promise.owner.as_ref()).unwrap_or(&definition.owner).clone())
    }

    /// Finds or opens the review about a finding. Returns the review's number and, if this call opened the review, the
    /// time of opening. If the latest such review is settled, `has_recurred` decides whether to open another.
    async fn review_finding(
        &self,
        run: &Run,
        finding: &Finding,
        has_recurred: impl Fn(&[&ReviewRow]) -> bool,
        record: AuditRecord,
    ) -> Result<(u32, Result<Timestamp, Refusal>), ClientError> {
        let all = self.discrepancies_of(run).await?;
        let (number, existing) = finding.choose_review(&all, has_recurred);

        // Pause before opening the review. After a crash in between, the retry finds no review and repeats both steps.
        let mut orphans = BTreeSet::new();
        let is_settled = existing.is_some_and(|review| review.settled.is_some());
        let pause_result = if finding.pauses && !is_settled {
            self.pause_for_missing_effect(run, finding.call, number, &record, &mut orphans).await
        } else {
            Ok(())
        };

        // The review exists already, so only add notes about the orphans that it does not name.
        if let Some(review) = existing {
            self.note_orphans((run.id, number), &review.last.message, &orphans).await?;
            pause_result?;
            return Ok((number, Err(already_reviewed(review))));
        }

        // If the store has failed before any orphan was paused, leave the review to the sender's retry. Otherwise open
        // it even if the pause was refused, or has reached only some orphans: the sender may never retry.
        if orphans.is_empty()
            && let Err(error @ ClientError::Store(_)) = pause_result
        {
            return Err(error);
        }
        let message = with_orphans(&finding.message, &orphans);
        let opened = self.open_discrepancy(run, finding.call, number, &message, record).await?;
        // If another copy of the report has opened the review, its message may name other orphans.
        let stored_message = if opened.is_ok() { message.message.as_str() } else { "" };
        self.note_orphans((run.id, number), stored_message, &orphans).await?;

        // Only now return the error of the pause. If the review was refused too, only a store failure takes precedence.
        let has_store_failed = matches!(pause_result, Err(ClientError::Store(_)));
        if opened.is_ok() || has_store_failed {
            pause_result?;
        }
        Ok((number, opened.map_err(Refusal::from)))
    }

    /// Opens a review about a call, for the owner of its step.
    async fn open_discrepancy(
        &self,
        run: &Run,
        call: CallNumber,
        number: u32,
        message: &FailureReport,
        record: AuditRecord,
    ) -> Written {
        let owner = self.owner_of_step(run, run.step(call).map_or("", |step| &step.step)).await?;
        let change = reviews::discrepancy(run, call, number, &owner, message.clone());
        let record = AuditRecord { review: Some(number), ..record };
        let opened = completed_at(self.client.store.change_review(run.id, change, record).await?);
        if opened.is_ok() {
            count_reviews(Reason::Discrepancy, 1);
        }
        Ok(opened)
    }
}
