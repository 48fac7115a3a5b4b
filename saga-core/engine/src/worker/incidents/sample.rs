//! Reports an incident to a notifier that takes only notices about single runs. The notice of one run, the *sample*,
//! stands for all of them.
//!
//! The alert of a review closes when that review ends, like any other. Another review then becomes the sample, so a
//! cause with open reviews always has an open alert. The alert of a call without a review closes when its incident
//! ends.

use super::record::{Extent, Record, RetriedCall, ReviewId, Sample};
use crate::runtime::shared::Shared;
use crate::worker::alerts::{self, Resolution};
use crate::worker::notifier::{AnyNotifier, Incident, count_notification, failure_of};
use saga_model::journal::ReviewKind;
use saga_store::{Notice, StoreError};
use std::time::Duration;

/// The call of the notifier that takes the place of an [`Incident`].
pub(super) enum SampleCall {
    NotifyOfReview(Notice),
    NotifyOfFailures(Notice),
    Resolve(Resolution),
}

/// Returns whether the incident has a sample, and makes a notice due if its sampled review is among the `ended`.
pub(super) fn prepare(record: &mut Record, extent: Option<&Extent>, ended: &[ReviewId]) -> bool {
    let Some(extent) = extent else { return true };
    // The owner has settled the only review that they were told of, and would not look for the others.
    if record.sampled_review().is_some_and(|review| ended.contains(&review)) {
        record.delivered = None;
    }
    // A breaker can be open while no run waits at it.
    record.sample.is_some() || extent.newest_review.is_some() || extent.retried.is_some()
}

/// Chooses and stores the sample for a notice about the incident. Returns `None` if the notifier needs no call.
pub(super) fn choose(record: &mut Record, extent: Option<&Extent>, incident: &Incident) -> Option<SampleCall> {
    if let Some(mut notice) = extent.and_then(|extent| extent.newest_review.clone()) {
        record.sample = Some(Sample::Review((notice.run, notice.review, notice.opened)));
        notice.attempt = record.attempts;
        return Some(SampleCall::NotifyOfReview(notice));
    }
    // The first sample stays, because its alert may be open.
    if record.sample.is_none() {
        record.sample = Some(Sample::Call(extent?.retried.clone()?));
    }
    let Some(Sample::Call(RetriedCall { run, saga, call, step })) = record.sample.clone() else { return None };
    let number = ReviewKind::number_without_review(&incident.id);
    let mut notice = Notice::keeps_failing(run, saga, number, incident.owner.clone(), incident.since);
    notice.call = call;
    notice.step = step;
    notice.code = incident.code.clone();
    notice.attempt = record.attempts;
    if incident.ended.is_some() {
        Some(SampleCall::Resolve(Resolution { attempt: record.attempts, ..Resolution::of(&notice) }))
    } else if record.delivered.is_none() {
        Some(SampleCall::NotifyOfFailures(notice))
    } else {
        // An update has only a new number of runs, which a notice cannot carry.
        None
    }
}

impl SampleCall {
    /// Calls the notifier, and returns its error message if it fails.
    pub(super) async fn make(self, shared: &Shared, notifier: &dyn AnyNotifier) -> Result<Option<String>, StoreError> {
        let timeout = shared.settings.notify_within;
        let (notice, has_alert) = match self {
            SampleCall::Resolve(_) if !notifier.resolves() => return Ok(None),
            SampleCall::Resolve(resolution) => return Ok(failure_of(notifier.resolve(&resolution), timeout).await),
            SampleCall::NotifyOfFailures(notice) => (notice, false),
            SampleCall::NotifyOfReview(notice) => (notice, notifier.resolves() && shared.incidents.are_stored()),
        };
        if has_alert {
            alerts::record(&*shared.store, &notice, timeout).await?;
        }
        let failure = failure_of(notifier.notify(&notice), timeout).await;
        count_notification(failure.is_none());
        if has_alert {
            // After a failure, the request may still be in flight.
            alerts::record(&*shared.store, &notice, if failure.is_none() { Duration::ZERO } else { timeout }).await?;
        }
        Ok(failure)
    }
}
