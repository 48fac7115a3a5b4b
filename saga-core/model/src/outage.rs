//! The state of a circuit breaker that is not closed.
//!
//! Calls then wait in a queue, and each attempt needs a *pass*. The breaker issues one pass per probe interval, and two
//! for each answer from the service. Traffic therefore doubles in each round, but only as fast as the service answers.
//! The breaker closes when it has more passes than waiting calls.
//!
//! Passes are issued in *rounds*. A *probe* is the one attempt that a round admits while no answer has earned a pass. A
//! *fragile* call is one that is not simply repeated after an unknown outcome, so it makes a costly probe.
//!
//! A *new* call has neither failed nor waited. It needs a pass only while new calls fail: see [`NewCalls`]. A
//! *trial* is a new call that probes ahead of the queue.

use crate::contract::Breaker;
use crate::run::Timestamp;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The shortest time between two rounds of a recovery.
pub const ROUND: Duration = Duration::from_secs(1);

/// A service that has earned this many passes in one round has recovered, however many calls still wait.
pub const MAX_PASSES: u32 = 1_000;

/// The failure that has opened a breaker. It has no message, because runs of other tenants show it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trigger {
    /// The failure's code.
    pub code: Option<String>,
    /// The owner of the failed step.
    pub owner: String,
    /// The time of the failure.
    pub at: Timestamp,
}

/// The new calls that fail, and that the breaker therefore holds back.
///
/// Ten orders fail for a reason of their own, or one tenant's key has expired. Their retries look like an outage, but
/// say nothing about the next order of another tenant.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NewCalls {
    /// None: only calls that had already failed or waited are failing.
    #[default]
    None,
    /// Those of one tenant, whose name is empty for runs without one.
    Of(String),
    /// Those of all tenants.
    All,
}

impl NewCalls {
    /// Adds other calls. The calls of two tenants stand for all.
    pub fn add(&mut self, other: &NewCalls) {
        if *self == NewCalls::None {
            self.clone_from(other);
        } else if *other != NewCalls::None && other != self {
            *self = NewCalls::All;
        }
    }

    /// Returns whether the new calls of this tenant are among them.
    pub fn include(&self, tenant: &str) -> bool {
        match self {
            NewCalls::None => false,
            NewCalls::Of(failing) => failing == tenant,
            NewCalls::All => true,
        }
    }

    fn all() -> NewCalls {
        NewCalls::All
    }
}

/// A period in which a breaker is open or recovering. The serde names are stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outage {
    /// The time at which the breaker first opened.
    pub since: Timestamp,
    /// The first failure that opened the breaker; `None` if only an operator has opened it.
    pub trigger: Option<Trigger>,
    /// The end of the latest maintenance window in this outage.
    pub maintenance_until: Option<Timestamp>,
    /// Whether the service has answered since the breaker last opened.
    pub is_recovering: bool,
    /// The new calls that need a pass. Workers up to release 0.1.3 hold back all, and do not store this.
    #[serde(default = "NewCalls::all")]
    pub held: NewCalls,
    /// The times of the trials since the breaker began to hold back new calls.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    trials: Vec<Timestamp>,
    /// The time at which the breaker last opened. Earlier passes and attempts are outdated.
    opened: Timestamp,
    /// The number of passes that answers have earned.
    earned: u32,
    /// The time of the last pass.
    pub issued: Timestamp,
    /// The time of the last pass for a fragile call.
    issued_fragile: Timestamp,
    /// The tenant of the last probe.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub probed: String,
}

/// The calls of one run that wait at a breaker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Demand {
    /// Their number.
    pub calls: u32,
    /// Their part of the queue.
    pub lane: Lane,
}

/// A part of a breaker's queue. Earned passes go to the lanes in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Lane {
    /// Calls that have not failed.
    Fresh,
    /// Calls that are not simply repeated after an unknown outcome. They are the last choice for a probe.
    Fragile,
    /// Other calls that have failed, perhaps for a reason of their own.
    Failed,
}

impl Lane {
    /// All lanes, in order.
    pub const ALL: [Lane; 3] = [Lane::Fresh, Lane::Fragile, Lane::Failed];
}

impl Demand {
    fn is_fragile(&self) -> bool {
        self.lane == Lane::Fragile
    }
}

impl Outage {
    fn starting(at: Timestamp) -> Outage {
        Outage {
            since: at,
            trigger: None,
            maintenance_until: None,
            is_recovering: false,
            held: NewCalls::None,
            trials: Vec::new(),
            opened: at,
            earned: 0,
            issued: at,
            issued_fragile: at,
            probed: String::new(),
        }
    }

    /// Opens a breaker after a series of failures, of which `failing` were those of new calls.
    pub fn trip(state: &mut Option<Outage>, trigger: Trigger, failing: &NewCalls) {
        let outage = state.get_or_insert_with(|| Outage::starting(trigger.at));
        outage.end_recovery(trigger.at);
        outage.trigger.get_or_insert(trigger);
        outage.held.add(failing);
    }

    /// Applies the end of the latest maintenance window that an operator has set.
    pub fn maintain(state: &mut Option<Outage>, until: Timestamp, now: Timestamp) {
        if until > now {
            let outage = state.get_or_insert_with(|| Outage::starting(now));
            outage.end_recovery(now);
            outage.held = NewCalls::All;
        }
        let Some(outage) = state else { return };
        // A window that had ended before this outage began does not belong to it.
        if until > outage.since || outage.maintenance_until.is_some() {
            outage.maintenance_until = Some(until);
        }
    }

    /// Opens the breaker again if it is recovering, and drops the passes that answers have earned.
    fn end_recovery(&mut self, at: Timestamp) {
        if self.is_recovering {
            self.is_recovering = false;
            self.opened = at;
            self.earned = 0;
        }
    }

    /// Records the answer to an attempt that started at this time.
    pub fn add_answer(&mut self, started: Timestamp) {
        if self.is_current(started) {
            self.is_recovering = true;
            self.earned = self.earned.saturating_add(2).min(MAX_PASSES);
        }
    }

    /// Returns whether the next new call is to be a trial.
    ///
    /// A batch of 200 bad orders opens the breaker, and most of them wait in its queue. Its probes would all go to
    /// those. Only a call that arrives later shows that the service is up. The batch may take any time to arrive, so
    /// the trials never run out.
    pub fn is_trial_due(&self, now: Timestamp) -> bool {
        let previous = self.trials.last().copied().unwrap_or(self.opened);
        self.failure(now).is_some() && now.since(previous) >= self.trial_pause()
    }

    /// Returns the shortest time from the last trial to the next. Each trial doubles it.
    fn trial_pause(&self) -> Duration {
        self.trials.iter().fold(ROUND, |pause, _| pause.saturating_mul(2))
    }

    /// Records a trial, unless it is known. It takes the place of the next probe.
    pub fn add_trial(&mut self, at: Timestamp) {
        if self.trials.last().is_none_or(|last| *last < at) {
            self.trials.push(at);
            self.issued = self.issued.max(at);
        }
    }

    /// Lets new calls through again.
    pub fn admit_new_calls(&mut self) {
        self.held = NewCalls::None;
        self.trials.clear();
    }

    /// Returns whether a pass or an attempt from this time belongs to the current search for a recovery.
    pub fn is_current(&self, at: Timestamp) -> bool {
        at > self.opened && self.maintenance_until.is_none_or(|until| at >= until)
    }

    /// Returns the end of the maintenance window, if one is in progress.
    pub fn window(&self, now: Timestamp) -> Option<Timestamp> {
        self.maintenance_until.filter(|until| *until > now)
    }

    /// Returns the failure that has opened the breaker, unless a maintenance window explains it.
    pub fn failure(&self, now: Timestamp) -> Option<&Trigger> {
        if self.window(now).is_some() { None } else { self.trigger.as_ref() }
    }

    /// Returns whether the next round issues a probe, because no answer has earned a pass.
    pub fn is_probing(&self) -> bool {
        self.earned == 0
    }

    /// Returns the most passes that the next round can issue.
    pub fn max_passes(&self) -> u32 {
        self.earned.max(1)
    }

    /// Returns a probe interval that doubles with each failed probe.
    pub fn growing_interval(&self, breaker: Breaker) -> Duration {
        // The next interval is the time from `start` to the last probe, so probes at 10 s and 20 s are followed by
        // probes at 40 s and 80 s.
        let start = self.maintenance_until.map_or(self.opened, |until| until.max(self.opened));
        self.issued.since(start).clamp(breaker.probe_interval, breaker.max_probe_interval())
    }

    /// Returns the time of the next round, or `None` if it has nothing to do.
    pub fn next_round(&self, breaker: Breaker, queue: &[Demand]) -> Option<Timestamp> {
        let interval = match queue.first() {
            _ if self.earned > 0 => ROUND,
            // Each such probe can leave an unknown outcome for a person.
            Some(_) if queue.iter().all(Demand::is_fragile) => self.growing_interval(breaker),
            // A trial has followed a probe by a second, for example. A longer pause makes up for that request.
            Some(_) if self.trials.last() == Some(&self.issued) => {
                self.trial_pause().clamp(breaker.probe_interval, 2 * breaker.probe_interval)
            }
            Some(_) => breaker.probe_interval,
            // Without waiting calls, the end of a window closes the breaker.
            None => return self.window(self.issued),
        };
        Some(self.window(self.issued).unwrap_or(self.issued.plus(interval)))
    }

    /// Plays a round if one is due, and returns the passes for each element of `queue`. The queue must be complete, or
    /// have [`Outage::max_passes`] elements of each lane. A closed breaker admits all calls.
    pub fn issue(state: &mut Option<Outage>, breaker: Breaker, queue: &[Demand], now: Timestamp) -> Vec<u32> {
        let Some(outage) = state else { return queue.iter().map(|demand| demand.calls).collect() };
        if outage.next_round(breaker, queue).is_none_or(|due| due > now) {
            return vec![0; queue.len()];
        }
        // A call that always fails must not be the only probe, or it would keep the fragile calls waiting.
        let last_fragile = outage.window(outage.issued_fragile).unwrap_or(outage.issued_fragile);
        let is_fragile_due = now.since(last_fragile) >= breaker.max_probe_interval() && outage.issued > last_fragile;
        let are_all_fragile = queue.iter().all(Demand::is_fragile);
        let probes_fragile = are_all_fragile || (is_fragile_due && queue.iter().any(Demand::is_fragile));
        // Hand out the passes in the order of the queue.
        let mut left = outage.max_passes();
        let mut passes = Vec::new();
        for demand in queue {
            let is_left_out_of_probe = outage.is_probing() && demand.is_fragile() != probes_fragile;
            let count = if is_left_out_of_probe { 0 } else { demand.calls.min(left) };
            if count > 0 && demand.is_fragile() {
                outage.issued_fragile = now;
            }
            left -= count;
            passes.push(count);
        }
        outage.issued = now;
        let earned = std::mem::take(&mut outage.earned);
        // Orders that always fail can fill the last lane for hours. New calls wait only until the others are served.
        let ahead_of_retries = queue.iter().filter(|demand| demand.lane != Lane::Failed).map(|demand| demand.calls);
        if earned > ahead_of_retries.sum() {
            outage.admit_new_calls();
        }
        // Close the breaker if the service has earned the maximum, or if passes are left over.
        if earned == MAX_PASSES || left > 0 {
            *state = None;
        }
        passes
    }
}
