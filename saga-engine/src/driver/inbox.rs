//! What arrived for a run in memory and was not taken up.
//!
//! Decides that a message which the body cannot read stops nothing: it is left where it is, and the next one is taken.

use saga_model::decide::{BodyState, Command, Item};
use saga_model::exchange::RequestKind;
use saga_model::run::{RunId, Timestamp};

#[derive(Debug, Default)]
pub(super) struct Inbox {
    pub(super) items: Vec<Item>,
    /// When each of them arrived.
    pub(super) arrived: Vec<Timestamp>,
    /// The number up to which the store was read.
    pub(super) seen: u64,
}

impl Inbox {
    pub(super) fn push(&mut self, item: Item, at: Timestamp) {
        self.items.push(item);
        self.arrived.push(at);
    }

    /// Keeps those with a number for which `wanted` holds.
    pub(super) fn retain(&mut self, wanted: impl Fn(&Item) -> bool) {
        let mut kept = self.items.iter().map(&wanted).collect::<Vec<bool>>().into_iter();
        self.arrived.retain(|_| kept.next().unwrap_or_default());
        self.items.retain(wanted);
    }

    pub(super) fn has_a_cancel(&self) -> bool {
        self.items.iter().any(|item| matches!(item.command, Command::Cancel { .. }))
    }

    /// Leaves out the signals for which the body waits, and which it cannot read.
    pub(super) fn skip_unreadable(&mut self, run: RunId, at: &BodyState) {
        let BodyState::Pending(requests) = at else { return };
        if self.items.is_empty() {
            return;
        }
        for request in requests.iter() {
            let RequestKind::Signal { name, reads, .. } = &request.kind else { continue };
            self.retain(|item| match &item.command {
                Command::Signal { name: signal, payload } if signal == name => reads.0(payload).map_or_else(
                    |error| {
                        metrics::counter!("saga_signals_skipped_total", "signal" => *name).increment(1);
                        tracing::warn!(%run, signal = name, number = item.number, %error, "skipped a signal that the saga cannot read: send it again in the right form");
                        false
                    },
                    |_| true,
                ),
                _ => true,
            });
        }
    }
}
