//! How the runs of several tenants share the workers of one store: each tenant in turn, and none more at once than it may.
//!
//! Decides the order in which due runs are taken, and how many. Knows no database: a store finds what is due and asks here, or says the
//! same in its own language.

use std::collections::BTreeMap;

/// How many runs of one tenant all workers of a store together may work on at once. Nobody is limited unless it is said.
///
/// A run counts while a worker has it: that waits for nothing, or has just begun to. Runs that wait for a signal, a time, a child or a
/// person count for nothing. Runs without a tenant are not limited.
///
/// Every worker keeps the limits that it was given, so all workers of a store should be given the same.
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
}

impl TenantLimits {
    /// No tenant is limited.
    pub fn none() -> TenantLimits {
        TenantLimits::default()
    }

    /// At most `most` runs of each tenant that is not named.
    pub fn each(most: u32) -> TenantLimits {
        TenantLimits { each: Some(most), named: BTreeMap::new() }
    }

    /// And at most `most` of this one. With 0 its runs rest until another limit is given.
    #[must_use]
    pub fn and(mut self, tenant: impl Into<String>, most: u32) -> TenantLimits {
        self.named.insert(tenant.into(), most);
        self
    }

    /// How many runs of a tenant may be worked on at once, if that is limited.
    pub fn of(&self, tenant: &str) -> Option<u32> {
        if tenant.is_empty() { None } else { self.named.get(tenant).copied().or(self.each) }
    }

    /// The limit of each tenant that is not named.
    pub fn of_each(&self) -> Option<u32> {
        self.each
    }

    /// The limits of those that are named.
    pub fn named(&self) -> impl Iterator<Item = (&str, u32)> {
        self.named.iter().map(|(tenant, most)| (tenant.as_str(), *most))
    }

    /// Whether nobody is limited.
    pub fn is_none(&self) -> bool {
        self.each.is_none() && self.named.is_empty()
    }

    /// How many more runs of a tenant may be taken, of which workers have `held`; at most `limit`.
    pub fn room(&self, tenant: &str, held: usize, limit: usize) -> usize {
        let most = self.of(tenant).map_or(usize::MAX, |most| usize::try_from(most).unwrap_or(usize::MAX));
        most.saturating_sub(held).min(limit)
    }
}

/// The runs that a claim takes, in their order: the first of each tenant, then the second of each, and so on; among tenants the first
/// after `after` first. `waiting` has the runs of each tenant, the oldest due first, and no more of one than there is room for.
pub fn in_turn<R>(waiting: BTreeMap<String, Vec<R>>, after: &str, limit: usize) -> Vec<R> {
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
    fn room_is_what_the_limit_leaves() {
        let limits = TenantLimits::each(3).and("big", 9).and("none", 0);
        assert_eq!([limits.room("a", 1, 9), limits.room("a", 4, 9), limits.room("big", 1, 5)], [2, 0, 5]);
        assert_eq!(
            [limits.room("none", 0, 9), limits.room("", 99, 9), TenantLimits::none().room("a", 99, 9)],
            [0, 9, 9]
        );
    }
}
