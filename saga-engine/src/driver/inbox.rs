//! The in-memory copy of a run's unconsumed inbox items.
//!
//! A signal that the body cannot deserialize does not block the run. It stays in the store and is skipped.

use saga_model::decide::{BodyState, ChildReports, Command, Item};
use saga_model::exchange::RequestKind;
use saga_model::journal::{Entry, Run};
use saga_model::run::{RunId, Timestamp};

#[derive(Debug, Default)]
pub(super) struct Inbox {
    /// All items but the reports of children.
    pub(super) items: Vec<Item>,
    /// The arrival time of each item.
    pub(super) arrived: Vec<Timestamp>,
    pub(super) reports: ChildReports,
    /// The highest item number read from the store.
    pub(super) seen: u64,
}

impl Inbox {
    pub(super) fn push(&mut self, item: Item, at: Timestamp) {
        match item.command {
            Command::ChildReported { call, report } => self.reports.insert(call, item.number, report),
            _ => {
                self.items.push(item);
                self.arrived.push(at);
            }
        }
    }

    /// Removes the item that `entry` consumes, if any.
    pub(super) fn consume(&mut self, entry: &Entry) {
        match (entry, entry.inbox_item()) {
            (Entry::ChildReported { call, .. }, Some(number)) => self.reports.remove(*call, number),
            (_, Some(number)) => self.retain(|item| item.number != number),
            (_, None) => {}
        }
    }

    /// Removes the items that `run` has consumed.
    pub(super) fn remove_taken(&mut self, run: &Run) {
        self.retain(|item| !run.has_taken(item.number));
        self.reports.retain(|number| !run.has_taken(number));
    }

    /// Removes the `items` that `keep` rejects. Calls `keep` once for each item.
    fn retain(&mut self, keep: impl Fn(&Item) -> bool) {
        let entries = self.items.drain(..).zip(self.arrived.drain(..));
        (self.items, self.arrived) = entries.filter(|(item, _)| keep(item)).unzip();
    }

    pub(super) fn has_cancel(&self) -> bool {
        self.items.iter().any(|item| matches!(item.command, Command::Cancel { .. }))
    }

    /// Drops the signals that the body waits for but cannot deserialize.
    pub(super) fn skip_unreadable(&mut self, run: RunId, body: &BodyState) {
        let BodyState::Pending(requests) = body else { return };
        if self.items.is_empty() || !requests.has_signal() {
            return;
        }
        for request in requests.iter() {
            let RequestKind::Signal { name, reads, .. } = &request.kind else { continue };
            self.retain(|item| match &item.command {
                Command::Signal { name: signal, payload } if signal == name => {
                    let Err(error) = reads.0(payload) else { return true };
                    metrics::counter!("saga_signals_skipped_total", "signal" => *name).increment(1);
                    warn!(%run, signal = name, number = item.number, %error, "skipped a signal that the saga cannot deserialize: send it again with the expected type");
                    false
                }
                _ => true,
            });
        }
    }
}
