//! The names and descriptions of all metrics.

use saga_model::journal::Reason;
use saga_store::metrics::{counter, describe_counter, describe_gauge, describe_histogram};

const COUNTERS: &[(&str, &str)] = &[
    ("saga_attempts_total", "Attempts of steps, checks and undos."),
    ("saga_blob_store_failures_total", "Attempts that failed because the blob store was unavailable or the wrong one."),
    ("saga_commits_total", "Commits to the store."),
    ("saga_effects_reported_total", "Reports of effects by remote services."),
    ("saga_journals_nearly_full_total", "Runs whose journal reached 80% of its limit."),
    ("saga_leases_lost_total", "Runs that this worker left because their lease had expired."),
    ("saga_notifications_total", "Attempts to notify the owner of a review."),
    ("saga_quarantined_total", "Times that a run was quarantined."),
    ("saga_review_counts_total", "Times that a worker counted the open reviews."),
    ("saga_reviews_opened_total", "Reviews that this process opened, other than those of quarantined runs."),
    ("saga_runs_ended_total", "Runs that ended."),
    ("saga_runs_started_total", "Runs that started."),
    ("saga_runs_taken_over_total", "Runs taken over from a worker whose lease had expired."),
    ("saga_schedule_skips_total", "Times that a schedule left out one or more runs."),
    ("saga_signals_skipped_total", "Signals that their saga could not deserialize."),
    ("saga_store_errors_total", "Requests of a worker that the store failed or did not answer in time."),
    ("saga_threads_blocked_total", "Times that a step blocked its thread."),
];

const GAUGES: &[(&str, &str)] = &[
    ("saga_amount", "Money that is held, in doubt or left behind in the store, in the smallest unit of its currency."),
    ("saga_limit_waiting", "Attempts that wait at a limit. One worker adds those that queue in the store."),
    ("saga_breaker_open", "1 while failures keep a circuit breaker open, outside a maintenance window."),
    ("saga_recovery_open", "1 from the time that lost commits are recorded until an operator finishes the recovery."),
    ("saga_server_changed", "1 after a change of the store's server, until it is dismissed or a recovery starts."),
    ("saga_reviews_open", "Open reviews in the store."),
    ("saga_runs_open", "Open runs in the store."),
    ("saga_runs_overdue", "Runs in the store that have been due for over 30 seconds without being claimed."),
    ("saga_runs_without_worker", "Open runs in the store whose saga version no live worker has."),
];

const HISTOGRAMS: &[(&str, &str)] = &[
    ("saga_attempt_seconds", "Duration of attempts, in seconds."),
    ("saga_claim_wait_seconds", "Time for which runs were due before a worker claimed them, in seconds."),
    ("saga_commit_writes", "Writes in one commit."),
];

/// Describes all metrics, and registers the review counter that any program with a client may increment.
pub(crate) fn register_client() {
    COUNTERS.iter().for_each(|&(name, text)| describe_counter!(name, text));
    GAUGES.iter().for_each(|&(name, text)| describe_gauge!(name, text));
    HISTOGRAMS.iter().for_each(|&(name, text)| describe_histogram!(name, text));
    count_reviews(Reason::Discrepancy, 0);
}

/// The values of the `operation` label of `saga_store_errors_total`.
pub(crate) const STORE_OPERATIONS: [&str; 5] = ["claim", "commit", "count", "read", "renew"];

/// Counts a failed request. `operation` is one of [`STORE_OPERATIONS`].
pub(crate) fn count_store_error(operation: &'static str) {
    counter!("saga_store_errors_total", "operation" => operation).increment(1);
}

/// Counts newly opened reviews. A count of 0 only registers the series.
pub fn count_reviews(reason: Reason, opened: u64) {
    counter!("saga_reviews_opened_total", "reason" => reason.name()).increment(opened);
}
