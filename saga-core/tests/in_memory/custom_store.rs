//! Hand-written stores, which have the required methods and few others.

use saga_core::decide::State;
use saga_core::store::audit::{AuditEntry, AuditFilter, AuditRecord};
use saga_core::store::*;
use saga_core::{RunId, Timestamp};
use std::sync::Arc;
use std::time::Duration;
use uuid::Uuid;

/// Forwards the required methods and `describe` to another store.
pub struct CustomStore(pub Arc<dyn OperatorStore>);

/// Like [`CustomStore`], but its `supports` fails for endless sagas, and wrongly returns `true` for registers.
pub struct UnusualStore(pub Arc<dyn OperatorStore>);

macro_rules! forward {
    ($($name:ident($($argument:ident: $type:ty),*) -> $output:ty;)*) => {$(
        fn $name(&self, $($argument: $type),*) -> StoreFuture<'_, $output> {
            self.0.$name($($argument),*)
        }
    )*};
}

macro_rules! forward_required {
    () => {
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
            describe(descriptions: Vec<(DefinitionRow, String)>) -> ();
            workers() -> Vec<WorkerRow>;
            health() -> Health;
        }
    };
}

impl Store for CustomStore {
    forward_required!();
}

impl Store for UnusualStore {
    forward_required!();

    fn supports(&self, capability: Capability) -> StoreFuture<'_, bool> {
        let probed = Err(StoreError::Unavailable("no such row".to_owned()));
        Box::pin(std::future::ready(if capability == Capability::EndlessSagas { probed } else { Ok(true) }))
    }
}

impl OperatorStore for CustomStore {
    forward! {
        act(change: Change, record: AuditRecord) -> Result<Changed, Refused>;
        audit(filter: AuditFilter, after: u64, limit: u32) -> Vec<AuditEntry>;
        count(filter: RunFilter) -> Vec<(State, u64)>;
        questions(filter: ReviewFilter, page: Page) -> Vec<ListedReview>;
        machines() -> Vec<DescriptionRow>;
        batches(page: Page) -> Vec<BatchRow>;
        batch(batch: Uuid) -> Option<BatchRow>;
    }
}
