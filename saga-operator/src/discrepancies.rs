//! Opens the reviews about effects that the other side contradicts.
//!
//! A discrepancy gets one review, however often it is found. Only a report of a new event after that review was
//! settled, such as a second bounce of a debit that was collected again, opens another one.

use super::{Answer, Effect, Operator, Reported, Right};
use saga_engine::{ClientError, storage::reviews, telemetry::metrics::count_reviews};
use saga_model::contract::Class;
use saga_model::decide::directive::EffectReport;
use saga_model::decide::effect_reports::{abandoned_report, contradiction, is_abandoned_in_doubt};
use saga_model::exchange::FailureReport;
use saga_model::journal::{Discrepancy, Reason, ReviewKind, Run};
use saga_model::run::{CallNumber, RunId};
use saga_store::audit::AuditRecord;
use saga_store::{Page, ReviewFilter, ReviewRow, limits, rules};

/// A discrepancy that somebody has found.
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
}

impl Operator {
    /// Opens a review about an effect that the other side's books contradict, also if its run has ended. `words` say
    /// what the books have. Each discrepancy gets one review: the answer to a second request is [`Answer::Already`].
    /// It pauses no run: a statement may lack an effect only because it is older.
    ///
    /// # Errors
    /// When the store does not answer, or the run cannot be read; then no review was opened.
    pub async fn dispute(
        &self,
        effect: &Effect,
        kind: Discrepancy,
        words: &str,
        why: &str,
    ) -> Result<Answer, ClientError> {
        let detail = format!("{}: {}", effect.key, kind.name().replace('_', " "));
        let record = AuditRecord { detail, ..self.deed("dispute", Some(effect.run), why) };
        if let Some(why) = self.hindrance(Right::Act, why) {
            return self.refuse(record, why).await;
        }
        let run = self.desk.client.inspect(effect.run).await?;
        let message = FailureReport::internal(Class::Unknown, kind.name(), words);
        let finding = Finding { call: effect.call, kind, message, pauses: false };
        Ok(self.review_finding(&run, &finding, |_| false, record).await?.1)
    }

    /// Has a person look at a report that contradicts the journal.
    pub(crate) async fn contradicted(
        &self,
        run: &Run,
        report: &EffectReport,
        kind: Discrepancy,
        record: AuditRecord,
    ) -> Result<Reported, ClientError> {
        let words = if is_abandoned_in_doubt(run, report.call) { abandoned_report } else { contradiction };
        let mut message = words(run.step(report.call).map_or("", |step| &step.step), kind, &report.by);
        message.reference = Some(report.evidence.clone()).filter(|evidence| !evidence.is_empty());
        let finding = Finding { call: report.call, kind, message, pauses: kind == Discrepancy::OnlyHere };
        let evidence = &finding.message.reference;
        let is_new_event = |earlier: &[&ReviewRow]| {
            let is_known = evidence.is_some() && earlier.iter().any(|review| review.last.reference == *evidence);
            let settled = earlier.iter().filter_map(|review| Some(review.settled.as_ref()?.2)).max();
            !is_known && settled.and_then(|settled| report.is_after(settled)).unwrap_or(evidence.is_some())
        };
        let (review, answer) = self.review_finding(run, &finding, is_new_event, record).await?;
        // Another copy of the report may have opened the review at the same time.
        if let Answer::Refused { why } = answer
            && !self.desk.question(run.id, review).await?.is_some_and(|known| finding.is_subject_of(&known.review))
        {
            return Ok(Reported::Refused { why });
        }
        Ok(Reported::Contradicts { run: run.id, review })
    }

    /// Finds or opens the review about a finding, and returns its number. `has_recurred` is asked if all earlier reviews
    /// are settled.
    async fn review_finding(
        &self,
        run: &Run,
        finding: &Finding,
        has_recurred: impl Fn(&[&ReviewRow]) -> bool,
        record: AuditRecord,
    ) -> Result<(u32, Answer), ClientError> {
        let (Finding { call, kind, message, pauses }, all) = (finding, self.discrepancies(run.id).await?);
        let earlier: Vec<&ReviewRow> = all.iter().filter(|review| finding.is_subject_of(review)).collect();
        let latest = earlier.iter().max_by_key(|review| review.review);
        let current = latest.filter(|review| review.settled.is_none() || !has_recurred(&earlier));
        let number = match (current, latest) {
            (Some(review), _) => review.review,
            (None, Some(_)) => ReviewKind::number_for_recurrence(all.iter().map(|review| review.review)),
            (None, None) => kind.review(*call),
        };
        // The pause comes first: if this process is lost in between, the repeated request finds no review.
        let paused = match *pauses && current.is_none_or(|review| review.settled.is_none()) {
            true => self.pause_for_missing_effect(run, *call, number, &record).await,
            false => Ok(()),
        };
        if let Some(review) = current {
            paused?;
            let open = || ("a review".to_owned(), "somebody".to_owned(), review.opened);
            let (what, by, at) = review.settled.clone().unwrap_or_else(open);
            return Ok((number, Answer::Already { by, at, what }));
        }
        // A person is told even if the pause was refused.
        if let Err(error @ ClientError::Store(_)) = paused {
            return Err(error);
        }
        let blueprint = self.desk.blueprint_of(run.id).await?;
        let promise = blueprint.as_ref().zip(run.step(*call)).and_then(|(known, step)| known.step(&step.step));
        let owner = promise.and_then(|promise| promise.owner.as_ref()).or(blueprint.as_ref().map(|known| &known.owner));
        let owner = owner.map_or(rules::OPERATORS, String::as_str);
        let change = reviews::discrepancy(run, *call, number, owner, message.clone());
        let record = AuditRecord { review: Some(number), ..record };
        let answer = super::act::answered(self.desk.store.change_review(run.id, change, record).await?);
        if answer.is_accepted() {
            count_reviews(Reason::Discrepancy, 1);
            paused?;
        }
        Ok((number, answer))
    }

    /// All reviews of a run about discrepancies, open and settled.
    async fn discrepancies(&self, run: RunId) -> Result<Vec<ReviewRow>, ClientError> {
        let filter =
            ReviewFilter { settled: true, run: Some(run), reason: Some(Reason::Discrepancy), ..Default::default() };
        let rows = self.desk.store.questions(filter, Page::first(limits::LONGEST_BATCH)).await?;
        Ok(rows.into_iter().map(|row| row.review).collect())
    }
}
