//! A schedule as its store keeps it. Decides which of the times that have come get a run, and when.
//!
//! A time that has come is skipped, or joins the backlog. Runs start from the backlog only.

use super::cron::{Cron, CronError};
use super::time::ScheduledTime;
use crate::payload::Payload;
use crate::run::Timestamp;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::fmt;
use std::time::Duration;

/// Which times get a run after no worker was there to start them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Missed {
    /// None of them.
    RunNone,
    /// The last one, unless a later time is due anyway.
    RunLast,
    /// All of them, oldest first.
    #[default]
    RunAll,
}

/// What happens to a time at which the schedule's last run has not ended.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Overlap {
    /// It gets no run.
    Skip,
    /// Its run starts when the runs before it have ended.
    #[default]
    Wait,
    /// Its run starts at once.
    SideBySide,
}

/// What a person or a program does with a schedule.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum ScheduleAction {
    /// Times get no run from now on, and the backlog waits. Runs that have started go on.
    Pause,
    /// Times get runs again. Those of the pause get none.
    Resume,
    /// Starts one run for the present time, before the backlog, and also during a pause.
    RunNow,
    /// Starts a run for each past time in a period that has none. Both ends belong to the period.
    Backfill {
        /// The first instant.
        from: Timestamp,
        /// The last instant.
        to: Timestamp,
    },
    /// Removes the schedule and its backlog. Runs that have started go on.
    Delete,
}

impl ScheduleAction {
    /// The name of the action in audit records.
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

/// Who paused a schedule.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Pause {
    /// The person or the program.
    pub by: String,
    /// The reason.
    pub why: String,
}

/// The most times in one backfill: more are likely a typing error.
pub(crate) const LONGEST_BACKFILL: usize = 10_000;

const MICROSECOND: Duration = Duration::from_micros(1);

/// What the author declares.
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

/// Times that follow each other. They keep their cron text when the schedule gets another one.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct Period {
    cron: Cron,
    first: ScheduledTime,
    last: ScheduledTime,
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
    #[doc(hidden)]
    pub declared: Declaration,
    /// All times up to here are skipped, started or in the backlog.
    seen_until: Timestamp,
    /// The times of "run now".
    requested: VecDeque<ScheduledTime>,
    backlog: VecDeque<Period>,
    #[doc(hidden)]
    pub paused: Option<Pause>,
    /// The tenant and the key of the run that started last.
    #[doc(hidden)]
    pub last_run: Option<(String, String)>,
    /// The times that were skipped last, and why.
    #[doc(hidden)]
    pub skipped: Option<String>,
    /// Why the last worker could not start a run.
    #[doc(hidden)]
    pub problem: Option<String>,
    /// No worker with the declared version has been seen yet: its rollout is still to come.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[doc(hidden)]
    pub awaits_rollout: bool,
    /// How many times the last action has added to the backlog.
    #[serde(skip)]
    #[doc(hidden)]
    pub added: usize,
}

/// The key of a time's run: no time can get two.
pub fn key(name: &str, time: Timestamp) -> String {
    format!("{name}@{}", time.to_string().replace(".000000Z", "Z"))
}

impl Plan {
    #[doc(hidden)]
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

    /// Whether a declaration of this version is outdated. `running` is the highest version of a live worker. A version
    /// that has come and gone was rolled back, and gives way.
    #[doc(hidden)]
    pub fn outranks(&self, version: u32, running: Option<u32>) -> bool {
        version < self.declared.version && (self.awaits_rollout || running >= Some(self.declared.version))
    }

    /// Replaces the declaration, and keeps the backlog and a pause.
    #[doc(hidden)]
    pub fn declare(&mut self, declared: Declaration, running: Option<u32>) {
        let is_unseen = self.awaits_rollout || declared.version > self.declared.version;
        self.awaits_rollout = is_unseen && running < Some(declared.version);
        (self.declared, self.problem) = (declared, None);
    }

    fn cursor(&self) -> Timestamp {
        self.seen_until.max(self.declared.from.minus(MICROSECOND))
    }

    /// The times that have not come yet.
    #[doc(hidden)]
    pub fn upcoming(&self) -> impl Iterator<Item = ScheduledTime> {
        self.declared.cron.times_after(self.cursor()).take_while(|time| time.instant() <= self.declared.until)
    }

    /// The times that have come and wait for their runs, in the order in which they start.
    #[doc(hidden)]
    pub fn backlog(&self) -> impl Iterator<Item = ScheduledTime> {
        self.requested.iter().copied().chain(self.backlog.iter().flat_map(Period::times))
    }

    /// Whether a run is to start as soon as the overlap policy allows.
    #[doc(hidden)]
    pub fn has_work(&self) -> bool {
        !self.requested.is_empty() || self.paused.is_none() && !self.backlog.is_empty()
    }

    /// Decides about the times that have come. `is_busy`: the last run has not ended.
    #[doc(hidden)]
    pub fn advance(&mut self, now: Timestamp, is_busy: bool) -> Result<(), CronError> {
        let calendar = self.declared.cron.calendar()?;
        let (after, until) = (self.cursor(), now.min(self.declared.until));
        // A clock that steps back repeats no time.
        self.seen_until = self.seen_until.max(now);
        if self.paused.is_some() {
            return Ok(());
        }
        let late = now.minus(self.declared.missed_after).min(until);
        let on_time = calendar.between(after.max(late), until);
        if let Some((first, last)) = calendar.between(after, late) {
            let missed = match self.declared.missed {
                Missed::RunAll => {
                    self.queue(first, last);
                    None
                }
                Missed::RunLast if on_time.is_none() => {
                    self.queue(last, last);
                    calendar.between(after, last.instant().minus(MICROSECOND))
                }
                Missed::RunLast | Missed::RunNone => Some((first, last)),
            };
            missed.into_iter().for_each(|times| self.skip(times, "no worker was there in time"));
        }
        match on_time {
            Some(times) if is_busy && self.declared.overlap == Overlap::Skip => {
                self.skip(times, "the run before had not ended")
            }
            Some((first, last)) => self.queue(first, last),
            None => {}
        }
        Ok(())
    }

    fn skip(&mut self, (first, last): (ScheduledTime, ScheduledTime), why: &str) {
        self.skipped =
            Some(if first == last { format!("{first}: {why}") } else { format!("{first} to {last}: {why}") });
    }

    fn queue(&mut self, first: ScheduledTime, last: ScheduledTime) {
        let cron = &self.declared.cron;
        match self.backlog.back_mut() {
            Some(before) if before.cron == *cron && cron.times_after(before.last.instant()).next() == Some(first) => {
                before.last = last
            }
            _ => self.backlog.push_back(Period { cron: cron.clone(), first, last }),
        }
    }

    /// Takes the next time out of the backlog, if its run may start now.
    #[doc(hidden)]
    pub fn take(&mut self, is_busy: bool) -> Option<ScheduledTime> {
        if !self.has_work() || is_busy && self.declared.overlap != Overlap::SideBySide {
            return None;
        }
        self.requested.pop_front().or_else(|| {
            let period = self.backlog.pop_front()?;
            if let Some(first) = period.times().nth(1) {
                self.backlog.push_front(Period { first, ..period.clone() });
            }
            Some(period.first)
        })
    }

    /// The plan after an action at `now`, up to which it has been advanced; none after a delete.
    #[doc(hidden)]
    pub fn after(
        mut self,
        action: ScheduleAction,
        by: &str,
        why: &str,
        now: Timestamp,
    ) -> Result<Option<Plan>, String> {
        let calendar = self.declared.cron.calendar().map_err(|error| error.to_string());
        match action {
            ScheduleAction::Delete => return Ok(None),
            ScheduleAction::Pause => {
                self.paused = self.paused.or(Some(Pause { by: by.to_owned(), why: why.to_owned() }))
            }
            ScheduleAction::Resume => self.paused = None,
            ScheduleAction::RunNow => {
                self.requested.push_back(calendar?.time(now));
                self.added = 1;
            }
            ScheduleAction::Backfill { from, to } => {
                let (from, cron) = (from.max(self.declared.from), self.declared.cron.clone());
                let times = calendar?.between(from.minus(MICROSECOND), to.min(now).min(self.declared.until));
                let (first, last) = times.ok_or("the schedule has no past time in this period")?;
                let period = Period { cron, first, last };
                if period.times().nth(LONGEST_BACKFILL).is_some() {
                    return Err(format!("the period has more than {LONGEST_BACKFILL} times: backfill it in parts"));
                }
                // The key of a run cannot stop a second one for its time once that run has been archived.
                let is_new = |time: &ScheduledTime| !self.backlog.iter().any(|queued| queued.contains(*time));
                let times: Vec<ScheduledTime> = period.times().filter(is_new).collect();
                self.added = times.len();
                times.into_iter().for_each(|time| self.queue(time, time));
            }
        }
        Ok(Some(self))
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
