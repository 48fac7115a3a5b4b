//! The list of scenarios, with their stores and sizes.

use super::figure::Count;
use super::trial::Trial;
use super::{backlog, breaker, claims, fleet, hang, history, keys, limit, payload, payroll, queue, rate, refund};
use crate::Result;
use crate::harness::database::StoreKind;
use crate::options::DEFAULT_RUNS;
use std::pin::Pin;

type Counting<'a> = Pin<Box<dyn Future<Output = Result<Vec<Count>>> + 'a>>;

pub(super) struct Scenario {
    /// The word for `--only`.
    pub(super) name: &'static str,
    pub(super) stores: &'static [StoreKind],
    pub(super) sizes: Sizes,
    /// Runs the scenario. It returns the same counts, in the same order, at each size.
    pub(super) count: fn(&Trial) -> Counting<'_>,
}

const ANY: &[StoreKind] = &StoreKind::DURABLE;

/// Only PostgreSQL's buffers and round trips are counted.
const POSTGRES: &[StoreKind] = &[StoreKind::Postgres];

/// Fewer runs would all be served before the count ends.
const LIMIT_BACKLOG: Sizes = Sizes { least: 400, ..Sizes::new(1_000, 20_000) };

pub(super) static ALL: [Scenario; 19] = [
    Scenario {
        name: "backlog",
        stores: ANY,
        sizes: Sizes::new(2_000, 100_000),
        count: |trial| Box::pin(backlog::count(trial)),
    },
    Scenario { name: "hang", stores: ANY, sizes: Sizes::new(150, 1_500), count: |trial| Box::pin(hang::count(trial)) },
    Scenario {
        name: "queue",
        stores: ANY,
        sizes: Sizes::new(2_000, 20_000),
        count: |trial| Box::pin(queue::count(trial)),
    },
    Scenario {
        name: "keys",
        stores: POSTGRES,
        sizes: Sizes::new(200, 2_000),
        count: |trial| Box::pin(keys::count(trial)),
    },
    Scenario {
        name: "rate",
        stores: ANY,
        // Fewer runs would all be served before the count begins.
        sizes: Sizes { least: 50, ..Sizes::new(2_000, 20_000) },
        count: |trial| Box::pin(rate::count(trial)),
    },
    Scenario {
        name: "limit",
        stores: ANY,
        sizes: LIMIT_BACKLOG,
        count: |trial| Box::pin(limit::with_distant_database(trial)),
    },
    Scenario {
        name: "overload",
        stores: ANY,
        sizes: LIMIT_BACKLOG,
        count: |trial| Box::pin(limit::with_overload(trial)),
    },
    Scenario {
        name: "share",
        stores: ANY,
        sizes: Sizes { least: 100, ..Sizes::new(500, 5_000) },
        count: |trial| Box::pin(limit::with_two_tenants(trial)),
    },
    Scenario {
        name: "poison",
        stores: ANY,
        sizes: Sizes::new(10, 100),
        count: |trial| Box::pin(breaker::with_poison_orders(trial)),
    },
    Scenario {
        name: "poison",
        stores: ANY,
        sizes: Sizes::new(50, 500),
        count: |trial| Box::pin(breaker::with_expired_key(trial)),
    },
    Scenario {
        name: "fallback",
        stores: ANY,
        sizes: Sizes::new(120, 1_200),
        count: |trial| Box::pin(breaker::with_fallback(trial)),
    },
    Scenario { name: "refund", stores: ANY, sizes: Sizes::new(20, 200), count: |trial| Box::pin(refund::count(trial)) },
    Scenario {
        name: "tenants",
        stores: POSTGRES,
        sizes: Sizes::new(1_000, 10_000),
        count: |trial| Box::pin(claims::with_tenants(trial)),
    },
    Scenario {
        name: "snapshot",
        stores: POSTGRES,
        sizes: Sizes::new(10_000, 100_000),
        count: |trial| Box::pin(claims::under_snapshot(trial)),
    },
    Scenario {
        name: "history",
        stores: POSTGRES,
        sizes: Sizes::new(100_000, 1_000_000),
        count: |trial| Box::pin(history::count(trial)),
    },
    Scenario {
        name: "payroll",
        stores: ANY,
        sizes: Sizes::new(600, 6_000),
        count: |trial| Box::pin(payroll::with_outage(trial)),
    },
    Scenario {
        name: "payroll",
        stores: ANY,
        sizes: Sizes::new(5_000, 50_000),
        count: |trial| Box::pin(payroll::without_outage(trial)),
    },
    Scenario {
        name: "payload",
        stores: ANY,
        sizes: Sizes::new(20, 200),
        count: |trial| Box::pin(payload::count(trial)),
    },
    Scenario {
        name: "fleet",
        stores: POSTGRES,
        // More workers and clients would exceed the server's limit on connections.
        sizes: Sizes { most: 40, ..Sizes::new(2, 20) },
        count: |trial| Box::pin(fleet::count(trial)),
    },
];

/// The default sizes of a scenario, and the bounds of their scaling.
pub(super) struct Sizes {
    small: u32,
    large: u32,
    least: u32,
    most: u32,
}

impl Sizes {
    const fn new(small: u32, large: u32) -> Sizes {
        Sizes { small, large, least: 1, most: u32::MAX }
    }

    /// Returns the small and the large size for `--runs`. They differ at least tenfold, so that linear growth always
    /// misses a threshold on their ratio.
    pub(super) fn scaled(&self, runs: u32) -> [u32; 2] {
        let large = u64::from(self.large) * u64::from(runs) / u64::from(DEFAULT_RUNS);
        let large = u32::try_from(large).unwrap_or(u32::MAX).clamp(10 * self.least, self.most);
        [self.small.min(large / 10), large]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_small_size_shrinks_only_to_stay_a_tenth_of_the_large_one() {
        let scaled = [DEFAULT_RUNS, 1_000_000, 50_000, 1_000, 0].map(|runs| Sizes::new(2_000, 100_000).scaled(runs));
        assert_eq!(scaled, [[2_000, 100_000], [2_000, 1_000_000], [2_000, 50_000], [100, 1_000], [1, 10]]);
    }
}
