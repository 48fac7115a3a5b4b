//! Warnings about shards that disagree with each other or with the shard table. No transaction spans shards, so such
//! inconsistencies can only be detected, not prevented.

use super::ShardedStore;
use super::runs::{is_paused, paused_anywhere};
use saga_store::limits::LONGEST_BATCH;
use saga_store::{Page, RunFilter, Store, StoreError};
use std::collections::BTreeSet;

/// The number of each shard's newest runs that are checked against the table.
const SAMPLE_SIZE: u32 = 100;

impl ShardedStore {
    pub(super) async fn all_warnings(&self) -> Result<Vec<String>, StoreError> {
        // If two shards are the same store, all other warnings would be misleading.
        if let Some(warning) = self.duplicate_store_warning().await? {
            return Ok(vec![warning]);
        }
        let mut warnings = Vec::new();
        let warnings_by_shard = self.all(|store| store.warnings()).await?;
        let paused = self.all(|store| store.paused()).await?;
        let anywhere = paused_anywhere(&paused);
        let mut schedule_names = BTreeSet::new();
        let schedules = match self.schedules() {
            Some(_) => self.all_schedules(String::new(), LONGEST_BATCH).await?,
            None => Vec::new(),
        };
        for (shard, mut found) in warnings_by_shard.into_iter().enumerate() {
            found.extend(self.misplaced_tenant_warnings(shard).await?);
            for row in anywhere.iter().filter(|row| !is_paused(&paused[shard], &row.saga, row.version)) {
                found.push(format!(
                    "{} v{} runs here but is paused on another shard: resume it, then pause it again",
                    row.saga, row.version
                ));
            }
            for row in schedules.get(shard).into_iter().flatten() {
                let is_first = schedule_names.insert(&row.name);
                if !is_first {
                    found.push(format!("another shard has a schedule `{}` too: give each its own name", row.name));
                }
            }
            warnings.extend(found.iter().map(|message| format!("shard `{}`: {message}", self.name(shard))));
        }
        Ok(warnings)
    }

    /// Detects two shards that are really the same store, by looking for a run that exists on both.
    async fn duplicate_store_warning(&self) -> Result<Option<String>, StoreError> {
        let newest = self.all(|store| store.list(RunFilter::default(), Page::first(1))).await?;
        for (shard, run) in newest.iter().enumerate().filter_map(|(shard, rows)| Some((shard, rows.first()?.run))) {
            let found = self.all(move |store| store.run(run)).await?;
            if let Some(other) = self.indices().find(|other| *other != shard && found[*other].is_some()) {
                let one = self.name(shard);
                let other = self.name(other);
                return Ok(Some(format!(
                    "the shards `{one}` and `{other}` have the same runs: give each a database of its own"
                )));
            }
        }
        Ok(None)
    }

    /// Reports tenants that have runs on this shard but belong on another. For example, a tenant that was added to the
    /// table too late has runs on the first shard.
    async fn misplaced_tenant_warnings(&self, shard: usize) -> Result<Vec<String>, StoreError> {
        let table = &self.shards.table;
        let mut rows = self.on(shard, |store| store.list(RunFilter::default(), Page::first(SAMPLE_SIZE))).await?;
        let others: Vec<&str> = table.tenants().filter(|tenant| table.index_of(tenant) != shard).collect();
        for tenant in others {
            let filter = RunFilter { tenant: Some(tenant.to_owned()), ..RunFilter::default() };
            rows.extend(self.on(shard, |store| store.list(filter, Page::first(1))).await?);
        }
        let tenants: BTreeSet<String> = rows.into_iter().map(|row| row.tenant).collect();
        let warning = |tenant: &String| {
            let of_tenant =
                if tenant.is_empty() { "without a tenant".to_owned() } else { format!("of the tenant `{tenant}`") };
            format!(
                "it has runs {of_tenant}, which the table puts on `{}`. Their keys could start a second run there: correct the table",
                table.shard_of(tenant)
            )
        };
        Ok(tenants.iter().filter(|tenant| table.index_of(tenant) != shard).map(warning).collect())
    }
}
