//! Compares each effect with its statement lines, and opens reviews for the differences.
//!
//! Every line is compared, even if its date is outside the period. The period determines which effects need a line.

use crate::batches::{Batches, Deferred};
use crate::error::{Error, excerpt};
use crate::finding::{Finding, Kind, Matched, Money, PassedOver};
use crate::matching::{Matcher, is_provisional};
use crate::progress::{Progress, Stage};
use crate::setting::Setting;
use crate::spill::{self, StoredEffect};
use crate::statement::{Statement, check_signs};
use crate::summary::{Summary, Total};
use crate::tally::Tally;
use crate::verdict::Case;
use saga_core::journal::Amount;
use saga_core::operator::{Answer, Effect, EffectState, Operator};
use saga_core::store::{Page, ReviewFilter, limits::LONGEST_BATCH};
use serde::Serialize;
use std::collections::BTreeMap;

/// The result of [`Reconciliation::open_reviews`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Reviews {
    /// The number of reviews that were opened.
    pub opened: u64,
    /// The number of findings that already had a review, open or resolved.
    pub already: u64,
    /// The number of open reviews about an effect in doubt that got a note, because the statement has that effect.
    #[serde(skip_serializing_if = "is_zero")]
    pub noted: u64,
    /// The reason that opening reviews was refused, if it was.
    pub refused: Option<String>,
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

/// Adds a note to the open review about an effect, unless it has that note already. Returns `None` if nothing was
/// tried.
async fn note_on_review(operator: &Operator, effect: &Effect, text: &str) -> Result<Option<Answer>, Error> {
    let open = ReviewFilter { run: Some(effect.run), ..ReviewFilter::default() };
    let reviews = operator.reviews(open, Page::first(LONGEST_BATCH)).await?;
    let Some(review) = reviews.iter().find(|review| review.call == Some(effect.call)) else { return Ok(None) };
    if operator.notes(review).await?.iter().any(|note| note.deed.why == text) {
        return Ok(None);
    }
    Ok(Some(operator.note(effect.run, Some(review.review), text).await?))
}

/// The result of comparing a statement with the journals.
#[derive(Debug)]
pub struct Reconciliation {
    summary: Summary,
    statement: Statement,
    batches: Batches,
    /// The number of effects that have a line.
    matched: u64,
    /// Whether any effect was booked with the expected amount, in a currency that has a minor unit such as cents.
    matches_in_unit: bool,
    /// Whether any amount would be as expected if it were read in the other unit (cents or euros).
    matches_in_other_unit: bool,
}

impl Reconciliation {
    /// Compares a statement with the effects of its step, for one tenant or for all. Does not write to the store.
    ///
    /// # Errors
    /// Returns [`Error::Ambiguous`] if the line of an effect can be read in several ways, or if all amounts seem to be
    /// in the wrong unit. Pass the answer to [`Options::set`](crate::Options::set) and read the statement again. Also
    /// fails if no saga has the step, the store is unavailable, or the temporary file cannot be used.
    pub async fn of(
        mut statement: Statement,
        operator: &Operator,
        tenant: Option<&str>,
        mut progress: impl FnMut(Progress),
    ) -> Result<Reconciliation, Error> {
        let mut summary = Summary {
            step: statement.options.step.clone(),
            tenant: tenant.map(str::to_owned),
            layout: statement.layout().clone(),
            more_layouts: statement.tables.iter().skip(1).map(|table| table.layout.clone()).collect(),
            lines: 0,
            lines_passed_over: 0,
            agreeing: 0,
            counts: BTreeMap::new(),
            totals: BTreeMap::new(),
            passed_over_totals: BTreeMap::new(),
            sent_earlier: 0,
            in_other_currencies: 0,
            without_amount: 0,
            unreadable_runs: 0,
        };
        let mut matcher = Matcher {
            is_provisional: is_provisional(operator, &summary.step).await?,
            statement: &mut statement,
            summary: &mut summary,
            operator,
            signs: [0; 2],
            batches: Vec::new(),
        };
        matcher.load_effects(&mut progress).await?;
        matcher.exclude_copies()?;
        matcher.match_lines(&mut progress).await?;
        let Matcher { signs, batches, .. } = matcher;
        if statement.contents.is_sign_in_doubt {
            check_signs(signs)?;
        }
        summary.lines_passed_over = statement.spill.passed_over;
        summary.passed_over_totals = std::mem::take(&mut statement.spill.passed_over_totals);
        let mut result = Reconciliation {
            summary,
            statement,
            batches: Batches::new(batches),
            matched: 0,
            matches_in_unit: false,
            matches_in_other_unit: false,
        };
        result.compare_all(operator).await?;
        result.add_deferred_findings()?;
        for total in result.summary.totals.values_mut() {
            total.difference = total.statement - total.journals;
        }
        result.check_unit()?;
        Ok(result)
    }

    /// Returns the counts and totals.
    pub fn summary(&self) -> &Summary {
        &self.summary
    }

    /// Returns the findings, ordered by kind and then by line.
    pub fn findings(&self) -> impl Iterator<Item = Result<Finding, Error>> {
        spill::all(|id| self.statement.spill.findings_after(id))
    }

    /// Returns the lines that agree with their effects, in statement order.
    pub fn matched(&self) -> impl Iterator<Item = Result<Matched, Error>> {
        spill::all(|id| self.statement.spill.matched_after(id))
    }

    /// Returns the lines that were excluded from the comparison, in statement order.
    pub fn passed_over(&self) -> impl Iterator<Item = Result<PassedOver, Error>> {
        spill::all(|id| self.statement.spill.passed_over_after(id))
    }

    /// Returns a warning if there are differences and no line matches any effect, which suggests a wrong file or
    /// setting. [`Reconciliation::open_reviews`] opens no reviews in that case.
    pub fn mismatch(&self) -> Option<String> {
        let warning =
            "no line of the statement matches an effect: check the file, `--step`, `--key-column` and `--match`";
        if self.matched == 0 && self.summary.disputable() > 0 { Some(warning.to_owned()) } else { None }
    }

    /// Opens a review for each finding that has a [`discrepancy`](crate::Kind::discrepancy) and no review yet. If the
    /// statement has an effect that is in doubt, its open review gets a note that says so.
    ///
    /// `source` names the statement in the reviews, and `reason` goes into the audit records. Stops at the first
    /// refusal, which is audited too. Opens nothing if there is a [`mismatch`](Reconciliation::mismatch).
    ///
    /// # Errors
    /// Fails if the store is unavailable. It is safe to retry: no review is opened twice.
    pub async fn open_reviews(
        &mut self,
        operator: &Operator,
        source: &str,
        reason: &str,
        mut progress: impl FnMut(Progress),
    ) -> Result<Reviews, Error> {
        let mut reviews = Reviews { refused: self.mismatch(), ..Reviews::default() };
        let mut after = 0;
        let total = self.summary.disputable();
        while reviews.refused.is_none() {
            let page = self.statement.spill.findings_after(after)?;
            let Some((last, _)) = page.last() else { break };
            after = *last;
            for (_, finding) in page {
                let Some(effect) = &finding.effect else { continue };
                let lines: String = finding.places.iter().map(|place| format!(", {place}")).collect();
                let message = format!("{} ({source}{lines})", finding.words);
                if finding.kind == Kind::InDoubt && !finding.places.is_empty() {
                    match note_on_review(operator, effect, &message).await? {
                        Some(Answer::Refused { why }) => return Ok(Reviews { refused: Some(why), ..reviews }),
                        noted => reviews.noted += u64::from(noted.is_some()),
                    }
                }
                let Some(kind) = finding.kind.discrepancy() else { continue };
                match operator.dispute(effect, kind, &message, reason).await? {
                    Answer::Done { .. } | Answer::Proposed { .. } => reviews.opened += 1,
                    Answer::Already { .. } => reviews.already += 1,
                    Answer::Refused { why } => return Ok(Reviews { refused: Some(why), ..reviews }),
                }
                let done = reviews.opened + reviews.already;
                progress(Progress { stage: Stage::Reviews, done, of: Some(total) });
                if done == total && !self.summary.counts.contains_key(&Kind::InDoubt) {
                    return Ok(reviews);
                }
            }
        }
        Ok(reviews)
    }

    async fn compare_all(&mut self, operator: &Operator) -> Result<(), Error> {
        let mut after = 0;
        loop {
            let page = self.statement.spill.effects_after(after)?;
            let Some(last) = page.last() else { return Ok(()) };
            after = last.id;
            for stored in page {
                self.compare(operator, stored).await?;
            }
        }
    }

    /// Asks for the unit if the amounts seem to have been read in the wrong one, such as 1250 euros for 1250 cents.
    fn check_unit(&self) -> Result<(), Error> {
        let matches_only_in_other_unit = !self.matches_in_unit && self.matches_in_other_unit;
        if self.statement.options.minor_units.is_none() && matches_only_in_other_unit {
            let choices = [("minor", "amounts are in cents"), ("major", "amounts are in whole units, such as euros")];
            let text = "no amount matches, but some would in the other unit";
            return Err(Error::ask(Setting::Unit, text, choices));
        }
        Ok(())
    }

    /// Compares one effect with its lines, and adds the result to the totals and the findings.
    async fn compare(&mut self, operator: &Operator, stored: StoredEffect) -> Result<(), Error> {
        let StoredEffect { id, effect, was_confirmed, .. } = stored;
        let mut tally = Tally::default();
        let first_line = self.statement.spill.each_match(id, |line| tally.add(line))?;
        tally.finish();
        self.matched += u64::from(first_line.is_some());
        let undone_at = if effect.state == EffectState::Undone { operator.undone_at(&effect).await? } else { None };
        let scope = self.statement.scope.clone();
        let amount = Money::of(&effect);
        let case = Case { effect: &effect, was_confirmed, undone_at, tally: &tally, scope: &scope };
        if !tally.is_booked() && tally.unclear.is_none() && !case.is_due() {
            return Ok(());
        }
        if !tally.is_booked() && amount.as_ref().is_some_and(|amount| !self.statement.has_currency(&amount.currency)) {
            self.summary.in_other_currencies += 1;
            return Ok(());
        }
        self.add_to_totals(tally.net.iter().cloned(), |total| &mut total.statement);
        self.add_to_totals(case.expected(), |total| &mut total.journals);
        self.summary.without_amount += u64::from(tally.is_booked() && amount.is_none());
        if effect.state == EffectState::InDoubt {
            self.add_to_totals(amount, |total| &mut total.in_doubt);
        }
        if let (Some(expected), [booked]) = (case.expected(), &tally.net[..]) {
            self.note_unit(booked, &expected);
        }
        let Some(kind) = case.difference() else {
            self.summary.agreeing += u64::from(tally.is_booked());
            self.summary.sent_earlier += u64::from(tally.payments > 0 && case.is_earlier());
            return self.statement.spill.add_agreeing(id);
        };
        let candidates = self.batches.claim(&case, kind);
        let description = case.describe(kind);
        let finding = Finding::new(kind, effect.key.clone(), tally.places, tally.net, description);
        let finding = Finding { effect: Some(effect), ..finding };
        match candidates {
            Some(candidates) => self.statement.spill.add_deferred(&Deferred { first_line, finding, candidates }),
            None => self.add_finding(first_line, &finding),
        }
    }

    /// Records whether a booked amount suggests that the statement was read in the right unit (cents or euros).
    fn note_unit(&mut self, booked: &Money, expected: &Money) {
        let factor = 10_i128.pow(Amount::decimals(&expected.currency));
        let is_off_by_unit = *booked == expected.times(factor) || booked.times(factor) == *expected;
        self.matches_in_unit |= booked == expected && factor > 1;
        self.matches_in_other_unit |= booked != expected && is_off_by_unit;
    }

    fn add_deferred_findings(&mut self) -> Result<(), Error> {
        let explaining = self.batches.explaining();
        let mut after = 0;
        loop {
            let page = self.statement.spill.deferred_after(after)?;
            let Some((last, _)) = page.last() else { return Ok(()) };
            after = *last;
            for (_, Deferred { first_line, mut finding, candidates }) in page {
                let explanation = candidates.iter().find(|batch| explaining.contains(batch));
                let batch = &self.batches.lines[*explanation.unwrap_or(&candidates[0])];
                let name = excerpt(&batch.text());
                let place = self.statement.place(batch);
                let advice = format!("pass the camt.054 of the batch `{name}` ({place})");
                if explanation.is_some() {
                    finding.kind = Kind::MaybeInBatch;
                    finding.words = format!("{advice}: {}", finding.words);
                } else {
                    finding.words += &format!(". Before you correct it, {advice}, which could contain the line");
                }
                self.add_finding(first_line, &finding)?;
            }
        }
    }

    fn add_finding(&mut self, first_line: Option<i64>, finding: &Finding) -> Result<(), Error> {
        *self.summary.counts.entry(finding.kind).or_default() += 1;
        self.statement.spill.add_finding(first_line, finding)
    }

    fn add_to_totals(&mut self, sums: impl IntoIterator<Item = Money>, total: impl Fn(&mut Total) -> &mut i128) {
        let has_amounts = self.statement.tables.iter().any(|table| table.layout.amount_column.is_some());
        if !has_amounts {
            return;
        }
        for money in sums {
            *total(self.summary.totals.entry(money.currency).or_default()) += money.units;
        }
    }
}
