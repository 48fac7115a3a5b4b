//! Decides which way each line of an effect moves money, and adds the lines up. Knows no files and no stores.

use crate::booking::{Booking, Entry, Signs, Since};
use crate::finding::{Money, Place};
use saga_core::Timestamp;
use serde::{Deserialize, Serialize};

/// A finding names at most so many lines.
const MOST_LINES: usize = 10;

/// What a line does to its effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Movement {
    Payment,
    Refund,
    /// A refund that came back.
    Return,
    /// A payment that has failed or is pending.
    Nothing,
    /// A refund that has failed or is pending.
    RefundAttempt,
    /// A void without the sign of a refund. It takes money back only if the statement has the payment.
    Void,
}

impl Movement {
    /// `None` if the line is a refund or a refund that came back, and nothing says which. `signed_refunds` is the user's
    /// answer to that.
    pub(crate) fn of(
        booking: &Booking,
        has_undo_key: bool,
        signs: Signs,
        signed_refunds: Option<bool>,
    ) -> Option<Movement> {
        Some(match booking.entry {
            Entry::Failed | Entry::Pending if booking.is_negative() || booking.has_refund_type || has_undo_key => {
                Movement::RefundAttempt
            }
            Entry::Failed | Entry::Pending => Movement::Nothing,
            _ if booking.is_negative() => Movement::Refund,
            Entry::Void => Movement::Void,
            Entry::RefundReturned => Movement::Return,
            Entry::Plain | Entry::Captured | Entry::Settled if !has_undo_key => Movement::Payment,
            _ if booking.amount.as_ref().is_none_or(|amount| amount.units == 0) => Movement::Refund,
            _ if let Some(is_signed) = signed_refunds => {
                if is_signed {
                    Movement::Return
                } else {
                    Movement::Refund
                }
            }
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
    /// The start of its day.
    pub(crate) at: Option<Timestamp>,
    pub(crate) movement: Movement,
    pub(crate) entry: Entry,
    pub(crate) since: Option<Since>,
    /// Negative for a refund.
    pub(crate) amount: Option<Money>,
    /// The part of a payment that the line says is refunded.
    pub(crate) refunded: Option<Money>,
}

/// The lines of one effect, added up.
#[derive(Debug, Default)]
pub(crate) struct Tally {
    pub(crate) payments: i64,
    pub(crate) refunds: i64,
    pub(crate) returns: i64,
    pub(crate) first_payment: Option<Timestamp>,
    pub(crate) first_refund: Option<Timestamp>,
    /// Why the lines do not say how much money has moved.
    pub(crate) unclear: Option<&'static str>,
    pub(crate) places: Vec<Place>,
    /// One sum for each currency; none if the statement has no amounts.
    pub(crate) net: Vec<Money>,
    /// The last entry of a line that moves no money.
    unbooked: Option<Entry>,
    last_failure: Option<Timestamp>,
    has_refund_attempt: bool,
    has_refund_line: bool,
    /// The amount of the last payment, before refunds.
    pub(crate) paid: Option<Money>,
    since: Option<Since>,
    /// The captures, which count unless each has a settlement.
    captures: (i64, Vec<Money>),
    settlements: (i64, Vec<Money>),
    /// The voids, which are refunds unless they cancel only an authorization.
    voids: (i64, Vec<Money>),
    has_negative_void: bool,
    has_empty_void: bool,
    /// The day of the previous line, if that is an authorization.
    authorized: Option<Option<Timestamp>>,
    /// The parts that payments list as refunded, less the refunds that have lines.
    unlisted_refunds: Vec<Money>,
}

fn add_to(sums: &mut Vec<Money>, amount: Money) {
    match sums.iter_mut().find(|sum| sum.currency == amount.currency) {
        Some(sum) => sum.units += amount.units,
        None => sums.push(amount),
    }
}

impl Tally {
    pub(crate) fn add(&mut self, line: MatchedLine) {
        if self.places.len() < MOST_LINES {
            self.places.push(line.place);
        }
        let earliest = |known: Option<Timestamp>| known.into_iter().chain(line.at).min();
        let is_authorization = line.movement == Movement::Nothing && line.entry == Entry::Pending;
        let authorized = std::mem::replace(&mut self.authorized, is_authorization.then_some(line.at));
        let mut sums = &mut self.net;
        match line.movement {
            _ if line.entry == Entry::Void && authorized.is_some_and(|day| day <= line.at) => return,
            Movement::Nothing => {
                self.last_failure = self.last_failure.max(line.at.filter(|_| line.entry == Entry::Failed));
                return self.unbooked = Some(line.entry);
            }
            Movement::RefundAttempt => return self.has_refund_attempt = true,
            Movement::Void | Movement::Refund if line.entry == Entry::Void => {
                self.has_negative_void |= line.movement == Movement::Refund;
                self.voids.0 += 1;
                self.has_empty_void |= line.amount.as_ref().is_some_and(|amount| amount.units == 0);
                return line.amount.iter().for_each(|amount| add_to(&mut self.voids.1, amount.abs().times(-1)));
            }
            Movement::Return => self.returns += 1,
            Movement::Refund | Movement::Void => {
                line.amount.iter().for_each(|amount| add_to(&mut self.unlisted_refunds, amount.clone()));
                (self.refunds, self.first_refund) = (self.refunds + 1, earliest(self.first_refund));
                self.has_refund_line = true;
                if line.since == Some(Since::Reversed) {
                    self.unclear = Some("a refund that is marked as reversed");
                } else if line.amount.as_ref().is_some_and(|amount| amount.units == 0) {
                    self.unclear = Some("a refund without an amount");
                }
            }
            Movement::Payment => {
                (self.first_payment, self.since) = (earliest(self.first_payment), line.since.or(self.since));
                self.paid.clone_from(&line.amount);
                if line.entry == Entry::Settled {
                    self.settlements.0 += 1;
                    line.amount.iter().for_each(|amount| add_to(&mut self.settlements.1, amount.clone()));
                }
                if line.entry == Entry::Captured {
                    self.captures.0 += 1;
                    sums = &mut self.captures.1;
                } else {
                    self.payments += 1;
                }
            }
        }
        line.amount.into_iter().for_each(|amount| add_to(sums, amount));
        line.refunded.into_iter().for_each(|refunded| add_to(&mut self.unlisted_refunds, refunded));
    }

    /// Call it after the last line.
    pub(crate) fn finish(&mut self) {
        let ((captures, captured), (settlements, settled)) = (std::mem::take(&mut self.captures), &self.settlements);
        let differs = |one: &Money| settled.iter().any(|other| other.currency == one.currency && other != one);
        if captures > *settlements {
            self.payments += captures;
            captured.into_iter().for_each(|sum| add_to(&mut self.net, sum));
        } else if captures == *settlements && captured.iter().any(differs) {
            self.unclear = Some("a capture, and a settlement of another amount");
        }
        if self.payments > 0 || self.has_negative_void && self.unbooked != Some(Entry::Pending) {
            self.refunds += self.voids.0;
            for sum in self.voids.1.drain(..) {
                add_to(&mut self.unlisted_refunds, sum.clone());
                add_to(&mut self.net, sum);
            }
            // A void without an amount cancels all of the payment.
            if let Some(paid) = self.paid.as_ref().filter(|_| self.has_empty_void) {
                add_to(&mut self.net, paid.times(-1));
            }
        }
        for rest in self.unlisted_refunds.drain(..).filter(|rest| rest.units > 0) {
            self.refunds += 1;
            add_to(&mut self.net, rest.times(-1));
        }
        if self.has_refund_attempt && !self.has_refund_line {
            self.unclear = Some("a refund or a reversal that has failed or is pending");
        } else if self.first_payment.is_some() && self.last_failure > self.first_payment {
            self.unclear = Some("a payment, and a failure on a later day");
        }
        // If the refund has a line of its own, that line counts.
        match self.since.filter(|_| self.refunds == 0) {
            None => {}
            Some(Since::PartlyRefunded) => self.unclear = Some("a payment that is partly refunded"),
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

    /// How many more lines add money than take it away.
    pub(crate) fn balance(&self) -> i64 {
        self.payments + self.returns - self.refunds
    }

    pub(crate) fn nets_to_nothing(&self) -> bool {
        if self.net.is_empty() { self.balance() == 0 } else { self.net.iter().all(|sum| sum.units == 0) }
    }

    /// Whether the lines add up to `times` the amount. Where a side has no amounts, the number of lines decides.
    pub(crate) fn nets_to(&self, times: i64, amount: Option<&Money>) -> bool {
        match amount.filter(|_| !self.net.is_empty()) {
            Some(amount) => {
                let wanted = amount.times(times.into());
                self.net.iter().filter(|sum| sum.units != 0).eq([&wanted].into_iter().filter(|sum| sum.units != 0))
            }
            None => self.balance() == times,
        }
    }

    /// What the statement has, as the object of a sentence.
    pub(crate) fn words(&self) -> String {
        let sums = self.net.iter().map(Money::to_string).collect::<Vec<_>>().join(" and ");
        match (self.payments, self.refunds, sums.is_empty()) {
            _ if let Some(why) = self.unclear => why.to_owned(),
            (.., true) if self.returns > 0 => "a refund that came back".to_owned(),
            _ if self.returns > 0 => format!("a refund that came back, {sums} in all"),
            (0, 0, _) if self.unbooked == Some(Entry::Failed) => "it only as failed".to_owned(),
            (0, 0, _) if self.unbooked.is_some() => "it only as pending".to_owned(),
            (0, 0, _) => "no line for it".to_owned(),
            (0, _, true) => "only a refund".to_owned(),
            (0, _, false) => format!("only a refund, {sums}"),
            (1, 0, true) => "it".to_owned(),
            (1, 0, false) => sums,
            (many, 0, true) => format!("it {many} times"),
            (many, 0, false) => format!("it {many} times, {sums} in all"),
            (_, _, true) => format!("it {} times and refunds it {} times", self.payments, self.refunds),
            (_, _, false) => format!("{sums} after refunds"),
        }
    }
}
