//! Fairness among tenants: round-robin order and concurrency limits.

use crate::Claimed;
use std::collections::BTreeMap;

/// Per-tenant limits on the number of runs that all workers of a store execute at once. The default is unlimited.
///
/// A run counts while it is leased: while it executes, and briefly after it starts to wait. Runs that are suspended for
/// a signal, a timer, a child or a review do not count. Runs without a tenant are never limited.
///
/// Each worker enforces the limits that it was given, so give all workers of a store the same ones.
///
/// A limit of 0 suspends a tenant. Its attempts in flight finish, and its signals and cancels are buffered. Its runs
/// resume when a worker with a higher limit starts.
///
/// Limits have a cost. Starting a run takes two commits, because only the store knows how many runs the tenant has in
/// progress. On PostgreSQL, only one worker with limits can claim runs at a time. On MySQL, claims always run one at a
/// time, with or without limits.
///
/// ```
/// # use saga_store::TenantLimits;
///
/// let limits = TenantLimits::each(20).and("big", 100).and("stopped for now", 0);
/// assert_eq!(limits.of("small"), Some(20));
/// assert_eq!(limits.of("big"), Some(100));
/// assert_eq!(limits.of(""), None);
/// ```
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TenantLimits {
    each: Option<u32>,
    named: BTreeMap<String, u32>,
    skips_runs_without_tenant: bool,
}

impl TenantLimits {
    /// Returns limits that restrict no tenant.
    pub fn none() -> TenantLimits {
        TenantLimits::default()
    }

    /// Limits each tenant to `most` runs, unless [`TenantLimits::and`] overrides that.
    pub fn each(most: u32) -> TenantLimits {
        TenantLimits { each: Some(most), ..TenantLimits::default() }
    }

    /// Sets the limit of one tenant. A limit of 0 suspends its runs until the limit is changed.
    #[must_use]
    pub fn and(mut self, tenant: impl Into<String>, most: u32) -> TenantLimits {
        self.named.insert(tenant.into(), most);
        self
    }

    /// Leaves no [room](TenantLimits::room) for a tenant, or for the runs without one if `tenant` is empty.
    #[doc(hidden)]
    #[must_use]
    pub fn skip(self, tenant: &str) -> TenantLimits {
        if tenant.is_empty() { TenantLimits { skips_runs_without_tenant: true, ..self } } else { self.and(tenant, 0) }
    }

    /// Returns the limit that applies to a tenant, if any.
    pub fn of(&self, tenant: &str) -> Option<u32> {
        if tenant.is_empty() { None } else { self.named.get(tenant).copied().or(self.each) }
    }

    /// Returns the limit of the tenants that have none of their own.
    pub fn of_each(&self) -> Option<u32> {
        self.each
    }

    /// Returns the tenants that have their own limit, with that limit.
    pub fn named(&self) -> impl Iterator<Item = (&str, u32)> {
        self.named.iter().map(|(tenant, most)| (tenant.as_str(), *most))
    }

    /// Returns whether no tenant is limited.
    pub fn is_none(&self) -> bool {
        self.each.is_none() && self.named.is_empty() && !self.skips_runs_without_tenant
    }

    /// Returns whether a tenant's [room](TenantLimits::room) depends on its leases. A limit of 0 does not.
    #[doc(hidden)]
    pub fn counts_leases(&self) -> bool {
        self.each.iter().chain(self.named.values()).any(|most| *most > 0)
    }

    /// Returns how many more runs may be claimed for a tenant that has `held` leased runs, capped at `limit`.
    pub fn room(&self, tenant: &str, held: usize, limit: usize) -> usize {
        if tenant.is_empty() && self.skips_runs_without_tenant {
            return 0;
        }
        let most = self.of(tenant).map_or(usize::MAX, |most| usize::try_from(most).unwrap_or(usize::MAX));
        most.saturating_sub(held).min(limit)
    }
}

/// Sorts the runs of a claim as [`in_turn`] does.
pub(crate) fn in_claim_order(mut claimed: Vec<Claimed>, after: &str) -> Vec<Claimed> {
    claimed.sort_by_key(|claimed| (claimed.due, claimed.row.run));
    let mut by_tenant: BTreeMap<String, Vec<Claimed>> = BTreeMap::new();
    claimed.into_iter().for_each(|claimed| by_tenant.entry(claimed.row.tenant.clone()).or_default().push(claimed));
    in_turn(by_tenant, after, usize::MAX)
}

/// Returns up to `limit` runs in round-robin order: the first run of each tenant, then the second, and so on. Each
/// round starts with the first tenant after `after`.
///
/// `waiting` must hold each tenant's runs in order of due time, already truncated to the tenant's
/// [capacity](TenantLimits::room).
pub fn in_turn<R>(waiting: BTreeMap<String, Vec<R>>, after: &str, limit: usize) -> Vec<R> {
    // Sort by round, then by whether the tenant is at or before the cursor (`false` comes first), then by name.
    let mut ranked: Vec<((usize, bool, String), R)> = Vec::new();
    for (tenant, runs) in waiting {
        let runs = runs.into_iter().enumerate();
        ranked.extend(runs.map(|(rank, run)| ((rank, tenant.as_str() <= after, tenant.clone()), run)));
    }
    ranked.sort_by(|(left, _), (right, _)| left.cmp(right));
    ranked.into_iter().take(limit).map(|(_, run)| run).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn taken(after: &str, limit: usize) -> String {
        let waiting = [("", vec!["0"]), ("a", vec!["a1", "a2", "a3"]), ("b", vec!["b1", "b2"]), ("c", vec!["c1"])];
        let waiting = waiting.map(|(tenant, runs)| (tenant.to_owned(), runs)).into_iter().collect();
        in_turn(waiting, after, limit).join(" ")
    }

    #[test]
    fn each_tenant_gets_one_before_any_gets_another() {
        assert_eq!(taken("", 9), "a1 b1 c1 0 a2 b2 a3");
        assert_eq!(taken("a", 9), "b1 c1 0 a1 b2 a2 a3");
        assert_eq!(taken("b2", 3), "c1 0 a1");
        assert_eq!(taken("z", 2), "0 a1");
    }

    #[test]
    fn capacity_is_the_limit_minus_the_leased_runs() {
        let limits = TenantLimits::each(3).and("big", 9).and("none", 0);
        assert_eq!([limits.room("a", 1, 9), limits.room("a", 4, 9), limits.room("big", 1, 5)], [2, 0, 5]);
        assert_eq!(
            [limits.room("none", 0, 9), limits.room("", 99, 9), TenantLimits::none().room("a", 99, 9)],
            [0, 9, 9]
        );
    }
}
