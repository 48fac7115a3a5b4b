//! A queue group: the due runs of one definition, stage and priority, as one queue per tenant.
//!
//! A group's *turn* is a virtual time. Each claimed run adds the group's cost to it, and the group with the earliest
//! turn is served next. For example, a group with cost 2 gets eight runs for each run of a group with cost 16.

use super::queues::{Position, Share, Stage};
use saga_model::run::{Priority, RunId, Timestamp};
use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Included, Unbounded};
use uuid::Uuid;

/// Identifies a group among those of one definition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Rank {
    pub(super) stage: Stage,
    pub(super) priority: Priority,
}

impl Rank {
    pub(super) fn of(share: &Share) -> Rank {
        Rank { stage: share.stage, priority: share.priority }
    }

    /// Returns the virtual time that one claimed run costs its group. A group's share of claims is inverse to it.
    pub(super) fn cost(self) -> u64 {
        let stage = match self.stage {
            Stage::Unwinding => 1,
            Stage::Started => 2,
            Stage::Scheduled | Stage::New => 16,
        };
        match self.priority {
            Priority::High => stage,
            Priority::Low => stage * 64,
            _ => stage * 8,
        }
    }
}

/// The positions between which a queue has its runs. Other workers may have claimed them since.
#[derive(Debug, Clone, Copy)]
pub(super) struct Extent {
    pub(super) first: Position,
    pub(super) last: Position,
}

#[derive(Debug)]
pub(super) struct QueueGroup {
    /// The virtual time of the group's next run. The group with the earliest goes next.
    pub(super) turn: u64,
    /// The position of the run that opened the group. It orders groups with the same turn.
    pub(super) opened: Position,
    /// The tenant that was served last.
    pub(super) after: String,
    queues: BTreeMap<String, Extent>,
}

impl QueueGroup {
    pub(super) fn new(turn: u64, opened: Position, after: String) -> QueueGroup {
        QueueGroup { turn, opened, after, queues: BTreeMap::new() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.queues.is_empty()
    }

    /// Records a due run. Adding it again changes nothing.
    pub(super) fn add(&mut self, tenant: String, position: Position) {
        let extent = self.queues.entry(tenant).or_insert(Extent { first: position, last: position });
        *extent = Extent { first: extent.first.min(position), last: extent.last.max(position) };
    }

    /// Returns the queues in round-robin order.
    pub(super) fn in_turn(&self) -> impl Iterator<Item = (&String, &Extent)> {
        let after = self.after.as_str();
        let later = self.queues.range::<str, _>((Excluded(after), Unbounded));
        later.chain(self.queues.range::<str, _>((Unbounded, Included(after))))
    }

    /// Records that a tenant's queue was served up to `position`, or for `None`, that it is empty.
    pub(super) fn advance(&mut self, tenant: &str, position: Option<Position>) {
        match (self.queues.get_mut(tenant), position) {
            (Some(extent), Some(position)) if position < extent.last => extent.first = successor(position),
            _ => drop(self.queues.remove(tenant)),
        }
    }
}

/// Returns the smallest position after this one.
fn successor((due, run): Position) -> Position {
    match run.0.as_u128().checked_add(1) {
        Some(next) => (due, RunId(Uuid::from_u128(next))),
        None => (Timestamp(due.0.saturating_add(1)), RunId(Uuid::nil())),
    }
}
