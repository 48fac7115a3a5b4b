//! Starts runs, reads them, and waits for them.

use saga_core::journal::Run;
use saga_core::store::{Page, ReviewRow, RunRow};
use saga_core::{Client, RunId};
use saga_faults::{FakeRemote, wait_for};

/// Waits until something is there.
pub(crate) async fn until<T>(what: &str, look: impl AsyncFn() -> Option<T>) -> T {
    wait_for!(look().await, seconds = 40, "{what}")
}

/// Waits until the remote was sent something so often.
pub(crate) async fn until_sent(remote: &FakeRemote, step: &str, times: usize) {
    until(&format!("{step} sent {times} times: {remote:?}"), async || (remote.count(step) >= times).then_some(()))
        .await;
}

/// The head of a run.
pub(crate) async fn row(client: &Client, run: RunId) -> RunRow {
    client.store().run(run).await.unwrap().unwrap()
}

/// Waits until a run is in this state.
pub(crate) async fn until_state(client: &Client, run: RunId, state: &str) -> RunRow {
    until(&format!("the state {state}"), async || Some(row(client, run).await).filter(|row| row.state.name() == state))
        .await
}

/// Waits until a run ends; how.
pub(crate) async fn ended(client: &Client, run: RunId) -> &'static str {
    until("the end of the run", async || {
        let state = row(client, run).await.state;
        state.is_terminal().then(|| state.name())
    })
    .await
}

/// Waits until a person is asked about a run.
pub(crate) async fn asked(client: &Client, run: RunId) -> ReviewRow {
    until("a review", async || {
        let open = client.reviews(Page::first(1_000)).await.unwrap();
        open.into_iter().find(|review| review.run == run)
    })
    .await
}

/// The run, folded from its journal.
pub(crate) async fn inspect(client: &Client, run: RunId) -> Run {
    client.inspect(run).await.unwrap()
}

/// How many entries of a kind a run has.
pub(crate) async fn entries(client: &Client, run: RunId, kind: &str) -> usize {
    kinds(client, run).await.iter().filter(|found| *found == kind).count()
}

/// The kinds of all entries of a run, in order.
pub(crate) async fn kinds(client: &Client, run: RunId) -> Vec<String> {
    let (mut kinds, mut after) = (Vec::new(), 0);
    loop {
        let page = client.store().journal(run, after, 1_000).await.unwrap();
        let Some(last) = page.last() else { return kinds };
        after = last.sequence;
        kinds.extend(page.iter().map(|entry| entry.kind.clone()));
    }
}

/// Starts many runs at the same time; in the order of their numbers.
pub(crate) async fn start_all<S: saga_core::SagaType>(
    client: &Client,
    many: usize,
    start: impl Fn(usize) -> saga_core::Start<S>,
) -> Vec<RunId> {
    let starts: Vec<_> = (0..many).map(|number| tokio::spawn(client.start(start(number)).into_future())).collect();
    let mut runs = Vec::new();
    for started in starts {
        runs.push(started.await.unwrap().unwrap().run());
    }
    runs
}
