//! Two workers share a bank's rate limit, and run one deposit at a time for each account.

use book_snippets::{ApiError, settings};
use std::error::Error;
use std::sync::Arc;
use tokio::sync::Mutex;
use typed_sagas::{
    Engine, Limit, Priority, RunOutcome, Saga, StepCx, StepError, saga, step,
    store::MemoryStore,
    time::{hours, millis, seconds},
};

/// A mock bank that records its peak number of concurrent requests.
#[derive(Clone, Default)]
pub struct Bank(Arc<Mutex<Ledger>>);

#[derive(Default)]
struct Ledger {
    balances: [u64; 4],
    in_flight: u32,
    peak: u32,
}

impl Bank {
    async fn balance(&self, account: usize) -> Result<u64, ApiError> {
        self.serve(|balances| balances[account]).await
    }

    async fn set_balance(&self, account: usize, cents: u64) -> Result<(), ApiError> {
        self.serve(|balances| balances[account] = cents).await
    }

    async fn statement(&self, account: usize) -> Result<u64, ApiError> {
        self.balance(account).await
    }

    async fn serve<T>(&self, request: impl FnOnce(&mut [u64; 4]) -> T) -> Result<T, ApiError> {
        self.0.lock().await.in_flight += 1;
        tokio::time::sleep(millis(10)).await;
        let mut ledger = self.0.lock().await;
        ledger.peak = ledger.peak.max(ledger.in_flight);
        ledger.in_flight -= 1;
        Ok(request(&mut ledger.balances))
    }
}

// ANCHOR: limit
pub const BANK: Limit = Limit::named("bank").max_concurrent(2).rate(100, seconds(1));

#[step(read_only, idempotent, limit = BANK)]
pub async fn balance(cx: &StepCx<Bank>, account: usize) -> Result<u64, ApiError> {
    cx.env().balance(account).await
}
// ANCHOR_END: limit

#[step(irreversible, idempotent, limit = BANK)]
pub async fn set_balance(cx: &StepCx<Bank>, account: usize, cents: u64) -> Result<(), ApiError> {
    cx.env().set_balance(account, cents).await
}

// ANCHOR: exclusive
#[saga(version = 1, owner = "payments", exclusive(account))]
pub async fn deposit(cx: &mut Saga, account: usize, cents: u64) -> Result<(), StepError<ApiError>> {
    let before = balance(cx, account).await?;
    set_balance(cx, account, *before + cents).await?;
    Ok(())
}
// ANCHOR_END: exclusive

// ANCHOR: key
pub const STATEMENTS: Limit = Limit::named("statements").rate(1, hours(1));

#[step(read_only, idempotent, limit = STATEMENTS, limit_key = account)]
pub async fn statement(cx: &StepCx<Bank>, account: usize) -> Result<u64, ApiError> {
    cx.env().statement(account).await
}
// ANCHOR_END: key

// ANCHOR: priority
#[saga(version = 1, owner = "reporting", priority = low)]
pub async fn report(cx: &mut Saga, account: usize) -> Result<u64, StepError<ApiError>> {
    Ok(*statement(cx, account).await?)
}
// ANCHOR_END: priority

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let (store, bank) = (Arc::new(MemoryStore::new()), Bank::default());
    let worker =
        || Engine::builder(store.clone(), bank.clone()).saga::<deposit>().saga::<report>().settings(settings()).start();
    let (workers, mut runs) = ([worker().await?, worker().await?], Vec::new());
    for number in 0..12 {
        runs.push(workers[number % 2].start(deposit(number / 3, 100)).await?);
    }
    for run in runs {
        assert_eq!(run.outcome().await?, RunOutcome::Completed(()));
    }
    for account in 0..4 {
        let engine = &workers[0];
        // ANCHOR: urgent
        let run = engine.start(report(account)).priority(Priority::High).await?;
        // ANCHOR_END: urgent
        // Without a key, the second report would wait for an hour.
        assert_eq!(tokio::time::timeout(seconds(60), run.outcome()).await??, RunOutcome::Completed(300));
    }
    let ledger = bank.0.lock().await;
    assert_eq!(ledger.balances, [300; 4]);
    assert!(ledger.peak <= 2, "{} at once", ledger.peak);
    Ok(())
}

#[test]
fn limits_and_exclusive_keys_hold_across_workers() -> Result<(), Box<dyn Error>> {
    main()
}
