//! A circuit breaker protects a service that is down, and delays little else.

use super::service::pass;
use crate::fixtures::virtual_store;
use saga_core::contract::Retry;
use saga_core::decide::State;
use saga_core::operator::{OperatorAction, OperatorClient, Principal, Role};
use saga_core::store::audit::{Actor, ActorKind};
use saga_core::store::{MemoryStore, Page, RunFilter, Store};
use saga_core::time::{hours, millis, seconds};
use saga_core::{Breaker, Defaults, Engine, EngineBuilder, PlainFailure, Saga, StepCx, child, saga, step};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;
use tokio::time::{Instant, sleep};

pub(super) const PROVIDER: Breaker = Breaker::named("provider");

/// A service that always fails the requests named `bad`.
#[derive(Clone, Default)]
pub struct Provider(Arc<Mutex<Requests>>);

#[derive(Default)]
pub(super) struct Requests {
    pub(super) log: Vec<(String, Instant)>,
    /// It also fails a request that follows this many others within a second.
    pub(super) capacity: Option<usize>,
}

impl Provider {
    pub(super) async fn call(&self, name: &str) -> Result<(), PlainFailure> {
        let is_overloaded = {
            let mut requests = self.0.lock().unwrap();
            let recent = requests.log.iter().rev().take_while(|(_, at)| at.elapsed() < seconds(1)).count();
            requests.log.push((name.to_owned(), Instant::now()));
            requests.capacity.is_some_and(|capacity| recent >= capacity)
        };
        sleep(millis(20)).await;
        if is_overloaded || name == "bad" { Err(PlainFailure::transient("503")) } else { Ok(()) }
    }
}

#[step(no_undo, idempotent, breaker = PROVIDER)]
pub async fn submit(cx: &StepCx<Provider>, name: &str) -> Result<(), PlainFailure> {
    cx.env().call(name).await
}

#[saga(version = 1, owner = "ops")]
pub async fn submission(cx: &mut Saga, name: String) -> Result<(), PlainFailure> {
    submit(cx, &name).await?;
    Ok(())
}

#[step(irreversible, idempotent, once(payment = order), breaker = PROVIDER, timeout = "5s", total_timeout = "20s")]
pub async fn pay_main(cx: &StepCx<Provider>, order: &str) -> Result<(), PlainFailure> {
    cx.env().call(order).await
}

#[step(irreversible, idempotent, once(payment = order))]
pub async fn pay_backup(_cx: &StepCx<Provider>, order: &str) -> Result<(), PlainFailure> {
    std::hint::black_box(order);
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn payment(cx: &mut Saga, order: String) -> Result<(), PlainFailure> {
    if pay_main(cx, &order).await.is_err() {
        pay_backup(cx, &order).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn purchase(cx: &mut Saga, order: String) -> Result<(), PlainFailure> {
    child(cx, payment(order)).await?;
    Ok(())
}

#[step(irreversible, idempotent, retriable, breaker = PROVIDER, timeout = "5s", total_timeout = "20s")]
pub async fn deliver(cx: &StepCx<Provider>) -> Result<(), PlainFailure> {
    cx.env().call("delivery").await
}

#[saga(version = 1, owner = "shop")]
pub async fn delivery(cx: &mut Saga) -> Result<(), PlainFailure> {
    deliver(cx).await?;
    Ok(())
}

pub(super) struct Site {
    pub(super) store: Arc<MemoryStore>,
    provider: Provider,
}

impl Site {
    pub(super) fn new() -> Site {
        Site { store: virtual_store(), provider: Provider::default() }
    }

    pub(super) fn builder(&self) -> EngineBuilder<Provider> {
        let builder = Engine::builder(self.store.clone(), self.provider.clone());
        builder.saga::<submission>().saga::<payment>().saga::<purchase>().saga::<delivery>()
    }

    async fn worker(&self, retry: Retry) -> Engine<Provider> {
        self.builder().default_retry(retry).start().await.unwrap()
    }

    pub(super) fn requests(&self) -> MutexGuard<'_, Requests> {
        self.provider.0.lock().unwrap()
    }

    pub(super) async fn count(&self, state: State) -> usize {
        let filter = RunFilter { states: vec![state], ..RunFilter::default() };
        self.store.query_runs(filter.into(), Page::first(1_000)).await.unwrap().len()
    }

    pub(super) async fn perform(&self, action: OperatorAction) {
        let actor = Actor { id: "anna".to_owned(), name: "Anna".to_owned(), kind: ActorKind::Person };
        let admin = Principal { actor, role: Role::Admin, payloads: false, origin: "a test".to_owned() };
        OperatorClient::new(self.store.clone()).operator(admin).perform(&action, "planned").await.unwrap().unwrap();
    }

    pub(super) async fn maintain(&self, duration: Duration) {
        self.perform(OperatorAction::SetMaintenance { breaker: "provider".to_owned(), duration: Some(duration) }).await;
        pass(6).await;
    }

    /// Starts 60 healthy calls, and returns how many of them were not sent at once.
    async fn delayed_calls(&self, engine: &Engine<Provider>, gap: Duration) -> usize {
        let mut delayed = 0;
        for number in 0..60 {
            let name = format!("good {number}");
            engine.start(submission(name.clone())).await.unwrap();
            sleep(millis(50)).await;
            delayed += usize::from(!self.requests().log.iter().any(|(sent, _)| *sent == name));
            sleep(gap).await;
        }
        delayed
    }
}

#[tokio::test(start_paused = true)]
async fn poison_orders_delay_few_healthy_calls() {
    let mut delayed = Vec::new();
    for (poison, gap, is_elsewhere) in
        [(10, 1_000, false), (1, 20_000, false), (60, 200, false), (10, 7_000, true), (40, 1_000, true)]
    {
        let site = Site::new();
        let engine = site.worker(Retry::PATIENT).await;
        let other = if is_elsewhere { Some(site.worker(Retry::PATIENT).await) } else { None };
        for _ in 0..poison {
            other.as_ref().unwrap_or(&engine).start(submission("bad".into())).await.unwrap();
            sleep(millis(10)).await;
        }
        pass(2).await;
        delayed.push(site.delayed_calls(&engine, millis(gap)).await);
    }
    assert!(delayed.iter().all(|delayed| *delayed < 3), "{delayed:?} of 60");
}

/// The batch still arrives when the breaker has opened, so most of it waits unsent at the front of the queue.
#[tokio::test(start_paused = true)]
async fn new_calls_pass_again_after_a_slow_batch_of_poison_orders() {
    for batch_seconds in [12, 25] {
        let site = Site::new();
        let engine = site.worker(Retry::PATIENT).await;
        for _ in 0..100 {
            engine.start(submission("bad".into())).await.unwrap();
            sleep(seconds(batch_seconds) / 100).await;
        }
        pass(2).await;
        let delayed = site.delayed_calls(&engine, seconds(1)).await;
        assert!(delayed < 10, "{delayed} of 60 after {batch_seconds} s");
        pass(60).await;
        assert_eq!(site.count(State::Completed).await, 60);
    }
}

#[tokio::test(start_paused = true)]
async fn steady_poison_orders_leave_probes_for_the_oldest_call() {
    let site = Site::new();
    let engine = site.worker(Retry::PATIENT).await;
    for number in 0..120 {
        let name = if number == 20 { "good" } else { "bad" };
        engine.start(submission(name.into())).await.unwrap();
        pass(2).await;
    }
    assert_eq!(site.count(State::Completed).await, 1);
}

#[tokio::test(start_paused = true)]
async fn poison_orders_use_up_their_attempts_beside_healthy_calls() {
    let site = Site::new();
    let engine = site.worker(Retry::PATIENT.max_attempts(4)).await;
    for _ in 0..10 {
        engine.start(submission("bad".into())).await.unwrap();
    }
    for _ in 0..4 {
        site.delayed_calls(&engine, seconds(1)).await;
    }
    assert_eq!((site.count(State::Refused).await, site.count(State::Completed).await), (10, 240));
}

#[tokio::test(start_paused = true)]
async fn tenant_whose_new_calls_keep_failing_delays_no_other() {
    let site = Site::new();
    let engine = site.worker(Retry::PATIENT).await;
    let failing = async {
        for _ in 0..200 {
            engine.start(submission("bad".into())).tenant("expired").await.unwrap();
            sleep(millis(300)).await;
        }
    };
    let healthy = async {
        pass(2).await;
        site.delayed_calls(&engine, seconds(1)).await
    };
    assert_eq!(tokio::join!(failing, healthy).1, 0);
}

#[tokio::test(start_paused = true)]
async fn outage_with_only_retries_in_flight_costs_few_requests_and_no_run() {
    let site = Site::new();
    let engine = site.worker(Retry::PATIENT.max_attempts(4)).await;
    // Every other call fails once, which leaves the breaker closed.
    for number in 0..80 {
        site.requests().capacity = if number % 2 == 0 { Some(0) } else { None };
        engine.start(submission(number.to_string())).await.unwrap();
        sleep(millis(5)).await;
    }
    *site.requests() = Requests { log: Vec::new(), capacity: Some(0) };
    pass(300).await;
    let retries = site.requests().log.len();
    for _ in 0..40 {
        engine.start(submission("late".into())).await.unwrap();
        sleep(millis(100)).await;
    }
    let late = site.requests().log.len() - retries;
    assert!(retries < 45 && late < 15, "{retries} and {late} requests");
    site.requests().capacity = None;
    pass(60).await;
    assert_eq!(site.count(State::Completed).await, 120);
}

#[tokio::test(start_paused = true)]
async fn slow_recovery_of_many_tenants_costs_few_requests_and_no_run() {
    let site = Site::new();
    let workers = [site.worker(Retry::DEFAULT).await, site.worker(Retry::DEFAULT).await];
    site.requests().capacity = Some(0);
    for number in 0..300 {
        if number == 150 {
            assert!(site.requests().log.len() < 30);
            site.requests().capacity = Some(5);
        }
        let start = workers[number % 2].start(submission(number.to_string()));
        start.tenant(format!("tenant {}", number % 7)).await.unwrap();
        sleep(millis(400)).await;
    }
    pass(600).await;
    let requests = site.requests().log.len();
    assert_eq!(site.count(State::Completed).await, 300);
    assert!(requests < 600, "{requests} requests");
}

#[tokio::test(start_paused = true)]
async fn total_timeout_leads_to_the_fallback_in_an_outage_and_in_a_window() {
    let mut completed = Vec::new();
    for is_window in [false, true] {
        let site = Site::new();
        let engine = site.builder().defaults(Defaults::V1).start().await.unwrap();
        site.requests().capacity = Some(0);
        if is_window {
            site.maintain(hours(1)).await;
        }
        for order in 0..120 {
            engine.start(payment(order.to_string())).await.unwrap();
            pass(1).await;
        }
        pass(21).await;
        completed.push(site.count(State::Completed).await);
    }
    assert_eq!(completed, [120, 120]);
}

#[tokio::test(start_paused = true)]
async fn total_timeout_at_a_breaker_spares_retriable_steps_and_earlier_defaults() {
    for (defaults, fallbacks) in [(Defaults::V0, 0), (Defaults::V1, 1)] {
        let site = Site::new();
        let engine = site.builder().defaults(defaults).start().await.unwrap();
        site.maintain(hours(1)).await;
        engine.start(purchase("1".into())).await.unwrap();
        engine.start(delivery()).await.unwrap();
        pass(3_660).await;
        assert_eq!((site.count(State::Completed).await, site.requests().log.len()), (3, 2 - fallbacks));
    }
}
