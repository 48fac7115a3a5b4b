//! The recipient of incidents, and their links to the console.

use super::recipient::Recipient;
use crate::worker::notifier::{Incident, IncidentCause, IncidentNotifier, Notifier, Notifying};
use saga_store::ListedState;
use std::sync::Arc;

/// The way in which a worker reports incidents.
pub(crate) struct Grouping {
    pub(super) recipient: Recipient,
    console: Option<String>,
}

impl Grouping {
    pub(crate) fn new(notifier: Arc<impl IncidentNotifier>, console: Option<&str>) -> Grouping {
        let send = move |incident: Incident| -> Notifying<'static> {
            let notifier = notifier.clone();
            Box::pin(async move { notifier.notify_incident(&incident).await })
        };
        let console = console.map(|url| url.trim_end_matches('/').to_owned());
        Grouping { recipient: Recipient::Incidents(Box::new(send)), console }
    }

    /// Creates the grouping for a notifier that was passed to `notify`.
    pub(crate) fn for_any(notifier: Arc<impl Notifier>) -> Grouping {
        match notifier.to_incident_notifier() {
            Some(incidents) => Grouping::new(Arc::new(incidents), None),
            None => Grouping { recipient: Recipient::Samples(notifier), console: None },
        }
    }

    pub(crate) fn has_valid_url(&self) -> bool {
        self.console.as_ref().is_none_or(|url| {
            (url.starts_with("https://") || url.starts_with("http://"))
                && url.bytes().all(|byte| byte.is_ascii_graphic() && !b"?#".contains(&byte))
        })
    }

    pub(super) fn link(&self, cause: &IncidentCause, code: Option<&str>, owner: &str) -> Option<String> {
        let console = self.console.as_ref()?;
        let mut query = form_urlencoded::Serializer::new(String::new());
        match cause {
            IncidentCause::Reviews { saga, step, reason } => {
                query.extend_pairs([("owner", owner), ("saga", saga), ("reason", reason.name())]);
                query
                    .extend_pairs(step.iter().map(|step| ("step", step)))
                    .extend_pairs(code.map(|code| ("code", code)));
                Some(format!("{console}/reviews?{}", query.finish()))
            }
            IncidentCause::KeepsFailing { saga, step, .. } => {
                query.extend_pairs([("state", ListedState::Retrying.name()), ("saga", saga), ("step", step)]);
                Some(format!("{console}/runs?{}", query.finish()))
            }
            _ => Some(format!("{console}/")),
        }
    }
}
