//! Notifies the owner of a review, at least once, through the user's notifier.
//!
//! A notifier never blocks a run: it has its own tasks and a timeout. Pending notifications are kept in the store, so
//! any worker can retry them after a failure, a panic or a crash.
//!
//! A *notice* is one such notification. It may raise an *alert* in a pager, which a *resolution* closes (`alerts.rs`).
//! If the worker *groups* notices, reviews with the same cause share one *incident* (`incidents`).

use super::alerts::{self, Alert, Resolution};
use super::incidents::{self, Grouping};
use super::notifier::{AnyNotifier, CONCURRENCY, count_notification, failure_of, poll_interval};
use super::owners;
use crate::client::Client;
use crate::runtime::shared::Shared;
use saga_model::contract::Defaults;
use saga_model::definition::Values;
use saga_model::journal::Reason;
use saga_store::{Notice, Store, StoreError};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

/// The notifier of an engine.
pub(crate) struct Notifications {
    pub(crate) notifier: Arc<dyn AnyNotifier>,
    pub(crate) grouping: Grouping,
    /// Whether it gets one notice per cause even under [`Defaults::V0`].
    pub(crate) always_groups: bool,
}

/// How a worker handles the notices of reviews.
#[derive(Clone, Copy)]
struct Handling {
    /// Whether reviews with the same cause share one incident.
    groups: bool,
    /// Whether alerts are recorded, and resolved when their reviews end.
    resolves: bool,
}

impl Notifications {
    fn handling(&self, shared: &Shared) -> Handling {
        Handling {
            groups: self.always_groups || shared.registry.retries.version() >= Defaults::V1,
            resolves: self.notifier.resolves() && shared.store.registers().is_some(),
        }
    }
}

/// Sends the notices and resolutions that are due, and waits for them.
pub(super) async fn notify_due(
    shared: &Arc<Shared>,
    client: &Client,
    notifications: &Notifications,
) -> Result<(), StoreError> {
    let handling = notifications.handling(shared);
    let notifier = &notifications.notifier;
    let timeout = shared.settings.notify_within;
    loop {
        let notices = shared.store.notices(timeout, u32::try_from(CONCURRENCY).unwrap_or(1)).await?;
        let is_last = notices.len() < CONCURRENCY;
        let mut tasks = JoinSet::new();
        for notice in notices {
            tasks.spawn(handle_notice(shared.clone(), client.clone(), notifier.clone(), notice, handling));
        }
        while tasks.join_next().await.is_some() {}
        // During a flood of reviews, their incident must not wait until the last one has been added.
        if handling.groups {
            incidents::advance_all(shared, &notifications.grouping).await?;
        }
        if is_last {
            break;
        }
    }
    if !handling.resolves {
        return Ok(());
    }
    let mut cursor = None;
    loop {
        let (due, _) = alerts::due(&*shared.store, &mut cursor).await?;
        resolve_all(shared, notifier, due).await;
        if cursor.is_none() {
            return Ok(());
        }
    }
}

/// Notifies owners and resolves their alerts until a stop is requested.
pub(crate) async fn notify_loop(shared: Arc<Shared>, client: Client, notifications: Notifications) {
    let handling = notifications.handling(&shared);
    let Notifications { notifier, grouping, .. } = notifications;
    if notifier.resolves() && !handling.resolves {
        warn!("the store has no registers, so the notifier's alerts are not resolved");
    }
    tokio::select! {
        biased;
        () = send_loop(shared.clone(), client, notifier.clone(), handling) => {}
        () = incidents::incidents_loop(&shared, &grouping), if handling.groups => {}
        () = resolve_loop(shared.clone(), notifier), if handling.resolves => {}
    }
}

async fn resolve_loop(shared: Arc<Shared>, notifier: Arc<dyn AnyNotifier>) {
    let mut cursor = None;
    loop {
        let (due, has_more) = alerts::due(&*shared.store, &mut cursor).await.unwrap_or_else(|error| {
            warn!(%error, "could not read which alerts to resolve");
            (Vec::new(), true)
        });
        resolve_all(&shared, &notifier, due).await;
        if has_more {
            // The store does not know when an alert is due, so keep polling even if the worker is idle.
            tokio::time::sleep(poll_interval(&shared)).await;
        } else {
            shared.paused_time.sleep(poll_interval(&shared)).await;
        }
    }
}

async fn resolve_all(shared: &Arc<Shared>, notifier: &Arc<dyn AnyNotifier>, alerts: Vec<Alert>) {
    let mut tasks = JoinSet::new();
    for alert in alerts {
        if tasks.len() == CONCURRENCY {
            tasks.join_next().await;
        }
        tasks.spawn(resolve(shared.clone(), notifier.clone(), alert));
    }
    while tasks.join_next().await.is_some() {}
}

async fn resolve(shared: Arc<Shared>, notifier: Arc<dyn AnyNotifier>, alert: Alert) {
    let timeout = shared.settings.notify_within;
    let send = |resolution: Resolution| async move {
        let Some(error) = failure_of(notifier.resolve(&resolution), timeout).await else { return true };
        let Resolution { run, review, owner, attempt, .. } = resolution;
        warn!(%run, review, owner, attempt, error, "could not resolve an alert; the engine tries again");
        false
    };
    if let Err(error) = alert.resolve(&*shared.store, timeout, send).await {
        warn!(%error, "could not store the state of an alert; the engine resolves it again");
    }
}

/// Returns whether the alert of this notice was recorded.
async fn record_alert(shared: &Shared, notice: &Notice, hold: Duration) -> bool {
    let recorded = alerts::record(&*shared.store, notice, hold).await;
    recorded.inspect_err(|error| warn!(run = %notice.run, %error, "could not record an alert")).is_ok()
}

async fn send_loop(shared: Arc<Shared>, client: Client, notifier: Arc<dyn AnyNotifier>, handling: Handling) {
    let timeout = shared.settings.notify_within;
    let semaphore = Arc::new(Semaphore::new(CONCURRENCY));
    loop {
        // Wait for one free permit, take all other free ones, and then fetch at most one notice per permit.
        let first = tokio::select! {
            biased;
            permit = semaphore.clone().acquire_owned() => permit,
            () = shared.stop_requested() => return,
        };
        let Ok(first) = first else { return };
        let mut permits = vec![first];
        while let Ok(permit) = semaphore.clone().try_acquire_owned() {
            permits.push(permit);
        }
        let limit = permits.len();
        let notices = shared.store.notices(timeout, u32::try_from(limit).unwrap_or(1)).await.unwrap_or_else(|error| {
            warn!(%error, "could not read which owners to notify");
            Vec::new()
        });
        let may_have_more = notices.len() == limit;
        for notice in notices {
            let shared = shared.clone();
            let client = client.clone();
            let notifier = notifier.clone();
            let permit = permits.pop();
            tokio::spawn(async move {
                handle_notice(shared, client, notifier, notice, handling).await;
                drop(permit);
            });
        }
        drop(permits);
        if !may_have_more {
            tokio::select! {
                biased;
                () = shared.paused_time.sleep(poll_interval(&shared)) => {}
                () = shared.review_opened.notified() => {}
                () = shared.stop_requested() => return,
            }
        }
    }
}

/// Sends a notice, unless its review moves to another owner or joins an incident.
async fn handle_notice(
    shared: Arc<Shared>,
    client: Client,
    notifier: Arc<dyn AnyNotifier>,
    notice: Notice,
    handling: Handling,
) {
    // The new owner gets a notice of its own.
    if owners::reassign(&shared, &client, notice.run, notice.review, &notice.saga, &notice.owner).await {
        return;
    }
    if handling.groups && incidents::absorb(&shared, &notice).await {
        return;
    }
    send_notice(&shared, &*notifier, notice, handling).await;
}

/// Returns the reminder interval of the signal that the review asks for, if any. The interval is read from the store,
/// because this worker may not have registered the saga.
async fn reminder_interval(store: &dyn Store, notice: &Notice) -> Result<Option<Duration>, StoreError> {
    if notice.reason != Reason::AnswerWanted {
        return Ok(None);
    }
    let Some(signal) = &notice.step else { return Ok(None) };
    let Some(row) = store.run(notice.run).await? else { return Ok(None) };
    let values = store.described(&row.definition).await?.and_then(|text| Values::read(&text));
    Ok(values.and_then(|values| values.signal_notes.get(signal)?.remind))
}

async fn send_notice(shared: &Shared, notifier: &dyn AnyNotifier, mut notice: Notice, handling: Handling) {
    let Ok(period) = reminder_interval(&*shared.store, &notice).await else {
        return warn!(run = %notice.run, "could not read when to remind; the engine tries again");
    };
    // The reminder's number is the count of whole intervals since the review opened, so missed ones are skipped.
    let periods = |period: Duration| shared.clock.now().since(notice.opened).as_micros() / period.as_micros().max(1);
    notice.reminder = period.map_or(0, |period| u32::try_from(periods(period)).unwrap_or(u32::MAX - 1));
    let notice = &notice;
    let timeout = shared.settings.notify_within;
    // If the alert cannot be recorded, the first attempt does not notify. Later attempts notify anyway: an alert that
    // stays open is better than an owner who is never notified.
    if handling.resolves {
        let is_recorded = record_alert(shared, notice, timeout).await;
        if !is_recorded && notice.attempt == 1 {
            return;
        }
    }
    let failure = failure_of(notifier.notify(notice), timeout).await;
    if handling.resolves {
        // Record the alert again. After a failure, delay its resolution, because the request may still be in flight.
        record_alert(shared, notice, if failure.is_none() { Duration::ZERO } else { timeout }).await;
    }
    count_notification(failure.is_none());
    let run = notice.run;
    let review = notice.review;
    let owner = &notice.owner;
    let attempt = notice.attempt;
    if let Some(error) = failure {
        return warn!(%run, review, owner, attempt, error, "could not notify the owner; the engine tries again");
    }
    let stored = match period {
        Some(period) => shared.store.remind(notice, notice.opened.plus(period.saturating_mul(notice.reminder + 1))),
        None => shared.store.notified(notice),
    };
    if let Err(error) = stored.await {
        warn!(%run, review, owner, %error, "could not store that the owner was notified: the owner gets the notice again");
    }
}
