//! The in-memory copy of a run's unconsumed inbox items.
//!
//! A signal that the body cannot deserialize is first offered to the other workers. If none of them can read it either,
//! it does not block the run. A program's signal stays in the store and is skipped, and a review tells the owner. For
//! an operator's signal, the journal records that it was discarded, so that the operator can send it again.

use saga_model::decide::directive::Directive;
use saga_model::decide::handover::Unreadable;
use saga_model::decide::unreadable_signals::Burst;
use saga_model::decide::{Binding, BodyState, ChildReports, Command, Item};
use saga_model::exchange::RequestKind;
use saga_model::journal::{Entry, Run};
use saga_model::run::{RunId, Timestamp};
use saga_store::metrics;
use saga_store::{InboxItem, ReviewChange};
use std::collections::BTreeMap;

#[derive(Debug, Default)]
pub(super) struct Inbox {
    /// All items but the reports of children.
    pub(super) items: Vec<Item>,
    /// The arrival time of each item.
    pub(super) arrived: Vec<Timestamp>,
    /// The bindings of the items that have one, by item number.
    pub(super) bindings: BTreeMap<u64, Binding>,
    pub(super) reports: ChildReports,
    /// For each signal that the body has waited for, the highest item number up to which all can be deserialized.
    readable: Vec<(&'static str, u64)>,
    /// The operators who sent the signals among the items, by item number.
    operators: BTreeMap<u64, String>,
    /// The latest burst of unreadable signals from programs.
    pub(super) unreadable: Burst,
    /// An unreadable signal that is not skipped yet, because another worker may be able to read it.
    pub(super) held_signal: Option<Unreadable>,
    /// The reviews that open if no such worker comes.
    pub(super) held_reviews: Vec<ReviewChange>,
    /// The highest item number read from the store.
    pub(super) seen: u64,
}

impl Inbox {
    pub(super) fn push(&mut self, item: Item, at: Timestamp) {
        match item.command {
            Command::ChildReported { call, report } => self.reports.insert(call, item.number, report, at),
            _ => {
                self.items.push(item);
                self.arrived.push(at);
            }
        }
    }

    /// Remembers the sender of a signal if it is an operator. Only operators give a reason for a signal.
    pub(super) fn note_sender(&mut self, item: &Item, stored: &InboxItem) {
        if item.signal().is_some() && !stored.note.is_empty() {
            self.operators.insert(item.number, stored.by.clone());
        }
    }

    pub(super) fn is_from_operator(&self, item: u64) -> bool {
        self.operators.contains_key(&item)
    }

    /// Removes the item that `entry` consumes, if any.
    pub(super) fn consume(&mut self, entry: &Entry) {
        let Some(number) = entry.inbox_item() else { return };
        if let Entry::ChildReported { call, .. } = entry {
            self.reports.remove(*call, number);
            return;
        }
        self.operators.remove(&number);
        self.bindings.remove(&number);
        if let Some(position) = self.items.iter().position(|item| item.number == number) {
            self.items.remove(position);
            self.arrived.remove(position);
        }
    }

    /// Removes the items that `run` has consumed.
    pub(super) fn remove_taken(&mut self, run: &Run) {
        self.retain(|item, _| !run.has_taken(item.number));
        self.operators.retain(|number, _| !run.has_taken(*number));
        self.bindings.retain(|number, _| !run.has_taken(*number));
        self.reports.retain(|number| !run.has_taken(number));
    }

    /// Removes the `items` that `keep` rejects. Calls `keep` once for each item, with its arrival time.
    fn retain(&mut self, mut keep: impl FnMut(&mut Item, Timestamp) -> bool) {
        let items = std::mem::take(&mut self.items);
        let arrived = std::mem::take(&mut self.arrived);
        for (mut item, at) in items.into_iter().zip(arrived) {
            if keep(&mut item, at) {
                self.items.push(item);
                self.arrived.push(at);
            }
        }
    }

    pub(super) fn has_cancel(&self) -> bool {
        self.items.iter().any(|item| matches!(item.command, Command::Cancel { .. }))
    }

    /// Records that all signals with this name are about to be checked. Returns the item number of the previous check.
    fn mark_readable(&mut self, name: &'static str) -> u64 {
        let last = self.items.last().map_or(0, |item| item.number);
        match self.readable.iter_mut().find(|(known, _)| *known == name) {
            Some((_, checked)) => std::mem::replace(checked, last.max(*checked)),
            None => {
                self.readable.push((name, last));
                0
            }
        }
    }

    /// Drops the signals that the body waits for but cannot deserialize, or replaces them with a directive to discard
    /// them. Each is checked once.
    pub(super) fn skip_unreadable(&mut self, run: RunId, body: &BodyState) {
        let BodyState::Pending(requests) = body else { return };
        if self.items.is_empty() || self.held_signal.is_some() || !requests.has_signal() {
            return;
        }
        for request in requests.iter() {
            let RequestKind::Signal { name, reads, .. } = &request.kind else { continue };
            let checked = self.mark_readable(name);
            if self.items.last().is_none_or(|last| last.number <= checked) {
                continue;
            }
            let mut operators = std::mem::take(&mut self.operators);
            self.retain(|item, at| match &item.command {
                Command::Signal { name: signal, payload } if item.number > checked && signal == name => {
                    let Err(error) = (reads.matching)(payload) else { return true };
                    metrics::counter!("saga_signals_skipped_total", "signal" => *name).increment(1);
                    warn!(%run, signal = name, number = item.number, %error, "skipped a signal that the saga cannot deserialize: send it again with the expected type");
                    // A program's signal is only skipped.
                    let Some(by) = operators.remove(&item.number) else { return false };
                    let discard = Directive::DiscardSignal { signal: signal.clone(), by, at };
                    let Ok(command) = discard.to_command() else { return false };
                    item.command = command;
                    true
                }
                _ => true,
            });
            self.operators = operators;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use saga_model::exchange::{Request, SignalReader};
    use saga_model::payload::Payload;
    use saga_model::run::CallNumber;
    use std::sync::atomic::{AtomicUsize, Ordering};

    #[test]
    fn each_queued_signal_is_checked_once() {
        static READS: AtomicUsize = AtomicUsize::new(0);
        let matching = |payload: &Payload| {
            READS.fetch_add(1, Ordering::Relaxed);
            payload.read::<u32>().map(|_| None)
        };
        let reads = SignalReader { matching, ..SignalReader::ANY };
        let kind = RequestKind::Signal { name: "go", matching: None, limit: None, reads };
        let body = BodyState::Pending([Request { call: CallNumber(0), kind, position: None }].into_iter().collect());
        let mut inbox = Inbox::default();
        for (number, json) in (1..).zip(["1", "null", "3", "4", "null", "6"]) {
            let command = Command::Signal { name: "go".to_owned(), payload: Payload::from_bytes(json.as_bytes()) };
            inbox.push(Item { number, command }, Timestamp(0));
            (0..3).for_each(|_| inbox.skip_unreadable(RunId::fresh(), &body));
        }
        assert_eq!(inbox.items.iter().map(|item| item.number).collect::<Vec<_>>(), [1, 3, 4, 6]);
        assert_eq!(READS.load(Ordering::Relaxed), 6);
    }
}
