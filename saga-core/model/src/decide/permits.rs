//! Limits and `exclusive` keys as inputs of a decision.
//!
//! An attempt of a step with a `limit` starts only with a permit, and waiting for one blocks only its own branch.
//! In a saga with `exclusive`, no call and no attempt starts unless the run holds its key.

use super::breakers::OpenBreaker;
use super::{BodyState, Next, Situation};
use crate::contract::Class;
use crate::exchange::{FailureReport, Request, RequestKind};
use crate::journal::{Entry, Phase, Reason, RunPhase};
use crate::run::{CallNumber, RunId, Timestamp};

/// The permits that a run needs, and those that it has. By default it needs none.
#[derive(Debug, Clone, Copy, Default)]
pub struct Permits<'a> {
    /// The names of the steps that have a limit.
    pub limited: &'a [&'static str],
    /// The attempts that their limits have admitted, in ascending order.
    pub granted: &'a [LimitedCall],
    /// The steps whose circuit breakers are not closed.
    pub breakers: &'a [OpenBreaker],
    /// The names of the steps that declare `once`. The driver requests their claims when it writes their intents.
    pub once: &'a [&'static str],
    /// The calls that wait for the holder of their claim, in ascending order, and when each looks again.
    pub claim_waits: &'a [(CallNumber, Timestamp)],
    /// Whether the saga has `exclusive` and the run does not hold its key.
    pub lacks_key: bool,
    /// Whether the run or an ancestor may hold an `exclusive` key. It matters only to a run that recovers or has an
    /// unanswered attempt.
    pub is_exclusive: bool,
    /// A turn of an endless saga that holds the key, and may never release it. Set only if this run has made calls.
    pub endless_holder: Option<RunId>,
}

/// The next attempt of a call whose step has a limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct LimitedCall {
    /// The call that needs the permit.
    pub call: CallNumber,
    /// The name of its step.
    pub step: &'static str,
    /// Whether the attempt is an undo. Undos get permits first.
    pub is_undo: bool,
}

/// The reason why a run cannot start the work that is due.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Blocker {
    /// These attempts need permits.
    Limits(Vec<LimitedCall>),
    /// The run needs its key.
    Key,
    /// These calls have to take their `once` claims or, if they are void, release them.
    Claims(Vec<CallNumber>),
}

impl Permits<'_> {
    pub(super) fn open_breaker(&self, step: &str) -> Option<&OpenBreaker> {
        self.breakers.iter().find(|open| open.step == step)
    }

    /// Returns the attempt if it needs a permit and has none.
    pub(super) fn missing(&self, call: CallNumber, step: &str, phase: Phase) -> Option<LimitedCall> {
        let step = self.limited.iter().find(|limited| **limited == step)?;
        let attempt = LimitedCall { call, step, is_undo: phase == Phase::Undo };
        self.granted.binary_search(&attempt).is_err().then_some(attempt)
    }

    /// Like `missing`, for the first attempt of a call that the body requests.
    pub(super) fn missing_for(&self, request: &Request) -> Option<LimitedCall> {
        let RequestKind::Step { name, .. } = &request.kind else { return None };
        // A call waits at its breaker first, so that it holds no permit meanwhile.
        self.missing(request.call, name, Phase::Forward).filter(|_| self.open_breaker(name).is_none())
    }
}

/// Suspends the run until `until`. `blocked` lists the journaled calls that wait for permits.
pub(super) fn wait(at: &Situation<'_>, mut blocked: Vec<LimitedCall>, until: Option<Timestamp>) -> Next {
    if let BodyState::Pending(pending) = at.body
        && !at.permits.limited.is_empty()
    {
        blocked.extend(pending.not_journaled(at.run).filter_map(|request| at.permits.missing_for(request)));
    }
    if blocked.is_empty() { Next::Suspend { until } } else { self::blocked(at, Blocker::Limits(blocked), until) }
}

/// Waits for a permit or the key, at most until `until` or the run's deadline.
pub(super) fn blocked(at: &Situation<'_>, on: Blocker, until: Option<Timestamp>) -> Next {
    let until = match at.not_before(Some(until.unwrap_or(Timestamp::LATEST)), || Next::Suspend { until }) {
        Next::Suspend { until } => until.filter(|until| *until < Timestamp::LATEST),
        _ => until,
    };
    Next::Blocked { on, until }
}

/// Replaces `next` with a wait or a review if it needs the `exclusive` key and the run does not hold that key. Entries
/// that only record an event, such as a cancel or a report, need no key.
pub(super) fn require_key(at: &Situation<'_>, next: Next) -> Next {
    let needs_key = at.permits.lacks_key
        && match &next {
            Next::Write(entries) => entries.iter().any(|entry| begins_work(at, entry)),
            // Do not build the body of a run that is still queued for its key.
            Next::Poll => at.run.calls.is_empty(),
            // A run must not hold a permit while it waits for its key.
            Next::Blocked { .. } => true,
            _ => false,
        };
    match at.permits.endless_holder {
        _ if !needs_key => next,
        Some(holder) => starvation_review(at, holder),
        None => blocked(at, Blocker::Key, None),
    }
}

/// Opens a review, because a run that has effects must not wait forever unnoticed.
fn starvation_review(at: &Situation<'_>, holder: RunId) -> Next {
    let reason = if at.run.phase == RunPhase::Forward { Reason::ForwardExhausted } else { Reason::UndoFailed };
    let message = format!(
        "the run needs its `exclusive` key, which the endless saga of run {holder} holds across turns: end that saga, \
         then retry"
    );
    at.review(None, reason, FailureReport::internal(Class::Transient, "key_held", message))
}

fn begins_work(at: &Situation<'_>, entry: &Entry) -> bool {
    match entry {
        // The undo of a child is part of the work that the parent's key protects.
        Entry::AttemptStarted { .. } | Entry::ChildRecalled { .. } | Entry::BeganAgain { .. } => true,
        // The rewind entry itself has no effect. Only the undos that follow it need the key.
        Entry::WentBack { .. } => false,
        _ => entry.call().is_some_and(|call| call.0 as usize == at.run.calls.len()),
    }
}
