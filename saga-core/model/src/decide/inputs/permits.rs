//! What a run shares with other runs, as inputs of a decision: limits, breakers, `once` claims and `exclusive` keys.
//!
//! An attempt of a step with a `limit` starts only with a permit. Waiting for one blocks only the step's own branch.

use super::key_stall::KeyStall;
use crate::contract::Breaker;
use crate::decide::{BodyState, Next, Situation};
use crate::exchange::{Request, RequestKind};
use crate::journal::Phase;
use crate::outage::Outage;
use crate::run::{CallNumber, Timestamp};
use std::sync::Arc;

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
    /// Whether the saga has `exclusive` and the run does not hold its `exclusive` key.
    pub lacks_key: bool,
    /// Whether the run or an ancestor may hold an `exclusive` key. It matters only to a run that recovers or has an
    /// unanswered attempt.
    pub is_exclusive: bool,
    /// Set if the run has just failed to get its `exclusive` key, and the wait is due for its review.
    pub key_stall: Option<&'a KeyStall>,
}

/// A step whose breaker is not closed.
#[derive(Debug, Clone)]
pub struct OpenBreaker {
    /// The name of the step.
    pub step: &'static str,
    /// Its breaker.
    pub breaker: Breaker,
    /// The breaker's state, as the worker knows it.
    pub outage: Arc<Outage>,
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
    /// The run needs its `exclusive` key. If its wait is in review but no longer stands still, `OwnRetry` applies.
    Key,
    /// These calls have to take their `once` claims or, if they are void, release them.
    Claims(Vec<CallNumber>),
    /// The run is in review because this call was denied its claim. If that denial is outdated, `OwnRetry` applies.
    Holder(CallNumber),
    /// The cause of the run's review has gone. The run closes it, unless a person has taken it.
    OwnRetry,
}

impl Permits<'_> {
    pub(crate) fn open_breaker(&self, step: &str) -> Option<&OpenBreaker> {
        self.breakers.iter().find(|open| open.step == step)
    }

    /// Returns the attempt if it needs a permit and has none.
    pub(crate) fn missing(&self, call: CallNumber, step: &str, phase: Phase) -> Option<LimitedCall> {
        let step = self.limited.iter().find(|limited| **limited == step)?;
        let attempt = LimitedCall { call, step, is_undo: phase == Phase::Undo };
        let is_granted = self.granted.binary_search(&attempt).is_ok();
        if is_granted { None } else { Some(attempt) }
    }

    /// Like `missing`, for the first attempt of a call that the body requests.
    pub(crate) fn missing_for(&self, request: &Request) -> Option<LimitedCall> {
        let RequestKind::Step { name, .. } = &request.kind else { return None };
        // A call waits at its breaker first, so that it holds no permit meanwhile.
        if self.open_breaker(name).is_some() {
            return None;
        }
        self.missing(request.call, name, Phase::Forward)
    }
}

/// Waits until `until`, or for a permit if a call needs one. `attempts` are those of the journaled calls that do.
pub(crate) fn wait(at: &Situation<'_>, mut attempts: Vec<LimitedCall>, until: Option<Timestamp>) -> Next {
    if let BodyState::Pending(pending) = at.body
        && !at.permits.limited.is_empty()
    {
        attempts.extend(pending.not_journaled(at.run).filter_map(|request| at.permits.missing_for(request)));
    }
    if attempts.is_empty() { Next::Suspend { until } } else { blocked(at, Blocker::Limits(attempts), until) }
}

/// Waits for a permit or the `exclusive` key, at most until `until` or the run's deadline.
pub(crate) fn blocked(at: &Situation<'_>, on: Blocker, until: Option<Timestamp>) -> Next {
    let until = match until {
        Some(until) if until <= at.now => Some(until),
        _ => at.with_deadline(until),
    };
    // A duration such as "a million years" ends at the latest time, which means never.
    Next::Blocked { on, until: until.filter(|until| *until < Timestamp::LATEST) }
}
