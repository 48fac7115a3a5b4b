//! Finds the effect of each line: by its effect key, by a key that was cut off, or by another reference.

use crate::booking::{Booking, Key};
use crate::error::{Error, excerpt};
use crate::finding::{Finding, Kind, Money, PassedOver, PassedOverAs, Place};
use crate::options::Match;
use crate::progress::{Progress, Stage};
use crate::setting::Setting;
use crate::spill::{Known, MOST_CANDIDATES};
use crate::statement::{Statement, key};
use crate::summary::Summary;
use crate::tally::{MatchedLine, Movement};
use futures_util::future::join_all;
use saga_core::operator::{Effect, EffectDetails, EffectState, Operator};
use saga_core::{ClientError, KeyForm, Timestamp};
use serde_json::Value;
use std::collections::BTreeSet;

/// So many keys are looked up in the store at once.
const TOGETHER: usize = 25;

/// A shorter word within a text is too likely to equal a reference by chance.
const SHORTEST_WORD: usize = 5;

/// What a line belongs to.
enum Owner {
    /// One of these effects. There is at least one.
    Effects(Vec<Known>),
    Other(PassedOverAs),
    Nobody,
    Unreadable(String),
}

pub(crate) struct Matcher<'a> {
    pub(crate) statement: &'a mut Statement,
    pub(crate) summary: &'a mut Summary,
    pub(crate) operator: &'a Operator,
}

/// The text by which a line without an effect key may refer to this effect.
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

/// The amount of a line that is compared with this effect: one that equals its amount, or else one in its currency.
fn amount_for<'a>(booking: &'a Booking, effect: &Effect) -> Option<&'a Money> {
    let own = effect.amount.as_ref().map(Money::of);
    let all = [&booking.amount, &booking.original, &booking.without_fee];
    let find = |fits: fn(&Money, &Money) -> bool| {
        all.into_iter().flatten().find(|it| own.as_ref().is_some_and(|own| fits(it, own)))
    };
    find(|it, own| it.abs() == *own).or_else(|| find(|it, own| it.currency == own.currency)).or(booking.amount.as_ref())
}

fn has_the_amount(booking: &Booking, effect: &Effect) -> bool {
    amount_for(booking, effect).zip(effect.amount.as_ref()).is_some_and(|(line, own)| line.abs() == Money::of(own))
}

impl Matcher<'_> {
    /// Reads the effects that may have a line in the statement.
    pub(crate) async fn load_effects(&mut self, progress: &mut impl FnMut(Progress)) -> Result<(), Error> {
        let Statement { options, scope, spill, has_compact_keys, has_references, .. } = &*self.statement;
        let by = options.match_by.clone().unwrap_or_default();
        // A line with a key finds an earlier effect in the store. Other references need it in the temporary file.
        let start = Timestamp(scope.covered.start.0 - if *has_references { scope.delay } else { 0 });
        let effects = self.operator.effects(&options.step, start..scope.covered.end, self.summary.tenant.as_deref());
        let mut effects = effects.await?.map_err(Error::Setting)?.with_earlier();
        let (mut done, mut confirmed, mut referable) = (0, 0, 0);
        while let Some(page) = effects.next_with_details().await? {
            for details in &page {
                let effect = &details.effect;
                let (id, reference) = (spill.add_effect(effect, details.was_confirmed)?, reference(details, &by));
                confirmed += u64::from(details.was_confirmed);
                referable += u64::from(reference.is_some());
                let adopted = Some(&effect.key).filter(|key| KeyForm::of(key).is_none());
                for alias in reference.iter().chain(adopted).filter(|alias| *has_references && !alias.is_empty()) {
                    spill.add_alias(alias, id, false)?;
                }
                for form in [KeyForm::Short, KeyForm::Uuid].into_iter().filter(|_| *has_compact_keys) {
                    spill.add_alias(&effect.key_in(form), id, false)?;
                    spill.add_alias(&effect.undo_key_in(form), id, true)?;
                }
            }
            done += page.len() as u64;
            progress(Progress { stage: Stage::Journals, done, of: None });
        }
        self.summary.unreadable_runs = effects.unreadable();
        let lacks = match by {
            _ if confirmed == 0 || referable > 0 => return spill.index_effects(),
            Match::Label(name) => format!("the label `{name}`"),
            _ => "a readable text or number at that place in its output".to_owned(),
        };
        Err(Error::Setting(format!("`--match`: no effect of the period has {lacks}")))
    }

    /// Matches every line. A line without an effect becomes a finding, or is passed over.
    pub(crate) async fn match_lines(&mut self, progress: &mut impl FnMut(Progress)) -> Result<(), Error> {
        let (mut after, mut done) = (0, 0);
        loop {
            let page = self.statement.spill.bookings_after(after)?;
            let Some((last, _)) = page.last() else { return Ok(()) };
            after = *last;
            for lines in page.chunks(TOGETHER) {
                let (mut lookups, operator) = (Vec::new(), self.operator);
                for (_, booking) in lines {
                    let known = self.known(booking)?;
                    // The other side may book an effect days after it was sent, and refund it months later.
                    let key = booking.key.as_ref().filter(|_| known.is_empty());
                    lookups.push(async move { (known, look_up(operator, key).await) });
                }
                for ((id, booking), (known, found)) in lines.iter().zip(join_all(lookups).await) {
                    let owner = if known.is_empty() { self.owner(booking, found)? } else { Owner::Effects(known) };
                    self.record(*id, booking, owner)?;
                }
            }
            done += page.len() as u64;
            progress(Progress { stage: Stage::Comparison, done, of: Some(self.statement.bookings) });
        }
    }

    /// The effects in the temporary file that the line may belong to.
    fn known(&self, booking: &Booking) -> Result<Vec<Known>, Error> {
        let spill = &self.statement.spill;
        match &booking.key {
            Some(Key::Long { effect, .. }) => return spill.effects_with_key(effect),
            Some(Key::Compact(key)) => return spill.effects_with_alias(key),
            None => {}
        }
        let texts = || booking.references.iter().map(String::as_str);
        let whole = texts().map(|text| spill.effects_with_alias(text));
        let cut = texts().flat_map(key::fragments).map(|prefix| spill.effects_with_key_prefix(&prefix));
        for found in whole.chain(cut) {
            let found = found?;
            if !found.is_empty() {
                return Ok(found);
            }
        }
        // A reference may have punctuation within it, or stand directly after a label: `SVWZ+order-17`.
        for separators in [&[][..], &[':', ';', ',', '.', '/', '+', '#']] {
            let words = texts().flat_map(|text| text.split(|it: char| it.is_whitespace() || separators.contains(&it)));
            let words = words.map(|word| word.trim_matches(|character: char| !character.is_alphanumeric()));
            let words: BTreeSet<&str> = words.filter(|word| word.len() >= SHORTEST_WORD).collect();
            let mut found = words.iter().map(|word| spill.effects_with_alias(word)).collect::<Result<Vec<_>, _>>()?;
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

    /// The owner of a line whose effect is not in the temporary file, by the answer of the store.
    fn owner(&self, booking: &Booking, found: Result<Option<(Effect, bool)>, ClientError>) -> Result<Owner, Error> {
        let spill = &self.statement.spill;
        Ok(match found {
            Ok(Some((effect, _))) if self.summary.tenant.as_ref().is_some_and(|tenant| *tenant != effect.tenant) => {
                Owner::Other(PassedOverAs::OtherTenant)
            }
            Ok(Some((effect, _))) if effect.step != self.summary.step => Owner::Other(PassedOverAs::OtherStep),
            Ok(Some((effect, by_undo_key))) => {
                // An earlier line may have added it.
                let known = spill.effects_with_key(&effect.key)?.pop();
                let known = match known {
                    Some(known) => known,
                    None => Known { id: spill.add_effect(&effect, false)?, effect, was_confirmed: false, by_undo_key },
                };
                Owner::Effects(vec![Known { by_undo_key, ..known }])
            }
            Ok(None) => match &booking.key {
                // The key may be cut off within the name of its step.
                Some(Key::Long { effect, .. }) => {
                    let cut = spill.effects_with_key_prefix(effect)?;
                    if cut.is_empty() { Owner::Nobody } else { Owner::Effects(cut) }
                }
                _ => Owner::Nobody,
            },
            Err(error @ ClientError::Store(_)) => return Err(error.into()),
            Err(error) => Owner::Unreadable(error.to_string()),
        })
    }

    fn record(&mut self, id: i64, booking: &Booking, owner: Owner) -> Result<(), Error> {
        let (place, options) = (self.statement.place(booking), &self.statement.options);
        let is_in_another_currency = (booking.amount.as_ref().zip(options.currency.as_ref()))
            .is_some_and(|(amount, currency)| amount.currency != *currency);
        let (kind, words) = match owner {
            Owner::Effects(effects)
                if !booking.is_probably_a_fee || effects.iter().any(|it| has_the_amount(booking, &it.effect)) =>
            {
                return self.add_match(id, booking, place, &effects);
            }
            // It has been listed as passed over.
            _ if !booking.is_booked() => return Ok(()),
            _ if let Some((why, text)) = &booking.if_unmatched => {
                return self.pass_over(id, booking, *why, text.clone());
            }
            Owner::Other(why) => return self.pass_over(id, booking, why, booking.text()),
            Owner::Unreadable(why) => (Kind::Unreadable, why),
            Owner::Nobody if booking.key.is_some() => (Kind::OfNoRun, "no run in the store made this key".to_owned()),
            Owner::Nobody if is_in_another_currency => {
                return self.pass_over(id, booking, PassedOverAs::OtherCurrency, booking.text());
            }
            Owner::Nobody if options.ignores_other_lines => {
                return self.pass_over(id, booking, PassedOverAs::OtherLine, booking.text());
            }
            Owner::Nobody if booking.references.is_empty() => (Kind::OfNoRun, "the line has no key".to_owned()),
            Owner::Nobody | Owner::Effects(_) => {
                (Kind::OfNoRun, "the line has no key, and its text identifies no effect".to_owned())
            }
        };
        let has_undo_key = booking.key.as_ref().is_some_and(Key::is_undo);
        let movement = self.statement.movement(booking, has_undo_key).unwrap_or(Movement::Refund);
        let amount = booking.amount.as_ref().map(|amount| signed(amount, movement).less(booking.refunded.as_ref()));
        if let Some(amount) = &amount {
            self.summary.totals.entry(amount.currency.clone()).or_default().statement += amount.units;
        }
        self.summary.lines += 1;
        *self.summary.counts.entry(kind).or_default() += 1;
        let (lines, statement) = (vec![place.line], Vec::from_iter(amount));
        let finding = Finding { kind, key: booking.text(), lines, places: vec![place], statement, effect: None, words };
        self.statement.spill.add_finding(Some(id), &finding)
    }

    fn pass_over(&mut self, id: i64, booking: &Booking, why: PassedOverAs, text: String) -> Result<(), Error> {
        let Place { source, line, .. } = self.statement.place(booking);
        let amount = self.statement.account_amount(booking);
        self.statement.spill.add_passed_over(id, &PassedOver { line, source, amount, why, text })
    }

    /// Chooses one of the effects that a line may belong to: one with its amount that still lacks such a line.
    fn add_match(&mut self, id: i64, booking: &Booking, place: Place, effects: &[Known]) -> Result<(), Error> {
        let statement = &*self.statement;
        if let Some(question) = booking.question.and_then(|index| statement.questions.get(index)) {
            return Err(Error::Ambiguous(question.clone()));
        }
        if effects.len() > MOST_CANDIDATES {
            return Err(Error::Setting(format!(
                "{place}: `{}` fits more than {MOST_CANDIDATES} effects: use `--match` with a value that identifies a payment",
                excerpt(&booking.text())
            )));
        }
        let has_undo_key = booking.key.as_ref().is_some_and(Key::is_undo) || effects.iter().any(|it| it.by_undo_key);
        let movement = statement.movement(booking, has_undo_key).ok_or_else(|| {
            let choices = [("unsigned", "it is a refund"), ("signed", "it is a refund that came back")];
            Error::ask(
                Setting::RefundAmounts,
                format!("{place} refers to a refund, but has the sign of a payment"),
                choices,
            )
        })?;
        let mut best = None;
        for known in effects {
            let effect = &known.effect;
            let is_taken = effects.len() > 1 && statement.spill.has_match(known.id, movement)?;
            let fits_the_state = match movement {
                Movement::Payment => effect.state != EffectState::NotThere,
                Movement::Refund | Movement::Return | Movement::RefundAttempt | Movement::Void => {
                    effect.state == EffectState::Undone
                }
                Movement::Nothing => effect.state == EffectState::NotThere,
            };
            let is_due = statement.scope.period.contains(&effect.at);
            let rank = (!has_the_amount(booking, effect), !fits_the_state, !is_due, is_taken, effect.at);
            best = best.filter(|(least, _)| *least <= rank).or(Some((rank, known)));
        }
        let Some((_, known)) = best else { return Ok(()) };
        let amount = amount_for(booking, &known.effect).map(|amount| signed(amount, movement));
        let (at, refunded) = (booking.day.as_ref().map(|(_, at)| *at), booking.refunded.clone());
        let line = MatchedLine { place, at, movement, entry: booking.entry, since: booking.since, amount, refunded };
        self.summary.lines += u64::from(booking.is_booked());
        statement.spill.add_match(id, known.id, &line)
    }
}

fn signed(amount: &Money, movement: Movement) -> Money {
    amount.times(if matches!(movement, Movement::Refund | Movement::Void) { -amount.units.signum() } else { 1 })
}

/// The effect of a key in the store, and whether the key is that of its undo.
async fn look_up(operator: &Operator, key: Option<&Key>) -> Result<Option<(Effect, bool)>, ClientError> {
    let Some(key) = key else { return Ok(None) };
    match (operator.effect(key.text()).await?, key) {
        (None, Key::Compact(key)) => Ok(operator.undone_effect(key).await?.map(|effect| (effect, true))),
        (effect, _) => Ok(effect.map(|effect| (effect, false))),
    }
}
