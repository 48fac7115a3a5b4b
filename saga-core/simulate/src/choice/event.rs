//! The events that [`Explore::everything`](crate::Explore::everything) adds, with their names and costs.

use saga_model::run::CallNumber;
use std::fmt;
use std::str::FromStr;

/// An action by an operator, a provider, another run or a deploy.
///
/// In a schedule, an event appears as its name followed by up to three numbers, such as `rewind-0.2`. The numbers
/// identify the run, the call, and the attempt or message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Event {
    pub(crate) kind: Kind,
    /// The index of the run among all runs, in start order. For an outage, the index of the breaker, by name.
    /// For a restore, the index of the commit.
    pub(crate) run: u16,
    call: u16,
    number: u16,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) enum Kind {
    ReportApplied,
    ReportFailed,
    ReportFailedUntimed,
    ReportOtherOutput,
    ReportMissing,
    ReportUndoFailed,
    Dispute,
    DisputeAndReport,
    SettleApplied,
    SettleFailed,
    Pause,
    Resume,
    Cancel,
    PauseSaga,
    Rewind,
    RetryNow,
    RequestReview,
    Mark,
    Retry,
    Verify,
    Compensate,
    Abandon,
    Correct,
    Answer,
    AnswerLate,
    Resend,
    UnreadableSignal,
    Compete,
    Restart,
    Outage,
    LongOutage,
    LostReplies,
    Maintenance,
    StartOld,
    Deploy,
    Overlap,
    Rollback,
    Adopt,
    AdoptInDoubt,
    Archive,
    DirectClaims,
    SeparateClaims,
    Keep,
    ReleaseClaim,
    UnreadableFromProgram,
    Restore,
    FinishRecovery,
    TrustClaims,
    LateRecovery,
    UnawareWorker,
    ReadRecovery,
    Sweep,
    Skip,
    NewServer,
    StateSend,
    StateCancel,
    StaleSend,
    StaleCancel,
    AnswerSecond,
    SecondRun,
}

/// Marks an event of normal operation, such as a review decision. It does not count against `Explore::events`.
const FREE: bool = true;
const COUNTED: bool = false;

/// Each kind with its name, how many numbers follow the name, and whether it is free.
const KINDS: &[(Kind, &str, usize, bool)] = &[
    (Kind::ReportApplied, "report-applied", 2, COUNTED),
    (Kind::ReportFailed, "report-failed", 3, COUNTED),
    (Kind::ReportFailedUntimed, "report-failed-untimed", 2, COUNTED),
    (Kind::ReportOtherOutput, "report-other-output", 2, COUNTED),
    (Kind::ReportMissing, "report-missing", 2, COUNTED),
    (Kind::ReportUndoFailed, "report-undo-failed", 2, COUNTED),
    (Kind::Dispute, "dispute", 2, COUNTED),
    (Kind::DisputeAndReport, "dispute-and-report", 2, COUNTED),
    (Kind::SettleApplied, "settle-applied", 2, FREE),
    (Kind::SettleFailed, "settle-failed", 3, FREE),
    (Kind::Pause, "pause", 1, COUNTED),
    (Kind::Resume, "resume", 1, FREE),
    (Kind::Cancel, "operator-cancel", 1, FREE),
    (Kind::PauseSaga, "pause-saga", 1, COUNTED),
    (Kind::Rewind, "rewind", 2, COUNTED),
    (Kind::RetryNow, "retry-now", 1, COUNTED),
    (Kind::RequestReview, "take-over", 1, COUNTED),
    (Kind::Mark, "mark", 1, FREE),
    (Kind::Retry, "retry", 1, FREE),
    (Kind::Verify, "verify", 1, FREE),
    (Kind::Compensate, "compensate", 1, FREE),
    (Kind::Abandon, "abandon", 1, COUNTED),
    (Kind::Correct, "correct", 2, FREE),
    (Kind::Answer, "answer", 3, FREE),
    (Kind::AnswerLate, "answer-late", 3, COUNTED),
    (Kind::Resend, "resend", 1, COUNTED),
    (Kind::UnreadableSignal, "unreadable-signal", 2, COUNTED),
    (Kind::UnreadableFromProgram, "unreadable-from-program", 2, COUNTED),
    (Kind::Compete, "compete", 0, COUNTED),
    (Kind::Restart, "restart", 0, COUNTED),
    (Kind::Outage, "outage", 1, COUNTED),
    (Kind::LongOutage, "long-outage", 1, COUNTED),
    (Kind::LostReplies, "lost-replies", 1, COUNTED),
    (Kind::Maintenance, "maintenance", 1, COUNTED),
    (Kind::StartOld, "start-old", 0, FREE),
    (Kind::Deploy, "deploy", 0, FREE),
    (Kind::Overlap, "overlap", 0, COUNTED),
    (Kind::Rollback, "rollback", 0, COUNTED),
    (Kind::Adopt, "adopt", 2, COUNTED),
    (Kind::AdoptInDoubt, "adopt-in-doubt", 2, COUNTED),
    (Kind::Archive, "archive", 0, COUNTED),
    (Kind::DirectClaims, "direct-claims", 0, COUNTED),
    (Kind::SeparateClaims, "separate-claims", 0, COUNTED),
    (Kind::Keep, "keep", 1, FREE),
    (Kind::ReleaseClaim, "release-claim", 1, FREE),
    (Kind::Restore, "restore", 1, COUNTED),
    (Kind::FinishRecovery, "finish-recovery", 0, FREE),
    (Kind::TrustClaims, "trust-claims", 0, FREE),
    (Kind::LateRecovery, "late-recovery", 0, FREE),
    (Kind::UnawareWorker, "unaware-worker", 0, FREE),
    (Kind::ReadRecovery, "read-recovery", 0, FREE),
    (Kind::Sweep, "sweep", 0, COUNTED),
    (Kind::Skip, "skip", 1, FREE),
    (Kind::NewServer, "new-server", 0, FREE),
    (Kind::StateSend, "state-send", 3, COUNTED),
    (Kind::StateCancel, "state-cancel", 1, COUNTED),
    (Kind::StaleSend, "stale-send", 3, COUNTED),
    (Kind::StaleCancel, "stale-cancel", 1, COUNTED),
    (Kind::AnswerSecond, "answer-second", 3, COUNTED),
    (Kind::SecondRun, "second-run", 0, FREE),
];

/// The entry of one kind in [`KINDS`].
struct Properties {
    name: &'static str,
    /// How many numbers follow the name.
    numbers: usize,
    is_free: bool,
}

impl Kind {
    /// Returns the event of this kind that concerns no particular run.
    pub(crate) fn event(self) -> Event {
        self.of(0)
    }

    /// Returns the event of this kind for the run at this index.
    pub(crate) fn of(self, run: usize) -> Event {
        Event { kind: self, run: saturating_u16(run), call: 0, number: 0 }
    }

    fn properties(self) -> Properties {
        match KINDS.iter().find(|(kind, ..)| *kind == self) {
            Some(&(_, name, numbers, is_free)) => Properties { name, numbers, is_free },
            None => Properties { name: "", numbers: 0, is_free: false },
        }
    }
}

fn saturating_u16(number: impl TryInto<u16>) -> u16 {
    number.try_into().unwrap_or(u16::MAX)
}

impl Event {
    pub(crate) fn at(self, call: CallNumber) -> Event {
        Event { call: saturating_u16(call.0), ..self }
    }

    pub(crate) fn with(self, number: usize) -> Event {
        Event { number: saturating_u16(number), ..self }
    }

    pub(crate) fn call(self) -> CallNumber {
        CallNumber(self.call.into())
    }

    /// Returns the index of the failed attempt or of the message, depending on the kind.
    pub(crate) fn number(self) -> usize {
        self.number.into()
    }

    pub(crate) fn name(self) -> &'static str {
        self.kind.properties().name
    }

    pub(crate) fn is_free(self) -> bool {
        self.kind.properties().is_free
    }
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Properties { name, numbers, .. } = self.kind.properties();
        f.write_str(name)?;
        for (separator, number) in [('-', self.run), ('.', self.call), ('.', self.number)].into_iter().take(numbers) {
            write!(f, "{separator}{number}")?;
        }
        Ok(())
    }
}

impl FromStr for Event {
    type Err = ();
    fn from_str(text: &str) -> Result<Event, ()> {
        // A name can contain hyphens too: compare `report-applied-0.2` with `direct-claims`.
        let (name, numbers) = match text.rsplit_once('-') {
            Some((name, rest)) if rest.starts_with(|first: char| first.is_ascii_digit()) => (name, rest),
            _ => (text, ""),
        };
        let numbers: Vec<u16> =
            numbers.split_terminator('.').map(str::parse).collect::<Result<_, _>>().map_err(drop)?;
        let &(kind, ..) =
            KINDS.iter().find(|&&(_, known, count, _)| known == name && count == numbers.len()).ok_or(())?;
        let [run, call, number] = [0, 1, 2].map(|index| numbers.get(index).copied().unwrap_or(0));
        Ok(Event { kind, run, call, number })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_event_round_trips_through_text() {
        for &(kind, _, numbers, _) in KINDS {
            let [run, call, number] =
                [1, 2, 3].map(|position| if usize::from(position) <= numbers { position } else { 0 });
            let event = Event { kind, run, call, number };
            assert_eq!(event.to_string().parse(), Ok(event));
        }
        assert_eq!(Kind::Rewind.of(1).at(CallNumber(2)).to_string(), "rewind-1.2");
        for invalid in ["rewind", "rewind-1", "rewind-1.x", "archive-1", "boom-1"] {
            assert!(invalid.parse::<Event>().is_err(), "{invalid}");
        }
    }
}
