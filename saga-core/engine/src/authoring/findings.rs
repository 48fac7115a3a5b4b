//! What a preset has read from the lookups of one attempt, and the results that this rules out.
//!
//! A *preset* configures the HTTP client for one provider. A *lookup* is a request without an effect. For example, a
//! check returns `Applied` although the payment that it fetched was declined, so its result becomes `NotApplied`.

use saga_model::contract::Class;
use saga_model::decide::Outcome;
use saga_model::exchange::{CheckResult, Code};
use std::time::Duration;

/// How far a payment has got.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum PaymentState {
    /// It has failed for good.
    Declined,
    /// It is neither a listed success nor a listed decline.
    Unfinished,
    /// It has succeeded, or needs nothing more from anyone.
    Succeeded,
}

/// The payment in the response to a lookup.
#[derive(Debug, Clone, Copy)]
pub struct SeenPayment {
    /// Its state.
    pub state: PaymentState,
    /// Whether the step's key identifies it.
    pub is_own: bool,
    /// Whether the service is still processing it, so that the step can take effect without another request.
    pub may_yet_apply: bool,
}

/// A search that has not found the effect, in an index that lags behind the writes.
#[derive(Debug, Clone, Copy)]
pub struct LaggingSearch {
    /// Whether the step is more recent than the longest lag that the service documents.
    pub may_catch_up: bool,
}

/// The findings of one attempt.
#[derive(Debug, Default)]
pub struct Findings {
    payment: Option<SeenPayment>,
    /// A search that has not found the effect, unless a write or a reliable lookup has followed it.
    pub search: Option<LaggingSearch>,
}

impl Findings {
    /// Records a payment. It replaces an earlier one, unless only that one has the step's key.
    pub fn note(&mut self, mut payment: SeenPayment) {
        match self.payment {
            Some(earlier) if earlier.is_own && !payment.is_own => return,
            // A check may find its payment on one page, and only declined ones on the next. Either could be the effect.
            Some(earlier) if earlier.is_own == payment.is_own && earlier.state != PaymentState::Declined => {
                payment.state = payment.state.max(PaymentState::Unfinished);
            }
            _ => {}
        }
        self.payment = Some(payment);
    }

    /// Corrects the result of a check or an undo that claims more than its lookups show.
    pub(super) fn correct(&self, outcome: &mut Outcome) {
        self.correct_by_payment(outcome);
        self.correct_by_search(outcome);
    }

    /// Makes the result of a check agree with the state of the payment that it has fetched.
    fn correct_by_payment(&self, outcome: &mut Outcome) {
        if let (Outcome::Found(result), Some(payment)) = (&mut *outcome, self.payment) {
            match (&*result, payment.state) {
                (CheckResult::Applied(_), PaymentState::Declined) => *result = CheckResult::NotApplied,
                (CheckResult::Applied(_), PaymentState::Unfinished) => *result = CheckResult::Pending,
                (CheckResult::NotApplied, _) if payment.may_yet_apply => *result = CheckResult::Pending,
                _ => {}
            }
        }
    }

    /// Turns a claim that the effect is absent into an unknown outcome, if the claim rests on a lagging search.
    fn correct_by_search(&self, outcome: &mut Outcome) {
        if claims_absence(outcome)
            && let Some(search) = self.search
        {
            let message = "a search has not found the effect, which proves nothing because its index can lag: look in \
                           a list instead";
            let report = Code::SearchMayLag.report(Class::Unknown, message);
            *outcome = if search.may_catch_up {
                // A deferred attempt gets the usual backoff, but does not count against the retry policy.
                Outcome::Deferred(report, None, Duration::ZERO)
            } else {
                Outcome::Failed(report, None)
            };
        }
    }
}

/// Returns whether the outcome says that the step's effect does not exist: it was undone, or never applied.
pub(super) fn claims_absence(outcome: &Outcome) -> bool {
    matches!(outcome, Outcome::Undone | Outcome::Found(CheckResult::NotApplied))
}
