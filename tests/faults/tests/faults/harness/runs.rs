//! Helpers that start, inspect and wait for runs.

use saga_core::journal::Run;
use saga_core::store::{Page, ReviewRow, RunRow};
use saga_core::{Client, RunId};
use saga_faults::{FakeRemote, wait_for};

/// Polls until `poll` returns `Some`. A timeout panics with `description`.
pub(crate) async fn until<T>(description: &str, poll: impl AsyncFn() -> Option<T>) -> T {
    wait_for!(poll().await, seconds = 40, "{description}")
}

/// Waits until the remote service has received `step` at least `times` times.
pub(crate) async fn until_sent(remote: &FakeRemote, step: &str, times: usize) {
    until(&format!("{step} sent {times} times: {remote:?}"), async || (remote.count(step) >= times).then_some(()))
        .await;
}

/// Returns the stored summary of a run.
pub(crate) async fn row(client: &Client, run: RunId) -> RunRow {
    client.store().run(run).await.unwrap().unwrap()
}

/// Waits until a run is in this state.
pub(crate) async fn until_state(client: &Client, run: RunId, state: &str) -> RunRow {
    until(&format!("the state {state}"), async || Some(row(client, run).await).filter(|row| row.state.name() == state))
        .await
}

/// Waits until a run ends, and returns the name of its final state.
pub(crate) async fn until_ended(client: &Client, run: RunId) -> &'static str {
    until("the end of the run", async || {
        let state = row(client, run).await.state;
        state.is_terminal().then(|| state.name())
    })
    .await
}

/// Waits until a run has an open review.
pub(crate) async fn until_review(client: &Client, run: RunId) -> ReviewRow {
    until("a review", async || {
        let open = client.reviews(Page::first(1_000)).await.unwrap();
        open.into_iter().find(|review| review.run == run)
    })
    .await
}

/// Returns the state of a run, rebuilt from its journal.
pub(crate) async fn inspect(client: &Client, run: RunId) -> Run {
    client.inspect(run).await.unwrap()
}

/// Counts a run's journal entries of one kind.
pub(crate) async fn count_entries(client: &Client, run: RunId, kind: &str) -> usize {
    entry_kinds(client, run).await.iter().filter(|found| *found == kind).count()
}

/// Returns the kinds of all of a run's journal entries, in order.
pub(crate) async fn entry_kinds(client: &Client, run: RunId) -> Vec<String> {
    let (mut kinds, mut after) = (Vec::new(), 0);
    loop {
        let page = client.store().journal(run, after, 1_000).await.unwrap();
        let Some(last) = page.last() else { return kinds };
        after = last.sequence;
        kinds.extend(page.iter().map(|entry| entry.kind.clone()));
    }
}

/// Starts `count` runs concurrently, and returns their IDs in index order.
pub(crate) async fn start_all<S: saga_core::SagaType>(
    client: &Client,
    count: usize,
    start: impl Fn(usize) -> saga_core::Start<S>,
) -> Vec<RunId> {
    let starts: Vec<_> = (0..count).map(|index| tokio::spawn(client.start(start(index)).into_future())).collect();
    let mut runs = Vec::new();
    for started in starts {
        runs.push(started.await.unwrap().unwrap().id());
    }
    runs
}
