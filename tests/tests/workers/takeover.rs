//! Takeover of a run whose worker has lost its connection to the store: latency, metrics and commit batching.

use crate::fixtures::{Act, FakeRemote, Metrics, RemoteError, settings, virtual_store};
use saga_core::store::{Store, StoreError, StoreFuture};
use saga_core::time::millis;
use saga_core::{Engine, RunOutcome, Saga, Settings, StepCx, StepError, saga, step};
use saga_faults::intercept::{InterceptedStore, Interceptor};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

#[step(irreversible, idempotent(key), timeout = "1h")]
async fn ship(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("ship", cx.key(), 1).await
}

#[saga(version = 1, owner = "support")]
async fn shipping(cx: &mut Saga) -> Result<u64, StepError<RemoteError>> {
    Ok(ship(cx).await?.into_inner())
}

/// Fails every request while its flag is set.
#[derive(Default)]
struct Outage(AtomicBool);

impl Interceptor for Outage {
    fn request<'a>(&'a self, _name: &'static str) -> StoreFuture<'a, ()> {
        let is_down = self.0.load(Ordering::SeqCst);
        Box::pin(async move { if is_down { Err(StoreError::Unavailable("an outage".into())) } else { Ok(()) } })
    }
}

#[tokio::test(start_paused = true)]
async fn a_run_is_taken_over_within_a_lease_and_a_poll() {
    let (store, remote, outage) = (virtual_store(), FakeRemote::default(), Arc::new(Outage::default()));
    // The lease must be short, because workers poll less often after two seconds of virtual time.
    let Settings { lease, poll, .. } = settings();
    let start =
        |store: Arc<dyn Store>| Engine::builder(store, remote.clone()).saga::<shipping>().settings(settings()).start();
    remote.script("ship", &[Act::Hang]);
    let metrics = Metrics::record(async {
        let first = start(Arc::new(InterceptedStore::new(store.clone(), outage.clone()))).await.unwrap();
        let run = first.start(shipping()).await.unwrap().id();
        outage.0.store(true, Ordering::SeqCst);
        let second = start(store).await.unwrap();
        tokio::time::sleep(lease - millis(1)).await;
        assert_eq!(remote.count("ship"), 1, "the lease still holds");
        // Jitter makes a poll up to a quarter longer.
        tokio::time::sleep(poll * 5 / 4 + millis(2)).await;
        assert_eq!(remote.count("ship"), 2, "a lease and a poll have passed");
        assert_eq!(second.run::<shipping>(run).await.unwrap().outcome().await.unwrap(), RunOutcome::Completed(7));
    });
    metrics.await.assert(&[("saga_leases_lost_total", &[1.0]), ("saga_runs_taken_over_total", &[1.0])]);
}

#[tokio::test(start_paused = true)]
async fn runs_lost_in_their_first_step_resume_in_shared_commits() {
    /// Counts the commits.
    #[derive(Default)]
    struct Commits(AtomicUsize);

    impl Interceptor for Commits {
        fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
            self.0.fetch_add(usize::from(name == "commit"), Ordering::SeqCst);
            Box::pin(async { Ok(()) })
        }
    }

    let (store, remote) = (virtual_store(), FakeRemote::default());
    let (outage, commits) = (Arc::new(Outage::default()), Arc::new(Commits::default()));
    let start =
        |store: Arc<dyn Store>| Engine::builder(store, remote.clone()).saga::<shipping>().settings(settings()).start();
    remote.script("ship", &[const { Act::Hang }; 40]);
    let first = start(Arc::new(InterceptedStore::new(store.clone(), outage.clone()))).await.unwrap();
    let mut runs = Vec::new();
    for _ in 0..40 {
        runs.push(first.start(shipping()).await.unwrap().id());
    }
    outage.0.store(true, Ordering::SeqCst);
    let second = start(Arc::new(InterceptedStore::new(store, commits.clone()))).await.unwrap();
    for run in runs {
        assert_eq!(second.run::<shipping>(run).await.unwrap().outcome().await.unwrap(), RunOutcome::Completed(7));
    }
    let commits = commits.0.load(Ordering::SeqCst);
    assert!((2..10).contains(&commits), "{commits} commits for 40 runs");
}
