//! The simpler way to choose due runs: round-robin among tenants, without regard to sagas or stages.

use crate::{Claim, in_turn};
use std::collections::{BTreeMap, HashMap};

/// The index lookups that [`select_due`] needs for one [`Claim`]. None of them should read ended runs.
pub trait DueRuns {
    /// Identifies a run to the backend, such as its ID or its row ID.
    type Run;
    /// The driver's error.
    type Error;

    /// Returns up to `limit` due runs with their tenants, ordered by due time and ID. If `tenant` is set, only its runs
    /// count. Skip runs whose definition is not in the claim, and runs that the claiming worker already holds.
    fn oldest(
        &mut self,
        tenant: Option<&str>,
        limit: usize,
    ) -> impl Future<Output = Result<Vec<(String, Self::Run)>, Self::Error>>;

    /// Returns the first tenant after `after`, or the very first for `None`. It may skip tenants without due runs.
    fn next_tenant(&mut self, after: Option<&str>) -> impl Future<Output = Result<Option<String>, Self::Error>>;

    /// Returns, for each tenant, the number of runs with an unexpired lease.
    fn leased(&mut self) -> impl Future<Output = Result<HashMap<String, usize>, Self::Error>>;
}

/// Chooses up to `limit` runs for a claim: round-robin among tenants, and within each tenant's concurrency limit.
pub async fn select_due<D: DueRuns>(due: &mut D, claim: &Claim, limit: usize) -> Result<Vec<D::Run>, D::Error> {
    let leased = if claim.limits.is_none() { HashMap::new() } else { due.leased().await? };
    let capacity = |tenant: &str| claim.limits.room(tenant, leased.get(tenant).copied().unwrap_or(0), limit);
    let mut waiting: BTreeMap<String, Vec<D::Run>> = BTreeMap::new();
    let oldest = due.oldest(None, limit + 1).await?;
    // Usually the claim has room for all due runs, and one lookup is enough.
    if oldest.len() <= limit {
        for (tenant, run) in oldest {
            let capacity = capacity(&tenant);
            let runs = waiting.entry(tenant).or_default();
            if runs.len() < capacity {
                runs.push(run);
            }
        }
        return Ok(in_turn(waiting, &claim.after, limit));
    }
    // More runs are due than fit. Visit each tenant at most once: from the cursor to the last tenant, and then
    // (`wrapped`) from the first one to the cursor.
    let mut next = due.next_tenant(Some(&claim.after)).await?;
    let mut wrapped = false;
    while waiting.len() < limit {
        match next {
            None if !wrapped => {
                next = due.next_tenant(None).await?;
                wrapped = true;
            }
            Some(tenant) if !wrapped || tenant <= claim.after => {
                let runs = due.oldest(Some(&tenant), capacity(&tenant)).await?;
                // A tenant name that is not valid UTF-8 is decoded lossily. This filter prevents an endless loop.
                next = due.next_tenant(Some(&tenant)).await?.filter(|next| *next > tenant);
                if !runs.is_empty() {
                    waiting.insert(tenant, runs.into_iter().map(|(_, run)| run).collect());
                }
            }
            _ => break,
        }
    }
    Ok(in_turn(waiting, &claim.after, limit))
}
