//! Matches each line to an effect: by its effect key, by a truncated key, or by another reference.

use crate::booking::{Booking, Entry, Fallback, Key, MIN_WORD_LENGTH};
use crate::error::{Error, excerpt};
use crate::finding::{Finding, Kind, Money, PassedOver, PassedOverAs, Place};
use crate::options::Match;
use crate::progress::{Progress, Stage};
use crate::setting::Setting;
use crate::spill::{MAX_CANDIDATES, StoredEffect};
use crate::statement::{Statement, key};
use crate::summary::Summary;
use crate::tally::{MatchedLine, Movement};
use futures_util::future::join_all;
use saga_core::operator::{Effect, EffectDetails, EffectState, Operator};
use saga_core::{ClientError, KeyForm, Timestamp};
use saga_model::definition::Values;
use serde_json::Value;
use std::collections::BTreeSet;

const CONCURRENT_LOOKUPS: usize = 25;

/// The result of looking up a line's effect.
enum Lookup {
    /// The candidate effects. Never empty.
    Effects(Vec<StoredEffect>),
    /// An effect of another step or tenant.
    Other(PassedOverAs),
    NotFound,
    /// The run's journal cannot be read, for this reason.
    Unreadable(String),
}

/// How badly an effect fits a line. The fields are compared in order, and the effect with the lowest rank is chosen.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    has_other_amount: bool,
    has_other_state: bool,
    is_outside_period: bool,
    /// Whether the effect already has a line with the same movement.
    is_taken: bool,
    sent: Timestamp,
}

pub(crate) struct Matcher<'a> {
    pub(crate) statement: &'a mut Statement,
    pub(crate) summary: &'a mut Summary,
    pub(crate) operator: &'a Operator,
    /// Whether the step declares `provisional`. Its effect is then a hold, which a statement lists as an authorization.
    pub(crate) is_provisional: bool,
    /// The numbers of positive and of negative lines that match an effect, and are not marked as refunds.
    pub(crate) signs: [u64; 2],
    /// The batch totals that match no effect.
    pub(crate) batches: Vec<Booking>,
}

/// Returns whether a saga in the store declares the step as `provisional`.
pub(crate) async fn is_provisional(operator: &Operator, step: &str) -> Result<bool, Error> {
    let definitions = operator.definitions().await?;
    let mut metadata = definitions.iter().filter_map(|(row, _)| Values::read(&row.machine));
    Ok(metadata.any(|values| values.provisional.contains(step)))
}

/// Returns the text by which a line without an effect key may refer to this effect.
fn reference(details: &EffectDetails, by: &Match) -> Option<String> {
    match by {
        Match::RunKey => Some(details.effect.run_key.clone()),
        Match::Label(name) => details.labels.iter().find(|(label, _)| label == name).map(|(_, value)| value.clone()),
        Match::Output(path) => {
            let output: Value = serde_json::from_slice(details.output.as_ref()?.bytes()).ok()?;
            let field = |value: &Value, name: &String| {
                value.get(name).or_else(|| value.get(name.parse::<usize>().ok()?)).cloned()
            };
            match path.iter().try_fold(output, |value, name| field(&value, name))? {
                Value::String(text) => Some(text),
                Value::Number(number) => Some(number.to_string()),
                _ => None,
            }
        }
    }
}

/// Chooses which of a line's amounts to compare with an effect: an equal one, or else one in the same currency.
fn amount_for<'a>(booking: &'a Booking, effect: &Effect) -> Option<&'a Money> {
    let Some(expected) = Money::of(effect) else { return booking.amount.as_ref() };
    let equal = booking.amounts().find(|amount| amount.abs() == expected);
    equal.or_else(|| booking.amounts().find(|amount| amount.currency == expected.currency)).or(booking.amount.as_ref())
}

fn has_same_amount(booking: &Booking, effect: &Effect) -> bool {
    Money::of(effect).is_some_and(|expected| booking.amounts().any(|amount| amount.abs() == expected))
}

impl Matcher<'_> {
    /// Copies the effects that may have a line in the statement to the temporary file.
    pub(crate) async fn load_effects(&mut self, progress: &mut impl FnMut(Progress)) -> Result<(), Error> {
        let Statement { options, scope, spill, contents, .. } = &*self.statement;
        let by = options.match_by.clone().unwrap_or_default();
        // If lines have references, also load the effects sent up to `delay` before the statement's first day. A key
        // can be looked up in the store later, but a reference matches only the effects that are loaded here.
        let start = Timestamp(scope.covered.start.0 - if contents.has_references { scope.delay } else { 0 });
        let effects = self.operator.effects(&options.step, start..scope.covered.end, self.summary.tenant.as_deref());
        let mut effects = effects.await?.map_err(Error::Setting)?.with_earlier();
        let mut done = 0;
        let mut confirmed = 0;
        let mut referable = 0;
        while let Some(page) = effects.next_with_details().await? {
            for details in &page {
                let effect = &details.effect;
                let id = spill.add_effect(effect, details.was_confirmed)?;
                let reference = reference(details, &by);
                confirmed += u64::from(details.was_confirmed);
                referable += u64::from(reference.is_some());
                let adopted = Some(&effect.key).filter(|key| KeyForm::of(key).is_none());
                let aliases = reference.iter().chain(adopted);
                for alias in aliases.filter(|alias| contents.has_references && !alias.is_empty()) {
                    spill.add_alias(alias, id, false)?;
                }
                if contents.has_compact_keys {
                    for form in [KeyForm::Short, KeyForm::Uuid] {
                        spill.add_alias(&effect.key_in(form), id, false)?;
                        spill.add_alias(&effect.undo_key_in(form), id, true)?;
                    }
                }
            }
            done += page.len() as u64;
            progress(Progress { stage: Stage::Journals, done, of: None });
        }
        self.summary.unreadable_runs = effects.unreadable();
        if confirmed == 0 || referable > 0 {
            return spill.index_effects();
        }
        // There are confirmed effects, but none has the reference that `--match` names.
        let missing = match by {
            Match::Label(name) => format!("the label `{name}`"),
            _ => "a string or number at that path in its output".to_owned(),
        };
        Err(Error::Setting(format!("`--match`: no effect of the period has {missing}")))
    }

    /// Excludes the lines that another file reports too. Call this after the effects are loaded.
    pub(crate) fn exclude_copies(&mut self) -> Result<(), Error> {
        let Some(copies) = self.statement.copies.take() else { return Ok(()) };
        let mut after = 0;
        while let page = self.statement.spill.bookings_after(after)?
            && let Some((last, _)) = page.last()
        {
            after = *last;
            for (id, booking) in &page {
                let effects = self.candidates(booking)?;
                let unknown = if effects.is_empty() { booking.key.as_ref().map(Key::text) } else { None };
                copies.set_effects(*id, effects.iter().map(|stored| stored.effect.key.as_str()).chain(unknown))?;
            }
        }
        self.statement.contents.bookings -= copies.exclude_from(&mut self.statement.spill)?;
        Ok(())
    }

    /// Matches every line. A line without an effect becomes a finding, or is excluded from the comparison.
    pub(crate) async fn match_lines(&mut self, progress: &mut impl FnMut(Progress)) -> Result<(), Error> {
        let mut after = 0;
        let mut done = 0;
        loop {
            let page = self.statement.spill.bookings_after(after)?;
            let Some((last, _)) = page.last() else { return Ok(()) };
            after = *last;
            for lines in page.chunks(CONCURRENT_LOOKUPS) {
                let mut lookups = Vec::new();
                let operator = self.operator;
                for (_, booking) in lines {
                    let stored = self.candidates(booking)?;
                    // Fall back to the store: the provider may book an effect days later, and refund it months later.
                    let key = if stored.is_empty() { booking.key.as_ref() } else { None };
                    lookups.push(async move { (stored, look_up(operator, key).await) });
                }
                for ((id, booking), (stored, found)) in lines.iter().zip(join_all(lookups).await) {
                    let lookup =
                        if stored.is_empty() { self.resolve(booking, found)? } else { Lookup::Effects(stored) };
                    self.record(*id, booking, lookup)?;
                }
            }
            done += page.len() as u64;
            progress(Progress { stage: Stage::Comparison, done, of: Some(self.statement.contents.bookings) });
        }
    }

    /// Returns the effects in the temporary file that the line may belong to.
    fn candidates(&self, booking: &Booking) -> Result<Vec<StoredEffect>, Error> {
        let spill = &self.statement.spill;
        match &booking.key {
            Some(Key::Long { effect, .. }) => return spill.effects_with_key(effect),
            Some(Key::Compact(key)) => return spill.effects_with_alias(key),
            None => {}
        }
        let texts = || booking.references.iter().map(String::as_str);
        let whole = texts().map(|text| spill.effects_with_alias(text));
        let truncated = texts().flat_map(key::fragments).map(|prefix| spill.effects_with_key_prefix(&prefix));
        for found in whole.chain(truncated) {
            let found = found?;
            if !found.is_empty() {
                return Ok(found);
            }
        }
        self.candidates_by_word(&booking.references)
    }

    /// Returns the effects that a single word of the references names.
    fn candidates_by_word(&self, references: &[String]) -> Result<Vec<StoredEffect>, Error> {
        let spill = &self.statement.spill;
        // A reference may contain punctuation, or directly follow a label, as in `SVWZ+order-17`.
        let mut tried = BTreeSet::new();
        for separators in [&[][..], &[':', ';', ',', '.', '/', '+', '#']] {
            let is_separator = |character: char| character.is_whitespace() || separators.contains(&character);
            let mut found = references
                .iter()
                .flat_map(|text| text.split(is_separator))
                .map(|word| word.trim_matches(|character: char| !character.is_alphanumeric()))
                .filter(|word| word.len() >= MIN_WORD_LENGTH && tried.insert(*word))
                .map(|word| spill.effects_with_alias(word))
                .collect::<Result<Vec<_>, _>>()?;
            found.retain(|effects| !effects.is_empty());
            match found.len() {
                0 => {}
                1 => return Ok(found.remove(0)),
                // A line that names several effects cannot be divided among them.
                _ => break,
            }
        }
        Ok(Vec::new())
    }

    /// Interprets the store lookup for a line whose effect is not in the temporary file.
    fn resolve(&self, booking: &Booking, found: Result<Option<(Effect, bool)>, ClientError>) -> Result<Lookup, Error> {
        let spill = &self.statement.spill;
        Ok(match found {
            Ok(Some((effect, _))) if self.summary.tenant.as_ref().is_some_and(|tenant| *tenant != effect.tenant) => {
                Lookup::Other(PassedOverAs::OtherTenant)
            }
            Ok(Some((effect, _))) if effect.step != self.summary.step => Lookup::Other(PassedOverAs::OtherStep),
            Ok(Some((effect, by_undo_key))) => {
                // The lookup for an earlier line may already have added this effect.
                if let Some(stored) = spill.effects_with_key(&effect.key)?.pop() {
                    return Ok(Lookup::Effects(vec![StoredEffect { by_undo_key, ..stored }]));
                }
                let id = spill.add_effect(&effect, false)?;
                Lookup::Effects(vec![StoredEffect { id, effect, was_confirmed: false, by_undo_key }])
            }
            // The key may be truncated within the step name.
            Ok(None) if let Some(Key::Long { effect, .. }) = &booking.key => {
                let truncated = spill.effects_with_key_prefix(effect)?;
                if truncated.is_empty() { Lookup::NotFound } else { Lookup::Effects(truncated) }
            }
            Ok(None) => Lookup::NotFound,
            Err(error @ ClientError::Store(_)) => return Err(error.into()),
            Err(error) => Lookup::Unreadable(error.to_string()),
        })
    }

    fn is_hold(&self, booking: &Booking) -> bool {
        self.is_provisional && booking.is_authorization
    }

    /// Whether a failed or pending line is compared like a booked one, instead of staying passed over.
    ///
    /// For example, a restore loses a run that has put a hold on a card. That pending line is all that is left of it.
    fn counts_although_unbooked(&self, booking: &Booking, lookup: &Lookup) -> bool {
        match lookup {
            Lookup::Effects(_) => self.is_hold(booking),
            Lookup::NotFound | Lookup::Unreadable(_) => {
                let is_ours_and_pending = booking.key.is_some() && booking.entry == Entry::Pending;
                is_ours_and_pending || self.is_hold(booking)
            }
            Lookup::Other(_) => false,
        }
    }

    /// Stores a line as a match, as a finding, or as passed over.
    fn record(&mut self, id: i64, booking: &Booking, lookup: Lookup) -> Result<(), Error> {
        // Failed and pending lines were listed as passed over when the file was read.
        let mut is_passed_over = !booking.is_booked();
        if is_passed_over && self.counts_although_unbooked(booking, &lookup) {
            self.statement.spill.remove_passed_over(id)?;
            is_passed_over = false;
        }
        let options = &self.statement.options;
        if booking.is_batch_total && matches!(lookup, Lookup::NotFound) {
            self.batches.push(booking.clone());
        }
        let is_in_another_currency = (booking.amount.as_ref().zip(options.currency.as_ref()))
            .is_some_and(|(amount, currency)| amount.currency != *currency);
        let (reason, text) = match (lookup, &booking.fallback) {
            (Lookup::Effects(effects), Fallback::ProbableFee(text))
                if !effects.iter().any(|stored| has_same_amount(booking, &stored.effect)) =>
            {
                (PassedOverAs::Fee, text.clone())
            }
            (Lookup::Effects(effects), _) => {
                self.summary.lines += u64::from(!is_passed_over);
                return self.add_match(id, booking, &effects);
            }
            _ if is_passed_over => return Ok(()),
            (_, Fallback::ProbableFee(text)) => (PassedOverAs::Fee, text.clone()),
            (_, Fallback::PassOver(reason, text)) => (*reason, text.clone()),
            (Lookup::Other(reason), _) => (reason, booking.text()),
            (Lookup::Unreadable(reason), _) => return self.add_finding(id, booking, Kind::Unreadable, reason),
            (Lookup::NotFound, _) if booking.key.is_none() && is_in_another_currency => {
                (PassedOverAs::OtherCurrency, booking.text())
            }
            (Lookup::NotFound, _) if booking.key.is_none() && options.ignores_other_lines => {
                (PassedOverAs::OtherLine, booking.text())
            }
            (Lookup::NotFound, _) => {
                let description = match booking.key {
                    Some(_) if booking.entry == Entry::Pending => {
                        "the payment is pending, and its key belongs to no run in the store or to no call of its run"
                    }
                    Some(_) => "the key belongs to no run in the store, or its run has not made that call",
                    None if booking.is_batch_total => "the line is a batch without details: pass its camt.054 too",
                    None if booking.references.is_empty() => "the line has no key",
                    None => "the line has no key, and its text identifies no effect",
                };
                return self.add_finding(id, booking, Kind::OfNoRun, description.to_owned());
            }
        };
        let Place { source, line, .. } = self.statement.place(booking);
        // Restore the original sign: in lines that are passed over, credits to the account are positive.
        let amount = booking.amount.as_ref().map(|amount| amount.times(options.sign()));
        self.statement.spill.add_passed_over(id, &PassedOver { line, source, amount, why: reason, text })
    }

    /// Reports a line that has no effect, and adds it to the totals.
    fn add_finding(&mut self, id: i64, booking: &Booking, kind: Kind, description: String) -> Result<(), Error> {
        let movement = self.statement.movement(booking, booking.has_undo_key()).unwrap_or(Movement::Refund);
        let amount = booking.amount.as_ref().map(|amount| signed(amount, movement).less(booking.refunded.as_ref()));
        if let Some(amount) = &amount {
            self.summary.totals.entry(amount.currency.clone()).or_default().statement += amount.units;
        }
        self.summary.lines += 1;
        *self.summary.counts.entry(kind).or_default() += 1;
        let places = vec![self.statement.place(booking)];
        let finding = Finding::new(kind, booking.text(), places, Vec::from_iter(amount), description);
        let finding = Finding { reference: booking.order_reference.clone(), ..finding };
        self.statement.spill.add_finding(Some(id), &finding)
    }

    /// Assigns a line to the best candidate effect. Prefers, in this order, an effect that has the same amount, whose
    /// state fits the line, that was sent in the period, that has no line with this movement yet, and that is oldest.
    fn add_match(&mut self, id: i64, booking: &Booking, effects: &[StoredEffect]) -> Result<(), Error> {
        let statement = &*self.statement;
        let place = self.statement.place(booking);
        if let Some(ambiguity) = booking.ambiguity.and_then(|index| statement.contents.ambiguities.get(index)) {
            return Err(Error::Ambiguous(ambiguity.clone()));
        }
        if effects.len() > MAX_CANDIDATES {
            return Err(Error::Setting(format!(
                "{place}: `{}` matches more than {MAX_CANDIDATES} effects: use `--match` with a value that identifies a payment",
                excerpt(&booking.text())
            )));
        }
        let has_undo_key = booking.has_undo_key() || effects.iter().any(|stored| stored.by_undo_key);
        let movement = statement.movement(booking, has_undo_key).ok_or_else(|| {
            let choices = [("unsigned", "it is a refund"), ("signed", "it is a returned refund")];
            let text = format!("{place} refers to a refund, but has the sign of a payment");
            Error::ask(Setting::RefundAmounts, text, choices)
        })?;
        let is_hold = movement == Movement::PaymentAttempt && self.is_hold(booking);
        let movement = if is_hold { Movement::Hold } else { movement };
        let mut best: Option<(Rank, &StoredEffect)> = None;
        for stored in effects {
            let effect = &stored.effect;
            let is_taken = effects.len() > 1 && statement.spill.has_match(stored.id, movement)?;
            let fits_state = match movement {
                Movement::Payment | Movement::Hold => effect.state != EffectState::NotThere,
                Movement::PaymentAttempt => effect.state == EffectState::NotThere,
                Movement::Refund | Movement::Return | Movement::RefundAttempt | Movement::Void => {
                    effect.state == EffectState::Undone
                }
            };
            let is_due = statement.scope.period.contains(&effect.at);
            let rank = Rank {
                has_other_amount: !has_same_amount(booking, effect),
                has_other_state: !fits_state,
                is_outside_period: !is_due,
                is_taken,
                sent: effect.at,
            };
            if best.is_none_or(|(best_rank, _)| rank < best_rank) {
                best = Some((rank, stored));
            }
        }
        let Some((_, stored)) = best else { return Ok(()) };
        let amount = amount_for(booking, &stored.effect).map(|amount| signed(amount, movement));
        let at = booking.day.as_ref().map(|(_, at)| *at);
        let refunded = booking.refunded.clone();
        let Booking { entry, later_status, .. } = *booking;
        let line = MatchedLine { place, at, movement, entry, later_status, amount, refunded };
        let may_be_effect = booking.is_booked() && !has_undo_key && !booking.names_refund();
        self.signs[usize::from(booking.is_negative())] += u64::from(may_be_effect);
        statement.spill.add_match(id, stored.id, &line)
    }
}

/// Makes the amount of a refund or a void negative, whatever its sign in the file.
fn signed(amount: &Money, movement: Movement) -> Money {
    if matches!(movement, Movement::Refund | Movement::Void) { amount.abs().times(-1) } else { amount.clone() }
}

/// Looks a key up in the store. Returns its effect, and whether the key is the effect's undo key.
async fn look_up(operator: &Operator, key: Option<&Key>) -> Result<Option<(Effect, bool)>, ClientError> {
    let Some(key) = key else { return Ok(None) };
    match (operator.effect(key.text()).await?, key) {
        (None, Key::Compact(key)) => Ok(operator.undone_effect(key).await?.map(|effect| (effect, true))),
        (effect, _) => Ok(effect.map(|effect| (effect, false))),
    }
}
