//! An `exclusive` key has one holder, even among siblings and across turns, and the oldest run gets it first and
//! without delay.

use super::commit::{Commit, TOLERANCE};
use crate::choice::Choice;
use crate::choice::event::Kind;
use crate::context::Context;
use crate::record::Generation;
use crate::runs::{RunSnapshot, Runs};
use saga_engine::authoring::InputReader;
use saga_model::contract::Idempotency;
use saga_model::decide::{State, last_arrival};
use saga_model::exchange::catch_panic;
use saga_model::run::Timestamp;

/// Returns the name and the value of a run's `exclusive` key.
fn key_of(context: &Context, run: &RunSnapshot) -> Option<(&'static str, String)> {
    let (name, value) = context.declarations(run)?.exclusive?;
    Some((name, catch_panic(|| value(&InputReader::new(run.id, &run.inputs, &[])?))?.ok()?))
}

/// Returns the other open runs with the same key. Omits the run's next turn, and its ancestors and descendants, which
/// share the key to avoid deadlock.
fn rivals<'a>(context: &'a Context, runs: &'a Runs, run: &'a RunSnapshot) -> impl Iterator<Item = &'a RunSnapshot> {
    let own = key_of(context, run);
    runs.iter().filter(move |other| {
        let is_related = runs.is_within(run.id, other.id) || runs.is_within(other.id, run.id);
        let is_next_turn = other.previous_turn == Some(run.id);
        own.is_some() && other.is_open() && !is_related && !is_next_turn && key_of(context, other) == own
    })
}

/// Whether `holder` blocks `run` from taking the key. A run holds its key once `has_calls` returns `true` for it.
fn excludes(
    context: &Context,
    runs: &Runs,
    holder: &RunSnapshot,
    run: &RunSnapshot,
    has_calls: &dyn Fn(&RunSnapshot) -> bool,
) -> bool {
    let root = runs.root(holder.id);
    if holder.held.is_some() {
        // A completed child can be undone until its family ends. Until then, only that family may use the key.
        return root != runs.root(run.id) && runs.lineage(holder.id).all(RunSnapshot::is_open);
    }
    runs.turns_back_from(holder.id).take_while(|turn| key_of(context, turn) == key_of(context, holder)).any(has_calls)
}

/// Whether another run holds this run's key.
pub(crate) fn waits_for_key(context: &Context, runs: &Runs, run: &RunSnapshot) -> bool {
    // A paused run keeps the key or its queue position, even before its first call.
    let is_ahead = |run: &RunSnapshot| !run.calls.is_empty() || run.paused().is_some();
    rivals(context, runs, run).any(|other| excludes(context, runs, other, run, &is_ahead))
}

/// Returns the time until which a key can make the run wait for its own unanswered requests.
pub(super) fn waits_until(context: &Context, run: &RunSnapshot) -> Option<Timestamp> {
    let has_keys = context.sagas.declarations.iter().any(|saga| saga.exclusive.is_some());
    last_arrival(run, context.declarations(run)?.definition).filter(|_| has_keys)
}

/// Whether a request of the run can still take effect. An operator who abandons a run accepts that.
fn may_still_write(context: &Context, run: &RunSnapshot) -> bool {
    let record = context.record();
    // A killed worker's request has certainly arrived if it was the only one, and its effect is confirmed.
    let has_arrived = |call| run.step(call).is_some_and(|step| step.forward.started == 1 && step.output().is_some());
    let killed =
        record.killed_at(context.now()).into_iter().map(|killed| killed.call).filter(|(_, call)| !has_arrived(*call));
    let is_deduplicated = |call| {
        context.contract(run, call).is_some_and(|contract| contract.idempotency == Idempotency::ByKey)
            && (context.has_effect(run, call) || context.world.was_reverted(&context.world_key(run, call)))
    };
    let mut calls = record.faults.in_progress().map(|(call, _)| call).chain(killed);
    run.row.state != State::Abandoned && calls.any(|(id, call)| id == run.id && !is_deduplicated(call))
}

/// Finds a lost wakeup: a run that gets its key long after the last change of any run.
pub(super) fn check_delay(context: &Context, runs: &Runs, run: &RunSnapshot, commit: &Commit) -> Option<String> {
    let (name, value) = key_of(context, run).filter(|_| commit.creates_the_first_call())?;
    // After a fault or an operator's action, it may take a sweep to wake the run. A limit may delay it too.
    let may_delay = |choice| match choice {
        Choice::Event(event) => event.kind != Kind::Compete,
        choice => {
            !matches!(choice, Choice::Go | Choice::Cancel | Choice::Post(_) | Choice::Receive(_) | Choice::Nothing)
        }
    };
    if context.chooser.has_taken(may_delay) || context.sagas.limits().next().is_some() || context.is_scheduled {
        return None;
    }
    let others = runs.iter().filter(|other| other.id != run.id).map(|other| other.row.updated);
    let waited = context.now().since(others.chain([commit.previous?]).chain(run.delayed_until).max()?);
    (waited > TOLERANCE).then(|| format!("`{}` has waited {waited:?} for the free key `{name}` = {value}", run.saga))
}

pub(super) fn check(context: &Context, runs: &Runs, run: &RunSnapshot, commit: &Commit) -> Option<String> {
    // Old workers may not know the key, so they cannot be expected to respect it.
    if !commit.makes_a_call() || commit.generation == Generation::Old || context.record().has_rolled_back {
        return None;
    }
    // A run that is cancelled while it waits for the key starts its `after_undo` saga without the key.
    if run.cause.is_some() {
        return None;
    }
    let (name, value) = key_of(context, run)?;
    let is_active = |run: &RunSnapshot| context.record().active.contains_key(&run.id);
    let began_on_old = |run: &RunSnapshot| context.record().active.get(&run.id) == Some(&Generation::Old);
    let knew_the_key = |run: &RunSnapshot| {
        context.sagas.old_declarations.iter().all(|old| old.definition.name != run.saga || old.exclusive.is_some())
    };
    // Exempt two runs that were both active before a deploy introduced the key. Also exempt this run if it may have
    // taken the key before the other run's saga declared it.
    let is_older_than_key = |other: &RunSnapshot| {
        // If the other run's current turn has made no calls, judge it by its latest turn that has.
        let last_active = runs.turns_back_from(other.id).find(|turn| is_active(turn));
        (began_on_old(run) || knew_the_key(run) && !knew_the_key(other)) && last_active.is_some_and(began_on_old)
    };
    let is_blocking = |other| excludes(context, runs, other, run, &is_active) && !is_older_than_key(other);
    if rivals(context, runs, run).any(is_blocking) {
        return Some(format!("`{}` makes a call while another run holds its key `{name}` = {value}", run.saga));
    }
    let has_left_a_request = |other: &RunSnapshot| {
        let is_related = runs.is_within(run.id, other.id)
            || runs.is_within(other.id, run.id)
            || runs.turns_back_from(run.id).any(|turn| turn.id == other.id);
        !is_related
            && may_still_write(context, other)
            && !began_on_old(other)
            && key_of(context, other) == key_of(context, run)
    };
    if !began_on_old(run) && runs.iter().any(has_left_a_request) {
        return Some(format!(
            "`{}` gets the key `{name}` = {value} while a request of its previous holder can still arrive",
            run.saga
        ));
    }
    let may_be_delayed = context.record().may_delay_runs();
    let is_excused = may_be_delayed || context.record().excused_until.is_some();
    let is_held_by_family = runs.iter().any(|other| {
        let has_the_key = key_of(context, other) == Some((name, value.clone()));
        other.id != run.id && runs.root(other.id) == runs.root(run.id) && has_the_key && is_active(other)
    });
    if is_excused || is_active(run) || run.turn > 1 || is_held_by_family || !commit.creates_the_first_call() {
        return None;
    }
    let waits = |other: &&RunSnapshot| {
        other.calls.is_empty() && other.is_forward() && !other.row.cancel_requested && other.delayed_until.is_none()
    };
    rivals(context, runs, run)
        .filter(waits)
        .any(|other| other.row.created < run.row.created && !context.is_past_last_turn(other))
        .then(|| format!("`{}` gets the key `{name}` = {value} before an older run that waits for it", run.saga))
}
