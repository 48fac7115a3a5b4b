//! The requests of a body that have no answer yet.
//!
//! Most decisions ask one question of them: which request got its result first in the journal? The body receives that
//! answer next. [`PendingRequests::first_recorded`] finds it.
//!
//! With a few requests, it scans them all. But a fan-out of 10,000 steps would then scan 10,000 requests for each of
//! its 10,000 answers, so a body with many requests also has a [`ResultIndex`]. That index is a cache, and may lag:
//!
//! - A decision cannot change it. The driver updates it between decisions, with [`PendingRequests::sync_with_journal`].
//! - It remembers how far it has read the journal's results and the body's requests. A lookup scans whatever was added
//!   to either since, so an index that lags is slower, but never wrong.
//! - An answered or withdrawn request is not removed from it at once. A lookup skips it, and a later update drops it.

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
    /// `None` while there are only a few requests.
    index: Option<Box<ResultIndex>>,
    fan_outs: FanOuts,
}

/// The requests whose results were in the journal at the last update.
///
/// A request and its result can come in either order. Normally the request waits for its result, but in a replay the
/// result is there first. The index therefore follows both lists.
#[derive(Debug, Clone, Default)]
struct ResultIndex {
    /// The results, oldest first. Some of their requests may have been answered or withdrawn since.
    results: BTreeSet<RecordedResult>,
    /// The number of [`Run::settled_calls`] that the index has read.
    results_read: usize,
    /// The first call whose request the index has not read.
    first_unread_request: u32,
}

/// The result of a call in the journal. Results sort in the order in which the body must receive them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct RecordedResult {
    /// The sequence number of the entry that gave the call its result.
    sequence: u64,
    call: CallNumber,
}

impl PendingRequests {
    /// Returns the request that got its result first, and its call in the journal.
    pub(crate) fn first_recorded<'a>(&self, run: &'a Run) -> Option<(&Request, &'a CallState)> {
        let first = match &self.index {
            None => earliest(self.iter().filter_map(|request| result_of(run, request)))?,
            Some(index) => {
                let first_indexed = index.results.iter().copied().find(|result| self.wants_answer(result.call));
                earliest(self.unindexed_results(run, index).chain(first_indexed))?
            }
        };
        let request = self.get(first.call)?;
        let known = run.calls.get(first.call.0 as usize)?;
        Some((request, known))
    }

    /// Indexes the requests and results that were added since the last call, so that the next decision need not look at
    /// every request. No decision depends on whether it is called. `run` must always be the same run, and only grow.
    pub fn sync_with_journal(&mut self, run: &Run) {
        if self.requests.len() <= FEW {
            self.index = None;
            return;
        }
        let result_count = run.settled_calls().len();
        let mut index = match self.index.take() {
            Some(index) => index,
            // A new index reads every request, which finds all their results. It can skip the list of results.
            None => Box::new(ResultIndex { results_read: result_count, ..ResultIndex::default() }),
        };

        let new_results: Vec<_> = self.unindexed_results(run, &index).collect();
        index.results.extend(new_results);
        index.results_read = result_count;
        if let Some(last) = self.requests.values_from(CallNumber(index.first_unread_request)).last() {
            index.first_unread_request = last.call.0 + 1;
        }
        // Requests are answered oldest result first, so the obsolete results collect at the front.
        while index.results.first().is_some_and(|result| !self.wants_answer(result.call)) {
            index.results.pop_first();
        }
        self.index = Some(index);
    }

    /// Returns the results that the index lacks, because the result or its request is newer than the last update.
    fn unindexed_results(&self, run: &Run, index: &ResultIndex) -> impl Iterator<Item = RecordedResult> {
        let newly_settled = run.settled_calls().get(index.results_read..).unwrap_or_default();
        let with_new_result = newly_settled.iter().filter_map(|call| self.get(*call));
        let new_requests = self.requests.values_from(CallNumber(index.first_unread_request));
        with_new_result.chain(new_requests).filter_map(|request| result_of(run, request))
    }

    /// Returns whether the body has requested this call, and has neither received its answer nor withdrawn it.
    fn wants_answer(&self, call: CallNumber) -> bool {
        self.get(call).is_some_and(|request| !matches!(request.kind, RequestKind::Withdrawn))
    }

    /// Adds the body's next request. If it withdraws earlier requests, placeholders replace those.
    pub fn push(&mut self, request: Request) {
        // A branch can lose before its call is journaled. The placeholder keeps its number, so that there is no gap.
        for &call in withdrawn_by(&request) {
            if let Some(lost) = self.requests.get_mut(call) {
                let kind = std::mem::replace(&mut lost.kind, RequestKind::Withdrawn);
                self.uncount(&kind);
            }
        }
        self.count(&request.kind);
        self.requests.insert(request.call, request);
    }

    /// Removes a request that was answered, and the placeholders of the requests that it withdrew.
    pub fn remove(&mut self, call: CallNumber) {
        let Some(answered) = self.take(call) else { return };
        for &lost in withdrawn_by(&answered) {
            self.take(lost);
        }
    }

    fn take(&mut self, call: CallNumber) -> Option<Request> {
        let request = self.requests.remove(call)?;
        self.uncount(&request.kind);
        Some(request)
    }

    fn count(&mut self, kind: &RequestKind) {
        match kind {
            RequestKind::Signal { .. } => self.signals += 1,
            RequestKind::Withdraw { .. } => self.withdrawals += 1,
            _ => {}
        }
    }

    fn uncount(&mut self, kind: &RequestKind) {
        match kind {
            RequestKind::Signal { .. } => self.signals -= 1,
            RequestKind::Withdraw { .. } => self.withdrawals -= 1,
            _ => {}
        }
    }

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

    pub(crate) fn fan_outs(&self) -> &FanOuts {
        &self.fan_outs
    }

    /// Returns the request of a call, unless it has been answered.
    pub fn get(&self, call: CallNumber) -> Option<&Request> {
        self.requests.get(call)
    }

    /// Returns the requests that are not in the journal yet, in call order.
    pub(crate) fn not_journaled(&self, run: &Run) -> impl Iterator<Item = &Request> + Clone {
        self.requests.values_from(CallNumber(u32::try_from(run.calls.len()).unwrap_or(u32::MAX)))
    }

    /// Returns whether a request that is not in the journal yet withdraws other calls.
    pub(crate) fn has_new_withdrawal(&self, run: &Run) -> bool {
        self.withdrawals > 0 && self.not_journaled(run).any(|new| matches!(new.kind, RequestKind::Withdraw { .. }))
    }
}

impl FromIterator<Request> for PendingRequests {
    fn from_iter<I: IntoIterator<Item = Request>>(requests: I) -> Self {
        let mut pending = PendingRequests::default();
        for request in requests {
            pending.push(request);
        }
        pending
    }
}

/// Returns the result of a request, if the journal has one and the body has not withdrawn the request.
fn result_of(run: &Run, request: &Request) -> Option<RecordedResult> {
    if matches!(request.kind, RequestKind::Withdrawn) {
        return None;
    }
    let sequence = run.calls.get(request.call.0 as usize)?.settled()?;
    Some(RecordedResult { sequence, call: request.call })
}

fn earliest(results: impl Iterator<Item = RecordedResult>) -> Option<RecordedResult> {
    results.min_by_key(|result| (result.sequence, result.call))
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
            let mut run = new_run();
            let mut next = 12;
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
                    _ => pending.sync_with_journal(&run),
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
            pending.sync_with_journal(&run);
            let index = pending.index.as_ref().unwrap();
            assert_eq!(pending.unindexed_results(&run, index).count(), 0);
            assert_eq!(index.results.first().map(|first| first.call), Some(call));
            pending.remove(call);
        }
    }
}
