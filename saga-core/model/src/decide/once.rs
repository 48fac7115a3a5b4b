//! `once(name = value)`: at most one standing effect for a business key.
//!
//! Each key has a register, whose [`ClaimRecord`] names the call that holds the claim. A call is journaled as queued,
//! takes the register, and only then is sent. It deletes the register once its journal proves that no effect exists.
//!
//! The holder's journal is the authority, and the register only points to it. A crash or a late write can therefore
//! leave a needless register, which the next call takes over, but never an effect without one.

use super::{Blocker, Next, Situation};
use crate::contract::{Class, StepContract};
use crate::definition::Definition;
use crate::exchange::FailureReport;
use crate::journal::{
    Action, ClaimStatus, Discrepancy, Entry, Holder, Reason, ReviewKind, Run, StepState, StepStatus, Violation,
};
use crate::run::{CallNumber, RunId, Timestamp};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The start of the names of all claim registers. The digest of the key follows.
pub const REGISTER_PREFIX: &str = "once ";

/// Returns the name of the register that holds the claim on this key.
pub fn register_name(key: &str) -> String {
    format!("{REGISTER_PREFIX}{key}")
}
/// The code of the review about a [`changed_key`].
pub const KEY_CHANGED: &str = "once_key_changed";
/// The time for which a claim outlives a purge, if the step declares none: a little over a yearly billing cycle.
const DEFAULT_REMEMBERED: Duration = Duration::from_secs(400 * 86_400);
/// The longest wait for a holder that is in progress. It also ends any cycle of waits.
const MAX_WAIT: Duration = Duration::from_secs(3_600);
/// The bounds of the time between two looks at such a holder.
const RECHECK: (Duration, Duration) = (Duration::from_millis(250), Duration::from_secs(300));
/// The most claims in one [`Blocker::Claims`]. The driver does not poll its attempts while it handles them.
const BATCH: usize = 64;

/// The value of a claim's register. Its JSON is a stored format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClaimRecord {
    /// The call that holds the claim.
    pub holder: Holder,
    /// The claim ends when this time has passed and the holder's run is purged.
    pub until: Timestamp,
    /// The calls that were sent before their steps declared `once`, and found the claim taken. They hold it next.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub heirs: Vec<Holder>,
}

impl ClaimRecord {
    /// Returns the record with which a call takes its claim.
    pub fn of(run: &Run, call: CallNumber, now: Timestamp) -> Option<ClaimRecord> {
        Some(ClaimRecord {
            holder: Holder { run: run.id, call },
            until: now.plus(run.claim(call)?.remembered),
            heirs: Vec::new(),
        })
    }

    /// Returns the record that remains when the holder gives up the claim.
    pub fn released(&self) -> Option<ClaimRecord> {
        let (holder, heirs) = self.heirs.split_first()?;
        Some(ClaimRecord { holder: *holder, until: self.until, heirs: heirs.to_vec() })
    }

    /// Returns the record after the claim was denied to `other`, a call of `run`.
    fn denied_to(&self, run: &Run, other: &ClaimRecord) -> ClaimRecord {
        let mut record = self.clone();
        if run.missing_claim(other.holder.call).is_none() && !self.heirs.contains(&other.holder) {
            record.heirs.push(other.holder);
            record.until = self.until.max(other.until);
        }
        record
    }

    /// Returns the value of the register.
    pub fn to_json(&self) -> String {
        serde_json::json!(self).to_string()
    }
}

/// The run that a [`ClaimRecord`] names.
#[derive(Debug, Clone, Copy)]
pub enum HolderRun<'a> {
    /// Its durable state.
    Loaded(&'a Run),
    /// Its journal cannot be read.
    Unreadable {
        /// Whether the store lists the run as ended.
        has_ended: bool,
    },
    /// It is no longer in the store.
    Purged,
}

/// The next action of a call that has read its register.
#[derive(Debug, Clone, PartialEq)]
pub enum Update {
    /// Give the register this value. If that succeeds, write the entry. Otherwise, or without one, read it again.
    Swap(Option<ClaimRecord>, Option<Box<Entry>>),
    /// Read it again at this time.
    Wait(Timestamp),
}

/// Returns the calls of `steps` that may have an effect but no claim: they were adopted, or precede the declaration.
pub fn unclaimed<'a>(run: &'a Run, steps: &'a [&str]) -> impl Iterator<Item = (CallNumber, &'a StepState)> {
    let declaring = run.steps().filter(|(_, step)| steps.contains(&step.step.as_str()));
    declaring.filter(|(call, _)| run.claim(*call).is_none() && !run.is_void(*call))
}

/// Returns the entry with which a call requests its claim.
pub fn request(call: CallNumber, name: &str, key: String, remembered: Option<Duration>) -> Entry {
    Entry::ClaimRequested { call, name: name.to_owned(), key, remembered: remembered.unwrap_or(DEFAULT_REMEMBERED) }
}

/// Returns the entry for a call whose register is up to date: it names the call, unless the call is void.
pub fn confirm(run: &Run, call: CallNumber) -> Entry {
    if run.is_void(call) { Entry::ClaimReleased { call } } else { Entry::ClaimTaken { call } }
}

/// Decides for the call that `own` names. Returns the `stored` record as an error if the call has to [`contend`] for it.
pub fn uncontended<'a>(
    run: &Run,
    own: &ClaimRecord,
    stored: Option<&'a ClaimRecord>,
) -> Result<Update, &'a ClaimRecord> {
    let is_void = run.is_void(own.holder.call);
    let record = match stored {
        None => (!is_void).then(|| own.clone()),
        Some(stored) if is_void && stored.holder == own.holder => stored.released(),
        Some(stored) if is_void || stored.holder == own.holder => Some(stored.clone()),
        Some(stored) => return Err(stored),
    };
    Ok(Update::Swap(record, Some(Box::new(confirm(run, own.holder.call)))))
}

/// Decides for a call whose register holds the `record` of another call. Read the holder's run after the register.
pub fn contend(
    run: &Run,
    definition: &Definition,
    own: &ClaimRecord,
    record: &ClaimRecord,
    other: HolderRun<'_>,
    now: Timestamp,
) -> Update {
    let (call, holder) = (own.holder.call, record.holder);
    let take_over = || match record.released() {
        None => Update::Swap(Some(own.clone()), Some(Box::new(confirm(run, call)))),
        heir => Update::Swap(heir, None),
    };
    let (in_progress, is_advancing) = match other {
        HolderRun::Purged if record.until <= now => return take_over(),
        HolderRun::Loaded(other) if other.is_void(holder.call) => return take_over(),
        HolderRun::Loaded(other) => (is_in_progress(other, holder.call), other.open_review().is_none()),
        HolderRun::Unreadable { has_ended } => (!has_ended, false),
        HolderRun::Purged => (false, false),
    };
    let can_unwind = matches!(other, HolderRun::Loaded(other) if other.ended().is_none() && !other.past_pivot());
    let waited = run.step(call).map_or(MAX_WAIT, |step| now.since(step.intended));
    // The holder's branch may still lose a race, or make this call lose.
    let is_racing = holder.run == run.id
        && definition.has_races()
        && (run.open_waits().next().is_some() || run.open_steps().any(|(open, _)| run.missing_claim(open).is_none()));
    match run.missing_claim(call).map(|claim| claim.status) {
        Some(_) if (is_racing || in_progress && is_advancing) && waited < MAX_WAIT => {
            Update::Wait(now.plus(waited.clamp(RECHECK.0, RECHECK.1)))
        }
        Some(ClaimStatus::Requested { released }) if released == Some(holder) && !in_progress => take_over(),
        _ => {
            let denied = Entry::ClaimDenied { call, holder, in_progress, can_unwind };
            Update::Swap(Some(record.denied_to(run, own)), Some(Box::new(denied)))
        }
    }
}

/// Returns whether the call's step or undo is unfinished.
fn is_in_progress(run: &Run, call: CallNumber) -> bool {
    run.ended().is_none()
        && run.step(call).is_some_and(|step| match step.status {
            StepStatus::Open => true,
            StepStatus::Done { .. } => !(step.kept || run.goes_forward(call) && run.stands(call)),
            StepStatus::Failed { .. } => false,
        })
}

/// Returns a wait or a review if the call may not be sent, because it lacks its claim.
pub(super) fn hold_back(at: &Situation<'_>, call: CallNumber, step: &StepState) -> Option<Next> {
    let name = &at.run.missing_claim(call)?.name;
    let Some((Holder { run, call: other }, in_progress)) = at.run.denied_by(call) else {
        return Some(at.not_before(recheck(at, call), || Next::Suspend { until: None }));
    };
    let state = if in_progress { "has not finished with" } else { "holds the claim on" };
    let message = format!("`{}` was not sent: call {other} of run {run} {state} the same `{name}`", step.step);
    Some(at.review(Some(call), Reason::ForwardExhausted, Violation::Duplicate.report(message)))
}

/// Returns the report for a call that was sent before its step declared `once`, and whose claim `holder` has.
pub fn late_conflict(run: &Run, call: CallNumber, holder: Holder) -> Option<FailureReport> {
    let (step, name) = (&run.step(call)?.step, &run.claim(call).filter(|_| run.missing_claim(call).is_none())?.name);
    let message = format!(
        "`{step}` was sent before it declared `once`, and call {} of run {} has the same `{name}`: the effect may exist twice",
        holder.call, holder.run
    );
    Some(FailureReport::internal(Class::Unknown, Discrepancy::AmountDiffers.name(), message))
}

/// Returns the number and the report of the non-blocking review that `entry` opens if its step has changed its key.
///
/// `steps` are those that declare `once`. `earlier` returns a run whose key the step no longer computes, if any.
pub fn changed_key(
    run: &Run,
    entry: &Entry,
    steps: &[&str],
    earlier: impl FnOnce() -> Option<RunId>,
) -> Option<(u32, FailureReport)> {
    // Not at the intent: a new run may still turn out to be a repeated start, and never be stored.
    let Entry::StepDone { call, .. } = *entry else { return None };
    let step = &run.claim(call).and(run.step(call))?.step;
    // Each step has its own number. Those of the call stay free for the reviews of its effect.
    let (index, _) = (0..).zip(steps.iter().rev()).find(|(_, name)| *name == step)?;
    let earlier = earlier()?;
    let message = format!(
        "`{step}` does not reproduce the `once` key that run {earlier} has claimed. Unless only an input was renamed, \
         calls can repeat earlier effects: restore the key's name and value, and look for duplicates since the deploy"
    );
    Some((ReviewKind::number_for_changed_key(index), FailureReport::internal(Class::Unknown, KEY_CHANGED, message)))
}

/// Returns the actions for a call whose claim was denied. `MarkUndone` is about the holder, and releases its claim.
pub(super) fn actions(step: &StepState, contract: &StepContract, status: ClaimStatus) -> Vec<Action> {
    let is_final = matches!(status, ClaimStatus::Denied { in_progress: false, can_unwind: false, .. });
    // A call that stands for the holder's effect must neither undo that effect nor settle others.
    let can_share = !contract.is_compensable() && !step.transactional && step.consumes.is_empty();
    let mut actions = vec![Action::MarkNotApplied, Action::Retry];
    actions.extend((is_final && can_share).then_some(Action::MarkApplied));
    actions.extend(is_final.then_some(Action::MarkUndone));
    actions.extend([Action::Escalate, Action::Abandon]);
    actions
}

fn recheck(at: &Situation<'_>, call: CallNumber) -> Option<Timestamp> {
    let waits = at.permits.claim_waits;
    Some(waits[waits.binary_search_by_key(&call, |(call, _)| *call).ok()?].1).filter(|recheck| *recheck > at.now)
}

/// Before a run waits or ends, has it take and release its pending claims.
pub(super) fn settle_first(at: &Situation<'_>, next: Next) -> Next {
    let run = at.run;
    let ends = |entry: &Entry| matches!(entry, Entry::Ended { .. } | Entry::BeganAgain { .. });
    let until = match &next {
        Next::Suspend { until } | Next::Blocked { until, .. } => *until,
        Next::Write(entries) if entries.iter().any(ends) => None,
        _ => return next,
    };
    let can_be_sent = |call| {
        run.goes_forward(call) && run.open_review().is_none() && run.paused().is_none() && recheck(at, call).is_none()
    };
    let due = run.pending_claims().filter(|call| run.missing_claim(*call).is_none() || can_be_sent(*call));
    match Vec::from_iter(due.take(BATCH)) {
        calls if calls.is_empty() => next,
        calls => Next::Blocked { on: Blocker::Claims(calls), until },
    }
}
