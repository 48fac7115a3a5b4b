//! Intercepts the requests of an operator client: the required methods, and changes to reviews.

use super::{InterceptedStore, Interceptor};
use saga_core::store::backend::signatures::*;

impl InterceptedStore<Arc<dyn OperatorStore>> {
    /// Wraps a store for an operator client.
    pub fn for_operators(store: Arc<dyn OperatorStore>, interceptor: Arc<dyn Interceptor>) -> Self {
        InterceptedStore { operators: store.clone(), store, interceptor }
    }

    fn intercept_operator<'a, T: Send + 'a>(
        &'a self,
        name: &'static str,
        call: impl FnOnce(&'a dyn OperatorStore) -> StoreFuture<'a, T> + Send + 'a,
    ) -> StoreFuture<'a, T> {
        self.intercept(name, move |_| call(&*self.operators))
    }
}

wrap_store!(
    #[policies(
        through(intercept_operator): act, change_review, audit, count, questions, machines, batches, batch;
        trait_default("tests use this wrapper as a third-party store"):
            count_runs, query_reviews, known_workers, named_shards, warnings, undelivered_messages,
            undelivered_message, message_contents, settle_message, removable, remove;
    )]
    impl OperatorStore for InterceptedStore<Arc<dyn OperatorStore>> {
        fn operator_state(&self) -> Option<&dyn OperatorStateStore> {
            if self.interceptor.has_operator_state() { self.operators.operator_state() } else { None }
        }
    }
);
