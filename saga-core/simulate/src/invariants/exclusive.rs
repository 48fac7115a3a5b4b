//! An exclusive key has one holder, even among siblings and across turns, and the oldest run gets it first and without
//! delay.
//!
//! In this file, "key" means an exclusive key. The invariants do not read the key's register: a run counts as its
//! holder from its first call on.

use super::commit::{AfterCommit, TOLERANCE, latest};
use crate::choice::Choice;
use crate::choice::event::Kind;
use crate::context::Context;
use crate::record::Generation;
use crate::runs::{RunSnapshot, Runs};
use saga_engine::authoring::InputReader;
use saga_model::contract::Idempotency;
use saga_model::decide::{State, long_waits};
use saga_model::exchange::catch_panic;
use saga_model::run::{CallNumber, Timestamp};
use std::fmt;

#[derive(PartialEq, Eq)]
struct Key {
    name: &'static str,
    value: String,
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}` = {}", self.name, self.value)
    }
}

/// Checks a commit in which a run with a key makes a call.
pub(super) fn check_call(at: &AfterCommit<'_>) -> Option<String> {
    let &AfterCommit { context, run, commit, .. } = at;
    if !commit.makes_a_call() {
        return None;
    }
    // A deploy may have added the key. Old workers then do not know it, and cannot be expected to respect it.
    if commit.generation == Generation::Old || context.record().has_rolled_back {
        return None;
    }
    // A run that is cancelled while it waits for the key starts its `after_undo` saga without the key.
    if run.cause.is_some() {
        return None;
    }
    let key = key_of(context, run)?;
    if let Some(violation) = check_single_holder(at, &key) {
        return Some(violation);
    }
    if let Some(violation) = check_requests_of_previous_holder(at, &key) {
        return Some(violation);
    }
    check_oldest_first(at, &key)
}

/// A run makes no call while another run holds its key.
fn check_single_holder(&AfterCommit { context, runs, run, .. }: &AfterCommit<'_>, key: &Key) -> Option<String> {
    let holds_key = |turn: &RunSnapshot| has_made_calls(context, turn);
    for other in rivals(context, runs, run, key) {
        if blocks(context, runs, other, run, &holds_key) && !overlap_predates_key(context, runs, run, other) {
            return Some(format!("`{}` makes a call while another run holds its key {key}", run.saga));
        }
    }
    None
}

/// Two runs for one account are under way, and a deploy then makes their saga exclusive. Neither could know of the
/// other. The same holds if only the saga of `other` gets the key, because `run` may have taken it before the deploy.
fn overlap_predates_key(context: &Context, runs: &Runs, run: &RunSnapshot, other: &RunSnapshot) -> bool {
    // If the other run's current turn has made no calls, its latest turn that has made some counts.
    let Some(other_turn) = runs.turns_back_from(other.id).find(|turn| has_made_calls(context, turn)) else {
        return false;
    };
    if !made_last_call_on_old_worker(context, other_turn) {
        return false;
    }
    let only_other_got_key = !deploy_adds_key(context, run) && deploy_adds_key(context, other);
    made_last_call_on_old_worker(context, run) || only_other_got_key
}

/// A run does not get the key while a request of an earlier holder can still take effect.
fn check_requests_of_previous_holder(at: &AfterCommit<'_>, key: &Key) -> Option<String> {
    let &AfterCommit { context, runs, run, .. } = at;
    // A deploy may have added the key after either run had sent its requests.
    if made_last_call_on_old_worker(context, run) {
        return None;
    }
    for other in runs.iter() {
        // The key does not pass from one holder to another between these runs.
        let is_earlier_turn = runs.turns_back_from(run.id).any(|turn| turn.id == other.id);
        if is_earlier_turn || are_in_one_lineage(runs, run, other) {
            continue;
        }
        if may_still_write(context, other)
            && !made_last_call_on_old_worker(context, other)
            && has_key(context, other, key)
        {
            return Some(format!(
                "`{}` gets the key {key} while a request of its previous holder can still arrive",
                run.saga
            ));
        }
    }
    None
}

/// Whether a request of the run can still take effect.
fn may_still_write(context: &Context, run: &RunSnapshot) -> bool {
    // An operator who abandons a run accepts that its requests may still arrive.
    if run.row.state == State::Abandoned {
        return false;
    }
    let record = context.record();
    let in_progress = record.faults.in_progress().map(|(call, _)| call);
    let of_killed_workers = record.killed_at(context.now()).into_iter().map(|killed| killed.call);
    let mut in_flight = in_progress.chain(of_killed_workers.filter(|(_, call)| !has_arrived(run, *call)));
    in_flight.any(|(id, call)| id == run.id && !is_deduplicated(context, run, call))
}

/// A killed worker's request has certainly arrived if it was the step's only one, and the effect is confirmed.
fn has_arrived(run: &RunSnapshot, call: CallNumber) -> bool {
    run.step(call).is_some_and(|step| step.forward.started == 1 && step.output().is_some())
}

/// A service drops a late request if it has already applied or reverted one with the same idempotency key.
fn is_deduplicated(context: &Context, run: &RunSnapshot, call: CallNumber) -> bool {
    context.contract(run, call).is_some_and(|contract| contract.idempotency == Idempotency::ByKey)
        && (context.has_effect(run, call) || context.world.was_reverted(&context.world_key(run, call)))
}

/// Of the runs that wait for a key, the oldest gets it first.
fn check_oldest_first(at: &AfterCommit<'_>, key: &Key) -> Option<String> {
    let &AfterCommit { context, runs, run, commit } = at;
    let takes_key_now = commit.creates_the_first_call() && !has_made_calls(context, run);
    if !takes_key_now || may_have_been_delayed(context) || inherits_key(at, key) {
        return None;
    }
    if rivals(context, runs, run, key).any(|other| is_queued(context, other) && other.row.created < run.row.created) {
        return Some(format!("`{}` gets the key {key} before an older run that waits for it", run.saga));
    }
    None
}

/// A lost worker, a pause or a deploy can keep an older run from applying for the key in time.
fn may_have_been_delayed(context: &Context) -> bool {
    let record = context.record();
    record.may_delay_runs() || record.delays_allowed_until.is_some()
}

/// A run need not queue for a key that its previous turn or another run of its family has taken.
fn inherits_key(&AfterCommit { context, runs, run, .. }: &AfterCommit<'_>, key: &Key) -> bool {
    if run.turn > 1 {
        return true;
    }
    let mut relatives = runs.iter().filter(|other| other.id != run.id && runs.root(other.id) == runs.root(run.id));
    relatives.any(|other| has_key(context, other, key) && has_made_calls(context, other))
}

/// Whether only the key keeps the run from making its first call.
fn is_queued(context: &Context, run: &RunSnapshot) -> bool {
    run.calls.is_empty()
        && run.is_forward()
        && !run.row.cancel_requested
        && run.delayed_until.is_none()
        && !context.is_past_last_turn(run)
}

/// A waiting run gets its key as soon as that is free. A longer wait since the last change of any run is a lost wakeup.
pub(super) fn check_delay(&AfterCommit { context, runs, run, commit }: &AfterCommit<'_>) -> Option<String> {
    if !commit.creates_the_first_call() {
        return None;
    }
    let key = key_of(context, run)?;
    let has_limits = context.sagas.limits().next().is_some();
    // The first call can also wait at a limit. The runs of a cron schedule are not checked.
    if context.chooser.has_taken(may_delay_wakeup) || has_limits || context.is_scheduled {
        return None;
    }
    let last_change_of_others = runs.iter().filter(|other| other.id != run.id).map(|other| other.row.updated).max();
    let previous = commit.previous?;
    // The holder ends just after this run has opened a review of its wait. People get a moment to take that review.
    let first_look = if commit.has("review_settled") { Some(previous.plus(long_waits::FIRST_LOOK)) } else { None };
    let waited = context.now().since(latest(previous, [last_change_of_others, run.delayed_until, first_look]));
    if waited <= TOLERANCE {
        return None;
    }
    Some(format!("`{}` has waited {waited:?} for the free key {key}", run.saga))
}

/// After a fault or an operator's action, it may take a sweep to wake the next holder.
fn may_delay_wakeup(choice: Choice) -> bool {
    match choice {
        Choice::Event(event) => event.kind != Kind::Compete,
        Choice::Go | Choice::Cancel | Choice::Post(_) | Choice::Receive(_) | Choice::Nothing => false,
        _ => true,
    }
}

/// Whether another run holds this run's key.
pub(super) fn waits_for_exclusive_key(context: &Context, runs: &Runs, run: &RunSnapshot) -> bool {
    let Some(key) = key_of(context, run) else { return false };
    // A paused run keeps the key or its queue position, even before its first call.
    let is_ahead = |run: &RunSnapshot| !run.calls.is_empty() || run.paused().is_some();
    rivals(context, runs, run, &key).any(|other| blocks(context, runs, other, run, &is_ahead))
}

/// Returns the time until which a key can make the run wait for its own unanswered requests.
pub(super) fn waits_until(context: &Context, run: &RunSnapshot) -> Option<Timestamp> {
    let has_keys = context.sagas.declarations.iter().any(|saga| saga.exclusive.is_some());
    if !has_keys {
        return None;
    }
    run.last_late_arrival(context.declarations(run)?.definition)
}

/// Returns the other open runs with this key, except those that share it with `run`: its next turn, its ancestors and
/// its descendants.
fn rivals<'a>(
    context: &'a Context,
    runs: &'a Runs,
    run: &'a RunSnapshot,
    key: &'a Key,
) -> impl Iterator<Item = &'a RunSnapshot> {
    runs.iter().filter(move |other| {
        let shares_key = are_in_one_lineage(runs, run, other) || other.previous_turn == Some(run.id);
        other.is_open() && !shares_key && has_key(context, other, key)
    })
}

/// Whether one run is the other or its ancestor. A parent waits for its child, so they must share a key, or deadlock.
fn are_in_one_lineage(runs: &Runs, one: &RunSnapshot, other: &RunSnapshot) -> bool {
    runs.is_within(one.id, other.id) || runs.is_within(other.id, one.id)
}

/// Whether `rival` keeps `run` from taking their key. `holds_key` tells whether one of the rival's turns has taken it.
fn blocks(
    context: &Context,
    runs: &Runs,
    rival: &RunSnapshot,
    run: &RunSnapshot,
    holds_key: &dyn Fn(&RunSnapshot) -> bool,
) -> bool {
    // A child has completed, but can be undone until its family ends. Until then, only that family may use the key.
    if rival.held.is_some() {
        return runs.root(rival.id) != runs.root(run.id) && runs.lineage(rival.id).all(RunSnapshot::is_open);
    }
    // A turn passes its key to the next one, unless that has another key.
    runs.turns_back_from(rival.id).take_while(|turn| key_of(context, turn) == key_of(context, rival)).any(holds_key)
}

fn key_of(context: &Context, run: &RunSnapshot) -> Option<Key> {
    let (name, compute) = context.declarations(run)?.exclusive?;
    let value = catch_panic(|| compute(&InputReader::new(run.id, &run.inputs, &[])?))?.ok()?;
    Some(Key { name, value })
}

fn has_key(context: &Context, run: &RunSnapshot, key: &Key) -> bool {
    key_of(context, run).as_ref() == Some(key)
}

/// Whether the run has made a call before the commit that is being checked.
fn has_made_calls(context: &Context, run: &RunSnapshot) -> bool {
    context.record().active.contains_key(&run.id)
}

fn made_last_call_on_old_worker(context: &Context, run: &RunSnapshot) -> bool {
    context.record().active.get(&run.id) == Some(&Generation::Old)
}

/// Whether old workers have a version of the run's saga without a key.
fn deploy_adds_key(context: &Context, run: &RunSnapshot) -> bool {
    context.sagas.old_declarations.iter().any(|old| old.definition.name == run.saga && old.exclusive.is_none())
}
