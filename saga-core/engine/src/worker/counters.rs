//! Registers the counters of a worker at 0.
//!
//! Prometheus sees no increase in a series that first appears with the value 1, so an alert would miss the first event.

use crate::runtime::registry::{RegisteredSaga, Registry};
use crate::telemetry::metrics::{STORE_OPERATIONS, count_reviews, register_client};
use saga_model::contract::Reversibility;
use saga_model::decide::State;
use saga_model::journal::{Phase, Reason};
use saga_store::metrics::counter;

pub(crate) fn register_metrics(registry: &Registry) {
    register_client();
    Reason::every().for_each(|reason| count_reviews(reason, 0));
    for reason in [Reason::CrashLoop, Reason::JournalBroken, Reason::DefinitionMissing] {
        counter!("saga_quarantined_total", "reason" => reason.name()).increment(0);
    }
    for outcome in ["told", "failed"] {
        counter!("saga_notifications_total", "outcome" => outcome).increment(0);
    }
    for operation in STORE_OPERATIONS {
        counter!("saga_store_errors_total", "operation" => operation).increment(0);
    }
    counter!("saga_blob_store_failures_total").increment(0);
    counter!("saga_review_counts_total").increment(0);
    counter!("saga_commits_total").increment(0);
    counter!("saga_leases_lost_total").increment(0);
    counter!("saga_runs_taken_over_total").increment(0);
    registry.sorted().for_each(register_saga);
}

fn register_saga(saga: &RegisteredSaga) {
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
        let mut phases = vec![Phase::Forward];
        if contract.verification.is_some() {
            phases.push(Phase::Check);
        }
        if matches!(contract.reversibility, Reversibility::Compensable { .. }) {
            phases.push(Phase::Undo);
        }
        for phase in phases {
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
