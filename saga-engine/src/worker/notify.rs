//! Notifies the owner of a review, at least once, through the user's [`Notifier`].
//!
//! Decides that a notifier blocks nothing: it runs beside the runs, is given a limited time, and a failure, a panic or a lost
//! worker mean only that some worker tries again later. Who is still to be told stands in the store.

use super::alerts::{self, Alert, Resolution};
use crate::runtime::body::catch_async_panic;
use crate::runtime::shared::Shared;
use saga_model::definition::Values;
use saga_model::journal::Reason;
use saga_store::{Notice, Store, StoreError};
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

/// Why a notifier could not deliver a notice. The log has its text.
pub type NotifyError = Box<dyn std::error::Error + Send + Sync>;

/// Notifies people of new reviews. Pass it to [`EngineBuilder::notify`](crate::EngineBuilder::notify).
///
/// The engine calls it at least once for each new review, and again when the review is escalated to another owner. It repeats the call
/// after a crash, or if the answer takes longer than [`Settings::notify_within`](crate::Settings). If a review is settled before the call,
/// there is none.
///
/// ```
/// use saga_core::{Notice, Notifier, NotifyError};
///
/// struct Pager;
/// impl Notifier for Pager {
///     async fn notify(&self, notice: &Notice) -> Result<(), NotifyError> {
///         let text = format!("{}: {} needs a decision: {}", notice.owner, notice.saga, notice.reason.name());
///         // .. send it. To drop a repeated notice, use `notice.run` and `notice.review` together as its key.
///         # drop(text);
///         Ok(())
///     }
/// }
/// ```
pub trait Notifier: Send + Sync + 'static {
    /// Notifies `notice.owner`.
    ///
    /// # Errors
    /// When the notice was not delivered. The engine tries again, after a time that doubles with each try.
    fn notify(&self, notice: &Notice) -> impl Future<Output = Result<(), NotifyError>> + Send;

    /// Whether a notice raises an alert that stays open until [`Notifier::resolve`] closes it. If so, the engine
    /// records each notice in the store before it calls [`Notifier::notify`]. The default is `false`.
    fn resolves(&self) -> bool {
        false
    }

    /// Closes the alert of a notice whose review has ended. The engine calls it only if [`Notifier::resolves`] is true.
    ///
    /// It is called at least once after the last attempt of each notice, also of one that failed. It must accept an
    /// alert that is closed already, or was never raised.
    ///
    /// # Errors
    /// When the alert was not closed. The engine tries again, after a time that doubles with each try.
    fn resolve(&self, resolution: &Resolution) -> impl Future<Output = Result<(), NotifyError>> + Send {
        let _ = resolution;
        async { Ok(()) }
    }
}

type Notifying<'a> = Pin<Box<dyn Future<Output = Result<(), NotifyError>> + Send + 'a>>;

/// A notifier whose type is hidden.
pub(crate) trait AnyNotifier: Send + Sync {
    fn notify<'a>(&'a self, notice: &'a Notice) -> Notifying<'a>;
    fn resolves(&self) -> bool;
    fn resolve<'a>(&'a self, resolution: &'a Resolution) -> Notifying<'a>;
}

impl<N: Notifier> AnyNotifier for N {
    fn notify<'a>(&'a self, notice: &'a Notice) -> Notifying<'a> {
        // Called within the future: a notifier that panics before its first await does so there.
        Box::pin(async move { Notifier::notify(self, notice).await })
    }

    fn resolves(&self) -> bool {
        Notifier::resolves(self)
    }

    fn resolve<'a>(&'a self, resolution: &'a Resolution) -> Notifying<'a> {
        Box::pin(async move { Notifier::resolve(self, resolution).await })
    }
}

/// How many are told at the same time: a notifier that hangs holds up only those beyond it.
const AT_ONCE: usize = 16;

/// The longest time between two looks for who is to be told.
const LONGEST_PAUSE: Duration = Duration::from_secs(5);

/// Notifies owners and resolves their alerts until a stop was asked for.
pub(crate) async fn notify_loop(shared: Arc<Shared>, notifier: Arc<dyn AnyNotifier>) {
    let resolves = notifier.resolves() && shared.store.registers().is_some();
    if notifier.resolves() && !resolves {
        tracing::warn!("the store has no registers, so the notifier's alerts are not resolved");
    }
    tokio::select! {
        biased;
        () = tell_loop(shared.clone(), notifier.clone(), resolves) => {}
        () = resolve_loop(shared, notifier), if resolves => {}
    }
}

fn poll_interval(shared: &Shared) -> Duration {
    (shared.settings.notify_within / 2).min(LONGEST_PAUSE).mul_f64(0.75 + 0.5 * shared.jitter())
}

async fn resolve_loop(shared: Arc<Shared>, notifier: Arc<dyn AnyNotifier>) {
    let mut cursor = None;
    loop {
        let due = alerts::due(&*shared.store, &mut cursor).await.unwrap_or_else(|error| {
            tracing::warn!(%error, "could not read which alerts to resolve");
            Vec::new()
        });
        let mut tasks = JoinSet::new();
        for alert in due {
            if tasks.len() == AT_ONCE {
                tasks.join_next().await;
            }
            tasks.spawn(resolve(shared.clone(), notifier.clone(), alert));
        }
        while tasks.join_next().await.is_some() {}
        tokio::time::sleep(poll_interval(&shared)).await;
    }
}

async fn resolve(shared: Arc<Shared>, notifier: Arc<dyn AnyNotifier>, alert: Alert) {
    let within = shared.settings.notify_within;
    let send = |resolution: Resolution| async move {
        let Some(error) = failure_of(notifier.resolve(&resolution), within).await else { return true };
        let Resolution { run, review, owner, attempt, .. } = resolution;
        tracing::warn!(%run, review, owner, attempt, error, "could not resolve an alert; the engine tries again");
        false
    };
    if let Err(error) = alert.resolve(&*shared.store, within, send).await {
        tracing::warn!(%error, "could not store the state of an alert; the engine resolves it again");
    }
}

/// Awaits a call of the notifier, and returns why it failed.
async fn failure_of(call: Notifying<'_>, within: Duration) -> Option<String> {
    match tokio::time::timeout(within, catch_async_panic(call)).await {
        Ok(Ok(Ok(()))) => None,
        Ok(Ok(Err(error))) => Some(error.to_string()),
        Ok(Err(panicked)) => Some(format!("the notifier panicked: {panicked}")),
        Err(_) => Some("the notifier took too long".to_owned()),
    }
}

/// Returns whether the alert of this notice was recorded.
async fn record_alert(shared: &Shared, notice: &Notice, hold: Duration) -> bool {
    let recorded = alerts::record(&*shared.store, notice, hold).await;
    recorded.inspect_err(|error| tracing::warn!(run = %notice.run, %error, "could not record an alert")).is_ok()
}

async fn tell_loop(shared: Arc<Shared>, notifier: Arc<dyn AnyNotifier>, resolves: bool) {
    let within = shared.settings.notify_within;
    let room = Arc::new(Semaphore::new(AT_ONCE));
    loop {
        let first = tokio::select! {
            biased;
            permit = room.clone().acquire_owned() => permit,
            () = shared.stop_requested() => return,
        };
        let Ok(first) = first else { return };
        let mut permits = vec![first];
        while let Ok(permit) = room.clone().try_acquire_owned() {
            permits.push(permit);
        }
        let limit = permits.len();
        let notices = shared.store.notices(within, u32::try_from(limit).unwrap_or(1)).await.unwrap_or_else(|error| {
            tracing::warn!(%error, "could not read which owners to notify");
            Vec::new()
        });
        let full = notices.len() == limit;
        for notice in notices {
            let (shared, notifier, permit) = (shared.clone(), notifier.clone(), permits.pop());
            tokio::spawn(async move {
                tell(&shared, &*notifier, notice, resolves).await;
                drop(permit);
            });
        }
        drop(permits);
        if !full {
            tokio::select! {
                biased;
                () = tokio::time::sleep(poll_interval(&shared)) => {}
                () = shared.review_opened.notified() => {}
                () = shared.stop_requested() => return,
            }
        }
    }
}

/// The time between two reminders, if the review asks for a signal that says so. The store knows it: this worker may not have the saga.
async fn reminders(store: &dyn Store, notice: &Notice) -> Result<Option<Duration>, StoreError> {
    let Some(signal) = notice.step.as_ref().filter(|_| notice.reason == Reason::AnswerWanted) else { return Ok(None) };
    let Some(row) = store.run(notice.run).await? else { return Ok(None) };
    let values = store.described(&row.definition).await?.and_then(|text| Values::read(&text));
    Ok(values.and_then(|values| values.signal_notes.get(signal)?.remind))
}

async fn tell(shared: &Shared, notifier: &dyn AnyNotifier, mut notice: Notice, resolves: bool) {
    let Ok(period) = reminders(&*shared.store, &notice).await else {
        return tracing::warn!(run = %notice.run, "could not read when to remind; the engine tries again");
    };
    let periods = |period: Duration| shared.clock.now().since(notice.opened).as_micros() / period.as_micros().max(1);
    notice.reminder = period.map_or(0, |period| u32::try_from(periods(period)).unwrap_or(u32::MAX - 1));
    let notice = &notice;
    let within = shared.settings.notify_within;
    // From the second attempt on, an alert that stays open is better than an owner who is not told.
    if resolves && !record_alert(shared, notice, within).await && notice.attempt == 1 {
        return;
    }
    let failed = failure_of(notifier.notify(notice), within).await;
    if resolves {
        // A request that failed may still be under way.
        record_alert(shared, notice, if failed.is_none() { Duration::ZERO } else { within }).await;
    }
    let outcome = if failed.is_none() { "told" } else { "failed" };
    metrics::counter!("saga_notifications_total", "outcome" => outcome).increment(1);
    let (run, review, owner, attempt) = (notice.run, notice.review, &notice.owner, notice.attempt);
    match failed {
        Some(error) => {
            tracing::warn!(%run, review, owner, attempt, error, "could not notify the owner; the engine tries again");
        }
        None => {
            let stored = match period {
                Some(period) => {
                    shared.store.remind(notice, notice.opened.plus(period.saturating_mul(notice.reminder + 1)))
                }
                None => shared.store.notified(notice),
            };
            if let Err(error) = stored.await {
                tracing::warn!(%run, review, owner, %error, "could not store that the owner was notified: the owner gets the notice again");
            }
        }
    }
}
