//! Where a claim begins to look.
//!
//! Decides that claims which follow each other do not step over what the ones before them took. PostgreSQL leaves the place of a changed row in
//! an index until it cleans up, and beside an old snapshot it cannot: each claim would walk past all that were claimed since.

use crate::listen_notify::Hints;
use saga_model::run::{RunId, Timestamp};
use saga_store::DefinitionRow;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// At least so often a claim looks at all that is due, unless that takes long. Until then it may pass over a run that became due in the past, because
/// whoever wrote it took that long, or because somebody mended it by hand.
const HOLDS: Duration = Duration::from_secs(1);

/// So much of the time, at most, goes into looks at all: one in this.
const SHARE: u32 = 50;

/// Whoever makes a run due says since when before it is committed. So long ago is looked at each time.
const LATE: Duration = Duration::from_millis(500);

/// Other definitions are claimed when a saga is paused, or goes on: so many lists are known, at most.
const MOST_LISTS: usize = 16;

/// By age, as runs are claimed.
pub(crate) type Place = (Timestamp, RunId);

/// What a claim saw.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Seen {
    /// When it looked, by the clock that says what is due.
    pub(crate) at: Timestamp,
    /// The first of all that were due and that it did not take.
    pub(crate) left: Option<Place>,
    /// How long the server worked on it. The client cannot tell: it may have waited for a new primary, or for a standby.
    pub(crate) took: Duration,
}

/// Nothing that is due is before this place.
#[derive(Debug, Clone, Copy)]
struct Floor {
    place: Place,
    /// When that was seen, by the clock that says what is due.
    at: Timestamp,
    /// Until when it is believed.
    until: Instant,
}

/// The first places at which something may be due, for each list of definitions. Clones are the same.
#[derive(Clone, Default)]
pub(crate) struct ClaimCursor {
    floors: Arc<Mutex<HashMap<Vec<DefinitionRow>, Floor>>>,
    hints: Option<Hints>,
}

impl ClaimCursor {
    /// One that tells other workers of what is due, too.
    pub(crate) fn new(hints: Option<Hints>) -> ClaimCursor {
        ClaimCursor { hints, ..ClaimCursor::default() }
    }

    fn floors(&self) -> MutexGuard<'_, HashMap<Vec<DefinitionRow>, Floor>> {
        self.floors.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// What is before this place need not be looked at. `now`: by the store's own clock, if it has one, which may be set back.
    pub(crate) fn place(&self, definitions: &[DefinitionRow], now: Option<Timestamp>) -> Option<Place> {
        let floor = self.floors().get(definitions).copied();
        let is_believed = |floor: &Floor| Instant::now() < floor.until && now.is_none_or(|now| now >= floor.at);
        floor.filter(is_believed).map(|floor| floor.place)
    }

    /// What a claim saw that began at `from`.
    pub(crate) fn saw(&self, definitions: &[DefinitionRow], from: Option<Place>, seen: Seen) {
        let mut floors = self.floors();
        let until = match (from, floors.remove(definitions)) {
            (None, _) => Instant::now() + HOLDS.max(seen.took * SHARE),
            // The server's clock was set back: what is due now may be before it.
            (Some(_), Some(floor)) if seen.at < floor.at => return,
            (Some(_), Some(floor)) => floor.until,
            // Something older became due meanwhile.
            (Some(_), None) => return,
        };
        let late = i64::try_from(LATE.as_micros()).unwrap_or_default();
        let recent = (Timestamp(seen.at.0.saturating_sub(late).max(0)), RunId(uuid::Uuid::nil()));
        let place = seen.left.map_or(recent, |left| left.min(recent));
        if floors.len() >= MOST_LISTS {
            floors.clear();
        }
        floors.insert(definitions.to_vec(), Floor { place, at: seen.at, until });
    }

    /// Runs that nobody has are due since then, if there are any.
    pub(crate) fn is_due(&self, due: Option<Timestamp>) {
        let Some(due) = due else { return };
        self.floors().retain(|_, floor| floor.place.0 < due);
        self.hints.iter().for_each(Hints::say);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: i64 = 1_000_000_000;
    const SOON: Duration = Duration::from_millis(1);

    fn seen(at: i64, left: Option<i64>) -> Seen {
        Seen { at: Timestamp(at), left: left.map(|due| (Timestamp(due), RunId::fresh())), took: SOON }
    }

    fn begins(cursor: &ClaimCursor) -> Option<i64> {
        cursor.place(&[], None).map(|(due, _)| due.0)
    }

    #[test]
    fn a_claim_begins_where_the_one_before_left_something_or_a_moment_ago() {
        let cursor = ClaimCursor::default();
        assert_eq!(begins(&cursor), None);
        cursor.saw(&[], None, seen(NOW, None));
        assert_eq!(begins(&cursor), Some(NOW - 500_000));
        cursor.saw(&[], cursor.place(&[], None), seen(NOW + 9, Some(5)));
        assert_eq!(begins(&cursor), Some(5));
        let other = saga_core::store::conformance::requests::definition();
        assert_eq!(cursor.place(&[other], None), None, "nobody looked for these");
    }

    #[test]
    fn all_is_looked_at_now_and_then_and_less_often_where_that_takes_long() {
        let cursor = ClaimCursor::default();
        let until = |cursor: &ClaimCursor| cursor.floors().get([].as_slice()).unwrap().until;
        cursor.saw(&[], None, seen(NOW, None));
        let first = until(&cursor);
        cursor.saw(&[], cursor.place(&[], None), seen(NOW, None));
        assert_eq!(until(&cursor), first, "the second looked at a part");
        cursor.saw(&[], None, Seen { took: Duration::from_secs(1), ..seen(NOW, None) });
        assert!(until(&cursor) > Instant::now() + Duration::from_secs(40));
    }

    #[test]
    fn what_became_due_before_the_front_is_looked_at_also_where_a_claim_is_under_way() {
        let cursor = ClaimCursor::default();
        cursor.saw(&[], None, seen(NOW, None));
        let from = cursor.place(&[], None);
        cursor.is_due(Some(Timestamp(NOW)));
        assert_eq!(cursor.place(&[], None), from);
        cursor.is_due(Some(Timestamp(4)));
        cursor.saw(&[], from, seen(NOW, None));
        assert_eq!(begins(&cursor), None);
    }

    #[test]
    fn a_clock_that_was_set_back_has_all_looked_at() {
        let cursor = ClaimCursor::default();
        cursor.saw(&[], None, seen(NOW, None));
        assert_eq!(cursor.place(&[], Some(Timestamp(NOW - 1))), None);
        cursor.saw(&[], cursor.place(&[], None), seen(NOW - 1, None));
        assert_eq!(begins(&cursor), None);
    }
}
