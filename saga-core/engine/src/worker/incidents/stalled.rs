//! Starts and counts the incidents of limits whose queues stand still. The sweep finds those queues.
//!
//! A limit with keys has one incident, which follows one of its queues. If that one moves while another stands still, the
//! next sweep keeps the incident open.

use super::record::{Extent, Record, RetriedCall};
use crate::runtime::limit_waiters::prefixes_of_queue;
use crate::runtime::shared::Shared;
use crate::worker::limits::stalls::{self, Stall};
use crate::worker::notifier::IncidentCause;
use saga_store::StoreError;
use saga_store::registers::RegisterPage;

/// Starts an incident for the limit of each stall, or confirms the one that it has.
pub(crate) async fn store_stalls(shared: &Shared, stalls: Vec<Stall>) {
    for Stall { queue, run } in stalls {
        let limit = queue.limit.as_str();
        let cause = IncidentCause::Limit { name: limit.to_owned() };
        let mut new = Record::new(cause, None, run.owner, shared.clock.now());
        new.stalled_queue = Some(queue.clone());
        match new.start_or_confirm(shared.incidents.registers()).await {
            Ok(true) => warn!(limit, "the queue at a limit has not moved for an hour: its runs go on waiting"),
            Ok(false) => {}
            Err(error) => warn!(limit, %error, "could not record that a queue stands still; the worker tries again"),
        }
    }
}

/// Returns the stall that keeps the incident open, or `None` if it has ended.
pub(super) async fn current_stall(shared: &Shared, record: &Record) -> Result<Option<Stall>, StoreError> {
    let Some(queue) = &record.stalled_queue else { return Ok(None) };
    stalls::of_queue(shared, shared.incidents.registers(), queue).await
}

/// Returns the extent of the incident, or `None` if its queue no longer stands still.
pub(super) async fn extent(shared: &Shared, record: &Record) -> Result<Option<Extent>, StoreError> {
    let Some(Stall { queue, run }) = current_stall(shared, record).await? else { return Ok(None) };
    let mut runs = 0;
    for prefix in prefixes_of_queue(&queue) {
        runs += RegisterPage::read_queue(shared.incidents.registers(), &prefix).await?.entries.len() as u64;
    }
    let waiting = RetriedCall { run: run.run, saga: run.definition.saga, call: None, step: run.step };
    Ok(Some(Extent { runs, retried: Some(waiting), ..Extent::default() }))
}
