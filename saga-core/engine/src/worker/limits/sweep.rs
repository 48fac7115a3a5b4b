//! Finds the stored queues that no worker serves or that stand still, and removes the registers of unused keys.
//!
//! A *stored queue* holds the runs that have released their lease to wait at a limit. A worker *serves* it by waking
//! them when they get a permit. A *key* is the value of a step's `limit_key`, and has its own register in the store.

use super::ledger::{Ledger, prefix_of_keys, queue_of, register_of};
use super::stalls::{self, Stall};
use crate::runtime::concurrent::try_join_all;
use crate::runtime::limit_order::Rank;
use crate::runtime::limit_waiters::{PREFIX, Waiter, lane, prefix_of};
use crate::runtime::queue_place::QueuePlace;
use crate::runtime::shared::Shared;
use crate::worker::queues::release_removed;
use saga_store::registers::families::LIMIT_KEY;
use saga_store::registers::{Register, RegisterPage};
use saga_store::{RegisterStore, StoreError};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The most pages of keys in one sweep. It continues past the first only while it finds something to remove.
const MAX_PAGES: usize = 50;

/// The names at which the next sweep continues.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct LimitSweep {
    next_queue: Option<String>,
    next_keys: BTreeMap<String, String>,
}

struct Context<'a> {
    shared: &'a Shared,
    registers: &'a dyn RegisterStore,
    /// The IDs of the live workers. They are read on first use.
    workers: Option<BTreeSet<String>>,
    stalls: Vec<Stall>,
}

impl LimitSweep {
    /// Returns the stalls on the pages that it has read.
    pub(crate) async fn run(&mut self, shared: &Shared) -> Result<Vec<Stall>, StoreError> {
        let Some(registers) = shared.store.registers() else { return Ok(Vec::new()) };
        let mut context = Context { shared, registers, workers: None, stalls: Vec::new() };
        // A worker that stops can leave many queues, so continue while a page has any that it left.
        loop {
            let (has_orphans, next) = context.adopt_queues(self.next_queue.as_deref()).await?;
            self.next_queue = next;
            if !has_orphans || self.next_queue.is_none() {
                break;
            }
        }
        for limit in shared.limits.with_keys() {
            for _ in 0..MAX_PAGES {
                let (has_removed, next) = context.remove_keys(limit, self.next_keys.remove(limit)).await?;
                let Some(next) = next else { break };
                self.next_keys.insert(limit.to_owned(), next);
                if !has_removed {
                    break;
                }
            }
        }
        Ok(context.stalls)
    }
}

impl Context<'_> {
    async fn workers(&mut self) -> Result<&BTreeSet<String>, StoreError> {
        let workers = match self.workers.take() {
            Some(workers) => workers,
            None => self.shared.store.workers().await?.into_iter().map(|row| row.worker.0).collect(),
        };
        Ok(self.workers.insert(workers))
    }

    /// Serves the queues on one page that no live worker uses. Returns whether there were any, and the next page.
    async fn adopt_queues(&mut self, from: Option<&str>) -> Result<(bool, Option<String>), StoreError> {
        let Context { shared, registers, .. } = *self;
        let page = RegisterPage::read(registers, PREFIX, from).await?;
        let waiters = Waiter::decode(registers, page.entries).await?;
        if shared.reports_failing_steps() {
            self.stalls.extend(stalls::find(shared, registers, &waiters).await?);
        }
        let next = match waiters.last() {
            // Skip the rest of the last queue. Its names continue with a digit, which sorts before `~`.
            Some(last) if page.next.is_some() => Some(format!("{}~", prefix_of(last.family(), &last.queue))),
            _ => None,
        };
        let mut queues = BTreeSet::from_iter(waiters.into_iter().map(|waiter| waiter.queue));
        // This worker already serves its open queues, and only has to read them again.
        for id in queues.extract_if(.., |id| shared.limits.is_open(id)) {
            if let Some(queue) = shared.limits.open(&id) {
                queue.stored.notify_one();
            }
        }
        let ledgers = Vec::from_iter(queues.iter().map(|id| register_of(registers, id)));
        let ledgers = try_join_all(ledgers.iter().map(Register::read).collect()).await?;
        let mut has_orphans = false;
        for (id, stored) in queues.iter().zip(ledgers) {
            let ledger = stored.value.unwrap_or_default();
            let workers = self.workers().await?;
            let mut shares = ledger.usages().filter(|(worker, _)| workers.contains(*worker));
            let is_known = shared.limits.effective(id).is_some();
            // Skip a queue at which a live worker is waiting, because that worker serves it. Also skip it if a live
            // worker uses a limit that this one lacks: during a deploy that adds the limit, an old worker must not wake
            // its runs.
            if shares.any(|(_, usage)| usage.is_waiting() || !is_known) {
                continue;
            }
            match shared.limits.open(id) {
                Some(queue) => {
                    queue.stored.notify_one();
                    has_orphans = true;
                }
                // A deploy has removed or renamed the limit, or has added or removed its keys.
                None => {
                    let lanes = Vec::from_iter(Rank::all().map(|rank| lane(id, rank, None)));
                    release_removed::<Waiter>(shared, registers, lanes).await?;
                }
            }
        }
        Ok((has_orphans, next))
    }

    /// Removes the registers on one page in which nothing counts any more. Returns whether there were any, and the next
    /// page.
    async fn remove_keys(&mut self, limit: &str, from: Option<String>) -> Result<(bool, Option<String>), StoreError> {
        let Context { shared, registers, .. } = *self;
        let page = RegisterPage::read(registers, &prefix_of_keys(limit), from.as_deref()).await?;
        let mut removals = Vec::new();
        for (name, text) in page.entries {
            let id = queue_of(limit, &name);
            let Some(limit) = shared.limits.effective(&id) else { continue };
            if shared.limits.is_open(&id) {
                continue;
            }
            // An unreadable ledger counts as empty, so it is removed.
            let mut ledger = serde_json::from_str::<Ledger>(&text).unwrap_or_default();
            let workers = self.workers().await?;
            let now = shared.clock.now();
            // A worker may have started since the list was read. Its report is recent.
            if !ledger.has_recent_report(shared.settings.lease, now) {
                ledger.reclaim_lost(|worker| workers.contains(worker), shared.settings.lease, now);
            }
            ledger.expire(&limit, None, now);
            if ledger.is_empty() {
                removals.push(LIMIT_KEY.named::<Ledger>(registers, name).delete(text));
            }
        }
        let has_removed = !try_join_all(removals).await?.is_empty();
        Ok((has_removed, page.next))
    }
}
