//! Forwarding of the store traits from a public store type to its kernel.

/// The names that the expansion of `impl_store!` uses.
pub mod signatures {
    pub use crate::audit::{AuditEntry, AuditFilter, AuditRecord};
    pub use crate::backend::OperationStore;
    pub use crate::*;
    pub use saga_model::decide::State;
    pub use saga_model::run::{RunId, Timestamp};
    pub use std::{pin::Pin, time::Duration};
    pub use uuid::Uuid;
}

/// Implements the store traits for a type by forwarding them to a field that holds a
/// [`Kernel`](crate::backend::Kernel).
///
/// The traits are `Store`, `OperatorStore`, `OperatorStateStore`, `ScheduleStore`, `RegisterStore` and
/// `DeduplicationStore`. A type of your own can then also implement `TransactionalStore`, `Outbox` and `BlobStore`.
#[macro_export]
macro_rules! impl_store {
    ($store:ty, $kernel:tt) => {
        const _: () = {
            use $crate::backend::signatures::*;

            $crate::impl_store! { @ Store, $store, $kernel,
                now() -> StoreFuture<'_, Timestamp>;
                commit(writes: Vec<Write>) -> StoreFuture<'_, Vec<Result<Written, Refused>>>;
                operations() -> Option<&dyn OperationStore>;
                begin_again(append: Append, next: NewRun) -> StoreFuture<'_, Result<Written, Refused>>;
                claim(claim: Claim) -> StoreFuture<'_, Vec<Claimed>>;
                changed() -> Pin<Box<dyn Future<Output = ()> + Send + '_>>;
                news() -> Option<RunUpdates>;
                renew(worker: &WorkerId, lease: Duration) -> StoreFuture<'_, Vec<Lease>>;
                journal(run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<StoredEntry>>;
                journals(runs: Vec<RunId>, limit: u32) -> StoreFuture<'_, Vec<Vec<StoredEntry>>>;
                inbox(run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<InboxItem>>;
                run(run: RunId) -> StoreFuture<'_, Option<RunRow>>;
                runs_by_id(runs: Vec<RunId>) -> StoreFuture<'_, Vec<RunRow>>;
                ended(runs: Vec<RunId>) -> StoreFuture<'_, Vec<RunId>>;
                has_removed_runs(since: Timestamp) -> StoreFuture<'_, bool>;
                recent_open_runs(saga: String, from: Timestamp) -> StoreFuture<'_, Vec<RunRow>>;
                last_entries(runs: Vec<RunId>) -> StoreFuture<'_, Vec<(RunId, StoredEntry, Option<String>)>>;
                runs_matching(pattern: RunIdPattern) -> StoreFuture<'_, Vec<RunId>>;
                find(tenant: &str, key: &str) -> StoreFuture<'_, Option<RunRow>>;
                list(filter: RunFilter, page: Page) -> StoreFuture<'_, Vec<RunRow>>;
                query_runs(query: RunQuery, page: Page) -> StoreFuture<'_, Vec<RunRow>>;
                reviews(only_open: bool, page: Page) -> StoreFuture<'_, Vec<ReviewRow>>;
                ended_reviews(reviews: Vec<(RunId, u32, Timestamp)>) -> StoreFuture<'_, Vec<(RunId, u32, Timestamp)>>;
                notices(wait: Duration, limit: u32) -> StoreFuture<'_, Vec<Notice>>;
                notified(notice: &Notice) -> StoreFuture<'_, ()>;
                remind(notice: &Notice, at: Timestamp) -> StoreFuture<'_, ()>;
                quarantine(request: QuarantineRequest, retry_in: Duration) -> StoreFuture<'_, Result<(), Refused>>;
                sweep(grace: Duration, limit: u32) -> StoreFuture<'_, Vec<RunId>>;
                quarantined(page: Page) -> StoreFuture<'_, Vec<Quarantined>>;
                enroll(worker: &WorkerId, definitions: Vec<DefinitionRow>, lease: Duration) -> StoreFuture<'_, Vec<u64>>;
                leave(worker: &WorkerId) -> StoreFuture<'_, ()>;
                report(worker: &WorkerId, claims: ClaimFigures) -> StoreFuture<'_, ()>;
                describe(descriptions: Vec<(DefinitionRow, String)>) -> StoreFuture<'_, ()>;
                descriptions() -> StoreFuture<'_, Vec<DescriptionRow>>;
                described(definition: &DefinitionRow) -> StoreFuture<'_, Option<String>>;
                paused() -> StoreFuture<'_, Vec<PausedRow>>;
                schedules() -> Option<&dyn ScheduleStore>;
                has_one_writer() -> bool;
                transaction_warning() -> StoreFuture<'_, Option<String>>;
                takes_over_early() -> bool;
                registers() -> Option<&dyn RegisterStore>;
                deduplication() -> Option<&dyn DeduplicationStore>;
                supports(capability: Capability) -> StoreFuture<'_, bool>;
                workers() -> StoreFuture<'_, Vec<WorkerRow>>;
                server_identity() -> StoreFuture<'_, Option<String>>;
                trouble() -> StoreFuture<'_, Option<String>>;
                open_runs(due_before: Timestamp) -> StoreFuture<'_, Vec<OpenRuns>>;
                health() -> StoreFuture<'_, Health>;
            }
            $crate::impl_store! { @ OperatorStore, $store, $kernel,
                act(change: Change, record: AuditRecord) -> StoreFuture<'_, Result<Changed, Refused>>;
                audit(filter: AuditFilter, after: u64, limit: u32) -> StoreFuture<'_, Vec<AuditEntry>>;
                count(filter: RunFilter) -> StoreFuture<'_, Vec<(State, u64)>>;
                count_runs(query: RunQuery) -> StoreFuture<'_, Vec<(State, u64)>>;
                questions(filter: ReviewFilter, page: Page) -> StoreFuture<'_, Vec<ListedReview>>;
                query_reviews(query: ReviewQuery, page: Page) -> StoreFuture<'_, Vec<ListedReview>>;
                machines() -> StoreFuture<'_, Vec<DescriptionRow>>;
                known_workers() -> StoreFuture<'_, Vec<WorkerRow>>;
                batches(page: Page) -> StoreFuture<'_, Vec<BatchRow>>;
                batch(batch: Uuid) -> StoreFuture<'_, Option<BatchRow>>;
                warnings() -> StoreFuture<'_, Vec<String>>;
                undelivered_messages(page: Page) -> StoreFuture<'_, Vec<UndeliveredRow>>;
                undelivered_message(message: Uuid) -> StoreFuture<'_, Option<UndeliveredRow>>;
                message_contents(messages: Vec<Uuid>, max_bytes: u32) -> StoreFuture<'_, Vec<MessageContent>>;
                settle_message(message: Uuid, action: MessageAction, record: AuditRecord)
                    -> StoreFuture<'_, Result<Changed, Refused>>;
                change_review(run: RunId, change: ReviewChange, record: AuditRecord)
                    -> StoreFuture<'_, Result<Changed, Refused>>;
                removable(runs: Vec<RunId>) -> StoreFuture<'_, Vec<RunId>>;
                remove(runs: Vec<RunId>, record: AuditRecord) -> StoreFuture<'_, Result<Changed, Refused>>;
                operator_state() -> Option<&dyn OperatorStateStore>;
            }
            $crate::impl_store! { @ OperatorStateStore, $store, $kernel,
                states_from(from: &str, limit: u32) -> StoreFuture<'_, Vec<(String, String)>>;
                last_audit_number(run: RunId) -> StoreFuture<'_, Option<u64>>;
                change_review_with_state(run: RunId, change: ReviewChange, state: StateChange, record: AuditRecord)
                    -> StoreFuture<'_, Result<Changed, Refused>>;
                act_with_state(change: Change, state: StateChange, record: AuditRecord)
                    -> StoreFuture<'_, Result<Changed, Refused>>;
            }
            $crate::impl_store! { @ ScheduleStore, $store, $kernel,
                schedules_from(from: &str, limit: u32) -> StoreFuture<'_, Vec<ScheduleRow>>;
                due_schedules(sagas: Option<Vec<String>>, at: Timestamp, limit: u32) -> StoreFuture<'_, Vec<ScheduleRow>>;
                write_schedule(write: ScheduleWrite) -> StoreFuture<'_, bool>;
            }
            $crate::impl_store! { @ RegisterStore, $store, $kernel,
                registers_from(from: &str, limit: u32) -> StoreFuture<'_, Vec<(String, String)>>;
                swap_register(name: &str, expected: Option<String>, value: Option<String>) -> StoreFuture<'_, bool>;
            }
            $crate::impl_store! { @ DeduplicationStore, $store, $kernel,
                sent_once(run: RunId, once: &str) -> StoreFuture<'_, Option<(RunId, InboxItem)>>;
            }
        };
    };
    (@ $trait:ident, $store:ty, $kernel:tt, $($method:ident($($argument:ident: $type:ty),*) -> $output:ty;)*) => {
        impl $trait for $store {
            $(fn $method(&self, $($argument: $type),*) -> $output {
                self.$kernel.$method($($argument),*)
            })*
        }
    };
}
