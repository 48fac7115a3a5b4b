//! A minimal backend wrapped in a `Kernel`, and the test that runs the conformance suite on it.

// ANCHOR: backend
use std::time::Duration;
use typed_sagas::Timestamp;
use typed_sagas::store::backend::{Backend, Job, JobOutput, Kernel, MemoryBackend, Mutation, Query, Rows};
use typed_sagas::store::{Claim, Claimed, Lease, Refused, StoreFuture, WorkerId};

/// Delegates to the memory backend. A real backend holds a connection pool, and runs SQL in each method.
struct MyBackend(MemoryBackend);

impl Backend for MyBackend {
    fn now(&self) -> StoreFuture<'_, Timestamp> {
        self.0.now()
    }

    fn query(&self, query: Query) -> StoreFuture<'_, Rows> {
        self.0.query(query)
    }

    fn apply(&self, mutation: Mutation) -> StoreFuture<'_, bool> {
        self.0.apply(mutation)
    }

    fn transact(&self, job: Job) -> StoreFuture<'_, Result<JobOutput, Refused>> {
        self.0.transact(job)
    }

    fn claim(&self, claim: Claim) -> StoreFuture<'_, Vec<Claimed>> {
        self.0.claim(claim)
    }

    fn renew(&self, worker: &WorkerId, lease: Duration) -> StoreFuture<'_, Vec<Lease>> {
        self.0.renew(worker, lease)
    }
}
// ANCHOR_END: backend

// ANCHOR: suite
use typed_sagas::store::ManualClock;
use typed_sagas::store::conformance::{Fresh, run};

#[tokio::test(flavor = "multi_thread")]
async fn the_backend_passes_the_suite() {
    run(async || {
        let clock = ManualClock::at(Fresh::START);
        let store = Kernel::new(MyBackend(MemoryBackend::new(clock.clone())));
        Fresh::with_operators(store).with_clock(clock)
    })
    .await;
}
// ANCHOR_END: suite
