//! Resets the store to an earlier commit while the world keeps its effects, and plays the operator of the recovery.
//!
//! The recovery starts in one of three ways:
//!
//! - *At once*, before any worker runs again.
//! - *Late*: the workers continue without a recovery, but it starts before they send an effect or end a run.
//! - With an *unaware worker*: the recovery has started, but a worker continues for some seconds without having read
//!   it, and may double effects. It may know of a *new server*, and must then look up the steps that have a check.
//!
//! In the last two cases, the simulator stores the recovery only afterwards. Two fields of `Backups` track the time in
//! between. First, the restore sets `unnoticed` to the backup's time, which is the start of the *lost period*. While it
//! is set, each commit of a worker passes through `fate_of_commit`. Next, an unaware worker's first commit sets
//! `unread` to the current time, at which the recovery counts as started. A late recovery never sets it.
//!
//! Finally, when a commit's fate ends the worker or the runs are idle, `start_late` kills the workers, clears both
//! fields and stores the recovery. Its lost period lasts from `unnoticed` to `unread`, or until now if `unread` is not
//! set.

use crate::backups::{Loss, LostCall, MAX_RESTORES};
use crate::choice::Choice;
use crate::choice::event::{Event, Kind};
use crate::context::Context;
use crate::invariants::base::keys_of;
use crate::invariants::restores::{differences, doubles};
use crate::record::Record;
use crate::runs::Runs;
use saga_engine::{Client, ClientError};
use saga_model::contract::{Defaults, StepContract};
use saga_model::decide::is_protected_by_its_check;
use saga_model::definition::Definition;
use saga_model::journal::{Decision, Phase, Run};
use saga_model::recovery::{Concern, PROPAGATION, Recovery};
use saga_model::run::{CallNumber, Timestamp};
use saga_store::backend::Operation;
use saga_store::known_server::{KnownServer, ServerChange};
use saga_store::registers::families::KNOWN_SERVER;
use saga_store::{NewEntry, Write, recovery};
use std::time::Duration;

/// Virtual time does not advance by itself between commits. The clock skips this much so that the backup, the commits
/// after the restore and the start of the recovery have distinct timestamps.
const TICK: Duration = Duration::from_millis(1);

/// Whether the recovery may start late or with an unaware worker.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Postponement {
    Allowed,
    Forbidden,
}

/// What the operator states when starting a recovery.
struct Statements {
    /// No signal or cancel is missing, so the recovery is finished at once.
    is_finished: bool,
    /// No other call can have taken one of the explored saga's `once` claims in the lost period, its signals are
    /// repeated unchanged, and this is the first restore.
    trusts_claims: bool,
}

/// Returns a restore of each backup, unless the execution has had all its restores.
pub(crate) fn options(context: &Context) -> Vec<Choice> {
    let Some(backups) = context.backups() else { return Vec::new() };
    // An unaware worker has doubled an effect, and the run's review says so. A second restore would erase that review and
    // the only record of the request. No engine can notice that, so the book lists it as a limit.
    let has_doubled_effect = backups.loss.as_ref().is_some_and(|loss| !loss.doubled.is_empty());
    if backups.restores >= MAX_RESTORES || has_doubled_effect {
        return Vec::new();
    }
    (0..backups.taken.len()).map(|backup| Choice::Event(Kind::Restore.of(backup))).collect()
}

/// Kills the workers, restores the backup, and starts a recovery.
pub(super) async fn perform(context: &Context, event: Event) -> Result<(), ClientError> {
    let runs = context.runs().await;
    let mut loss = context.loss().unwrap_or_default();
    note_lost_calls(context, &runs, &mut loss);
    remove_transactional_effects(context, &runs);
    let Some(since) = reset_store(context, usize::from(event.run), &mut loss) else { return Ok(()) };
    kill_workers(context);
    context.forget_journals();
    reset_record(context);
    add_transactional_effects(context, &context.runs().await);
    let may_be_late = context.restores() == 1 && !context.is_scheduled;
    let postponement = if may_be_late { Postponement::Allowed } else { Postponement::Forbidden };
    start_recovery(context, loss, since, postponement).await
}

/// Adds the steps of all runs to `loss`, because the restore may erase any of them.
fn note_lost_calls(context: &Context, runs: &Runs, loss: &mut Loss) {
    for run in runs.iter() {
        for (call, step) in run.steps().filter(|(_, step)| step.child.is_none()) {
            for phase in [Phase::Forward, Phase::Undo] {
                if step.attempts(phase).started > 0 {
                    loss.requests.insert(run.key(call, phase));
                }
            }
            let key = context.world_key(run, call);
            loss.calls.push(LostCall { key, step: step.step.clone(), runs: runs.origins(run.id).collect() });
        }
    }
}

/// Resets the store to the backup with this index, and returns the time of that backup.
fn reset_store(context: &Context, index: usize, loss: &mut Loss) -> Option<Timestamp> {
    let mut backups = context.backups()?;
    backups.restores += 1;
    backups.taken.truncate(index + 1);
    let backup = &backups.taken[index];
    backups.live.reset_to(&backup.store);
    loss.has_messages |= backup.messages < backups.messages;
    Some(backup.at)
}

fn kill_workers(context: &Context) {
    for (number, _) in (1..).zip(context.workers()) {
        context.chooser.retire(number);
    }
}

/// Clears the record, except for what a restore does not change: the services, the clock and the workers' settings.
fn reset_record(context: &Context) {
    let mut record = context.record();
    let Record { faults, attempt_starts, has_direct_claims, jumped_to, .. } = std::mem::take(&mut *record);
    *record = Record { faults, attempt_starts, has_direct_claims, jumped_to, ..Record::default() };
}

/// The effects of transactional steps are in the database, so a restore erases them too. That includes the steps on the
/// application's own connection, whose tables are backed up together with the store.
fn remove_transactional_effects(context: &Context, runs: &Runs) {
    for run in runs.iter() {
        for (call, step) in run.steps() {
            if step.transactional && step.child.is_none() {
                context.world.lose(&context.world_key(run, call));
            } else if has_barrier_row(context, run, call) {
                context.world.erase(&context.world_key(run, call));
            }
        }
    }
}

/// Recreates the effects of the transactional steps that the backup has.
fn add_transactional_effects(context: &Context, restored: &Runs) {
    for run in restored.iter() {
        for (call, step) in run.steps() {
            let is_in_the_database = step.transactional || has_barrier_row(context, run, call);
            if is_in_the_database && step.output().is_some() && step.undone.is_none() {
                context.world.add(&context.world_key(run, call));
            }
        }
    }
}

fn has_barrier_row(context: &Context, run: &Run, call: CallNumber) -> bool {
    context.contract(run, call).is_some_and(StepContract::uses_own_connection)
}

/// Chooses how the operator starts the recovery, and stores it. If it starts late or with an unaware worker,
/// [`start_late`] stores it instead, by calling this function again with [`Postponement::Forbidden`]. `since` is the
/// time of the restored backup.
async fn start_recovery(
    context: &Context,
    mut loss: Loss,
    since: Timestamp,
    postponement: Postponement,
) -> Result<(), ClientError> {
    let options = recovery_options(context, &loss, postponement);
    let choice = context.choose(None, "the store is restored".to_owned(), options).await;
    let is_chosen = |kind: Kind| choice == Some(Choice::Event(kind.event()));
    let has_unaware_worker = is_chosen(Kind::UnawareWorker) || is_chosen(Kind::NewServer);
    let is_postponed = is_chosen(Kind::LateRecovery) || has_unaware_worker;
    let statements =
        Statements { is_finished: is_chosen(Kind::FinishRecovery), trusts_claims: is_chosen(Kind::TrustClaims) };
    loss.is_finished = statements.is_finished;
    loss.has_unaware_worker |= has_unaware_worker;
    // The start of a recovery covers a change of server, so only the unaware worker sees one.
    if loss.has_new_server != is_chosen(Kind::NewServer) {
        loss.has_new_server = is_chosen(Kind::NewServer);
        store_server(context, loss.has_new_server).await?;
    }

    let mut until = context.now();
    if let Some(mut backups) = context.backups() {
        // If an unaware worker has run, the recovery counts as started before that worker's first commit.
        until = backups.unread.take().unwrap_or(until);
        backups.loss = Some(loss);
        if is_postponed {
            // Store no recovery yet, so that the next workers run without one.
            backups.unnoticed = Some(since);
            context.clock.skip(TICK);
            return Ok(());
        }
    }
    store_recovery(context, since, until, statements).await
}

/// Records the store's server, as a worker does that starts, or an operator who starts a recovery.
async fn store_server(context: &Context, has_changed: bool) -> Result<(), ClientError> {
    let Some(registers) = context.store.registers() else { return Ok(()) };
    let change = if has_changed { Some(ServerChange { from: "primary".to_owned(), at: context.now() }) } else { None };
    let register = KNOWN_SERVER.single::<KnownServer>(registers);
    register.swap(register.read_text().await?, Some(&KnownServer { identity: "standby".to_owned(), change })).await?;
    Ok(())
}

/// Stores a recovery whose lost period lasts from `since` to `until`.
async fn store_recovery(
    context: &Context,
    since: Timestamp,
    until: Timestamp,
    statements: Statements,
) -> Result<(), ClientError> {
    let Some(registers) = context.store.registers() else { return Ok(()) };
    let previous = recovery::read(registers).await?;
    let mut started = Recovery::new(previous.as_ref(), since, until, "operator", "simulated");
    started.finished = if statements.is_finished { Some(context.now()) } else { None };
    if let Some(explored) = context.runs().await.first()
        && statements.trusts_claims
    {
        started.trusted_sagas.insert(explored.saga.clone());
    }
    recovery::update(registers, |_| started.clone()).await?;
    #[cfg(feature = "schedules")]
    backfill(context, started.lost).await?;
    Ok(())
}

/// Returns the ways to start a recovery. The operator makes only truthful statements.
fn recovery_options(context: &Context, loss: &Loss, postponement: Postponement) -> Vec<Choice> {
    let mut options = vec![Choice::Go];
    // An operator who finishes the recovery states that no signal or cancel is missing.
    if !loss.has_messages {
        options.push(Choice::Event(Kind::FinishRecovery.event()));
    }
    // In a single, sequential run, no other call can have taken a `once` claim in the lost period.
    let are_claims_safe = !context.sagas.has_once() || is_single_sequential_run(context);
    let has_children = context.definitions.len() > 1;
    let has_something_to_trust = context.sagas.has_once() || has_children || !context.messages.is_empty();
    let is_truthful = are_claims_safe && has_one_value_per_signal(context) && context.restores() == 1;
    if has_something_to_trust && is_truthful {
        options.push(Choice::Event(Kind::TrustClaims.event()));
    }
    if postponement == Postponement::Allowed {
        options.push(Choice::Event(Kind::LateRecovery.event()));
        options.push(Choice::Event(Kind::UnawareWorker.event()));
        let steps = context.definitions.values().flat_map(|saga| saga.steps());
        if context.defaults >= Defaults::V1 && steps.into_iter().any(is_protected_by_its_check) {
            options.push(Choice::Event(Kind::NewServer.event()));
        }
    }
    options
}

/// Returns whether a signal that arrives after the restore must equal a lost one of its name.
fn has_one_value_per_signal(context: &Context) -> bool {
    let messages = &context.messages;
    messages.iter().all(|one| messages.iter().all(|other| one.name != other.name || one.payload == other.payload))
}

fn is_single_sequential_run(context: &Context) -> bool {
    let starts_no_run = context.definitions.values().all(|saga| !saga.is_endless() && saga.children().next().is_none());
    starts_no_run && !context.has_branches && !context.is_scheduled
}

/// Records that an unaware worker repeats or looks up a step or an undo that was already sent before the restore.
pub(crate) async fn note_attempt(context: &Context, phase: Phase, key: &str) {
    // The attempt may be an undo that removes one of two effects, so count them first.
    note_doubles(context).await;
    if let Some(mut backups) = context.backups()
        && let Some(loss) = backups.loss_of_unaware_worker()
        && loss.requests.contains(key)
    {
        let keys = if phase == Phase::Check { &mut loss.looked_up } else { &mut loss.repeated };
        keys.insert(key.to_owned());
    }
}

/// Records the effects and undos that exist twice, if an unaware worker is running. Its requests in flight count too.
async fn note_doubles(context: &Context) {
    let is_unaware_worker_running =
        context.backups().is_some_and(|mut backups| backups.loss_of_unaware_worker().is_some());
    if !is_unaware_worker_running {
        return;
    }
    let runs = context.runs().await;
    let Some(mut backups) = context.backups() else { return };
    let Some(loss) = backups.loss_of_unaware_worker() else { return };
    let world = &context.world;
    let inexcusable = keys_to_look_up(context, &runs, loss);
    for key in runs.iter().flat_map(|run| keys_of(world, run)) {
        let count = world.count(&key) + u32::from(world.is_in_flight(&key));
        if count > 1 && !inexcusable.contains(&key) {
            loss.doubled.insert(key, count);
        }
    }
}

/// Returns the keys of the steps that a worker which knows of a new server must look up first, and has not.
fn keys_to_look_up(context: &Context, runs: &Runs, loss: &Loss) -> Vec<String> {
    let mut keys = Vec::new();
    if !loss.has_new_server {
        return keys;
    }
    for run in runs.iter() {
        for (call, _) in run.steps() {
            let is_looked_up = loss.looked_up.contains(&run.key(call, Phase::Forward));
            if context.contract(run, call).is_some_and(is_protected_by_its_check) && !is_looked_up {
                keys.push(context.world_key(run, call));
            }
        }
    }
    keys
}

/// Stores a postponed recovery, and kills the workers that ran without it. The driver replaces them with workers that
/// read it. Returns `false` if no recovery was postponed.
pub(crate) async fn start_late(context: &Context) -> bool {
    note_doubles(context).await;
    let Some(since) = context.backups().and_then(|mut backups| backups.unnoticed.take()) else { return false };
    kill_workers(context);
    context.allow_delays_of_lost_worker();
    context.clock.skip(TICK);
    if let Err(error) = recover_advanced_runs(context, since).await {
        context.chooser.report_violation(error.to_string());
    }
    true
}

/// Starts the recovery after workers have advanced runs without it. Records which runs it lists, and wakes changed
/// runs.
async fn recover_advanced_runs(context: &Context, since: Timestamp) -> Result<(), ClientError> {
    start_recovery(context, context.loss().unwrap_or_default(), since, Postponement::Forbidden).await?;
    let unguarded = context.person().unguarded_runs().await?;
    if let Some(mut backups) = context.backups()
        && let Some(loss) = &mut backups.loss
    {
        loss.unguarded = unguarded.iter().map(|listed| listed.run).collect();
    }
    // A real worker wakes these runs in a background task, which simulated workers lack.
    let Some(recovery) = recovery::of(&*context.store).await? else { return Ok(()) };
    Client::new(context.store.clone()).wake_changed_runs(recovery.lost).await
}

/// The fate of a commit by a worker that knows of no recovery.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum CommitFate {
    /// The commit is written, and the worker continues.
    Continues,
    /// The worker dies right after the commit.
    IsLast,
    /// The worker dies, and the commit is not written.
    IsTooLate,
}

/// Decides the fate of a commit after a restore, while no recovery is stored.
pub(crate) async fn fate_of_commit(context: &Context, writes: &[Operation]) -> CommitFate {
    match context.loss() {
        Some(loss) if loss.has_unaware_worker => choose_for_unaware_worker(context).await,
        _ => classify_before_late_recovery(context, writes).await,
    }
}

/// The recovery starts just before an unaware worker's first commit, and the worker continues for some seconds. A
/// simulated worker reads the recovery only at its start, so [`start_late`] can store it afterwards.
async fn choose_for_unaware_worker(context: &Context) -> CommitFate {
    let now = context.now();
    let until = context.backups().map_or(now, |mut backups| *backups.unread.get_or_insert(now));
    // The first commit has just set `unread`. Move the clock on, so that the commit comes after the recovery's start.
    if now == until {
        context.clock.skip(TICK);
    } else if now > until.plus(PROPAGATION) {
        // A real worker would have read the recovery by now.
        return CommitFate::IsTooLate;
    }
    let options = vec![Choice::Go, Choice::Event(Kind::ReadRecovery.event())];
    match context.choose(None, "a worker commits without having read the recovery".to_owned(), options).await {
        Some(Choice::Go) => CommitFate::Continues,
        _ => CommitFate::IsLast,
    }
}

/// Picks the last moment for a late recovery: before a run sends an effect or ends. No harm is done by then, so the
/// invariants can require the recovery to prevent all of it. The strictest fate among the entries applies.
async fn classify_before_late_recovery(context: &Context, writes: &[Operation]) -> CommitFate {
    let [write] = writes else { return CommitFate::IsTooLate };
    let Some(Write::Append(append)) = write.as_write() else { return CommitFate::IsTooLate };
    let Some(definition) = context.definition(append.run).await else { return CommitFate::IsTooLate };
    append.entries.iter().map(|entry| classify_entry(definition, entry)).max().unwrap_or(CommitFate::Continues)
}

fn classify_entry(definition: &Definition, entry: &NewEntry) -> CommitFate {
    let name = entry.step.as_deref().unwrap_or_default();
    match (entry.kind, definition.step(name)) {
        // The commit itself would end the run, or have an effect.
        ("ended" | "held" | "began_again", _) => CommitFate::IsTooLate,
        (_, Some(step)) if step.is_transactional() => CommitFate::IsTooLate,
        // The run is suspended, and the recovery starts while it waits.
        ("wait_started" | "wait_started_until", _) => CommitFate::IsLast,
        // No request with an effect follows from these.
        ("wait_elapsed" | "signal_received" | "value_drawn" | "detached", _) => CommitFate::Continues,
        (_, Some(step)) if step.is_read_only() || definition.child(name).is_some() => CommitFate::Continues,
        // A request may follow, such as that of a step whose intent this is. The worker dies before it sends it.
        _ => CommitFate::IsLast,
    }
}

/// Follows the recovery's advice about a schedule that may skip lost times.
#[cfg(feature = "schedules")]
async fn backfill(context: &Context, lost: saga_model::recovery::LostPeriod) -> Result<(), ClientError> {
    use saga_model::schedule::{ScheduleAction, plan::Plan};
    let Some(table) = context.store.schedules() else { return Ok(()) };
    for row in table.schedules_from("", 1).await? {
        if let Ok(plan) = serde_json::from_str::<Plan>(&row.plan)
            && let Some((from, to)) = plan.skippable_times(lost)
        {
            context.person().change_schedule(&row.name, ScheduleAction::Backfill { from, to }, "simulated").await?;
        }
    }
    Ok(())
}

/// Follows the advice of a recovery's review, if the services have exactly the effects that the journals show. Returns
/// whether there was such a review.
pub(crate) async fn dismiss_a_review(context: &Context) -> Result<bool, ClientError> {
    let Some(loss) = context.loss() else { return Ok(false) };
    let runs = context.runs().await;
    let has_doubles = !doubles(context, &runs).is_empty();
    if context.world.has_requests_in_flight() || has_doubles || !differences(context, &runs, &loss).is_empty() {
        return Ok(false);
    }
    for run in runs.iter() {
        let Some(review) = run.open_review() else { continue };
        let decision = match (Concern::of(&review.last), review.call) {
            (Some(Concern::Step), Some(call)) if !context.has_effect(run, call) => Decision::MarkNotApplied,
            (Some(_), None) | (Some(Concern::UndoKey), _) => Decision::Retry,
            _ => continue,
        };
        let reviews = context.open_reviews().await;
        if let Some(row) = reviews.iter().find(|row| (row.run, row.review) == (run.id, review.number)) {
            let answer = context.person().decide(run.id, review.number, decision, "simulated", None).await?;
            if !answer.is_accepted() {
                context.chooser.report_violation(format!("the advice of a review cannot be followed: {answer:?}"));
            }
            super::reviews::approve(context, row, answer).await?;
            return Ok(true);
        }
    }
    Ok(false)
}
