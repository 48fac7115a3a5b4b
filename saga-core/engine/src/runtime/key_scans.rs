//! How far a worker has scanned the store for runs that need an exclusive key. `driver/exclusive/scan.rs` does the
//! scans.

use saga_model::run::{RunId, Timestamp};
use std::collections::{BTreeMap, BTreeSet};
use tokio::sync::Mutex;
use tokio::time::Instant;

/// Keyed by the name in `exclusive(..)`. A scan holds the lock, so all runs that queue for the lock share the next
/// scan.
pub(crate) type ExclusiveKeyScans = Mutex<BTreeMap<&'static str, ExclusiveKeyScan>>;

#[derive(Debug, Default)]
pub(crate) struct ExclusiveKeyScan {
    /// When the last complete scan began, by the store's clock.
    pub(crate) began: Option<Timestamp>,
    /// The next scan lists the runs that were created at this time or later.
    pub(crate) from: Option<Timestamp>,
    /// The runs created since `from` that are already queued, with their creation times.
    pub(crate) seen: BTreeSet<(Timestamp, RunId)>,
    /// When the last check began that found every open run among the holders or in the queue of its key.
    pub(crate) all_registered: Option<Instant>,
}
