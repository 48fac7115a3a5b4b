//! [`Store`] for [`LimitedStore`].

use super::{LimitedStore, read_only};
use crate::health;
use saga_model::run::{RunId, Timestamp};
use saga_store::{
    Claim, Claimed, DefinitionRow, Health, InboxItem, Lease, Notice, OperatorStore, Page, PausedRow, QuarantineRequest,
    Quarantined, Refused, ReviewFilter, ReviewRow, RunFilter, RunIdPattern, RunQuery, RunRow, Store, StoreFuture,
    StoredEntry, WorkerId, WorkerRow, Write, Written, filtered,
};
use std::time::Duration;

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
    fn schedules(&self) -> Option<&dyn saga_store::ScheduleStore> {
        self.whole.schedules().and(Some(self))
    }

    // All tenants share the clock, the workers and the definitions.

    fn now(&self) -> StoreFuture<'_, Timestamp> {
        self.whole.now()
    }

    fn workers(&self) -> StoreFuture<'_, Vec<WorkerRow>> {
        self.whole.workers()
    }

    fn described(&self, definition: &DefinitionRow) -> StoreFuture<'_, Option<String>> {
        self.whole.described(definition)
    }

    fn paused(&self) -> StoreFuture<'_, Vec<PausedRow>> {
        self.whole.paused()
    }

    fn trouble(&self) -> StoreFuture<'_, Option<String>> {
        self.whole.trouble()
    }

    read_only! {
        commit(Vec<Write>) -> Vec<Result<Written, Refused>>;
        enroll(&WorkerId, Vec<DefinitionRow>, Duration) -> Vec<u64>;
        leave(&WorkerId) -> ();
        claim(Claim) -> Vec<Claimed>;
        renew(&WorkerId, Duration) -> Vec<Lease>;
        notices(Duration, u32) -> Vec<Notice>;
        notified(&Notice) -> ();
        quarantine(QuarantineRequest, Duration) -> Result<(), Refused>;
        sweep(Duration, u32) -> Vec<RunId>;
    }
}
