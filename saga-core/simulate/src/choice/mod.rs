//! Choices, their cost, and the text form of a schedule.
//!
//! A schedule such as `2=reply-lost 5=die-after` lists the choice points at which an execution leaves the happy path.
//! Each choice has a cost in faults and events, and the search tries the schedules that fit into its [`Budget`].

pub(crate) mod event;

use self::event::{Event, Kind};
use std::fmt;
use std::str::FromStr;

/// What happens at one point of a schedule, such as a commit or an attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Choice {
    /// The operation succeeds.
    Go,
    /// The attempt succeeds, but later than concurrent attempts.
    Slow,
    /// The attempt fails without an effect, and may be retried.
    Transient,
    /// The attempt is refused, without an effect.
    Refused,
    /// The request takes effect, and the reply is lost.
    ReplyLost,
    /// The request is lost. It has no effect, but the outcome is unknown to the worker.
    RequestLost,
    /// The outcome is unknown, and the request takes effect later.
    Late,
    /// The check reports that the request is still being processed.
    Pending,
    /// The check cannot tell whether the effect exists.
    CannotTell,
    /// The effect exists, but the check does not see it yet and reports it as absent.
    Lags,
    /// The worker dies before the effect, or before the commit.
    DieBefore,
    /// The worker dies after the effect or the commit, before it sees the result.
    DieAfter,
    /// The store is unavailable, and nothing is written.
    StoreFails,
    /// The worker stalls for longer than its lease (half a lease at a cron schedule's commit), and another takes over.
    Freeze,
    /// The run is cancelled.
    Cancel,
    /// The saga's deadline passes.
    Deadline,
    /// The message with this index arrives while the run is not waiting for it.
    Post(usize),
    /// The message with this index arrives while the run is waiting for it.
    Receive(usize),
    /// Nothing arrives, and time passes.
    Nothing,
    /// An operator, a provider, another run or a deploy acts on the run.
    Event(Event),
    /// The worker is cut off from the store for longer than its lease, and then claims the run again itself.
    Disconnect,
    /// The blob store is unavailable during the attempt.
    BlobStoreFails,
    /// No connection is made for a request.
    Unreachable,
    /// A request is rejected with `429 Too Many Requests`, without an effect.
    Throttled,
    /// A request takes effect, and the response is `500 Internal Server Error`.
    ServerError,
    /// A request takes effect, and a proxy answers `504 Gateway Timeout`.
    GatewayTimeout,
    /// A request takes effect, and the JSON body of its successful response is unreadable.
    Garbled,
    /// A request arrives twice.
    Duplicated,
    /// The worker dies while its request is in flight, and another worker takes over at once, as on SQLite.
    Killed,
    /// A gateway gives up at once, but the request stays in progress, and takes effect just before its timeout.
    InProgress,
    /// The worker stops gracefully during a request, which stays in progress. For a step that resumes from checkpoints,
    /// the stop is the end of a budget of `run_due` without a new checkpoint.
    Stopped,
    /// The request takes effect, and the step then returns a transient error of its own, such as a pool timeout.
    LocalError,
    /// A proxy answers `404 page not found`, and the request does not reach the service.
    ProxyNotFound,
    /// A request takes effect, and a proxy answers `502 Bad Gateway` with an HTML page.
    BadGateway,
    /// The service stores a server error under the key, and replays it. A step takes effect, and an undo does not.
    StoredError,
    /// The service stores a refusal of a `retriable` step under the key, and replays it.
    StoredRefusal,
    /// The request takes effect, and the worker is then cut off until the service has forgotten the key.
    KeyForgotten,
    /// The worker dies as soon as the attempt's first checkpoint is durable.
    DieAfterCheckpoint,
    /// A step with a `heartbeat` stops reporting, and its request stays in progress.
    Stall,
}

/// A number of faults and events. It is either the cost of a choice or schedule, or the budget that remains.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(crate) struct Budget {
    pub(crate) faults: usize,
    /// The faults that are neither a refusal nor a cancel.
    pub(crate) failures: usize,
    pub(crate) events: usize,
}

impl Budget {
    /// One fault of any kind, and a refusal or a cancel before or after it.
    pub(crate) const WITH_FREE_FAULT: Budget = Budget { faults: 2, failures: 1, events: 0 };

    /// Returns room for this many faults of any kind, and this many events.
    pub(crate) fn new(faults: usize, events: usize) -> Budget {
        Budget { faults, failures: faults, events }
    }

    pub(crate) fn covers(self, cost: Budget) -> bool {
        self.faults >= cost.faults && self.failures >= cost.failures && self.events >= cost.events
    }

    pub(crate) fn minus(self, cost: Budget) -> Budget {
        let faults = self.faults.saturating_sub(cost.faults);
        let failures = self.failures.saturating_sub(cost.failures).min(faults);
        Budget { faults, failures, events: self.events.saturating_sub(cost.events) }
    }

    pub(crate) fn total(self) -> usize {
        self.faults + self.events
    }
}

impl Choice {
    /// Returns the cost of this choice. Choices that occur in normal operation are free.
    pub(crate) fn cost(self) -> Budget {
        match self {
            Choice::Go | Choice::Slow | Choice::Receive(_) | Choice::Nothing => Budget::default(),
            Choice::Event(event) => Budget::new(0, usize::from(!event.is_free())),
            Choice::Refused | Choice::Cancel => Budget { faults: 1, failures: 0, events: 0 },
            // No retry policy outlasts these. Like other events, they can end in a review for any saga.
            Choice::StoredError | Choice::StoredRefusal | Choice::KeyForgotten => Budget::new(1, 1),
            _ => Budget::new(1, 0),
        }
    }

    /// Whether the search tries this choice only after all schedules without such a choice.
    ///
    /// Users' tests assert on the first counterexample that the search finds. A new choice could produce an earlier
    /// one, so every choice that a release adds belongs here.
    pub(crate) fn is_secondary(self) -> bool {
        match self {
            Choice::InProgress
            | Choice::Stopped
            | Choice::LocalError
            | Choice::ProxyNotFound
            | Choice::BadGateway
            | Choice::StoredError
            | Choice::StoredRefusal
            | Choice::KeyForgotten
            | Choice::DieAfterCheckpoint
            | Choice::Stall => true,
            Choice::Event(event) => matches!(event.kind, Kind::ReportUndoFailed | Kind::Skip),
            _ => false,
        }
    }

    pub(crate) fn is_restore(self) -> bool {
        matches!(self, Choice::Event(event) if event.kind == Kind::Restore)
    }

    pub(crate) fn is_free(self) -> bool {
        self.cost().total() == 0
    }
}

const NAMES: &[(Choice, &str)] = &[
    (Choice::Go, "go"),
    (Choice::Slow, "slow"),
    (Choice::Transient, "transient"),
    (Choice::Refused, "refused"),
    (Choice::ReplyLost, "reply-lost"),
    (Choice::RequestLost, "request-lost"),
    (Choice::Late, "late"),
    (Choice::Pending, "pending"),
    (Choice::CannotTell, "cannot-tell"),
    (Choice::Lags, "lags"),
    (Choice::DieBefore, "die-before"),
    (Choice::DieAfter, "die-after"),
    (Choice::Killed, "killed"),
    (Choice::StoreFails, "store-fails"),
    (Choice::Freeze, "freeze"),
    (Choice::Disconnect, "disconnect"),
    (Choice::BlobStoreFails, "blob-store-fails"),
    (Choice::Unreachable, "unreachable"),
    (Choice::Throttled, "throttled"),
    (Choice::ServerError, "server-error"),
    (Choice::GatewayTimeout, "gateway-timeout"),
    (Choice::Garbled, "garbled"),
    (Choice::Duplicated, "duplicated"),
    (Choice::InProgress, "in-progress"),
    (Choice::Stopped, "stopped"),
    (Choice::LocalError, "local-error"),
    (Choice::ProxyNotFound, "proxy-not-found"),
    (Choice::BadGateway, "bad-gateway"),
    (Choice::StoredError, "stored-error"),
    (Choice::StoredRefusal, "stored-refusal"),
    (Choice::KeyForgotten, "key-forgotten"),
    (Choice::DieAfterCheckpoint, "die-after-checkpoint"),
    (Choice::Stall, "stall"),
    (Choice::Cancel, "cancel"),
    (Choice::Deadline, "deadline"),
    (Choice::Nothing, "nothing"),
];

impl fmt::Display for Choice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Choice::Post(message) => write!(f, "post-{message}"),
            Choice::Receive(message) => write!(f, "receive-{message}"),
            Choice::Event(event) => event.fmt(f),
            _ => f.write_str(NAMES.iter().find(|(known, _)| known == self).map_or("", |(_, name)| name)),
        }
    }
}

impl FromStr for Choice {
    type Err = String;
    fn from_str(text: &str) -> Result<Choice, String> {
        let numbered = |prefix| text.strip_prefix(prefix).and_then(|number: &str| number.parse::<usize>().ok());
        if let Some(message) = numbered("post-") {
            return Ok(Choice::Post(message));
        }
        if let Some(message) = numbered("receive-") {
            return Ok(Choice::Receive(message));
        }
        if let Some((choice, _)) = NAMES.iter().find(|(_, name)| *name == text) {
            return Ok(*choice);
        }
        text.parse::<Event>()
            .map(Choice::Event)
            .map_err(|()| format!("`{text}` is nothing that can happen in a schedule"))
    }
}

/// The deviations from the happy path, each with the index of its choice point, in ascending order.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Schedule(pub(crate) Vec<(usize, Choice)>);

impl Schedule {
    pub(crate) fn cost(&self) -> Budget {
        let costs = || self.0.iter().map(|(_, choice)| choice.cost());
        Budget {
            faults: costs().map(|cost| cost.faults).sum(),
            failures: costs().map(|cost| cost.failures).sum(),
            events: costs().map(|cost| cost.events).sum(),
        }
    }

    /// Returns the schedule's position in the search. Lower ranks come first.
    pub(crate) fn rank(&self) -> (bool, usize) {
        let has_secondary_choice = self.0.iter().any(|(_, choice)| choice.is_secondary());
        (has_secondary_choice, self.cost().total())
    }

    /// Returns the index of the first choice point after the last deviation.
    pub(crate) fn first_new(&self) -> usize {
        self.0.last().map_or(0, |(point, _)| point + 1)
    }

    pub(crate) fn with(&self, point: usize, choice: Choice) -> Schedule {
        let mut choices = self.0.clone();
        choices.push((point, choice));
        Schedule(choices)
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let items: Vec<String> = self.0.iter().map(|(point, choice)| format!("{point}={choice}")).collect();
        f.write_str(&items.join(" "))
    }
}

impl FromStr for Schedule {
    type Err = String;
    fn from_str(text: &str) -> Result<Schedule, String> {
        let parse_item = |item: &str| {
            let (point, choice) = item.split_once('=').ok_or_else(|| format!("`{item}` is not `place=choice`"))?;
            let point = point.parse().map_err(|_| format!("`{point}` is not the number of a place"))?;
            Ok((point, choice.parse()?))
        };
        let choices: Vec<(usize, Choice)> = text.split_whitespace().map(parse_item).collect::<Result<_, String>>()?;
        if let Some([(earlier, _), (later, _)]) = choices.windows(2).find(|pair| pair[0].0 >= pair[1].0) {
            return Err(format!("place {later} stands behind place {earlier}: each once, in ascending order"));
        }
        Ok(Schedule(choices))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_schedule_round_trips_through_text() {
        let mut all: Vec<Choice> = NAMES.iter().map(|(choice, _)| *choice).collect();
        all.extend([Choice::Post(3), Choice::Receive(12)]);
        let schedule = Schedule(all.into_iter().enumerate().collect());
        assert_eq!(schedule.to_string().parse(), Ok(schedule));
        for invalid in ["3", "3=boom", "x=go", "3=go 3=slow", "4=go 3=slow"] {
            assert!(invalid.parse::<Schedule>().is_err(), "{invalid}");
        }
    }
}
