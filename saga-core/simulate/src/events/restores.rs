//! Resets the store to an earlier commit while the world keeps its effects, and plays the operator of the recovery.

use crate::backups::{Loss, LostCall, MAX_RESTORES};
use crate::choice::Choice;
use crate::choice::event::{Event, Kind};
use crate::context::Context;
use crate::invariants::base::keys_of;
use crate::invariants::restores::{differences, doubles};
use crate::record::Record;
use saga_engine::{Client, ClientError};
use saga_model::journal::{Decision, Phase};
use saga_model::recovery::{Concern, PROPAGATION, Recovery};
use saga_model::run::Timestamp;
use saga_store::backend::Operation;
use saga_store::{NewEntry, Write, recovery};
use std::time::Duration;

/// Separates the commits before a late recovery from the backup and from the recovery, although virtual time stands still.
const TICK: Duration = Duration::from_millis(1);

/// Returns a restore of each backup, unless the execution has had all its restores.
pub(crate) fn options(context: &Context) -> Vec<Choice> {
    let count =
        context.backups().filter(|backups| backups.restores < MAX_RESTORES).map_or(0, |backups| backups.taken.len());
    (0..count).map(|backup| Choice::Event(Kind::Restore.of(backup))).collect()
}

/// Kills the workers, restores the backup, and starts a recovery.
pub(super) async fn perform(context: &Context, event: Event) -> Result<(), ClientError> {
    let (runs, mut loss) = (context.runs().await, context.loss().unwrap_or_default());
    for run in runs.iter() {
        for (call, step) in run.steps().filter(|(_, step)| step.child.is_none()) {
            // The effects of transactional steps are in the database.
            if step.transactional {
                context.world.lose(&context.world_key(run, call));
            }
            let sent = [Phase::Forward, Phase::Undo].into_iter().filter(|phase| step.attempts(*phase).started > 0);
            loss.requests.extend(sent.map(|phase| run.key(call, phase)));
            let (key, runs) = (context.world_key(run, call), runs.origins(run.id).collect());
            loss.calls.push(LostCall { key, step: step.step.clone(), runs });
        }
    }
    let since = {
        let Some(mut backups) = context.backups() else { return Ok(()) };
        backups.restores += 1;
        backups.taken.truncate(usize::from(event.run) + 1);
        let backup = &backups.taken[usize::from(event.run)];
        backups.live.reset_to(&backup.store);
        loss.has_messages |= backup.messages < backups.messages;
        backup.at
    };
    kill_workers(context);
    context.forget_journals();
    {
        let mut record = context.record();
        let (faults, attempt_starts) = (std::mem::take(&mut record.faults), std::mem::take(&mut record.attempt_starts));
        *record = Record {
            faults,
            attempt_starts,
            has_direct_claims: record.has_direct_claims,
            jumped_to: record.jumped_to,
            ..Record::default()
        };
    }
    for run in context.runs().await.iter() {
        let committed =
            run.steps().filter(|(_, step)| step.transactional && step.output().is_some() && step.undone.is_none());
        committed.for_each(|(call, _)| context.world.add(&context.world_key(run, call)));
    }
    start_recovery(context, loss, since, context.restores() == 1 && !context.is_scheduled).await
}

fn kill_workers(context: &Context) {
    (1..).zip(context.workers()).for_each(|(worker, _)| context.chooser.retire(worker));
}

async fn start_recovery(
    context: &Context,
    mut loss: Loss,
    since: Timestamp,
    may_be_late: bool,
) -> Result<(), ClientError> {
    // The operator makes only truthful statements. The calls of a single, sequential run cannot swap their claims.
    let [finish, trust, late, unaware] =
        [Kind::FinishRecovery, Kind::TrustClaims, Kind::LateRecovery, Kind::UnawareWorker]
            .map(|kind| Choice::Event(kind.event()));
    let is_alone = context.definitions.values().all(|saga| !saga.is_endless() && saga.children().next().is_none());
    let may_trust = context.sagas.has_once() && is_alone && !context.has_branches && !context.is_scheduled;
    let options = [
        (Choice::Go, true),
        (finish, !loss.has_messages),
        (trust, may_trust),
        (late, may_be_late),
        (unaware, may_be_late),
    ];
    let options = options.into_iter().filter_map(|(choice, is_possible)| is_possible.then_some(choice));
    let statement = context.choose(None, "the store is restored".to_owned(), options.collect()).await;
    loss.is_finished = statement == Some(finish);
    loss.has_unaware_worker |= statement == Some(unaware);
    let until = context.backups().and_then(|mut backups| backups.unread.take()).unwrap_or_else(|| context.now());
    if let Some(mut backups) = context.backups() {
        backups.loss = Some(loss);
        if statement == Some(late) || statement == Some(unaware) {
            backups.unnoticed = Some(since);
            context.clock.skip(TICK);
            return Ok(());
        }
    }
    let Some(registers) = context.store.registers() else { return Ok(()) };
    let mut started = Recovery::new(recovery::read(registers).await?.as_ref(), since, until, "operator", "simulated");
    started.finished = (statement == Some(finish)).then(|| context.now());
    started
        .trusted_sagas
        .extend(context.runs().await.first().filter(|_| statement == Some(trust)).map(|run| run.saga.clone()));
    recovery::update(registers, |_| started.clone()).await?;
    #[cfg(feature = "schedules")]
    backfill(context, started.lost).await?;
    Ok(())
}

/// Records the start of an attempt, if its worker is unaware.
pub(crate) async fn note_attempt(context: &Context, phase: Phase, key: &str) {
    // The attempt may be an undo that removes one of two effects.
    note_doubles(context).await;
    if let Some(loss) = context.backups().as_mut().and_then(|backups| backups.loss_of_unaware_worker())
        && phase != Phase::Check
        && loss.requests.contains(key)
    {
        loss.repeated.insert(key.to_owned());
    }
}

/// Records the effects and undos that exist twice, if an unaware worker is running. Its requests in flight count too.
async fn note_doubles(context: &Context) {
    if context.backups().is_none_or(|mut backups| backups.loss_of_unaware_worker().is_none()) {
        return;
    }
    let (world, runs) = (&context.world, context.runs().await);
    let mut backups = context.backups();
    let Some(loss) = backups.as_mut().and_then(|backups| backups.loss_of_unaware_worker()) else { return };
    for key in runs.iter().flat_map(|run| keys_of(world, run)) {
        let count = world.count(&key) + u32::from(world.is_in_flight(&key));
        if count > 1 {
            loss.doubled.insert(key, count);
        }
    }
}

/// Replaces the workers that know of no recovery with ones that do. Returns whether there were any.
pub(crate) async fn start_late(context: &Context) -> bool {
    note_doubles(context).await;
    let Some(since) = context.backups().and_then(|mut backups| backups.unnoticed.take()) else { return false };
    kill_workers(context);
    context.excuse_lost_worker();
    context.clock.skip(TICK);
    let start = async {
        start_recovery(context, context.loss().unwrap_or_default(), since, false).await?;
        let unguarded = context.person().unguarded_runs().await?;
        if let Some(loss) = context.backups().as_mut().and_then(|backups| backups.loss.as_mut()) {
            loss.unguarded = unguarded.iter().map(|listed| listed.run).collect();
        }
        // Simulated workers lack the task that does this.
        let Some(recovery) = recovery::of(&*context.store).await? else { return Ok(()) };
        Client::new(context.store.clone()).wake_changed_runs(recovery.lost).await
    };
    if let Err(error) = start.await {
        context.chooser.report_violation(error.to_string());
    }
    true
}

/// The fate of a commit by a worker that knows of no recovery.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Unnoticed {
    /// The commit is written, and the worker continues.
    Continues,
    /// The worker dies right after the commit.
    IsLast,
    /// The worker dies, and the commit is not written.
    IsTooLate,
}

pub(crate) async fn classify(context: &Context, writes: &[Operation]) -> Unnoticed {
    match context.loss() {
        Some(loss) if loss.has_unaware_worker => choose_for_unaware_worker(context).await,
        _ => classify_before_late_recovery(context, writes).await,
    }
}

/// The recovery starts just before an unaware worker's first commit, and the worker continues for some seconds. A
/// simulated worker reads the recovery only at its start, so [`start_late`] can store it afterwards.
async fn choose_for_unaware_worker(context: &Context) -> Unnoticed {
    let now = context.now();
    let until = context.backups().map_or(now, |mut backups| *backups.unread.get_or_insert(now));
    if now == until {
        context.clock.skip(TICK);
    } else if now > until.plus(PROPAGATION) {
        return Unnoticed::IsTooLate;
    }
    let options = vec![Choice::Go, Choice::Event(Kind::ReadRecovery.event())];
    match context.choose(None, "a worker commits without having read the recovery".to_owned(), options).await {
        Some(Choice::Go) => Unnoticed::Continues,
        _ => Unnoticed::IsLast,
    }
}

/// A late recovery starts before a run sends an effect or ends, so it has to prevent all harm.
async fn classify_before_late_recovery(context: &Context, writes: &[Operation]) -> Unnoticed {
    let [write] = writes else { return Unnoticed::IsTooLate };
    let Some(Write::Append(append)) = write.as_write() else { return Unnoticed::IsTooLate };
    let Some(definition) = context.definition(append.run).await else { return Unnoticed::IsTooLate };
    let classify = |entry: &NewEntry| {
        let name = entry.step.as_deref().unwrap_or_default();
        match (entry.kind, definition.step(name)) {
            ("ended" | "held" | "began_again", _) => Unnoticed::IsTooLate,
            (_, Some(step)) if step.is_transactional() => Unnoticed::IsTooLate,
            ("wait_started" | "wait_started_until", _) => Unnoticed::IsLast,
            ("wait_elapsed" | "signal_received" | "value_drawn" | "detached", _) => Unnoticed::Continues,
            (_, Some(step)) if step.is_read_only() || definition.child(name).is_some() => Unnoticed::Continues,
            _ => Unnoticed::IsLast,
        }
    };
    append.entries.iter().map(classify).max().unwrap_or(Unnoticed::Continues)
}

/// Follows the recovery's advice about a schedule that may skip lost times.
#[cfg(feature = "schedules")]
async fn backfill(context: &Context, lost: saga_model::recovery::LostPeriod) -> Result<(), ClientError> {
    use saga_model::schedule::{ScheduleAction, plan::Plan};
    let Some(table) = context.store.schedules() else { return Ok(()) };
    for row in table.schedules_from("", 1).await? {
        if let Some((from, to)) =
            serde_json::from_str::<Plan>(&row.plan).ok().and_then(|plan| plan.skippable_times(lost))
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
