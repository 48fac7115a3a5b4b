//! [`OperatorStore`] for [`LimitedStore`].

use super::{LimitedStore, READ_ONLY};
use saga_store::limits::LONGEST_BATCH;
use saga_store::wrappers::signatures::*;
use std::collections::{BTreeSet, HashSet};

impl LimitedStore {
    /// A batch is visible if all of its runs exist and are allowed. A purged run hides it, because that run's tenant is
    /// unknown.
    ///
    /// The creator of a batch needs only one remaining run, and access to the tenants of all remaining runs. So the
    /// creator keeps seeing it after a purge, or after it has escalated reviews to other owners.
    async fn allows_batch(&self, batch: &BatchRow) -> Result<bool, StoreError> {
        let is_creator = batch.by == self.actor;
        let mut found = 0;
        for items in batch.frozen.items.chunks(LONGEST_BATCH as usize) {
            for row in self.whole.runs_by_id(items.iter().map(|(run, _)| *run).collect()).await? {
                if !self.access.allows_tenant(&row.tenant) {
                    return Ok(false);
                }
                if !is_creator && !self.allows(&row).await? {
                    return Ok(false);
                }
                found += 1;
            }
        }
        if found == 0 {
            return Ok(false);
        }
        Ok(is_creator || found == batch.frozen.items.len())
    }

    async fn retain_batches(&self, batches: Vec<BatchRow>) -> Result<Vec<BatchRow>, StoreError> {
        let mut allowed = Vec::new();
        for batch in batches {
            if self.allows_batch(&batch).await? {
                allowed.push(batch);
            }
        }
        Ok(allowed)
    }

    /// Keeps the records about a visible run or batch, and the principal's own records about anything else. The tenant
    /// of a purged run is unknown, so its records are hidden.
    async fn retain_records(&self, mut entries: Vec<AuditEntry>) -> Result<Vec<AuditEntry>, StoreError> {
        let records = || entries.iter().map(|entry| &entry.recorded.deed);
        let runs = self.visible(records().filter_map(|record| record.run).collect()).await?;
        let named: BTreeSet<Uuid> =
            records().filter(|record| record.run.is_none()).filter_map(|record| record.batch).collect();
        let mut batches = BTreeSet::new();
        for batch in named {
            if self.batch(batch).await?.is_some() {
                batches.insert(batch);
            }
        }
        entries.retain(|entry| match (entry.recorded.deed.run, entry.recorded.deed.batch) {
            (Some(run), _) => runs.contains(&run),
            (None, Some(batch)) => batches.contains(&batch),
            (None, None) => entry.recorded.deed.actor.id == self.actor,
        });
        Ok(entries)
    }

    async fn retain_messages(&self, mut rows: Vec<UndeliveredRow>) -> Result<Vec<UndeliveredRow>, StoreError> {
        let contents = self.message_contents(rows.iter().map(|row| row.message).collect(), 0).await?;
        let visible: HashSet<Uuid> = contents.iter().map(|content| content.message).collect();
        rows.retain(|row| visible.contains(&row.message));
        Ok(rows)
    }
}

wrap_store!(
    #[policies(
        forward(whole): known_workers;
        refuse(READ_ONLY): act;
        trait_default("it calls `act`, which refuses"): settle_message, change_review, remove;
        trait_default("warnings can name any tenant"): warnings;
        trait_default("it does not reveal the whole store"): named_shards, operator_state;
    )]
    impl OperatorStore for LimitedStore {
        fn count(&self, filter: RunFilter) -> StoreFuture<'_, Vec<(State, u64)>> {
            self.count_runs(filter.into())
        }

        fn count_runs(&self, query: RunQuery) -> StoreFuture<'_, Vec<(State, u64)>> {
            self.whole.count_runs(self.limit(query))
        }

        fn questions(&self, filter: ReviewFilter, page: Page) -> StoreFuture<'_, Vec<ListedReview>> {
            self.query_reviews(filter.into(), page)
        }

        fn query_reviews(&self, mut query: ReviewQuery, page: Page) -> StoreFuture<'_, Vec<ListedReview>> {
            Box::pin(async move {
                match query.filter.run {
                    // A visible run shows all of its reviews, because another owner's review may be what it waits for.
                    Some(run) if self.is_visible(run).await? => {}
                    Some(_) => return Ok(Vec::new()),
                    None => query.access = query.access.within(&self.access),
                }
                self.whole.query_reviews(query, page).await
            })
        }

        fn audit(&self, filter: AuditFilter, mut after: u64, limit: u32) -> StoreFuture<'_, Vec<AuditEntry>> {
            Box::pin(async move {
                let mut found = Vec::new();
                let limit = limit.min(LONGEST_BATCH) as usize;
                while found.len() < limit {
                    let page = self.whole.audit(filter.clone(), after, LONGEST_BATCH).await?;
                    let Some(last) = page.last() else { break };
                    after = last.recorded.number;
                    found.extend(self.retain_records(page).await?);
                }
                found.truncate(limit);
                Ok(found)
            })
        }

        fn machines(&self) -> StoreFuture<'_, Vec<DescriptionRow>> {
            Box::pin(async move {
                let mut rows = self.whole.machines().await?;
                // The stored counts cover all tenants. Replace them with the counts of the visible runs.
                let open = self.open_runs(Timestamp(0)).await?;
                for row in &mut rows {
                    row.open = open.iter().filter(|runs| runs.definition == row.definition).map(|runs| runs.open).sum();
                }
                Ok(rows)
            })
        }

        fn batches(&self, page: Page) -> StoreFuture<'_, Vec<BatchRow>> {
            let keep = |rows| -> StoreFuture<'_, _> { Box::pin(self.retain_batches(rows)) };
            Box::pin(filtered(|page| self.whole.batches(page), keep, page))
        }

        fn batch(&self, batch: Uuid) -> StoreFuture<'_, Option<BatchRow>> {
            Box::pin(async move {
                let Some(row) = self.whole.batch(batch).await? else { return Ok(None) };
                if self.allows_batch(&row).await? { Ok(Some(row)) } else { Ok(None) }
            })
        }

        fn undelivered_messages(&self, page: Page) -> StoreFuture<'_, Vec<UndeliveredRow>> {
            let keep = |rows| -> StoreFuture<'_, _> { Box::pin(self.retain_messages(rows)) };
            Box::pin(filtered(|page| self.whole.undelivered_messages(page), keep, page))
        }

        fn undelivered_message(&self, message: Uuid) -> StoreFuture<'_, Option<UndeliveredRow>> {
            Box::pin(async move {
                Ok(self.retain_messages(Vec::from_iter(self.whole.undelivered_message(message).await?)).await?.pop())
            })
        }

        fn message_contents(&self, messages: Vec<Uuid>, max_bytes: u32) -> StoreFuture<'_, Vec<MessageContent>> {
            Box::pin(async move {
                self.retain(self.whole.message_contents(messages, max_bytes).await?, |content| content.run).await
            })
        }

        fn removable(&self, runs: Vec<RunId>) -> StoreFuture<'_, Vec<RunId>> {
            Box::pin(async move { self.retain(self.whole.removable(runs).await?, |run| Some(*run)).await })
        }
    }
);
