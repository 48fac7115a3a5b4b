//! Decides whether the lines of one key agree with its effect. Knows no files and no stores.

use crate::finding::{Finding, Kind, Money};
use crate::spill::Booking;
use saga_core::operator::{Effect, EffectState};

/// A finding names at most so many lines.
const MOST_LINES: usize = 10;

/// The lines of one key, added up.
#[derive(Debug, Default)]
pub(crate) struct Tally {
    pub(crate) bookings: i64,
    pub(crate) refunds: i64,
    lines: Vec<u64>,
    /// One sum for each currency; none if the statement has no amounts.
    net: Vec<Money>,
}

impl Tally {
    pub(crate) fn add(&mut self, booking: &Booking) {
        *(if booking.is_refund() { &mut self.refunds } else { &mut self.bookings }) += 1;
        if self.lines.len() < MOST_LINES {
            self.lines.push(booking.line);
        }
        let Some(amount) = &booking.amount else { return };
        match self.net.iter_mut().find(|sum| sum.currency == amount.currency) {
            Some(sum) => sum.units += amount.units,
            None => self.net.push(amount.clone()),
        }
    }

    pub(crate) fn finding(self, kind: Kind, key: &str, effect: Option<Effect>, words: String) -> Finding {
        Finding { kind, key: key.to_owned(), lines: self.lines, statement: self.net, effect, words }
    }

    fn nets_to_nothing(&self) -> bool {
        if self.net.is_empty() { self.bookings == self.refunds } else { self.net.iter().all(|sum| sum.units == 0) }
    }

    /// Whether the lines add up to `times` the amount. Where a side has no amounts, the number of lines decides.
    fn nets_to(&self, times: i64, amount: Option<&Money>) -> bool {
        match amount.filter(|_| !self.net.is_empty()) {
            Some(amount) => {
                let wanted = Money { units: amount.units * i128::from(times), ..amount.clone() };
                self.net.iter().filter(|sum| sum.units != 0).eq([&wanted].into_iter().filter(|sum| sum.units != 0))
            }
            None => self.bookings - self.refunds == times,
        }
    }

    /// What the statement has, as the object of a sentence.
    fn words(&self) -> String {
        let sums = self.net.iter().map(Money::to_string).collect::<Vec<_>>().join(" and ");
        match (self.bookings, self.refunds, sums.is_empty()) {
            (0, 0, _) => "no line for it".to_owned(),
            (0, _, true) => "only a refund".to_owned(),
            (0, _, false) => format!("only a refund, {sums}"),
            (1, 0, true) => "it".to_owned(),
            (1, 0, false) => sums,
            (many, 0, true) => format!("it {many} times"),
            (many, 0, false) => format!("it {many} times, {sums} in all"),
            (_, _, true) => format!("it {} times and refunds it {} times", self.bookings, self.refunds),
            (_, _, false) => format!("{sums} after refunds"),
        }
    }
}

/// Whether the statement has only the refund of an effect that an earlier statement had.
fn refunds_an_earlier_one(effect: &Effect, tally: &Tally, is_earlier: bool) -> bool {
    effect.state == EffectState::Undone && is_earlier && tally.bookings == 0 && tally.refunds > 0
}

/// What the journal expects the lines of an effect to add up to. `is_earlier`: the effect was sent before the statement's first day.
pub(crate) fn expected(effect: &Effect, tally: &Tally, is_earlier: bool) -> Option<Money> {
    let amount = Money::of(effect.amount.as_ref()?);
    if refunds_an_earlier_one(effect, tally, is_earlier) {
        return Some(Money { units: -amount.units, ..amount });
    }
    (effect.state == EffectState::There).then_some(amount)
}

/// The kind of the difference; `None` if there is none.
pub(crate) fn judge(effect: &Effect, tally: &Tally, is_earlier: bool) -> Option<Kind> {
    let amount = effect.amount.as_ref().map(Money::of);
    let nets_to = |times| tally.nets_to(times, amount.as_ref());
    match effect.state {
        EffectState::There if tally.bookings - tally.refunds > 1 => Some(Kind::Twice),
        EffectState::There if nets_to(1) => None,
        EffectState::There if tally.bookings == 0 && (tally.refunds == 0 || nets_to(-1)) => Some(Kind::OnlyHere),
        EffectState::There if tally.refunds > 0 && tally.nets_to_nothing() => Some(Kind::OnlyHere),
        EffectState::There => Some(Kind::AmountDiffers),
        EffectState::Undone | EffectState::NotThere if tally.nets_to_nothing() => None,
        _ if refunds_an_earlier_one(effect, tally, is_earlier) && nets_to(-1) => None,
        EffectState::Undone | EffectState::NotThere if tally.bookings > tally.refunds => Some(Kind::OnlyThere),
        EffectState::Undone | EffectState::NotThere => Some(Kind::AmountDiffers),
        _ => Some(Kind::InDoubt),
    }
}

/// Both sides, in a sentence.
pub(crate) fn words(kind: Kind, effect: &Effect, tally: &Tally) -> String {
    let it = effect.amount.as_ref().map_or_else(|| "it".to_owned(), ToString::to_string);
    let here = match effect.state {
        _ if kind == Kind::UndoneLater => format!("has {it} as undone after the statement's last day"),
        EffectState::There => format!("has {it}"),
        EffectState::Undone => format!("has {it} as undone"),
        EffectState::NotThere => format!("has {it} as not applied"),
        _ => format!("has {it} in doubt"),
    };
    format!("the statement has {}; the journal {here}", tally.words())
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn judged(state: &str, lines: &[(i128, &str)], is_earlier: bool) -> Option<Kind> {
        let effect = json!({
            "key": "k", "run": "0199aaaa-0000-7000-8000-000000000001", "run_key": "", "tenant": "", "call": 0, "step": "charge",
            "at": "2026-03-01T00:00:00.000000Z", "state": state, "amount": {"units": 100, "currency": "eur"},
        });
        let mut tally = Tally::default();
        for (units, currency) in lines {
            tally.add(&Booking { line: 1, key: "k".into(), undo: false, amount: Some(Money::new(*units, currency)) });
        }
        judge(&serde_json::from_value(effect).unwrap(), &tally, is_earlier)
    }

    #[test]
    fn refunds_net_out_and_everything_else_is_a_finding() {
        let cases: [(&str, &[i128], Option<Kind>); 17] = [
            ("there", &[100], None),
            ("there", &[100, 100, -100], None),
            ("there", &[], Some(Kind::OnlyHere)),
            ("there", &[100, -100], Some(Kind::OnlyHere)),
            ("there", &[-100], Some(Kind::OnlyHere)),
            ("there", &[101], Some(Kind::AmountDiffers)),
            ("there", &[0], Some(Kind::AmountDiffers)),
            ("there", &[100, -30], Some(Kind::AmountDiffers)),
            ("there", &[100, 100], Some(Kind::Twice)),
            ("there", &[50, 50], Some(Kind::Twice)),
            ("undone", &[], None),
            ("undone", &[100, -60, -40], None),
            ("undone", &[100], Some(Kind::OnlyThere)),
            ("undone", &[100, -99], Some(Kind::AmountDiffers)),
            ("undone", &[-100], Some(Kind::AmountDiffers)),
            ("not_there", &[100], Some(Kind::OnlyThere)),
            ("in_doubt", &[100], Some(Kind::InDoubt)),
        ];
        for (state, units, kind) in cases {
            let lines: Vec<_> = units.iter().map(|units| (*units, "EUR")).collect();
            assert_eq!(judged(state, &lines, false), kind, "{state} {units:?}");
        }
        assert_eq!(judged("there", &[(100, "USD")], false), Some(Kind::AmountDiffers));
    }

    #[test]
    fn a_refund_stands_alone_if_its_effect_was_before_the_statement() {
        assert_eq!(judged("undone", &[(-100, "EUR")], true), None);
        assert_eq!(judged("undone", &[(-90, "EUR")], true), Some(Kind::AmountDiffers));
        assert_eq!(judged("not_there", &[(-100, "EUR")], true), Some(Kind::AmountDiffers));
    }
}
