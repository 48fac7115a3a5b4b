//! Claims and lease renewals of the memory backend.

use super::Tables;
use crate::backend::{DueRuns, run_blocking, select_due};
use crate::working::table::RunTable;
use crate::{Claim, Claimed, Lease, RunRow, StoreError, WorkerId};
use saga_model::run::{RunId, Timestamp};
use std::collections::HashMap;
use std::ops::Bound;

struct Due<'a> {
    table: &'a RunTable,
    claim: &'a Claim,
    now: Timestamp,
    /// The time to compare other workers' lease expiries with: see [`crate::Pace`].
    lease_time: Timestamp,
}

impl DueRuns for Due<'_> {
    type Run = RunId;
    type Error = StoreError;

    async fn oldest(&mut self, tenant: Option<&str>, limit: usize) -> Result<Vec<(String, RunId)>, StoreError> {
        let index = tenant.map_or(Some(&self.table.due), |tenant| self.table.due_by_tenant.get(tenant));
        let due = index.into_iter().flatten().take_while(|(due, _)| *due <= self.now);
        let is_claimable = |row: &&RunRow| {
            let is_lost = |worker: &WorkerId| *worker != self.claim.worker && row.due <= Some(self.lease_time);
            self.claim.definitions.contains(&row.definition) && row.worker.as_ref().is_none_or(is_lost)
        };
        let rows = due.filter_map(|(_, run)| Some(&self.table.runs.get(run)?.row)).filter(is_claimable);
        Ok(rows.take(limit).map(|row| (row.tenant.clone(), row.run)).collect())
    }

    async fn next_tenant(&mut self, after: Option<&str>) -> Result<Option<String>, StoreError> {
        let range = (after.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded);
        let mut tenants = self.table.due_by_tenant.range::<str, _>(range);
        Ok(tenants.find(|(_, runs)| !runs.is_empty()).map(|(tenant, _)| tenant.clone()))
    }

    async fn leased(&mut self) -> Result<HashMap<String, usize>, StoreError> {
        let mut counts = HashMap::new();
        for (_, run) in self.table.due.iter().rev().take_while(|(due, _)| *due > self.now) {
            if let Some(record) = self.table.runs.get(run).filter(|record| record.row.worker.is_some()) {
                *counts.entry(record.row.tenant.clone()).or_default() += 1;
            }
        }
        Ok(counts)
    }
}

impl Tables {
    pub(super) fn claim(
        &mut self,
        claim: &Claim,
        now: Timestamp,
        lease_time: Timestamp,
    ) -> Result<Vec<Claimed>, StoreError> {
        let due = &mut Due { table: &self.runs, claim, now, lease_time };
        let runs = run_blocking(select_due(due, claim, claim.limit as usize))?;
        Ok(runs.into_iter().filter_map(|run| self.runs.lease(run, &claim.worker, claim.lease, now)).collect())
    }

    pub(super) fn renew(&mut self, worker: &WorkerId, until: Timestamp) -> Vec<Lease> {
        if let Some((row, false)) = self.workers.get_mut(&worker.0) {
            row.until = until;
        }
        let leases = self.leases(worker);
        leases.iter().for_each(|lease| self.runs.set_lease(lease.run, Some(worker.clone()), Some(until)));
        leases
    }

    pub(super) fn leases(&self, worker: &WorkerId) -> Vec<Lease> {
        let rows = self.runs.due.iter().filter_map(|(_, run)| Some(&self.runs.runs.get(run)?.row));
        let leased = rows.filter(|row| row.worker.as_ref() == Some(worker));
        leased.map(|row| Lease { run: row.run, fence: row.fence, inbox_last: row.inbox_last }).collect()
    }
}
