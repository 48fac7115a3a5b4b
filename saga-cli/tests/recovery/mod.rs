//! Recovering from an outage: "retry now", "take over", restarts and batches. The rules are tested in virtual time.

mod batches;
mod follow_ups;
mod front_ends;
mod pending_requests;
mod requested_reviews;
mod restarts;
mod retry_now;
mod runbook;
mod sagas;
mod skips;

use saga_core::decide::State;
use saga_core::journal::Decision;
use saga_core::operator::{
    ActionOutcome, BatchOperation, BatchPreview, BatchSelection, Operator, OperatorAction, OperatorClient, Role,
    open_states,
};
use saga_core::store::{BatchRow, MemoryStore, RunFilter, Store, VirtualClock};
use saga_core::{Engine, RunId, Settings};
use saga_faults::{FakeRemote, person};
use sagas::{deposit, exchange, greeting, guarantee, letter, payout, remittance, rental, two_deposits};
use std::sync::Arc;
use std::time::Duration;
use uuid::Uuid;

const IBAN: &str = "DE02-secret";

async fn start_worker(store: Arc<dyn Store>, bank: &FakeRemote) -> Engine<FakeRemote> {
    let mut settings = Settings::default();
    settings.poll = Duration::from_millis(200);
    let engine =
        Engine::builder(store, bank.clone()).settings(settings).saga::<payout>().saga::<deposit>().saga::<exchange>();
    let engine = engine.saga::<remittance>().saga::<guarantee>();
    engine.saga::<two_deposits>().saga::<rental>().saga::<greeting>().saga::<letter>().start().await.unwrap()
}

async fn start_payouts(engine: &Engine<FakeRemote>, amounts: &[u64]) -> Vec<RunId> {
    let mut runs = Vec::new();
    for (number, cents) in amounts.iter().enumerate() {
        runs.push(engine.start(payout(IBAN.to_owned(), *cents)).key(format!("payout-{number}")).await.unwrap().id());
    }
    runs
}

async fn let_workers_run() {
    tokio::time::sleep(Duration::from_secs(30)).await;
}

struct Outage {
    bank: FakeRemote,
    engine: Engine<FakeRemote>,
    anna: Operator,
    bert: Operator,
}

impl Outage {
    async fn new() -> Outage {
        let (store, bank) = (Arc::new(MemoryStore::with_clock(VirtualClock::start())), FakeRemote::default());
        let [anna, bert] =
            ["anna", "bert"].map(|name| OperatorClient::new(store.clone()).operator(person(name, Role::Admin)));
        Outage { engine: start_worker(store, &bank).await, bank, anna, bert }
    }

    /// Performs an action while the workers are idle, and lets them react. Returns the refusal, or an empty string.
    async fn perform(&self, action: OperatorAction) -> String {
        let_workers_run().await;
        let refusal = self.anna.perform(&action, "the bank is back").await.unwrap().err();
        let_workers_run().await;
        refusal.map(|refusal| refusal.to_string()).unwrap_or_default()
    }

    async fn state(&self, run: RunId) -> State {
        self.anna.run(run, false).await.unwrap().status.state
    }
}

async fn preview(operator: &Operator, operation: BatchOperation) -> BatchPreview {
    let_workers_run().await;
    let open = RunFilter { states: open_states(), ..RunFilter::default() };
    operator.preview_batch(BatchSelection::Matching(Box::new(open.into())), operation).await.unwrap()
}

async fn follow(operator: &Operator, earlier: &BatchRow, operation: BatchOperation) -> BatchPreview {
    operator.preview_batch(BatchSelection::Batch(Box::new(earlier.clone())), operation).await.unwrap()
}

fn restart(run: RunId) -> OperatorAction {
    OperatorAction::RestartWithStoredInput { run, key: None }
}

fn decide(run: RunId, decision: Decision) -> OperatorAction {
    OperatorAction::Decide { run, review: 1, decision, seen: None }
}

async fn create(operator: &Operator, preview: &BatchPreview) -> Uuid {
    match operator.perform(&preview.action(), "the statement").await.unwrap() {
        Ok(ActionOutcome::BatchCreated { batch, .. }) => batch,
        other => panic!("{other:?}"),
    }
}

async fn carry_out(operator: &Operator, preview: &BatchPreview) -> BatchRow {
    let row = operator.run_batch(create(operator, preview).await, Duration::ZERO, drop).await.unwrap();
    let_workers_run().await;
    row
}

#[track_caller]
fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "no {part:?} in {text:?}");
}

/// Returns the number of skipped runs whose reason contains this text.
fn skipped(preview: &BatchPreview, reason: &str) -> usize {
    preview.skipped.iter().filter(|group| group.description.contains(reason)).map(|group| group.runs.len()).sum()
}
