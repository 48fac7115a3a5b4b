//! Decides whether the statement lines of an effect agree with its journal. Does no I/O.

use crate::booking::Booking;
use crate::finding::{Kind, Money};
use crate::tally::Tally;
use saga_core::Timestamp;
use saga_core::operator::{Effect, EffectState};
use std::ops::Range;

/// The time range that a statement accounts for.
#[derive(Debug, Clone)]
pub(crate) struct Scope {
    /// Effects and undos within this range must have a line.
    pub(crate) period: Range<Timestamp>,
    /// `period`, extended to include the dates of all lines.
    pub(crate) covered: Range<Timestamp>,
    /// The longest expected delay between an effect and its booking, in microseconds.
    pub(crate) delay: i64,
    /// False if refunds appear only on their payment's line. The refund of an earlier payment is then not listed.
    pub(crate) lists_refunds: bool,
}

/// An effect and its statement lines.
pub(crate) struct Case<'a> {
    pub(crate) effect: &'a Effect,
    pub(crate) was_confirmed: bool,
    pub(crate) undone_at: Option<Timestamp>,
    pub(crate) tally: &'a Tally,
    pub(crate) scope: &'a Scope,
}

impl Case<'_> {
    /// Whether the effect was sent before the statement's first day.
    pub(crate) fn is_earlier(&self) -> bool {
        self.effect.at < self.scope.covered.start
    }

    /// Whether the statement must have a line for the effect or its undo.
    pub(crate) fn is_due(&self) -> bool {
        self.scope.period.contains(&self.effect.at) || self.is_refund_due()
    }

    fn is_refund_due(&self) -> bool {
        let period = &self.scope.period;
        self.scope.lists_refunds
            && self.was_confirmed
            && self.effect.at < period.start
            && self.undone_at.is_some_and(|at| period.contains(&at))
    }

    fn is_undone_later(&self) -> bool {
        self.undone_at.is_some_and(|at| at >= self.scope.covered.end)
    }

    /// Whether this statement should list only the refund, because the payment belongs to an earlier statement.
    fn is_refund_only(&self) -> bool {
        let tally = self.tally;
        // Without an undo key, a returned refund looks like a payment that follows its refund.
        let was_returned =
            tally.first_refund.zip(tally.first_payment).is_some_and(|(refund, payment)| refund < payment);
        self.effect.state == EffectState::Undone
            && match tally.is_booked() {
                true => self.is_earlier() && (tally.payments == 0 || was_returned),
                false => self.is_refund_due(),
            }
    }

    /// Whether a line was booked so late that it may duplicate a line of an earlier statement.
    fn is_booked_late(&self) -> bool {
        let start = self.scope.covered.start;
        let is_late = |sent: Timestamp, booked: Option<Timestamp>| {
            sent < start && booked.unwrap_or(start).0 - sent.0 > self.scope.delay
        };
        self.tally.payments > 0 && is_late(self.effect.at, self.tally.first_payment)
            || self.tally.refunds > 0 && self.undone_at.is_some_and(|at| is_late(at, self.tally.first_refund))
    }

    /// Returns the sum that the lines should have, according to the journal.
    pub(crate) fn expected(&self) -> Option<Money> {
        let amount = Money::of(self.effect)?;
        if self.is_refund_only() {
            return Some(amount.times(-1));
        }
        (self.effect.state == EffectState::There && !self.is_dispute_won()).then_some(amount)
    }

    /// Whether the statement has only the chargeback of an earlier payment, and its reversal.
    fn is_dispute_won(&self) -> bool {
        let tally = self.tally;
        self.is_earlier() && tally.payments == 0 && tally.returns > 0 && tally.nets_to_zero()
    }

    /// Returns the kind of difference, or `None` if the statement and the journal agree.
    pub(crate) fn difference(&self) -> Option<Kind> {
        let (tally, amount) = (self.tally, Money::of(self.effect));
        let nets_to = |times| tally.nets_to(times, amount.as_ref());
        let (is_booked, is_paid) = (tally.is_booked(), tally.payments > 0);
        let is_free = amount.as_ref().is_some_and(|amount| amount.units == 0);
        let has_another_amount = tally.paid.as_ref().zip(amount.as_ref()).is_some_and(|(paid, amount)| paid != amount);
        let difference = match self.effect.state {
            EffectState::There | EffectState::Undone | EffectState::NotThere if tally.unclear.is_some() => {
                Some(Kind::AmountDiffers)
            }
            EffectState::There | EffectState::Undone if is_free && !is_booked => None,
            EffectState::There if tally.balance() > 1 => Some(Kind::Twice),
            EffectState::There if nets_to(1) && (is_paid || self.is_earlier()) || self.is_dispute_won() => None,
            EffectState::There if !is_paid && (tally.refunds == 0 || nets_to(-1)) => Some(Kind::OnlyHere),
            EffectState::There if tally.refunds > 0 && tally.nets_to_zero() => Some(Kind::OnlyHere),
            EffectState::There => Some(Kind::AmountDiffers),
            EffectState::Undone if self.is_refund_only() && nets_to(-1) => None,
            EffectState::Undone if self.is_refund_only() && tally.balance() >= 0 => Some(Kind::RefundMissing),
            EffectState::Undone if self.is_refund_only() => Some(Kind::AmountDiffers),
            // An effect that is undone quickly may never be booked. This one outlasted the statement, and needs a line.
            EffectState::Undone if !is_booked && self.was_confirmed && self.is_undone_later() => Some(Kind::OnlyHere),
            EffectState::Undone if tally.nets_to_zero() && has_another_amount => Some(Kind::AmountDiffers),
            EffectState::Undone | EffectState::NotThere if tally.nets_to_zero() && is_paid == is_booked => None,
            EffectState::Undone if self.is_undone_later() && is_paid && tally.refunds == 0 && nets_to(1) => {
                Some(Kind::UndoneLater)
            }
            EffectState::Undone | EffectState::NotThere if tally.balance() > 0 => Some(Kind::OnlyThere),
            EffectState::Undone | EffectState::NotThere => Some(Kind::AmountDiffers),
            _ => Some(Kind::InDoubt),
        };
        difference.or_else(|| self.is_booked_late().then_some(Kind::BookedLate))
    }

    /// If a difference of this kind consists of a missing line that could be part of this batch, returns the batch's
    /// total in the effect's currency.
    pub(crate) fn fitting_total(&self, batch: &Booking, kind: Kind) -> Option<Money> {
        /// From the start of a booking day to its end in any time zone, in microseconds.
        const DAY_ANYWHERE: i64 = 2 * 86_400_000_000;
        let (sent, sign) = match (kind, self.undone_at) {
            (Kind::OnlyHere, _) if !self.tally.is_booked() => (self.effect.at, 1),
            (Kind::AmountDiffers, Some(_)) if self.tally.payments == 0 && !self.is_earlier() => (self.effect.at, 1),
            (Kind::OnlyThere | Kind::RefundMissing, Some(undone)) if self.tally.refunds == 0 => (undone, -1),
            _ => return None,
        };
        let own = Money::of(self.effect);
        let total = batch.amounts().find(|total| own.as_ref().is_none_or(|own| own.currency == total.currency))?;
        let is_in_time = |day: Timestamp| sent.0 < day.0 + DAY_ANYWHERE && day.0 - sent.0 <= self.scope.delay;
        let fits = total.units * sign >= own.map_or(1, |own| own.units);
        (fits && batch.day.as_ref().is_none_or(|(_, day)| is_in_time(*day))).then(|| total.clone())
    }

    /// Describes what the statement and the journal each record.
    pub(crate) fn describe(&self, kind: Kind) -> String {
        let amount = self.effect.amount.as_ref().map_or_else(|| "the effect".to_owned(), ToString::to_string);
        let day = |at: Timestamp| format!("{:.10}", at.to_string());
        let journal = match (self.effect.state, self.undone_at) {
            (EffectState::Undone, _) if self.is_undone_later() => {
                format!("has {amount} as undone after the statement's last day")
            }
            (EffectState::Undone, Some(at)) if self.is_earlier() => format!("has {amount} as undone on {}", day(at)),
            (EffectState::Undone, _) => format!("has {amount} as undone"),
            (EffectState::There, _) => format!("has {amount}"),
            (EffectState::NotThere, _) => format!("has {amount} as not applied"),
            _ => format!("has {amount} in doubt"),
        };
        let advice = match kind {
            Kind::BookedLate => format!(
                ", sent on {}. An earlier statement may have the same booking: compare both files together",
                day(self.effect.at)
            ),
            _ => String::new(),
        };
        let warning = match self.tally.may_have_copy {
            true => "a line may be a copy from another file, so move no money until the bank confirms both: ",
            false => "",
        };
        format!("{warning}the statement has {}; the journal {journal}{advice}", self.tally.describe())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::booking::{Entry, LaterStatus};
    use crate::finding::Place;
    use crate::tally::{MatchedLine, Movement};
    use serde_json::json;

    const DAY: i64 = 86_400_000_000;

    /// Compares an effect of 100 cents with a statement that covers days 100 to 109.
    ///
    /// `state` is the effect's state, the day it was sent and the day of its undo. `lines` has an `amount[:entry]` for
    /// each line. The lines are booked on consecutive days.
    fn difference_for(state: &str, lines: &str) -> Option<Kind> {
        let mut parts = state.split(' ');
        let (state, mut days) = (parts.next().unwrap(), parts.map(|day| Timestamp(day.parse::<i64>().unwrap() * DAY)));
        let effect = json!({
            "key": "k", "run": "0199aaaa-0000-7000-8000-000000000001", "run_key": "", "tenant": "", "call": 0, "step": "charge",
            "at": days.next().unwrap().to_string(), "state": state, "amount": {"units": 100, "currency": "eur"},
        });
        let mut tally = Tally::default();
        for (day, line) in (100..).zip(lines.split_whitespace()) {
            let (units, suffix) = line.split_once(':').unwrap_or((line, ""));
            let units: i128 = units.parse().unwrap();
            let (movement, entry, later_status) = match suffix {
                "return" => (Movement::Return, Entry::RefundReturned, None),
                "failed" => (Movement::PaymentAttempt, Entry::Failed, None),
                "attempt" => (Movement::RefundAttempt, Entry::Failed, None),
                "captured" => (Movement::Payment, Entry::Captured, None),
                "settled" => (Movement::Payment, Entry::Settled, None),
                "refunded" => (Movement::Payment, Entry::Plain, Some(LaterStatus::Refunded)),
                "partly" => (Movement::Payment, Entry::Plain, Some(LaterStatus::PartlyRefunded)),
                _ => (if units < 0 { Movement::Refund } else { Movement::Payment }, Entry::Plain, None),
            };
            let amount = Some(Money::new(units, if suffix == "usd" { "USD" } else { "EUR" }));
            let (place, at) = (Place { source: None, line: 1, date: None }, Some(Timestamp(day * DAY)));
            tally.add(MatchedLine { place, at, movement, entry, later_status, amount, refunded: None });
        }
        tally.finish();
        let period = Timestamp(100 * DAY)..Timestamp(110 * DAY);
        let scope = Scope { period: period.clone(), covered: period, delay: 7 * DAY, lists_refunds: true };
        let effect = serde_json::from_value(effect).unwrap();
        Case { effect: &effect, was_confirmed: true, undone_at: days.next(), tally: &tally, scope: &scope }.difference()
    }

    fn assert_all(cases: &[(&str, &str, Option<Kind>)]) {
        for (state, lines, kind) in cases {
            assert_eq!(difference_for(state, lines), *kind, "{state}: {lines}");
        }
    }

    #[test]
    fn refunds_net_out_and_everything_else_is_a_finding() {
        assert_all(&[
            ("there 100", "100", None),
            ("there 100", "100 100 -100", None),
            ("there 100", "", Some(Kind::OnlyHere)),
            ("there 100", "100 -100", Some(Kind::OnlyHere)),
            ("there 100", "-100", Some(Kind::OnlyHere)),
            ("there 100", "100:return", Some(Kind::OnlyHere)),
            ("there 100", "101", Some(Kind::AmountDiffers)),
            ("there 100", "100:usd", Some(Kind::AmountDiffers)),
            ("there 100", "100 -30", Some(Kind::AmountDiffers)),
            ("there 100", "100 100", Some(Kind::Twice)),
            ("there 100", "50 50", Some(Kind::Twice)),
            ("undone 100 101", "", None),
            ("undone 100 101", "100 -60 -40", None),
            ("undone 100 101", "100", Some(Kind::OnlyThere)),
            ("undone 100 101", "100 -100 100:return", Some(Kind::OnlyThere)),
            ("undone 100 101", "100 -99", Some(Kind::AmountDiffers)),
            ("undone 100 101", "-100", Some(Kind::AmountDiffers)),
            ("undone 100 120", "100", Some(Kind::UndoneLater)),
            ("undone 100 120", "", Some(Kind::OnlyHere)),
            ("not_there 100", "100", Some(Kind::OnlyThere)),
            ("in_doubt 100", "100", Some(Kind::InDoubt)),
        ]);
    }

    #[test]
    fn a_payment_counts_once_with_its_final_status() {
        assert_all(&[
            ("there 100", "100:captured", None),
            ("there 100", "100:failed 100:captured 100:settled", None),
            ("there 100", "100:captured 100:captured 100:settled", Some(Kind::Twice)),
            ("there 100", "100:failed", Some(Kind::OnlyHere)),
            ("there 100", "100:refunded", Some(Kind::OnlyHere)),
            ("there 100", "100:partly", Some(Kind::AmountDiffers)),
            ("there 100", "100 100:refunded", Some(Kind::AmountDiffers)),
            ("there 100", "100 100:failed", Some(Kind::AmountDiffers)),
            ("there 100", "100 -100:attempt", Some(Kind::AmountDiffers)),
            ("undone 100 101", "100:refunded -100:attempt", Some(Kind::AmountDiffers)),
            ("undone 100 101", "100 -100:attempt -100", None),
            ("undone 100 101", "900 -900", Some(Kind::AmountDiffers)),
            ("not_there 100", "100:failed", None),
            ("undone 100 101", "100:refunded", None),
            ("undone 100 101", "100:refunded -100", None),
        ]);
    }

    #[test]
    fn earlier_effects_are_checked_for_missing_refunds_and_late_bookings() {
        assert_all(&[
            ("undone 50 100", "-100", None),
            ("undone 99 101", "100 -100", None),
            ("undone 50 100", "", Some(Kind::RefundMissing)),
            ("undone 50 100", "-100 100:return", Some(Kind::RefundMissing)),
            ("undone 99 100", "-100 100", Some(Kind::RefundMissing)),
            ("undone 50 90", "100:return", Some(Kind::RefundMissing)),
            ("undone 50 100", "-90", Some(Kind::AmountDiffers)),
            ("undone 50 60", "-100", Some(Kind::BookedLate)),
            ("not_there 50", "-100", Some(Kind::AmountDiffers)),
            ("there 95", "100", None),
            ("there 90", "100", Some(Kind::BookedLate)),
            ("there 50", "-100 100:return", None),
        ]);
    }
}
