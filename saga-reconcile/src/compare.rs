//! Compares a statement with the journals, key by key, and opens reviews. Every line is compared; the period only says which effects need a line.

use crate::error::Error;
use crate::finding::{Finding, Kind, Money, PassedOver, PassedOverAs};
use crate::judge::{self, Tally};
use crate::progress::{Progress, Stage};
use crate::spill::{self, Booking, Spill};
use crate::statement::{Layout, Statement};
use futures_util::future::join_all;
use saga_core::operator::{Answer, Effect, EffectState, Operator};
use saga_core::{ClientError, Timestamp};
use serde::Serialize;
use std::collections::BTreeMap;
use std::ops::Range;

/// So many keys are looked up in the store at once.
const TOGETHER: usize = 25;

/// The sums of one currency, in its smallest unit.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Total {
    /// All compared lines, refunds taken off.
    pub statement: i128,
    /// What the journals expect of these lines and of the period.
    pub journals: i128,
    /// `statement` less `journals`.
    pub difference: i128,
    /// The effects in doubt. They are no part of `journals`.
    pub in_doubt: i128,
}

/// A reconciliation in numbers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Summary {
    /// The step.
    pub step: String,
    /// The tenant; `None` for all.
    pub tenant: Option<String>,
    /// How the file was read.
    pub layout: Layout,
    /// How many lines were compared.
    pub lines: u64,
    /// How many lines were passed over, without the header and empty lines.
    pub lines_passed_over: u64,
    /// How many keys of the statement agree with their journals.
    pub agreeing: u64,
    /// How many findings there are of each kind.
    pub counts: BTreeMap<Kind, u64>,
    /// The sums, by currency. Empty if the statement has no amounts.
    pub totals: BTreeMap<String, Total>,
    /// How many effects of the statement have no amount in their journals, so that only their keys were compared.
    pub without_amount: u64,
    /// How many runs of the period have journals that cannot be read.
    pub unreadable_runs: u64,
}

impl Summary {
    /// How many findings there are.
    pub fn differences(&self) -> u64 {
        self.counts.values().sum()
    }

    /// How many findings get a review from [`Reconciliation::open_reviews`].
    pub fn disputable(&self) -> u64 {
        self.counts.iter().filter(|(kind, _)| kind.discrepancy().is_some()).map(|(_, count)| count).sum()
    }

    /// Whether everything was compared, and nothing differs.
    pub fn agrees(&self) -> bool {
        self.differences() == 0 && self.unreadable_runs == 0
    }
}

/// What [`Reconciliation::open_reviews`] has done.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Reviews {
    /// How many reviews were opened.
    pub opened: u64,
    /// How many findings had a review already, open or decided.
    pub already: u64,
    /// The refusal that ended the work, if there was one.
    pub refused: Option<String>,
}

/// A statement, compared with the journals.
#[derive(Debug)]
pub struct Reconciliation {
    summary: Summary,
    spill: Spill,
    /// The days of the period and of all lines.
    covered: Range<Timestamp>,
}

/// Whose a key is.
enum Owner {
    Effect(Effect),
    Other(PassedOverAs),
    Nobody,
    Unreadable(String),
}

impl Reconciliation {
    /// Compares a statement with the effects of its step, of one tenant or of all. Changes nothing.
    ///
    /// # Errors
    /// When no saga has the step, the store does not answer, or the temporary file fails.
    pub async fn of(
        statement: Statement,
        operator: &Operator,
        tenant: Option<&str>,
        mut progress: impl FnMut(Progress),
    ) -> Result<Reconciliation, Error> {
        let Statement { step, layout, spill, lines, passed_over, period, covered } = statement;
        let mut effects = operator.effects(&step, period, tenant).await?.map_err(Error::Setting)?;
        let mut done = 0;
        while let Some(page) = effects.next().await? {
            page.iter().try_for_each(|effect| spill.add_effect(effect))?;
            done += page.len() as u64;
            progress(Progress { stage: Stage::Journals, done, of: None });
        }
        spill.sort()?;
        let summary = Summary {
            step,
            tenant: tenant.map(str::to_owned),
            layout,
            lines,
            lines_passed_over: passed_over,
            agreeing: 0,
            counts: BTreeMap::new(),
            totals: BTreeMap::new(),
            without_amount: 0,
            unreadable_runs: effects.unreadable(),
        };
        let mut this = Reconciliation { summary, spill, covered };
        this.compare_lines(operator, progress).await?;
        this.compare_unbooked(operator).await?;
        this.summary.totals.values_mut().for_each(|total| total.difference = total.statement - total.journals);
        Ok(this)
    }

    /// The numbers.
    pub fn summary(&self) -> &Summary {
        &self.summary
    }

    /// The findings, by kind and then by line.
    pub fn findings(&self) -> impl Iterator<Item = Result<Finding, Error>> {
        spill::all(|place| self.spill.findings_after(place))
    }

    /// The lines that took no part, in their order.
    pub fn passed_over(&self) -> impl Iterator<Item = Result<PassedOver, Error>> {
        spill::all(|place| self.spill.passed_over_after(place))
    }

    /// Opens a review for each finding that has a [`Kind::discrepancy`] and no review yet. `source` names the statement in the reviews. The first
    /// refusal ends the work; the audit records have it.
    ///
    /// # Errors
    /// When the store does not answer. Call it again: no review is opened twice.
    pub async fn open_reviews(
        &mut self,
        operator: &Operator,
        source: &str,
        why: &str,
        mut progress: impl FnMut(Progress),
    ) -> Result<Reviews, Error> {
        let (mut reviews, mut after, of) = (Reviews::default(), 0, self.summary.disputable());
        loop {
            let page = self.spill.findings_after(after)?;
            let Some((last, _)) = page.last() else { return Ok(reviews) };
            after = *last;
            for (_, finding) in page {
                let (Some(kind), Some(effect)) = (finding.kind.discrepancy(), &finding.effect) else { continue };
                let lines: String = finding.lines.iter().map(|line| format!(", line {line}")).collect();
                match operator.dispute(effect, kind, &format!("{} ({source}{lines})", finding.words), why).await? {
                    Answer::Done { .. } | Answer::Proposed { .. } => reviews.opened += 1,
                    Answer::Already { .. } => reviews.already += 1,
                    Answer::Refused { why } => return Ok(Reviews { refused: Some(why), ..reviews }),
                }
                let done = reviews.opened + reviews.already;
                progress(Progress { stage: Stage::Reviews, done, of: Some(of) });
                if done == of {
                    return Ok(reviews);
                }
            }
        }
    }

    async fn compare_lines(&mut self, operator: &Operator, mut progress: impl FnMut(Progress)) -> Result<(), Error> {
        let (mut last, mut owner, mut tally) = (None::<Booking>, Owner::Nobody, Tally::default());
        let (mut done, of) = (0, Some(self.summary.lines));
        loop {
            let page = self.spill.bookings_after(last.as_ref())?;
            if page.is_empty() {
                break;
            }
            done += page.len() as u64;
            let mut keys: Vec<&str> = page.iter().map(|booking| booking.key.as_str()).collect();
            keys.dedup();
            keys.retain(|key| last.as_ref().is_none_or(|last| last.key != *key));
            let mut owners = self.owners(operator, &keys).await?.into_iter().peekable();
            for booking in page {
                let begins_a_key = last.as_ref().is_none_or(|last| last.key != booking.key);
                let finished = owners.next_if(|_| begins_a_key).map(|next| std::mem::replace(&mut owner, next));
                if let Some(Owner::Effect(effect)) = finished {
                    self.compare(operator, effect, std::mem::take(&mut tally)).await?;
                }
                self.count(&booking, &owner, &mut tally)?;
                last = Some(booking);
            }
            progress(Progress { stage: Stage::Comparison, done, of });
        }
        match owner {
            Owner::Effect(effect) => self.compare(operator, effect, tally).await,
            _ => Ok(()),
        }
    }

    async fn compare_unbooked(&mut self, operator: &Operator) -> Result<(), Error> {
        let mut after = 0;
        loop {
            let page = self.spill.unbooked_after(after)?;
            let Some((last, _)) = page.last() else { return Ok(()) };
            after = *last;
            for (_, effect) in page {
                self.compare(operator, effect, Tally::default()).await?;
            }
        }
    }

    /// The owner of each key, in their order.
    async fn owners(&mut self, operator: &Operator, keys: &[&str]) -> Result<Vec<Owner>, Error> {
        let mut owners = Vec::new();
        for keys in keys.chunks(TOGETHER) {
            let mut lookups = Vec::new();
            for key in keys {
                let of_the_period = self.spill.effect(key)?;
                // The other side may book an effect days after it was sent, and refund it months later.
                lookups.push(async move {
                    if of_the_period.is_some() { Ok(of_the_period) } else { operator.effect(key).await }
                });
            }
            for found in join_all(lookups).await {
                owners.push(self.owner(found)?);
            }
        }
        Ok(owners)
    }

    fn owner(&self, found: Result<Option<Effect>, ClientError>) -> Result<Owner, Error> {
        Ok(match found {
            Ok(None) => Owner::Nobody,
            Ok(Some(effect)) if self.summary.tenant.as_ref().is_some_and(|tenant| *tenant != effect.tenant) => {
                Owner::Other(PassedOverAs::OtherTenant)
            }
            Ok(Some(effect)) if effect.step != self.summary.step => Owner::Other(PassedOverAs::OtherStep),
            Ok(Some(effect)) => Owner::Effect(effect),
            Err(error @ ClientError::Store(_)) => return Err(error.into()),
            Err(error) => Owner::Unreadable(error.to_string()),
        })
    }

    /// Adds a line to the tally of its effect. A line without an effect stands for itself.
    fn count(&mut self, booking: &Booking, owner: &Owner, tally: &mut Tally) -> Result<(), Error> {
        let alone = match owner {
            Owner::Other(why) => {
                self.summary.lines -= 1;
                self.summary.lines_passed_over += 1;
                let text = booking.key.clone();
                return self.spill.add_passed_over(&PassedOver { line: booking.line, why: *why, text });
            }
            Owner::Effect(_) => None,
            Owner::Nobody if booking.key.is_empty() => Some((Kind::OfNoRun, "the line has no key")),
            Owner::Nobody => Some((Kind::OfNoRun, "no run in the store made this key")),
            Owner::Unreadable(why) => Some((Kind::Unreadable, why.as_str())),
        };
        self.add(booking.amount.clone(), |total| &mut total.statement);
        let Some((kind, words)) = alone else {
            tally.add(booking);
            return Ok(());
        };
        let mut tally = Tally::default();
        tally.add(booking);
        self.found(&tally.finding(kind, &booking.key, None, words.to_owned()))
    }

    async fn compare(&mut self, operator: &Operator, effect: Effect, tally: Tally) -> Result<(), Error> {
        let (is_earlier, is_booked) = (effect.at < self.covered.start, tally.bookings + tally.refunds > 0);
        self.add(judge::expected(&effect, &tally, is_earlier), |total| &mut total.journals);
        if effect.state == EffectState::InDoubt {
            self.add(effect.amount.as_ref().map(Money::of), |total| &mut total.in_doubt);
        }
        self.summary.without_amount += u64::from(is_booked && effect.amount.is_none());
        let Some(mut kind) = judge::judge(&effect, &tally, is_earlier) else {
            self.summary.agreeing += u64::from(is_booked);
            return Ok(());
        };
        let stands_once = tally.bookings == 1 && tally.refunds == 0;
        if kind == Kind::OnlyThere
            && stands_once
            && operator.undone_at(&effect).await?.is_some_and(|at| at >= self.covered.end)
        {
            kind = Kind::UndoneLater;
        }
        let (key, words) = (effect.key.clone(), judge::words(kind, &effect, &tally));
        self.found(&tally.finding(kind, &key, Some(effect), words))
    }

    fn add(&mut self, money: Option<Money>, sum: impl Fn(&mut Total) -> &mut i128) {
        if let Some(money) = money.filter(|_| self.summary.layout.amount_column.is_some()) {
            *sum(self.summary.totals.entry(money.currency).or_default()) += money.units;
        }
    }

    fn found(&mut self, finding: &Finding) -> Result<(), Error> {
        *self.summary.counts.entry(finding.kind).or_default() += 1;
        self.spill.add_finding(finding)
    }
}
