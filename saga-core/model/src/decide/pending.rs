//! The requests of a body that have no answer yet.

use crate::exchange::{FanOuts, Request, RequestKind};
use crate::journal::{CallState, Run};
use crate::run::CallNumber;
use crate::sparse::SparseMap;
use std::collections::BTreeSet;

/// Up to this many requests, a scan is cheaper than an index.
const FEW: usize = 8;

/// The unanswered requests of a body, in call order. Concurrent branches can have one each.
#[derive(Debug, Clone, Default)]
pub struct PendingRequests {
    requests: SparseMap<CallNumber, Request>,
    /// The number of waits for signals.
    signals: usize,
    /// The number of requests that withdraw other calls.
    withdrawals: usize,
    recorded: Option<Box<Recorded>>,
    fan_outs: FanOuts,
}

/// An index of the requests whose results are in the journal. See [`PendingRequests::catch_up`].
#[derive(Debug, Clone, Default)]
struct Recorded {
    /// The indexed calls, each after the sequence number of its result. Some may have been answered since.
    calls: BTreeSet<(u64, CallNumber)>,
    /// The number of [`Run::settled_calls`] that were looked at.
    results_seen: usize,
    /// The first call whose request was not looked at.
    next_request: u32,
}

impl PendingRequests {
    /// Returns whether the body waits for nothing.
    pub fn is_empty(&self) -> bool {
        self.requests.is_empty()
    }

    /// Returns the requests in call order.
    pub fn iter(&self) -> impl Iterator<Item = &Request> {
        self.requests.values()
    }

    /// Returns whether any request waits for a signal.
    pub fn has_signal(&self) -> bool {
        self.signals > 0
    }

    /// Adds the fan-outs that the body has reached.
    #[must_use]
    pub fn with_fan_outs(self, fan_outs: FanOuts) -> PendingRequests {
        PendingRequests { fan_outs, ..self }
    }

    pub(super) fn fan_outs(&self) -> &FanOuts {
        &self.fan_outs
    }

    /// Adds the body's next request. If it withdraws earlier requests, placeholders replace those.
    pub fn push(&mut self, request: Request) {
        for &call in withdrawn_by(&request) {
            if let Some(lost) = self.requests.get_mut(call) {
                let kind = std::mem::replace(&mut lost.kind, RequestKind::Withdrawn);
                self.uncount(&kind);
            }
        }
        self.signals += usize::from(matches!(request.kind, RequestKind::Signal { .. }));
        self.withdrawals += usize::from(matches!(request.kind, RequestKind::Withdraw { .. }));
        self.requests.insert(request.call, request);
    }

    /// Removes a request that was answered, and the placeholders of the requests that it withdrew.
    pub fn remove(&mut self, call: CallNumber) {
        if let Some(answered) = self.take(call) {
            withdrawn_by(&answered).iter().for_each(|lost| drop(self.take(*lost)));
        }
    }

    fn take(&mut self, call: CallNumber) -> Option<Request> {
        let request = self.requests.remove(call)?;
        self.uncount(&request.kind);
        Some(request)
    }

    fn uncount(&mut self, kind: &RequestKind) {
        self.signals -= usize::from(matches!(kind, RequestKind::Signal { .. }));
        self.withdrawals -= usize::from(matches!(kind, RequestKind::Withdraw { .. }));
    }

    /// Indexes the requests and results that were added since the last call, so that the next decision need not look at
    /// every request. No decision depends on whether it is called. `run` must always be the same run, and only grow.
    pub fn catch_up(&mut self, run: &Run) {
        if self.requests.len() <= FEW {
            self.recorded = None;
            return;
        }
        let results = run.settled_calls();
        let mut recorded = self
            .recorded
            .take()
            .unwrap_or_else(|| Box::new(Recorded { results_seen: results.len(), ..Recorded::default() }));
        let new: Vec<_> = self.unindexed(run, &recorded).collect();
        recorded.calls.extend(new);
        while recorded.calls.first().is_some_and(|(_, call)| self.wanted(*call).is_none()) {
            recorded.calls.pop_first();
        }
        recorded.results_seen = results.len();
        if let Some(last) = self.requests.values_from(CallNumber(recorded.next_request)).last() {
            recorded.next_request = last.call.0 + 1;
        }
        self.recorded = Some(recorded);
    }

    /// Returns the request that got its result first, and its call in the journal.
    pub(super) fn first_recorded<'a>(&self, run: &'a Run) -> Option<(&Request, &'a CallState)> {
        let (_, call) = match &self.recorded {
            Some(recorded) => {
                let indexed = recorded.calls.iter().find(|(_, call)| self.wanted(*call).is_some());
                earliest(self.unindexed(run, recorded).chain(indexed.copied()))
            }
            None => earliest(self.iter().filter_map(|request| result_of(run, request))),
        }?;
        Some((self.get(call)?, run.calls.get(call.0 as usize)?))
    }

    fn unindexed(&self, run: &Run, recorded: &Recorded) -> impl Iterator<Item = (u64, CallNumber)> {
        let new_results = run.settled_calls().get(recorded.results_seen..).unwrap_or_default();
        let new_requests = self.requests.values_from(CallNumber(recorded.next_request));
        let requests = new_results.iter().filter_map(|call| self.get(*call)).chain(new_requests);
        requests.filter_map(|request| result_of(run, request))
    }

    fn wanted(&self, call: CallNumber) -> Option<&Request> {
        self.get(call).filter(|request| !matches!(request.kind, RequestKind::Withdrawn))
    }

    /// Returns the request of a call, unless it has been answered.
    pub fn get(&self, call: CallNumber) -> Option<&Request> {
        self.requests.get(call)
    }

    /// Returns the requests that are not in the journal yet, in call order.
    pub(super) fn not_journaled(&self, run: &Run) -> impl Iterator<Item = &Request> + Clone {
        self.requests.values_from(CallNumber(u32::try_from(run.calls.len()).unwrap_or(u32::MAX)))
    }

    /// Returns whether a request that is not in the journal yet withdraws other calls.
    pub(super) fn has_new_withdrawal(&self, run: &Run) -> bool {
        self.withdrawals > 0 && self.not_journaled(run).any(|new| matches!(new.kind, RequestKind::Withdraw { .. }))
    }
}

impl FromIterator<Request> for PendingRequests {
    fn from_iter<I: IntoIterator<Item = Request>>(requests: I) -> Self {
        let mut pending = PendingRequests::default();
        requests.into_iter().for_each(|request| pending.push(request));
        pending
    }
}

/// Returns the sequence number of the request's result and its call, if it has a result that the body wants.
fn result_of(run: &Run, request: &Request) -> Option<(u64, CallNumber)> {
    let settled = run.calls.get(request.call.0 as usize)?.settled()?;
    (!matches!(request.kind, RequestKind::Withdrawn)).then_some((settled, request.call))
}

fn earliest(results: impl Iterator<Item = (u64, CallNumber)>) -> Option<(u64, CallNumber)> {
    results.min_by_key(|(settled, call)| (*settled, *call))
}

/// Returns the calls that a request ends and undoes, such as those of the branches that lost a race.
fn withdrawn_by(request: &Request) -> &[CallNumber] {
    match &request.kind {
        RequestKind::Withdraw { calls } => calls,
        _ => &[],
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::journal::Entry;
    use crate::run::{RunId, Timestamp};
    use proptest::prelude::*;

    fn apply(run: &mut Run, entry: &str) {
        // The fold rejects the end of a wait that has already ended, or has not begun.
        let _ = run.apply(&serde_json::from_str(entry).unwrap(), Timestamp(0));
    }

    fn new_run() -> Run {
        let first: Entry =
            serde_json::from_str(r#"{"started":{"saga":"s","version":1,"fingerprint":7,"inputs":"{}"}}"#).unwrap();
        Run::begin(RunId(uuid::Uuid::nil()), &first, Timestamp(0)).unwrap()
    }

    fn begin_sleep(run: &mut Run) {
        let call = run.calls.len();
        apply(run, &format!(r#"{{"wait_started":{{"call":{call},"wait":{{"sleep":{{"length":1}}}}}}}}"#));
        assert_eq!(run.calls.len(), call + 1);
    }

    fn end_sleep(run: &mut Run, call: u32) {
        apply(run, &format!(r#"{{"wait_elapsed":{{"call":{call}}}}}"#));
    }

    fn request(call: u32) -> Request {
        Request { call: CallNumber(call), kind: RequestKind::Now, position: None }
    }

    proptest! {
        #[test]
        fn the_index_finds_the_same_answer_as_a_scan(events in proptest::collection::vec((0..9, 0..30_u32), 0..200)) {
            let (mut run, mut next) = (new_run(), 12);
            let mut pending: PendingRequests = (0..next).map(request).collect();
            for (event, call) in events {
                match event {
                    0 | 1 => begin_sleep(&mut run),
                    2 | 3 => end_sleep(&mut run, call),
                    4 | 5 => {
                        let withdraws = call < 3;
                        let kind = RequestKind::Withdraw { calls: vec![CallNumber(next / 2)] };
                        pending.push(if withdraws { Request { kind, ..request(next) } } else { request(next) });
                        next += 1;
                    }
                    6 => pending.remove(pending.first_recorded(&run).map_or(CallNumber(call), |(first, _)| first.call)),
                    _ => pending.catch_up(&run),
                }
                let wanted = pending.iter().filter(|request| request.kind != RequestKind::Withdrawn);
                let settled =
                    wanted.filter_map(|asked| Some((run.calls.get(asked.call.0 as usize)?.settled()?, asked)));
                let scanned = settled.min_by_key(|(settled, _)| *settled).map(|(_, request)| request);
                prop_assert_eq!(pending.first_recorded(&run).map(|(request, _)| request), scanned);
                let withdrawals = pending.iter().filter(|request| !withdrawn_by(request).is_empty());
                prop_assert_eq!(pending.withdrawals, withdrawals.count());
            }
        }
    }

    #[test]
    fn a_replay_leaves_nothing_to_scan() {
        let mut run = new_run();
        (0..100).for_each(|_| begin_sleep(&mut run));
        (0..100).rev().for_each(|call| end_sleep(&mut run, call));
        let mut pending: PendingRequests = (0..100).map(request).collect();
        for call in (20..100).rev().map(CallNumber) {
            pending.catch_up(&run);
            let recorded = pending.recorded.as_ref().unwrap();
            assert_eq!(pending.unindexed(&run, recorded).count(), 0);
            assert_eq!(recorded.calls.first().map(|(_, first)| *first), Some(call));
            pending.remove(call);
        }
    }
}
