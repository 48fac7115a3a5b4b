//! The operator retries a run that the simulator's own kills have quarantined.
//!
//! A random schedule kills six workers in a row, for example, and each has claimed the same run without a commit. That
//! run is then quarantined until a person retries it, so the schedule would never end.

use crate::context::Context;
use saga_engine::ClientError;
use saga_model::journal::{Decision, QUARANTINE_REVIEW};

/// Retries the runs that were quarantined for a crash loop since the last call. Returns whether there was one.
pub(crate) async fn retry(context: &Context) -> Result<bool, ClientError> {
    let runs = std::mem::take(&mut context.record().crash_loops);
    for run in &runs {
        // The retry is refused if a restore has erased the quarantine, which needs no person either.
        drop(context.person().decide(*run, QUARANTINE_REVIEW, Decision::Retry, "simulated", None).await?);
    }
    Ok(!runs.is_empty())
}
