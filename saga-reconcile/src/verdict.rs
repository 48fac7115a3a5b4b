//! Decides whether the statement lines of an effect agree with its journal. Does no I/O.
//!
//! An *effect* is a call that a step made to a provider, such as a charge. Its *undo* shows in a statement as a refund.
//! A line is *booked* if it has moved money, as opposed to a failed or pending one.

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
        if self.effect.state != EffectState::Undone {
            return false;
        }
        if !tally.is_booked() {
            return self.is_refund_due();
        }
        let lacks_payment = tally.payments == 0 || was_returned;
        self.is_earlier() && lacks_payment
    }

    /// Whether a line was booked so late that it may duplicate a line of an earlier statement.
    fn is_booked_late(&self) -> bool {
        let start = self.scope.covered.start;
        let is_late = |sent: Timestamp, booked: Option<Timestamp>| {
            sent < start && booked.unwrap_or(start).0 - sent.0 > self.scope.delay
        };
        if self.tally.payments > 0 && is_late(self.effect.at, self.tally.first_payment) {
            return true;
        }
        self.tally.refunds > 0 && self.undone_at.is_some_and(|at| is_late(at, self.tally.first_refund))
    }

    /// Returns the sum that the lines should have, according to the journal.
    pub(crate) fn expected(&self) -> Option<Money> {
        let amount = Money::of(self.effect)?;
        if self.is_refund_only() {
            return Some(amount.times(-1));
        }
        let expects_payment = self.effect.state == EffectState::There && !self.is_dispute_won();
        if expects_payment { Some(amount) } else { None }
    }

    /// Whether the statement has only the chargeback of an earlier payment, and its reversal.
    fn is_dispute_won(&self) -> bool {
        let tally = self.tally;
        self.is_earlier() && tally.payments == 0 && tally.returns > 0 && tally.nets_to_zero()
    }

    /// Returns the kind of difference, or `None` if the statement and the journal agree.
    pub(crate) fn difference(&self) -> Option<Kind> {
        let difference = match self.effect.state {
            EffectState::There | EffectState::Undone | EffectState::NotThere if self.tally.unclear.is_some() => {
                Some(Kind::AmountDiffers)
            }
            EffectState::There | EffectState::Undone if self.is_free() && !self.tally.is_booked() => None,
            EffectState::There => self.difference_if_applied(),
            EffectState::Undone => self.difference_if_undone(),
            EffectState::NotThere => self.difference_if_not_applied(),
            _ => Some(Kind::InDoubt),
        };
        if difference.is_none() && self.is_booked_late() {
            return Some(Kind::BookedLate);
        }
        difference
    }

    /// Whether the effect has an amount of zero.
    fn is_free(&self) -> bool {
        Money::of(self.effect).is_some_and(|amount| amount.units == 0)
    }

    /// Whether the lines add up to the effect's amount multiplied by `times`: 1 for its payment, -1 for its refund.
    fn nets_to(&self, times: i64) -> bool {
        self.tally.nets_to(times, Money::of(self.effect).as_ref())
    }

    /// The journal has the effect as applied, so the lines should add up to one payment.
    fn difference_if_applied(&self) -> Option<Kind> {
        let tally = self.tally;
        if tally.balance() > 1 {
            return Some(Kind::Twice);
        }
        let is_paid = tally.payments > 0;
        let is_paid_here_or_earlier = is_paid || self.is_earlier();
        let is_paid_in_full = self.nets_to(1) && is_paid_here_or_earlier;
        if is_paid_in_full || self.is_dispute_won() {
            return None;
        }
        let has_no_or_full_refund = tally.refunds == 0 || self.nets_to(-1);
        let is_payment_missing = !is_paid && has_no_or_full_refund;
        let is_payment_refunded = tally.refunds > 0 && tally.nets_to_zero();
        if is_payment_missing || is_payment_refunded { Some(Kind::OnlyHere) } else { Some(Kind::AmountDiffers) }
    }

    /// The journal has the effect as undone. The lines should cancel out, unless the payment or the refund belongs to
    /// another statement.
    fn difference_if_undone(&self) -> Option<Kind> {
        let tally = self.tally;
        if self.is_refund_only() {
            if self.nets_to(-1) {
                return None;
            }
            return if tally.balance() >= 0 { Some(Kind::RefundMissing) } else { Some(Kind::AmountDiffers) };
        }
        // An effect that is undone quickly may never be booked. One that outlasted the statement needs a line.
        let outlasted_statement = self.was_confirmed && self.is_undone_later();
        if outlasted_statement && !tally.is_booked() {
            return Some(Kind::OnlyHere);
        }
        let amount = Money::of(self.effect);
        let has_another_amount = tally.paid.as_ref().zip(amount.as_ref()).is_some_and(|(paid, amount)| paid != amount);
        if tally.nets_to_zero() && has_another_amount {
            return Some(Kind::AmountDiffers);
        }
        if self.lines_cancel_out() {
            return None;
        }
        let has_payment_without_refund = tally.payments > 0 && tally.refunds == 0;
        if self.is_undone_later() && has_payment_without_refund && self.nets_to(1) {
            return Some(Kind::UndoneLater);
        }
        Some(self.kind_of_remainder())
    }

    /// The journal has the effect as not applied, so the lines should leave no money moved.
    fn difference_if_not_applied(&self) -> Option<Kind> {
        if self.lines_cancel_out() { None } else { Some(self.kind_of_remainder()) }
    }

    /// Whether no line is booked, or the booked lines include a payment and add up to zero.
    fn lines_cancel_out(&self) -> bool {
        let is_paid = self.tally.payments > 0;
        self.tally.nets_to_zero() && is_paid == self.tally.is_booked()
    }

    /// Returns the kind of difference for lines that should cancel out, but do not.
    fn kind_of_remainder(&self) -> Kind {
        if self.tally.balance() > 0 { Kind::OnlyThere } else { Kind::AmountDiffers }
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
        let amount = Money::of(self.effect);
        let total =
            batch.amounts().find(|total| amount.as_ref().is_none_or(|amount| amount.currency == total.currency))?;
        let is_in_time = |day: Timestamp| sent.0 < day.0 + DAY_ANYWHERE && day.0 - sent.0 <= self.scope.delay;
        let is_large_enough = total.units * sign >= amount.map_or(1, |amount| amount.units);
        let fits = is_large_enough && batch.day.as_ref().is_none_or(|(_, day)| is_in_time(*day));
        if fits { Some(total.clone()) } else { None }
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
        let warning = if self.tally.may_have_copy {
            "a line may be a copy from another file, so move no money until the bank confirms both: "
        } else {
            ""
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
