//! Two workers share a bank's rate limit, and run one deposit at a time for each account.

use book_snippets::{GatewayError, settings};
use std::error::Error;
use std::sync::Arc;
use tokio::sync::Mutex;
use typed_sagas::{
    Engine, Limit, RunOutcome, Saga, StepCx, StepError, saga, step,
    store::MemoryStore,
    time::{millis, seconds},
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
    async fn serve<T>(&self, request: impl FnOnce(&mut [u64; 4]) -> T) -> Result<T, GatewayError> {
        self.0.lock().await.in_flight += 1;
        tokio::time::sleep(millis(10)).await;
        let mut ledger = self.0.lock().await;
        ledger.peak = ledger.peak.max(ledger.in_flight);
        ledger.in_flight -= 1;
        Ok(request(&mut ledger.balances))
    }
}

// ANCHOR: limit
pub const BANK: Limit = Limit::named("bank").at_once(2).rate(100, seconds(1));

#[step(read_only, idempotent, limit = BANK)]
pub async fn balance(cx: &StepCx<Bank>, account: usize) -> Result<u64, GatewayError> {
    cx.env().serve(|balances| balances[account]).await
}

#[step(irreversible, idempotent, limit = BANK)]
pub async fn set_balance(cx: &StepCx<Bank>, account: usize, cents: u64) -> Result<(), GatewayError> {
    cx.env().serve(|balances| balances[account] = cents).await
}
// ANCHOR_END: limit

// ANCHOR: alone
/// Without `alone`, two deposits could read the same balance, and one would be lost.
#[saga(version = 1, owner = "payments", alone(account))]
pub async fn deposit(cx: &mut Saga, account: usize, cents: u64) -> Result<(), StepError<GatewayError>> {
    let before = balance(cx, account).await?;
    set_balance(cx, account, *before + cents).await?;
    Ok(())
}
// ANCHOR_END: alone

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let (store, bank) = (Arc::new(MemoryStore::new()), Bank::default());
    let worker = || Engine::builder(store.clone(), bank.clone()).saga::<deposit>().settings(settings()).start();
    let (workers, mut runs) = ([worker().await?, worker().await?], Vec::new());
    for number in 0..12 {
        runs.push(workers[number % 2].start(deposit(number / 3, 100)).await?);
    }
    for run in runs {
        assert_eq!(run.outcome().await?, RunOutcome::Completed(()));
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
