//! The store traits, implemented as queries, mutations, operations and jobs of a backend.
//!
//! A *query* is a read, and a *mutation* is a write that needs no rules. An *operation* is a change to a run, which the
//! rules may refuse. A *job* is the work of one transaction.

use super::actions::Action;
use super::jobs::{Job, Work};
use super::operations::{Kind, Operation, OperationStore, Outcome};
use super::{Kernel, Reader, retention};
use crate::audit::{AuditEntry, AuditFilter, AuditRecord};
use crate::backend::{Backend, Mutation, OpenReview, Query};
use crate::fairness::in_claim_order;
use crate::updates::updated_run;
use crate::{
    Append, BatchRow, Capability, Change, Changed, Claim, ClaimFigures, Claimed, ClaimedRuns, DeduplicationStore,
    DefinitionRow, DescriptionRow, FailureReader, Health, InboxItem, InboxPost, Lease, ListedReview, MessageAction,
    MessageContent, NewRun, Notice, OpenRuns, OperatorStateStore, OperatorStore, Page, PausedRow, QuarantineRequest,
    Quarantined, Refused, RegisterStore, ReviewChange, ReviewFilter, ReviewQuery, ReviewRow, RunFilter, RunIdPattern,
    RunQuery, RunRow, RunUpdates, ScheduleRow, ScheduleStore, ScheduleWrite, StateChange, Store, StoreError,
    StoreFuture, StoredEntry, UndeliveredRow, WorkerId, WorkerRow, Write, Written, find_reviews, limits, rules,
};
use saga_model::decide::State;
use saga_model::run::{RunId, Timestamp};
use std::collections::HashMap;
use std::future::ready;
use std::pin::Pin;
use std::time::Duration;
use uuid::Uuid;

type Acted<'a> = StoreFuture<'a, Result<Changed, Refused>>;

/// Maps a future's result. The caller creates `future`, so a synchronous backend has acted before the first poll.
fn then<'a, T: 'a, U>(
    future: StoreFuture<'a, T>,
    map: impl FnOnce(T) -> Result<U, StoreError> + Send + 'a,
) -> StoreFuture<'a, U> {
    Box::pin(async move { map(future.await?) })
}

fn only<T>(mut results: Vec<T>) -> Result<T, StoreError> {
    results.pop().ok_or_else(|| StoreError::Unavailable("the storage backend returned no result".to_owned()))
}

fn capped(limit: u32) -> u32 {
    limit.min(limits::LONGEST_BATCH)
}

fn capped_page(page: Page) -> Page {
    Page { limit: capped(page.limit), ..page }
}

fn distinct(mut definitions: Vec<DefinitionRow>) -> Vec<DefinitionRow> {
    definitions.sort_by(|left, right| left.sort_key().cmp(&right.sort_key()));
    definitions.dedup();
    definitions
}

impl<B: Backend> Kernel<B> {
    fn all<T: 'static>(&self, query: Query) -> StoreFuture<'_, Vec<T>> {
        then(self.backend.query(query), |rows| rows.into_vec())
    }

    fn one<T: 'static>(&self, query: Query) -> StoreFuture<'_, Option<T>> {
        then(self.backend.query(query), |rows| Ok(rows.into_vec()?.pop()))
    }

    fn apply(&self, mutation: Mutation) -> StoreFuture<'_, ()> {
        then(self.backend.apply(mutation), |_| Ok(()))
    }

    /// Runs a job that has no way to report a refusal.
    fn transact<T: 'static>(&self, work: Work) -> StoreFuture<'_, Vec<T>> {
        then(self.backend.transact(Job::new(work)), |output| {
            output.map_err(|refused| StoreError::Unavailable(refused.to_string()))?.0.into_vec()
        })
    }

    fn finish_notice(&self, notice: &Notice, reminder: Option<Timestamp>) -> StoreFuture<'_, ()> {
        then(self.transact(Work::FinishNotice { notice: notice.clone(), reminder }), only)
    }

    fn perform(&self, action: Action, state: Option<StateChange>, record: AuditRecord) -> Acted<'_> {
        if let Err(refused) = limits::deed(&record) {
            return Box::pin(ready(Ok(Err(refused))));
        }
        let performed = self.backend.transact(Job::new(Work::Action(action, state, record.clone())));
        Box::pin(async move {
            let refused = match performed.await? {
                Ok(output) => return only(output.0.into_vec()?),
                Err(refused) => refused,
            };
            // The database rejected the whole transaction, so the refusal is recorded in a new one.
            let refusal = Work::Action(Action::Change(Change::Refuse(refused.to_string())), None, record);
            self.transact::<Result<Changed, Refused>>(refusal).await.map(|_| Err(refused))
        })
    }
}

impl<B: Backend> Store for Kernel<B> {
    fn now(&self) -> StoreFuture<'_, Timestamp> {
        self.backend.now()
    }

    fn commit(&self, writes: Vec<Write>) -> StoreFuture<'_, Vec<Result<Written, Refused>>> {
        then(self.commit_operations(writes.into_iter().map(Operation::from).collect()), |results| {
            Ok(results.into_iter().map(|result| result.and_then(Outcome::into_written)).collect())
        })
    }

    fn operations(&self) -> Option<&dyn OperationStore> {
        Some(self)
    }

    fn begin_again(&self, append: Append, next: NewRun) -> StoreFuture<'_, Result<Written, Refused>> {
        let ended = append.run;
        then(self.backend.commit(vec![Operation(Kind::NextTurn(Box::new((append, next))))]), move |results| {
            self.backend.publish(&[ended]);
            Ok(only(results)?.and_then(Outcome::into_written))
        })
    }

    fn post_if_unchanged(
        &self,
        post: InboxPost,
        length: u64,
        inbox_last: u64,
    ) -> StoreFuture<'_, Result<Written, Refused>> {
        let operation = Operation(Kind::PostIfUnchanged { post, length, inbox_last });
        then(self.backend.commit(vec![operation]), |results| Ok(only(results)?.and_then(Outcome::into_written)))
    }

    fn claim(&self, claim: Claim) -> StoreFuture<'_, Vec<Claimed>> {
        then(self.claim_with_entries(claim), |claimed| Ok(claimed.runs))
    }

    fn claim_with_entries(&self, claim: Claim) -> StoreFuture<'_, ClaimedRuns> {
        let after = claim.after.clone();
        let claim = Claim { limit: capped(claim.limit), definitions: distinct(claim.definitions), ..claim };
        then(self.backend.claim_with_entries(claim), move |claimed| {
            Ok(ClaimedRuns { runs: in_claim_order(claimed.runs, &after), ..claimed })
        })
    }

    fn changed(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        self.backend.changed()
    }

    fn news(&self) -> Option<RunUpdates> {
        self.backend.updates()
    }

    fn renew(&self, worker: &WorkerId, lease: Duration) -> StoreFuture<'_, Vec<Lease>> {
        then(self.backend.renew(worker, lease), |mut leases| {
            leases.sort_by_key(|lease| lease.run);
            Ok(leases)
        })
    }

    fn journal(&self, run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<StoredEntry>> {
        self.all(Query::Journal { run, after, limit: capped(limit) })
    }

    fn journals(&self, runs: Vec<RunId>, limit: u32) -> StoreFuture<'_, Vec<Vec<StoredEntry>>> {
        self.all(Query::Journals { runs, limit: capped(limit) })
    }

    fn inbox(&self, run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<InboxItem>> {
        self.all(Query::Inbox { run, after, limit: capped(limit) })
    }

    fn run(&self, run: RunId) -> StoreFuture<'_, Option<RunRow>> {
        self.one(Query::RunsById(vec![run]))
    }

    fn runs_by_id(&self, runs: Vec<RunId>) -> StoreFuture<'_, Vec<RunRow>> {
        self.all(Query::RunsById(runs))
    }

    fn ended(&self, runs: Vec<RunId>) -> StoreFuture<'_, Vec<RunId>> {
        self.all(Query::EndedRuns(runs))
    }

    fn recent_open_runs(&self, saga: String, from: Timestamp) -> StoreFuture<'_, Vec<RunRow>> {
        /// Up to this many open runs, reading them all is cheaper than skipping the ended runs among the recent ones.
        const FEW: u32 = 256;
        self.all(Query::RecentOpenRuns { saga, from, few: FEW })
    }

    fn has_removed_runs(&self, since: Timestamp) -> StoreFuture<'_, bool> {
        Box::pin(async move {
            for action in ["purge", "archive"] {
                let filter =
                    AuditFilter { action: Some(action.to_owned()), newest_first: true, ..AuditFilter::default() };
                if self.audit(filter, 0, 1).await?.iter().any(|entry| entry.recorded.at >= since) {
                    return Ok(true);
                }
            }
            Ok(false)
        })
    }

    fn last_entries(&self, runs: Vec<RunId>) -> StoreFuture<'_, Vec<(RunId, StoredEntry, Option<String>)>> {
        self.all(Query::LastEntries(runs))
    }

    fn runs_matching(&self, pattern: RunIdPattern) -> StoreFuture<'_, Vec<RunId>> {
        then(self.all(Query::RunIds(pattern.range())), move |runs| {
            Ok(runs.into_iter().filter(|run| pattern.matches(*run)).collect())
        })
    }

    fn find(&self, tenant: &str, key: &str) -> StoreFuture<'_, Option<RunRow>> {
        self.one(Query::RunByKey { tenant: tenant.to_owned(), key: key.to_owned() })
    }

    fn list(&self, filter: RunFilter, page: Page) -> StoreFuture<'_, Vec<RunRow>> {
        self.all(Query::Runs(Box::new(filter.into()), capped_page(page)))
    }

    fn query_runs(&self, query: RunQuery, page: Page) -> StoreFuture<'_, Vec<RunRow>> {
        if query.is_about_failures() {
            return Box::pin(async move { FailureReader::default().query_runs(self, query, page).await });
        }
        self.all(Query::Runs(Box::new(query), capped_page(page)))
    }

    fn reviews(&self, only_open: bool, page: Page) -> StoreFuture<'_, Vec<ReviewRow>> {
        self.all(Query::Reviews { only_open, page: capped_page(page) })
    }

    fn ended_reviews(
        &self,
        mut reviews: Vec<(RunId, u32, Timestamp)>,
    ) -> StoreFuture<'_, Vec<(RunId, u32, Timestamp)>> {
        let mut reader = self;
        let runs = Vec::from_iter(reviews.iter().map(|(run, ..)| *run));
        Box::pin(async move {
            let open: Vec<OpenReview> = reader.rows_for(&runs, Query::OpenReviews).await?;
            let open: HashMap<_, _> = open.into_iter().map(|open| ((open.run, open.review), open.row)).collect();
            reviews.retain(|(run, review, opened)| match open.get(&(*run, *review)) {
                // No open review has this number.
                None => true,
                // If the opening times differ, a later review has replaced this one.
                Some(Some(row)) => row.opened != *opened,
                // A review that cannot be decoded counts as open.
                Some(None) => false,
            });
            Ok(reviews)
        })
    }

    fn is_review_taken(&self, run: RunId, review: u32) -> StoreFuture<'_, bool> {
        // Open reviews only. The run's non-blocking ones can precede this one.
        let filter = ReviewFilter { run: Some(run), ..ReviewFilter::default() };
        then(self.questions(filter, Page::first(limits::LONGEST_BATCH)), move |rows| {
            let row = rows.iter().find(|row| row.review.review == review);
            Ok(row.is_some_and(|row| row.assignee.is_some() || row.proposal.is_some()))
        })
    }

    fn notices(&self, backoff: Duration, limit: u32) -> StoreFuture<'_, Vec<Notice>> {
        // Workers poll this, and usually nothing is due. A read is cheaper than a transaction.
        let has_due = self.one(Query::HasDueNotices);
        Box::pin(async move {
            match has_due.await? {
                Some(true) => self.transact(Work::TakeNotices { backoff, limit: capped(limit) }).await,
                _ => Ok(Vec::new()),
            }
        })
    }

    fn notified(&self, notice: &Notice) -> StoreFuture<'_, ()> {
        self.finish_notice(notice, None)
    }

    fn remind(&self, notice: &Notice, at: Timestamp) -> StoreFuture<'_, ()> {
        self.finish_notice(notice, Some(at))
    }

    fn quarantine(&self, request: QuarantineRequest, retry_in: Duration) -> StoreFuture<'_, Result<(), Refused>> {
        let operation = Operation(Kind::Quarantine(request, retry_in));
        then(self.backend.commit(vec![operation]), |results| Ok(only(results)?.map(drop)))
    }

    fn sweep(&self, grace: Duration, limit: u32) -> StoreFuture<'_, Vec<RunId>> {
        let candidates = self.all::<RunId>(Query::Orphans { grace, limit: capped(limit) });
        Box::pin(async move {
            let runs = candidates.await?;
            if runs.is_empty() {
                return Ok(runs);
            }
            let operations = runs.iter().map(|run| Operation(Kind::Orphan(*run, grace))).collect();
            let results = self.backend.commit(operations).await?;
            let mut quarantined = Vec::new();
            let mut refused = Vec::new();
            for (run, result) in runs.iter().zip(&results) {
                if result.is_ok() {
                    quarantined.push(*run);
                } else {
                    refused.push(*run);
                }
            }
            // A run may have been refused because its row cannot be decoded. Only the backend can quarantine it then.
            // An older backend does not support this, which must not hide the runs that were quarantined.
            if !refused.is_empty()
                && let Err(error) = self.apply(Mutation::QuarantineUndecodable(refused)).await
            {
                tracing::warn!(target: "saga_core::store", %error, "cannot check runs without a worker for damaged rows");
            }
            Ok(quarantined)
        })
    }

    fn quarantined(&self, page: Page) -> StoreFuture<'_, Vec<Quarantined>> {
        self.all(Query::Quarantined(capped_page(page)))
    }

    fn enroll(&self, worker: &WorkerId, definitions: Vec<DefinitionRow>, lease: Duration) -> StoreFuture<'_, Vec<u64>> {
        let enrolled = self.apply(Mutation::EnrollWorker {
            worker: worker.clone(),
            definitions: distinct(definitions.clone()),
            lease,
            retention: rules::FORGET_WORKERS,
        });
        Box::pin(async move {
            enrolled.await?;
            self.all(Query::OtherFingerprints(definitions)).await
        })
    }

    fn leave(&self, worker: &WorkerId) -> StoreFuture<'_, ()> {
        self.apply(Mutation::ReleaseWorker(worker.clone()))
    }

    fn report(&self, worker: &WorkerId, claims: ClaimFigures) -> StoreFuture<'_, ()> {
        self.apply(Mutation::SetClaimFigures(worker.clone(), claims))
    }

    fn describe(&self, mut descriptions: Vec<(DefinitionRow, String)>) -> StoreFuture<'_, ()> {
        descriptions.sort_by(|(left, _), (right, _)| left.sort_key().cmp(&right.sort_key()));
        self.apply(Mutation::PutDescriptions(descriptions))
    }

    fn descriptions(&self) -> StoreFuture<'_, Vec<DescriptionRow>> {
        self.all(Query::Descriptions)
    }

    fn described(&self, definition: &DefinitionRow) -> StoreFuture<'_, Option<String>> {
        self.one(Query::Description(definition.clone()))
    }

    fn paused(&self) -> StoreFuture<'_, Vec<PausedRow>> {
        self.all(Query::Pauses)
    }

    fn schedules(&self) -> Option<&dyn ScheduleStore> {
        Some(self)
    }

    fn takes_over_early(&self) -> bool {
        self.backend.takes_over_early()
    }

    fn has_one_writer(&self) -> bool {
        self.backend.has_one_writer()
    }

    fn transaction_warning(&self) -> StoreFuture<'_, Option<String>> {
        self.backend.transaction_warning()
    }

    fn registers(&self) -> Option<&dyn RegisterStore> {
        Some(self)
    }

    fn deduplication(&self) -> Option<&dyn DeduplicationStore> {
        Some(self)
    }

    fn supports(&self, capability: Capability) -> StoreFuture<'_, bool> {
        let is_supported = match capability {
            Capability::KeyPolicy => self.backend.enforces_key_policy(),
            _ => true,
        };
        Box::pin(ready(Ok(is_supported)))
    }

    fn workers(&self) -> StoreFuture<'_, Vec<WorkerRow>> {
        self.all(Query::Workers { grace: Duration::ZERO })
    }

    fn server_identity(&self) -> StoreFuture<'_, Option<String>> {
        self.backend.server_identity()
    }

    fn trouble(&self) -> StoreFuture<'_, Option<String>> {
        self.one(Query::Trouble)
    }

    fn open_runs(&self, due_before: Timestamp) -> StoreFuture<'_, Vec<OpenRuns>> {
        self.all(Query::OpenRuns { due_before })
    }

    fn health(&self) -> StoreFuture<'_, Health> {
        then(self.all(Query::Health), |rows| {
            let health: Health = only(rows)?;
            // The backend may omit the states without runs, and return the others in any order.
            let count = |state| health.runs.iter().copied().find(|(found, _)| *found == state).unwrap_or((state, 0));
            Ok(Health { runs: State::ALL.map(count).to_vec(), ..health })
        })
    }
}

impl<B: Backend> OperationStore for Kernel<B> {
    fn commit_operations(&self, operations: Vec<Operation>) -> StoreFuture<'_, Vec<Result<Outcome, Refused>>> {
        if operations.is_empty() {
            return Box::pin(ready(Ok(Vec::new())));
        }
        let wakeups = self.backend.wakeups();
        let mut updated = Vec::new();
        for write in operations.iter().filter_map(Operation::as_write) {
            updated.extend(updated_run(write));
            if let Some(wakeups) = wakeups {
                wakeups.record_starts(write);
            }
        }
        then(self.backend.commit(operations), move |results| {
            self.backend.publish(&updated);
            Ok(results)
        })
    }
}

impl<B: Backend> OperatorStore for Kernel<B> {
    fn act(&self, change: Change, record: AuditRecord) -> Acted<'_> {
        self.perform(Action::Change(change), None, record)
    }

    fn audit(&self, filter: AuditFilter, after: u64, limit: u32) -> StoreFuture<'_, Vec<AuditEntry>> {
        // In descending order, a cursor of 0 means "from the newest". Backends get an upper bound instead.
        let after = if filter.newest_first && after == 0 { i64::MAX.unsigned_abs() } else { after };
        self.all(Query::Audit { filter, after, limit: capped(limit) })
    }

    fn count(&self, filter: RunFilter) -> StoreFuture<'_, Vec<(State, u64)>> {
        self.count_runs(filter.into())
    }

    fn count_runs(&self, query: RunQuery) -> StoreFuture<'_, Vec<(State, u64)>> {
        if query.is_about_failures() {
            return Box::pin(async move { FailureReader::default().count_runs(self, query).await });
        }
        let query = RunQuery { after: None, ..query };
        then(self.all::<(State, u64)>(Query::RunCounts(Box::new(query))), |mut counts| {
            counts.sort_by_key(|(state, _)| State::ALL.iter().position(|known| known == state));
            Ok(counts)
        })
    }

    fn questions(&self, filter: ReviewFilter, page: Page) -> StoreFuture<'_, Vec<ListedReview>> {
        self.query_reviews(filter.into(), page)
    }

    fn query_reviews(&self, query: ReviewQuery, page: Page) -> StoreFuture<'_, Vec<ListedReview>> {
        if query.is_about_failures() {
            return Box::pin(find_reviews(self, query, page));
        }
        self.all(Query::ListedReviews(Box::new(query), capped_page(page)))
    }

    fn machines(&self) -> StoreFuture<'_, Vec<DescriptionRow>> {
        self.all(Query::Descriptions)
    }

    fn known_workers(&self) -> StoreFuture<'_, Vec<WorkerRow>> {
        // Rows outlast `FORGET_WORKERS` until the next worker enrolls. `Duration::MAX` would overflow SQL timestamps.
        const TEN_YEARS: Duration = Duration::from_secs(3_650 * 86_400);
        self.all(Query::Workers { grace: TEN_YEARS })
    }

    fn batches(&self, page: Page) -> StoreFuture<'_, Vec<BatchRow>> {
        self.all(Query::Batches { id: None, page: capped_page(page) })
    }

    fn batch(&self, batch: Uuid) -> StoreFuture<'_, Option<BatchRow>> {
        self.one(Query::Batches { id: Some(batch), page: Page::first(1) })
    }

    fn warnings(&self) -> StoreFuture<'_, Vec<String>> {
        self.all(Query::Warnings)
    }

    fn undelivered_messages(&self, page: Page) -> StoreFuture<'_, Vec<UndeliveredRow>> {
        self.all(Query::UndeliveredMessages(capped_page(page)))
    }

    fn undelivered_message(&self, message: Uuid) -> StoreFuture<'_, Option<UndeliveredRow>> {
        self.one(Query::UndeliveredMessage(message))
    }

    fn message_contents(&self, messages: Vec<Uuid>, max_bytes: u32) -> StoreFuture<'_, Vec<MessageContent>> {
        self.all(Query::MessageContents { messages, max_bytes })
    }

    fn settle_message(&self, message: Uuid, action: MessageAction, record: AuditRecord) -> Acted<'_> {
        self.perform(Action::Message(message, action), None, record)
    }

    fn change_review(&self, run: RunId, change: ReviewChange, record: AuditRecord) -> Acted<'_> {
        self.perform(Action::Review(run, change), None, record)
    }

    fn removable(&self, runs: Vec<RunId>) -> StoreFuture<'_, Vec<RunId>> {
        let mut reader = self;
        Box::pin(async move { retention::forecast(&mut reader, &runs).await })
    }

    fn remove(&self, runs: Vec<RunId>, record: AuditRecord) -> Acted<'_> {
        self.perform(Action::Remove(runs), None, record)
    }

    fn operator_state(&self) -> Option<&dyn OperatorStateStore> {
        Some(self)
    }
}

impl<B: Backend> OperatorStateStore for Kernel<B> {
    fn states_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<(String, String)>> {
        self.registers_from(from, limit)
    }

    fn last_audit_number(&self, _: RunId) -> StoreFuture<'_, Option<u64>> {
        let newest = self.audit(AuditFilter { newest_first: true, ..AuditFilter::default() }, 0, 1);
        Box::pin(async { Ok(Some(newest.await?.first().map_or(0, |entry| entry.recorded.number))) })
    }

    fn change_review_with_state(
        &self,
        run: RunId,
        change: ReviewChange,
        state: StateChange,
        record: AuditRecord,
    ) -> Acted<'_> {
        self.perform(Action::Review(run, change), Some(state), record)
    }

    fn act_with_state(&self, change: Change, state: StateChange, record: AuditRecord) -> Acted<'_> {
        self.perform(Action::Change(change), Some(state), record)
    }
}

impl<B: Backend> ScheduleStore for Kernel<B> {
    fn schedules_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<ScheduleRow>> {
        self.all(Query::Schedules { from: from.to_owned(), limit: capped(limit) })
    }

    fn due_schedules(
        &self,
        sagas: Option<Vec<String>>,
        at: Timestamp,
        limit: u32,
    ) -> StoreFuture<'_, Vec<ScheduleRow>> {
        self.all(Query::DueSchedules { sagas, at, limit: capped(limit) })
    }

    fn write_schedule(&self, write: ScheduleWrite) -> StoreFuture<'_, bool> {
        then(self.transact(Work::Schedule(write)), only)
    }
}

impl<B: Backend> RegisterStore for Kernel<B> {
    fn registers_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<(String, String)>> {
        self.all(Query::Registers { from: from.to_owned(), limit: capped(limit) })
    }

    fn swap_register(&self, name: &str, expected: Option<String>, value: Option<String>) -> StoreFuture<'_, bool> {
        self.backend.apply(Mutation::SwapRegister { name: name.to_owned(), expected, value })
    }
}

impl<B: Backend> DeduplicationStore for Kernel<B> {
    fn sent_once(&self, run: RunId, once: &str) -> StoreFuture<'_, Option<(RunId, InboxItem)>> {
        self.one(Query::DeduplicatedItem { run, id: once.to_owned() })
    }
}
