//! Moves quarantine reviews to the configured owner of their saga.
//!
//! The store opens such a review for the owner with which the run was started. A client without an engine knows only
//! the declared owner, and an open run may predate the configuration.

use crate::client::Client;
use crate::runtime::shared::Shared;
use saga_model::journal::{Decision, QUARANTINE_REVIEW};
use saga_model::run::RunId;

/// Escalates a quarantine review from its current `owner` to the configured one, and returns whether it did.
pub(super) async fn reassign(
    shared: &Shared,
    client: &Client,
    run: RunId,
    review: u32,
    saga: &str,
    owner: &str,
) -> bool {
    if review != QUARANTINE_REVIEW {
        return false;
    }
    let tuned = shared.registry.sagas.values().find(|own| own.has_configured_owner && own.row.saga == saga);
    let Some(configured) = tuned.map(|own| own.definition.owner).filter(|configured| *configured != owner) else {
        return false;
    };
    // If the review's owner is not the one with which the run was started, a person has chosen it, so it stays.
    if !matches!(shared.store.run(run).await, Ok(Some(row)) if row.owner == owner) {
        return false;
    }
    let decision = Decision::Escalate { owner: configured.to_owned() };
    let decided = client.decide(run, review, decision, "the engine", "the configured owner of the saga").await;
    shared.review_opened.notify_one();
    decided.inspect_err(|error| warn!(%run, %error, "could not move a review to the configured owner")).is_ok()
}
