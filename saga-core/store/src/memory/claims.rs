//! Claims and lease renewals of the memory backend.

use super::Tables;
use crate::backend::backlog::{Backlog, DueRun, Position, Queues, Scan, Share, Stage, Taken, priority_in};
use crate::backend::run_blocking;
use crate::working::table::RunTable;
use crate::{Claim, Claimed, Lease, RunRow, StoreError, WorkerId};
use saga_model::run::Timestamp;
use std::collections::HashMap;
use std::ops::Bound;

struct Due<'a> {
    table: &'a mut RunTable,
    claim: &'a Claim,
    now: Timestamp,
    /// The time to compare other workers' lease expiries with: see [`crate::Pace`].
    lease_time: Timestamp,
}

impl Due<'_> {
    /// Returns the runs at these ascending positions that the claim can take.
    fn claimable(&self, positions: impl Iterator<Item = Position>) -> impl Iterator<Item = DueRun> {
        positions.take_while(|(due, _)| *due <= self.now).filter_map(|(due, run)| {
            let record = self.table.runs.get(&run)?;
            // A leased run's due time is the end of its lease. Another worker's run can be taken after that.
            let is_lost = |worker: &WorkerId| *worker != self.claim.worker && due <= self.lease_time;
            let stage = Stage::of(record.row.state, record.cancel.is_some(), record.row.fence);
            let mut before_calls = record.journal.iter().take_while(|entry| entry.call.is_none());
            let priority = before_calls.find_map(|entry| priority_in(&entry.kind, entry.step.as_deref()));
            let RunRow { tenant, worker, .. } = &record.row;
            let is_claimable = worker.as_ref().is_none_or(is_lost);
            if !is_claimable {
                return None;
            }
            Some(DueRun::new((due, run), tenant.clone(), stage, priority.unwrap_or_default()))
        })
    }
}

impl Queues for Due<'_> {
    type Error = StoreError;

    async fn scan(&mut self, scans: &[Scan]) -> Result<Vec<Vec<DueRun>>, StoreError> {
        let scan = |Scan { definition, from, limit }: &Scan| {
            let range = (from.map_or(Bound::Unbounded, Bound::Included), Bound::Unbounded);
            let index = self.table.due_by_definition.get(definition);
            let positions = index.into_iter().flat_map(|index| index.all.range(range)).copied();
            self.claimable(positions).take(*limit as usize).collect()
        };
        Ok(scans.iter().map(scan).collect())
    }

    async fn lease(&mut self, shares: &[Share]) -> Result<Vec<Vec<Taken>>, StoreError> {
        let lease = |Share { definition, tenant, stage, priority, first, last, limit }: &Share| {
            let range = || (tenant.clone(), *first)..=(tenant.clone(), *last);
            let index = self.table.due_by_definition.get(definition);
            let positions = index.into_iter().flat_map(|index| index.by_tenant.range(range()));
            let runs = self
                .claimable(positions.map(|(_, position)| *position))
                .filter(|run| (run.stage, run.priority) == (*stage, *priority));
            let runs = Vec::from_iter(runs.take(*limit as usize));
            let Claim { worker, lease, .. } = self.claim;
            runs.into_iter()
                .map(|run| (run.position, self.table.lease(run.position.1, worker, *lease, self.now)))
                .collect()
        };
        Ok(shares.iter().map(lease).collect())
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
        backlog: &Backlog,
        claim: &Claim,
        now: Timestamp,
        lease_time: Timestamp,
    ) -> Result<Vec<Claimed>, StoreError> {
        run_blocking(backlog.claim(&mut Due { table: &mut self.runs, claim, now, lease_time }, claim, now))
    }

    pub(super) fn renew(&mut self, worker: &WorkerId, until: Timestamp) -> Vec<Lease> {
        // The flag says whether the worker has left. A late renewal must not list it as live again.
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
