//! The stored state of a schedule, and the policies that determine which due times get a run.
//!
//! A due time is either skipped or added to the backlog. Runs start only from the backlog. A *backfill* adds past
//! times to it. A *lost period* is one whose commits the store may have lost in a restore, so a time in it may have had
//! a run of which no record is left.

use super::cron::{Cron, CronError};
use super::time::ScheduledTime;
use crate::payload::Payload;
use crate::recovery::{LostPeriod, Recovery};
use crate::run::Timestamp;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::fmt;
use std::time::Duration;

/// The policy for times that passed while no worker was available.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Missed {
    /// None of them gets a run.
    RunNone,
    /// Only the last of them gets a run. If a later time is due and is not missed, none of them gets a run.
    RunLast,
    /// All of them get a run, oldest first.
    #[default]
    RunAll,
}

/// The policy for a time at which the schedule's previous run is still open.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Overlap {
    /// The time gets no run.
    Skip,
    /// The run starts when the earlier runs have ended.
    #[default]
    Wait,
    /// The run starts immediately.
    SideBySide,
}

/// An action that an operator or a program applies to a schedule.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum ScheduleAction {
    /// Skips all further times. The backlog is kept, but starts no runs. Runs that have started continue.
    Pause,
    /// Ends a pause. Times that passed during the pause get no run.
    Resume,
    /// Starts one run for the current time, ahead of the backlog, even during a pause.
    RunNow,
    /// Starts a run for each past time in the period that does not have one yet.
    Backfill {
        /// The start of the period, inclusive.
        from: Timestamp,
        /// The end of the period, inclusive.
        to: Timestamp,
    },
    /// Removes the schedule and its backlog. Runs that have started continue.
    Delete,
}

impl ScheduleAction {
    /// Returns the name of the action in audit records.
    #[doc(hidden)]
    pub fn verb(self) -> &'static str {
        match self {
            ScheduleAction::Pause => "pause",
            ScheduleAction::Resume => "resume",
            ScheduleAction::RunNow => "run",
            ScheduleAction::Backfill { .. } => "backfill",
            ScheduleAction::Delete => "delete",
        }
    }
}

/// The record of who paused a schedule, and why.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Pause {
    /// The person or program that paused the schedule.
    pub by: String,
    /// The reason that was given for the pause.
    pub why: String,
}

/// The maximum number of times in one backfill. A longer period is probably a typo.
pub(crate) const LONGEST_BACKFILL: usize = 10_000;

const MICROSECOND: Duration = Duration::from_micros(1);

/// The declared configuration of a schedule.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Declaration {
    /// The name of the saga to start.
    pub saga: String,
    /// The oldest version of the saga that may run.
    pub version: u32,
    /// The tenant of the runs; empty if they have none.
    pub tenant: String,
    /// The parameters, with a placeholder for the scheduled time.
    pub inputs: Payload,
    /// The times at which runs start.
    pub cron: Cron,
    /// The policy for missed times.
    pub missed: Missed,
    /// The delay after which a time counts as missed.
    pub missed_after: Duration,
    /// The policy for a time at which the previous run is still open.
    pub overlap: Overlap,
    /// The earliest time that gets a run.
    pub from: Timestamp,
    /// The latest time that gets a run.
    pub until: Timestamp,
}

impl Declaration {
    /// Creates a declaration with the default policies and no time bounds.
    pub fn new(saga: &str, version: u32, inputs: Payload, cron: Cron) -> Declaration {
        Declaration {
            saga: saga.to_owned(),
            version,
            tenant: String::new(),
            inputs,
            cron,
            missed: Missed::default(),
            missed_after: Duration::from_secs(60),
            overlap: Overlap::default(),
            from: Timestamp(0),
            until: Timestamp::LATEST,
        }
    }
}

/// A range of consecutive scheduled times. It keeps a copy of the cron expression, which may change in the schedule.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct Period {
    cron: Cron,
    first: ScheduledTime,
    last: ScheduledTime,
    /// The time of the backfill that has queued these times.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    backfilled: Option<Timestamp>,
}

impl Period {
    fn times(&self) -> impl Iterator<Item = ScheduledTime> {
        let later =
            self.cron.times_after(self.first.instant()).take_while(|time| time.instant() <= self.last.instant());
        std::iter::once(self.first).chain(later)
    }

    fn contains(&self, time: ScheduledTime) -> bool {
        let instant = time.instant();
        (self.first.instant()..=self.last.instant()).contains(&instant)
            && self.cron.times_after(instant.minus(MICROSECOND)).next().is_some_and(|next| next.instant() == instant)
    }
}

/// The stored state of a schedule: its declaration, its backlog and its pause.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Plan {
    /// The configuration that was declared last.
    pub declared: Declaration,
    /// Every time up to this one has been skipped, started or added to the backlog.
    seen_until: Timestamp,
    /// The times requested by [`ScheduleAction::RunNow`].
    requested: VecDeque<ScheduledTime>,
    backlog: VecDeque<Period>,
    /// The pause, while the schedule is paused.
    pub paused: Option<Pause>,
    /// The tenant and the key of the most recently started run.
    pub last_run: Option<(String, String)>,
    /// The most recently skipped times, and the reason.
    pub skipped: Option<String>,
    /// The reason that the last worker could not start a run.
    pub problem: Option<String>,
    /// Whether no worker with the declared version has been seen yet, because its rollout is pending.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub awaits_rollout: bool,
    /// The number of times that the last action added to the backlog.
    #[serde(skip)]
    pub added: usize,
}

/// Returns the key of the run for a scheduled time. The key prevents a second run for the same time.
pub fn key(name: &str, time: Timestamp) -> String {
    format!("{name}@{}", time.to_string().replace(".000000Z", "Z"))
}

impl Plan {
    /// Creates the state of a new schedule, which covers the times after `now`.
    pub fn new(declared: Declaration, now: Timestamp) -> Plan {
        Plan {
            declared,
            seen_until: now,
            requested: VecDeque::new(),
            backlog: VecDeque::new(),
            paused: None,
            last_run: None,
            skipped: None,
            problem: None,
            awaits_rollout: true,
            added: 0,
        }
    }

    /// Returns whether the stored declaration takes precedence over a declaration of `version`. `running` is the
    /// highest version among the live workers. A newer stored version takes precedence unless it was rolled back. It
    /// counts as rolled back if workers with that version were seen earlier, and none is left.
    pub fn outranks(&self, version: u32, running: Option<u32>) -> bool {
        let is_newer = version < self.declared.version;
        let is_rolled_back = !self.awaits_rollout && running < Some(self.declared.version);
        is_newer && !is_rolled_back
    }

    /// Replaces the declaration. The backlog and any pause are kept.
    pub fn declare(&mut self, declared: Declaration, running: Option<u32>) {
        let is_unseen = self.awaits_rollout || declared.version > self.declared.version;
        self.awaits_rollout = is_unseen && running < Some(declared.version);
        self.declared = declared;
        self.problem = None;
    }

    /// Returns the instant after which the next scheduled time is searched.
    fn cursor(&self) -> Timestamp {
        self.seen_until.max(self.declared.from.minus(MICROSECOND))
    }

    /// Returns the times that are not due yet.
    pub fn upcoming(&self) -> impl Iterator<Item = ScheduledTime> {
        self.declared.cron.times_after(self.cursor()).take_while(|time| time.instant() <= self.declared.until)
    }

    /// Returns the last time after `instant` that counts as skipped, started or queued already.
    ///
    /// The clock is a month ahead for a moment, and the schedule handles that month at once. After the clock has been
    /// set back, the times of that month get no run when they really come.
    pub fn last_handled_after(&self, instant: Timestamp) -> Option<ScheduledTime> {
        let after = instant.max(self.declared.from.minus(MICROSECOND));
        let until = self.seen_until.min(self.declared.until);
        let (_, last) = self.declared.cron.calendar().ok()?.between(after, until)?;
        Some(last)
    }

    /// Returns the due times that wait for a run, in the order in which they will start.
    pub fn backlog(&self) -> impl Iterator<Item = ScheduledTime> {
        self.requested.iter().copied().chain(self.backlog.iter().flat_map(Period::times))
    }

    /// Returns whether a run should start as soon as the overlap policy allows.
    pub fn has_work(&self) -> bool {
        // A pause holds the backlog, but not a run that an operator has requested.
        let has_active_backlog = self.paused.is_none() && !self.backlog.is_empty();
        !self.requested.is_empty() || has_active_backlog
    }

    /// Returns whether a time up to `until` can still get a run.
    pub fn has_work_until(&self, until: Timestamp) -> bool {
        let queued = self.requested.iter().copied().chain(self.backlog.iter().map(|period| period.first));
        let upcoming = if self.paused.is_none() { self.upcoming().next() } else { None };
        queued.chain(upcoming).any(|time| time.instant() <= until)
    }

    /// Queues or skips the times that are due at `now`. `is_busy` is whether the previous run is still open.
    pub fn advance(&mut self, now: Timestamp, is_busy: bool) -> Result<(), CronError> {
        let calendar = self.declared.cron.calendar()?;
        let after = self.cursor();
        let until = now.min(self.declared.until);
        // Never decrease `seen_until`, so that no time is repeated if the clock goes back.
        self.seen_until = self.seen_until.max(now);
        if self.paused.is_some() {
            return Ok(());
        }
        // The due times up to `late` are missed. Those after it are on time.
        let late = now.minus(self.declared.missed_after).min(until);
        let on_time = calendar.between(after.max(late), until);
        if let Some((first, last)) = calendar.between(after, late) {
            let missed = match self.declared.missed {
                Missed::RunAll => {
                    self.queue(first, last, None);
                    None
                }
                Missed::RunLast if on_time.is_none() => {
                    self.queue(last, last, None);
                    calendar.between(after, last.instant().minus(MICROSECOND))
                }
                Missed::RunLast | Missed::RunNone => Some((first, last)),
            };
            if let Some(times) = missed {
                self.skip(times, "no worker was available in time");
            }
        }
        match on_time {
            Some(times) if is_busy && self.declared.overlap == Overlap::Skip => {
                self.skip(times, "the previous run had not ended")
            }
            Some((first, last)) => self.queue(first, last, None),
            None => {}
        }
        Ok(())
    }

    fn skip(&mut self, (first, last): (ScheduledTime, ScheduledTime), reason: &str) {
        self.skipped =
            Some(if first == last { format!("{first}: {reason}") } else { format!("{first} to {last}: {reason}") });
    }

    /// Adds the times from `first` to `last` to the backlog. Extends its last period if they continue that period.
    fn queue(&mut self, first: ScheduledTime, last: ScheduledTime, backfilled: Option<Timestamp>) {
        let cron = &self.declared.cron;
        if let Some(previous) = self.backlog.back_mut() {
            let has_same_origin = previous.cron == *cron && previous.backfilled == backfilled;
            if has_same_origin && cron.times_after(previous.last.instant()).next() == Some(first) {
                previous.last = last;
                return;
            }
        }
        self.backlog.push_back(Period { cron: cron.clone(), first, last, backfilled });
    }

    /// Removes and returns the next time of the backlog, if its run may start now, with the time of its backfill.
    pub fn take(&mut self, is_busy: bool) -> Option<(ScheduledTime, Option<Timestamp>)> {
        let must_wait = is_busy && self.declared.overlap != Overlap::SideBySide;
        if !self.has_work() || must_wait {
            return None;
        }
        if let Some(time) = self.requested.pop_front() {
            return Some((time, None));
        }
        let period = self.backlog.pop_front()?;
        if let Some(second) = period.times().nth(1) {
            self.backlog.push_front(Period { first: second, ..period.clone() });
        }
        Some((period.first, period.backfilled))
    }

    /// Returns the first and the last time that may have got a run in this period.
    fn times_within(&self, lost: LostPeriod) -> Option<(Timestamp, Timestamp)> {
        let Declaration { cron, missed, missed_after, from, until, .. } = &self.declared;
        let calendar = cron.calendar().ok()?;
        let start = from.minus(MICROSECOND);
        let late = lost.since.minus(*missed_after);
        let on_time = calendar.between(late.max(start), lost.until.min(*until));
        // Under `RunLast`, the last missed time before the period may also have got its run during the period.
        let made_up = match missed {
            Missed::RunLast => calendar.between(start, late.min(*until)).map(|(_, last)| (last, last)),
            Missed::RunNone | Missed::RunAll => None,
        };
        let (first, _) = made_up.or(on_time)?;
        let (_, last) = on_time.or(made_up)?;
        Some((first.instant(), last.instant()))
    }

    /// Returns the times of a lost period, if the schedule may now skip some that it ran then.
    pub fn skippable_times(&self, lost: LostPeriod) -> Option<(Timestamp, Timestamp)> {
        let Declaration { missed, overlap, .. } = self.declared;
        let may_skip = missed != Missed::RunAll || overlap == Overlap::Skip || self.paused.is_some();
        if may_skip { self.times_within(lost) } else { None }
    }

    /// Applies an action to a plan that has been advanced to `now`. Returns `None` if the action deletes the schedule.
    pub fn after(
        mut self,
        action: ScheduleAction,
        by: &str,
        reason: &str,
        now: Timestamp,
        recovery: Option<&Recovery>,
    ) -> Result<Option<Plan>, String> {
        let calendar = self.declared.cron.calendar().map_err(|error| error.to_string());
        match action {
            ScheduleAction::Delete => return Ok(None),
            ScheduleAction::Pause => {
                self.paused = self.paused.or(Some(Pause { by: by.to_owned(), why: reason.to_owned() }))
            }
            ScheduleAction::Resume => self.paused = None,
            ScheduleAction::RunNow => {
                self.requested.push_back(calendar?.time(now));
                self.added = 1;
            }
            ScheduleAction::Backfill { from, to } => {
                let from = from.max(self.declared.from);
                let cron = self.declared.cron.clone();
                let times = calendar?.between(from.minus(MICROSECOND), to.min(now).min(self.declared.until));
                let (first, last) = times.ok_or("the schedule has no past occurrence in this period")?;
                let period = Period { cron, first, last, backfilled: Some(now) };
                self.queue_backfill(&period, now, recovery)?;
            }
        }
        Ok(Some(self))
    }

    /// Adds the times of `period` to the backlog. Fails if there are too many, or if one may have run under other keys.
    fn queue_backfill(&mut self, period: &Period, now: Timestamp, recovery: Option<&Recovery>) -> Result<(), String> {
        if period.times().nth(LONGEST_BACKFILL).is_some() {
            return Err(format!("the period has more than {LONGEST_BACKFILL} occurrences: backfill it in parts"));
        }
        // Never queue a time twice: its key prevents a second run only until the first one is archived.
        let is_new = |time: &ScheduledTime| !self.backlog.iter().any(|queued| queued.contains(*time));
        let times: Vec<ScheduledTime> = period.times().filter(is_new).collect();
        self.added = times.len();

        let lost_periods = recovery.into_iter().flat_map(Recovery::periods);
        let lost_times = Vec::from_iter(lost_periods.filter_map(|lost| self.times_within(lost)));
        let unfinished_recovery = recovery.filter(|recovery| recovery.finished.is_none());
        for time in times {
            let is_lost = lost_times.iter().any(|&(first, last)| (first..=last).contains(&time.instant()));
            if !is_lost && unfinished_recovery.is_some_and(|recovery| time.instant() <= recovery.lost.until) {
                return Err(format!(
                    "a lost backfill may have run {time} under other keys: reconcile the lost period and finish \
                     the recovery, then backfill only the times for which the services have no effect"
                ));
            }
            // A time of a lost period may have had a run, so it needs that run's keys instead of new ones.
            let backfilled = if is_lost { None } else { Some(now) };
            self.queue(time, time, backfilled);
        }
        Ok(())
    }
}

impl fmt::Display for Missed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Missed::RunNone => "run none",
            Missed::RunLast => "run the last",
            Missed::RunAll => "run all",
        })
    }
}

impl fmt::Display for Overlap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Overlap::Skip => "skip",
            Overlap::Wait => "wait",
            Overlap::SideBySide => "side by side",
        })
    }
}
