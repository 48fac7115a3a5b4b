//! Leases due runs to workers, and renews the leases.

use super::filter::Filter;
use super::rows::{Error, Result, Tx};
use std::collections::HashMap;
use std::time::Duration;
use typed_sagas::RunId;
use typed_sagas::store::backend::{
    DueRuns, UNREADABLE_RETRY, run_blocking, select_due, unreadable_review, unreadable_row,
};
use typed_sagas::store::{Claim, Claimed, Lease, RunRow, WorkerId};

// ANCHOR: claim
pub fn claim(tx: &Tx<'_>, claim: &Claim) -> Result<Vec<Claimed>> {
    let mut claimed = Vec::new();
    for run in run_blocking(select_due(&mut Due { tx, claim }, claim, claim.limit as usize))? {
        match tx.decode::<RunRow>("SELECT * FROM run_rows WHERE run = ?", &[&run])?.pop() {
            Some(Ok(row)) => {
                let granted = claim.grant(row, tx.now);
                let RunRow { fence, claims, worker, due, .. } = &granted.row;
                let sql = "UPDATE runs SET fence = ?, claims = ?, worker = ?, due = ? WHERE run = ?";
                tx.execute(sql, &[fence, claims, worker, due, &run])?;
                claimed.push(granted);
            }
            Some(Err(cause)) => quarantine(tx, run, &unreadable_row(cause))?,
            None => {}
        }
    }
    Ok(claimed)
}
// ANCHOR_END: claim

pub fn renew(tx: &Tx<'_>, worker: &WorkerId, lease: Duration) -> Result<Vec<Lease>> {
    let until = tx.now.plus(lease);
    tx.execute("UPDATE workers SET until = ? WHERE worker = ? AND NOT has_left", &[&until, worker])?;
    tx.readable("UPDATE runs SET due = ? WHERE worker = ? RETURNING run, fence, inbox_last", &[&until, worker])
}

struct Due<'a> {
    tx: &'a Tx<'a>,
    claim: &'a Claim,
}

impl DueRuns for Due<'_> {
    type Run = RunId;
    type Error = Error;

    // ANCHOR: oldest
    async fn oldest(&mut self, tenant: Option<&str>, limit: usize) -> Result<Vec<(String, RunId)>> {
        let filter = Filter::default()
            .when("due <= ? AND worker IS NOT ?", Some((self.tx.now, &self.claim.worker)))
            .when("tenant = ?", tenant)
            .any("(saga, version, fingerprint) = (?, ?, ?)", Some(&self.claim.definitions));
        let sql = format!("SELECT tenant, run FROM runs WHERE {filter} ORDER BY due, run LIMIT ?");
        let runs = self.tx.select(&sql, &[&filter, &limit])?;
        Ok(runs.into_iter().map(|(tenant, run)| (lossy(tenant), run)).collect())
    }
    // ANCHOR_END: oldest

    async fn next_tenant(&mut self, after: Option<&str>) -> Result<Option<String>> {
        let filter = Filter::default().when("tenant > ?", after);
        let sql = format!("SELECT tenant FROM runs WHERE due IS NOT NULL AND {filter} ORDER BY tenant LIMIT 1");
        Ok(self.tx.select(&sql, &[&filter])?.pop().map(lossy))
    }

    async fn leased(&mut self) -> Result<HashMap<String, usize>> {
        let sql = "SELECT tenant, count(*) FROM runs WHERE worker IS NOT NULL AND due > ? GROUP BY tenant";
        let counts = self.tx.select(sql, &[&self.tx.now])?;
        Ok(counts.into_iter().map(|(tenant, count)| (lossy(tenant), count)).collect())
    }
}

/// Decodes text even if it is damaged, so that its run can be quarantined.
fn lossy(text: Option<Vec<u8>>) -> String {
    String::from_utf8_lossy(&text.unwrap_or_default()).into_owned()
}

/// Quarantines each of these runs whose row cannot be decoded.
pub fn quarantine_undecodable(tx: &Tx<'_>, runs: &[RunId]) -> Result<()> {
    for run in runs {
        if let Some(Err(cause)) = tx.decode::<RunRow>("SELECT * FROM run_rows WHERE run = ?", &[run])?.pop() {
            quarantine(tx, *run, &unreadable_row(cause))?;
        }
    }
    Ok(())
}

/// Quarantines a run whose row cannot be decoded, and opens a review so that its owner is notified.
fn quarantine(tx: &Tx<'_>, run: RunId, cause: &str) -> Result<()> {
    let (saga, owner) = tx.select("SELECT saga, owner FROM runs WHERE run = ?", &[&run])?.pop().unwrap_or_default();
    let review = unreadable_review(run, &lossy(saga), &lossy(owner), cause, tx.now);
    let sql = "UPDATE runs SET quarantined = ?, aside = ?, worker = NULL, due = ? WHERE run = ?";
    tx.execute(sql, &[&cause, &review.reason, &tx.now.plus(UNREADABLE_RETRY), &run])?;
    // A review that is already open keeps its age and its owner.
    let sql = "UPDATE reviews SET reason = ?, last_failure = ?, actions = ?
        WHERE run = ? AND review = ? AND settled_at IS NULL";
    if !tx.execute(sql, &[&review.reason, &review.last, &review.actions, &run, &review.review])? {
        tx.insert("REPLACE INTO reviews", &[&review, &tx.now, &0_u32])?;
    }
    Ok(())
}
