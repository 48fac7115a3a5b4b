//! [`OperatorStore`] for [`ShardedStore`]. An action that affects several shards is audited on each of them.

use super::runs::{is_paused, sum_by_state};
use super::{ShardedStore, paginate};
use saga_store::limits::LONGEST_BATCH;
use saga_store::wrappers::signatures::*;

type ActionResult = Result<Result<Changed, Refused>, StoreError>;
type ActionFuture<'a> = StoreFuture<'a, Result<Changed, Refused>>;

impl ShardedStore {
    /// Returns the shards that a change affects, each with its part of the change.
    async fn split(&self, change: &Change, record: &AuditRecord) -> Result<Vec<(usize, Change)>, StoreError> {
        let shards = match change {
            Change::Freeze(batch) => return self.split_batch(batch).await,
            Change::Stop(batch) => self.batch_parts(*batch).await?.into_iter().map(|(shard, _)| shard).collect(),
            Change::Begin(new) => vec![self.shards.table.index_of(&new.tenant)],
            Change::Pause { saga, version } | Change::Resume { saga, version } => {
                let paused = self.all(|store| store.paused()).await?;
                // A pause goes to the shards on which the saga is running, and a resume to those on which it is paused.
                let is_resume = matches!(change, Change::Resume { .. });
                self.indices().filter(|shard| is_paused(&paused[*shard], saga, *version) == is_resume).collect()
            }
            Change::Post(post) => vec![self.shard_in_batch(post.run, record.batch).await?],
            Change::Assign { run, .. } | Change::Propose { run, .. } | Change::Withdraw { run, .. } => {
                vec![self.shard_in_batch(*run, record.batch).await?]
            }
            Change::Record | Change::Refuse(_) | Change::Purge { .. } => match record.run {
                Some(run) => vec![self.shard_in_batch(run, record.batch).await?],
                None => Vec::new(),
            },
        };
        Ok(shards.into_iter().map(|shard| (shard, change.clone())).collect())
    }

    /// Applies a change shard by shard, and stops at the first refusal.
    async fn act_on_all(&self, change: Change, record: AuditRecord) -> ActionResult {
        let mut parts = self.split(&change, &record).await?;
        // An action that affects no shard is recorded on the first.
        let (last, change) = parts.pop().unwrap_or((0, change));
        for (shard, part) in parts {
            if let Err(refused) = self.on(shard, |store| store.act(part, record.clone())).await? {
                return Ok(Err(refused));
            }
        }
        self.on(last, |store| store.act(change, record)).await
    }

    /// Changes state of which each shard has a copy, such as the setting of a limit. Stops at the first refusal. If no
    /// shard has anything to change, the action is refused as stale.
    async fn act_with_state_on_all(&self, change: Change, state: StateChange, record: AuditRecord) -> ActionResult {
        let mut result = Err(Refused::StateChanged);
        for shard in self.indices() {
            let change = change.clone();
            let state = state.clone();
            let record = record.clone();
            let copied = self.on(shard, |store| {
                Box::pin(async move {
                    let Some(state) = state.for_shard(store).await? else { return Ok(None) };
                    state_of(store)?.act_with_state(change, state, record).await.map(Some)
                })
            });
            match copied.await? {
                Some(Ok(changed)) => result = Ok(changed),
                Some(Err(refused)) => return Ok(Err(refused)),
                None => {}
            }
        }
        Ok(result)
    }

    /// Applies a change and its state in one transaction, on the shard that audits the action.
    async fn act_with_state_on_one(&self, change: Change, state: StateChange, record: AuditRecord) -> ActionResult {
        let mut parts = self.split(&change, &record).await?;
        if parts.len() > 1 || matches!(change, Change::Purge { .. }) {
            let message = "an action with stored state must concern one shard, because no transaction spans two";
            return Err(StoreError::NotAStore(message.to_owned()));
        }
        let (mut shard, change) = parts.pop().unwrap_or((0, change));
        // `split` falls back to the first shard for a purged run, but the run's state is still on its own shard.
        // Only `Change::Record` needs this lookup, because other changes fail without the run.
        let may_be_fallback = shard == 0 && matches!(change, Change::Record);
        if may_be_fallback
            && let Some(run) = record.run
            && self.locate(run).await?.is_none()
        {
            shard = self.shard_of_purged(run).await?;
        }
        self.on(shard, |store| Box::pin(async { state_of(store)?.act_with_state(change, state, record).await })).await
    }

    /// Finds the shard of a purged run by its audit records. The first shard is the last choice, because it also
    /// records actions on unknown runs.
    async fn shard_of_purged(&self, run: RunId) -> Result<usize, StoreError> {
        let filter = AuditFilter { run: Some(run), ..AuditFilter::default() };
        let records = self.all(move |store| store.audit(filter, 0, 1)).await?;
        Ok(records.iter().rposition(|records| !records.is_empty()).unwrap_or(0))
    }

    async fn purge(&self, ended_for: Duration, limit: u32, record: AuditRecord) -> ActionResult {
        let mut purged: Vec<RunId> = Vec::new();
        for shard in self.indices() {
            let limit = limit.saturating_sub(u32::try_from(purged.len()).unwrap_or(limit));
            if limit == 0 {
                break;
            }
            match self.on(shard, |store| store.act(Change::Purge { ended_for, limit }, record.clone())).await? {
                Ok(Changed::Purged(runs)) => purged.extend(runs),
                other => return Ok(other),
            }
        }
        Ok(Ok(Changed::Purged(purged)))
    }
}

wrap_store!(
    #[policies()]
    impl OperatorStore for ShardedStore {
        fn act(&self, change: Change, record: AuditRecord) -> ActionFuture<'_> {
            match change {
                Change::Purge { ended_for, limit } => Box::pin(self.purge(ended_for, limit, record)),
                change => Box::pin(self.act_on_all(change, record)),
            }
        }

        fn change_review(&self, run: RunId, change: ReviewChange, record: AuditRecord) -> ActionFuture<'_> {
            Box::pin(async move {
                let shard = self.shard_of(run).await?;
                self.on(shard, |store| store.change_review(run, change, record)).await
            })
        }

        fn removable(&self, runs: Vec<RunId>) -> StoreFuture<'_, Vec<RunId>> {
            Box::pin(self.joined(move |store| store.removable(runs)))
        }

        fn remove(&self, runs: Vec<RunId>, record: AuditRecord) -> ActionFuture<'_> {
            Box::pin(async move {
                let mut removed: Vec<RunId> = Vec::new();
                // Each shard ignores the runs that it does not have.
                for shard in self.indices() {
                    match self.on(shard, |store| store.remove(runs.clone(), record.clone())).await? {
                        Ok(Changed::Purged(runs)) => removed.extend(runs),
                        other => return Ok(other),
                    }
                }
                Ok(Ok(Changed::Purged(removed)))
            })
        }

        fn audit(&self, filter: AuditFilter, after: u64, limit: u32) -> StoreFuture<'_, Vec<AuditEntry>> {
            Box::pin(self.audit_page(filter, after, limit.min(LONGEST_BATCH)))
        }

        fn count(&self, filter: RunFilter) -> StoreFuture<'_, Vec<(State, u64)>> {
            self.count_runs(filter.into())
        }

        fn count_runs(&self, query: RunQuery) -> StoreFuture<'_, Vec<(State, u64)>> {
            Box::pin(async move { Ok(sum_by_state(&self.joined(move |store| store.count_runs(query)).await?)) })
        }

        fn questions(&self, filter: ReviewFilter, page: Page) -> StoreFuture<'_, Vec<ListedReview>> {
            self.query_reviews(filter.into(), page)
        }

        fn query_reviews(&self, query: ReviewQuery, page: Page) -> StoreFuture<'_, Vec<ListedReview>> {
            Box::pin(async move {
                if let Some(run) = query.filter.run {
                    return self.read(self.shard_of(run).await?, |store| store.query_reviews(query, page)).await;
                }
                let oldest_first = |row: &ListedReview| row.review.sort_key();
                self.merged(page, move |store, page| store.query_reviews(query.clone(), page), oldest_first).await
            })
        }

        fn machines(&self) -> StoreFuture<'_, Vec<DescriptionRow>> {
            Box::pin(async move {
                let mut rows = self.joined(|store| store.machines()).await?;
                rows.sort_by_key(|row| {
                    (row.definition.saga.clone(), row.definition.version, row.definition.fingerprint.0)
                });
                rows.dedup_by(|row, kept| {
                    let is_same = row.definition == kept.definition;
                    if is_same {
                        kept.open += row.open;
                    }
                    is_same
                });
                Ok(rows)
            })
        }

        fn known_workers(&self) -> StoreFuture<'_, Vec<WorkerRow>> {
            Box::pin(self.joined(|store| store.known_workers()))
        }

        fn batches(&self, page: Page) -> StoreFuture<'_, Vec<BatchRow>> {
            Box::pin(self.merged_batches(page))
        }

        fn batch(&self, batch: Uuid) -> StoreFuture<'_, Option<BatchRow>> {
            Box::pin(self.merged_batch(batch))
        }

        fn named_shards(&self) -> Vec<(String, Arc<dyn OperatorStore>)> {
            self.shards.iter().map(|(name, store)| (name.to_owned(), store.clone())).collect()
        }

        fn warnings(&self) -> StoreFuture<'_, Vec<String>> {
            Box::pin(self.all_warnings())
        }

        fn undelivered_messages(&self, page: Page) -> StoreFuture<'_, Vec<UndeliveredRow>> {
            Box::pin(self.merged(page, |store, page| store.undelivered_messages(page), UndeliveredRow::sort_key))
        }

        fn undelivered_message(&self, message: Uuid) -> StoreFuture<'_, Option<UndeliveredRow>> {
            Box::pin(
                async move { Ok(self.any(move |store| store.undelivered_message(message)).await?.map(|(_, row)| row)) },
            )
        }

        fn message_contents(&self, messages: Vec<Uuid>, max_bytes: u32) -> StoreFuture<'_, Vec<MessageContent>> {
            Box::pin(self.joined(move |store| store.message_contents(messages, max_bytes)))
        }

        fn settle_message(&self, message: Uuid, action: MessageAction, record: AuditRecord) -> ActionFuture<'_> {
            Box::pin(async move {
                let found = self.any(move |store| store.undelivered_message(message)).await?;
                self.on(found.map_or(0, |(shard, _)| shard), |store| store.settle_message(message, action, record))
                    .await
            })
        }

        fn operator_state(&self) -> Option<&dyn OperatorStateStore> {
            let all_have_state = self.shards.values.iter().all(|store| store.operator_state().is_some());
            if all_have_state { Some(self) } else { None }
        }
    }
);

fn state_of(store: &dyn OperatorStore) -> Result<&dyn OperatorStateStore, StoreError> {
    store.operator_state().ok_or_else(|| StoreError::NotAStore("it does not support operator state".to_owned()))
}

// Operator state is stored on the shard that audits the action: the run's shard, or else the first shard.
wrap_store!(
    #[policies()]
    impl OperatorStateStore for ShardedStore {
        fn states_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<(String, String)>> {
            let from = from.to_owned();
            Box::pin(async move {
                let states =
                    self.joined(move |store| Box::pin(async move { state_of(store)?.states_from(&from, limit).await }));
                let mut states = states.await?;
                states.sort();
                Ok(paginate(states, Page::first(limit)))
            })
        }

        fn run_state_from(&self, run: RunId, from: &str) -> StoreFuture<'_, Vec<(String, String)>> {
            let from = from.to_owned();
            Box::pin(async move {
                // The shard of a purged run is unknown, so search all shards.
                let Some((shard, _)) = self.locate(run).await? else { return self.states_from(&from, 1).await };
                self.read(shard, |store| Box::pin(async { state_of(store)?.states_from(&from, 1).await })).await
            })
        }

        fn last_audit_number(&self, run: RunId) -> StoreFuture<'_, Option<u64>> {
            Box::pin(async move {
                let shard = self.shard_of(run).await?;
                self.read(shard, |store| Box::pin(async move { state_of(store)?.last_audit_number(run).await })).await
            })
        }

        fn change_review_with_state(
            &self,
            run: RunId,
            change: ReviewChange,
            state: StateChange,
            record: AuditRecord,
        ) -> ActionFuture<'_> {
            Box::pin(async move {
                self.on(self.shard_of(run).await?, |store| {
                    Box::pin(async move { state_of(store)?.change_review_with_state(run, change, state, record).await })
                })
                .await
            })
        }

        fn act_with_state(&self, change: Change, state: StateChange, record: AuditRecord) -> ActionFuture<'_> {
            Box::pin(async move {
                if state.is_on_every_shard() {
                    self.act_with_state_on_all(change, state, record).await
                } else {
                    self.act_with_state_on_one(change, state, record).await
                }
            })
        }
    }
);
