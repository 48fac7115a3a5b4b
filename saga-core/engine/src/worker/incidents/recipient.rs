//! The two kinds of notifier that hear of incidents: one takes the incidents themselves, and the other samples of them.

use super::record::{Extent, Record, ReviewId};
use super::sample::{self, SampleCall};
use crate::runtime::shared::Shared;
use crate::worker::notifier::{AnyNotifier, Incident, Notifying, count_notification, failure_of};
use saga_store::StoreError;
use std::sync::Arc;

type SendIncident = dyn Fn(Incident) -> Notifying<'static> + Send + Sync;

pub(super) enum Recipient {
    Incidents(Box<SendIncident>),
    /// A notifier that takes only notices about single runs. It gets a sample of each incident.
    Samples(Arc<dyn AnyNotifier>),
}

/// The call that tells a recipient of an incident.
pub(super) enum Delivery<'a> {
    Incident(&'a SendIncident),
    Sample(&'a dyn AnyNotifier, Box<SampleCall>),
    /// The recipient already knows all that a sample can tell.
    Needless,
}

impl Recipient {
    /// Returns whether the recipient hears of an incident only through one of its runs.
    pub(super) fn needs_a_run(&self) -> bool {
        matches!(self, Recipient::Samples(_))
    }

    /// Returns the reviews whose end calls for a new count.
    pub(super) fn watched_reviews(&self, record: &Record) -> impl Iterator<Item = ReviewId> + use<> {
        let sample = match self {
            Recipient::Incidents(_) => None,
            Recipient::Samples(_) => record.sampled_review(),
        };
        record.witness.into_iter().chain(sample)
    }

    /// Prepares a record for a count, and returns whether it can advance. `ended` are reviews that are no longer open.
    pub(super) fn prepare(&self, record: &mut Record, extent: Option<&Extent>, ended: &[ReviewId]) -> bool {
        match self {
            Recipient::Incidents(_) => true,
            Recipient::Samples(_) => sample::prepare(record, extent, ended),
        }
    }

    /// Chooses the call for a notice about the incident, and stores its sample in the record.
    pub(super) fn delivery(&self, record: &mut Record, extent: Option<&Extent>, incident: &Incident) -> Delivery<'_> {
        match self {
            Recipient::Incidents(send) => Delivery::Incident(&**send),
            Recipient::Samples(notifier) => match sample::choose(record, extent, incident) {
                Some(call) => Delivery::Sample(&**notifier, Box::new(call)),
                None => Delivery::Needless,
            },
        }
    }
}

impl Delivery<'_> {
    /// Calls the notifier, and returns its error message if it fails.
    pub(super) async fn make(self, shared: &Shared, incident: &Incident) -> Result<Option<String>, StoreError> {
        match self {
            Delivery::Incident(send) => {
                let failure = failure_of(send(incident.clone()), shared.settings.notify_within).await;
                count_notification(failure.is_none());
                Ok(failure)
            }
            Delivery::Sample(notifier, call) => call.make(shared, notifier).await,
            Delivery::Needless => Ok(None),
        }
    }
}
