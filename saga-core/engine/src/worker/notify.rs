//! Notifies the owner of a review, at least once, through the user's [`Notifier`].
//!
//! A notifier never blocks a run: it has its own tasks and a timeout. Pending notifications are kept in the store, so
//! any worker can retry them after a failure, a panic or a crash.

use super::alerts::{self, Alert, Resolution};
use super::owners;
use crate::client::Client;
use crate::runtime::body::catch_async_panic;
use crate::runtime::shared::Shared;
use saga_model::definition::Values;
use saga_model::journal::Reason;
use saga_store::{Notice, Store, StoreError};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

/// The error of a [`Notifier`]. The engine logs it.
pub type NotifyError = Box<dyn std::error::Error + Send + Sync>;

/// Notifies people of new reviews. Pass it to [`EngineBuilder::notify`](crate::EngineBuilder::notify).
///
/// The engine calls it at least once for each new review, and again when the review is escalated to another owner. The
/// engine retries after a crash, or if the call takes longer than [`Settings::notify_within`](crate::Settings). It
/// skips a review that is settled before the call.
///
/// ```
/// use saga_core::{Notice, Notifier, NotifyError};
///
/// struct Pager;
/// impl Notifier for Pager {
///     async fn notify(&self, notice: &Notice) -> Result<(), NotifyError> {
///         let text = format!("{}: {} needs a decision: {}", notice.owner, notice.saga, notice.reason.name());
///         // Send it. To deduplicate, use the notice's `run`, `review`, `owner` and `reminder` as the key.
///         # drop(text);
///         Ok(())
///     }
/// }
/// ```
pub trait Notifier: Send + Sync + 'static {
    /// Notifies `notice.owner`. After an error, the engine retries with exponential backoff.
    fn notify(&self, notice: &Notice) -> impl Future<Output = Result<(), NotifyError>> + Send;

    /// Returns whether a notice raises an alert that stays open until [`Notifier::resolve`] closes it.
    ///
    /// If so, the engine records each notice in the store before it calls [`Notifier::notify`]. The default is `false`.
    fn resolves(&self) -> bool {
        false
    }

    /// Closes the alert of a notice whose review has ended. The engine calls it only if [`Notifier::resolves`] is true.
    ///
    /// It is called at least once after the last attempt of each notice, even if that attempt failed. It must accept an
    /// alert that is already closed or was never raised. After an error, the engine retries with exponential backoff.
    fn resolve(&self, resolution: &Resolution) -> impl Future<Output = Result<(), NotifyError>> + Send {
        let _ = resolution;
        async { Ok(()) }
    }
}

type Notifying<'a> = Pin<Box<dyn Future<Output = Result<(), NotifyError>> + Send + 'a>>;

pub(crate) trait AnyNotifier: Send + Sync {
    fn notify<'a>(&'a self, notice: &'a Notice) -> Notifying<'a>;
    fn resolves(&self) -> bool;
    fn resolve<'a>(&'a self, resolution: &'a Resolution) -> Notifying<'a>;
}

impl<N: Notifier> AnyNotifier for N {
    fn notify<'a>(&'a self, notice: &'a Notice) -> Notifying<'a> {
        // Call it inside the future, so that a panic before its first await is caught too.
        Box::pin(async move { Notifier::notify(self, notice).await })
    }

    fn resolves(&self) -> bool {
        Notifier::resolves(self)
    }

    fn resolve<'a>(&'a self, resolution: &'a Resolution) -> Notifying<'a> {
        Box::pin(async move { Notifier::resolve(self, resolution).await })
    }
}

/// The maximum number of concurrent notifier calls. With several, one hanging call does not block the others.
const CONCURRENCY: usize = 16;

/// The maximum time between two polls for pending notifications.
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(5);

/// Notifies owners and resolves their alerts until a stop is requested.
pub(crate) async fn notify_loop(shared: Arc<Shared>, client: Client, notifier: Arc<dyn AnyNotifier>) {
    let resolves = notifier.resolves() && shared.store.registers().is_some();
    if notifier.resolves() && !resolves {
        warn!("the store has no registers, so the notifier's alerts are not resolved");
    }
    tokio::select! {
        biased;
        () = send_loop(shared.clone(), client, notifier.clone(), resolves) => {}
        () = resolve_loop(shared, notifier), if resolves => {}
    }
}

fn poll_interval(shared: &Shared) -> Duration {
    (shared.settings.notify_within / 2).min(MAX_POLL_INTERVAL).mul_f64(0.75 + 0.5 * shared.random.jitter())
}

async fn resolve_loop(shared: Arc<Shared>, notifier: Arc<dyn AnyNotifier>) {
    let mut cursor = None;
    loop {
        let (due, has_more) = alerts::due(&*shared.store, &mut cursor).await.unwrap_or_else(|error| {
            warn!(%error, "could not read which alerts to resolve");
            (Vec::new(), true)
        });
        let mut tasks = JoinSet::new();
        for alert in due {
            if tasks.len() == CONCURRENCY {
                tasks.join_next().await;
            }
            tasks.spawn(resolve(shared.clone(), notifier.clone(), alert));
        }
        while tasks.join_next().await.is_some() {}
        if has_more {
            // The store does not know when an alert is due, so keep polling even if the worker is idle.
            tokio::time::sleep(poll_interval(&shared)).await;
        } else {
            shared.paused_time.sleep(poll_interval(&shared)).await;
        }
    }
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

/// Awaits a call of the notifier, and returns an error message if it fails, panics or times out.
async fn failure_of(call: Notifying<'_>, timeout: Duration) -> Option<String> {
    match tokio::time::timeout(timeout, catch_async_panic(call)).await {
        Ok(Ok(Ok(()))) => None,
        Ok(Ok(Err(error))) => Some(error.to_string()),
        Ok(Err(panicked)) => Some(format!("the notifier panicked: {panicked}")),
        Err(_) => Some("the notifier took too long".to_owned()),
    }
}

/// Returns whether the alert of this notice was recorded.
async fn record_alert(shared: &Shared, notice: &Notice, hold: Duration) -> bool {
    let recorded = alerts::record(&*shared.store, notice, hold).await;
    recorded.inspect_err(|error| warn!(run = %notice.run, %error, "could not record an alert")).is_ok()
}

async fn send_loop(shared: Arc<Shared>, client: Client, notifier: Arc<dyn AnyNotifier>, resolves: bool) {
    let timeout = shared.settings.notify_within;
    let semaphore = Arc::new(Semaphore::new(CONCURRENCY));
    loop {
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
        let full = notices.len() == limit;
        for notice in notices {
            let (shared, client, notifier, permit) = (shared.clone(), client.clone(), notifier.clone(), permits.pop());
            tokio::spawn(async move {
                // The new owner gets a notice of its own.
                if !owners::reassign(&shared, &client, notice.run, notice.review, &notice.saga, &notice.owner).await {
                    send_notice(&shared, &*notifier, notice, resolves).await;
                }
                drop(permit);
            });
        }
        drop(permits);
        if !full {
            tokio::select! {
                biased;
                () = shared.paused_time.sleep(poll_interval(&shared)) => {}
                () = shared.review_opened.notified() => {}
                () = shared.stop_requested() => return,
            }
        }
    }
}

/// Returns the reminder interval of the signal that the review asks for, if any. The interval is read from the store,
/// because this worker may not have registered the saga.
async fn reminder_interval(store: &dyn Store, notice: &Notice) -> Result<Option<Duration>, StoreError> {
    let Some(signal) = notice.step.as_ref().filter(|_| notice.reason == Reason::AnswerWanted) else { return Ok(None) };
    let Some(row) = store.run(notice.run).await? else { return Ok(None) };
    let values = store.described(&row.definition).await?.and_then(|text| Values::read(&text));
    Ok(values.and_then(|values| values.signal_notes.get(signal)?.remind))
}

async fn send_notice(shared: &Shared, notifier: &dyn AnyNotifier, mut notice: Notice, resolves: bool) {
    let Ok(period) = reminder_interval(&*shared.store, &notice).await else {
        return warn!(run = %notice.run, "could not read when to remind; the engine tries again");
    };
    let periods = |period: Duration| shared.clock.now().since(notice.opened).as_micros() / period.as_micros().max(1);
    notice.reminder = period.map_or(0, |period| u32::try_from(periods(period)).unwrap_or(u32::MAX - 1));
    let notice = &notice;
    let timeout = shared.settings.notify_within;
    // If the alert cannot be recorded, the first attempt does not notify. Later attempts notify anyway: an alert that
    // stays open is better than an owner who is never notified.
    if resolves && !record_alert(shared, notice, timeout).await && notice.attempt == 1 {
        return;
    }
    let failure = failure_of(notifier.notify(notice), timeout).await;
    if resolves {
        // Record the alert again. After a failure, delay its resolution, because the request may still be in flight.
        record_alert(shared, notice, if failure.is_none() { Duration::ZERO } else { timeout }).await;
    }
    let outcome = if failure.is_none() { "told" } else { "failed" };
    metrics::counter!("saga_notifications_total", "outcome" => outcome).increment(1);
    let (run, review, owner, attempt) = (notice.run, notice.review, &notice.owner, notice.attempt);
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
