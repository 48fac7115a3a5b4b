//! Starts the runs of due schedules. Every worker that has registered the saga tries, and the store accepts one write.

use super::scheduler::{Context, Spawner, Ticker, warn_if_failed};
use crate::client::error::ClientError;
use crate::client::schedules::stored::{LoadedSchedule, replace};
use crate::runtime::shared::Shared;
use crate::storage::new_run::{RunNames, prepare_run};
use saga_model::identity::scheduled_run;
use saga_model::journal::RecoveryEvent;
use saga_model::run::{RunId, Timestamp};
use saga_model::schedule::ScheduledTime;
use saga_model::schedule::plan::{Declaration, Plan, key};
use saga_store::metrics;
use saga_store::{DefinitionRow, NewRun, ScheduleRow, ScheduleStore, ScheduleWrite, limits};
use std::time::Duration;
use uuid::Uuid;

/// The most schedules in one read, and the most runs in one commit.
const BATCH: u32 = 100;

/// The maximum time between two checks, as a multiple of `Settings::poll`.
const POLLS: u32 = 5;

/// The delay before retrying a schedule whose run cannot start.
const RETRY: Duration = Duration::from_secs(30);

pub(super) fn start(spawner: &mut Spawner<'_>) {
    spawner.spawn(run);
}

async fn run(Context { shared, .. }: Context, mut ticker: Ticker) {
    let mut pause = shared.settings.poll;
    let mut is_failing = false;
    let mut is_prepared = false;
    while shared.store.schedules().is_some() && ticker.tick().await {
        if !is_prepared {
            is_prepared = prepare(&shared).await.is_ok();
        }
        let longest = shared.paused_time.adjust(shared.settings.poll * POLLS, shared.clock.now());
        let result = start_due(&shared, longest).await;
        if let Err(error) = &result
            && !is_failing
        {
            warn!(%error, "could not start the runs of schedules; the worker keeps trying");
        }
        is_failing = result.is_err();
        let wanted = match result {
            Ok(Some(until_due)) => until_due,
            // After a start, the pause grows from zero, because the next occurrence in a backlog may be waiting for that
            // run to end.
            Ok(None) | Err(_) => (pause * 2).max(Duration::from_millis(10)),
        };
        pause = wanted.min(longest);
        ticker.reset_after(pause);
    }
}

/// Does the first pass of an invocation.
pub(super) async fn prepare_once(cx: &Context) {
    warn_if_failed("resume the schedules", prepare(&cx.shared).await);
}

/// Does what a new worker has to do once.
async fn prepare(shared: &Shared) -> Result<(), ClientError> {
    // The second job runs even if the first one fails.
    let resumed = resume_stuck(shared).await;
    let created = create_store_id(shared).await;
    resumed.and(created)
}

/// Creates the store's ID for schedules that were declared without it, so that backups have it before their next runs.
async fn create_store_id(shared: &Shared) -> Result<(), ClientError> {
    if shared.profile.creates_store_id
        && let Some(table) = shared.store.schedules()
        && !table.due_schedules(None, Timestamp::LATEST, 1).await?.is_empty()
    {
        shared.load_store_id().await?;
    }
    Ok(())
}

/// Retries stuck schedules immediately, because this new worker may have the version that the others lacked.
async fn resume_stuck(shared: &Shared) -> Result<(), ClientError> {
    let Some(table) = shared.store.schedules() else { return Ok(()) };
    let sagas = shared.registry.rows().into_iter().map(|row| row.saga).collect();
    let now = shared.store.now().await?;
    for row in table.due_schedules(Some(sagas), now.plus(RETRY), limits::LONGEST_BATCH).await? {
        if serde_json::from_str::<Plan>(&row.plan).is_ok_and(|plan| plan.problem.is_some()) {
            advance(shared, table, row, now).await?;
        }
    }
    Ok(())
}

/// Advances the due schedules. Returns the time until the next one is due, if that is within `ahead`.
pub(crate) async fn start_due(shared: &Shared, ahead: Duration) -> Result<Option<Duration>, ClientError> {
    let Some(table) = shared.store.schedules() else { return Ok(None) };
    let sagas = shared.registry.rows().into_iter().map(|row| row.saga).collect();
    let now = shared.store.now().await?;
    let mut next_due_in: Option<Duration> = None;
    let mut failure = None;
    for row in table.due_schedules(Some(sagas), now.plus(ahead), BATCH).await? {
        let mut remaining = row.due.map_or(Duration::MAX, |due| due.since(now));
        // A schedule that waits for its previous run is due as soon as that run has ended.
        if !remaining.is_zero()
            && let Some(run) = row.waits_for
            && !shared.store.ended(vec![run]).await?.is_empty()
        {
            remaining = Duration::ZERO;
        }
        if remaining.is_zero() {
            match advance(shared, table, row, now).await {
                Ok(Advanced::Here) => {}
                Ok(Advanced::LeftToOthers) => continue,
                // One failing schedule must not block the others.
                Err(error) => failure = Some(error),
            }
        }
        next_due_in = Some(next_due_in.map_or(remaining, |earliest| earliest.min(remaining)));
    }
    match failure {
        Some(error) => Err(error),
        None => Ok(next_due_in),
    }
}

/// Whether this worker handled a due schedule, or left it to another worker.
enum Advanced {
    Here,
    LeftToOthers,
}

/// Starts the runs of one due schedule, in the same compare-and-swap write that replaces its row `before`.
async fn advance(
    shared: &Shared,
    table: &dyn ScheduleStore,
    before: ScheduleRow,
    now: Timestamp,
) -> Result<Advanced, ClientError> {
    shared.losses.verify_after_pause().await?;
    let name = &before.name.clone();
    let postponed = |row: ScheduleRow| ScheduleRow { due: Some(now.plus(RETRY)), waits_for: None, ..row };
    let mut loaded = match LoadedSchedule::of(&*shared.store, &before, now).await {
        Err(unreadable @ ClientError::Schedule { .. }) => {
            table.write_schedule(replace(name, Some(before.clone()), Some(postponed(before)))).await?;
            return Err(unreadable);
        }
        loaded => loaded?,
    };
    let starts = take_runs(shared, shared.load_store_id().await?, name, &mut loaded, now);
    if let Some(why) = &loaded.plan.problem {
        // Defer to other workers only for a limited time. Otherwise two workers that both cannot start the run would
        // wait for each other.
        let is_recent = before.due.is_none_or(|due| now < due.plus(RETRY));
        if starts.is_empty() && is_recent && others_may_start(shared, &loaded.plan.declared).await? {
            return Ok(Advanced::LeftToOthers);
        }
        warn!(schedule = name, why, "the worker cannot start the run of a schedule");
    }
    if !starts.is_empty() {
        loaded.plan.awaits_rollout = false;
    }
    let row = loaded.row(name, now)?;
    let count = starts.len() as u64;
    let row = if loaded.plan.problem.is_some() { postponed(row) } else { row };
    if table.write_schedule(ScheduleWrite { starts, ..replace(name, Some(before), Some(row)) }).await? {
        loaded.report(name);
        metrics::counter!("saga_runs_started_total", "saga" => loaded.plan.declared.saga).increment(count);
        shared.due.notify_one();
    }
    Ok(Advanced::Here)
}

/// Returns whether another live worker has a version that the declaration allows. Its types may read the input.
async fn others_may_start(shared: &Shared, declared: &Declaration) -> Result<bool, ClientError> {
    let is_allowed = |row: &DefinitionRow| row.saga == declared.saga && row.version >= declared.version;
    Ok(!shared.other_workers(is_allowed).await?.is_empty())
}

/// Returns the runs to start now. An occurrence whose run cannot be prepared stays in the backlog.
fn take_runs(
    shared: &Shared,
    store_id: Option<Uuid>,
    name: &str,
    loaded: &mut LoadedSchedule,
    now: Timestamp,
) -> Vec<NewRun> {
    let mut starts = Vec::new();
    loaded.plan.problem = None;
    while starts.len() < BATCH as usize {
        // Take the occurrence from a copy, which replaces the plan only once the run is prepared.
        let mut plan = loaded.plan.clone();
        let Some((time, backfilled)) = plan.take(loaded.open.is_some()) else { break };
        let names = [name, &plan.declared.tenant, &plan.declared.saga];
        let run = match store_id {
            Some(store_id) => scheduled_run(store_id, names, time.instant(), backfilled),
            None => RunId::fresh(),
        };
        match new_run(shared, run, name, &plan.declared, time, backfilled.unwrap_or(time.instant()), now) {
            Ok(new) => {
                plan.last_run = Some((new.tenant.clone(), new.key.clone()));
                loaded.plan = plan;
                loaded.open = Some(new.run);
                starts.push(new);
            }
            Err(why) => {
                loaded.plan.problem = Some(why);
                break;
            }
        }
    }
    starts
}

fn new_run(
    shared: &Shared,
    run: RunId,
    name: &str,
    declared: &Declaration,
    time: ScheduledTime,
    requested: Timestamp,
    now: Timestamp,
) -> Result<NewRun, String> {
    let mut inputs = declared.inputs.clone();
    shared.encoding.decode(&mut inputs).map_err(|error| error.to_string())?;
    inputs = time.put_into(&inputs);
    shared.encoding.encode("the input", &mut inputs).map_err(|error| error.to_string())?;
    let saga = shared.registry.newest(&declared.saga, declared.version, &inputs)?;
    let names = RunNames { run, tenant: declared.tenant.clone(), key: key(name, time.instant()) };
    let events = shared.losses.recovery().map(|recovery| RecoveryEvent::for_scheduled_run(&recovery, requested, now));
    Ok(prepare_run(saga.definition, saga.row.clone(), names, &inputs, None, &shared.encoding, now)?
        .with_priority(saga.priority, &shared.encoding)?
        .with_labels(saga.labels, &shared.encoding)?
        .with_recovery(events.unwrap_or_default(), &shared.encoding)?
        .new)
}
