//! Removes ended runs from the memory store. [`OperatorStore::removable`](crate::OperatorStore::removable) states
//! the rule.

use super::state::{Held, Runs};
use crate::{Changed, rules};
use saga_model::journal::{Entry, Reason};
use saga_model::run::{RunId, Timestamp};
use std::collections::{HashMap, HashSet};
use std::time::Duration;

impl Runs {
    pub(super) fn purge(&mut self, ended_for: Duration, limit: u32, now: Timestamp) -> Changed {
        let is_old = |run: &RunId| self.runs.get(run).is_some_and(|held| held.row.updated < now.minus(ended_for));
        let oldest_first = self.created.iter().map(|(_, run)| *run).filter(is_old).collect();
        self.remove(oldest_first, limit)
    }

    /// Removes the first of these runs that nothing needs any more.
    pub(super) fn remove(&mut self, runs: Vec<RunId>, limit: u32) -> Changed {
        let mut gone = self.removable(runs);
        gone.truncate(rules::page(limit));
        for run in &gone {
            let Some(held) = self.runs.remove(run) else { continue };
            self.created.remove(&(held.row.created, *run));
            self.ids.remove(run);
            self.keys.remove(&(held.row.tenant.clone(), held.row.key.clone()));
            self.reviews.retain(|(of, _), _| of != run);
            self.to_tell.retain(|(of, _), _| of != run);
            self.desk.arranged.retain(|(of, _), _| of != run);
            self.hand_over_ids(held);
        }
        self.sent_once.retain(|(tenant, key, _), run| {
            self.runs.contains_key(run) && self.keys.contains_key(&(tenant.clone(), key.clone()))
        });
        Changed::Purged(gone)
    }

    pub(super) fn removable(&self, mut runs: Vec<RunId>) -> Vec<RunId> {
        let needed = self.needed_by_open_runs();
        let is_disputed = |run: RunId| {
            let mut reviews = self.reviews.range((run, 0)..=(run, u32::MAX));
            reviews.any(|(_, row)| row.settled.is_none() && row.reason == Reason::Discrepancy)
        };
        runs.retain(|run| {
            self.runs.get(run).is_some_and(|held| {
                held.row.state.is_terminal() && !is_disputed(*run) && !needed.contains(run) && !self.holds_answers(held)
            })
        });
        runs
    }

    /// The ancestors and descendants of open runs, and the owners of their blobs.
    fn needed_by_open_runs(&self) -> HashSet<RunId> {
        let parent = |held: &Held| match held.entries("started").next()? {
            Entry::Started { parent, .. } => Some((held.row.run, parent?.run)),
            _ => None,
        };
        let parents: HashMap<RunId, RunId> = self.runs.values().filter_map(parent).collect();
        let ancestors = |run: &RunId| std::iter::successors(parents.get(run), |run| parents.get(run)).copied();
        let is_open = |run: RunId| self.runs.get(&run).is_some_and(|held| !held.row.state.is_terminal());
        let mut needed: HashSet<RunId> = parents.keys().filter(|run| ancestors(run).any(is_open)).copied().collect();
        for open in self.runs.values().filter(|held| !held.row.state.is_terminal()) {
            needed.extend(ancestors(&open.row.run));
            for entry in open.entries("uses_blobs") {
                if let Entry::UsesBlobs { owners } = entry {
                    needed.extend(owners);
                }
            }
        }
        needed
    }

    /// Whether `ask_once` may still read an answer from this ended turn.
    fn holds_answers(&self, held: &Held) -> bool {
        let Some(open) = self.open_turn_after(held) else { return false };
        // Items from before the turn's creation are inherited.
        let received = held.inbox.iter().filter(|item| item.taken >= Some(held.row.created));
        let mut holders = received.filter_map(|item| self.item_with_id(open, item.once.as_deref()?));
        held.journal.iter().any(|entry| entry.kind == "request_answered")
            && holders.any(|(turn, _)| turn == held.row.run)
    }

    /// The open run that has the key which this turn has handed over.
    fn open_turn_after(&self, held: &Held) -> Option<RunId> {
        let key = Some(rules::original_key(&held.row.key, held.row.run)).filter(|key| *key != held.row.key)?;
        let open = self.find(&held.row.tenant, key).filter(|row| !row.state.is_terminal());
        open.map(|row| row.run)
    }

    /// Moves the items with a deduplication ID from a removed turn to the open one.
    fn hand_over_ids(&mut self, removed: Held) {
        let Some(open) = self.open_turn_after(&removed).and_then(|run| self.runs.get_mut(&run)) else { return };
        for item in removed.inbox.into_iter().filter(|item| item.taken.is_some()) {
            let Some(once) = item.once.clone() else { continue };
            // Without this record, the item is of an earlier saga whose key was freed.
            if self.sent_once.get(&(open.row.tenant.clone(), open.row.key.clone(), once)) == Some(&removed.row.run) {
                open.inbox.push(item);
            }
        }
    }
}
