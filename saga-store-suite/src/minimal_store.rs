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

macro_rules! forward {
    ($($name:ident($($argument:ident: $type:ty),*) -> $output:ty;)*) => {$(
        fn $name(&self, $($argument: $type),*) -> StoreFuture<'_, $output> {
            self.0.$name($($argument),*)
        }
    )*};
}

impl Store for MinimalStore {
    forward! {
        now() -> Timestamp;
        commit(writes: Vec<Write>) -> Vec<Result<Written, Refused>>;
        claim(claim: Claim) -> Vec<Claimed>;
        renew(worker: &WorkerId, lease: Duration) -> Vec<Lease>;
        journal(run: RunId, after: u64, limit: u32) -> Vec<StoredEntry>;
        inbox(run: RunId, after: u64, limit: u32) -> Vec<InboxItem>;
        run(run: RunId) -> Option<RunRow>;
        find(tenant: &str, key: &str) -> Option<RunRow>;
        list(filter: RunFilter, page: Page) -> Vec<RunRow>;
        reviews(only_open: bool, page: Page) -> Vec<ReviewRow>;
        notices(wait: Duration, limit: u32) -> Vec<Notice>;
        notified(notice: &Notice) -> ();
        quarantine(request: QuarantineRequest, retry_in: Duration) -> Result<(), Refused>;
        sweep(grace: Duration, limit: u32) -> Vec<RunId>;
        quarantined(page: Page) -> Vec<Quarantined>;
        enroll(worker: &WorkerId, definitions: Vec<DefinitionRow>, lease: Duration) -> Vec<u64>;
        leave(worker: &WorkerId) -> ();
        workers() -> Vec<WorkerRow>;
        health() -> Health;
    }

    fn registers(&self) -> Option<&dyn RegisterStore> {
        self.0.registers()
    }
}
