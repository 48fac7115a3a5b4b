//! Claims: leases due runs to a worker. No statement reads an ended run.

use super::changes::push_reviews;
use super::filter::{any_definition, is_definition};
use super::select::RUNS;
use super::workers::BY_ID;
use crate::connection::{Fault, Pipeline, Row, Sql, all, list, sql};
use saga_core::store::backend::columns::FromColumns;
use saga_core::store::backend::{DueRuns, UNREADABLE_RETRY, select_due, unreadable_review, unreadable_row};
use saga_core::store::{Claim, Claimed, DefinitionRow, RunRow, rules};
use saga_core::{RunId, Timestamp};
use std::collections::HashMap;

/// How often a claim chooses again because runs were locked, as by an application's open transaction.
const MAX_ROUNDS: usize = 3;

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
    claim: &Claim,
    (now, lease_time): (Timestamp, Timestamp),
) -> Result<Vec<Claimed>, Fault> {
    let (mut claimed, until) = (Vec::new(), now.plus(claim.lease));
    let mut is_due = sql!("due <= ? AND (worker IS NULL OR worker <> ? AND due <= ?)", now, claim.worker, lease_time);
    let lease =
        sql!("fence = fence + 1, claims = LEAST(claims + 1, ?), worker = ?, due = ?", u32::MAX, claim.worker, until);
    for _ in 0..MAX_ROUNDS {
        let mut due = Due { pipeline, definitions: claim.definitions.iter().collect(), is_due: is_due.clone(), now };
        let chosen = select_due(&mut due, claim, claim.limit as usize - claimed.len()).await?;
        let still_due = sql!("run IN (?) AND ?", list(&chosen), is_due);
        let rows =
            pipeline.fetch(sql!("{RUNS} FORCE INDEX (PRIMARY) WHERE ? FOR UPDATE SKIP LOCKED", still_due)).await?;
        let locked: HashMap<RunId, Row> = all(&rows)?.into_iter().zip(rows).collect();
        pipeline.push(sql!("UPDATE {BY_ID} SET ? WHERE run IN (?)", lease, list(locked.keys())));
        for (run, stored) in chosen.iter().filter_map(|run| locked.get_key_value(run)) {
            match RunRow::from_row(stored) {
                Ok(row) => claimed.push(claim.grant(row, now)),
                Err(cause) => quarantine(pipeline, *run, &unreadable_row(cause), now).await?,
            }
        }
        if locked.len() == chosen.len() {
            break;
        }
        is_due = sql!("? AND run NOT IN (?)", is_due, list(&chosen));
    }
    Ok(claimed)
}

struct Due<'a, 'c> {
    pipeline: &'a mut Pipeline<'c>,
    /// The definitions that may have due runs.
    definitions: Vec<&'a DefinitionRow>,
    is_due: Sql,
    now: Timestamp,
}

/// Decodes text even if it is damaged, so that its run reaches the quarantine.
fn lossy(text: Vec<u8>) -> String {
    String::from_utf8_lossy(&text).into_owned()
}

impl DueRuns for Due<'_, '_> {
    type Run = RunId;
    type Error = Fault;

    async fn oldest(&mut self, tenant: Option<&str>, limit: usize) -> Result<Vec<(String, RunId)>, Fault> {
        let range = tenant.map_or(sql!("(by_due) WHERE TRUE"), |tenant| sql!("(by_tenant) WHERE tenant = ?", tenant));
        let statements = self.definitions.iter().map(|definition| {
            let rest = sql!("? AND ended = 0 AND ? AND ?", range, is_definition(definition), self.is_due);
            sql!(
                "SELECT GREATEST(due, 0), run, tenant FROM saga_runs FORCE INDEX ? ORDER BY due, run LIMIT ?",
                rest,
                limit
            )
        });
        let results = self.pipeline.fetch_each(statements.collect()).await?;
        let mut found = results.iter().map(|rows| tenant.is_some() || !rows.is_empty());
        self.definitions.retain(|_| found.next() == Some(true));
        let mut runs: Vec<(Timestamp, RunId, Vec<u8>)> = all(&Vec::from_iter(results.into_iter().flatten()))?;
        runs.sort_unstable();
        Ok(runs.into_iter().take(limit).map(|(_, run, tenant)| (lossy(tenant), run)).collect())
    }

    async fn next_tenant(&mut self, after: Option<&str>) -> Result<Option<String>, Fault> {
        // Reads a bounded number of index entries. If none of them is due, the search goes on at the last one's tenant.
        let later = after.map_or(sql!("TRUE"), |after| sql!("tenant > ?", after));
        let sql = sql!(
            "SELECT COALESCE(MIN(IF(due <= ? AND ?, tenant, NULL)), MAX(tenant)) FROM (
                 SELECT tenant, saga, version, fingerprint, due FROM saga_runs FORCE INDEX (by_tenant)
                 WHERE ended = 0 AND ? ORDER BY tenant LIMIT 100) r",
            self.now,
            any_definition(self.definitions.iter().copied()),
            later
        );
        Ok(self.pipeline.select::<Option<_>>(sql).await?.pop().flatten().map(lossy))
    }

    async fn leased(&mut self) -> Result<HashMap<String, usize>, Fault> {
        let is_leased = sql!("worker IS NOT NULL AND due > ?", self.now);
        let sql =
            sql!("SELECT tenant, COUNT(*) FROM saga_runs FORCE INDEX (by_worker) WHERE ? GROUP BY tenant", is_leased);
        Ok(self.pipeline.select(sql).await?.into_iter().map(|(tenant, count)| (lossy(tenant), count)).collect())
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
