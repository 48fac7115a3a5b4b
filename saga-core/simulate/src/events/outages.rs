//! Outages and maintenance windows of the service of a circuit breaker.

use crate::choice::event::{Event, Kind};
use crate::context::Context;
use crate::record::{Call, Downtime};
use saga_engine::ClientError;
use saga_model::contract::Class;
use saga_model::exchange::FailureReport;
use saga_model::journal::Run;
use saga_operator::OperatorAction;

/// Returns the events that start a downtime. A schedule has at most one.
pub(super) fn options(context: &Context) -> Vec<Event> {
    // A cron schedule would miss its times.
    if context.record().downtime.is_some() || context.is_scheduled {
        return Vec::new();
    }
    // Operators know a breaker only after a worker has described it.
    let maintenance = if context.workers().is_empty() { None } else { Some(Kind::Maintenance) };
    let kinds = [Kind::Outage, Kind::LongOutage, Kind::LostReplies].into_iter().chain(maintenance);
    let breakers = context.sagas.breakers().len();
    kinds.flat_map(|kind| (0..breakers).map(move |index| kind.of(index))).collect()
}

pub(super) async fn perform(context: &Context, event: Event) -> Result<(), ClientError> {
    let Some(breaker) = context.sagas.breakers().get(usize::from(event.run)).copied() else { return Ok(()) };
    let since = context.now();
    let kind = event.kind;
    // A short downtime ends well within the time that a run may wait at the breaker. A long one outlasts it.
    let duration = match kind {
        Kind::Outage | Kind::LostReplies => breaker.max_wait / 12,
        _ => breaker.max_wait * 3 / 2,
    };
    if kind == Kind::Maintenance {
        let action = OperatorAction::SetMaintenance { breaker: breaker.name.to_owned(), duration: Some(duration) };
        if context.person().perform(&action, "simulated").await?.is_err() {
            return Ok(());
        }
        context.workers().iter().for_each(|worker| worker.read_breakers());
    }
    context.record().downtime = Some(Downtime { breaker: breaker.name, since, until: since.plus(duration), kind });
    Ok(())
}

/// The state of the service that an attempt reaches.
#[derive(Default)]
pub(crate) struct Arrival {
    /// The attempt's failure, if the service is down.
    pub(crate) failure: Option<FailureReport>,
    /// Whether the service performs the request, but its reply is lost.
    pub(crate) loses_reply: bool,
    /// Whether the attempt repeats one that a breaker has excused.
    pub(crate) is_probe: bool,
}

/// Records the start of an attempt.
pub(crate) async fn arrive(context: &Context, (run, call): Call) -> Arrival {
    if !context.has_events || context.sagas.breakers().is_empty() {
        return Arrival::default();
    }
    let read = |run: &Run| Some((context.breaker_of(run, call)?, run.delayed_since(call).is_some()));
    let Ok(Some((breaker, is_probe))) = context.with_run(run, read).await else { return Arrival::default() };
    let mut record = context.record();
    let now = context.now();
    record.breaker_attempts.insert(breaker.name, now);
    let downtime = record.downtime_at(now).filter(|downtime| downtime.breaker == breaker.name);
    let loses_reply = downtime.is_some_and(|downtime| downtime.kind == Kind::LostReplies);
    let failure = if downtime.is_some() && !loses_reply {
        Some(FailureReport::internal(Class::Transient, "simulated", "the service is down"))
    } else {
        None
    };
    Arrival { failure, loses_reply, is_probe }
}
