//! A [`Store`] with only the required methods, for testing the default implementations of the other methods.

use saga_model::run::{RunId, Timestamp};
use saga_store::{
    Claim, Claimed, DefinitionRow, Health, InboxItem, Lease, Notice, Page, QuarantineRequest, Quarantined, Refused,
    RegisterStore, ReviewRow, RunFilter, RunRow, Store, StoreFuture, StoredEntry, WorkerId, WorkerRow, Write, Written,
};
use std::sync::Arc;
use std::time::Duration;

/// Forwards only the required methods of [`Store`], and its registers.
pub struct MinimalStore(pub Arc<dyn Store>);

saga_store::impl_store! { @ Store, MinimalStore, 0,
    now() -> StoreFuture<'_, Timestamp>;
    commit(writes: Vec<Write>) -> StoreFuture<'_, Vec<Result<Written, Refused>>>;
    claim(claim: Claim) -> StoreFuture<'_, Vec<Claimed>>;
    renew(worker: &WorkerId, lease: Duration) -> StoreFuture<'_, Vec<Lease>>;
    journal(run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<StoredEntry>>;
    inbox(run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<InboxItem>>;
    run(run: RunId) -> StoreFuture<'_, Option<RunRow>>;
    find(tenant: &str, key: &str) -> StoreFuture<'_, Option<RunRow>>;
    list(filter: RunFilter, page: Page) -> StoreFuture<'_, Vec<RunRow>>;
    reviews(only_open: bool, page: Page) -> StoreFuture<'_, Vec<ReviewRow>>;
    notices(wait: Duration, limit: u32) -> StoreFuture<'_, Vec<Notice>>;
    notified(notice: &Notice) -> StoreFuture<'_, ()>;
    quarantine(request: QuarantineRequest, retry_in: Duration) -> StoreFuture<'_, Result<(), Refused>>;
    sweep(grace: Duration, limit: u32) -> StoreFuture<'_, Vec<RunId>>;
    quarantined(page: Page) -> StoreFuture<'_, Vec<Quarantined>>;
    enroll(worker: &WorkerId, definitions: Vec<DefinitionRow>, lease: Duration) -> StoreFuture<'_, Vec<u64>>;
    leave(worker: &WorkerId) -> StoreFuture<'_, ()>;
    workers() -> StoreFuture<'_, Vec<WorkerRow>>;
    health() -> StoreFuture<'_, Health>;
    registers() -> Option<&dyn RegisterStore>;
}
