//! A backlog or a hanging service does not block other sagas, other tenants or started runs.

use super::service::{Service, Site, pass, request};
use crate::harness::Go;
use saga_core::{Limit, PlainFailure, Saga, StepCx, saga, signal, step};
use saga_faults::wait_until;

const HANGS: u64 = 3_000_000;

#[saga(version = 1, owner = "ops")]
pub async fn newsletter(cx: &mut Saga, name: String, millis: u64, waits: bool) -> Result<(), PlainFailure> {
    request(cx, &name, millis).await?;
    if waits {
        signal::<Go>(cx).forever().await;
        request(cx, "signal", 0).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "ops")]
pub async fn checkout(cx: &mut Saga) -> Result<(), PlainFailure> {
    request(cx, "checkout", 0).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn few_runs_of_a_backlog_pass_urgent_work() {
    let site = Site::new();
    let _engine = site.worker().saga::<newsletter>().saga::<checkout>().start().await.unwrap();
    let waiting = || site.client.start(newsletter("booked".into(), 0, true));
    let (cancelled, signalled) = (waiting().await.unwrap(), waiting().await.unwrap());
    wait_until!(site.service.count("booked") == 2);
    site.start(3_000, |_| newsletter("bulk".into(), 2_000, false)).await;
    wait_until!(site.service.count("bulk") >= 200);

    let before = site.service.total();
    let _ = cancelled.cancel("anna", "refund it").await.unwrap();
    signalled.send(Go).await.unwrap();
    site.client.start(checkout()).await.unwrap();
    site.client.start(newsletter("tenant".into(), 0, false)).tenant("b").await.unwrap();
    for name in ["undo", "signal", "checkout", "tenant"] {
        wait_until!(site.service.count(name) == 1, seconds = 200);
        let passed = site.service.log().iter().position(|logged| logged == name).unwrap() - before;
        assert!(passed <= 256, "{passed} runs passed `{name}`");
    }
}

#[tokio::test(start_paused = true)]
async fn hanging_service_leaves_slots_to_other_sagas_and_tenants() {
    for (tenant, is_local) in [(Some("a"), true), (Some("a"), false), (None, true), (None, false)] {
        let site = Site::new();
        let engine = site.worker().saga::<newsletter>().saga::<checkout>().start().await.unwrap();
        for _ in 0..150 {
            let hanging = newsletter("hangs".into(), HANGS, false);
            let started = match (is_local, tenant) {
                (true, Some(tenant)) => engine.start(hanging).tenant(tenant).await,
                (true, None) => engine.start(hanging).await,
                (false, Some(tenant)) => site.client.start(hanging).tenant(tenant).await,
                (false, None) => site.client.start(hanging).await,
            };
            started.unwrap();
        }
        pass(30).await;
        for _ in 0..20 {
            site.client.start(checkout()).tenant("a").await.unwrap();
            site.client.start(newsletter("healthy".into(), 10, false)).tenant("b").await.unwrap();
        }
        pass(30).await;
        let served = ["checkout", "healthy"].map(|name| site.service.count(name));
        assert_eq!(served, [20, 20], "tenant {tenant:?}, local starts: {is_local}");
        assert!((112..128).contains(&site.service.count("hangs")));
    }
}

#[tokio::test(start_paused = true)]
async fn worker_that_starts_into_a_backlog_has_slots_for_local_starts() {
    let site = Site::new();
    site.start(500, |_| newsletter("hangs".into(), HANGS, false)).await;
    let engine = site.worker().saga::<newsletter>().saga::<checkout>().start().await.unwrap();
    pass(5).await;
    for _ in 0..10 {
        engine.start(newsletter("local".into(), 100, false)).await.unwrap();
    }
    pass(1).await;
    assert_eq!(site.service.count("local"), 10);
}

#[tokio::test(start_paused = true)]
async fn lone_saga_gets_all_slots_unless_it_has_tenants() {
    for (has_tenant, expected) in [(false, 128), (true, 112)] {
        let site = Site::new();
        site.start(150, |_| newsletter("hangs".into(), HANGS, false)).await;
        if has_tenant {
            site.client.start(newsletter("healthy".into(), 10, false)).tenant("b").await.unwrap();
        }
        let _engine = site.worker().saga::<newsletter>().start().await.unwrap();
        pass(5).await;
        assert_eq!(site.service.count("hangs"), expected);
    }
}

const CARRIER: Limit = Limit::named("carrier").max_concurrent(32);

#[step(no_undo, idempotent, timeout = "1h", limit = CARRIER)]
pub async fn ship(cx: &StepCx<Service>) -> Result<(), PlainFailure> {
    cx.env().call("hangs", HANGS).await
}

#[saga(version = 1, owner = "ops")]
pub async fn delivery(cx: &mut Saga) -> Result<(), PlainFailure> {
    request(cx, "paid", 0).await?;
    ship(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn limit_on_a_hanging_step_leaves_slots_for_the_refunds_of_its_own_saga() {
    let site = Site::new();
    let engine = site.worker().saga::<delivery>().start().await.unwrap();
    let runs = site.start(300, |_| delivery()).await;
    pass(30).await;
    let _ = engine.run::<delivery>(runs[299]).await.unwrap().cancel("anna", "refund it").await.unwrap();
    pass(30).await;
    assert_eq!(["paid", "hangs", "undo"].map(|name| site.service.count(name)), [300, 32, 1]);
}
