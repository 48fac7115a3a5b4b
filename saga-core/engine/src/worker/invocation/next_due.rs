//! Finds out when the next invocation has something to do.

use crate::runtime::limit_waiters;
use crate::runtime::shared::Shared;
use saga_model::decide::State;
use saga_store::registers::families::{ALERT, INCIDENT};
use saga_store::{DueReport, Page, RunFilter, StoreError, breakers, limits, registers};
use std::time::Duration;

/// Returns the time until a run or a schedule of this worker is due, or until other work should be checked.
pub(super) async fn next_due_in(shared: &Shared, has_notifier: bool) -> Result<Option<Duration>, StoreError> {
    // No query returns the earliest due time. Reading one page keeps the cost independent of the number of open runs.
    let states = State::ALL.into_iter().filter(|state| !state.is_terminal()).collect();
    let page = Page::first(limits::LONGEST_BATCH);
    let open = shared.store.list(RunFilter { states, ..RunFilter::default() }, page).await?;
    let has_unread_runs = open.len() == page.limit as usize;

    let mut times = Vec::new();
    for row in open {
        if shared.registry.get(&row.definition).is_some() && !shared.paused.has(&row.definition) {
            times.extend(row.due);
        }
    }
    #[cfg(feature = "schedules")]
    if let Some(table) = shared.store.schedules() {
        let sagas = shared.registry.rows().into_iter().map(|row| row.saga).collect();
        let first = table.due_schedules(Some(sagas), saga_model::run::Timestamp::LATEST, 1).await?;
        times.extend(first.into_iter().map(|row| row.due.unwrap_or_else(|| shared.clock.now())));
    }
    // A recovery wakes its runs only some seconds after it has started.
    let is_recovering = shared.losses.open_recovery().is_some();
    let awaits_notices = has_notifier && may_have_notices(shared).await?;
    // Some work has no known due time, so the next invocation has to look for it.
    let needs_recheck = has_unread_runs || is_recovering || awaits_notices;
    if needs_recheck || has_queues(shared).await? {
        times.push(shared.clock.now().plus(DueReport::RECHECK));
    }
    let now = shared.store.now().await?;
    Ok(times.into_iter().min().map(|due| due.since(now)))
}

/// Returns whether runs wait at a limit or a breaker that this worker may serve. Their due times are only a last resort.
pub(super) async fn has_queues(shared: &Shared) -> Result<bool, StoreError> {
    let of_limits = shared.limits.names().flat_map(limit_waiters::prefixes_of_limit);
    let of_breakers = shared.breakers.keys().map(|name| breakers::queue_prefix(name));
    has_registers(shared, of_limits.chain(of_breakers).collect()).await
}

/// Returns whether a notice may become due: a retry, a reminder, the first one of an incident, or its end.
async fn may_have_notices(shared: &Shared) -> Result<bool, StoreError> {
    if !shared.store.reviews(true, Page::first(1)).await?.is_empty() {
        return Ok(true);
    }
    has_registers(shared, vec![INCIDENT.prefix.to_owned(), ALERT.prefix.to_owned()]).await
}

async fn has_registers(shared: &Shared, prefixes: Vec<String>) -> Result<bool, StoreError> {
    for prefix in prefixes {
        if registers::any_with_prefix(shared.incidents.registers(), &prefix).await? {
            return Ok(true);
        }
    }
    Ok(false)
}
