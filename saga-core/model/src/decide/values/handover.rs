//! Decides how long a run that a worker cannot read waits for another worker.
//!
//! During a deploy, an old worker leases a run whose input has a new field. It releases the run, and any worker may
//! lease it next. The journal lists those that have left it. This search goes on while either of these holds:
//!
//! - A live worker of the saga is not on that list, so a slow deploy opens no review.
//! - The value may be for a worker that has not started yet, and `missing_after` has not passed.
//!
//! It ends in any case after ten times `missing_after`.

use crate::exchange::cut;
use crate::journal::{Entry, HandoverEvent, Run};
use crate::run::Timestamp;
use std::time::Duration;

/// A live worker may never lease the run, for example because its slots stay full. The search then ends after this
/// multiple of `missing_after`.
const LONGEST_SEARCH: u32 = 10;

/// The bounds of the time between two leases, which grows with the length of the search.
const FIRST_DELAY: Duration = Duration::from_millis(100);
const LONGEST_DELAY: Duration = Duration::from_secs(5);

/// The longest delay while a live worker has not tried the run. If it is one among fifty, many others lease it first.
const LONGEST_DELAY_FOR_LIVE_WORKERS: Duration = Duration::from_millis(500);

/// The inputs of the decision about a run with an unreadable value.
#[derive(Debug, Clone, Copy)]
pub struct Search<'a> {
    /// The run.
    pub run: &'a Run,
    /// The value.
    pub unreadable: &'a Unreadable,
    /// The name of this worker.
    pub worker: &'a str,
    /// The current time by the store's clock.
    pub now: Timestamp,
    /// How long a run waits for a worker that has not started yet.
    pub missing_after: Duration,
    /// Whether a person has been told already. Releasing the run would close that review.
    pub is_quarantined: bool,
}

/// The decision to release a run for another worker.
#[derive(Debug, Clone, PartialEq)]
pub struct Leave {
    /// The entry to write, unless this worker has left the run before.
    pub entry: Option<Entry>,
    /// The time after which the run is due.
    pub delay: Duration,
}

impl Search<'_> {
    /// Returns how to leave the run, or `None` if no worker that can read it has come. `live` has the names of the
    /// workers that have the run's saga.
    pub fn next(&self, live: &[String]) -> Option<Leave> {
        let has_untried_worker = live.iter().any(|worker| worker != self.worker && !self.was_left_by(worker));
        if self.is_over() || !(has_untried_worker || self.expects_new_worker()) {
            return None;
        }
        let entry = if self.was_left_by(self.worker) {
            None
        } else {
            let problem = cut(&self.unreadable.problem);
            Some(Entry::Handover(HandoverEvent::Left { worker: self.worker.to_owned(), problem }))
        };
        let longest_delay = if has_untried_worker { LONGEST_DELAY_FOR_LIVE_WORKERS } else { LONGEST_DELAY };
        Some(Leave { entry, delay: (self.elapsed() / 4).clamp(FIRST_DELAY, longest_delay) })
    }

    /// Returns whether [`Search::next`] needs the names of the live workers.
    pub fn depends_on_workers(&self) -> bool {
        !self.is_over() && !self.expects_new_worker()
    }

    /// Returns the time since the first worker left the run.
    fn elapsed(&self) -> Duration {
        self.run.handover().map_or(Duration::ZERO, |handover| self.now.since(handover.since))
    }

    fn is_over(&self) -> bool {
        self.is_quarantined || self.elapsed() >= self.missing_after * LONGEST_SEARCH
    }

    fn expects_new_worker(&self) -> bool {
        self.unreadable.may_precede_its_worker() && self.elapsed() < self.missing_after
    }

    fn was_left_by(&self, worker: &str) -> bool {
        self.run.handover().is_some_and(|handover| handover.workers.iter().any(|known| known == worker))
    }
}

/// A value that this worker cannot read in full.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unreadable {
    /// What the worker cannot read. It has no part of the value.
    pub problem: String,
    /// Where the value comes from.
    pub source: Source,
}

/// The origin of an unreadable value. It determines how long the search lasts, and what follows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Source {
    /// The run has recorded the value, and cannot continue without it.
    Run,
    /// Other code has made the run's calls, such as a later version that continues this one.
    Worker,
    /// A program has sent the value. The run can go on without it, as without a signal that is skipped and reviewed.
    Program,
    /// A person has entered the value, and is told if it is refused.
    Person,
}

impl Unreadable {
    /// Describes a value without which the run cannot continue.
    pub fn recorded(problem: String) -> Unreadable {
        Unreadable { problem, source: Source::Run }
    }

    /// Returns whether the run is quarantined if no worker can read the value.
    pub fn stops_run(&self) -> bool {
        matches!(self.source, Source::Run | Source::Worker)
    }

    /// Returns whether the value can be newer than every worker. A program may be deployed before its workers, whereas
    /// a person's value was checked against the types of a worker that has started.
    fn may_precede_its_worker(&self) -> bool {
        matches!(self.source, Source::Run | Source::Program)
    }
}
