//! The bound on the requests that a wide fan-out has in flight.

use crate::fixtures::virtual_store;
use crate::harness::{Go, outcome};
use saga_core::simulate::{World, explore};
use saga_core::store::MemoryStore;
use saga_core::time::{millis, seconds};
use saga_core::{
    Defaults, Engine, PlainFailure, RunOutcome, Saga, StepCx, StepOutput, UndoCx, all, first, join, saga, signal,
    sleep, step,
};
use std::collections::HashSet;
use std::sync::{Arc, Mutex};

const BOUND: usize = 128;

/// A service that answers after a second.
#[derive(Debug, Clone, Default)]
pub struct Service(Arc<Mutex<Counts>>);

#[derive(Debug, Default)]
struct Counts {
    sent: usize,
    in_flight: usize,
    peak: usize,
    booked: HashSet<usize>,
    is_down: bool,
    /// The value of `sent` when `note` ran.
    noted_at: Option<usize>,
}

/// Ends a request, even if its worker drops it.
struct InFlight<'a>(&'a Service);

impl Drop for InFlight<'_> {
    fn drop(&mut self) {
        self.0.with(|counts| counts.in_flight -= 1);
    }
}

impl Service {
    fn with<T>(&self, access: impl FnOnce(&mut Counts) -> T) -> T {
        access(&mut self.0.lock().unwrap())
    }

    async fn worker(&self, store: &Arc<MemoryStore>, defaults: Defaults) -> Engine<Service> {
        let builder = Engine::builder(store.clone(), self.clone()).defaults(defaults);
        builder.saga::<unbounded>().saga::<bounded>().saga::<beside_others>().saga::<raced>().start().await.unwrap()
    }
}

#[step(compensable(undo = unbook), idempotent)]
pub async fn book(cx: &StepCx<Service>, item: usize) -> Result<(), PlainFailure> {
    let service = cx.env();
    service.with(|counts| {
        counts.sent += 1;
        counts.in_flight += 1;
        counts.peak = counts.peak.max(counts.in_flight);
    });
    let _request = InFlight(service);
    tokio::time::sleep(seconds(1)).await;
    if service.with(|counts| counts.is_down) {
        return Err(PlainFailure::transient("503"));
    }
    service.with(|counts| counts.booked.insert(item));
    Ok(())
}

pub async fn unbook(cx: &UndoCx<Service>, item: usize, _: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    cx.env().with(|counts| counts.booked.remove(&item));
    Ok(())
}

#[step(read_only, idempotent)]
pub async fn note(cx: &StepCx<Service>) -> Result<(), PlainFailure> {
    cx.env().with(|counts| counts.noted_at = Some(counts.sent));
    Ok(())
}

#[saga(version = 1, owner = "travel")]
pub async fn unbounded(cx: &mut Saga, items: usize) -> Result<(), PlainFailure> {
    all!(cx, item in 0..items => { book(cx, item).await?; Ok(()) }).await?;
    Ok(())
}

#[saga(version = 1, owner = "travel")]
pub async fn bounded(cx: &mut Saga, items: usize, most: usize) -> Result<(), PlainFailure> {
    all!(cx, item in 0..items, at most most => { book(cx, item).await?; Ok(()) }).await?;
    Ok(())
}

/// All items but the last 200 wait for a signal, and another branch has a step of its own.
#[saga(version = 1, owner = "travel")]
pub async fn beside_others(cx: &mut Saga) -> Result<(), PlainFailure> {
    join!(
        cx,
        {
            all!(cx, item in 0..340_usize => {
                if item < 140 {
                    let _ = signal::<Go>(cx).any().within(seconds(100)).await;
                }
                book(cx, item).await?;
                Ok(())
            })
            .await
        },
        {
            note(cx).await?;
            Ok(())
        },
    )
    .await?;
    Ok(())
}

#[saga(version = 1, owner = "travel")]
pub async fn raced(cx: &mut Saga, items: usize) -> Result<bool, PlainFailure> {
    let is_in_time = first!(
        cx,
        {
            all!(cx, item in 0..items => { book(cx, item).await?; Ok(()) }).await?;
            Ok(true)
        },
        {
            sleep(cx, millis(1_500)).await;
            Ok(false)
        },
    )
    .await?;
    Ok(is_in_time)
}

#[tokio::test(start_paused = true)]
async fn a_fan_out_without_a_bound_has_128_requests_in_flight() {
    let service = Service::default();
    let engine = service.worker(&virtual_store(), Defaults::V1).await;
    let run = engine.start(unbounded(4_000)).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(service.with(|counts| (counts.peak, counts.sent, counts.booked.len())), (BOUND, 4_000, 4_000));
}

#[tokio::test(start_paused = true)]
async fn earlier_defaults_and_a_declared_bound_allow_more_requests_in_flight() {
    let (store, service) = (virtual_store(), Service::default());
    let old = service.worker(&store, Defaults::V0).await;
    assert_eq!(outcome!(old.start(unbounded(300)).await.unwrap()), RunOutcome::Completed(()));
    assert_eq!(service.with(|counts| std::mem::take(&mut counts.peak)), 300);
    old.stop(seconds(1)).await;

    let new = service.worker(&store, Defaults::V1).await;
    assert_eq!(outcome!(new.start(bounded(300, 200)).await.unwrap()), RunOutcome::Completed(()));
    assert_eq!(service.with(|counts| counts.peak), 200);
}

#[tokio::test(start_paused = true)]
async fn an_open_fan_out_continues_under_other_defaults() {
    for (before, after, peak) in [(Defaults::V0, Defaults::V1, BOUND), (Defaults::V1, Defaults::V0, 300)] {
        let (store, service) = (virtual_store(), Service::default());
        let engine = service.worker(&store, before).await;
        let run = engine.start(unbounded(300)).await.unwrap().id();
        tokio::time::sleep(millis(500)).await;
        engine.stop(millis(1)).await;
        service.with(|counts| counts.peak = 0);

        let engine = service.worker(&store, after).await;
        assert_eq!(outcome!(engine.run::<unbounded>(run).await.unwrap()), RunOutcome::Completed(()));
        assert_eq!(service.with(|counts| (counts.peak, counts.booked.len())), (peak, 300));
    }
}

#[tokio::test(start_paused = true)]
async fn the_retries_of_a_fan_out_share_its_bound() {
    let service = Service::default();
    service.with(|counts| counts.is_down = true);
    let engine = service.worker(&virtual_store(), Defaults::V1).await;
    let run = engine.start(unbounded(200)).await.unwrap();
    tokio::time::sleep(millis(2_500)).await;
    service.with(|counts| counts.is_down = false);
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(service.with(|counts| (counts.peak, counts.booked.len())), (BOUND, 200));
}

#[tokio::test(start_paused = true)]
async fn the_bound_counts_no_waiting_branch_and_holds_up_no_other_step() {
    let service = Service::default();
    let engine = service.worker(&virtual_store(), Defaults::V1).await;
    let run = engine.start(beside_others()).await.unwrap();
    tokio::time::sleep(seconds(5)).await;
    assert_eq!(service.with(|counts| (counts.peak, counts.booked.len())), (BOUND, 200));
    assert!(service.with(|counts| counts.noted_at.unwrap()) <= BOUND);
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(service.with(|counts| (counts.peak, counts.booked.len())), (BOUND, 340));
}

#[tokio::test(start_paused = true)]
async fn a_lost_race_or_a_cancel_sends_none_of_the_queued_requests() {
    let service = Service::default();
    let engine = service.worker(&virtual_store(), Defaults::V1).await;
    assert_eq!(outcome!(engine.start(raced(400)).await.unwrap()), RunOutcome::Completed(false));
    assert_eq!(service.with(|counts| (std::mem::take(&mut counts.sent), counts.booked.len())), (2 * BOUND, 0));

    let run = engine.start(unbounded(400)).await.unwrap();
    tokio::time::sleep(millis(500)).await;
    let _ = run.cancel("anna", "a test").await.unwrap();
    assert!(matches!(outcome!(run), RunOutcome::Cancelled(_)));
    assert_eq!(service.with(|counts| (counts.sent, counts.booked.len())), (BOUND, 0));
}

#[step(compensable(undo = free_seat), idempotent(key))]
pub async fn take_seat(cx: &StepCx<World>, _seat: usize) -> Result<(), PlainFailure> {
    cx.env().apply(cx.key());
    Ok(())
}

pub async fn free_seat(cx: &UndoCx<World>, _seat: usize, _: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    cx.env().revert(cx.effect_key());
    Ok(())
}

#[saga(version = 1, owner = "travel")]
pub async fn seats(cx: &mut Saga) -> Result<(), PlainFailure> {
    all!(cx, seat in 0..BOUND + 10 => { take_seat(cx, seat).await?; Ok(()) }).await?;
    Ok(())
}

#[test]
fn a_fan_out_above_the_bound_keeps_the_invariants() {
    explore(seats).environment(World::clone).defaults(Defaults::V1).walks(6, 1).only_walks().prove();
}
