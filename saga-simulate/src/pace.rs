//! Thins out polling, so that days of virtual time pass in a few steps.
//!
//! A run that waits for an `alone` key, and a worker that waits at a limit, look again every few moments. While nothing
//! changes they would find the same each time, so the simulator lets them look at growing intervals, and at once after
//! any change.

use saga_model::run::{RunId, Timestamp};
use saga_store::{Append, Due, LeaseAction};
use std::collections::HashMap;
use std::time::Duration;

/// Longer than the period of any rate: a run that has found nothing for so long waits for another run.
pub(crate) const HORIZON: Duration = Duration::from_secs(2 * 86_400);

/// A worker reads a register at its own pace for this long after a change.
const UNTHROTTLED: Duration = Duration::from_millis(50);

#[derive(Debug)]
pub(crate) struct Pace {
    /// Counts the changes: commits with entries, and events.
    pub(crate) changes: u64,
    changed: Timestamp,
    /// When a worker last claimed a run.
    claimed: Timestamp,
    /// When each run that is not leased asked to be claimed again.
    released: HashMap<RunId, Timestamp>,
    /// When runs last looked in vain since the last change.
    polled: HashMap<RunId, Timestamp>,
    /// When attempts stop counting against a rate.
    rates: Vec<Timestamp>,
}

impl Pace {
    pub(crate) fn new(now: Timestamp) -> Pace {
        let (released, polled) = Default::default();
        Pace { changes: 0, changed: now, claimed: now, released, polled, rates: Vec::new() }
    }

    pub(crate) fn change(&mut self, now: Timestamp) {
        self.changes += 1;
        self.changed = now;
        self.polled.clear();
    }

    pub(crate) fn claim(&mut self, now: Timestamp) {
        self.claimed = now;
    }

    pub(crate) fn rate_frees(&mut self, at: Timestamp) {
        self.rates.push(at);
    }

    /// Whether the append only says that the run was due, and has found nothing to do.
    pub(crate) fn is_poll(&self, append: &Append) -> bool {
        append.entries.is_empty() && self.released.get(&append.run).is_some_and(|due| *due <= self.claimed)
    }

    pub(crate) fn appended(&mut self, append: &Append, now: Timestamp) {
        if self.is_poll(append) {
            self.polled.insert(append.run, now);
        } else if !append.entries.is_empty() {
            self.change(now);
        }
        match append.then {
            LeaseAction::Release(Due::At(due)) => self.released.insert(append.run, due),
            LeaseAction::Release(Due::After(delay)) => self.released.insert(append.run, now.plus(delay)),
            _ => self.released.remove(&append.run),
        };
    }

    pub(crate) fn is_polling(&self, run: RunId) -> bool {
        self.polled.contains_key(&run)
    }

    /// How long nothing has changed.
    fn quiet_for(&self, now: Timestamp) -> Duration {
        now.since(self.rates.iter().copied().filter(|at| *at <= now).fold(self.changed, Timestamp::max))
    }

    /// How long nothing has changed, and no run was claimed.
    pub(crate) fn idle_for(&self, now: Timestamp) -> Duration {
        self.quiet_for(now).min(now.since(self.claimed))
    }

    /// When the run is to be claimed, if its row says `due` and its journal has these timers; `None` if it would look
    /// in vain for ever.
    pub(crate) fn due(&self, run: RunId, due: Timestamp, timers: impl Iterator<Item = Timestamp>) -> Option<Timestamp> {
        let Some(&polled) = self.polled.get(&run).filter(|_| self.released.get(&run) == Some(&due)) else {
            return Some(due);
        };
        let quiet = self.quiet_for(polled);
        let later = (quiet < HORIZON).then(|| polled.plus(quiet * 15));
        let next = timers.chain(self.rates.iter().copied()).filter(|at| *at > polled).chain(later).min();
        next.map(|next| next.max(due))
    }

    /// How long a read of a register is held back, unless something changes.
    pub(crate) fn throttle(&self, now: Timestamp) -> Option<Duration> {
        let quiet = self.idle_for(now);
        let next_rate = self.rates.iter().filter(|at| **at > now).min().map(|at| at.since(now));
        (quiet > UNTHROTTLED).then(|| next_rate.map_or(quiet, |next| next.min(quiet)))
    }
}
