//! Search-space reduction for retry policies with many attempts.
//!
//! A step that fails every time makes dozens of attempts that differ only in their number. All of them run, but only
//! the first few and the last are choice points. This applies to `Explore::default_retry` and to `Retry::PATIENT`. With
//! any other policy that a step declares, every attempt is a choice point, unless it only waits out a lasting fault.

use saga_engine::authoring::AttemptCx;
use saga_model::contract::{Retry, StepContract};
use saga_model::decide::RetryDefaults;
use saga_model::journal::Phase;
use saga_model::run::{CallNumber, RunId};
use saga_store::{Append, NewEntry};
use std::collections::BTreeSet;

/// The most attempts of a default policy in a simulation.
pub(crate) const MAX_ATTEMPTS: u32 = 100;

/// The number of initial attempts that are always choice points.
pub(crate) const EXPLORED_ATTEMPTS: u32 = 4;

/// The kinds of the entries between two attempts.
const RETRY_ENTRIES: &[&str] = &["attempt_failed", "attempt_deferred", "looked", "attempt_started", "breaker_passed"];

/// The calls of one execution that are in the middle of a long series of attempts.
#[derive(Debug, Default)]
pub(crate) struct LongRetries {
    calls: BTreeSet<(RunId, CallNumber)>,
    /// The calls that have waited at a circuit breaker.
    awaited: BTreeSet<(RunId, CallNumber)>,
    /// Whether the latest commit was skipped. The idle time after it is then no choice point either.
    pub(crate) skipped_last_commit: bool,
}

impl LongRetries {
    /// Records the start of an attempt, and returns whether it runs without a choice point. `is_waiting` is whether
    /// the attempt only repeats an earlier one while a fault lasts.
    pub(crate) fn skips_attempt(
        &mut self,
        defaults: &RetryDefaults,
        contract: &StepContract,
        phase: Phase,
        cx: &AttemptCx,
        is_waiting: bool,
    ) -> bool {
        let policy = defaults.policy(contract, phase);
        let is_reduced = policy == Retry::PATIENT || policy != RetryDefaults::BUILT_IN.policy(contract, phase);
        // Attempts beyond `times`, as after `retry_after`, are choice points, so that an endless series is reported.
        let is_in_the_middle = cx.attempt > EXPLORED_ATTEMPTS && cx.attempt < policy.times;
        let is_redundant = is_reduced && is_in_the_middle;
        let skips = is_waiting || is_redundant;
        if skips {
            self.calls.insert((cx.run, cx.call));
        } else {
            self.calls.remove(&(cx.run, cx.call));
        }
        skips
    }

    /// Returns whether the append only leads from a skipped attempt to the next one, and so is no choice point.
    pub(crate) fn skips_commit(&mut self, append: &Append) -> bool {
        let mut is_retry = |entry: &NewEntry| {
            let Some(call) = entry.call.map(|call| (append.run, call)) else { return false };
            // The first wait at a breaker is explored, because it leaves the run without a timer for its retry.
            let repeats = if entry.kind == "breaker_awaited" {
                let is_first_wait = self.awaited.insert(call);
                !is_first_wait
            } else {
                RETRY_ENTRIES.contains(&entry.kind)
            };
            repeats && self.calls.contains(&call)
        };
        self.skipped_last_commit = if append.entries.is_empty() {
            // A run joins the queue of a breaker between its entries and its release.
            self.skipped_last_commit && self.awaited.iter().any(|(run, _)| *run == append.run)
        } else {
            append.entries.iter().all(&mut is_retry)
        };
        self.skipped_last_commit
    }
}
