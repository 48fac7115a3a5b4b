//! Describes the metrics of workers and clients, and registers their counters at 0.
//!
//! Prometheus sees no increase in a series that first appears with the value 1, so an alert would miss the first event.

use super::registry::{Registered, Registry};
use metrics::{counter, describe_counter, describe_gauge, describe_histogram};
use saga_model::contract::Reversibility;
use saga_model::decide::State;
use saga_model::journal::{Phase, Reason};

const COUNTERS: &[(&str, &str)] = &[
    ("saga_attempts_total", "Attempts of steps, checks and undos."),
    ("saga_blob_store_failures_total", "Attempts that failed because the blob store was unavailable or the wrong one."),
    ("saga_commits_total", "Commits to the store."),
    ("saga_effects_reported_total", "Reports of effects by the other side."),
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
    ("saga_threads_blocked_total", "Times that a step blocked its thread."),
];

const GAUGES: &[(&str, &str)] = &[
    ("saga_amount", "Money that is held, in doubt or left behind in the store, in the smallest unit of its currency."),
    ("saga_limit_waiting", "Attempts that wait at a limit in this worker."),
    ("saga_reviews_open", "Open reviews in the store."),
];

const HISTOGRAMS: &[(&str, &str)] = &[
    ("saga_attempt_seconds", "Duration of attempts, in seconds."),
    ("saga_claim_wait_seconds", "Time for which runs were due before a worker claimed them, in seconds."),
    ("saga_commit_writes", "Writes in one commit."),
];

/// Any program with a client may open reviews about discrepancies.
pub(crate) fn register_client() {
    COUNTERS.iter().for_each(|&(name, text)| describe_counter!(name, text));
    GAUGES.iter().for_each(|&(name, text)| describe_gauge!(name, text));
    HISTOGRAMS.iter().for_each(|&(name, text)| describe_histogram!(name, text));
    count_reviews(Reason::Discrepancy, 0);
}

pub fn count_reviews(reason: Reason, opened: u64) {
    counter!("saga_reviews_opened_total", "reason" => reason.name()).increment(opened);
}

pub(crate) fn register_worker(registry: &Registry) {
    register_client();
    Reason::every().for_each(|reason| count_reviews(reason, 0));
    for reason in [Reason::CrashLoop, Reason::JournalBroken, Reason::DefinitionMissing] {
        counter!("saga_quarantined_total", "reason" => reason.name()).increment(0);
    }
    for outcome in ["told", "failed"] {
        counter!("saga_notifications_total", "outcome" => outcome).increment(0);
    }
    counter!("saga_blob_store_failures_total").increment(0);
    counter!("saga_review_counts_total").increment(0);
    counter!("saga_commits_total").increment(0);
    counter!("saga_leases_lost_total").increment(0);
    counter!("saga_runs_taken_over_total").increment(0);
    registry.rows().iter().filter_map(|row| registry.get(row)).for_each(|saga| register_saga(saga));
}

fn register_saga(saga: &Registered) {
    let name = saga.definition.name;
    counter!("saga_runs_started_total", "saga" => name).increment(0);
    counter!("saga_journals_nearly_full_total", "saga" => name).increment(0);
    #[cfg(feature = "schedules")]
    counter!("saga_schedule_skips_total", "saga" => name).increment(0);
    for state in State::ALL.into_iter().filter(|state| state.is_terminal()) {
        counter!("saga_runs_ended_total", "saga" => name, "state" => state.name()).increment(0);
    }
    for signal in &saga.signals {
        counter!("saga_signals_skipped_total", "signal" => signal.name).increment(0);
    }
    for contract in saga.steps.contracts() {
        let step = contract.name;
        counter!("saga_threads_blocked_total", "step" => step).increment(0);
        let undo = matches!(contract.reversibility, Reversibility::Compensable { .. }).then_some(Phase::Undo);
        for phase in [Some(Phase::Forward), contract.verification.map(|_| Phase::Check), undo].into_iter().flatten() {
            for outcome in ["answered", "transient", "refused", "unknown", "unreadable"] {
                counter!("saga_attempts_total", "step" => step, "phase" => phase.name(), "outcome" => outcome)
                    .increment(0);
            }
        }
        if !contract.is_read_only() {
            for outcome in ["agrees", "settles", "inconclusive", "contradicts", "unknown_key", "refused"] {
                counter!("saga_effects_reported_total", "step" => step, "outcome" => outcome).increment(0);
            }
        }
    }
}
