//! The passes that a run asks its breakers for, and which of its calls get them.

use crate::decide::Situation;
use crate::journal::{BreakerPass, BreakerWait, Entry, Run};
use crate::outage::Demand;
use crate::run::Timestamp;
use std::collections::BTreeMap;

/// Returns the places that the run needs in the queues of breakers: the breaker's name, the calls, and the time at
/// which the first of them started to wait.
pub fn demands(run: &Run) -> Vec<(&str, Demand, Timestamp)> {
    let mut places = BTreeMap::new();
    for BreakerWait { hold, at, .. } in waiting(run) {
        let empty = (hold.breaker.as_str(), Demand { calls: 0, lane: hold.lane }, *at);
        let (_, demand, since) = places.entry((&hold.breaker, hold.lane)).or_insert(empty);
        demand.calls += 1;
        *since = *at.min(since);
    }
    places.into_values().collect()
}

/// Returns the entry that gives the passes in an inbox item to the calls that have waited longest.
pub(crate) fn take_passes(at: &Situation<'_>, item: u64, breaker: &str, passes: Demand, issued: Timestamp) -> Entry {
    let mut waits: Vec<&BreakerWait> =
        waiting(at.run).filter(|wait| wait.hold.breaker == breaker && wait.hold.lane == passes.lane).collect();
    waits.sort_unstable_by_key(|wait| (wait.at, wait.hold.call));
    waits.truncate(passes.calls as usize);
    if waits.is_empty() {
        return Entry::Dismissed { item, why: format!("no call waits at the breaker `{breaker}`") };
    }
    Entry::BreakerPassed(BreakerPass { item, calls: waits.iter().map(|wait| wait.hold.call).collect(), issued })
}

/// Returns the calls that could use a pass now. Those of a run in review or in a pause could not.
fn waiting(run: &Run) -> impl Iterator<Item = &BreakerWait> {
    let is_stopped = run.open_review().is_some() || run.paused().is_some();
    run.breaker_waits().filter(move |wait| wait.pass.is_none() && !is_stopped)
}
