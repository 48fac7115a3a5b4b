//! Runs that wait for an `exclusive` key are not claimed until it is their turn.

use super::service::{Site, pass, request};
use crate::harness::Go;
use saga_core::store::{RegisterStore, Store, StoreError, StoreFuture};
use saga_core::time::seconds;
use saga_core::{Engine, Handle, PlainFailure, RunId, Saga, saga, signal};
use saga_faults::intercept::{InterceptedStore, Interceptor};
use saga_faults::wait_until;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

#[saga(version = 1, owner = "ops", exclusive(account))]
pub async fn deposit(cx: &mut Saga, account: u32, number: usize) -> Result<(), PlainFailure> {
    if number == 0 {
        signal::<Go>(cx).forever().await;
    }
    request(cx, &format!("{account} {number}"), 10).await?;
    Ok(())
}

/// The same saga after a deploy that removes its key.
pub mod without_key {
    use super::*;

    #[saga(version = 1, owner = "ops")]
    pub async fn deposit(cx: &mut Saga, account: u32, number: usize) -> Result<(), PlainFailure> {
        if number == 0 {
            signal::<Go>(cx).forever().await;
        }
        request(cx, &format!("{account} {number}"), 10).await?;
        Ok(())
    }
}

/// Starts a holder, and `count` runs that wait for its key.
async fn queue(site: &Site, count: usize) -> (Handle<deposit>, Vec<RunId>) {
    let holder = site.client.start(deposit(1, 0)).await.unwrap();
    let mut waiting = Vec::new();
    for number in 1..=count {
        // Runs with the same creation time have no order.
        tokio::time::sleep(saga_core::time::millis(1)).await;
        waiting.push(site.client.start(deposit(1, number)).await.unwrap().id());
    }
    pass(15).await;
    (holder, waiting)
}

#[tokio::test(start_paused = true)]
async fn waiting_costs_no_claims_and_a_handover_costs_one() {
    let site = Site::new();
    let _engine = site.worker().saga::<deposit>().start().await.unwrap();
    let (holder, waiting) = queue(&site, 300).await;
    pass(1_800).await;
    assert_eq!((site.claims(&waiting).await, site.leases(&waiting).await), (300, 0));
    holder.send(Go).await.unwrap();
    wait_until!(site.service.total() == 301);
    assert_eq!(site.claims(&waiting).await, 600);
    assert_eq!(site.service.log(), Vec::from_iter((0..=300).map(|number| format!("1 {number}"))));
}

/// Fails all writes to registers, as if the worker had died after its last commit.
#[derive(Default)]
struct LosesSwaps(AtomicBool);

impl Interceptor for LosesSwaps {
    fn swap<'a>(
        &'a self,
        registers: &'a dyn RegisterStore,
        name: &str,
        expected: Option<String>,
        value: Option<String>,
    ) -> StoreFuture<'a, bool> {
        if self.0.load(Ordering::SeqCst) {
            return Box::pin(async { Err(StoreError::Unavailable("lost".to_owned())) });
        }
        registers.swap_register(name, expected, value)
    }
}

#[tokio::test(start_paused = true)]
async fn last_commit_of_the_holder_wakes_the_next_run() {
    let (site, swaps) = (Site::new(), Arc::new(LosesSwaps::default()));
    let store = Arc::new(InterceptedStore::new(site.store.clone(), swaps.clone()));
    let _engine = Engine::builder(store, site.service.clone()).saga::<deposit>().start().await.unwrap();
    let (holder, waiting) = queue(&site, 2).await;
    let before = site.rows(&waiting).await;
    swaps.0.store(true, Ordering::SeqCst);
    holder.send(Go).await.unwrap();
    let _ = holder.outcome().await.unwrap();
    let woken = |run: usize| site.store.run(waiting[run]);
    let inboxes = [woken(0).await.unwrap().unwrap().inbox_last, woken(1).await.unwrap().unwrap().inbox_last];
    assert_eq!(inboxes, [before[0].inbox_last + 1, before[1].inbox_last]);
}

#[tokio::test(start_paused = true)]
async fn sweep_wakes_the_head_of_a_queue_whose_wakeup_was_lost() {
    let site = Site::new();
    let _engine = site.worker().saga::<deposit>().start().await.unwrap();
    // The queue is longer than one page of registers.
    let (holder, waiting) = queue(&site, 1_100).await;
    // The state after a crash between freeing the key and waking the next run. The holder itself stays asleep.
    let registers = site.store.registers().unwrap();
    let (name, value) = registers.registers_from("alone ", 1).await.unwrap().remove(0);
    assert_eq!(value, holder.id().to_string());
    assert!(registers.swap_register(&name, Some(value), None).await.unwrap());
    wait_until!(site.service.total() == waiting.len(), seconds = 120);
    assert_eq!(site.claims(&waiting).await, 2_200);
}

#[tokio::test(start_paused = true)]
async fn deploy_that_removes_the_key_frees_its_queue() {
    let site = Site::new();
    let old = site.worker().saga::<deposit>().start().await.unwrap();
    let (holder, _) = queue(&site, 50).await;
    old.stop(seconds(5)).await;
    let _new = site.worker().saga::<without_key::deposit>().start().await.unwrap();
    holder.send(Go).await.unwrap();
    wait_until!(site.service.total() == 51, seconds = 120);
}

#[tokio::test(start_paused = true)]
async fn queue_whose_registers_were_deleted_recovers_within_two_hours() {
    let site = Site::new();
    let _engine = site.worker().saga::<deposit>().start().await.unwrap();
    let (holder, _) = queue(&site, 3).await;
    let registers = site.store.registers().unwrap();
    for (name, value) in registers.registers_from("alone ", 4).await.unwrap().into_iter().skip(1) {
        assert!(registers.swap_register(&name, Some(value), None).await.unwrap());
    }
    holder.send(Go).await.unwrap();
    pass(600).await;
    assert_eq!(site.service.total(), 1);
    pass(6_700).await;
    assert_eq!(site.service.total(), 4);
}
