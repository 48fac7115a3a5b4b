//! Stops forward work before a journal grows without bound, as it would if the body looped or retried forever.
//!
//! - A review opens in place of a new call if the journal has reached its limit. An unwind is never stopped.
//! - Failed attempts do not count, so that an outage cannot use up the limit. Retries have limits of their own.
//! - A fan-out raises the limit in proportion to its items, and is checked as a whole before its first call.
//! - Each `retry` of the review adds the same room again.

use crate::contract::Class;
use crate::decide::{BodyState, Situation};
use crate::exchange::{Code, FailureReport, FanOuts};
use crate::journal::{Run, StepState};
use crate::run::CallNumber;

/// The number of entries at which forward work stops and a review opens. An unwind may still add entries.
///
/// The entries of failed attempts and retries do not count. `all!` and an operator's `retry` raise the limit.
pub const JOURNAL_LIMIT: u64 = 10_000;

/// The number of entries that triggers a warning: 80% of the limit.
pub const JOURNAL_WARNING: u64 = JOURNAL_LIMIT / 5 * 4;

/// The number of entries, 25% of the limit, at which logs and the run's status start to show how full the journal is.
pub const JOURNAL_NOTICE: u64 = JOURNAL_LIMIT / 4;

/// The most attempts of one step.
const MAX_ATTEMPTS: u64 = JOURNAL_LIMIT / 2;

/// The most entries of failed attempts and retries in one journal.
const MAX_RETRY_ENTRIES: u64 = 1_000_000;

/// The most items of one fan-out.
const MAX_ITEMS: u64 = 100_000;

/// A fan-out starts only if the journal has this much room for each item, which is enough for five steps.
const ROOM_PER_ITEM: u64 = 10;

/// Returns the report for a review if the journal has no room for a new call, or for a fan-out that has not begun.
pub(super) fn check_call(at: &Situation<'_>, call: CallNumber) -> Option<FailureReport> {
    let used = at.run.counted_length();
    let limit = journal_limit(at.run, at.body);

    // The body pays 5,000 invoices in one `all!`. It is better to stop before the first than after half of them.
    let items = fan_outs(at.body).map_or(0, |fan_outs| fan_outs.widest_from(call));
    let max_items = extended(at.run, MAX_ITEMS);
    if items > max_items {
        return Some(report(format!(
            "a fan-out of {items} items exceeds this run's limit of {max_items}, so none of them has started. Each \
             `retry` adds {MAX_ITEMS}. To stay within the limit, give each child run at most {MAX_ITEMS} items"
        )));
    }
    if items > 0 && used + items * ROOM_PER_ITEM > limit {
        return Some(report(format!(
            "a fan-out of {items} items does not fit into the journal, which has {used} of {limit} entries, so none of \
             them has started. `retry` raises the limit. To stay within it, process all items in one `all!`, or each \
             batch in a child run"
        )));
    }
    if used >= limit {
        return Some(report(format!(
            "the journal has {used} entries; the limit for forward work is {limit}, which `retry` raises"
        )));
    }
    None
}

/// Returns the report for a review if this step, or all steps of the run together, have been retried too often.
pub(super) fn check_retry(run: &Run, step: &StepState) -> Option<FailureReport> {
    let attempts = u64::from(step.forward.started);
    let entries = run.length - run.counted_length();
    if attempts >= extended(run, MAX_ATTEMPTS) || entries >= extended(run, MAX_RETRY_ENTRIES) {
        return Some(report(format!(
            "`{}` has had {attempts} attempts, and retries have added {entries} entries to the journal",
            step.step
        )));
    }
    None
}

/// Returns the run's limit. Each item of its widest fan-out adds enough room for two fan-outs of that width.
pub fn journal_limit(run: &Run, body: &BodyState) -> u64 {
    let widest = fan_outs(body).map_or(0, FanOuts::widest);
    let items = widest.min(extended(run, MAX_ITEMS));
    extended(run, JOURNAL_LIMIT + 2 * ROOM_PER_ITEM * items)
}

/// Returns `limit`, plus the same again for each time that an operator has answered the limit's review with `retry`.
fn extended(run: &Run, limit: u64) -> u64 {
    limit.saturating_mul(1 + run.limit_extensions())
}

fn fan_outs(body: &BodyState) -> Option<&FanOuts> {
    let BodyState::Pending(requests) = body else { return None };
    Some(requests.fan_outs())
}

fn report(message: String) -> FailureReport {
    Code::JournalLimit.report(Class::Refused, message)
}
