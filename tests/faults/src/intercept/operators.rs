//! Intercepts the requests of an operator client: the required methods, and changes to reviews.

use super::{InterceptedStore, Interceptor};
use saga_core::RunId;
use saga_core::decide::State;
use saga_core::store::audit::{AuditEntry, AuditFilter, AuditRecord};
use saga_core::store::{
    BatchRow, Change, Changed, DescriptionRow, ListedReview, OperatorStore, Page, Refused, ReviewChange, ReviewFilter,
    RunFilter, StoreFuture,
};
use std::sync::Arc;
use uuid::Uuid;

impl InterceptedStore<Arc<dyn OperatorStore>> {
    /// Wraps a store for an operator client.
    pub fn for_operators(store: Arc<dyn OperatorStore>, interceptor: Arc<dyn Interceptor>) -> Self {
        InterceptedStore { operators: store.clone(), store, interceptor }
    }
}

macro_rules! forward {
    ($($name:ident($($argument:ident: $type:ty),*) -> $output:ty;)*) => {$(
        fn $name(&self, $($argument: $type),*) -> StoreFuture<'_, $output> {
            self.intercept(stringify!($name), move |_| self.operators.$name($($argument),*))
        }
    )*};
}

impl OperatorStore for InterceptedStore<Arc<dyn OperatorStore>> {
    fn operator_state(&self) -> Option<&dyn saga_core::store::OperatorStateStore> {
        self.operators.operator_state().filter(|_| self.interceptor.has_operator_state())
    }

    forward! {
        act(change: Change, record: AuditRecord) -> Result<Changed, Refused>;
        change_review(run: RunId, change: ReviewChange, record: AuditRecord) -> Result<Changed, Refused>;
        audit(filter: AuditFilter, after: u64, limit: u32) -> Vec<AuditEntry>;
        count(filter: RunFilter) -> Vec<(State, u64)>;
        questions(filter: ReviewFilter, page: Page) -> Vec<ListedReview>;
        machines() -> Vec<DescriptionRow>;
        batches(page: Page) -> Vec<BatchRow>;
        batch(batch: Uuid) -> Option<BatchRow>;
    }
}
