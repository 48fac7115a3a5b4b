//! Determines how each line of an effect moves money, and sums the lines. Does no I/O.

use crate::booking::{Booking, Entry, LaterStatus, Signs};
use crate::finding::{Money, Place};
use saga_core::Timestamp;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;

/// The maximum number of lines that a finding lists.
const MAX_LINES: usize = 10;

/// The way in which a line moves money.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum Movement {
    Payment,
    Refund,
    /// A refund that was returned.
    Return,
    /// A payment that has failed or is pending, or the release of its authorization.
    PaymentAttempt,
    /// A refund that has failed or is pending.
    RefundAttempt,
    /// A void whose amount is not negative. It counts as a refund only if the statement includes the payment.
    Void,
    /// An authorization of a `provisional` step. It counts as a payment, unless another line captures or ends it.
    Hold,
}

impl Movement {
    /// Classifies a booking. Returns `None` if it could be either a refund or a returned refund, and the user has not
    /// set `signed_refunds`.
    pub(crate) fn of(
        booking: &Booking,
        has_undo_key: bool,
        signs: Signs,
        signed_refunds: Option<bool>,
    ) -> Option<Movement> {
        Some(match booking.entry {
            Entry::Release => Movement::PaymentAttempt,
            Entry::Failed | Entry::Pending if booking.is_negative() || booking.has_refund_type || has_undo_key => {
                Movement::RefundAttempt
            }
            Entry::Failed | Entry::Pending => Movement::PaymentAttempt,
            _ if booking.is_negative() => Movement::Refund,
            Entry::Void => Movement::Void,
            Entry::RefundReturned => Movement::Return,
            Entry::Plain | Entry::Captured | Entry::Settled if !has_undo_key => Movement::Payment,
            _ if booking.amount.as_ref().is_none_or(|amount| amount.units == 0) => Movement::Refund,
            _ if signed_refunds == Some(true) => Movement::Return,
            _ if signed_refunds == Some(false) => Movement::Refund,
            _ if booking.is_signed || signs == Signs::Present => Movement::Return,
            entry if signs == Signs::Absent && entry != Entry::Reversal => Movement::Refund,
            _ => return None,
        })
    }
}

/// A line that was matched to an effect.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct MatchedLine {
    pub(crate) place: Place,
    /// The start of the line's day.
    pub(crate) at: Option<Timestamp>,
    pub(crate) movement: Movement,
    pub(crate) entry: Entry,
    pub(crate) later_status: Option<LaterStatus>,
    /// Negative for a refund.
    pub(crate) amount: Option<Money>,
    /// The part of a payment that the line lists as refunded.
    pub(crate) refunded: Option<Money>,
}

/// A number of lines, and their total in each currency.
#[derive(Debug, Default)]
struct Sum {
    lines: i64,
    amounts: Vec<Money>,
}

impl Sum {
    fn add(&mut self, amount: Option<Money>) {
        self.lines += 1;
        amount.into_iter().for_each(|amount| add_to(&mut self.amounts, amount));
    }
}

/// The void lines of an effect. They count as refunds, unless they cancel only an authorization.
#[derive(Debug, Default)]
struct Voids {
    /// The total, which is negative regardless of the signs of the lines.
    sum: Sum,
    /// Whether any void has a negative amount.
    has_negative: bool,
    /// Whether any void has an amount of zero, which cancels the whole payment.
    has_zero: bool,
}

impl Voids {
    fn add(&mut self, amount: Option<Money>, is_negative: bool) {
        self.has_negative |= is_negative;
        self.has_zero |= amount.as_ref().is_some_and(|amount| amount.units == 0);
        self.sum.add(amount.map(|amount| amount.abs().times(-1)));
    }
}

/// The holds of an effect. An export with a line for each event also has the capture or the end of a hold.
#[derive(Debug, Default)]
struct Holds {
    lines: i64,
    /// The number of voids, releases and failed lines, such as `Cancelled` or `Expired`.
    ended: i64,
    /// The amount and the day of the last hold.
    amount: Option<Money>,
    at: Option<Timestamp>,
    /// Whether the effect's only payment is a hold.
    is_only_payment: bool,
}

/// The totals over all lines of one effect.
#[derive(Debug, Default)]
pub(crate) struct Tally {
    pub(crate) payments: i64,
    pub(crate) refunds: i64,
    pub(crate) returns: i64,
    pub(crate) first_payment: Option<Timestamp>,
    pub(crate) first_refund: Option<Timestamp>,
    /// Set if the lines do not show how much money moved. Completes the sentence "the statement has …".
    pub(crate) unclear: Option<&'static str>,
    pub(crate) places: Vec<Place>,
    /// Whether two files have a booked line with the same movement and amount.
    pub(crate) may_have_copy: bool,
    /// The first file with each movement and amount.
    sources: HashMap<(Movement, Option<i128>), String>,
    /// One sum for each currency; none if the statement has no amounts.
    pub(crate) net: Vec<Money>,
    /// The kind (`Failed` or `Pending`) of the last payment attempt.
    unbooked: Option<Entry>,
    last_failure: Option<Timestamp>,
    has_refund_attempt: bool,
    has_refund_line: bool,
    /// The amount of the last payment, before refunds.
    pub(crate) paid: Option<Money>,
    later_status: Option<LaterStatus>,
    /// The captures, which count as payments unless each has a settlement.
    captures: Sum,
    settlements: Sum,
    voids: Voids,
    holds: Holds,
    /// `Some` if the previous line was a pending payment (an authorization). The inner value is that line's day.
    authorized: Option<Option<Timestamp>>,
    /// The refunded amounts shown on payment lines, minus the refunds that appear as separate lines.
    unlisted_refunds: Vec<Money>,
}

fn add_to(sums: &mut Vec<Money>, amount: Money) {
    match sums.iter_mut().find(|sum| sum.currency == amount.currency) {
        Some(sum) => sum.units += amount.units,
        None => sums.push(amount),
    }
}

impl Tally {
    pub(crate) fn add(&mut self, mut line: MatchedLine) {
        if line.entry == Entry::Release {
            self.holds.ended += 1;
            return;
        }
        if line.entry.is_booked()
            && let Some(source) = &line.place.source
        {
            let key = (line.movement, line.amount.as_ref().map(|amount| amount.units));
            self.may_have_copy |= self.sources.entry(key).or_insert_with(|| source.clone()) != source;
        }
        if self.places.len() < MAX_LINES {
            self.places.push(line.place);
        }
        let earliest = |known: Option<Timestamp>| known.into_iter().chain(line.at).min();
        let is_attempt = matches!(line.movement, Movement::PaymentAttempt | Movement::Hold);
        let is_authorization = is_attempt && line.entry == Entry::Pending;
        let has_failed = is_attempt && line.entry == Entry::Failed;
        self.holds.ended += i64::from(has_failed || line.entry == Entry::Void);
        let authorized = self.authorized.take();
        if is_authorization {
            self.authorized = Some(line.at);
        }
        match line.movement {
            // A void that directly follows an authorization cancels only that authorization, and moves no money.
            _ if line.entry == Entry::Void && authorized.is_some_and(|day| day <= line.at) => return,
            Movement::PaymentAttempt => {
                if has_failed {
                    self.last_failure = self.last_failure.max(line.at);
                }
                self.unbooked = Some(line.entry);
                return;
            }
            Movement::Hold => {
                self.unbooked = Some(line.entry);
                self.holds.lines += 1;
                self.holds.amount = line.amount;
                self.holds.at = line.at;
                return;
            }
            Movement::RefundAttempt => {
                self.has_refund_attempt = true;
                return;
            }
            Movement::Void => return self.voids.add(line.amount, false),
            Movement::Refund if line.entry == Entry::Void => return self.voids.add(line.amount, true),
            Movement::Return => self.returns += 1,
            Movement::Refund => {
                line.amount.iter().for_each(|amount| add_to(&mut self.unlisted_refunds, amount.clone()));
                self.refunds += 1;
                self.first_refund = earliest(self.first_refund);
                self.has_refund_line = true;
                if line.later_status == Some(LaterStatus::Reversed) {
                    self.unclear = Some("a refund that is marked as reversed");
                } else if line.amount.as_ref().is_some_and(|amount| amount.units == 0) {
                    self.unclear = Some("a refund without an amount");
                }
            }
            Movement::Payment => {
                self.first_payment = earliest(self.first_payment);
                self.later_status = line.later_status.or(self.later_status);
                self.paid.clone_from(&line.amount);
                if line.entry == Entry::Settled {
                    self.settlements.add(line.amount.clone());
                }
                if line.entry == Entry::Captured {
                    // `finish` decides whether the amount counts.
                    self.captures.add(line.amount.take());
                } else {
                    self.payments += 1;
                }
            }
        }
        line.amount.into_iter().for_each(|amount| add_to(&mut self.net, amount));
        line.refunded.into_iter().for_each(|refunded| add_to(&mut self.unlisted_refunds, refunded));
    }

    /// Resolves captures, voids, holds and refunded amounts. Call this after the last line.
    pub(crate) fn finish(&mut self) {
        self.count_captures();
        self.count_voids();
        self.count_holds();
        self.count_unlisted_refunds();
        self.check_attempts();
        self.apply_later_status();
    }

    /// Counts the captures as payments, unless each has a settlement, which is already counted.
    fn count_captures(&mut self) {
        let captures = std::mem::take(&mut self.captures);
        let settlements = &self.settlements;
        let differs = |captured: &Money| {
            settlements.amounts.iter().any(|settled| settled.currency == captured.currency && settled != captured)
        };
        if captures.lines > settlements.lines {
            self.payments += captures.lines;
            captures.amounts.into_iter().for_each(|sum| add_to(&mut self.net, sum));
        } else if captures.lines == settlements.lines && captures.amounts.iter().any(differs) {
            self.unclear = Some("a capture and a settlement with different amounts");
        }
    }

    /// Counts the voids as refunds, unless they cancel only an authorization.
    fn count_voids(&mut self) {
        let has_void_that_moves_money = self.voids.has_negative && self.unbooked != Some(Entry::Pending);
        if self.payments > 0 || has_void_that_moves_money {
            self.refunds += self.voids.sum.lines;
            for sum in self.voids.sum.amounts.drain(..) {
                add_to(&mut self.unlisted_refunds, sum.clone());
                add_to(&mut self.net, sum);
            }
            if self.voids.has_zero
                && let Some(paid) = &self.paid
            {
                add_to(&mut self.net, paid.times(-1));
            }
        }
    }

    /// Counts the holds that have neither been captured nor ended as payments.
    fn count_holds(&mut self) {
        let open = self.holds.lines - self.holds.ended - self.payments;
        if open <= 0 {
            return;
        }
        self.payments += open;
        self.holds.is_only_payment = self.payments == 1;
        self.first_payment = self.first_payment.or(self.holds.at);
        if let Some(amount) = self.holds.amount.take() {
            add_to(&mut self.net, amount.times(open.into()));
            self.paid = Some(amount);
        }
    }

    /// Counts the refunded amounts that payment lines show, and that have no line of their own.
    fn count_unlisted_refunds(&mut self) {
        for rest in self.unlisted_refunds.drain(..).filter(|rest| rest.units > 0) {
            self.refunds += 1;
            add_to(&mut self.net, rest.times(-1));
        }
    }

    /// Marks the tally as unclear if a failed or pending line leaves open whether money has moved.
    fn check_attempts(&mut self) {
        if self.has_refund_attempt && !self.has_refund_line {
            self.unclear = Some("a refund or a reversal that has failed or is pending");
        } else if self.first_payment.is_some() && self.last_failure > self.first_payment {
            self.unclear = Some("a payment, and a failure on a later day");
        }
    }

    /// Applies the payment's later status, such as "refunded", but only if no refund has been counted yet.
    fn apply_later_status(&mut self) {
        if self.refunds != 0 {
            return;
        }
        match self.later_status {
            None => {}
            Some(LaterStatus::PartlyRefunded) => self.unclear = Some("a payment that is partly refunded"),
            Some(_) if self.payments > 1 => self.unclear = Some("several payments, and one is marked as refunded"),
            Some(_) => {
                self.refunds = 1;
                self.net.iter_mut().for_each(|sum| sum.units = 0);
            }
        }
    }

    /// Whether any line moves money.
    pub(crate) fn is_booked(&self) -> bool {
        self.payments + self.refunds + self.returns > 0
    }

    /// Returns the number of lines that add money, minus the number that take it away.
    pub(crate) fn balance(&self) -> i64 {
        self.payments + self.returns - self.refunds
    }

    pub(crate) fn nets_to_zero(&self) -> bool {
        if self.net.is_empty() { self.balance() == 0 } else { self.net.iter().all(|sum| sum.units == 0) }
    }

    /// Whether the lines add up to `amount` multiplied by `times`. If the statement or the journal has no amounts,
    /// compares the net number of lines with `times` instead.
    pub(crate) fn nets_to(&self, times: i64, amount: Option<&Money>) -> bool {
        match amount {
            Some(amount) if !self.net.is_empty() => {
                let wanted = amount.times(times.into());
                self.net.iter().filter(|sum| sum.units != 0).eq([&wanted].into_iter().filter(|sum| sum.units != 0))
            }
            _ => self.balance() == times,
        }
    }

    /// Describes the lines, completing the sentence "the statement has …".
    pub(crate) fn describe(&self) -> String {
        let sums = self.net.iter().map(Money::to_string).collect::<Vec<_>>().join(" and ");
        match (self.payments, self.refunds, sums.is_empty()) {
            _ if let Some(reason) = self.unclear => reason.to_owned(),
            (.., true) if self.returns > 0 => "a returned refund".to_owned(),
            _ if self.returns > 0 => format!("a returned refund, {sums} in total"),
            (0, 0, _) if self.unbooked == Some(Entry::Failed) => "only a failed payment".to_owned(),
            (0, 0, _) if self.unbooked.is_some() => "only a pending payment".to_owned(),
            (0, 0, _) => "no matching line".to_owned(),
            (0, _, true) => "only a refund".to_owned(),
            (0, _, false) => format!("only a refund, {sums}"),
            (1, 0, true) if self.holds.is_only_payment => "an authorization".to_owned(),
            (1, 0, false) if self.holds.is_only_payment => format!("an authorization of {sums}"),
            (1, 0, true) => "one payment".to_owned(),
            (1, 0, false) => sums,
            (many, 0, true) => format!("{many} payments"),
            (many, 0, false) => format!("{many} payments, {sums} in total"),
            (_, _, true) => format!("{} payment(s) and {} refund(s)", self.payments, self.refunds),
            (_, _, false) => format!("{sums} after refunds"),
        }
    }
}
