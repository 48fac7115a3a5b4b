//! Notifies the owner of a review, at least once, through the user's [`Notifier`].
//!
//! Decides that a notifier blocks nothing: it runs beside the runs, is given a limited time, and a failure, a panic or a lost
//! worker mean only that some worker tries again later. Who is still to be told stands in the store.

use super::body::caught;
use super::shared::Shared;
use crate::definition::Values;
use crate::journal::Reason;
use crate::store::{Notice, Store, StoreError};
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;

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
}

type Notifying<'a> = Pin<Box<dyn Future<Output = Result<(), NotifyError>> + Send + 'a>>;

/// A notifier whose type is hidden.
pub(super) trait AnyNotifier: Send + Sync {
    fn notify<'a>(&'a self, notice: &'a Notice) -> Notifying<'a>;
}

impl<N: Notifier> AnyNotifier for N {
    fn notify<'a>(&'a self, notice: &'a Notice) -> Notifying<'a> {
        // Called within the future: a notifier that panics before its first await does so there.
        Box::pin(async move { Notifier::notify(self, notice).await })
    }
}

/// How many are told at the same time: a notifier that hangs holds up only those beyond it.
const AT_ONCE: usize = 16;

/// The longest time between two looks for who is to be told.
const LONGEST_PAUSE: Duration = Duration::from_secs(5);

/// Tells owners until a stop was asked for.
pub(super) async fn notify_loop(shared: Arc<Shared>, notifier: Arc<dyn AnyNotifier>) {
    let within = shared.settings.notify_within;
    let room = Arc::new(Semaphore::new(AT_ONCE));
    loop {
        let first = tokio::select! {
            biased;
            permit = room.clone().acquire_owned() => permit,
            () = shared.stop_asked() => return,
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
                tell(&shared, &*notifier, notice).await;
                drop(permit);
            });
        }
        drop(permits);
        if !full {
            let pause = (within / 2).min(LONGEST_PAUSE).mul_f64(0.75 + 0.5 * shared.jitter());
            tokio::select! {
                biased;
                () = tokio::time::sleep(pause) => {}
                () = shared.asked.notified() => {}
                () = shared.stop_asked() => return,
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

async fn tell(shared: &Shared, notifier: &dyn AnyNotifier, mut notice: Notice) {
    let Ok(period) = reminders(&*shared.store, &notice).await else {
        return tracing::warn!(run = %notice.run, "could not read when to remind; the engine tries again");
    };
    let periods = |period: Duration| shared.clock.now().since(notice.opened).as_micros() / period.as_micros().max(1);
    notice.reminder = period.map_or(0, |period| u32::try_from(periods(period)).unwrap_or(u32::MAX - 1));
    let notice = &notice;
    let telling = caught(notifier.notify(notice));
    let failed = match tokio::time::timeout(shared.settings.notify_within, telling).await {
        Ok(Ok(Ok(()))) => None,
        Ok(Ok(Err(error))) => Some(error.to_string()),
        Ok(Err(panicked)) => Some(format!("the notifier panicked: {panicked}")),
        Err(_) => Some("the notifier took too long".to_owned()),
    };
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
