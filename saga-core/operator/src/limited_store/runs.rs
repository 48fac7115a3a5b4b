//! [`Store`] for [`LimitedStore`].

use super::{LimitedStore, READ_ONLY};
use crate::health;
use saga_store::wrappers::signatures::*;

wrap_store!(
    #[policies(
        // All tenants share the clock, the workers and the definitions.
        forward(whole): now, workers, described, paused, trouble;
        refuse(READ_ONLY):
            commit, post_if_unchanged, enroll, leave, claim, claim_with_entries, renew, notices, notified, quarantine,
            sweep;
        trait_default("it reads through the limited methods"):
            ended, recent_open_runs, ended_reviews, descriptions, open_runs, supports, key_registers;
        trait_default("it writes nothing"): begin_again, remind, report, describe;
        trait_default("it does not reveal the whole store"):
            operations, registers, deduplication, changed, news, last_entries, has_removed_runs, server_identity,
            shards, shard_of_tenant;
        trait_default("only a worker asks"): takes_over_early, has_one_writer, transaction_warning, is_review_taken;
    )]
    impl Store for LimitedStore {
        fn run(&self, run: RunId) -> StoreFuture<'_, Option<RunRow>> {
            Box::pin(async move { self.if_allowed(self.whole.run(run).await?).await })
        }

        fn find(&self, tenant: &str, key: &str) -> StoreFuture<'_, Option<RunRow>> {
            let found = self.whole.find(tenant, key);
            Box::pin(async move { self.if_allowed(found.await?).await })
        }

        fn runs_by_id(&self, runs: Vec<RunId>) -> StoreFuture<'_, Vec<RunRow>> {
            Box::pin(async move { self.retain(self.whole.runs_by_id(runs).await?, |row| Some(row.run)).await })
        }

        fn runs_matching(&self, pattern: RunIdPattern) -> StoreFuture<'_, Vec<RunId>> {
            Box::pin(async move { self.retain(self.whole.runs_matching(pattern).await?, |run| Some(*run)).await })
        }

        fn list(&self, filter: RunFilter, page: Page) -> StoreFuture<'_, Vec<RunRow>> {
            self.query_runs(filter.into(), page)
        }

        fn query_runs(&self, query: RunQuery, page: Page) -> StoreFuture<'_, Vec<RunRow>> {
            self.whole.query_runs(self.limit(query), page)
        }

        fn journal(&self, run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<StoredEntry>> {
            Box::pin(async move {
                if self.is_visible(run).await? { self.whole.journal(run, after, limit).await } else { Ok(Vec::new()) }
            })
        }

        fn journals(&self, runs: Vec<RunId>, limit: u32) -> StoreFuture<'_, Vec<Vec<StoredEntry>>> {
            Box::pin(async move {
                let visible = self.visible(runs.clone()).await?;
                // The journals are matched to the runs by position, so stop at the first hidden run.
                self.whole.journals(runs.into_iter().take_while(|run| visible.contains(run)).collect(), limit).await
            })
        }

        fn inbox(&self, run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<InboxItem>> {
            Box::pin(async move {
                if self.is_visible(run).await? { self.whole.inbox(run, after, limit).await } else { Ok(Vec::new()) }
            })
        }

        fn reviews(&self, only_open: bool, page: Page) -> StoreFuture<'_, Vec<ReviewRow>> {
            let rows = self.questions(ReviewFilter { settled: !only_open, ..ReviewFilter::default() }, page);
            Box::pin(async move { Ok(rows.await?.into_iter().map(|row| row.review).collect()) })
        }

        fn quarantined(&self, page: Page) -> StoreFuture<'_, Vec<Quarantined>> {
            let keep =
                |rows| -> StoreFuture<'_, _> { Box::pin(self.retain(rows, |row: &Quarantined| row.run.parse().ok())) };
            Box::pin(filtered(|page| self.whole.quarantined(page), keep, page))
        }

        fn health(&self) -> StoreFuture<'_, Health> {
            Box::pin(async move { health::assemble(self, &self.count(RunFilter::default()).await?).await })
        }

        #[cfg(feature = "schedules")]
        fn schedules(&self) -> Option<&dyn ScheduleStore> {
            self.whole.schedules().and(Some(self))
        }
    }
);
