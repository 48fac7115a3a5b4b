//! The value of a limit's register: each worker's share of the limit. Free capacity goes to undos first, and
//! round-robin among workers.
//!
//! A *share* is the usage that a worker has last reported. A worker is *silent* once it has missed three reports, and
//! *lost* once the store no longer lists it as alive. The parameter `me` is the ID of the calling worker.

use crate::runtime::limit_queue::{QueueId, Usage};
use saga_model::contract::Limit;
use saga_model::run::Timestamp;
use saga_store::RegisterStore;
use saga_store::registers::Register;
use saga_store::registers::families::{LIMIT, LIMIT_KEY};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;

/// How often a waiting worker writes its usage again. After three missed reports, no capacity is reserved for it.
pub(super) const REPEAT: Duration = Duration::from_millis(400);

/// Another worker's attempt counts against the rate for this much longer, because clock estimates differ a little.
const CLOCK_MARGIN: Duration = Duration::from_millis(100);

/// Returns the register with a queue's ledger.
pub(super) fn register_of<'a>(registers: &'a dyn RegisterStore, queue: &QueueId) -> Register<'a, Ledger> {
    match &queue.key {
        Some(limit_key) => LIMIT_KEY.named(registers, prefix_of_keys(&queue.limit) + limit_key),
        None => LIMIT.register(registers, &queue.limit),
    }
}

/// Returns the prefix of the registers of a limit's keys. The length keeps it from being a prefix of another limit's.
pub(super) fn prefix_of_keys(limit: &str) -> String {
    LIMIT_KEY.name(format_args!("{} {limit} ", limit.len()))
}

/// Returns the queue of a register whose name has the prefix of a limit's keys.
pub(super) fn queue_of(limit: &str, register_name: &str) -> QueueId {
    QueueId { limit: limit.to_owned(), key: register_name.strip_prefix(&prefix_of_keys(limit)).map(str::to_owned) }
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Ledger {
    /// Keyed by worker ID.
    shares: BTreeMap<String, Share>,
    /// A counter of grants, which orders the round-robin.
    turn: u64,
    /// The time of the last grant, plus the period of the rate. From then on, only attempts in flight hold up the
    /// queue. Workers up to release 0.1.3 drop this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) held_since: Option<Timestamp>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct Share {
    usage: Usage,
    /// The time of the report. For a lost worker, the latest time at which it could have sent an attempt.
    at: Timestamp,
    /// The value of `Ledger::turn` at this worker's last grant.
    served: u64,
    is_lost: bool,
}

/// The result of distributing a limit's free capacity among all waiting workers.
struct Distribution {
    /// The shares of the workers that are not silent, including their new permits.
    shares: BTreeMap<String, Share>,
    /// The value of `Ledger::turn` after the last permit.
    turn: u64,
    /// The number of permits for the calling worker.
    granted: u32,
}

impl Ledger {
    pub(super) fn is_empty(&self) -> bool {
        self.shares.is_empty()
    }

    /// Returns each worker that has a share, and its usage.
    pub(super) fn usages(&self) -> impl Iterator<Item = (&str, &Usage)> {
        self.shares.iter().map(|(worker, share)| (worker.as_str(), &share.usage))
    }

    pub(super) fn has_recent_report(&self, within: Duration, now: Timestamp) -> bool {
        self.shares.values().any(|share| now.since(share.at) < within)
    }

    /// Drops the attempts that no longer count against the rate, and the shares that are then empty. A worker reports its
    /// own attempts, so those of `me` stay.
    pub(super) fn expire(&mut self, limit: &Limit, me: Option<&str>, now: Timestamp) {
        let period = limit.rate.map_or(Duration::ZERO, |(_, period)| period);
        let others = self.shares.iter_mut().filter(|(worker, _)| Some(worker.as_str()) != me);
        for (_, share) in others {
            share.expire(limit, now);
        }
        self.shares.retain(|_, share| {
            let has_lapsed = share.is_lost && now.since(share.at) >= period;
            share.usage != Usage::default() && !has_lapsed
        });
    }

    /// Returns whether another worker with a share has missed three reports.
    pub(super) fn has_silent_workers(&self, me: &str, now: Timestamp) -> bool {
        self.shares.iter().any(|(worker, share)| worker != me && !share.is_lost && share.is_silent(now))
    }

    pub(super) fn is_only_user(&self, me: &str) -> bool {
        self.shares.keys().all(|worker| worker == me)
    }

    /// If the rate is used up by attempts with known send times, returns when the first of them stops counting.
    pub(super) fn exhausted_until(&self, limit: &Limit) -> Option<Timestamp> {
        let (max_per_period, _) = limit.rate?;
        let expiries = || self.shares.values().flat_map(|share| &share.usage.expiries);
        let sent = expiries().map(|(_, count)| *count).fold(0, u32::saturating_add);
        let is_exhausted = sent >= max_per_period;
        if is_exhausted { expiries().map(|(until, _)| *until).min() } else { None }
    }

    /// Frees the capacity that dead workers used for attempts in flight. A worker keeps reporting while it has an
    /// unsent attempt, so it cannot have sent that attempt more than one `lease` after its last report.
    pub(super) fn reclaim_lost(&mut self, is_alive: impl Fn(&str) -> bool, lease: Duration, now: Timestamp) {
        for (_, share) in self.shares.iter_mut().filter(|(worker, share)| !share.is_lost && !is_alive(worker)) {
            share.usage.under_way = 0;
            share.usage.waiting = [0, 0];
            share.at = share.at.plus(lease).min(now);
            share.is_lost = true;
        }
    }

    /// Records a worker's usage, and returns how many of its waiting attempts may start.
    pub(super) fn grant(&mut self, limit: &Limit, me: &str, usage: Usage, now: Timestamp) -> u32 {
        self.expire(limit, Some(me), now);
        let before = self.shares.get(me).cloned();
        // A new worker queues after those that are already waiting.
        let served = before.as_ref().map_or(self.turn + 1, |share| share.served);
        self.shares.insert(me.to_owned(), Share { usage: usage.clone(), at: now, served, is_lost: false });

        // Store only this worker's part of the distribution. Other workers take theirs at their next exchange.
        let Distribution { mut shares, turn, granted } = self.distribute(limit, me, now);
        let Some(mut mine) = shares.remove(me) else { return 0 };
        if granted > 0 {
            self.turn = turn;
        }
        if granted > 0 || (self.held_since.is_none() && usage.is_waiting()) {
            self.held_since = Some(now.plus(limit.rate.map_or(Duration::ZERO, |(_, period)| period)));
        }
        // If nothing has changed, keep the earlier share with its time, which avoids a write. A worker that waits or
        // has an unsent attempt must still report every `REPEAT`.
        if granted == 0
            && let Some(before) = before
            && before.usage == usage
        {
            let must_repeat = usage.is_waiting() || usage.has_unsent();
            let is_report_due = must_repeat && now.since(before.at) >= REPEAT;
            if !is_report_due {
                mine = before;
            }
        }
        if mine.usage == Usage::default() {
            self.shares.remove(me);
        } else {
            self.shares.insert(me.to_owned(), mine);
        }
        granted
    }

    /// Distributes all free capacity, one permit at a time, in a copy of the shares.
    fn distribute(&self, limit: &Limit, me: &str, now: Timestamp) -> Distribution {
        let mut shares = self.shares.clone();
        shares.retain(|_, share| !share.is_silent(now));
        let mut turn = self.turn + 1;
        let mut granted = 0;
        for _ in 0..self.free_capacity(limit) {
            // `false` sorts first, so workers with a waiting undo go first, and among equals the one that was served
            // longest ago.
            let waiting = shares.iter_mut().filter(|(_, share)| share.usage.is_waiting());
            let next = waiting.min_by_key(|(_, share)| (!share.has_waiting_undo(), share.served));
            let Some((worker, share)) = next else { break };
            turn += 1;
            share.served = turn;
            share.admit_one(limit);
            if worker == me {
                granted += 1;
            }
        }
        Distribution { shares, turn, granted }
    }

    /// Returns how many more attempts both the concurrency limit and the rate allow.
    fn free_capacity(&self, limit: &Limit) -> u32 {
        let sum =
            |of: fn(&Usage) -> u32| self.shares.values().map(|share| of(&share.usage)).fold(0, u32::saturating_add);
        let remaining = |max: Option<u32>, used: u32| max.map_or(u32::MAX, |max| max.saturating_sub(used));
        let by_concurrency = remaining(limit.max_concurrent, sum(|usage| usage.under_way));
        let by_rate = remaining(limit.rate.map(|(max, _)| max), sum(|usage| usage.recent));
        by_concurrency.min(by_rate)
    }

    /// Returns whether no attempt waits, and `extra` more attempts would use at most half of the limit.
    pub(super) fn has_plenty(&self, limit: &Limit, extra: u32) -> bool {
        let usages = || self.shares.values().map(|share| &share.usage);
        let fits = |max: Option<u32>, of: fn(&Usage) -> u32| {
            max.is_none_or(|max| usages().map(of).fold(extra, u32::saturating_add) <= max / 2)
        };
        !usages().any(Usage::is_waiting)
            && fits(limit.max_concurrent, |usage| usage.under_way)
            && fits(limit.rate.map(|(max, _)| max), |usage| usage.recent)
    }

    /// Adds spare permits to a worker's share if the limit has plenty, and returns their number. Call it after `grant`.
    pub(super) fn reserve(&mut self, limit: &Limit, me: &str, wanted: u32, now: Timestamp) -> u32 {
        if wanted == 0 || !self.has_plenty(limit, wanted) {
            return 0;
        }
        let new = Share { usage: Usage::default(), at: now, served: self.turn, is_lost: false };
        let share = self.shares.entry(me.to_owned()).or_insert(new);
        share.at = now;
        share.usage.under_way += wanted;
        if limit.rate.is_some() {
            share.usage.recent += wanted;
        }
        wanted
    }
}

impl Share {
    fn has_waiting_undo(&self) -> bool {
        let [undos, _] = self.usage.waiting;
        undos > 0
    }

    /// Gives a permit to a waiting undo if there is one, and otherwise to another waiting attempt.
    fn admit_one(&mut self, limit: &Limit) {
        let [undos, others] = &mut self.usage.waiting;
        if *undos > 0 {
            *undos -= 1;
        } else {
            *others -= 1;
        }
        self.usage.under_way += 1;
        if limit.rate.is_some() {
            self.usage.recent += 1;
        }
    }

    /// Drops attempts that no longer count against the rate. Other workers do this, as the share's worker may be dead.
    fn expire(&mut self, limit: &Limit, now: Timestamp) {
        // The period may have been shortened since the report.
        let latest = limit.rate.map(|(_, period)| self.at.plus(period));
        let has_expired = |until: Timestamp| latest.map_or(until, |latest| until.min(latest)).plus(CLOCK_MARGIN) <= now;
        for (_, count) in self.usage.expiries.extract_if(.., |(until, _)| has_expired(*until)) {
            self.usage.recent = self.usage.recent.saturating_sub(count);
        }
    }

    fn is_silent(&self, now: Timestamp) -> bool {
        now.since(self.at) > 3 * REPEAT
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ONE: Limit = Limit::named("bank").max_concurrent(1);
    const NOW: Timestamp = Timestamp(0);

    fn usage(under_way: u32, undos: u32, others: u32) -> Usage {
        Usage { under_way, waiting: [undos, others], ..Usage::default() }
    }

    #[test]
    fn polling_more_often_gains_no_extra_grants() {
        let mut ledger = Ledger::default();
        assert_eq!(ledger.grant(&ONE, "a", usage(0, 0, 9), NOW), 1);
        assert_eq!(ledger.grant(&ONE, "b", usage(0, 0, 9), NOW), 0);
        let mut turns = String::new();
        for worker in "aaabaaabaaab".split_inclusive(|_| true) {
            turns.push_str(&worker.repeat(ledger.grant(&ONE, worker, usage(0, 0, 9), NOW) as usize));
            if worker == "b" {
                assert_eq!(ledger.grant(&ONE, "b", usage(0, 0, 9), NOW), 0);
            }
        }
        assert!(!turns.contains("aaa") && turns.matches('b').count() == 3, "{turns}");
    }

    #[test]
    fn spare_permits_count_against_the_limit_and_leave_half_of_it() {
        let limit = Limit::named("bank").max_concurrent(32);
        let mut ledger = Ledger::default();
        assert_eq!(ledger.grant(&limit, "a", usage(0, 0, 14), NOW), 14);
        assert_eq!([2, 1].map(|wanted| ledger.reserve(&limit, "a", wanted, NOW)), [2, 0]);
        assert_eq!(ledger.grant(&limit, "b", usage(0, 0, 99), NOW), 16);
        assert!(!ledger.has_plenty(&limit, 0));
    }

    #[test]
    fn an_undo_of_another_worker_goes_first() {
        let mut ledger = Ledger::default();
        ledger.grant(&ONE, "c", usage(0, 0, 1), NOW);
        ledger.grant(&ONE, "a", usage(0, 0, 5), NOW);
        ledger.grant(&ONE, "b", usage(0, 1, 0), NOW);
        ledger.grant(&ONE, "c", usage(0, 0, 0), NOW);
        assert_eq!(ledger.grant(&ONE, "a", usage(0, 0, 5), NOW), 0);
        assert_eq!(ledger.grant(&ONE, "b", usage(0, 1, 0), NOW), 1);
    }

    #[test]
    fn attempts_of_a_lost_worker_count_for_one_more_period() {
        let limit = ONE.rate(1, Duration::from_secs(1));
        let mut ledger = Ledger::default();
        assert_eq!(ledger.grant(&limit, "a", usage(0, 0, 1), NOW), 1);
        ledger.reclaim_lost(|worker| worker == "b", Duration::from_secs(15), NOW);
        assert_eq!(ledger.grant(&limit, "b", usage(0, 0, 1), Timestamp(999_999)), 0);
        assert_eq!(ledger.grant(&limit, "b", usage(0, 0, 1), Timestamp(1_000_000)), 1);
    }

    #[test]
    fn old_format_share_counts_for_a_lease_plus_a_period() {
        let stored = r#"{"shares":{"a":{"usage":{"under_way":0,"recent":1,"waiting":[0,0]},"at":0,"served":2,"is_lost":false}},"turn":2}"#;
        let granted_at = |seconds: i64| {
            let mut ledger = serde_json::from_str::<Ledger>(stored).ok()?;
            let now = Timestamp(seconds * 1_000_000);
            ledger.reclaim_lost(|worker| worker == "b", Duration::from_secs(15), now);
            Some(ledger.grant(&ONE.rate(1, Duration::from_secs(60)), "b", usage(0, 0, 1), now))
        };
        assert_eq!([granted_at(74), granted_at(75)], [Some(0), Some(1)]);
    }
}
