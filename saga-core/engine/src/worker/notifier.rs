//! The user's [`Notifier`] or [`IncidentNotifier`], and the limits on calls to it.

use super::alerts::Resolution;
use crate::runtime::body::catch_async_panic;
use crate::runtime::shared::Shared;
use saga_model::journal::{Phase, Reason};
use saga_model::recovery::LostPeriod;
use saga_model::run::Timestamp;
use saga_store::Notice;
use saga_store::metrics;
use serde::{Deserialize, Serialize};
use std::pin::Pin;
use std::time::Duration;

/// The error of a [`Notifier`]. The engine logs it.
pub type NotifyError = Box<dyn std::error::Error + Send + Sync>;

/// Notifies people of runs that need their attention. Pass it to
/// [`EngineBuilder::notify`](crate::EngineBuilder::notify).
///
/// Under `Defaults::V1`, the engine calls it once for each [cause](IncidentCause), with the notice of one run:
///
/// - For reviews, that is the newest one. If you decide it while others with its cause stay open, the notice of
///   another follows. If more reviews have opened, another notice also follows after an hour.
/// - For calls that keep failing, or wait at a breaker or a limit, the notice has the reason [`Reason::KeepsFailing`].
/// - A recovery and a change of server concern no single run. Only an [`IncidentNotifier`] hears of them.
///
/// Under `Defaults::V0`, the engine calls it for each new review, and again when the review is escalated to another
/// owner.
///
/// An escalation notifies the new owner. Each reminder of a review that asks for an answer raises a new alert.
///
/// Delivery is at least once, by any worker that has a notifier. The engine retries after an error or a crash, or if
/// the call takes longer than [`Settings::notify_within`](crate::Settings). A failing notifier holds up neither runs
/// nor the notices to other owners. The engine skips a review that is decided before the call.
///
/// To close your alerts when their cause ends, implement [`Notifier::resolves`] and [`Notifier::resolve`]. A notifier
/// that wraps a `Webhook` must forward both.
///
/// ```
/// use saga_core::{Notice, Notifier, NotifyError};
///
/// struct Pager;
/// impl Notifier for Pager {
///     async fn notify(&self, notice: &Notice) -> Result<(), NotifyError> {
///         let text = format!("{}: {} needs attention: {}", notice.owner, notice.saga, notice.reason.name());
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

    /// Closes the alert of a notice whose review has ended, or whose calls have stopped failing. The engine calls it
    /// only if [`Notifier::resolves`] is true.
    ///
    /// It is called at least once after the last attempt of each notice, even if that attempt failed. It must accept an
    /// alert that is already closed or was never raised. After an error, the engine retries with exponential backoff.
    fn resolve(&self, resolution: &Resolution) -> impl Future<Output = Result<(), NotifyError>> + Send {
        let _ = resolution;
        async { Ok(()) }
    }

    /// Returns the notifier that gets the incidents if this one is passed to `notify` under `Defaults::V1`.
    #[doc(hidden)]
    fn to_incident_notifier(&self) -> Option<impl IncidentNotifier + use<Self>> {
        None::<NoIncidents>
    }
}

/// The type that [`Notifier::to_incident_notifier`] needs in order to return `None`.
enum NoIncidents {}

impl Notifier for NoIncidents {
    async fn notify(&self, _notice: &Notice) -> Result<(), NotifyError> {
        match *self {}
    }
}

impl IncidentNotifier for NoIncidents {
    async fn notify_incident(&self, _incident: &Incident) -> Result<(), NotifyError> {
        match *self {}
    }
}

/// A notice about all runs that have the same problem. Like a [`Notice`], it contains no payload and
/// no error message.
///
/// | notice | when | type in the `standard` webhook format |
/// | --- | --- | --- |
/// | the start, with the number of runs so far | about 15 seconds after the cause appears, unless it is gone by then | `incident.opened` |
/// | an update, only if more runs have joined | an hour after the previous notice, or as soon as the reported reviews are decided | `incident.updated` |
/// | the end | when the cause has been gone for a minute | `incident.ended` |
///
/// A review that asks for an answer joins no incident. It keeps its own [`Notice`] and its reminders.
///
/// Each shard has its own incidents. With a custom store that has no registers, each worker has its own.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Incident {
    /// Identifies the incident in all its notices. It has only ASCII letters, digits and hyphens.
    pub id: String,
    /// The number of this notice within the incident, starting at 1. To deduplicate, use it together with `id`.
    pub number: u32,
    /// The problem that the runs share.
    pub cause: IncidentCause,
    /// The code of their error.
    pub code: Option<String>,
    /// The team or person to notify.
    pub owner: String,
    /// The number of affected runs, up to 10,000 if they have no review. The last notice has the highest count. It is 0
    /// for a recovery or a change of server, where the number is unknown.
    pub runs: u64,
    /// The start of the incident.
    pub since: Timestamp,
    /// Its end, if this is its last notice.
    pub ended: Option<Timestamp>,
    /// The page of the console that shows it, if the engine has the console's URL.
    pub link: Option<String>,
}

/// The cause of an [`Incident`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum IncidentCause {
    /// Failures have opened a circuit breaker. Its runs continue by themselves when the service recovers.
    #[non_exhaustive]
    Breaker {
        /// The name of the breaker.
        name: String,
    },
    /// A step or its undo has been failing for three minutes or more, under [`Defaults::V1`]. The engine still retries
    /// it, so nobody has to decide. Calls that wait at a breaker do not count.
    ///
    /// The error code is not part of the cause, because one outage has many. [`Incident::code`] is that of the failure
    /// that started the incident.
    ///
    /// [`Defaults::V1`]: saga_model::contract::Defaults::V1
    #[non_exhaustive]
    KeepsFailing {
        /// The name of the saga.
        saga: String,
        /// The name of the step.
        step: String,
        /// `Forward` or `Undo`. A check that fails or answers `Pending` counts for its step.
        phase: Phase,
    },
    /// Runs wait for a person's decision.
    #[non_exhaustive]
    Reviews {
        /// The name of their saga.
        saga: String,
        /// The step under review, if any.
        step: Option<String>,
        /// The reason for the reviews.
        reason: Reason,
    },
    /// The store has lost commits. The incident ends when an operator finishes the recovery, or another one replaces
    /// it.
    #[non_exhaustive]
    Recovery {
        /// The period whose commits may be lost.
        lost: LostPeriod,
    },
    /// The store is on another server, so it may have lost commits. No run is held. The incident ends when a recovery
    /// starts, or an operator dismisses the change.
    ServerChange,
    /// The queue at a limit has not moved for an hour, under `Defaults::V1`. Its runs continue by themselves when an
    /// attempt in flight ends, or an operator raises the limit. With keys, [`Incident::runs`] counts one key's queue.
    #[non_exhaustive]
    Limit {
        /// The name of the limit.
        name: String,
    },
}

/// A notifier for [`EngineBuilder::notify_by_cause`](crate::EngineBuilder::notify_by_cause).
///
/// [`Notifier::notify`] still gets the reviews that ask for an answer, and any review that the store fails to add to
/// its incident.
pub trait IncidentNotifier: Notifier {
    /// Notifies `incident.owner`, at least once. After an error, the engine retries with exponential backoff.
    fn notify_incident(&self, incident: &Incident) -> impl Future<Output = Result<(), NotifyError>> + Send;
}

pub(super) type Notifying<'a> = Pin<Box<dyn Future<Output = Result<(), NotifyError>> + Send + 'a>>;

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
pub(super) const CONCURRENCY: usize = 16;

/// The maximum time between two polls for pending notifications.
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(5);

pub(super) fn poll_interval(shared: &Shared) -> Duration {
    (shared.settings.notify_within / 2).min(MAX_POLL_INTERVAL).mul_f64(0.75 + 0.5 * shared.random.jitter())
}

/// Awaits a call of the notifier, and returns an error message if it fails, panics or times out.
pub(super) async fn failure_of(call: Notifying<'_>, timeout: Duration) -> Option<String> {
    match tokio::time::timeout(timeout, catch_async_panic(call)).await {
        Ok(Ok(Ok(()))) => None,
        Ok(Ok(Err(error))) => Some(error.to_string()),
        Ok(Err(panicked)) => Some(format!("the notifier panicked: {panicked}")),
        Err(_) => Some("the notifier took too long".to_owned()),
    }
}

pub(super) fn count_notification(is_delivered: bool) {
    let outcome = if is_delivered { "told" } else { "failed" };
    metrics::counter!("saga_notifications_total", "outcome" => outcome).increment(1);
}
