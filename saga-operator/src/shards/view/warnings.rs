//! What is wrong with the shards together: where they and the table disagree. Nothing prevents that, because no transaction spans two of them.

use super::ShardedStore;
use super::runs::paused_anywhere;
use saga_store::limits::LONGEST_BATCH;
use saga_store::{Page, RunFilter, Store, StoreError};
use std::collections::BTreeSet;

/// So many of each shard's newest runs are compared with the table.
const NEWEST: u32 = 100;

impl ShardedStore {
    pub(super) async fn all_warnings(&self) -> Result<Vec<String>, StoreError> {
        // Whatever else would be said of them is misleading.
        if let Some(twins) = self.twins().await? {
            return Ok(vec![twins]);
        }
        let mut warnings = Vec::new();
        let (own, paused) = (self.all(|store| store.warnings()).await?, self.all(|store| store.paused()).await?);
        let (anywhere, mut names) = (paused_anywhere(&paused), BTreeSet::new());
        let schedules = match self.schedules() {
            Some(_) => self.schedules_of_all(String::new(), LONGEST_BATCH).await?,
            None => Vec::new(),
        };
        for (place, mut found) in own.into_iter().enumerate() {
            found.extend(self.misplaced(place).await?);
            for row in anywhere
                .iter()
                .filter(|row| !paused[place].iter().any(|own| (&own.saga, own.version) == (&row.saga, row.version)))
            {
                found.push(format!(
                    "{} v{} runs here and is paused on another shard: resume it, and pause it again",
                    row.saga, row.version
                ));
            }
            for row in schedules.get(place).into_iter().flatten().filter(|row| !names.insert(&row.name)) {
                found.push(format!("another shard has a schedule `{}` too: give each its own name", row.name));
            }
            warnings.extend(found.iter().map(|words| format!("shard `{}`: {words}", self.name(place))));
        }
        Ok(warnings)
    }

    /// Two addresses may lead to one store. Then both have the same runs.
    async fn twins(&self) -> Result<Option<String>, StoreError> {
        let newest = self.all(|store| store.list(RunFilter::default(), Page::first(1))).await?;
        for (place, run) in newest.iter().enumerate().filter_map(|(place, rows)| Some((place, rows.first()?.run))) {
            let found = self.all(move |store| store.run(run)).await?;
            if let Some(other) = self.places().find(|other| *other != place && found[*other].is_some()) {
                let (one, other) = (self.name(place), self.name(other));
                return Ok(Some(format!(
                    "the shards `{one}` and `{other}` have the same runs: give each a database of its own"
                )));
            }
        }
        Ok(None)
    }

    /// Tenants with runs on a shard that is not theirs. A tenant that was added to the table too late has them on the first shard.
    async fn misplaced(&self, place: usize) -> Result<Vec<String>, StoreError> {
        let table = &self.shards.table;
        let mut rows = self.on(place, |store| store.list(RunFilter::default(), Page::first(NEWEST))).await?;
        let others: Vec<&str> = table.tenants().filter(|tenant| table.place_of(tenant) != place).collect();
        for tenant in others {
            let filter = RunFilter { tenant: Some(tenant.to_owned()), ..RunFilter::default() };
            rows.extend(self.on(place, |store| store.list(filter, Page::first(1))).await?);
        }
        let tenants: BTreeSet<String> = rows.into_iter().map(|row| row.tenant).collect();
        let warning = |tenant: &String| {
            let whose =
                if tenant.is_empty() { "without a tenant".to_owned() } else { format!("of the tenant `{tenant}`") };
            format!(
                "it has runs {whose}, which the table puts on `{}`. Their keys could start a second run there: correct the table",
                table.shard_of(tenant)
            )
        };
        Ok(tenants.iter().filter(|tenant| table.place_of(tenant) != place).map(warning).collect())
    }
}
