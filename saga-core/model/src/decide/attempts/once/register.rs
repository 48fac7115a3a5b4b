//! The register of one `once` key, and what a call does after it has read that register.

use super::holder::HolderRun;
use crate::decide::long_waits;
use crate::definition::Definition;
use crate::journal::{ClaimStatus, Entry, Holder, Run};
use crate::run::{CallNumber, Timestamp};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The start of the names of all claim registers. The digest of the `once` key follows.
pub const REGISTER_PREFIX: &str = "once ";

/// The bounds of the time between two looks at a holder that may still give up its claim.
const MIN_RECHECK: Duration = Duration::from_millis(250);
const MAX_RECHECK: Duration = Duration::from_secs(300);

/// A customer may be waiting for the answer to `or_duplicate`. Such a call waits this fraction of its wait so far
/// between two looks, and any other call all of it.
const ANSWER_RECHECK_DIVISOR: u32 = 8;

/// Returns the name of the register that holds the claim on this `once` key.
pub fn register_name(once_key: &str) -> String {
    format!("{REGISTER_PREFIX}{once_key}")
}

/// The value of a claim's register. Its JSON is a stored format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClaimRecord {
    /// The call that holds the claim.
    pub holder: Holder,
    /// The claim ends when this time has passed and the holder's run is purged.
    pub until: Timestamp,
    /// Other calls with an effect for the same `once` key, in the order in which they get the claim.
    ///
    /// Two runs have paid one invoice before the step declared `once`, for example. If the holder's payment is refunded,
    /// the claim passes to the other one, so that no third run pays the invoice.
    #[serde(rename = "heirs", default, skip_serializing_if = "Vec::is_empty")]
    pub next_holders: Vec<Holder>,
}

impl ClaimRecord {
    /// Returns the record with which a call takes its claim.
    pub fn of(run: &Run, call: CallNumber, now: Timestamp) -> Option<ClaimRecord> {
        Some(ClaimRecord {
            holder: Holder { run: run.id, call },
            until: now.plus(run.claim(call)?.remembered),
            next_holders: Vec::new(),
        })
    }

    /// Returns the record that remains when the holder gives up the claim.
    pub fn released(&self) -> Option<ClaimRecord> {
        let (holder, others) = self.next_holders.split_first()?;
        Some(ClaimRecord { holder: *holder, until: self.until, next_holders: others.to_vec() })
    }

    /// Returns the record after the claim was denied to a call of `run`, which wanted to store `denied`.
    fn denied_to(&self, run: &Run, denied: &ClaimRecord) -> ClaimRecord {
        let mut record = self.clone();
        // Only an unsent call is missing its claim. This one may have been sent before its step declared `once`.
        let was_already_sent = run.missing_claim(denied.holder.call).is_none();
        if was_already_sent && !self.next_holders.contains(&denied.holder) {
            record.next_holders.push(denied.holder);
            record.until = self.until.max(denied.until);
        }
        record
    }

    /// Returns the value of the register.
    pub fn to_json(&self) -> String {
        serde_json::json!(self).to_string()
    }
}

impl HolderRun<'_> {
    /// Returns whether the claim in `record` has ended, although its register remains.
    fn is_stale(self, record: &ClaimRecord, now: Timestamp) -> bool {
        let holder = record.holder;
        match self {
            HolderRun::Loaded(other, _) => other.is_void(holder.call),
            HolderRun::Purged => record.until <= now,
            HolderRun::Unreadable { .. } => false,
        }
    }
}

/// The next action of a call that has read its register.
#[derive(Debug, Clone, PartialEq)]
pub enum Update {
    /// Give the register this value. If that succeeds, write the entry. Otherwise, or without one, read it again.
    Swap(Option<ClaimRecord>, Option<Box<Entry>>),
    /// Read it again at this time.
    Wait(Timestamp),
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
    let call = own.holder.call;
    let record = if run.is_void(call) {
        // The call has no effect, so it gives up the claim if it has it.
        match stored {
            Some(stored) if stored.holder == own.holder => stored.released(),
            unchanged => unchanged.cloned(),
        }
    } else {
        match stored {
            None => Some(own.clone()),
            Some(stored) if stored.holder == own.holder => Some(stored.clone()),
            Some(stored) => return Err(stored),
        }
    };
    Ok(Update::Swap(record, Some(Box::new(confirm(run, call)))))
}

/// Decides for a call whose register holds the `record` of another call. Read the holder's run after the register.
pub fn contend(
    run: &Run,
    definition: &Definition,
    own: &ClaimRecord,
    record: &ClaimRecord,
    holder_run: HolderRun<'_>,
    now: Timestamp,
) -> Update {
    let call = own.holder.call;
    let holder = record.holder;
    if holder_run.is_stale(record, now) {
        return take_over(run, own, record);
    }

    let in_progress = holder_run.is_in_progress(holder.call);
    let can_unwind = may_be_undone(run, call, holder, holder_run);
    // The call has not been sent. If it was, before its step declared `once`, it is too late to wait.
    if let Some(claim) = run.missing_claim(call) {
        if let HolderRun::Loaded(other, _) = holder_run
            && let Some(step) = run.step(call)
        {
            // The holder's payment may still be declined, or its order may fail and be refunded. A holder in review may
            // take days, however. Only a call that can end with an answer waits for it, in place of a second review.
            let may_give_up = in_progress || (can_unwind && !are_close_relatives(run, other));
            let is_worth_waiting = other.open_review().is_none() || claim.handles_duplicate;
            let may_be_released_soon = (may_give_up && is_worth_waiting) || races_against(run, definition, holder);
            if may_be_released_soon && now < long_waits::review_time(step.intended, held_since(record, other)) {
                let waited = now.since(step.intended);
                let interval = if claim.handles_duplicate { waited / ANSWER_RECHECK_DIVISOR } else { waited };
                return Update::Wait(now.plus(interval.clamp(MIN_RECHECK, MAX_RECHECK)));
            }
        }
        let is_released_by_a_person = claim.status == ClaimStatus::Requested { released: Some(holder) };
        if is_released_by_a_person && !in_progress {
            return take_over(run, own, record);
        }
        let is_final = holder_run.is_confirmed(holder.call) && !in_progress && !can_unwind;
        if claim.handles_duplicate && is_final {
            return Update::Swap(Some(record.clone()), Some(Box::new(Entry::DuplicateFound { call, holder })));
        }
    }

    let denied = Entry::ClaimDenied { call, holder, in_progress, can_unwind };
    Update::Swap(Some(record.denied_to(run, own)), Some(Box::new(denied)))
}

/// Returns whether the review of a denied call still says the truth: the same holder has the claim, and may give it up.
pub fn is_denial_current(
    run: &Run,
    call: CallNumber,
    record: &ClaimRecord,
    holder_run: HolderRun<'_>,
    now: Timestamp,
) -> bool {
    let is_same_holder = run.denied_by(call).is_some_and(|(holder, _)| holder == record.holder);
    let may_give_up =
        holder_run.is_in_progress(record.holder.call) || may_be_undone(run, call, record.holder, holder_run);
    is_same_holder && may_give_up && !holder_run.is_stale(record, now)
}

/// Returns whether the holder's run may still undo the effect that keeps `call` from being sent.
fn may_be_undone(run: &Run, call: CallNumber, holder: Holder, holder_run: HolderRun<'_>) -> bool {
    // The holder's run is past its pivot, and its payment is in a race that it may still lose. An operator can see that
    // in the run, but a body cannot.
    let answers_the_body = run.claim(call).is_some_and(|claim| claim.handles_duplicate);
    holder_run.can_unwind(holder.call) || (answers_the_body && holder_run.can_withdraw(holder.call))
}

/// Returns the time at which the holder took its claim.
fn held_since(record: &ClaimRecord, other: &Run) -> Timestamp {
    let Some(claim) = other.claim(record.holder.call) else { return other.updated };
    // A next holder may have extended `until`.
    record.until.minus(claim.remembered).min(other.updated)
}

/// Returns whether the runs are the same, siblings, or parent and child. Two children pay one invoice, for example.
/// The first cannot end before the second has, so it is pointless to wait for its end.
fn are_close_relatives(run: &Run, other: &Run) -> bool {
    let with_parent = |run: &Run| [run.id, run.parent.map_or(run.id, |parent| parent.run)];
    with_parent(run).iter().any(|id| with_parent(other).contains(id))
}

/// Removes the holder from the register. If another call is next, this one reads the register again and contends anew.
fn take_over(run: &Run, own: &ClaimRecord, record: &ClaimRecord) -> Update {
    match record.released() {
        Some(next_record) => Update::Swap(Some(next_record), None),
        None => Update::Swap(Some(own.clone()), Some(Box::new(confirm(run, own.holder.call)))),
    }
}

/// Returns whether the holder is in another branch of the same run, which may still lose a race or win it.
fn races_against(run: &Run, definition: &Definition, holder: Holder) -> bool {
    if holder.run != run.id || !definition.has_races() {
        return false;
    }
    // If all open calls wait for claims, no branch can advance and decide the race.
    run.open_waits().next().is_some() || run.open_steps().any(|(open, _)| run.missing_claim(open).is_none())
}
