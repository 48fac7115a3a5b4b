//! Claims: leases due runs to a worker. No statement reads an ended run.
//!
//! A run's *position* is its due time and its ID. The [`Backlog`] chooses the runs through [`Queues`]: it scans them
//! first, and then leases a *share* of each queue.

use super::changes::push_reviews;
use super::filter::{any_definition, is_definition};
use super::select::RUNS;
use super::workers::BY_ID;
use crate::connection::{Fault, Pipeline, Sql, all, list, sql};
use saga_core::store::backend::backlog::{Backlog, DueRun, Position, Queues, Scan, Share, Stage, Taken};
use saga_core::store::backend::columns::FromColumns;
use saga_core::store::backend::{UNREADABLE_RETRY, unreadable_review, unreadable_row};
use saga_core::store::{Claim, Claimed, RunRow, rules};
use saga_core::{Priority, RunId, Timestamp};
use std::collections::HashMap;

const STAGE: &str = Stage::SQL;

/// The priority of the run `r`. It is not a column, because the store's user need not have the `ALTER` privilege.
const PRIORITY: &str = "COALESCE((SELECT t.term FROM saga_journal_terms t FORCE INDEX (PRIMARY) \
    WHERE t.run = r.run AND t.kind = 'prioritized' AND t.term IN ('high', 'low') LIMIT 1), 'normal')";

/// Returns whether any run of the claim's definitions is due. Most polls end here, without a transaction.
pub(crate) async fn is_any_due(pipeline: &mut Pipeline<'_>, claim: &Claim, now: Timestamp) -> Result<bool, Fault> {
    let is_due = sql!("ended = 0 AND ? AND due <= ?", any_definition(&claim.definitions), now);
    Ok(!pipeline.fetch(sql!("SELECT 1 FROM saga_runs FORCE INDEX (by_due) WHERE ? LIMIT 1", is_due)).await?.is_empty())
}

/// Makes concurrent claims take turns. They would otherwise choose the same runs, and overrun the tenants' limits.
pub(crate) fn lock(pipeline: &mut Pipeline<'_>) {
    pipeline.push(sql!("SELECT 1 FROM saga_claim_lock FOR UPDATE"));
}

/// Claims runs in an open transaction, after [`lock`]. Other workers' leases have expired if they end by `lease_time`.
pub(crate) async fn claim(
    pipeline: &mut Pipeline<'_>,
    backlog: &Backlog,
    claim: &Claim,
    now: Timestamp,
    lease_time: Timestamp,
) -> Result<Vec<Claimed>, Fault> {
    let is_due = sql!("due <= ? AND (worker IS NULL OR worker <> ? AND due <= ?)", now, claim.worker, lease_time);
    backlog.claim(&mut Due { pipeline, claim, is_due, now }, claim, now).await
}

/// The due runs, as one claim sees them.
struct Due<'a, 'c> {
    pipeline: &'a mut Pipeline<'c>,
    claim: &'a Claim,
    is_due: Sql,
    now: Timestamp,
}

/// Decodes text even if it is damaged.
fn lossy(text: Vec<u8>) -> String {
    String::from_utf8_lossy(&text).into_owned()
}

/// Returns a condition for the runs up to a position if `operator` is `<`, or from it if `operator` is `>`. Both
/// include the position. The columns are compared one by one, because the servers use no index range for
/// `(due, run) >= (?, ?)`.
fn compare(operator: &str, (due, run): Position) -> Sql {
    sql!("(due {operator} ? OR due = ? AND run {operator}= ?)", due, due, run)
}

impl Queues for Due<'_, '_> {
    type Error = Fault;

    async fn scan(&mut self, scans: &[Scan]) -> Result<Vec<Vec<DueRun>>, Fault> {
        let select = |Scan { definition, from, limit, .. }: &Scan| {
            let from = from.map_or(sql!("TRUE"), |from| compare(">", from));
            let rest =
                sql!("? AND ? AND ? ORDER BY due, run LIMIT ?", is_definition(definition), from, self.is_due, limit);
            let columns = sql!("run, due, tenant, {STAGE}, {PRIORITY}");
            sql!("SELECT ? FROM saga_runs r FORCE INDEX (by_due) WHERE ended = 0 AND ?", columns, rest)
        };
        let mut found = Vec::new();
        for rows in self.pipeline.fetch_each(scans.iter().map(select).collect()).await? {
            let mut runs = Vec::new();
            for (run, row) in all(&rows)?.into_iter().zip(rows) {
                match <(RunId, Timestamp, String, Stage, Priority)>::from_row(&row) {
                    Ok((_, due, tenant, stage, priority)) => {
                        runs.push(DueRun::new((due, run), tenant, stage, priority))
                    }
                    Err(_) => quarantine_undecodable(self.pipeline, &[run], self.now).await?,
                }
            }
            found.push(runs);
        }
        Ok(found)
    }

    /// Selects without locks first, because a locking read would also lock the rows that it passes over.
    async fn lease(&mut self, shares: &[Share]) -> Result<Vec<Vec<Taken>>, Fault> {
        let select = |Share { definition, tenant, stage, priority, first, last, limit, .. }: &Share| {
            let rank = sql!("{STAGE} = ? AND {PRIORITY} = ?", stage, priority);
            let queue = sql!("tenant = ? AND ? AND ?", tenant, is_definition(definition), rank);
            let range = sql!("? AND ? AND ?", compare(">", *first), compare("<", *last), self.is_due);
            let rest = sql!("ended = 0 AND ? AND ? ORDER BY due, run LIMIT ?", queue, range, limit);
            sql!("SELECT due, run FROM saga_runs r FORCE INDEX (by_tenant) WHERE ?", rest)
        };
        let found = self.pipeline.fetch_each(shares.iter().map(select).collect()).await?;
        let found: Vec<Vec<Position>> = found.iter().map(|rows| all(rows)).collect::<Result<_, _>>()?;
        let mut claimed = self.lease_unlocked(found.iter().flatten().map(|(_, run)| *run).collect()).await?;
        let mut taken = Vec::new();
        for positions in found {
            taken.push(positions.into_iter().map(|(due, run)| ((due, run), claimed.remove(&run))).collect());
        }
        Ok(taken)
    }

    async fn leased(&mut self) -> Result<HashMap<String, usize>, Fault> {
        let is_leased = sql!("worker IS NOT NULL AND due > ?", self.now);
        let sql =
            sql!("SELECT tenant, COUNT(*) FROM saga_runs FORCE INDEX (by_worker) WHERE ? GROUP BY tenant", is_leased);
        Ok(self.pipeline.select(sql).await?.into_iter().map(|(tenant, count)| (lossy(tenant), count)).collect())
    }
}

impl Due<'_, '_> {
    /// Leases the runs that are still due, except those that are locked, as by an application's open transaction.
    async fn lease_unlocked(&mut self, runs: Vec<RunId>) -> Result<HashMap<RunId, Claimed>, Fault> {
        let Due { pipeline, claim, is_due, now } = self;
        let mut claimed = HashMap::new();
        if runs.is_empty() {
            return Ok(claimed);
        }
        let still_due = sql!("run IN (?) AND ?", list(runs), *is_due);
        let rows =
            pipeline.fetch(sql!("{RUNS} FORCE INDEX (PRIMARY) WHERE ? FOR UPDATE SKIP LOCKED", still_due)).await?;
        let locked: Vec<RunId> = all(&rows)?;
        let until = now.plus(claim.lease);
        let lease = sql!(
            "fence = fence + 1, claims = LEAST(claims + 1, ?), worker = ?, due = ?",
            u32::MAX,
            claim.worker,
            until
        );
        pipeline.push(sql!("UPDATE {BY_ID} SET ? WHERE run IN (?)", lease, list(&locked)));
        for (run, stored) in locked.into_iter().zip(rows) {
            match RunRow::from_row(&stored) {
                Ok(row) => {
                    claimed.insert(run, claim.grant(row, *now));
                }
                Err(cause) => quarantine(pipeline, run, &unreadable_row(cause), *now).await?,
            }
        }
        Ok(claimed)
    }
}

/// Quarantines each of these runs whose row cannot be decoded.
pub(super) async fn quarantine_undecodable(
    pipeline: &mut Pipeline<'_>,
    runs: &[RunId],
    now: Timestamp,
) -> Result<(), Fault> {
    let select = sql!("{RUNS} FORCE INDEX (PRIMARY) WHERE run IN (?) FOR UPDATE SKIP LOCKED", list(runs));
    let rows = pipeline.fetch(select).await?;
    for (run, row) in all(&rows)?.into_iter().zip(&rows) {
        if let Err(cause) = RunRow::from_row(row) {
            quarantine(pipeline, run, &unreadable_row(cause), now).await?;
        }
    }
    Ok(())
}

/// Quarantines a run whose row cannot be decoded. An open review keeps its age and its owner.
async fn quarantine(pipeline: &mut Pipeline<'_>, run: RunId, cause: &str, now: Timestamp) -> Result<(), Fault> {
    tracing::error!(%run, cause, "cannot read a run's row; the run is quarantined");
    let names = pipeline.select(sql!("SELECT saga, owner FROM saga_runs WHERE run = ?", run)).await?;
    let (saga, owner) = names.into_iter().next().unwrap_or_default();
    let review = unreadable_review(run, &lossy(saga), &lossy(owner), cause, now);
    let quarantined = (rules::cause(cause), review.reason, now.plus(UNREADABLE_RETRY));
    let quarantined = Sql::assign("quarantined, quarantined_as, due", quarantined);
    pipeline.push(sql!("UPDATE saga_runs SET ?, worker = NULL WHERE run = ?", quarantined, run));
    let fields = Sql::assign("reason, last_failure, actions", (review.reason, &review.last, &review.actions));
    let is_open = sql!("run = ? AND review = ? AND settled_at IS NULL", run, review.review);
    if !pipeline.execute(sql!("UPDATE saga_reviews SET ? WHERE ?", fields, is_open)).await? {
        push_reviews(pipeline, &[(review, Some((now, 0)))]);
    }
    Ok(())
}
