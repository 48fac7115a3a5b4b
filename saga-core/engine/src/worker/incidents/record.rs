//! The stored state of an incident, and the rules for its notices.
//!
//! A *count* reads the store to find how many runs an incident affects. A *witness* is one review or run that shows
//! that the cause still exists, and so saves a count. A *sample* is the run that represents the incident to a notifier
//! that takes only notices about single runs.

use crate::runtime::limit_queue::QueueId;
use crate::worker::notifier::{Incident, IncidentCause};
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::registers::Register;
use saga_store::registers::families::INCIDENT;
use saga_store::{Notice, RegisterStore, StoreError, rules};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The first notice waits this long, so that its count means something. It is also the time between two counts.
const GATHER: Duration = Duration::from_secs(15);

/// The shortest time between two notices about an incident that has not ended.
const UPDATE: Duration = Duration::from_secs(3_600);

/// An incident ends once its cause has been gone for this long, so that a service that flaps causes only one.
pub(super) const QUIET: Duration = Duration::from_secs(60);

/// The run, the number and the opening time of a review.
pub(super) type ReviewId = (RunId, u32, Timestamp);

/// The current extent of a cause that still exists.
#[derive(Debug, Clone, Default)]
pub(super) struct Extent {
    pub(super) runs: u64,
    /// Its oldest open review.
    pub(super) witness: Option<ReviewId>,
    /// The notice of its newest open review.
    pub(super) newest_review: Option<Notice>,
    /// One of its calls, if they have no reviews.
    pub(super) retried: Option<RetriedCall>,
}

/// A call that keeps failing, or waits at a breaker or a limit.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct RetriedCall {
    pub(super) run: RunId,
    pub(super) saga: String,
    pub(super) call: Option<CallNumber>,
    pub(super) step: Option<String>,
}

/// The subject of the [`Notice`] that has stood for an incident.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Sample {
    Review(ReviewId),
    Call(RetriedCall),
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Record {
    pub(super) cause: IncidentCause,
    code: Option<String>,
    owner: String,
    since: Timestamp,
    /// Its oldest open review. While that is open, the others need no counting.
    pub(super) witness: Option<ReviewId>,
    /// Likewise, a run that keeps failing, and the time of the count that found it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    failing_witness: Option<(RunId, Timestamp)>,
    /// For a limit, one of its queues that stands still.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) stalled_queue: Option<QueueId>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) sample: Option<Sample>,
    /// Until this time, a count or a notice may be in progress.
    pub(super) due: Timestamp,
    /// Whether a run has joined since the latest notice.
    has_grown: bool,
    /// The number of the latest notice, which may not have been delivered.
    number: u32,
    /// The number of attempts to deliver that notice, until one succeeds.
    pub(super) attempts: u32,
    /// The start of the latest delivery, unless the incident has since been reported as ended.
    pub(super) delivered: Option<Timestamp>,
    /// The time since which the cause has been gone.
    cleared: Option<Timestamp>,
    /// Whether the latest notice reports the end.
    is_ending: bool,
    most_runs: u64,
}

impl Record {
    pub(super) fn new(cause: IncidentCause, code: Option<String>, owner: String, since: Timestamp) -> Record {
        let (witness, has_grown, number, attempts, delivered, cleared, is_ending, most_runs) = Default::default();
        let due = since.plus(GATHER);
        Record {
            cause,
            code,
            owner,
            since,
            witness,
            failing_witness: None,
            stalled_queue: None,
            sample: None,
            due,
            has_grown,
            number,
            attempts,
            delivered,
            cleared,
            is_ending,
            most_runs,
        }
    }

    pub(super) fn of(Notice { saga, step, reason, code, owner, .. }: Notice, since: Timestamp) -> Record {
        Record::new(IncidentCause::Reviews { saga, step, reason }, code, owner, since)
    }

    pub(super) fn register<'a>(&self, registers: &'a dyn RegisterStore) -> Register<'a, Record> {
        INCIDENT.named(registers, self.register_name())
    }

    pub(super) fn register_name(&self) -> String {
        INCIDENT.name(self.digest())
    }

    fn digest(&self) -> String {
        let details = match self.cause {
            IncidentCause::Reviews { .. } => Some((&self.code, &self.owner)),
            // One call may get a timeout, then a 502, and then a 503.
            IncidentCause::KeepsFailing { .. } => Some((&None, &self.owner)),
            // A breaker can open again for another step and error.
            _ => None,
        };
        // Unlike `json!`, this does not depend on the features of serde_json.
        Payload::from_bytes(serde_json::to_vec(&(&self.cause, details)).unwrap_or_default()).digest()
    }

    /// Stores this record as a new incident, or confirms the one that its cause has. Returns whether it is new.
    pub(super) async fn start_or_confirm(&self, registers: &dyn RegisterStore) -> Result<bool, StoreError> {
        let change = |state: &mut Option<Record>| {
            let is_new = state.is_none();
            let record = state.get_or_insert_with(|| self.clone());
            record.confirm();
            record.stalled_queue.clone_from(&self.stalled_queue);
            is_new
        };
        self.register(registers).update(change).await
    }

    /// Records that the cause exists.
    fn confirm(&mut self) {
        self.cleared = None;
        if std::mem::take(&mut self.is_ending) {
            self.attempts = 0;
        }
    }

    /// Adds a review, and returns whether its owner already knows of the incident.
    pub(super) fn add(&mut self, notice: &Notice) -> bool {
        self.confirm();
        // A review's notice is retried until its incident is reported, so the same review can be added again. A retry
        // counts as growth only if the review opened after the last delivery, because its first attempt may have
        // failed.
        self.has_grown |= notice.attempt == 1 || self.delivered.is_some_and(|at| at < notice.opened);
        self.delivered.is_some()
    }

    pub(super) fn needs_notice(&self, now: Timestamp) -> bool {
        // An owner who has settled all reported reviews would not look for more.
        let are_all_new = |at| self.witness.is_some_and(|(.., opened)| opened > at);
        let is_update_due = |at| self.has_grown && now.since(at) >= UPDATE;
        self.attempts > 0 || self.delivered.is_none_or(|at| are_all_new(at) || is_update_due(at))
    }

    /// Returns the run that makes a count unnecessary while it keeps failing. Nothing reports the runs that join such
    /// an incident, so they are counted again when an update may be sent.
    pub(super) fn failing_witness(&self, now: Timestamp) -> Option<RunId> {
        let (run, counted) = self.failing_witness?;
        if now.since(counted) < UPDATE { Some(run) } else { None }
    }

    /// Returns the review whose notice has stood for the incident.
    pub(super) fn sampled_review(&self) -> Option<ReviewId> {
        match self.sample {
            Some(Sample::Review(review)) => Some(review),
            _ => None,
        }
    }

    /// Returns whether a notice may have been sent.
    pub(super) fn is_reported(&self) -> bool {
        self.number > 0
    }

    /// Returns a value that changes with each attempt to send a notice.
    pub(super) fn progress(&self) -> (u32, u32) {
        (self.number, self.attempts)
    }

    /// Reserves the next count for the caller, and returns whether one was due.
    pub(super) fn reserve_count(&mut self, now: Timestamp) -> bool {
        let is_due = self.due <= now;
        if is_due {
            self.due = now.plus(GATHER);
        }
        is_due
    }

    /// Applies a count, and returns the notice to send, if any, without its link. `extent` is `None` if the cause is gone.
    pub(super) fn advance(
        state: &mut Option<Record>,
        extent: Option<&Extent>,
        timeout: Duration,
        now: Timestamp,
    ) -> Option<Incident> {
        // An incident whose cause is gone before anyone was notified is removed without a notice.
        state.take_if(|record| extent.is_none() && !record.is_reported());
        let record = state.as_mut()?;
        record.witness = extent.and_then(|extent| extent.witness);
        record.failing_witness = match (&record.cause, extent.and_then(|extent| extent.retried.as_ref())) {
            (IncidentCause::KeepsFailing { .. }, Some(retried)) => Some((retried.run, now)),
            _ => None,
        };
        // The cause still exists, or has been gone for less than `QUIET`, or has been gone long enough to end the
        // incident.
        if let Some(extent) = extent {
            record.confirm();
            record.has_grown |= extent.runs > record.most_runs;
            record.most_runs = record.most_runs.max(extent.runs);
        } else if now.since(*record.cleared.get_or_insert(now)) < QUIET {
            record.due = record.cleared?.plus(QUIET);
            return None;
        } else if !record.is_ending {
            record.is_ending = true;
            record.attempts = 0;
            record.delivered = None;
        }
        if !record.needs_notice(now) {
            return None;
        }
        // A retry keeps the number of its notice. The attempt is recorded before the notice is sent.
        record.number += u32::from(record.attempts == 0);
        record.attempts += 1;
        record.has_grown = false;
        record.due = rules::notify_again(now, timeout, record.attempts);
        let Record { cause, code, owner, since, number, cleared: ended, most_runs, .. } = record.clone();
        let id = format!("incident-{:.16}-{}", record.digest(), since.0);
        Some(Incident {
            id,
            number,
            cause,
            code,
            owner,
            runs: extent.map_or(most_runs, |extent| extent.runs),
            since,
            ended,
            link: None,
        })
    }

    /// Records the delivery of a notice that started at this time.
    pub(super) fn acknowledge(state: &mut Option<Record>, notice: &Incident, started: Timestamp) {
        let is_latest = |record: &&mut Record| {
            (record.since, record.number) == (notice.since, notice.number) && record.attempts > 0
        };
        match state.as_mut().filter(is_latest) {
            Some(record) if record.is_ending => *state = None,
            Some(record) => {
                record.attempts = 0;
                record.delivered = Some(started);
                record.due = started.plus(GATHER);
            }
            None => {}
        }
    }
}
