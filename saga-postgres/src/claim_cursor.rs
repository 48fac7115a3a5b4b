//! The index position at which a claim starts scanning.
//!
//! PostgreSQL keeps the index entries of updated rows until it vacuums them, and an old snapshot prevents that. Without
//! a cursor, each claim would scan the dead entries of every run claimed since that snapshot.
//!
//! A *position* is a due time and a run ID. A definition's *floor* is the position before which none of its runs is
//! expected to be due. A *full scan* ignores the floor.

use crate::listen_notify::Notifier;
use saga_model::run::{RunId, Timestamp};
use saga_store::DefinitionRow;
use saga_store::backend::backlog::Position;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The minimum interval between full scans. Only a full scan finds a run whose due time is before the cursor, which
/// happens if its commit was slow or its row was edited by hand.
const FULL_SCAN_INTERVAL: Duration = Duration::from_secs(1);

/// Slow full scans are spaced out, so that they take at most 1/50 of the time.
const FULL_SCAN_RATIO: u32 = 50;

/// A due time is computed before it is committed, so every claim scans at least this far into the past.
const LOOKBACK: Duration = Duration::from_millis(500);

#[derive(Debug, Clone, Copy)]
pub(crate) struct Scanned {
    /// The time of the scan, by the store's clock.
    pub(crate) at: Timestamp,
    /// The first due run that the claim did not take.
    pub(crate) left: Option<Position>,
    /// The execution time on the server. The client's measurement could include a wait for a new primary or a standby.
    pub(crate) took: Duration,
}

/// A lower bound on the positions of due runs.
#[derive(Debug, Clone, Copy)]
struct Floor {
    position: Position,
    /// The time of the scan that found it, by the store's clock.
    at: Timestamp,
    /// The time of the next full scan.
    until: Instant,
}

/// One [`Floor`] per definition. Clones share their state.
#[derive(Clone, Default)]
pub(crate) struct ClaimCursor {
    floors: Arc<Mutex<HashMap<DefinitionRow, Floor>>>,
    notifier: Option<Notifier>,
}

impl ClaimCursor {
    /// Creates a cursor that also notifies other workers of due runs.
    pub(crate) fn new(notifier: Option<Notifier>) -> ClaimCursor {
        ClaimCursor { notifier, ..ClaimCursor::default() }
    }

    fn floors(&self) -> MutexGuard<'_, HashMap<DefinitionRow, Floor>> {
        self.floors.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the position to start at, or `None` for a full scan. `now` is the reading of an injected clock, which
    /// may have been set back.
    pub(crate) fn position(&self, definition: &DefinitionRow, now: Option<Timestamp>) -> Option<Position> {
        let floor = self.floors().get(definition).copied()?;
        let is_full_scan_due = Instant::now() >= floor.until;
        let is_clock_set_back = now.is_some_and(|now| now < floor.at);
        if is_full_scan_due || is_clock_set_back { None } else { Some(floor.position) }
    }

    /// Records the result of a scan that started at `from`.
    pub(crate) fn record(&self, definition: &DefinitionRow, from: Option<Position>, scan: Scanned) {
        let mut floors = self.floors();
        // A full scan, which has no `from`, schedules the next one. Any other scan keeps that time.
        let until = match (from, floors.remove(definition)) {
            (None, _) => Instant::now() + FULL_SCAN_INTERVAL.max(scan.took * FULL_SCAN_RATIO),
            // The server's clock was set back, so runs may become due before the floor. Discard the floor.
            (Some(_), Some(floor)) if scan.at < floor.at => return,
            (Some(_), Some(floor)) => floor.until,
            // The floor was discarded during the claim, for example because an earlier run became due.
            (Some(_), None) => return,
        };
        let lookback = i64::try_from(LOOKBACK.as_micros()).unwrap_or_default();
        let recent = (Timestamp(scan.at.0.saturating_sub(lookback).max(0)), RunId(uuid::Uuid::nil()));
        let position = scan.left.map_or(recent, |left| left.min(recent));
        floors.insert(definition.clone(), Floor { position, at: scan.at, until });
    }

    /// Records that unleased runs are due since `due`, and notifies other workers. Discards each floor that could hide
    /// these runs from the next claim. Does nothing for `None`.
    pub(crate) fn mark_due(&self, due: Option<Timestamp>) {
        let Some(due) = due else { return };
        self.floors().retain(|_, floor| floor.position.0 < due);
        if let Some(notifier) = &self.notifier {
            notifier.notify_due();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use saga_core::store::conformance::requests::definition;

    const NOW: i64 = 1_000_000_000;
    const FAST: Duration = Duration::from_millis(1);

    fn scan(at: i64, left: Option<i64>) -> Scanned {
        Scanned { at: Timestamp(at), left: left.map(|due| (Timestamp(due), RunId::fresh())), took: FAST }
    }

    fn start(cursor: &ClaimCursor) -> Option<i64> {
        cursor.position(&definition(), None).map(|(due, _)| due.0)
    }

    #[test]
    fn claim_starts_at_the_first_unclaimed_run_or_the_lookback() {
        let cursor = ClaimCursor::default();
        assert_eq!(start(&cursor), None);
        cursor.record(&definition(), None, scan(NOW, None));
        assert_eq!(start(&cursor), Some(NOW - 500_000));
        cursor.record(&definition(), cursor.position(&definition(), None), scan(NOW + 9, Some(5)));
        assert_eq!(start(&cursor), Some(5));
        let other = DefinitionRow { version: 99, ..definition() };
        assert_eq!(cursor.position(&other, None), None, "this definition was never scanned");
    }

    #[test]
    fn slow_full_scans_are_less_frequent() {
        let cursor = ClaimCursor::default();
        let until = |cursor: &ClaimCursor| cursor.floors().get(&definition()).unwrap().until;
        cursor.record(&definition(), None, scan(NOW, None));
        let first = until(&cursor);
        cursor.record(&definition(), cursor.position(&definition(), None), scan(NOW, None));
        assert_eq!(until(&cursor), first, "the second scan was partial");
        cursor.record(&definition(), None, Scanned { took: Duration::from_secs(1), ..scan(NOW, None) });
        assert!(until(&cursor) > Instant::now() + Duration::from_secs(40));
    }

    #[test]
    fn run_due_before_the_floor_resets_it_even_during_a_claim() {
        let cursor = ClaimCursor::default();
        cursor.record(&definition(), None, scan(NOW, None));
        let from = cursor.position(&definition(), None);
        cursor.mark_due(Some(Timestamp(NOW)));
        assert_eq!(cursor.position(&definition(), None), from);
        cursor.mark_due(Some(Timestamp(4)));
        cursor.record(&definition(), from, scan(NOW, None));
        assert_eq!(start(&cursor), None);
    }

    #[test]
    fn clock_set_back_forces_a_full_scan() {
        let cursor = ClaimCursor::default();
        cursor.record(&definition(), None, scan(NOW, None));
        assert_eq!(cursor.position(&definition(), Some(Timestamp(NOW - 1))), None);
        cursor.record(&definition(), cursor.position(&definition(), None), scan(NOW - 1, None));
        assert_eq!(start(&cursor), None);
    }
}
