//! The notice about an incident, and the notifier that receives it.

use crate::worker::notifier::{Notifier, NotifyError, Notifying};
use saga_model::journal::Reason;
use saga_model::recovery::LostPeriod;
use saga_model::run::Timestamp;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A notice about all runs that have the same problem. Like a [`Notice`](saga_store::Notice), it contains no payload and
/// no error message.
///
/// An incident gets one notice when it begins, and one when it ends. If more runs join it meanwhile, it gets a
/// further notice after an hour, or as soon as the reported reviews are settled.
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
    /// The number of affected runs, up to 10,000 for a breaker. The last notice has the highest count. It is 0 for a
    /// recovery or a change of server, where the number is unknown.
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
    /// The store has lost commits. The incident ends when an operator finishes the recovery, or another one replaces it.
    #[non_exhaustive]
    Recovery {
        /// The period whose commits may be lost.
        lost: LostPeriod,
    },
    /// The store is on another server, so it may have lost commits. No run is held. The incident ends when a recovery
    /// starts, or an operator dismisses the change.
    ServerChange,
}

/// A notifier for [`EngineBuilder::notify_by_cause`](crate::EngineBuilder::notify_by_cause).
///
/// [`Notifier::notify`] still gets the reviews that ask for an answer, and any review that the store fails to add to its
/// incident.
pub trait IncidentNotifier: Notifier {
    /// Notifies `incident.owner`, at least once. After an error, the engine retries with exponential backoff.
    fn notify_incident(&self, incident: &Incident) -> impl Future<Output = Result<(), NotifyError>> + Send;
}

/// The settings of `notify_by_cause`.
pub(crate) struct Grouping {
    pub(super) send: Box<dyn Fn(Incident) -> Notifying<'static> + Send + Sync>,
    console: Option<String>,
}

impl Grouping {
    pub(crate) fn new(notifier: Arc<impl IncidentNotifier>, console: Option<&str>) -> Grouping {
        let send = move |incident: Incident| -> Notifying<'static> {
            let notifier = notifier.clone();
            Box::pin(async move { notifier.notify_incident(&incident).await })
        };
        Grouping { send: Box::new(send), console: console.map(|url| url.trim_end_matches('/').to_owned()) }
    }

    pub(crate) fn has_valid_url(&self) -> bool {
        self.console.as_ref().is_none_or(|url| {
            (url.starts_with("https://") || url.starts_with("http://"))
                && url.bytes().all(|byte| byte.is_ascii_graphic() && !b"?#".contains(&byte))
        })
    }

    pub(super) fn link(&self, cause: &IncidentCause, code: Option<&str>, owner: &str) -> Option<String> {
        let console = self.console.as_ref()?;
        let IncidentCause::Reviews { saga, step, reason } = cause else { return Some(format!("{console}/")) };
        let mut query = form_urlencoded::Serializer::new(String::new());
        query.extend_pairs([("owner", owner), ("saga", saga), ("reason", reason.name())]);
        query.extend_pairs(step.iter().map(|step| ("step", step))).extend_pairs(code.map(|code| ("code", code)));
        Some(format!("{console}/reviews?{}", query.finish()))
    }
}
