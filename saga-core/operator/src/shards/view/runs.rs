//! [`Store`] for [`ShardedStore`]. It serves clients but rejects workers, as leases and clocks belong to one shard.

use super::ShardedStore;
use saga_store::wrappers::signatures::*;

const NO_WORKERS: &str =
    "a `ShardedStore` cannot run workers: start an engine on the store of each shard, with `Shards::try_map`";

/// Sums the counts of each state, in the order of [`State::ALL`].
pub(super) fn sum_by_state(counts: &[(State, u64)]) -> Vec<(State, u64)> {
    let sum = |state: State| {
        let counts = counts.iter().filter(|(counted, _)| *counted == state).map(|(_, count)| *count);
        counts.reduce(u64::saturating_add).map(|sum| (state, sum))
    };
    State::ALL.into_iter().filter_map(sum).collect()
}

pub(super) fn is_paused(paused: &[PausedRow], saga: &str, version: u32) -> bool {
    paused.iter().any(|row| row.saga == saga && row.version == version)
}

/// Returns the saga versions that are paused on any shard, without duplicates.
pub(super) fn paused_anywhere(shards: &[Vec<PausedRow>]) -> Vec<PausedRow> {
    let mut paused = shards.concat();
    paused.sort_by_key(|row| (row.saga.clone(), row.version));
    paused.dedup_by_key(|row| (row.saga.clone(), row.version));
    paused
}

impl ShardedStore {
    /// Commits the writes in order. Consecutive writes to one shard share a commit.
    async fn commit_into(
        &self,
        writes: Vec<Write>,
        results: &mut Vec<Result<Written, Refused>>,
    ) -> Result<(), StoreError> {
        let mut groups: Vec<(usize, Vec<Write>)> = Vec::new();
        for write in writes {
            let shard = match &write {
                Write::Create(new) => self.shards.table.index_of(&new.tenant),
                Write::Append(append) => self.shard_of(append.run).await?,
                Write::Post(post) => self.shard_of(post.run).await?,
            };
            match groups.last_mut().filter(|(last, _)| *last == shard) {
                Some((_, group)) => group.push(write),
                None => groups.push((shard, vec![write])),
            }
        }
        for (shard, group) in groups {
            let expected = results.len() + group.len();
            results.extend(self.on(shard, |store| store.commit(group)).await?);
            // The shard has answered only some of its writes. Later results would be matched to the wrong writes.
            if results.len() < expected {
                break;
            }
        }
        Ok(())
    }
}

wrap_store!(
    #[policies(
        refuse(NO_WORKERS): enroll, leave, claim, claim_with_entries, renew, notices, notified, quarantine, sweep;
        trait_default("it reads through the methods below"):
            runs_by_id, ended, recent_open_runs, ended_reviews, descriptions, open_runs, supports;
        trait_default("only a worker calls it"):
            operations, begin_again, changed, remind, report, describe, has_removed_runs, takes_over_early,
            has_one_writer, transaction_warning, is_review_taken;
        trait_default("each shard has its own"): registers, server_identity;
        trait_default("a client then polls, and reads the runs one by one"): news, last_entries;
    )]
    impl Store for ShardedStore {
        fn now(&self) -> StoreFuture<'_, Timestamp> {
            Box::pin(async { Ok(self.available(|store| store.now()).await?.into_iter().max().unwrap_or(Timestamp(0))) })
        }

        fn commit(&self, writes: Vec<Write>) -> StoreFuture<'_, Vec<Result<Written, Refused>>> {
            Box::pin(async move {
                let mut results = Vec::new();
                // Earlier shards may have committed before one fails. Their results must not be lost.
                match self.commit_into(writes, &mut results).await {
                    Err(error) if results.is_empty() => Err(error),
                    _ => Ok(results),
                }
            })
        }

        fn post_if_unchanged(
            &self,
            post: InboxPost,
            length: u64,
            inbox_last: u64,
        ) -> StoreFuture<'_, Result<Written, Refused>> {
            Box::pin(async move {
                let shard = self.shard_of(post.run).await?;
                self.on(shard, |store| store.post_if_unchanged(post, length, inbox_last)).await
            })
        }

        fn journal(&self, run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<StoredEntry>> {
            Box::pin(
                async move { self.read(self.shard_of(run).await?, |store| store.journal(run, after, limit)).await },
            )
        }

        /// A shard has no entries for the runs of other shards. The runs from the first missing journal on are left
        /// out.
        fn journals(&self, runs: Vec<RunId>, limit: u32) -> StoreFuture<'_, Vec<Vec<StoredEntry>>> {
            Box::pin(async move {
                let count = runs.len();
                // A single run is read from its own shard, so that it does not wait for a shard that is down.
                if count < 2 {
                    return Ok(Vec::new());
                }
                let mut shards = self.available(move |store| store.journals(runs, limit)).await?;
                let take = |index: usize| {
                    let mut found = shards.iter_mut().filter_map(|journals| journals.get_mut(index));
                    found.find(|journal| !journal.is_empty()).map(std::mem::take)
                };
                Ok((0..count).map_while(take).collect())
            })
        }

        fn inbox(&self, run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<InboxItem>> {
            Box::pin(async move { self.read(self.shard_of(run).await?, |store| store.inbox(run, after, limit)).await })
        }

        fn deduplication(&self) -> Option<&dyn DeduplicationStore> {
            Some(self)
        }

        fn run(&self, run: RunId) -> StoreFuture<'_, Option<RunRow>> {
            Box::pin(async move { Ok(self.locate(run).await?.map(|(_, row)| row)) })
        }

        /// Returns a shard's error only if no other shard has a match.
        fn runs_matching(&self, pattern: RunIdPattern) -> StoreFuture<'_, Vec<RunId>> {
            Box::pin(async move {
                let results = self.each(move |store| store.runs_matching(pattern)).await;
                let runs: Vec<RunId> = results.iter().flatten().flatten().copied().collect();
                match results.into_iter().find_map(Result::err) {
                    Some(error) if runs.is_empty() => Err(error),
                    _ => Ok(runs),
                }
            })
        }

        fn find(&self, tenant: &str, key: &str) -> StoreFuture<'_, Option<RunRow>> {
            let shard = self.shards.table.index_of(tenant);
            let tenant = tenant.to_owned();
            let key = key.to_owned();
            Box::pin(async move { self.read(shard, |store| store.find(&tenant, &key)).await })
        }

        fn list(&self, filter: RunFilter, page: Page) -> StoreFuture<'_, Vec<RunRow>> {
            Box::pin(self.merged(page, move |store, page| store.list(filter.clone(), page), RunRow::sort_key))
        }

        fn query_runs(&self, query: RunQuery, page: Page) -> StoreFuture<'_, Vec<RunRow>> {
            Box::pin(self.merged(page, move |store, page| store.query_runs(query.clone(), page), RunRow::sort_key))
        }

        fn key_registers<'a>(&'a self, tenant: &'a str, key: &'a str) -> StoreFuture<'a, KeyRegisters> {
            Box::pin(self.read(self.shards.table.index_of(tenant), move |store| store.key_registers(tenant, key)))
        }

        fn shards(&self) -> Vec<&dyn Store> {
            self.shards.values.iter().map(|store| &**store as &dyn Store).collect()
        }

        fn shard_of_tenant(&self, tenant: &str) -> Option<&dyn Store> {
            Some(&**self.shards.of(tenant))
        }

        fn reviews(&self, only_open: bool, page: Page) -> StoreFuture<'_, Vec<ReviewRow>> {
            Box::pin(self.merged(page, move |store, page| store.reviews(only_open, page), ReviewRow::sort_key))
        }

        fn quarantined(&self, page: Page) -> StoreFuture<'_, Vec<Quarantined>> {
            Box::pin(self.merged(page, |store, page| store.quarantined(page), |row: &Quarantined| row.run.clone()))
        }

        fn described(&self, definition: &DefinitionRow) -> StoreFuture<'_, Option<String>> {
            let definition = definition.clone();
            Box::pin(
                async move { Ok(self.any(move |store| store.described(&definition)).await?.map(|(_, text)| text)) },
            )
        }

        fn paused(&self) -> StoreFuture<'_, Vec<PausedRow>> {
            Box::pin(async move { Ok(paused_anywhere(&self.available(|store| store.paused()).await?)) })
        }

        fn schedules(&self) -> Option<&dyn ScheduleStore> {
            let all_have_schedules = self.shards.values.iter().all(|store| store.schedules().is_some());
            if all_have_schedules { Some(self) } else { None }
        }

        fn workers(&self) -> StoreFuture<'_, Vec<WorkerRow>> {
            Box::pin(async move { Ok(self.available(|store| store.workers()).await?.concat()) })
        }

        fn trouble(&self) -> StoreFuture<'_, Option<String>> {
            Box::pin(async move {
                let mut all = self.each(|store| store.trouble()).await.into_iter().enumerate();
                let found = all.find_map(|(shard, trouble)| Some((shard, trouble.ok()??)));
                Ok(found.map(|(shard, message)| format!("shard `{}`: {message}", self.name(shard))))
            })
        }

        fn health(&self) -> StoreFuture<'_, Health> {
            Box::pin(async move {
                let all = self.all(|store| store.health()).await?;
                let sum = |figure: fn(&Health) -> u64| all.iter().map(figure).sum();
                let runs: Vec<(State, u64)> = all.iter().flat_map(|health| health.runs.clone()).collect();
                Ok(Health {
                    runs: sum_by_state(&runs),
                    due: sum(|health| health.due),
                    open_reviews: sum(|health| health.open_reviews),
                    quarantined: sum(|health| health.quarantined),
                    workers: sum(|health| health.workers),
                    without_worker: sum(|health| health.without_worker),
                })
            })
        }
    }
);

impl DeduplicationStore for ShardedStore {
    fn sent_once(&self, run: RunId, once: &str) -> StoreFuture<'_, Option<(RunId, InboxItem)>> {
        let once = once.to_owned();
        Box::pin(async move {
            let shard = self.shard_of(run).await?;
            let Some(ids) = self.shards.values[shard].deduplication() else { return Ok(None) };
            self.read(shard, |_| ids.sent_once(run, &once)).await
        })
    }
}
