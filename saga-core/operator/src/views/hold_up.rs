//! The reason that a schedule's runs do not start, or do not progress.

use super::journal::journal;
use crate::Operator;
use saga_engine::client::schedules::ScheduleStatus;
use saga_engine::storage::codec;
use saga_engine::{ClientError, Status};
use saga_model::decide::State;
use saga_model::run::{RunId, Timestamp};
use saga_model::schedule::{Overlap, ScheduledTime};
use saga_store::RunRow;
use serde::Serialize;
use std::collections::VecDeque;
use std::fmt;

/// The maximum number of runs that are searched for a descendant that needs a person.
const MAX_FAMILY: usize = 16;

/// The status of a schedule, with the cause that holds it up.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct ScheduleView {
    /// The status.
    #[serde(flatten)]
    pub status: ScheduleStatus,
    /// The cause that keeps its runs from starting or progressing, if any.
    pub held_up: Option<HoldUp>,
}

/// The cause that holds up a schedule. `Display` gives a phrase such as `held up by run X, which is in review`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct HoldUp {
    /// The open run that has to end first, if that is the cause.
    pub run: Option<RunId>,
    /// The state of that run, as a predicate such as `is in review`. Without a run, it is a whole clause.
    pub reason: String,
    /// Whether a person should look at it. This is `false` while the schedule merely works through its backlog.
    pub needs_attention: bool,
}

impl HoldUp {
    /// The advice names a new name, because a run's key is the name and the time. Under the old name, the keys of the
    /// early runs would keep the schedule silent.
    fn by_wrong_clock(last: ScheduledTime) -> HoldUp {
        let reason = format!(
            "the store's clock was ahead, or is behind now: the times up to {last} were run or skipped early. If the \
             clock is right and they must run again, delete the schedule and declare it under a new name"
        );
        HoldUp { run: None, reason, needs_attention: true }
    }
}

impl fmt::Display for HoldUp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.run {
            Some(run) => write!(f, "held up by run {run}, which {}", self.reason),
            None => write!(f, "held up because {}", self.reason),
        }
    }
}

impl fmt::Display for ScheduleView {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(held_up) = &self.held_up else { return f.write_str(&self.status.in_words()) };
        write!(f, "{held_up}")?;
        self.status.overdue_in_words().map_or(Ok(()), |overdue| write!(f, "; {overdue}"))
    }
}

/// The state of a run that "Run now" requested.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RequestedRun {
    /// A worker has started it.
    Started(RunId),
    /// It has not started yet, and the cause if there is one.
    Queued(Option<HoldUp>),
}

impl fmt::Display for RequestedRun {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RequestedRun::Started(run) => write!(f, "the run has started, as run {run}"),
            RequestedRun::Queued(Some(held_up)) => write!(f, "the run is queued, and {held_up}"),
            RequestedRun::Queued(None) => f.write_str("the run is queued, and starts when a worker next polls"),
        }
    }
}

impl Operator {
    /// Adds the cause that holds up a schedule to its status.
    #[doc(hidden)]
    pub async fn schedule_view(&self, status: ScheduleStatus) -> Result<ScheduleView, ClientError> {
        // A paused or stuck schedule already says why it starts nothing.
        let is_active = status.paused.is_none() && status.problem.is_none();
        let expects_runs = status.backlog > 0 || !status.next.is_empty();
        let held_up = match status.silent_until {
            Some(last) if is_active => Some(HoldUp::by_wrong_clock(last)),
            None if is_active && expects_runs => self.hold_up(&status).await?,
            _ => None,
        };
        Ok(ScheduleView { status, held_up })
    }

    /// Returns the state of the run that "Run now" requested at the time `at`.
    #[doc(hidden)]
    pub async fn requested_run(&self, status: &ScheduleStatus, at: Timestamp) -> Result<RequestedRun, ClientError> {
        let key = saga_model::schedule::plan::key(&status.name, at);
        if let Some(started) = self.client.store.find(&status.tenant, &key).await? {
            return Ok(RequestedRun::Started(started.run));
        }
        let stuck = status.problem.clone().map(|reason| HoldUp { run: None, reason, needs_attention: true });
        Ok(RequestedRun::Queued(self.hold_up(status).await?.or(stuck)))
    }

    async fn hold_up(&self, status: &ScheduleStatus) -> Result<Option<HoldUp>, ClientError> {
        let store = &self.client.store;
        let saga = &status.saga;
        if status.overlap != Overlap::SideBySide
            && let Some(run) = status.open_run
            && let Some(row) = store.run(run).await?.filter(|row| !row.state.is_terminal())
        {
            return self.hold_up_by_run(status, row).await;
        }
        let is_suitable = |name: &str, version: u32| name == saga && Some(version) >= status.version;
        let registered = store.workers().await?.into_iter().flat_map(|worker| worker.definitions);
        let newest =
            registered.filter(|known| is_suitable(&known.saga, known.version)).map(|known| known.version).max();
        let paused = store.paused().await?;
        let pause = paused.iter().find(|pause| pause.saga == *saga && Some(pause.version) == newest.or(status.version));
        let (reason, needs_attention) = match (pause, newest) {
            (Some(pause), _) => (format!("{saga} v{} is paused by {}: {}", pause.version, pause.by, pause.why), true),
            // If this lasts, the status reports it as a problem.
            (None, None) if status.backlog > 0 => (format!("no running worker has the saga {saga}"), false),
            _ => return Ok(None),
        };
        Ok(Some(HoldUp { run: None, reason, needs_attention }))
    }

    /// Finds a descendant that the run waits for and that needs a person. Returns it with its state.
    async fn stuck_descendant(&self, run: RunId) -> Result<Option<(RunId, &'static str)>, ClientError> {
        let store = &*self.client.store;
        let mut pending = VecDeque::from([run]);
        for _ in 0..MAX_FAMILY {
            let Some(next) = pending.pop_front() else { break };
            match store.run(next).await? {
                Some(row) if row.state.is_terminal() => continue,
                Some(row) if row.quarantined.is_some() => return Ok(Some((next, "quarantined"))),
                Some(row) if row.state == State::Review => return Ok(Some((next, "in review"))),
                Some(_) => {}
                None => continue,
            }
            let Ok(Some(folded)) = codec::fold(None, next, &journal(store, next).await?, self.encoding()) else {
                continue;
            };
            let children = folded.steps().filter_map(|(_, step)| Some((step.child?, step.settled)));
            let awaited = children.filter(|(child, settled)| !child.gone && (settled.is_none() || child.recalled));
            pending.extend(awaited.map(|(child, _)| child.run));
        }
        Ok(None)
    }

    async fn hold_up_by_run(&self, status: &ScheduleStatus, row: RunRow) -> Result<Option<HoldUp>, ClientError> {
        let store = &*self.client.store;
        let run = row.run;
        let definition = &row.definition;
        let held_up = |reason: String, needs_attention| Ok(Some(HoldUp { run: Some(run), reason, needs_attention }));
        if row.quarantined.is_some() {
            return held_up("is quarantined".to_owned(), true);
        }
        if row.state == State::Review {
            return held_up("is in review".to_owned(), true);
        }
        // An unreadable journal counts as not paused.
        if self.is_paused(run).await.unwrap_or_default() {
            return held_up("is paused".to_owned(), true);
        }
        let saga = &definition.saga;
        let version = definition.version;
        if let Some(pause) = store.paused().await?.iter().find(|pause| (&pause.saga, pause.version) == (saga, version))
        {
            return held_up(
                format!("cannot continue while {saga} v{version} is paused by {}: {}", pause.by, pause.why),
                true,
            );
        }
        if matches!(row.state, State::Waiting | State::Unwinding)
            && let Some((child, state)) = self.stuck_descendant(run).await?
        {
            return held_up(format!("waits for its child, run {child}, which is {state}"), true);
        }
        let now = store.now().await?;
        // Count the scheduled times that have passed since the run was created. Only 0, 1 and "more" matter.
        let times = status.cron.iter().flat_map(|cron| cron.times_after(row.created));
        let outlasted = times.take(2).take_while(|time| time.instant() <= now).count();
        if status.backlog == 0 && outlasted == 0 {
            return Ok(None);
        }
        if !store.workers().await?.iter().any(|worker| worker.definitions.contains(definition)) {
            return held_up(format!("cannot continue, because no running worker has {saga} v{version}"), true);
        }
        let activity = Status::of(store, row).await?.why.map(|why| format!(" ({why})")).unwrap_or_default();
        // A schedule that skips overlapping runs expects long ones.
        held_up(format!("has not ended yet{activity}"), outlasted > 1 && status.overlap == Overlap::Wait)
    }
}
